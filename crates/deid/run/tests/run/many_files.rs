//! Runs over more files than a report describes one by one.

use std::fs;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::plan::Plan;
use medveil_deid_core::receipt::{MAX_DETAILED_FILES, Receipt};
use medveil_run::verify;

use crate::common::runs;

const PLAN: &str = r#"
plan = { name = "many", version = 1, release-model = "controlled" }
privacy = { quasi-identifiers = ["sex"] }
rule = [
    { match = { fhir = "Resource.id" }, action = "pseudonymize" },
    { match = { column = "sex" }, action = "keep" },
]"#;

#[test]
fn similar_files_share_a_report_entry_and_each_is_still_verified() {
    let folder = tempfile::tempdir().unwrap();
    let (inputs, out) = ([folder.path().join("in")], folder.path().join("out"));
    fs::create_dir(&inputs[0]).unwrap();
    let write = |name: &str, text: &str| fs::write(inputs[0].join(name), text).unwrap();
    for number in 0..MAX_DETAILED_FILES {
        write(
            &format!("{number:04}.json"),
            &format!(r#"{{"resourceType":"Basic","id":"b{number}"}}"#),
        );
    }
    write("a.csv", "sex,patient_id\nF,P1001\nF,P1002\n");
    write("b.csv", "sex,patient_id\nF,P1003\nM,P1004\n");
    write("c.csv", "sex,height\nF,161\nF,162\n");
    let cancelled = AtomicBool::new(false);
    let (plan, job) = (Plan::from_toml(PLAN).unwrap(), runs::job(&cancelled));
    let report = runs::release(&plan, "s", [1; 32], &inputs, &out, &job).report;

    // Numbered names could identify, so the release has others.
    let receipt = Receipt::parse(&fs::read_to_string(out.join("receipt.json")).unwrap()).unwrap();
    let resources = Vec::from_iter(receipt.files[3..].iter().map(|file| file.path.as_str()));
    let entries: Vec<_> =
        report.files.iter().map(|file| (file.path.as_str(), file.records_out)).collect();
    assert_eq!(entries, [("a.csv", 4), ("c.csv", 2), (resources[0], 1_000)]);
    assert_eq!(report.files[2].items[0].counts.changed, 1_000);
    let risk = report.files[0].assessment.as_ref().unwrap().after.as_ref().unwrap();
    assert_eq!(risk.min_class, 1, "the riskier table represents its group");
    let receipt = fs::read_to_string(out.join("receipt.json")).unwrap();
    assert!(receipt.len() < 400_000);
    let forward = receipt.replace(r#""patients":0"#, r#""patients":1001"#);
    assert!(Receipt::parse(&forward).is_err(), "an entry refers only to earlier ones");
    runs::prove(&inputs, &out, &job);

    fs::copy(out.join(resources[1]), out.join(resources[500])).unwrap();
    let checks = verify(&out.join("receipt.json"), None, &job).unwrap().checks;
    let failed: Vec<_> = checks
        .iter()
        .filter_map(|check| {
            Some((
                &*check.what,
                check.difference.as_ref()?.in_language(medveil_words::Language::En),
            ))
        })
        .collect();
    let claim = format!("{} is the file of the receipt", resources[500]);
    assert_eq!(failed, [(&*claim, "the file was changed")]);
}
