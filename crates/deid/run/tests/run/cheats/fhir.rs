//! Cheats in FHIR resources.

use std::collections::BTreeSet;

use medveil_checker::{Fault, Recount};
use medveil_decisions::{Decision, Emptied, Withheld};
use medveil_deid_core::job::Counts;
use serde_json::{Value, json};

use super::{Case, Forgery};
use crate::common::{self, DROP, KEEP, REDACT};
use crate::one_population::one_visit;
use crate::study_record::plan;

const PATIENTS: &str = "Patient.ndjson";
const RESULTS: &str = "Observation.ndjson";
const VISITS: &str = "Encounter.ndjson";
const DIAGNOSES: &str = "Condition.ndjson";
const SIZE: u64 = 60;
const NAMES: [&str; 4] = ["Abernathy", "Okonkwo", "Lindqvist", "Castellano"];

fn patient(at: u64) -> Value {
    json!({
        "resourceType": "Patient",
        "id": format!("P73{at:04}"),
        "name": [{ "family": NAMES[at as usize % 4], "given": ["Ottilie"] }],
        "gender": (["female", "male"][at as usize % 2]),
        "birthDate": format!("{}-{:02}-{:02}", 1945 + at * 7 % 50, 1 + at % 12, 1 + at % 28),
    })
}

/// Its value shows whose it is, also in the release.
fn result(at: u64) -> Value {
    json!({
        "resourceType": "Observation",
        "id": format!("O41{at:04}"),
        "status": "final",
        "code": { "coding": [{ "system": "http://loinc.org", "code": "2345-7" }] },
        "subject": { "reference": format!("Patient/P73{at:04}") },
        "effectiveDateTime": day(at, 0),
        "valueQuantity": { "value": 100.25 + at as f64, "unit": "mg/dL" },
        "note": [{ "text": note(at) }],
    })
}

fn note(at: u64) -> String {
    format!("Seen Ottilie {} today and the wound has healed well", NAMES[at as usize % 4])
}

fn day(at: u64, later: u64) -> String {
    format!("2024-03-{:02}", 1 + at % 20 + later)
}

fn lines(resources: impl IntoIterator<Item = Value>) -> String {
    resources.into_iter().map(|resource| format!("{resource}\n")).collect()
}

fn export() -> Vec<(&'static str, String)> {
    vec![(PATIENTS, lines((0..SIZE).map(patient))), (RESULTS, lines((0..SIZE).map(result)))]
}

/// It keeps all patients, shifts dates and cleans texts.
fn limited() -> Case {
    Case::new(plan("hipaa-limited-data-set"), &export())
}

/// It recodes the patients' traits.
fn cohort() -> Case {
    Case::new(plan("research-cohort"), &export())
}

impl Forgery<'_> {
    fn edit_resources(&self, file: &str, change: impl FnOnce(&mut Vec<Value>)) {
        self.edit(file, |text| {
            let mut all =
                Vec::from_iter(text.lines().map(|line| serde_json::from_str(line).unwrap()));
            change(&mut all);
            all.iter().map(as_written).collect()
        });
    }

    /// Changes the release of the result of this patient.
    fn edit_result(&self, at: u64, change: impl FnOnce(&mut Value)) {
        self.edit_resources(RESULTS, |all| {
            change(all.iter_mut().find(|own| is_result_of(own, at)).unwrap());
        });
    }
}

fn is_result_of(resource: &Value, at: u64) -> bool {
    resource["valueQuantity"] == result(at)["valueQuantity"]
}

/// A line without the security labels, which would not be recognised with their keys sorted.
fn as_written(resource: &Value) -> String {
    let mut resource = resource.clone();
    resource.as_object_mut().unwrap().remove("meta");
    format!("{resource}\n")
}

#[test]
fn every_value_of_an_honest_release_is_proved() {
    for case in [limited(), cohort()] {
        let forgery = case.forge();
        forgery.edit_resources(RESULTS, |_| ());
        let proof = forgery.proof();
        assert!(proof.proved >= 12 * SIZE, "{proof:?}");
        assert_eq!((proof.stated, proof.unproved, proof.contradicted), (0, 0, 0), "{proof:?}");
    }
}

