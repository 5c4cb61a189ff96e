//! Checks a release of version 0.1.0: its receipt is readable and matches its files, and newer
//! rules do not make it invalid.

use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use medveil_deid_core::plan::Plan;
use medveil_deid_core::receipt::Receipt;
use medveil_deid_core::study::MasterKey;
use medveil_run::{RawData, Verification, verify};

use crate::common::runs;

const KEY: [u8; 32] = [5; 32];

fn old() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/release-0.1.0")
}

/// A copy of the old release in which one file was edited.
fn edited(file: &str, from: &str, to: &str) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    for part in ["raw", "release"] {
        std::fs::create_dir(folder.path().join(part)).unwrap();
        for entry in std::fs::read_dir(old().join(part)).unwrap() {
            let entry = entry.unwrap();
            std::fs::copy(entry.path(), folder.path().join(part).join(entry.file_name())).unwrap();
        }
    }
    let path = folder.path().join(file);
    let text = std::fs::read_to_string(&path).unwrap();
    assert!(text.contains(from), "{from} is not in {file}");
    std::fs::write(&path, text.replacen(from, to, 1)).unwrap();
    folder
}

fn checked(folder: &Path, key: Option<[u8; 32]>) -> Verification {
    let cancelled = AtomicBool::new(false);
    let job = runs::job(&cancelled);
    let key = key.map(MasterKey::from_bytes);
    let inputs = [folder.join("raw")];
    let raw = key.as_ref().map(|key| RawData { inputs: &inputs, key, seed: None, folder: None });
    verify(&folder.join("release/receipt.json"), raw.as_ref(), &job).unwrap()
}

fn faults(found: &Verification) -> Vec<&str> {
    found.checks.iter().filter(|check| !check.holds).map(|check| check.what.as_str()).collect()
}

#[test]
fn an_old_receipt_reads_and_holds_for_its_release() {
    let receipt =
        Receipt::parse(&std::fs::read_to_string(old().join("release/receipt.json")).unwrap())
            .unwrap();
    assert_eq!(receipt.engine, "medveil 0.1.0");
    // Contracts name plans by their digests.
    assert_eq!(receipt.plan().unwrap().digest(), receipt.plan_sha256);
    let found = checked(&old(), None);
    assert_eq!(found.verdict(), Some(true), "{:?}", faults(&found));
}

#[test]
fn with_key_and_raw_data_every_value_of_an_old_release_is_proved() {
    let found = checked(&old(), Some(KEY));
    assert_eq!((faults(&found), found.verdict()), (vec![], Some(true)));
    assert!(found.values().is_some_and(|values| values.proved > 0));
    let raw = found
        .checks
        .iter()
        .filter(|check| check.what.ends_with("the raw data are those of the receipt"));
    assert_eq!(raw.count(), 3, "CSV, Parquet and FHIR");
}

#[test]
fn what_was_changed_is_found_under_any_rules() {
    for (file, from, to, fault) in [
        ("raw/visits.csv", "E11.9", "E11.8", "visits.csv: the raw data are those of the receipt"),
        (
            "raw/patients.ndjson",
            "female",
            "male",
            "patients.ndjson: the raw data are those of the receipt",
        ),
        ("release/visits.csv", "I10", "I11", "visits.csv is the file of the receipt"),
        (
            "release/receipt.json",
            "\"dropped\": 0",
            "\"dropped\": 1",
            "key, seed and authentication code fit",
        ),
        // The authentication code covers the name of the engine. So a newer name does not make this
        // a receipt of the present version.
        (
            "release/receipt.json",
            "medveil 0.1.0",
            "medveil 0.1.1",
            "key, seed and authentication code fit",
        ),
    ] {
        let folder = edited(file, from, to);
        let found = checked(folder.path(), Some(KEY));
        assert_eq!((faults(&found), found.verdict()), (vec![fault], Some(false)), "{file}");
    }
    let found = checked(&old(), Some([6; 32]));
    assert_eq!(
        (faults(&found), found.verdict()),
        (vec!["key, seed and authentication code fit"], Some(false))
    );
}

/// Releases the old table for the study `s`, with a valid receipt in the name of `engine`.
fn release_as(engine: &str, action: &str, out: &Path) -> (Plan, [PathBuf; 1]) {
    let plan = Plan::from_toml(&format!(
        "plan = {{ name = 'p', version = 1, release-model = 'controlled' }}\n\
         rule = [{{ match = {{ column = 'patient_id' }}, action = {action} }}]"
    ))
    .unwrap();
    let (inputs, cancelled) = ([old().join("raw/visits.csv")], AtomicBool::new(false));
    let made = runs::release(&plan, "s", [1; 32], &inputs, out, &runs::job(&cancelled)).receipt;
    let mut receipt = Receipt { engine: engine.to_owned(), mac: [0; 32], ..made };
    let mut json = serde_json::to_value(&receipt).unwrap();
    json.sort_all_objects();
    receipt.mac = runs::study(&plan, "s").prf(&["receipt"]).tag(&[json.to_string().as_bytes()]);
    std::fs::write(out.join("receipt.json"), receipt.to_text()).unwrap();
    (plan, inputs)
}

#[test]
fn an_old_run_that_no_correction_affects_is_proven() {
    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().join("out");
    let (_, inputs) = release_as("medveil 0.1.0", "'pseudonymize'", &out);
    runs::prove(&inputs, &out, &runs::job(&AtomicBool::new(false)));
}

#[test]
fn a_study_is_warned_if_its_reversible_pseudonyms_have_changed() {
    let reversible = "{ pseudonymize = { reversible = true } }";
    for (engine, action, study, expected) in [
        ("medveil 0.1.0", reversible, "s", true),
        ("medveil 0.1.0", reversible, "other", false),
        ("medveil 0.1.0", "'pseudonymize'", "s", false),
        ("medveil 0.2.0", reversible, "s", false),
    ] {
        let (folder, cancelled) = (tempfile::tempdir().unwrap(), AtomicBool::new(false));
        let (earlier, out) = ([folder.path().join("first")], folder.path().join("second"));
        let (plan, inputs) = release_as(engine, action, &earlier[0]);
        let (study, job) = (runs::study(&plan, study), runs::job(&cancelled));
        let report =
            runs::release_after(&earlier, &plan, &study, [2; 32], &inputs, &out, &job).report;
        let warns = report.files[0]
            .warnings
            .iter()
            .any(|warning| warning.code == "pseudonyms-changed" && warning.is_urgent());
        assert_eq!(warns, expected, "{engine}, {action}");
    }
}
