//! A killed command leaves all of its files or none, and no readable patient in a temporary one.

use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Instant;

use super::{Home, names};

const PLANTED: &str = "Marrowby";
const DEID: &str =
    "deid in --plan plan.toml --key k.key --study s --out out --crosswalk own/cw.csv";
const OUTPUTS: [&str; 3] = ["out/receipt.json", "out.steward.html", "own/cw.csv"];

/// The patients' ids hold the planted name, so a crosswalk has it too. The table is compressed, so
/// that it must be unpacked.
fn hospital() -> Home {
    let home = Home::new();
    for folder in ["in", "own", "tmp"] {
        std::fs::create_dir(home.path(folder)).unwrap();
    }
    let rows: String = (0..6000).map(|row| format!("{PLANTED}{},east\n", row % 300)).collect();
    home.write("in/a.csv", format!("patient_id,ward\n{rows}"));
    assert!(Command::new("gzip").arg(home.path("in/a.csv")).status().unwrap().success());
    home
}

fn start(home: &Home, line: &str) -> Child {
    let mut command = home.command(&Vec::from_iter(line.split(' ').chain(["--memory", "1M"])));
    command.env("TMPDIR", home.path("tmp")).stdin(Stdio::null());
    command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap()
}

fn succeed(home: &Home, line: &str) {
    assert!(start(home, line).wait_with_output().unwrap().status.success(), "{line}");
}

fn kill(mut child: Child) {
    child.kill().unwrap();
    child.wait().unwrap();
}

fn files_with_name(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for path in names(folder).into_iter().map(|name| folder.join(name)) {
        if path.is_dir() {
            found.extend(files_with_name(&path));
        } else if String::from_utf8_lossy(&std::fs::read(&path).unwrap()).contains(PLANTED) {
            found.push(path);
        }
    }
    found
}

fn assert_nothing_hidden(home: &Home) {
    for folder in ["", "own", "tmp", "k.key.studies"] {
        let names = names(&home.path(folder));
        assert!(!names.iter().any(|name| name.starts_with('.')), "{names:?}");
    }
}

#[test]
fn a_run_that_is_killed_with_all_files_staged_leaves_no_name_and_can_be_repeated() {
    let home = hospital();
    let plain = Command::new("gzip").arg("-d").arg(home.path("in/a.csv.gz")).status();
    assert!(plain.unwrap().success());

    // A pipe takes no draft.
    let rule = "\n[[rule]]\nmatch = { column = 'ward' }\naction = 'keep'\n";
    home.write("plan.toml", home.text("plan.toml") + rule);

    // The release is larger than a pipe holds, so the run waits just before its commit.
    let mut run = start(&home, &format!("{DEID} --stdout"));
    run.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
    kill(run);
    assert!(OUTPUTS.iter().all(|name| !home.path(name).exists()));
    assert_eq!(files_with_name(&home.path("")), [home.path("in/a.csv")]);

    succeed(&home, DEID);
    assert!(OUTPUTS.iter().all(|name| home.path(name).exists()));
    assert_nothing_hidden(&home);
}

#[test]
fn a_release_never_appears_without_its_other_files_and_its_record() {
    let began = Instant::now();
    succeed(&hospital(), DEID);
    let whole = began.elapsed();

    for eighths in [3, 6, 7, 8] {
        let home = hospital();
        let run = start(&home, DEID);
        std::thread::sleep(whole * eighths / 8);
        kill(run);
        assert!(files_with_name(&home.path("tmp")).is_empty());
        if !home.path("out").exists() {
            succeed(&home, DEID);
            assert_nothing_hidden(&home);
        }
        assert!(OUTPUTS.iter().all(|name| home.path(name).exists()));
        let history = medveil_run::StudyHistory::read(&home.path("k.key"), "s").unwrap();
        assert_eq!(history.unwrap().deliveries.len(), 1);
    }
}

#[test]
fn a_killed_review_leaves_no_name() {
    const REVIEW: &str = "review in --schema dictionary.toml --patient a=patient_id --by Steward";
    let began = Instant::now();
    succeed(&hospital(), REVIEW);
    let whole = began.elapsed();

    for quarters in 1..4 {
        let home = hospital();
        let review = start(&home, REVIEW);
        std::thread::sleep(whole * quarters / 4);
        kill(review);
        assert_eq!(files_with_name(&home.path("")), [] as [PathBuf; 0]);
    }
}

#[cfg(feature = "desk")]
mod desk {
    use std::io::{BufRead as _, BufReader, Write as _};
    use std::net::TcpStream;

    use super::*;

    struct Desk {
        process: Child,
        host: String,
        cookie: String,
    }

    impl Desk {
        fn start(home: &Home) -> Desk {
            let mut command = home.command(&["desk", "--home", "own"]);
            command.env("TMPDIR", home.path("tmp")).stdout(Stdio::piped()).stderr(Stdio::null());
            let (mut process, mut address) = (command.spawn().unwrap(), String::new());
            BufReader::new(process.stdout.take().unwrap()).read_line(&mut address).unwrap();
            let address = address.trim().strip_prefix("http://").unwrap();
            let (host, token) = address.split_once("/enter/").unwrap();
            let cookie = format!("medveil-desk-{}={token}", host.split_once(':').unwrap().1);
            Desk { process, host: host.to_owned(), cookie }
        }

        fn ask(&self, request: &str, form: &str) -> String {
            let Desk { host, cookie, .. } = self;
            let mut stream = TcpStream::connect(host).unwrap();
            write!(
                stream,
                "{request} HTTP/1.1\r\nHost: {host}\r\nOrigin: http://{host}\r\n\
                 Cookie: {cookie}\r\nConnection: close\r\nContent-Length: {}\r\n\
                 Content-Type: multipart/form-data; boundary=b\r\n\r\n{form}",
                form.len()
            )
            .unwrap();
            std::io::read_to_string(stream).unwrap()
        }

        /// Waits until the desk has read the table and shows its rows.
        fn assert_shows_rows(&self, work: &str) {
            let has_rows = |_| {
                std::thread::sleep(std::time::Duration::from_millis(100));
                self.ask(&format!("GET {work}/rows/0"), "").contains(PLANTED)
            };
            assert!((0..300).any(has_rows));
        }
    }

    impl Drop for Desk {
        fn drop(&mut self) {
            let _ = self.process.kill().and_then(|()| self.process.wait());
        }
    }

    #[test]
    fn a_killed_desk_leaves_no_name_and_goes_on_with_the_copy_that_it_has_kept() {
        let home = hospital();
        let part = "--b\r\nContent-Disposition: form-data; name=";
        let form = format!(
            "{part}\"keep-files\"\r\n\r\non\r\n\
             {part}\"file\"; filename=\"a.csv\"\r\n\r\n\
             patient_id,name\nP1,Ada {PLANTED}\nP2,Bo Li\n\r\n--b--\r\n"
        );
        let desk = Desk::start(&home);
        let answer = desk.ask("POST /files", &form);
        let work = answer.lines().find_map(|line| line.strip_prefix("location: ")).unwrap();
        desk.assert_shows_rows(work);
        drop(desk);
        assert_eq!(files_with_name(&home.path("")), [] as [PathBuf; 0]);

        let left = names(&home.path("tmp"));
        let desk = Desk::start(&home);
        desk.assert_shows_rows(work);
        assert!(!left.is_empty() && left.iter().all(|name| !home.path("tmp").join(name).exists()));
    }
}
