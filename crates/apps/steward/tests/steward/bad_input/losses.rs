//! Input that cannot be read stops a run, until a person accepts that loss.

use medveil_synth::dicom::phantom;

use crate::{Home, Said};

const GIVEN: [&str; 4] = ["秋实", "向阳", "若水", "知远"];

fn table(header: &str, row: impl Fn(usize) -> String) -> String {
    (0..40).fold(format!("{header}\n"), |text, at| format!("{text}ZY{},{}\n", 51000 + at, row(at)))
}

/// An export with a confirmed dictionary. Only its table of patients tells the names in its notes.
fn export() -> Home {
    let home = Home::new();
    std::fs::create_dir(home.path("raw")).unwrap();
    let patient = |at: usize| format!("王{},{}", GIVEN[at % 4], ["男", "女"][at % 2]);
    let note =
        |at: usize| format!("今日查房，{}自诉咳嗽{at}天，夜间加重，继续服药。", GIVEN[at % 4]);
    home.write("raw/patients.csv", table("patient_id,name,sex", patient));
    home.write("raw/notes.csv", table("patient_id,note", note));
    home.write("raw/labs.csv", table("patient_id,glucose", |at| format!("5.{}", at % 7)));
    assert_eq!(review(&home, &["--set", "notes.note=keep", "--confirm", "all"]).code, Some(0));
    home
}

fn review(home: &Home, more: &[&str]) -> Said {
    home.run(&[&["review", "raw", "--schema", "d.toml", "--by", "Lin"], more].concat())
}

fn deid(home: &Home) -> Said {
    let plan = ["--plan", "hipaa-limited-data-set", "--schema", "d.toml"];
    home.run(&[&["deid", "raw", "--out", "out", "--overwrite"][..], &plan].concat())
}

fn add_stray_commas(home: &Home, file: &str, number: &str) {
    home.write(file, home.text(file).replace(number, &format!("{number},a,b")));
}

#[track_caller]
fn assert_ends(said: &Said, code: i32, words: &str) {
    assert!(said.code == Some(code) && said.stderr.contains(words), "{}", said.all());
}

#[test]
fn an_accepted_loss_covers_one_file_as_it_is() {
    let home = export();
    let sound = home.text("raw/labs.csv");
    add_stray_commas(&home, "raw/labs.csv", "ZY51020");
    assert_ends(&deid(&home), 2, "labs.csv: row 22");
    assert_ends(&review(&home, &[]), 2, "labs.csv: row 22");
    assert!(!home.path("out").exists());

    assert_ends(&review(&home, &["--accept-loss", "lab.csv"]), 2, "no such file");
    assert_ends(&review(&home, &["--accept-loss", "raw/labs.csv"]), 0, "lost, as Lin accepted");
    assert_ends(&review(&home, &["--set", "patients.sex=remove"]), 0, "lost, as Lin accepted");
    assert_ends(&deid(&home), 0, "labs.csv: lost, as Lin accepted");
    let report = home.text("out/report.json");
    assert!(report.contains("1 input file was unreadable") && !report.contains("labs"));
    assert!(!home.text("out/notes.csv").contains(GIVEN[0]));

    add_stray_commas(&home, "raw/labs.csv", "ZY51030");
    assert_ends(&deid(&home), 2, "labs.csv: row 22");
    home.write("raw/labs.csv", sound);
    assert_eq!(deid(&home).code, Some(0));
    assert!(home.path("out/labs.csv").exists());
}

#[test]
fn text_never_leaves_without_the_table_that_names_its_patients() {
    let home = export();
    let refusal = "patients.csv was not read, so the names in it cannot be removed";
    add_stray_commas(&home, "raw/patients.csv", "ZY51020");
    assert_ends(&review(&home, &["--accept-loss", "patients.csv"]), 0, "accepted");
    assert_ends(&deid(&home), 1, refusal);

    home.write("raw/patients.csv", "");
    assert_ends(&deid(&home), 2, "patients.csv: the file is empty");
    std::fs::remove_file(home.path("raw/patients.csv")).unwrap();
    assert_ends(&deid(&home), 1, refusal);
    assert!(!home.path("out").exists());

    assert_eq!(review(&home, &["--set", "notes.note=remove"]).code, Some(0));
    assert_eq!(deid(&home).code, Some(0));
}

#[test]
fn text_never_leaves_beside_a_table_of_patients_that_has_only_its_header() {
    let home = export();
    home.write("raw/patients.csv", "patient_id,name,sex\n");
    assert_ends(&deid(&home), 1, "patients.csv has no rows");
    assert!(!home.path("out").exists());
}

#[test]
fn one_stop_names_the_losses_of_all_formats_and_no_stray_file() {
    let home = export();
    let image = phantom(1, false);
    for name in ["Thumbs.db", ".DS_Store", "done.txt", "export.log", "~$labs.xlsx"] {
        home.write(&format!("raw/{name}"), "");
    }
    home.write("raw/IM1", &image);
    assert_eq!(deid(&home).code, Some(0));

    let lost: [(&str, &[u8]); 6] = [
        ("IM2", &image[..image.len() / 2]),
        ("IM3", b""),
        ("letter.pdf", b"%PDF-1.7\n1 0 obj"),
        ("feed.hl7", b"PID|1"),
        ("Observation.ndjson", b"{\"resourceType\":\"Observation\"}\n{\"resource"),
        ("bundle.xml", b"<Bundle xmlns=\"http://hl7.org/fhir\"/>"),
    ];
    lost.iter().for_each(|(name, content)| home.write(&format!("raw/{name}"), content));
    for said in [deid(&home), review(&home, &[])] {
        lost.iter().for_each(|(name, _)| assert_ends(&said, 2, &format!("{name}: ")));
        assert!(!said.stderr.contains("Thumbs"), "{}", said.all());
    }

    // Nothing tells whom an unsupported file names.
    let accept = [&["--accept-loss"][..], &lost.map(|(name, _)| name)].concat();
    assert_ends(&review(&home, &accept), 0, "accepted");
    assert_ends(&deid(&home), 1, "bundle.xml was not read");
    std::fs::remove_file(home.path("raw/bundle.xml")).unwrap();
    assert_ends(&deid(&home), 0, "IM2: lost, as Lin accepted");
}

