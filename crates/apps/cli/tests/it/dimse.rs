//! How images arrive and leave: the DICOM network, CDs, and the folders of a release.

use std::fs;
use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use super::pacs::files;
use super::{Home, Said, names};

/// A CT object without a preamble. Study `N` has the accession number `AN` and its own patient.
fn image(study: u8, number: u8) -> Vec<u8> {
    let uid = |rest: &str| format!("1.2.{study}{rest}");
    let elements = [
        ([0x08, 0x16], "UI", "1.2.840.10008.5.1.4.1.1.2".to_owned()),
        ([0x08, 0x18], "UI", uid(&format!(".1.{number}"))),
        ([0x08, 0x20], "DA", "20240105".into()),
        ([0x08, 0x30], "TM", "101500".into()),
        ([0x08, 0x50], "SH", format!("A{study}")),
        ([0x08, 0x60], "CS", "CT".into()),
        ([0x10, 0x10], "PN", "Okonkwo^Adam".into()),
        ([0x10, 0x20], "LO", format!("7730215{study}")),
        ([0x20, 0x0d], "UI", uid("")),
        ([0x20, 0x0e], "UI", uid(".1")),
    ];
    let encode = |([group, element], vr, value): ([u8; 2], &str, String)| {
        let mut value = value.into_bytes();
        value.resize(value.len().next_multiple_of(2), 0);
        [&[group, 0, element, 0], vr.as_bytes(), &[value.len() as u8, 0], &value].concat()
    };
    elements.map(encode).concat()
}

/// A key, and six studies of two images in `cd/S1` to `cd/S6`.
fn hospital() -> Home {
    let home = Home::new();
    for study in 1..=6 {
        fs::create_dir_all(home.path(&format!("cd/S{study}"))).unwrap();
        for number in 1..=2 {
            home.write(&format!("cd/S{study}/IM{number}"), image(study, number));
        }
    }
    home.write_key("my.key");
    home
}

fn run(home: &Home, line: &str, code: i32) -> Said {
    let said = home.run(&line.split(' ').collect::<Vec<_>>());
    assert_eq!(said.code, Some(code), "{line}: {}", said.all());
    said
}

fn deid(home: &Home, input: &str) -> Said {
    run(home, &format!("deid {input} --plan dicom-basic --key my.key --out out --overwrite"), 0)
}

/// Runs without losses that stop the run at first, and that a person then accepts.
fn deid_without(home: &Home, input: &str, losses: &[&str]) -> Said {
    let deid = format!("deid {input} --plan dicom-basic --key my.key --out out --overwrite");
    let stop = run(home, &deid, 2).stderr;
    let review = format!("review {input} --plan dicom-basic --schema d.toml");
    assert!(losses.iter().all(|loss| stop.contains(loss)), "{stop}");
    run(home, &format!("{review} --by Lin --accept-loss {}", losses.join(" --accept-loss ")), 0);
    run(home, &format!("{deid} --schema d.toml"), 0)
}

fn tool(home: &Home, line: &str) -> Command {
    let mut words = line.split(' ');
    let mut command = Command::new(words.next().unwrap());
    command.args(words).current_dir(home.path("")).env("TCP_NODELAY", "1");
    command
}

fn succeed(command: &mut Command) {
    let said = Said::from(command.output().unwrap());
    assert_eq!(said.code, Some(0), "{}", said.all());
}

struct Server(Child);

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

/// Starts `pacs receive` on the folder `inbox`, and returns its address.
fn receiver(home: &Home) -> (Server, String) {
    let mut command =
        home.command(&["pacs", "receive", "--out", "inbox", "--listen", "127.0.0.1:0"]);
    let mut server = Server(command.stdout(Stdio::piped()).spawn().unwrap());
    let address = BufReader::new(server.0.stdout.as_mut().unwrap()).lines().next();
    (server, address.unwrap().unwrap())
}

