//! Tests on FHIR resources that the built-in plans do what the standards require.

use medveil_deid_core::plan::builtin;
use medveil_fhir::{Diagnostics, FhirExecutor};
use serde_json::{Value, json};

use crate::common::study;

fn release(plan: &str, resource: &Value) -> (Value, Diagnostics) {
    let (plan, study) = (builtin::find(plan).unwrap().plan(), study());
    let executor = FhirExecutor::new(&plan, &study).unwrap_or_else(|e| panic!("{e}"));
    let (mut scratch, mut out) = (executor.scratch(), Vec::new());
    let noise = study.noise("file");
    let text = resource.to_string();
    executor.record(text.as_bytes(), &noise.record(0, [0; 32]), &mut scratch, &mut out).unwrap();
    (serde_json::from_slice(&out).unwrap(), executor.diagnostics(&scratch))
}

fn laboratory(loinc: &str, value: f64) -> Value {
    json!({
        "resourceType": "Observation", "id": "o", "status": "final",
        "code": {"coding": [{"system": "http://loinc.org", "code": loinc}]},
        "subject": {"reference": "Patient/p"},
        "valueQuantity": {"value": value, "unit": "mmol/L", "system": "http://unitsofmeasure.org",
            "code": "mmol/L"}
    })
}

#[test]
fn diabetes_research_adds_noise_to_glucose_and_says_what_it_costs() {
    for (loinc, value) in [("15074-8", 5.4321), ("4548-4", 7.6543)] {
        let (released, diagnostics) = release("diabetes-research", &laboratory(loinc, value));
        assert_ne!(released["valueQuantity"]["value"], value, "{loinc}");
        assert_eq!(diagnostics.loss().map(|loss| loss.epsilon), Some(4.0), "{loinc}");
    }
    let (sodium, diagnostics) = release("diabetes-research", &laboratory("2951-2", 140.5));
    assert_eq!((&sodium["valueQuantity"]["value"], diagnostics.loss()), (&json!(140.5), None));
}

#[test]
fn safe_harbor_releases_no_date_and_no_age_that_shows_ninety_years() {
    let (condition, _) = release(
        "hipaa-safe-harbor",
        &json!({"resourceType": "Condition", "subject": {"reference": "Patient/p"}, "onsetDateTime":
            "1928-04-02", "recordedDate": "2011-04-02"}),
    );
    assert!(
        condition.get("onsetDateTime").is_none() && condition["recordedDate"] == "2011",
        "{condition}"
    );
    let age = |value: u8, coding: Value, unit: &str| {
        let observation = json!({
            "resourceType": "Observation", "status": "final", "code": {"coding": [coding]},
            "valueQuantity": {"value": value, "unit": unit}
        });
        release("hipaa-safe-harbor", &observation).0["valueQuantity"]["value"].clone()
    };
    let loinc = json!({"system": "http://loinc.org", "code": "30525-0"});
    assert_eq!(age(93, loinc.clone(), "?"), Value::Null);
    assert_eq!(age(74, loinc, "?"), 74);
    let own = json!({"system": "http://clinic.example/codes", "code": "AGE"});
    assert_eq!(age(93, own.clone(), "years"), Value::Null, "the unit tells");
    assert_eq!(age(93, own, "mg"), 93);
}

#[test]
fn texts_beside_codes_go_whatever_the_element_around_them_is() {
    let concept = json!({
        "coding": [
            {"system": "http://terminology.hl7.org/CodeSystem/v3-MaritalStatus", "code": "W",
                "display": "Widowed"},
            {"system": "http://clinic.example/family", "code": "W2", "display":
                "lost Ove Lindgren 2019"}
        ],
        "text": "ask her brother Ove"
    });
    let patient = json!({
        "resourceType": "Patient", "id": "p", "maritalStatus": concept, "communication":
            [{"language": concept}],
        "generalPractitioner": [{"type": "Practitioner", "reference":
            "https://clinic.example/fhir/Practitioner/9"}]
    });
    for plan in builtin::list() {
        let (released, _) = release(plan.name, &patient);
        let text = released.to_string();
        assert!(
            !text.contains("Ove") && !text.contains("clinic.example/fhir"),
            "{}: {text}",
            plan.name
        );
        if plan.name == "gbt-37964-controlled" {
            assert!(text.contains("Widowed"), "{text}");
        }
    }
}
