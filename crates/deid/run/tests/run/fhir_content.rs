//! The built-in plans keep the meaning of FHIR resources, and say what they have removed.

use std::fs;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::action::Document;
use medveil_deid_core::extract::Extract;
use medveil_deid_core::plan::{Plan, builtin};
use serde_json::{Value, json};

use crate::common::runs;

const LIMITED: &str = "hipaa-limited-data-set";
const SAFE_HARBOR: &str = "hipaa-safe-harbor";
const PATIENT_ID: &str = "qwKTrEmbzuPfGhLoaxVcDnysB";
const STUDY_UID: &str = "1.2.840.99999.3.41.20771";

struct Release {
    /// Without the patient.
    resources: Vec<Value>,
    warnings: String,
    folder: tempfile::TempDir,
}

/// Releases each resource from a file of its own, beside a patient and some other files.
fn release(plan: &str, resources: &[Value], others: &[(&str, &str)]) -> Release {
    let folder = tempfile::tempdir().unwrap();
    let (inputs, out) = ([folder.path().join("in")], folder.path().join("out"));
    fs::create_dir(&inputs[0]).unwrap();
    let patient = json!({
        "resourceType": "Patient", "id": PATIENT_ID,
        "name": [{ "family": "Vandermolen", "given": ["Ilse"] }],
    });
    for (letter, resource) in ('a'..).zip([&patient].into_iter().chain(resources)) {
        fs::write(inputs[0].join(format!("{letter}.ndjson")), resource.to_string()).unwrap();
    }
    others.iter().for_each(|(name, text)| fs::write(inputs[0].join(name), text).unwrap());
    let cancelled = AtomicBool::new(false);
    let plan = Plan::from_toml(builtin::text(plan).unwrap()).unwrap();
    let released = runs::release(&plan, "s", [1; 32], &inputs, &out, &runs::job(&cancelled));
    runs::prove(&inputs, &out, &runs::job(&cancelled));
    let read = |(letter, _)| {
        let bytes = fs::read(out.join(format!("{letter}.ndjson"))).unwrap();
        if bytes.is_empty() { Value::Null } else { serde_json::from_slice(&bytes).unwrap() }
    };
    let warnings = released.report.files.iter().flat_map(|file| &file.warnings);
    Release {
        resources: ('b'..).zip(resources).map(read).collect(),
        warnings: warnings.map(|warning| warning.words.en.clone() + "\n").collect(),
        folder,
    }
}

/// A resource about the patient.
fn resource(ty: &str, mut members: Value) -> Value {
    members["resourceType"] = ty.into();
    members["subject"] = json!({ "reference": format!("Patient/{PATIENT_ID}") });
    members
}

fn result(label: &str, value: &str) -> Value {
    resource("Observation", json!({ "code": { "text": label }, "valueString": value }))
}

fn is_masked(element: &Value) -> bool {
    element["extension"][0]["valueCode"] == "masked"
}

#[test]
fn textual_results_are_cleaned_and_answers_that_identify_are_removed() {
    let comment = format!("Haemolysed; Vandermolen informed, chart {PATIENT_ID}");
    let results = [
        result("Urine culture", "No growth"),
        result("Comment", &comment),
        result("Emergency contact name", "Sunny"),
    ];
    let Release { resources, warnings, .. } = release(LIMITED, &results, &[]);
    assert_eq!(resources[0]["code"]["text"], "Urine culture");
    assert_eq!(resources[0]["valueString"], "No growth");
    let comment = resources[1]["valueString"].as_str().unwrap();
    assert!(comment.contains("informed") && !comment.contains("Vandermolen"), "{comment}");
    assert!(!comment.contains(PATIENT_ID), "{comment}");
    assert_eq!(resources[2].get("valueString"), None);
    assert!(warnings.contains("1 of 3 results"), "{warnings}");
}

#[test]
fn a_label_beside_a_code_loses_names_but_not_its_foreign_words() {
    let labels = [
        "Kolorektale Adenomatose",
        "Herzinsuffizienz Vandermolen",
        "Susan Miller",
        "ask her brother Oswin",
    ];
    let conditions = labels.map(|label| {
        let coding = json!({ "system": "urn:x", "code": "D1", "display": label });
        resource("Condition", json!({ "code": { "coding": [coding] } }))
    });
    let released = release(LIMITED, &conditions, &[]).resources;
    let display = |at: usize| &released[at]["code"]["coding"][0]["display"];
    assert_eq!(display(0), labels[0]);
    assert!(!display(1).to_string().contains("Vandermolen") && display(2).is_null());
    assert!(!display(3).to_string().contains("Oswin"));
}