#[test]
fn a_table_of_which_nothing_leaves_still_gives_its_names() {
    let home = export();
    let rule =
        |matched, action| format!("[[rule]]\nmatch = {{ {matched} }}\naction = '{action}'\n");
    let head =
        "[plan]\nname = 'own'\nversion = 1\nrelease-model = 'controlled'\nunmatched = 'drop'\n";
    home.write("own.toml", head.to_owned() + &rule("column = 'note'", "clean-text"));
    let deid = ["deid", "raw", "--plan", "own.toml", "--schema", "d.toml", "--key", "k.key"];
    let said = home.run(&[&deid[..], &["--out", "out"]].concat());
    assert_ends(&said, 0, "patients.csv: not released: none of its columns leaves");
    let notes = home.text("out/notes.csv");
    assert!(notes.contains("咳嗽") && !GIVEN.iter().any(|name| notes.contains(name)), "{notes}");
    home.ok(&["verify", "out/receipt.json", "--raw", "raw", "--key", "k.key"]);
}

/// The run stops at this loss, and goes on once it is accepted.
#[track_caller]
fn assert_waits_for(home: &Home, loss: &str) {
    assert_ends(&deid(home), 2, &format!("{loss}: "));
    assert_ends(&review(home, &[]), 2, &format!("{loss}: "));
    assert_ends(&review(home, &["--accept-loss", loss]), 0, "lost, as Lin accepted");
    assert_ends(&deid(home), 0, &format!("{loss}: lost, as Lin accepted"));
}

/// An element in explicit little endian, with a short length.
fn element(group: u16, number: u16, vr: &str, value: &[u8]) -> Vec<u8> {
    let length = (value.len() as u16).to_le_bytes();
    [&group.to_le_bytes(), &number.to_le_bytes(), vr.as_bytes(), &length, value].concat()
}

/// A DICOMDIR that lists one image.
fn directory(instance: &[u8]) -> Vec<u8> {
    let syntax = element(0x02, 0x10, "UI", b"1.2.840.10008.1.2.1\0");
    let mut file = [&[0; 128][..], b"DICM", &syntax].concat();
    // The offset and the head of the sequence have 12 bytes each.
    let first = file.len() as u32 + 24;
    file.extend(element(0x04, 0x1200, "UL", &first.to_le_bytes()));
    let record = element(0x04, 0x1511, "UI", instance);
    file.extend(b"\x04\0\x20\x12SQ\0\0");
    file.extend((record.len() as u32 + 8).to_le_bytes());
    file.extend(b"\xfe\xff\0\xe0");
    file.extend((record.len() as u32).to_le_bytes());
    [file, record].concat()
}

#[test]
fn images_that_a_dicomdir_lists_but_the_input_lacks_are_a_loss() {
    let home = export();
    home.write("raw/IM1", phantom(0, false));
    home.write("raw/DICOMDIR", directory(b"1.2.34"));
    assert_waits_for(&home, "DICOMDIR/missing-1");
}

#[test]
fn images_without_their_pixels_are_a_loss() {
    let home = export();
    let image = phantom(0, false);
    let pixels = image.windows(6).position(|bytes| bytes == b"\xe0\x7f\x10\0OW").unwrap();
    home.write("raw/IM1", &image[..pixels]);
    assert_waits_for(&home, "pixel-data");

    home.write("raw/IM2", &image[..pixels]);
    assert_ends(&deid(&home), 2, "pixel-data: ");
}

#[test]
fn an_unfinished_transfer_from_a_pacs_is_a_loss() {
    let home = export();
    std::fs::create_dir_all(home.path("raw/.medveil-incomplete/study")).unwrap();
    home.write("raw/.medveil-incomplete/study/a.dcm", phantom(0, false));
    assert_waits_for(&home, ".medveil-incomplete");
}

#[test]
fn a_number_that_the_parts_of_a_table_skip_is_a_loss() {
    let home = export();
    std::fs::create_dir(home.path("raw/pulse")).unwrap();
    for number in 0..3 {
        let rows = table("patient_id,pulse", |at| (60 + at + number).to_string());
        home.write(&format!("raw/pulse/part-{number}.csv"), rows);
    }
    assert_eq!(review(&home, &["--confirm", "all"]).code, Some(0));
    std::fs::remove_file(home.path("raw/pulse/part-0.csv")).unwrap();
    assert_waits_for(&home, "pulse.csv/part-0");
}

#[test]
fn a_vcf_is_a_loss_under_any_name_and_is_never_taken_for_a_table() {
    let vcf = "##fileformat=VCFv4.3\n#CHROM\tPOS\tID\tS1\n1\t10\t.\t0/1\n1\t20\t.\t0/0\n";
    for name in ["calls.vcf", "calls.tsv"] {
        let home = export();
        home.write(&format!("raw/{name}"), vcf);
        assert_waits_for(&home, name);
        assert!(!home.path("out").join(name).exists());
    }
}
