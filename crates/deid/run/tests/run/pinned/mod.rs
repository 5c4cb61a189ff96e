//! An engine's name stands for its results, which are pinned by digest for a generated corpus.
//!
//! A correction changes them. Raise `ENGINE`, read the differences, and run these tests with
//! `MEDVEIL_WRITE_DOCS=1`, which pins the results under the new name.

pub mod corpus;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use medveil_deid_core::detect::Language;
use medveil_deid_core::plan::{Plan, builtin};
use medveil_deid_core::receipt::{ENGINE, Receipt};
use medveil_deid_core::study::{MasterKey, RecordPlace, Study};
use medveil_run::{DatasetError, Request, deidentify};
use parquet::file::reader::SerializedFileReader;
use serde_json::json;
use sha2::{Digest, Sha256};

use crate::common::runs;

const PLANS: [&str; 6] = [
    "hipaa-safe-harbor@6",
    "hipaa-limited-data-set@6",
    "gbt-37964-controlled@6",
    "gbt-37964-public@6",
    "diabetes-research@6",
    "research-cohort@6",
];
const KEY: [u8; 32] = [9; 32];
const STUDY: &str = "pinned";

#[test]
fn english_csv_tables_keep_their_releases() {
    assert_pinned("english-csv", |raw| corpus::english().iter().for_each(|it| it.write_csv(raw)));
}

#[test]
fn chinese_csv_tables_keep_their_releases() {
    assert_pinned("chinese-csv", |raw| corpus::chinese().iter().for_each(|it| it.write_csv(raw)));
}

#[test]
fn parquet_tables_keep_their_releases() {
    assert_pinned("parquet", |raw| {
        corpus::english().iter().for_each(|table| table.write_parquet(raw));
    });
}

#[test]
fn stays_keep_their_releases() {
    assert_pinned("stays", |raw| corpus::stays().write_csv(raw));
}

#[test]
fn columns_that_begin_late_keep_their_releases() {
    assert_pinned("late-columns", |raw| corpus::late_columns().write_csv(raw));
}

#[test]
fn patients_who_turn_ninety_keep_their_releases() {
    assert_pinned("ageing", |raw| {
        let [visits, operations] = corpus::ageing_patients();
        visits.write_csv(raw);
        operations.write_parquet(raw);
    });
}

#[test]
fn resources_messages_and_notes_keep_their_releases() {
    assert_pinned("records", corpus::write_records);
}

fn assert_pinned(name: &str, generate: impl Fn(&Path)) {
    let folder = tempfile::tempdir().unwrap();
    let raw = folder.path().join("raw");
    fs::create_dir(&raw).unwrap();
    generate(&raw);
    let mut found = format!("{ENGINE}\n");
    for plan in PLANS {
        let out = folder.path().join(plan);
        let is_released = release(plan, &raw, &out);
        let parts = if is_released { digests(&out) } else { BTreeMap::new() };
        found.extend(parts.iter().map(|(part, digest)| format!("{plan} {part} {digest}\n")));
        found.extend((!is_released).then(|| format!("{plan} refused\n")));
    }
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/pinned/{name}.txt"));
    let is_new_engine = fs::read_to_string(&path).unwrap().lines().next() != Some(ENGINE);
    if is_new_engine && std::env::var_os("MEDVEIL_WRITE_DOCS").is_some() {
        fs::write(&path, &found).unwrap();
    }
    let pinned = fs::read_to_string(&path).unwrap();
    let changed: Vec<&str> = found.lines().filter(|line| !pinned.contains(line)).collect();
    assert!(
        changed.is_empty(),
        "raise `ENGINE`; the results have changed to:\n{}",
        changed.join("\n")
    );
    assert_eq!(found, pinned);
}

/// `false` if the release is refused: for its risk, or because a table has no patients.
fn release(plan: &str, raw: &Path, out: &Path) -> bool {
    let plan = Plan::from_toml(builtin::text(plan).unwrap()).unwrap();
    let key = MasterKey::from_bytes(KEY);
    let record = RecordPlace { key_file: key_file(out), trial: None };
    let request = Request {
        inputs: &[raw.to_owned()],
        plan: &plan,
        key: &key,
        study: &Study::new(&key, STUDY, plan.head.suite, None).with_record_place(Some(record)),
        folder: None,
        earlier: &[],
        output_leaf_key: [1; 32],
        time: "",
        language: Language::En,
        settled: &BTreeMap::new(),
        trial: None,
    };
    match deidentify(&request, out, false, &runs::job(&AtomicBool::new(false))) {
        Err(DatasetError::Refused { .. } | DatasetError::Table { .. }) => false,
        outcome => outcome.map(|_| true).unwrap(),
    }
}

/// Each release has a key file of its own, so that none follows the study record of another.
fn key_file(out: &Path) -> PathBuf {
    let path = out.with_extension("key");
    fs::write(&path, MasterKey::from_bytes(KEY).to_text().as_bytes()).unwrap();
    path
}

/// The digests of a release's files, and of what its receipt says without the random leaf key.
fn digests(out: &Path) -> BTreeMap<String, String> {
    let receipt = Receipt::parse(&fs::read_to_string(out.join("receipt.json")).unwrap()).unwrap();
    let files = receipt.files.iter().map(|file| {
        json!([file.path, file.format, file.dropped, file.rules, file.search, file.patients])
    });
    let mut facts = json!({
        "plan": receipt.plan_sha256, "input": receipt.input_root, "risk": receipt.risk,
        "utility": receipt.utility, "linked": receipt.linked, "files": files.collect::<Vec<_>>(),
    });
    facts.sort_all_objects();
    let mut digests = BTreeMap::from([("receipt".to_owned(), digest(facts.to_string()))]);
    for file in &receipt.files {
        digests.insert(file.path.clone(), digest(content(&out.join(&file.path))));
    }
    digests
}

/// The bytes of a file. For Parquet they are its rows: the bytes name the library's version.
fn content(path: &Path) -> Vec<u8> {
    if path.extension().is_none_or(|extension| extension != "parquet") {
        return fs::read(path).unwrap();
    }
    let rows = SerializedFileReader::new(File::open(path).unwrap()).unwrap().into_iter();
    rows.flat_map(|row| format!("{}\n", row.unwrap()).into_bytes()).collect()
}

fn digest(bytes: impl AsRef<[u8]>) -> String {
    Sha256::digest(bytes)[..8].iter().map(|byte| format!("{byte:02x}")).collect()
}