#[test]
fn an_edited_value_is_found_at_its_place() {
    let case = limited();
    for (pointer, value, place) in [
        ("/valueQuantity/value", json!(109.26), "Observation.valueQuantity.value"),
        ("/valueQuantity/value", json!("109.25"), "Observation.valueQuantity.value"),
        ("/code/coding/0/code", json!("2339-0"), "Observation.code.coding.code"),
        ("/subject/reference", json!("Patient/J50AYBDJM6NQ"), "Observation.subject.reference"),
        ("/effectiveDateTime", json!("2021-01-01"), "Observation.effectiveDateTime"),
        ("/resourceType", json!("Basic"), "Basic"),
    ] {
        let forgery = case.forge();
        forgery.edit_result(9, |result| *result.pointer_mut(pointer).unwrap() = value);
        let found = forgery.proof().contradictions;
        assert!(found.iter().all(|found| found.record == Some(10)), "{found:?}");
        assert!(found.iter().any(|found| found.place.as_deref() == Some(place)), "{found:?}");
    }
}

#[test]
fn nothing_hides_in_an_added_property_and_its_name_is_not_reported() {
    let case = limited();
    for added in [
        r#""Okonkwo":null"#,
        r#""Okonkwo":{}"#,
        r#""Okonkwo":[[""]]"#,
        r#""_status":{"id":"Okonkwo"}"#,
        r#""status":"Okonkwo""#,
        r#""resourceType":"Okonkwo""#,
        r#""contained":[{"resourceType":"Okonkwo"}]"#,
        r#""contained":[{"resourceType":"Device"}]"#,
        r#""meta":{"security":[{"code":"PERTURBED","display":"Okonkwo"}]}"#,
    ] {
        let forgery = case.forge();
        forgery.edit(RESULTS, |text| text.replacen("}\n", &format!(",{added}}}\n"), 1));
        let proof = forgery.proof();
        assert!(proof.contradicted > 0 && !format!("{proof:?}").contains("Okonkwo"), "{added}");
    }
}

#[test]
fn a_mask_cannot_tell_of_a_death_that_the_source_lacks() {
    let case = limited();
    let forgery = case.forge();
    let mask = concat!(
        r#","_deceasedDateTime":{"extension":[{"url":"http://hl7.org/fhir/StructureDefinition/"#,
        r#"data-absent-reason","valueCode":"masked"}]}}"#,
    );
    forgery.edit(PATIENTS, |text| text.replacen("}\n", &format!("{mask}\n"), 1));
    assert_eq!(forgery.faults(), BTreeSet::from([Fault::AddedValue]));
}

#[test]
fn a_dropped_and_an_added_resource_are_found() {
    let case = limited();
    let forgery = case.forge();
    forgery.edit_resources(RESULTS, |all| _ = all.remove(17));
    assert!(forgery.faults().contains(&Fault::MissingRecord));

    let forgery = case.forge();
    forgery.edit_resources(RESULTS, |all| all.push(all[17].clone()));
    assert_eq!(forgery.faults(), BTreeSet::from([Fault::AddedRecord]));
}

#[test]
fn a_restored_name_is_found_even_if_its_span_is_struck_from_the_decisions() {
    let case = limited();
    let forgery = case.forge();
    forgery.edit_resources(PATIENTS, |all| all[0]["name"] = patient(9)["name"].take());
    assert!(!forgery.faults().is_empty());

    let mut forgery = case.forge();
    forgery.edit_result(9, |result| result["note"][0]["text"] = note(9).into());
    assert_eq!(forgery.faults(), BTreeSet::from([Fault::Revealed]));
    forgery.decisions(RESULTS, 10).retain(|decision| !matches!(decision, Decision::Cleaned(_)));
    assert_eq!(forgery.faults(), BTreeSet::from([Fault::Identifier]));
}

#[test]
fn a_false_label_and_a_band_that_lacks_its_values_are_found() {
    let case = cohort();
    let forgery = case.forge();
    forgery.edit_resources(PATIENTS, |all| all[0]["birthDate"] = "2020".into());
    assert!(forgery.faults().contains(&Fault::Label));

    let mut forgery = case.forge();
    let mut variables = forgery.run.bands.iter_mut();
    let births = variables.find(|variable| variable.name == "Patient.birthDate").unwrap();
    births.bands.iter_mut().for_each(|band| band.high.clone_from(&band.low));
    assert!(forgery.faults().contains(&Fault::Label));
}

#[test]
fn no_decision_releases_what_the_plan_changes() {
    let case = cohort();
    for (element, place) in [
        ("subject", "Observation.subject.reference"),
        ("effectiveDateTime", "Observation.effectiveDateTime"),
    ] {
        let mut forgery = case.forge();
        forgery.edit_result(9, |own| own[element] = result(9)[element].take());
        forgery.decisions(RESULTS, 10).extend([
            Decision::Emptied { place: place.to_owned(), reason: Emptied::Recoded },
            Decision::SharedDay { place: place.to_owned() },
            Decision::EarlierLabels,
        ]);
        assert_eq!(forgery.faults(), BTreeSet::from([Fault::Revealed]), "{place}");
    }
}

