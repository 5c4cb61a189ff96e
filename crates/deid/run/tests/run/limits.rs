//! Inputs that are too large for a schema, or for the pseudonyms of their plan.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::action::{Cell, Secret, Site};
use medveil_deid_core::detect::Language;
use medveil_deid_core::kind::Kind;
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
        trial: None,
    };
    let outcome = deidentify(&request, &out, false, &runs::job(&AtomicBool::new(false)));
    let error = outcome.err().unwrap().to_string();
    assert!(error.contains("16385 columns, but a table may have at most 16384"), "{error}");
    assert_eq!(folder.path().read_dir().unwrap().count(), 1);
}

#[test]
fn pseudonyms_that_merge_patients_stop_the_run_until_they_are_longer() {
    let folder = tempfile::tempdir().unwrap();
    let (inputs, out) = ([folder.path().join("patients.csv")], folder.path().join("out"));
    // Among eight digits, a dozen pairs of these patients are expected to meet.
    let rows: Vec<String> = (100_000..150_000).map(|number| format!("P{number},F")).collect();
    std::fs::write(&inputs[0], format!("patient_id,sex\n{}\n", rows.join("\n"))).unwrap();
    let run = |length: u8| {
        let (plan, never) = (digits(length), AtomicBool::new(false));
        let study = runs::study(&plan, "s");
        runs::try_outcome(&[], &plan, &study, [1; 32], &inputs, &out, &runs::job(&never))
    };

    let error = run(8).err().unwrap().to_string();
    assert!(
        error.contains("`patient_id`: different identifiers got the same pseudonym"),
        "{error}"
    );
    assert!(!out.exists());
    assert!(run(16).is_ok());
}

#[test]
fn patients_of_two_tables_cannot_share_a_pseudonym() {
    let folder = tempfile::tempdir().unwrap();
    let inputs = ["inpatients.csv", "outpatients.csv"].map(|name| folder.path().join(name));
    let run = |length: u8, numbers: [&str; 2], out: &str| {
        for (input, number) in inputs.iter().zip(numbers) {
            std::fs::write(input, format!("patient_id,sex\nP1,M\nP2,F\n{number},F\n")).unwrap();
        }
        let (plan, never) = (digits(length), AtomicBool::new(false));
        let (study, out) = (runs::study(&plan, "s"), folder.path().join(out));
        runs::try_outcome(&[], &plan, &study, [1; 32], &inputs, &out, &runs::job(&never))
    };
    let (first, second) = numbers_with_one_pseudonym(&digits(8));

    let error = run(8, [&first, &second], "merged").err().unwrap().to_string();
    assert!(error.contains("different identifiers got the same pseudonym"), "{error}");
    assert!(run(8, [&first, &first], "same").is_ok());
    assert!(run(16, [&first, &second], "longer").is_ok());
}

/// A plan whose pseudonyms have so many digits.
fn digits(length: u8) -> Plan {
    let plan = format!(
        r#"
        plan = {{ name = "short", version = 1, release-model = "controlled" }}
        [[rule]]
        match = {{ column = "patient_id" }}
        action.pseudonymize = {{ alphabet = "digits", length = {length} }}"#
    );
    Plan::from_toml(&plan).unwrap()
}

fn numbers_with_one_pseudonym(plan: &Plan) -> (String, String) {
    let study = runs::study(plan, "s");
    let site = Site { study: &study, kind: Some(Kind::PatientId), label: "patient_id" };
    let (transform, noise) = (plan.rules[0].action.prepare(&site).unwrap(), study.noise("f"));
    let (record, mut owners) = (noise.record(0, [0; 32]), BTreeMap::new());
    let pair = (100_000..200_000).find_map(|number| {
        let (number, mut pseudonym) = (format!("P{number}"), String::new());
        let cell = Cell { value: Secret(&number), subject: None, record: &record, occurrence: 0 };
        transform.apply(&cell, &mut pseudonym).unwrap();
        Some((owners.insert(pseudonym, number.clone())?, number))
    });
    pair.unwrap()
}
