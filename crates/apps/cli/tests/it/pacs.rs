//! Images through the commands: out of a PACS of the test's own, and from a node's custodian to a
//! recipient and an auditor.

use std::path::Path;

use super::Home;
use super::audits::{RESEARCHER, Trial};

#[path = "../../../../deid/dicomweb/tests/dicomweb/common/mod.rs"]
mod mock_pacs;

use mock_pacs::{MockPacs, Stored};

const PLAN: &str = r#"
[plan]
name = "scans"
version = 1
release-model = "controlled"

[[rule]]
match = { kind = "patient-id" }
action = "pseudonymize"
"#;

/// The files below a folder.
pub(super) fn files(folder: &Path) -> Vec<Vec<u8>> {
    let of =
        |path: &Path| if path.is_dir() { files(path) } else { vec![std::fs::read(path).unwrap()] };
    std::fs::read_dir(folder).unwrap().flat_map(|entry| of(&entry.unwrap().path())).collect()
}

fn synth(home: &Home, patients: &str, out: &str) {
    home.ok(&["synth", "--patients", patients, "--seed", "1", "--formats", "dicom", "--out", out]);
}

#[test]
fn images_of_a_pacs_are_saved_released_and_verified() {
    let home = Home::new();
    synth(&home, "3", "hospital");
    let images = files(&home.path("hospital/dicom"));
    let study = Stored { uid: "1.2".into(), patient: "P1".into(), images: images.clone() };
    let pacs = MockPacs::start(vec![study]);
    pacs.archive().authorization = Some("Bearer s3cret".into());
    home.write("scans.toml", PLAN);
    home.write_key("pacs.key");
    let deid = |credentials: &str, more: &[&str]| {
        let address = format!("{};{credentials}", pacs.address());
        let run = ["deid", &address, "--plan", "scans.toml", "--key", "pacs.key", "--out", "out"];
        let mut command = home.command(&[&run[..], more].concat());
        let said = super::Said::from(command.env("TOKEN", "s3cret").output().unwrap());
        assert!(!said.all().contains("s3cret"), "{}", said.all());
        said
    };
    let saved = ["--save-extract", "extract"];
    for (credentials, more, told) in [
        ("token=s3cret", &saved[..], "`token=env:VARIABLE`"),
        ("token=env:TOKEN", &[], "--save-extract"),
        ("", &saved, "the server returned 401"),
    ] {
        let said = deid(credentials, more);
        assert!(said.code == Some(2) && said.stderr.contains(told), "{}", said.all());
        assert!(!home.path("extract").exists() && !home.path("out").exists());
    }
    assert_eq!(deid("token=env:TOKEN", &saved).code, Some(0));
    assert_eq!(files(&home.path("out/images")).len(), images.len());
    home.ok(&["verify", "out/receipt.json", "--raw", "extract", "--key", "pacs.key"]);
}

#[test]
fn image_of_a_pacs_without_a_header_stops_the_run() {
    let home = Home::new();
    synth(&home, "3", "hospital");
    let mut images = files(&home.path("hospital/dicom"));
    let whole = images.len() - 1;
    // (0002,0000) tells the length of the rest of the header.
    let header = 144 + u32::from_le_bytes(images[0][140..144].try_into().unwrap()) as usize;
    images[0].drain(..header);
    let pacs = MockPacs::start(vec![Stored { uid: "1.2".into(), patient: "P1".into(), images }]);
    home.write("scans.toml", PLAN);
    home.write_key("pacs.key");
    let deid = |input: &[&str], out| {
        let run = ["deid", "--plan", "scans.toml", "--key", "pacs.key", "--out", out];
        home.run(&[&run[..], input].concat())
    };
    let said = deid(&[&pacs.address(), "--save-extract", "extract"], "out");
    assert!(said.code == Some(2) && !home.path("out").exists(), "{}", said.stderr);
    let named = said.stderr.split_whitespace().find_map(|word| word.strip_suffix(".withheld:"));
    let named = home.path(&format!("extract/{}.withheld", named.unwrap()));

    // A steward who has looked at it can have it read.
    std::fs::rename(&named, named.with_extension("dcm")).unwrap();
    deid(&["extract"], "again");
    assert_eq!(files(&home.path("again/images")).len(), whole + 1);
}

#[test]
fn images_of_a_running_custodian_are_fetched_and_audited() {
    let trial = Trial::start_without_quota(PLAN, |extract| {
        synth(&Home::new(), "30", extract.to_str().unwrap())
    });
    let release = trial.released();
    trial.ok(RESEARCHER, &["release", "fetch", &release, "--out", "own"]);
    let home = &trial.network.home;
    let raw = files(&trial.network.folder(0).join("extract/dicom"));
    assert_eq!(files(&home.path("own/images")).len(), raw.len());
    home.ok(&["verify", "own/receipt.json"]);
    // The answer is larger than any other that a client takes.
    let said = trial.checked(&release, "20");
    assert!(said.code == Some(0) && said.stdout.contains("n = 20"), "{}", said.all());
}
