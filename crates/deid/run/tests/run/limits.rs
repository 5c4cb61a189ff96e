//! Inputs that are too large to infer a schema.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::detect::Language;
use medveil_deid_core::plan::{Plan, builtin};
use medveil_deid_core::study::MasterKey;
use medveil_run::{Request, deidentify};

use crate::common::runs;

#[test]
fn a_table_with_too_many_columns_is_refused_and_leaves_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let (input, out) = (folder.path().join("wide.csv"), folder.path().join("out"));
    let header: Vec<String> = (0..16_385).map(|column| format!("gene_{column}")).collect();
    let row = vec!["1"; header.len()].join(",");
    std::fs::write(&input, format!("{}\n{row}\n", header.join(","))).unwrap();
    let plan = Plan::from_toml(builtin::text("hipaa-safe-harbor").unwrap()).unwrap();
    let request = Request {
        inputs: &[input],
        plan: &plan,
        key: &MasterKey::from_bytes([1; 32]),
        study: &runs::study(&plan, "s"),
        folder: None,
        earlier: &[],
        output_leaf_key: [1; 32],
        time: "",
        language: Language::En,
        settled: &BTreeMap::new(),
    };
    let outcome = deidentify(&request, &out, false, &runs::job(&AtomicBool::new(false)));
    let error = outcome.err().unwrap().to_string();
    assert!(error.contains("16385 columns, but a table may have at most 16384"), "{error}");
    assert_eq!(folder.path().read_dir().unwrap().count(), 1);
}