#[test]
fn a_release_by_patient_verifies_and_can_be_replaced() {
    let home = hospital();
    deid(&home, "cd --by-patient");
    let patients = names(&home.path("out/images"));
    assert_eq!(patients.len(), 6);
    for patient in patients {
        let images = files(&home.path("out/images").join(&patient));
        assert!(!patient.contains("7730215") && !patient.contains('.') && images.len() == 2);
        assert!(String::from_utf8_lossy(&images[0]).contains(&patient));
    }
    run(&home, "verify out/receipt.json --raw cd --key my.key", 0);
    deid(&home, "cd");
}

#[test]
fn only_an_untouched_release_is_sent() {
    let home = hospital();
    let (_server, to) = receiver(&home);
    let send = |folder: &str, code| run(&home, &format!("pacs send {folder} --to {to}"), code);
    assert!(send("cd", 1).stderr.contains("no receipt.json"));
    deid(&home, "cd");
    home.write("out/images/added.dcm", image(1, 1));
    assert!(send("out", 1).stderr.contains("does not match"));
    assert!(files(&home.path("inbox")).is_empty());
    fs::remove_file(home.path("out/images/added.dcm")).unwrap();
    send("out", 0);
    let mut sides = ["inbox", "out/images"].map(|folder| files(&home.path(folder)));
    sides.iter_mut().for_each(|side| side.sort());
    assert_eq!(sides[0], sides[1]);
}

#[test]
fn incomplete_studies_are_reported_and_sent_only_on_request() {
    let home = hospital();
    let whole = image(1, 2);
    home.write("cd/S1/IM2", &whole[..whole.len() - 2]);
    home.write("cd/S2/IM2", &whole[..20]);
    home.write("cd/S3/COPY", image(3, 1));
    let said = deid_without(&home, "cd", &["S1/IM2", "S2/IM2"]);
    for words in ["has 1 of its 2 images", "may be incomplete", "UID of another: 1"] {
        assert_eq!(said.stderr.matches(words).count(), 1, "{}", said.stderr);
        assert!(home.text("out/report.json").contains(words));
    }
    let (_server, to) = receiver(&home);
    assert!(run(&home, &format!("pacs send out --to {to}"), 1).stderr.contains("lack images"));
    run(&home, &format!("pacs send out --to {to} --allow-incomplete"), 0);
    assert_eq!(files(&home.path("inbox")).len(), 10);
}

#[test]
#[ignore = "needs DCMTK"]
fn a_cd_is_checked_against_its_dicomdir_and_its_viewer_is_skipped() {
    let home = hospital();
    for file in ["S1/IM1", "S1/IM2", "S2/IM1"] {
        succeed(&mut tool(&home, &format!("dcmconv cd/{file} cd/{file}")));
    }
    succeed(tool(&home, "dcmmkdir +I S1/IM1 S1/IM2 S2/IM1").current_dir(home.path("cd")));
    fs::create_dir(home.path("cd/VIEWER")).unwrap();
    for name in ["VIEWER/view.exe", "VIEWER/lang.csv", "README.TXT"] {
        home.write(&format!("cd/{name}"), "patient_id,sex\nP1001,F\n");
    }
    assert!(!deid(&home, "cd").stderr.contains("incomplete"));
    assert!(!home.path("out/VIEWER").exists() && !home.path("out/README.TXT").exists());
    fs::remove_file(home.path("cd/S1/IM2")).unwrap();
    let said = deid_without(&home, "cd", &["DICOMDIR/missing-1"]);
    assert_eq!(said.stderr.matches("has 1 of its 2 images").count(), 1);
    run(&home, "verify out/receipt.json --raw cd --key my.key", 0);
}

#[test]
#[ignore = "needs DCMTK"]
fn studies_that_dcmtk_pushes_are_released_unless_it_aborts() {
    let home = hospital();
    let (_server, address) = receiver(&home);
    let store =
        format!("storescu -aec MEDVEIL +sd 127.0.0.1 {}", address.rsplit(':').next().unwrap());
    succeed(&mut tool(&home, &format!("{store} cd/S1 cd/S2")));
    succeed(&mut tool(&home, &format!("{store} --abort cd/S3/IM1")));
    let said = deid_without(&home, "inbox", &[".medveil-incomplete"]);
    assert!(said.stderr.contains("transfer of these studies is incomplete"));
    assert_eq!(files(&home.path("out/images")).len(), 4);
}

