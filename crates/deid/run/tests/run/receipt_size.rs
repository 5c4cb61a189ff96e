//! A receipt is smaller than the data of its release, apart from the plan that it quotes.

use std::fmt::Write as _;
use std::fs;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::plan::Plan;
use medveil_deid_core::receipt::Receipt;

use crate::common::runs;

const PLAN: &str = r#"
plan = { name = "p", version = 1, release-model = "controlled" }
rule = [
    { match = { column = "patient_id" }, action = "pseudonymize" },
    { match = { column = "*" }, action = "keep" },
]"#;

/// A table with a number for each of so many patients and markers.
fn table(patients: std::ops::Range<usize>, markers: usize) -> String {
    let mut text = String::from("patient_id");
    (0..markers).for_each(|marker| write!(text, ",marker_{marker}").unwrap());
    for patient in patients {
        write!(text, "\nP{}", 10_000 + patient).unwrap();
        for marker in 0..markers {
            write!(text, ",{}.{:02}", (patient * 7 + marker) % 90, patient * marker % 97).unwrap();
        }
    }
    text + "\n"
}

/// Releases tables, and returns their receipt with its size as a share of theirs.
fn release(tables: impl IntoIterator<Item = String>) -> (Receipt, f64) {
    let folder = tempfile::tempdir().unwrap();
    let (inputs, out) = ([folder.path().join("in")], folder.path().join("out"));
    fs::create_dir(&inputs[0]).unwrap();
    for (number, text) in tables.into_iter().enumerate() {
        fs::write(inputs[0].join(format!("site-{number}.csv")), text).unwrap();
    }
    let (plan, cancelled) = (Plan::from_toml(PLAN).unwrap(), AtomicBool::new(false));
    runs::release_answered(&plan, &inputs, &out, &runs::job(&cancelled));

    let text = fs::read_to_string(out.join("receipt.json")).unwrap();
    let receipt = Receipt::parse(&text).unwrap();
    let data: u64 = receipt.files.iter().map(|file| file.output.bytes).sum();
    (receipt, text.len() as f64 / data as f64)
}

#[test]
fn the_receipt_of_200_patients_is_smaller_than_their_table() {
    let (receipt, share) = release([table(0..200, 8)]);
    assert!(share < 0.6, "{share}");
    assert!(receipt.files[0].output.checkpoints.roots.len() > 4, "a change can still be placed");
}

#[test]
fn the_receipt_of_a_wide_table_is_smaller_than_it_and_has_every_column() {
    let (receipt, share) = release([table(0..50, 300)]);
    assert!(share < 0.7, "{share}");
    let schema = receipt.schema().unwrap();
    assert_eq!(schema.tables()[0].columns[300].name, "marker_299");
    assert_eq!(receipt.files[0].rules.len(), 301);
}

#[test]
fn the_receipt_of_many_small_files_is_smaller_than_they_are_and_has_the_rules_of_each() {
    let (receipt, share) = release((0..60).map(|site| table(site * 20..site * 20 + 20, 8)));
    assert!(share < 0.7, "{share}");
    assert_eq!(receipt.files.len(), 60);
    for file in &receipt.files {
        assert_eq!(file.detailed(&receipt.files).rules[0].action, "pseudonymize");
    }
}
