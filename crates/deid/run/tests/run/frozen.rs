//! Vectors for all that identifies: keys, pseudonyms, date shifts, noise, leaves and the boundaries
//! of records. Recipients join deliveries by these, and ledgers hold roots of them.
//!
//! Medveil 0.4.0 wrote the vectors in `tests/frozen`. **No correction may change them.**

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use medveil_deid_core::detect::Language;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::study::MasterKey;
use medveil_run::{Run, RunOptions, deidentify};
use serde_json::Value;

use crate::common::runs;

#[test]
fn both_suites_derive_what_they_always_have() {
    for suite in ["international", "national"] {
        let home = tempfile::tempdir().unwrap();
        assert_eq!(derive(home.path(), suite, "out"), vectors(suite), "{suite}");
    }
}

#[test]
fn a_study_that_began_without_a_schema_keeps_its_own_derivations() {
    let home = tempfile::tempdir().unwrap();
    let records = home.path().join("key.studies");
    fs::create_dir(&records).unwrap();
    for entry in stored("key.studies").read_dir().unwrap().map(Result::unwrap) {
        fs::copy(entry.path(), records.join(entry.file_name())).unwrap();
    }
    // The first run reads the old record, and the second the one that it has written.
    for out in ["second", "third"] {
        assert_eq!(derive(home.path(), "international", out), vectors("without-schema"), "{out}");
    }
    assert_ne!(vectors("without-schema"), vectors("international"));
}

fn stored(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/frozen").join(name)
}

fn vectors(name: &str) -> Vec<String> {
    lines(&stored(&format!("{name}.txt")))
}

fn lines(path: &Path) -> Vec<String> {
    let text = fs::read_to_string(path).unwrap();
    text.split(['\r', '\n']).filter(|line| !line.is_empty()).map(str::to_owned).collect()
}

/// Releases the stored input, and returns what was derived, without what rules may add to it.
fn derive(home: &Path, suite: &str, out: &str) -> Vec<String> {
    let key = home.join("key");
    fs::write(&key, MasterKey::from_bytes([9; 32]).to_text().as_bytes()).unwrap();
    let text = fs::read_to_string(stored("plan.toml")).unwrap().replace("international", suite);
    let options =
        RunOptions { key: Some(key), study: Some("frozen".into()), ..RunOptions::default() };
    let run = Run::new(Plan::from_toml(&text).unwrap(), options).unwrap();
    let inputs = [stored("raw")];
    let request = run.request(&inputs, Language::En).unwrap();
    let out = home.join(out);
    let released = deidentify(&request, &out, false, &runs::job(&AtomicBool::new(false))).unwrap();

    let mut derived = lines(&out.join("visits.csv"));
    derived.extend(lines(&out.join("person.csv")));
    for line in lines(&out.join("patients.ndjson")) {
        let patient: Value = serde_json::from_str(&line).unwrap();
        derived.push(["id", "birthDate"].map(|name| patient[name].as_str().unwrap()).join(" "));
    }
    derived.extend(lines(&out.join("adt.hl7")).into_iter().filter(|line| line.starts_with("PID")));
    let receipt = serde_json::json!(released.receipt);
    for name in ["key_commitment", "seed_commitment", "input_root"] {
        derived.push(receipt[name].as_str().unwrap().to_owned());
    }
    derived
}