#[test]
#[ignore = "needs DCMTK"]
fn studies_are_retrieved_from_dcmtk_and_sent_back_deidentified() {
    let home = hospital();
    let sockets = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    let [port, own] = sockets.map(|socket| socket.local_addr().unwrap().port());
    for folder in ["pacs", "lab"] {
        fs::create_dir(home.path(folder)).unwrap();
    }
    let settings = format!(
        "MaxPDUSize = 16384\nMaxAssociations = 16\n\
         HostTable BEGIN\nown = (MEDVEIL, 127.0.0.1, {own})\nHostTable END\n\
         VendorTable BEGIN\nVendorTable END\n\
         AETable BEGIN\nPACS pacs RW (9, 9mb) ANY\nLAB lab RW (9, 9mb) ANY\nAETable END\n"
    );
    home.write("qr.cfg", settings);
    let _server = Server(tool(&home, &format!("dcmqrscp -q -c qr.cfg {port}")).spawn().unwrap());
    let pacs = format!("dimse:PACS@127.0.0.1:{port};AccessionNumber=file:list.txt");
    assert!((0..300).any(|_| {
        std::thread::sleep(Duration::from_millis(100));
        home.run(&["pacs", "echo", &pacs]).code == Some(0)
    }));
    succeed(&mut tool(&home, &format!("storescu -aec PACS +sd +r 127.0.0.1 {port} cd")));

    home.write("list.txt", "A1\nA9\nA2\n");
    let fetched = run(&home, &format!("pacs fetch {pacs} --out got --json"), 1).json();
    assert_eq!(fetched["failed"][0]["line"], 2);
    let got = files(&home.path("got"));
    assert!(got.len() == 4 && got.iter().any(|file| file.ends_with(&image(2, 2))));
    let moved = format!("{pacs};move=127.0.0.1:{own} --save-extract moved");
    run(&home, &format!("scan {moved}"), 2);
    assert!(!home.path("moved").exists());

    home.write("list.txt", "A1\nA2\n");
    deid(&home, &moved);
    run(&home, "verify out/receipt.json --raw got --key my.key", 0);
    run(&home, &format!("pacs send out --to dimse:LAB@127.0.0.1:{port}"), 0);
    fs::remove_file(home.path("lab/index.dat")).unwrap();
    let stored = files(&home.path("lab"));
    assert!(stored.len() == 4 && !String::from_utf8_lossy(&stored.concat()).contains("Okonkwo"));
}

#[test]
#[ignore = "needs DCMTK"]
fn a_receiver_that_takes_only_the_default_syntax_gets_every_value() {
    let home = hospital();
    deid(&home, "cd/S1");
    fs::create_dir(home.path("lab")).unwrap();
    let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
    let _server = Server(tool(&home, &format!("storescp +xi -od lab {port}")).spawn().unwrap());
    let to = format!("dimse:LAB@127.0.0.1:{port}");
    assert!((0..300).any(|_| {
        std::thread::sleep(Duration::from_millis(100));
        home.run(&["pacs", "echo", &to]).code == Some(0)
    }));
    run(&home, &format!("pacs send out --to {to}"), 0);
    let [sent, stored] = ["out/images", "lab"].map(|folder| {
        let dump = tool(&home, &format!("dcmdump +sd +r {folder}")).output().unwrap().stdout;
        let dump = String::from_utf8(dump).unwrap();
        // Only the values are compared, without the file's header and the lengths of sequences.
        let values = dump.lines().filter(|line| line.contains(" [") && !line.starts_with("(0002"));
        let mut values: Vec<_> = values.map(str::to_owned).collect();
        values.sort();
        values
    });
    assert!(sent.len() > 10);
    assert_eq!(sent, stored);
}
