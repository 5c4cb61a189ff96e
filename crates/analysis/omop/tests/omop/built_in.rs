//! The mappings that come with Medveil.

use medveil_omop::{BUILT_IN, Mapping};
use serde_json::json;

use crate::Hospital;

#[test]
fn every_built_in_mapping_is_valid() {
    assert!(BUILT_IN.iter().all(|(name, _)| Mapping::load(name).is_ok()));
}

#[test]
fn a_mapping_that_is_based_on_itself_is_refused() {
    let error = Hospital::new().map_by(&Mapping::reference("mapping.toml")).unwrap_err();
    assert!(error.contains("based-on"), "{error}");
}

#[test]
fn a_front_sheet_gives_one_person_with_all_stays_diagnoses_and_operations() {
    let sheet = "A48,A12C,A13,B12,B15,C03C,C06x01C,C06x02C,C14x01C,B34C\n\
                 520,2,1945-02-03,2023-01-05 09:10,2023-01-11,I10.x00x002,E11.900,,47.0100,1\n\
                 520,1,1945-02-03,2024-02-01 10:00,2024-02-09,J18.900,,N18.500,,5\n";
    let hospital = Hospital::empty().file("data/首页.csv", sheet);
    let said = hospital.map_by(&Mapping::reference("hqms")).unwrap();
    assert!(said.starts_with("person: 1 rows\n  later rows that contradict"), "{said}");
    assert!(said.contains("visit_occurrence: 2 rows\ncondition_occurrence: 4 rows (ICD10 4)"));
    assert!(hospital.rows("procedure_occurrence")[0].starts_with("520,2023-01-05,,0,47.01,"));
    assert_eq!(hospital.rows("death"), ["520,2024-02-09,0,,"]);
}

#[test]
fn a_bundle_gives_facts_and_components_but_nothing_that_is_refuted() {
    let concept =
        |system: &str, code: &str| json!({ "coding": [{ "system": system, "code": code }] });
    let (subject, loinc) = (json!({ "reference": "urn:uuid:1" }), "http://loinc.org");
    let condition = |status: &str| {
        json!({
            "resourceType": "Condition", "subject": subject, "onsetDateTime": "2020-01-02",
            "code": concept("http://snomed.info/sct", "44054006"),
            "verificationStatus": concept("", status),
        })
    };
    let part = |code, value| {
        let quantity = json!({ "value": value, "code": "mm[Hg]" });
        json!({ "code": concept(loinc, code), "valueQuantity": quantity })
    };
    let resources = [
        json!({ "resourceType": "Patient", "id": "p1", "gender": "female", "birthDate": "1950" }),
        condition("confirmed"),
        condition("refuted"),
        condition("differential"),
        condition("local-code"),
        json!({
            "resourceType": "Observation", "subject": subject, "code": concept(loinc, "85354-9"),
            "effectiveDateTime": "2021-03-04T23:30:00-05:00",
            "component": [part("8480-6", 139), part("8462-4", 88)],
        }),
        json!({
            "resourceType": "Medication", "id": "m",
            "code": concept("http://www.whocc.no/atc", "A10BA02"),
        }),
        json!({
            "resourceType": "MedicationRequest", "subject": subject, "authoredOn": "2021-03-05",
            "medicationReference": { "reference": "Medication/m" },
        }),
    ];
    let entry = |(resource, n)| json!({ "fullUrl": format!("urn:uuid:{n}"), "resource": resource });
    let entries = Vec::from_iter(resources.into_iter().zip(1..).map(entry));
    let bundle = json!({ "resourceType": "Bundle", "type": "collection", "entry": entries });
    let hospital = Hospital::empty().file("data/bundle.json", &format!("{bundle:#}"));
    let said = hospital.map_by(&Mapping::reference("fhir")).unwrap();
    assert!(said.contains("left out, with an unknown status or modifier: 1"), "{said}");
    assert_eq!(hospital.rows("person"), ["p1,,1950,8532,0,0,,"]);
    assert_eq!(hospital.rows("condition_occurrence"), ["p1,2020-01-02,,0,44054006,SNOMED,"]);
    assert_eq!(hospital.rows("drug_exposure"), ["p1,2021-03-05,2021-03-05,0,A10BA02,ATC,"]);
    assert_eq!(
        hospital.rows("measurement"),
        ["p1,2021-03-04,0,8480-6,LOINC,139,mm[Hg],,", "p1,2021-03-04,0,8462-4,LOINC,88,mm[Hg],,"]
    );
}