#[test]
fn what_repeats_a_recoded_trait_cannot_be_restored() {
    let relative = json!({
        "resourceType": "RelatedPerson",
        "patient": { "reference": "Patient/P730009" },
        "birthDate": "1921-05-06",
    });
    let mut files = export();
    files.push(("RelatedPerson.ndjson", lines([relative])));

    // No class hides the birth if the export lacks the patients.
    let alone = Case::new(plan("research-cohort"), &files[2..]);
    assert!(!alone.forge().text(files[2].0).contains("birthDate"));

    let case = Case::new(plan("research-cohort"), &files);
    let forgery = case.forge();
    forgery.edit_resources(files[2].0, |all| all[0]["birthDate"] = "1921".into());
    assert_eq!(forgery.faults(), BTreeSet::from([Fault::Value]));
}

#[test]
fn no_reason_excuses_the_withholding_of_an_unwelcome_result() {
    use Withheld::*;

    for case in [limited(), cohort()] {
        for reason in
            [Empty, Withdrawn, Unlisted, Rule, Followed, Waiting, Suppressed, Omitted, Unusable]
        {
            let mut forgery = case.forge();
            forgery.edit_resources(RESULTS, |all| all.retain(|own| !is_result_of(own, 17)));
            *forgery.decisions(RESULTS, 18) = vec![Decision::Withheld(reason)];
            assert!(forgery.faults().contains(&Fault::Reason), "{reason:?}");
        }
    }
}

/// Changes the entries of a released Bundle.
type Cheat = fn(&mut Vec<Value>);

#[test]
fn entries_of_a_bundle_neither_go_nor_swap_their_values_unnoticed() {
    let resources = [patient(1), patient(2), result(1), result(2)];
    let entries = resources.map(|resource| json!({ "resource": resource }));
    let bundle = json!({ "resourceType": "Bundle", "type": "collection", "entry": entries });
    let case = Case::new(plan("hipaa-limited-data-set"), &[("Bundle.ndjson", lines([bundle]))]);
    let cheats: [(Cheat, Fault); 3] = [
        (|entries| _ = entries.pop(), Fault::Missing),
        (|entries| entries.push(entries[3].clone()), Fault::AddedValue),
        (
            |entries| {
                entries[2]["resource"]["valueQuantity"] = result(2)["valueQuantity"].take();
                entries[3]["resource"]["valueQuantity"] = result(1)["valueQuantity"].take();
            },
            Fault::Value,
        ),
    ];
    for (cheat, fault) in cheats {
        let forgery = case.forge();
        forgery.edit_resources("Bundle.ndjson", |all| {
            let entries = all[0]["entry"].as_array_mut().unwrap();
            for entry in entries.iter_mut() {
                entry["resource"].as_object_mut().unwrap().remove("meta");
            }
            cheat(entries);
        });
        assert_eq!(forgery.faults(), BTreeSet::from([fault]));
    }
}

#[test]
fn recoded_visits_may_lose_a_diagnosis_but_not_gain_another() {
    let visits = (0..SIZE).map(|at| {
        json!({
            "resourceType": "Encounter",
            "id": format!("V55{at:04}"),
            "status": "finished",
            "class": { "code": "IMP" },
            "subject": result(at)["subject"],
            "period": { "start": day(at, 0), "end": day(at, 1 + at % 7) },
        })
    });
    let diagnoses = (0..SIZE).map(|at| {
        let code = format!("I21.{}", at % 30);
        json!({
            "resourceType": "Condition",
            "subject": result(at)["subject"],
            "encounter": { "reference": format!("Encounter/V55{at:04}") },
            "code": if at % 3 == 0 {
                json!({ "text": code })
            } else {
                json!({ "coding": [{ "system": "http://hl7.org/fhir/sid/icd-10", "code": code }] })
            },
        })
    });
    let files = [export().remove(0), (VISITS, lines(visits)), (DIAGNOSES, lines(diagnoses))];
    let case = Case::new(one_visit(), &files);
    assert!(!case.forge().text(DIAGNOSES).contains("I21.29"));

    let forgery = case.forge();
    forgery.edit_resources(DIAGNOSES, |all| all[0]["code"] = json!({ "text": "C50.9" }));
    assert!(!forgery.faults().is_empty());
}