#[test]
fn safe_harbor_keeps_only_plain_results() {
    let results = ["Non-reactive", "<0.5", "seen at home", "60614"].map(|text| result("RPR", text));
    let released = release(SAFE_HARBOR, &results, &[]).resources;
    let values: Vec<_> = released.iter().map(|result| result["valueString"].as_str()).collect();
    assert_eq!(values, [Some("Non-reactive"), Some("<0.5"), None, None]);
}

#[test]
fn attachments_become_cleaned_text_or_are_counted() {
    let attach = |media_type: &str, data: String| {
        let attachment = json!({ "data": data, "contentType": media_type, "size": 70 });
        resource("DocumentReference", json!({ "content": [{ "attachment": attachment }] }))
    };
    let html = "<p title='Ilse'>Mrs <b>Vander</b>molen has no fever.</p>";
    let documents = [
        attach("text/html", Document::write(html)),
        attach("text/plain", "not base64!".into()),
        attach("application/json", Document::write(r#"{"who":"Sunny"}"#)),
    ];
    let Release { resources, warnings, .. } = release(LIMITED, &documents, &[]);
    let attachment = |at: usize| &resources[at]["content"][0]["attachment"];
    let document = Document::read(attachment(0)["data"].as_str().unwrap()).unwrap();
    let text = document.text();
    assert!(text.contains("no fever") && !text.contains("molen") && !text.contains("Ilse"));
    assert_eq!(attachment(0)["contentType"], "text/plain; charset=utf-8");
    assert_eq!(attachment(0).get("size"), None);
    assert_eq!((attachment(1).get("data"), attachment(2).get("data")), (None, None));
    assert!(warnings.contains("2 of 3 attachments"), "{warnings}");
}

#[test]
fn codes_that_hold_identifiers_are_removed_and_other_local_codes_stay() {
    let own = format!("member-{PATIENT_ID}");
    let identifying = [&own, "Practitioner/4417", "2021-11-30", "Ilse Vandermolen", "312-555-0188"];
    let harmless = ["GLU-7", "20010101", "7730041288", "outpatient", "阴性"];
    let codings = identifying.iter().chain(&harmless);
    let codings: Vec<_> = codings.map(|code| json!({ "system": "urn:x", "code": code })).collect();
    let condition = resource("Condition", json!({ "code": { "coding": codings } }));
    let Release { resources, warnings, .. } = release(SAFE_HARBOR, &[condition], &[]);
    let codings = resources[0]["code"]["coding"].as_array().unwrap().iter();
    assert_eq!(codings.filter_map(|coding| coding["code"].as_str()).collect::<Vec<_>>(), harmless);
    assert!(warnings.contains("5 codes that hold an identifier"), "{warnings}");
}

#[test]
fn a_resource_is_released_with_its_modifiers_or_not_at_all() {
    let modifier = |url: &str| json!([{ "url": url, "valueBoolean": true }]);
    let (known, unknown) = (modifier("http://hl7.org/fhir/x/not-done"), modifier("urn:x:denied"));
    let procedures = [
        resource("Procedure", json!({ "modifierExtension": known })),
        resource("Procedure", json!({ "modifierExtension": unknown })),
        resource(
            "Procedure",
            json!({ "performer": [
            { "modifierExtension": unknown, "actor": { "reference": "Practitioner/1" } }
        ] }),
        ),
        resource("Procedure", json!({ "implicitRules": "urn:x:rules" })),
    ];
    let entries: Vec<_> = procedures.iter().map(|entry| json!({ "resource": entry })).collect();
    let bundle = json!({ "resourceType": "Bundle", "type": "collection", "entry": entries });
    let inputs = [bundle, procedures[1].clone()];
    let Release { resources, warnings, .. } = release(SAFE_HARBOR, &inputs, &[]);
    assert_eq!(resources[0]["entry"].as_array().unwrap().len(), 1);
    assert_eq!(resources[0]["entry"][0]["resource"]["modifierExtension"], known);
    assert_eq!(resources[1], Value::Null);
    assert!(warnings.contains("4 with a modifier"), "{warnings}");
}

#[test]
fn resources_of_other_versions_are_withheld_unless_they_are_whole() {
    let inputs = [
        resource("Procedure", json!({ "status": "completed", "notDone": true })),
        resource("Condition", json!({ "verificationStatus": "refuted" })),
        resource("ServiceRequest", json!({ "code": { "concept": { "text": "Biopsy" } } })),
        resource("Procedure", json!({ "status": "completed", "ward": "B" })),
    ];
    let alone = inputs[0].to_string();
    let Release { resources, warnings, folder } = release(LIMITED, &inputs, &[("z.json", &alone)]);
    assert_eq!(resources.iter().map(Value::is_null).collect::<Vec<_>>(), [true, true, true, false]);
    assert!(warnings.contains("4 with elements of FHIR R5 or STU3"), "{warnings}");
    assert!(warnings.contains("1 elements that R4 does not allow"), "{warnings}");
    let mut files = fs::read_dir(folder.path().join("out")).unwrap();
    let has_notice = |text: String| text.starts_with(r#"{"resourceType":"OperationOutcome""#);
    assert!(files.any(|file| fs::read_to_string(file.unwrap().path()).is_ok_and(has_notice)));
}

#[test]
fn emptied_required_elements_say_that_they_are_masked() {
    let inputs = [
        resource(
            "Goal",
            json!({ "description": { "text": "Walk" }, "note": [
            { "text": "tired" }, { "text": "better", "time": "2020-02-03" }
        ] }),
        ),
        json!({
            "resourceType": "Provenance", "target": [{ "display": "a letter" }],
            "recorded": "2020-02-03T04:05:06Z", "_recorded": { "id": "r" },
        }),
        json!({ "resourceType": "Immunization", "occurrenceDateTime": "1925-03-04" }),
    ];
    let released = release(SAFE_HARBOR, &inputs, &[]).resources;
    assert_eq!(released[2]["occurrenceString"], "masked");
    assert!(is_masked(&released[0]["description"]));
    assert_eq!(released[0]["note"].as_array().unwrap().len(), 1);
    assert!(is_masked(&released[0]["note"][0]["_text"]));
    assert!(is_masked(&released[1]["target"][0]) && is_masked(&released[1]["_recorded"]));
    assert_eq!(released[1].get("recorded"), None);
}

#[test]
fn a_study_has_one_new_uid_in_tables_and_resources() {
    let identifier = json!({ "system": "urn:dicom:uid", "value": format!("urn:oid:{STUDY_UID}") });
    let study = resource("ImagingStudy", json!({ "identifier": [identifier] }));
    let table = format!("mrn,study_uid,size_mm\n7710452,{STUDY_UID},4\n7710987,{STUDY_UID}9,7\n");
    let Release { resources, folder, .. } = release(LIMITED, &[study], &[("sizes.csv", &table)]);
    let uid = &resources[0]["identifier"][0]["value"].as_str().unwrap()["urn:oid:".len()..];
    let table = fs::read_to_string(folder.path().join("out/sizes.csv")).unwrap();
    assert!(uid.starts_with("2.25.") && table.contains(uid), "{table}");
}

#[test]
fn gene_annotations_are_skipped_and_not_taken_for_a_table() {
    let gff = "##gff-version 3\n1\t.\tgene\t10\t20\n1\t.\texon\t10\t15\n";
    let Release { warnings, folder, .. } = release(SAFE_HARBOR, &[], &[("genes.tsv", gff)]);
    assert!(!folder.path().join("out/genes.tsv").exists());
    assert!(!warnings.contains("incomplete"), "{warnings}");
}

#[test]
fn a_masked_object_has_masks_for_its_own_required_members() {
    let image = json!({ "contentType": "image/png", "data": "AAAA" });
    let inputs = [
        resource("DocumentReference", json!({ "content": [{ "attachment": image }] })),
        json!({ "resourceType": "MessageHeader", "source": { "endpoint": "urn:x:lab" } }),
        json!({ "resourceType": "Provenance", "agent": [{ "who": { "display": "a clerk" } }] }),
    ];
    let released = release(SAFE_HARBOR, &inputs, &[]).resources;
    assert!(is_masked(&released[0]["content"][0]["attachment"]), "{}", released[0]);
    assert!(is_masked(&released[1]["source"]["_endpoint"]), "{}", released[1]);
    assert!(is_masked(&released[2]["agent"][0]["who"]), "{}", released[2]);
}

#[test]
fn an_entry_without_a_type_is_withheld_and_the_rest_of_its_bundle_stays() {
    let entries =
        json!([{ "resource": { "name": "Sunny" } }, { "resource": result("RPR", "negative") }]);
    let bundle = json!({ "resourceType": "Bundle", "type": "collection", "entry": entries });
    let Release { resources, warnings, .. } = release(LIMITED, &[bundle], &[]);
    assert_eq!(resources[0]["entry"].as_array().unwrap().len(), 1);
    assert_eq!(resources[0]["entry"][0]["resource"]["valueString"], "negative");
    assert!(warnings.contains("1 without a type of FHIR R4"), "{warnings}");
}

#[test]
fn an_attached_cda_document_becomes_text_without_the_people_of_its_header() {
    let xml = "<ClinicalDocument><author><name><family>Meadow</family></name></author><section>\
        <title>Plan</title><text>The Meadow team will review the wound.</text></section>\
        </ClinicalDocument>";
    let attachment = json!({ "contentType": "application/xml", "data": Document::write(xml) });
    let reference =
        resource("DocumentReference", json!({ "content": [{ "attachment": attachment }] }));
    let released = release(LIMITED, &[reference], &[]).resources;
    let data = released[0]["content"][0]["attachment"]["data"].as_str().unwrap();
    let document = Document::read(data).unwrap();
    assert_eq!(document.text(), "Plan\nThe [person-name] team will review the wound.\n");
}

#[test]
fn comments_outside_a_grant_are_removed_and_their_resource_stays() {
    let folder = tempfile::tempdir().unwrap();
    let (inputs, out) = ([folder.path().join("a.ndjson")], folder.path().join("out"));
    let mut observation = result("RPR", "negative");
    observation["note"] = json!([{ "text": "repeat in a week" }]);
    fs::write(&inputs[0], observation.to_string()).unwrap();
    let plan = Plan::from_toml(builtin::text(LIMITED).unwrap()).unwrap();
    let study =
        runs::study(&plan, "s").with_extract(Extract::default().with_comments_withheld(true));
    let cancelled = AtomicBool::new(false);
    runs::release_for(&plan, &study, [1; 32], &inputs, &out, &runs::job(&cancelled));
    let released = fs::read_to_string(out.join("a.ndjson")).unwrap();
    assert!(released.contains("negative") && !released.contains("repeat"), "{released}");
}

#[test]
fn messages_report_their_losses_as_resources_do() {
    let message = "MSH|^~\\&|||||||ORU^R01|1|P|2.5\rPID|1||7310492\r\
        OBX|1|NM|K^Potassium||4.1|mmol/L\rOBX|2|ST|C^Culture||mixed skin flora as before\r\
        OBX|3|ED|R^Report||^AP^PDF^Base64^AAAA\rNTE|1||repeat in a week\r";
    let lost = "HL7 v2 content removed from all files: 1 of 2 results; 1 of 1 texts; 1 of 1 \
        attachments";
    let warnings = |plan| release(plan, &[], &[("lab.hl7", message)]).warnings;
    assert!(warnings(SAFE_HARBOR).contains(lost), "{}", warnings(SAFE_HARBOR));
}

#[test]
fn extensions_stay_by_the_type_of_their_value_and_losses_are_counted() {
    let extension = |name: &str, key: &str, value: Value| {
        let url = format!("http://example.org/StructureDefinition/{name}");
        json!({ "url": url, key: value })
    };
    let left = json!({ "coding": [{ "system": "http://snomed.info/sct", "code": "7771000" }] });
    let dose = json!({ "url": "total", "valueQuantity": { "value": 50400, "code": "mGy" } });
    let kept = [
        extension("laterality", "valueCodeableConcept", left),
        extension("fractions", "valueUnsignedInt", json!(28)),
        extension("dose", "extension", json!([dose])),
    ];
    let lost = [
        extension("escort", "valueString", json!("Oona")),
        extension("future", "valueHologram", json!({ "code": "x" })),
        extension("patientAge", "valueInteger", json!(64)),
        extension("ticket", "valueInteger", json!(4_471_902)),
        extension("ethnic-group", "valueCode", json!("22")),
        extension("visitor", "extension", json!([{ "url": "who", "valueString": "Oona" }])),
        json!({ "url": format!("urn:x:{PATIENT_ID}"), "valueBoolean": true }),
        json!({ "valueCode": "x" }),
    ];
    let all = [&kept[..], &lost].concat();
    let procedure = [resource("Procedure", json!({ "extension": all }))];
    for plan in [LIMITED, SAFE_HARBOR, "tele-consultation"] {
        let Release { resources, warnings, .. } = release(plan, &procedure, &[]);
        assert_eq!(resources[0]["extension"], json!(kept), "{plan}");
        let named = "8 extensions, including escort, ethnic-group, future, patientAge, ticket, vis";
        assert!(warnings.contains(named), "{warnings}");
    }
}
