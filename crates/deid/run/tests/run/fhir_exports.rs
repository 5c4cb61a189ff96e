//! FHIR exports whose resources are in several files.

use std::fs;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::plan::{Plan, builtin};
use medveil_report::{Report, Verdict};
use serde_json::{Value, json};

use crate::common::runs;

/// Releases each resource from a file of its own.
fn release(plan: &str, resources: &[Value]) -> (Vec<Value>, Report) {
    let folder = tempfile::tempdir().unwrap();
    let (inputs, out) = ([folder.path().join("in")], folder.path().join("out"));
    fs::create_dir(&inputs[0]).unwrap();
    for (letter, resource) in ('a'..).zip(resources) {
        // As Gson writes it.
        let text = resource.to_string().replace('=', "\\u003d");
        fs::write(inputs[0].join(format!("{letter}.ndjson")), text).unwrap();
    }
    let cancelled = AtomicBool::new(false);
    let (plan, job) = (Plan::from_toml(plan).unwrap(), runs::job(&cancelled));
    let released = runs::release(&plan, "s", [1; 32], &inputs, &out, &job);
    runs::prove(&inputs, &out, &job);
    let files = released.receipt.files.iter().map(|file| fs::read(out.join(&file.path)).unwrap());
    (files.map(|bytes| serde_json::from_slice(&bytes).unwrap()).collect(), released.report)
}

fn export() -> Vec<Value> {
    let identifier = json!([{ "system": "urn:x", "value": "K-4471" }]);
    vec![
        json!({
            "resourceType": "Encounter", "id": "e", "period": { "start": "2020-05-06" },
            "subject": { "reference": "Patient?identifier=K-4471" },
            "serviceProvider": { "reference": "Organization?identifier=urn:x%7CK-4471" },
        }),
        json!({ "resourceType": "Organization", "id": "o", "identifier": identifier }),
        json!({
            "resourceType": "Patient", "id": "p", "birthDate": "2020-05-06",
            "identifier": identifier, "name": [{ "family": "Novak" }],
        }),
    ]
}

fn provider(resources: &[Value]) -> &str {
    resources[0]["serviceProvider"]["reference"].as_str().unwrap()
}

#[test]
fn a_search_for_a_removed_identifier_becomes_a_literal_reference() {
    let (out, _) = release(builtin::text("hipaa-limited-data-set").unwrap(), &export());
    assert_eq!(provider(&out).strip_prefix("Organization/"), out[1]["id"].as_str());
    assert_eq!(out[0]["period"]["start"].as_str().unwrap(), out[2]["birthDate"], "one date shift");
}

#[test]
fn a_search_stays_if_it_still_resolves() {
    let (out, _) = release(builtin::text("tele-consultation").unwrap(), &export());
    assert!(provider(&out).starts_with("Organization?identifier="));
}

#[test]
fn an_ambiguous_search_stays_and_is_reported() {
    let mut resources = export();
    resources.push(resources[1].clone());
    resources[3]["id"] = "other".into();
    let (out, report) = release(builtin::text("hipaa-limited-data-set").unwrap(), &resources);
    assert!(provider(&out).starts_with("Organization?identifier="));
    assert!(report.files[0].warnings.iter().any(|warning| warning.code == "references-unresolved"));
}

#[test]
fn a_kept_name_makes_the_verdict_red() {
    let plan = r#"
        plan = { name = "names", version = 1, release-model = "controlled", unmatched = "keep" }
        rule = [{ match = { fhir = "Patient.identifier.value" }, action = "pseudonymize" }]"#;
    let (_, report) = release(plan, &export());
    assert_eq!(report.verdict, Verdict::Breached);
    assert_eq!(report.files[3].assessment.as_ref().unwrap().identified, ["Patient.name"]);
}