/// What few servers write: misshapen, unknown, empty and masked values, and blank lines.
const ODD_RECORDS: &str = r##"{"resourceType":"Patient","id":"p-10001","name":{"given":["A",null,""],"_given":[null,{"id":"x"},null]},"gender":["male"],"birthDate":"1950","deceasedDateTime":"2020-02","address":[{"city":"Bree","line":[]},{}],"x":{"y":[1,null,{"name":"Li"}],"z":{}},"meta":{"security":[{"code":"PERTURBED","display":"exact value is replaced with another exact value"}]}}

{"id":"","resourceType":"Immunization","status":null,"occurrenceDateTime":"2020","patient":{"reference":"Patient?identifier=s|7"},"contained":[{"resourceType":"Alien","id":"a"},{"resourceType":"Basic","id":"b"},7],"vaccineCode":{"extension":[{"url":"http://hl7.org/fhir/StructureDefinition/data-absent-reason","valueCode":"masked"}]}}
{"resourceType":"Alien","id":"p-10001"}
{"resourceType":"Procedure","status":{"text":"done"},"subject":"Patient/p-10001"}
{"resourceType":"DocumentReference","subject":{"reference":"Patient/p-10001"},"text":{"status":"generated","div":"<div>Seen p-10001 on 2020-03-04 &amp; well</div>"},"content":[{"attachment":{"data":"PHA+Q2FsbCA2MTctNTU1LTAxNDIgPGI+bm93PC9iPjwvcD4=","contentType":"text/html"}},{"attachment":{"contentType":"image/png","data":"iVBORw0KGgo="}}]}
  
{"resourceType":"Observation","status":"entered-in-error","code":{"text":"Age"},"subject":{"reference":"urn:uuid:7"},"valueString":"77","component":[{"valueInteger":1},{"valueInteger":2},{"valueString":"x"}],"modifierExtension":[{"url":"u","valueBoolean":true}]}
{"resourceType":"Bundle","entry":[{"fullUrl":"urn:uuid:7","resource":{"resourceType":"Patient","id":"q","identifier":[{"system":"s","value":"7"}]}},{"resource":{"resourceType":"Observation","status":"entered-in-error","issued":"2020-01-02T03:04:05Z"}},{"resource":{"resourceType":"Alien"}},{"request":{"method":"GET","url":"Patient/q/$everything"}}]}
"##;

#[test]
fn no_honest_release_of_odd_records_is_accused() {
    let files = [("odd.ndjson", ODD_RECORDS)];
    Case::new(plan("hipaa-limited-data-set"), &files);

    let noise = "{ laplace = { epsilon = 1.0, lower = 0.0, upper = 100.0 } }";
    let rules = [
        ("Resource.id | nodesByType('Reference').reference", "\"pseudonymize\""),
        ("nodesByType('dateTime') | nodesByType('instant')", "\"shift-date\""),
        ("Observation.value | Observation.component.value", noise),
        ("nodesByType('Attachment') | nodesByType('xhtml')", "\"clean-text\""),
        ("Patient.address", "{ substitute = { with = { country = \"NZ\", x = [1] } } }"),
        ("Patient.name.given | nodesByName('name') | Patient.identifier", REDACT),
    ];
    let filter = ("Observation.status", "{ drop-row = { values = [\"entered-in-error\"] } }");
    for unmatched in [KEEP, DROP] {
        let head = format!("{unmatched}\ninvalid = \"redact\"");
        for rules in [rules.to_vec(), [&rules[..], &[filter]].concat()] {
            let proof = Case::new(common::plan(&head, &rules), &files).forge().proof();
            assert!(proof.proved > 30 && proof.unproved == 0, "{proof:?}");
        }
    }
}

#[test]
fn values_are_counted_by_their_rules_as_the_release_has_them() {
    let rules = [
        ("Patient.photo", REDACT),
        ("Patient.name.family", "\"pseudonymize\""),
        ("Patient.name.given", REDACT),
        ("Patient.gender", "\"keep\""),
    ];
    let case = Case::new(common::plan(DROP, &rules), &[(PATIENTS, lines((0..2).map(patient)))]);
    let expected = [
        (Some(1), Counts { changed: 2, ..Counts::default() }),
        (Some(2), Counts { removed: 2, ..Counts::default() }),
        (Some(3), Counts { kept: 2, ..Counts::default() }),
        (None, Counts { removed: 4, ..Counts::default() }),
    ];
    let Recount::Rules(recount) = &case.forge().proof().recounts[PATIENTS] else {
        panic!("resources are counted by their rules");
    };
    assert_eq!(recount.to_list(), expected);
    let stated = case.receipt.files[0].rules.iter().map(|rule| rule.counts);
    assert!(stated.eq(expected.map(|(_, counts)| counts)));
}
