//! Measures whole runs on one thread, with their schema, recoding, risk and checks.
//!
//! `MEDVEIL_BENCH_DATA=FOLDER cargo bench -p medveil-run --bench release`

use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::csv::dialect::Hints;
use medveil_deid_core::detect::Language;
use medveil_deid_core::job::Job;
use medveil_deid_core::plan::builtin;
use medveil_deid_core::study::{MasterKey, Study, Suite};
use medveil_run::{Request, deidentify};

fn main() {
    divan::main();
}

#[divan::bench(args = ["research-cohort", "gbt-37964-controlled"], sample_count = 3)]
fn tables(plan: &str) {
    let files = ["patients.csv", "visits.csv", "diagnoses.csv", "labs.csv", "medications.csv"];
    release(plan, &files.map(data));
}

#[divan::bench(args = ["fhir", "hl7v2"], sample_count = 3)]
fn records(format: &str) {
    release("hipaa-safe-harbor", &[data(format)]);
}

/// The key is fixed, because the number of passes may depend on it.
fn release(plan: &str, inputs: &[PathBuf]) {
    let key = MasterKey::from_bytes([1; 32]);
    let request = Request {
        inputs,
        plan: &builtin::find(plan).expect("it is built in").plan(),
        key: &key,
        study: &Study::new(&key, "bench", Suite::International, None),
        folder: None,
        output_leaf_key: [2; 32],
        earlier: &[],
        time: "2026-01-01T00:00:00Z",
        language: Language::En,
        settled: &BTreeMap::new(),
        trial: None,
    };
    let job = Job {
        threads: NonZeroUsize::MIN,
        memory: 128 << 20,
        max_record: 4 << 20,
        hints: Hints::default(),
        cancelled: &AtomicBool::new(false),
        progress: &|_| (),
    };
    let folder = tempfile::tempdir().expect("there is a temporary folder");
    deidentify(&request, &folder.path().join("release"), false, &job).expect("the run succeeds");
}

fn data(name: &str) -> PathBuf {
    let folder = std::env::var_os("MEDVEIL_BENCH_DATA");
    PathBuf::from(folder.expect("set MEDVEIL_BENCH_DATA: see CONTRIBUTING.md")).join(name)
}
