//! Whatever is wrong with the things that `verify` is given, it names the cause and never holds.

use std::fs;
use std::sync::atomic::AtomicBool;

use medveil_decisions::FILE_NAME;
use medveil_deid_core::study::MasterKey;
use medveil_run::{RawData, Verification, verify};

use super::tables::{RESULTS, export};
use super::{Case, Forgery};
use crate::common::runs;
use crate::study_record::plan;

fn case() -> Case {
    Case::new(plan("research-cohort"), &export())
}

fn verified(forgery: &Forgery<'_>, key: [u8; 32]) -> Verification {
    let (inputs, key) = (&[forgery.case.raw()], &MasterKey::from_bytes(key));
    let raw = RawData { inputs, key, seed: None, folder: None };
    verify(&forgery.path("receipt.json"), Some(&raw), &runs::job(&AtomicBool::new(false))).unwrap()
}

/// The statements that do not hold.
fn failures(forgery: &Forgery<'_>, key: [u8; 32]) -> Vec<String> {
    let found = verified(forgery, key);
    assert_eq!(found.verdict(), Some(false));
    found.checks.into_iter().filter(|check| !check.holds).map(|check| check.what).collect()
}

#[test]
fn missing_cut_altered_and_foreign_decisions_never_verify() {
    let case = case();
    assert!(verified(&case.forge(), runs::KEY).holds());

    let sealed = fs::read(case.forge().path(FILE_NAME)).unwrap();
    let other = Case::new(plan("hipaa-limited-data-set"), &export());
    let mut contents = vec![Vec::new(), sealed[..sealed.len() / 2].to_vec()];
    contents.push(fs::read(other.forge().path(FILE_NAME)).unwrap());
    for at in [0, 20, 60, sealed.len() / 2, sealed.len() - 1] {
        let mut altered = sealed.clone();
        altered[at] ^= 1;
        contents.push(altered);
    }

    for content in contents.into_iter().map(Some).chain([None]) {
        let forgery = case.forge();
        match content {
            Some(bytes) => fs::write(forgery.path(FILE_NAME), bytes).unwrap(),
            None => fs::remove_file(forgery.path(FILE_NAME)).unwrap(),
        }
        assert_eq!(failures(&forgery, runs::KEY), ["the decisions are those of the receipt"]);
    }
}

#[test]
fn another_export_is_named_as_the_cause() {
    let case = case();
    let path = case.raw().join(RESULTS);
    fs::write(&path, fs::read_to_string(&path).unwrap().replace("117.25", "117.75")).unwrap();

    let forgery = case.forge();
    let statement = "results.csv: the raw data are those of the receipt";
    assert_eq!(failures(&forgery, runs::KEY), [statement]);
    let found = verified(&forgery, runs::KEY);
    let difference = found.checks.iter().find_map(|check| check.difference.as_ref()).unwrap();
    assert_eq!(difference.code(), "verify.raw_data");
}

#[test]
fn the_wrong_key_is_named_as_the_cause() {
    let found = failures(&case().forge(), [8; 32]);
    assert!(!found.is_empty());
    assert!(found.iter().all(|what| what == "key, seed and authentication code fit"), "{found:?}");
}
