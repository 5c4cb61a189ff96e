//! Tests the treatment of values: ids and references to them, dates by patient, labels, and values
//! that an action cannot read.

use medveil_deid_core::action::Refusal;
use medveil_fhir::{RecordFault, RecordOutcome};
use serde_json::Value;

use crate::common::{KEEP, REDACT, run};

const PSEUDONYM: &str = "\"pseudonymize\"";
const SHIFT: &str = "\"shift-date\"";

fn output(rules: &[(&str, &str)], input: &str) -> Value {
    serde_json::from_str(&run(KEEP, rules, input).unwrap().1).unwrap()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

#[test]
fn links_survive_in_every_form_of_reference() {
    let id = "0f0e0d0c-0b0a-4908-8706-050403020100";
    let input = format!(
        r##"{{"resourceType":"Bundle","entry":[{{"fullUrl":"urn:uuid:{id}","resource":{{"resourceType":"Patient","id":"{id}"}},"request":{{"method":"PUT","url":"Patient/{id}"}}}},{{"fullUrl":"https://h.example/Encounter/e1","resource":{{"resourceType":"Encounter","id":"e1","contained":[{{"resourceType":"Organization","id":"o"}}],"subject":{{"reference":"urn:uuid:{id}"}},"partOf":{{"reference":"https://h.example/Encounter/e1/_history/2"}},"serviceProvider":{{"reference":"#o"}},"episodeOfCare":[{{"reference":"EpisodeOfCare?identifier=secret"}}],"participant":[{{"individual":{{"reference":"Patient/{id}"}}}}]}}}}]}}"##
    );
    let rules = [
        ("Resource.id", PSEUDONYM),
        ("nodesByType('Reference').reference", PSEUDONYM),
        ("Bundle.entry.fullUrl | Bundle.entry.request.url", PSEUDONYM),
    ];
    let bundle = output(&rules, &input);
    let (patient, encounter) = (&bundle["entry"][0], &bundle["entry"][1]["resource"]);
    let new = text(&patient["resource"]["id"]);
    assert!(new != id && new.len() == 36, "a UUID stays one");
    assert_eq!(text(&patient["fullUrl"]), format!("urn:uuid:{new}"));
    assert_eq!(text(&patient["request"]["url"]), format!("Patient/{new}"));
    assert_eq!(text(&encounter["subject"]["reference"]), format!("urn:uuid:{new}"));
    assert_eq!(
        text(&encounter["participant"][0]["individual"]["reference"]),
        format!("Patient/{new}")
    );
    let encounter_id = text(&encounter["id"]);
    assert_eq!(
        text(&encounter["partOf"]["reference"]),
        format!("Encounter/{encounter_id}/_history/2")
    );
    let url = text(&bundle["entry"][1]["fullUrl"]);
    assert_eq!(
        url,
        format!("https://fhir.invalid/Encounter/{encounter_id}"),
        "the server is nobody's business"
    );
    let contained = text(&encounter["contained"][0]["id"]);
    assert_ne!(contained, "o");
    assert_eq!(text(&encounter["serviceProvider"]["reference"]), format!("#{contained}"));
    let search = text(&encounter["episodeOfCare"][0]["reference"]);
    assert!(
        search.starts_with("EpisodeOfCare?identifier=") && !search.contains("secret"),
        "{search}"
    );
}

#[test]
fn the_dates_of_one_patient_move_together_wherever_the_patient_is_named() {
    let date = |record: &str, path: &str| {
        let value = output(&[("nodesByType('date') | nodesByType('dateTime')", SHIFT)], record);
        text(value.pointer(path).unwrap())[..10].to_owned()
    };
    let own = date(r#"{"birthDate":"2020-03-01","id":"p","resourceType":"Patient"}"#, "/birthDate");
    assert_ne!(own, "2020-03-01");
    for (reference, same) in [
        ("Patient/p", true),
        ("urn:uuid:p", true),
        ("https://h.example/fhir/Patient/p/_history/3", true),
        ("Patient/q", false),
        ("Group/p", false),
    ] {
        let observation = format!(
            r#"{{"resourceType":"Observation","effectiveDateTime":"2020-03-01T10:00:00Z","id":"o","subject":{{"reference":"{reference}"}}}}"#
        );
        assert_eq!(date(&observation, "/effectiveDateTime") == own, same, "{reference}");
    }
    let contained = r#"{"resourceType":"Claim","created":"2020-03-01","contained":[{"resourceType":"Patient","id":"x","birthDate":"2020-03-01"}],"patient":{"reference":"Patient/p"}}"#;
    assert_eq!(date(contained, "/created"), own);
    assert_eq!(date(contained, "/contained/0/birthDate"), own);
}

#[test]
fn a_transaction_by_identifiers_holds_together() {
    let search = "Patient?identifier=urn:mrn|77-0042";
    let input = format!(
        r#"{{"resourceType":"Bundle","type":"transaction","entry":[
        {{"resource":{{"resourceType":"Patient","identifier":[{{"system":"urn:mrn","value":"77-0042"}}],"birthDate":"1980-05-01"}},"request":{{"method":"POST","url":"Patient","ifNoneExist":"identifier=urn:mrn%7C77-0042"}}}},
        {{"resource":{{"resourceType":"Observation","subject":{{"reference":"{search}"}},"effectiveDateTime":"1980-05-01"}},"request":{{"method":"PUT","url":"Observation?patient=Patient/77-0042&_count=1"}}}},
        {{"resource":{{"resourceType":"Procedure","subject":{{"reference":"{search}&active=true"}},"performedDateTime":"1980-05-01"}},"request":{{"method":"PUT","url":"Procedure/77-0042"}}}},
        {{"request":{{"method":"GET","url":"https://h.example/fhir/Patient/77-0042/$everything?start=1980"}}}}]}}"#
    );
    let rules = [
        ("nodesByType('Reference').reference | nodesByType('Identifier').value", PSEUDONYM),
        ("Bundle.entry.request.url | Bundle.entry.request.ifNoneExist", PSEUDONYM),
        ("nodesByType('date') | nodesByType('dateTime')", SHIFT),
    ];
    let bundle = output(&rules, &input);
    assert!(!bundle.to_string().contains("0042"), "{bundle}");
    let entry = |at: usize| &bundle["entry"][at];
    let new = text(&entry(0)["resource"]["identifier"][0]["value"]);
    assert_eq!(text(&entry(0)["request"]["ifNoneExist"]), format!("identifier=urn:mrn%7C{new}"));
    assert_eq!(
        text(&entry(1)["resource"]["subject"]["reference"]),
        format!("Patient?identifier=urn:mrn|{new}")
    );
    assert_eq!(
        text(&entry(1)["request"]["url"]),
        format!("Observation?patient=Patient%2F{new}&_count=1")
    );
    assert_eq!(text(&entry(2)["request"]["url"]), format!("Procedure/{new}"));
    assert!(
        text(&entry(3)["request"]["url"]).starts_with(&format!("Patient/{new}/$everything?start="))
    );
    let birth = text(&entry(0)["resource"]["birthDate"]);
    assert_ne!(birth, "1980-05-01");
    assert_eq!(text(&entry(1)["resource"]["effectiveDateTime"]), birth);
    assert_eq!(text(&entry(2)["resource"]["performedDateTime"]), birth);
}

#[test]
fn a_patient_has_one_shift_in_a_bundle_by_whatever_name() {
    let [person, clinic, nurse] = [
        "a1b2c3d4-0001-4000-8000-00000000000a",
        "a1b2c3d4-0002-4000-8000-00000000000b",
        "a1b2c3d4-0003-4000-8000-00000000000c",
    ];
    let input = format!(
        r#"{{"resourceType":"Bundle","entry":[
        {{"resource":{{"resourceType":"Appointment","created":"2021-07-01","participant":[{{"actor":{{"reference":"urn:uuid:{nurse}"}}}},{{"actor":{{"reference":"urn:uuid:{clinic}"}}}},{{"actor":{{"reference":"urn:uuid:{person}"}}}}]}}}},
        {{"resource":{{"resourceType":"Condition","id":"c1","subject":{{"reference":"Patient/mrs-7"}},"recordedDate":"2021-07-01"}}}},
        {{"resource":{{"resourceType":"Immunization","id":"i1","patient":{{"identifier":{{"value":"no 7"}}}},"recorded":"2021-07-01"}}}},
        {{"resource":{{"resourceType":"Encounter","id":"e1","subject":{{"reference":"urn:uuid:{person}"}},"period":{{"start":"2021-07-01"}}}}}},
        {{"fullUrl":"urn:uuid:{clinic}","resource":{{"resourceType":"Location","id":"l"}}}},
        {{"fullUrl":"urn:uuid:{nurse}","resource":{{"resourceType":"Practitioner","id":"n","birthDate":"2021-07-01"}}}},
        {{"fullUrl":"urn:uuid:{person}","resource":{{"resourceType":"Patient","id":"mrs-7","identifier":[{{"value":"no 7"}}],"birthDate":"2021-07-01"}}}}]}}"#
    );
    let bundle = output(&[("nodesByType('date') | nodesByType('dateTime')", SHIFT)], &input);
    let date = |path: &str| {
        text(bundle.pointer(path).unwrap_or_else(|| panic!("{path}: {bundle}"))).to_owned()
    };
    let birth = date("/entry/6/resource/birthDate");
    assert_ne!(birth, "2021-07-01");
    for path in [
        "/entry/0/resource/created",
        "/entry/1/resource/recordedDate",
        "/entry/2/resource/recorded",
        "/entry/3/resource/period/start",
    ] {
        assert_eq!(date(path), birth, "{path}");
    }
    assert_ne!(date("/entry/5/resource/birthDate"), birth, "the nurse is another person");
}

#[test]
fn what_replaces_an_identifier_satisfies_the_pattern_of_its_place() {
    let input = r#"{"resourceType":"Bundle","entry":[{"fullUrl":"urn:oid:1.2.840.99","resource":{"resourceType":"Patient","id":"7.b","identifier":[{"system":"urn:ietf:rfc:3986","value":"urn:oid:1.2.840.99"}]}},{"fullUrl":"urn:uuid:0B1C2D3E-0000-4000-8000-00000000000A","resource":{"resourceType":"Basic","subject":{"reference":"urn:oid:1.2.840.99"}}}]}"#;
    for action in [
        PSEUDONYM,
        "{ pseudonymize = { prefix = \"STUDY_\" } }",
        "{ pseudonymize = { alphabet = \"digits\" } }",
        "{ pseudonymize = { reversible = true } }",
        "\"hash\"",
        "\"encrypt\"",
    ] {
        let rules = [(
            "Resource.id | nodesByType('Identifier').value | nodesByType('Reference').reference | \
             Bundle.entry.fullUrl",
            action,
        )];
        let bundle = output(&rules, input);
        let oid = text(&bundle["entry"][0]["fullUrl"]);
        let number = oid.strip_prefix("urn:oid:2.25.").unwrap_or_else(|| panic!("{action}: {oid}"));
        assert!(number.parse::<u128>().is_ok() && !number.starts_with('0'), "{action}: {oid}");
        assert_eq!(
            text(&bundle["entry"][0]["resource"]["identifier"][0]["value"]),
            oid,
            "{action}"
        );
        assert_eq!(text(&bundle["entry"][1]["resource"]["subject"]["reference"]), oid, "{action}");
        let uuid = text(&bundle["entry"][1]["fullUrl"]).strip_prefix("urn:uuid:").unwrap();
        assert!(
            uuid.len() == 36 && uuid.split('-').count() == 5 && !uuid.contains("0b1c"),
            "{action}: {uuid}"
        );
        let id = text(&bundle["entry"][0]["resource"]["id"]);
        let fits = |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'-' | b'.');
        assert!(id.len() <= 64 && id.bytes().all(fits) && id != "7.b", "{action}: {id}");
    }
    let long = format!(r#"{{"resourceType":"Patient","id":"{}"}}"#, "a".repeat(60));
    let error = run(KEEP, &[("Resource.id", "\"encrypt\"")], &long).unwrap_err();
    assert!(
        matches!(error.reason, RecordFault::Refused(Refusal::TooLong { limit: 64, .. })),
        "{error}"
    );
}

#[test]
fn a_patient_whose_reference_is_removed_still_moves_the_dates() {
    let rules = [("Observation.subject", REDACT), ("nodesByType('dateTime')", SHIFT)];
    let record = |patient: &str| {
        format!(
            r#"{{"resourceType":"Observation","id":"o","effectiveDateTime":"2020-03-01","subject":{{"reference":"Patient/{patient}"}}}}"#
        )
    };
    let (p, q) = (output(&rules, &record("p")), output(&rules, &record("q")));
    assert!(p.get("subject").is_none());
    assert_ne!(p["effectiveDateTime"], q["effectiveDateTime"]);
}

#[test]
fn dates_without_a_day_move_and_keep_their_precision() {
    let rules = [("nodesByType('date') | nodesByType('dateTime')", SHIFT)];
    for (partial, middle) in [("2020", "2020-07-01"), ("2020-05", "2020-05-15")] {
        let record = format!(
            r#"{{"resourceType":"Patient","id":"p","birthDate":"{partial}","deceasedDateTime":"{middle}"}}"#
        );
        let patient = output(&rules, &record);
        let moved = patient["deceasedDateTime"].as_str().unwrap();
        assert_ne!(moved, middle);
        assert_eq!(patient["birthDate"], moved[..partial.len()]);
    }
}

#[test]
fn an_action_leaves_types_that_it_cannot_read_to_the_rest_of_the_plan() {
    let period = r#"{"resourceType":"Patient","id":"p","name":[{"family":"Li","period":{"start":"2020-01-01"}}]}"#;
    let rules = [("Patient.name", SHIFT)];
    let (kept, dropped) = (output(&rules, period), run("", &rules, period).unwrap().1);
    assert_eq!(text(&kept["name"][0]["family"]), "Li");
    assert!(!dropped.contains("Li") && dropped.contains("start"), "{dropped}");
}

#[test]
fn unreadable_values_stop_the_run_or_go_as_the_plan_says() {
    let record = r#"{"resourceType":"Patient","id":"p","birthDate":"secret","active":true}"#;
    let rules = [("Patient.birthDate", SHIFT)];
    let error = run(KEEP, &rules, record).unwrap_err();
    assert_eq!(
        (error.path.as_str(), error.reason),
        ("Patient.birthDate", RecordFault::Refused(Refusal::NotADate))
    );
    assert!(!format!("{error} {error:?}").contains("secret"));
    let (_, out, diagnostics) =
        run(&format!("{KEEP}\ninvalid = \"redact\""), &rules, record).unwrap();
    assert!(!out.contains("birthDate") && diagnostics.unreadable == [1]);
}

#[test]
fn a_text_that_the_type_cannot_hold_is_not_written() {
    let record = r#"{"resourceType":"Patient","id":"p","birthDate":"1980-01-01","active":true,"multipleBirthInteger":2,"gender":"male"}"#;
    let rules = [(
        "Patient.birthDate | Patient.active | Patient.multipleBirth | Patient.gender",
        PSEUDONYM,
    )];
    let patient = output(&rules, record);
    for gone in ["birthDate", "active", "multipleBirthInteger"] {
        assert!(patient.get(gone).is_none(), "{gone}");
    }
    assert_ne!(text(&patient["gender"]), "male");
}

#[test]
fn values_are_unescaped_for_actions_and_escaped_again() {
    let rules = [
        ("Patient.name.family", "{ mask = { keep-first = 1 } }"),
        ("Patient.name.text", "{ redact = { with = \"a\\\"b\\\\\" } }"),
    ];
    let plain = output(
        &rules,
        r#"{"resourceType":"Patient","name":[{"family":"\u674e\u5a1c","text":"x"}]}"#,
    );
    let family = text(&plain["name"][0]["family"]);
    assert!(family.starts_with('李') && !family.contains('娜'), "{family}");
    assert_eq!(text(&plain["name"][0]["text"]), "a\"b\\");
}

#[test]
fn changed_resources_are_labelled_once_and_others_are_not() {
    let labels = |resource: &Value| -> Vec<String> {
        let codings = resource["meta"]["security"].as_array().cloned().unwrap_or_default();
        codings.iter().map(|coding| coding["code"].as_str().unwrap_or("?").to_owned()).collect()
    };
    let rules =
        [("Patient.name", REDACT), ("Resource.id", PSEUDONYM), ("Patient.birthDate", SHIFT)];
    let body = r#""name":[{"family":"Li"}],"birthDate":"2020-01-01""#;
    let redacted = r#"{"system":"http://terminology.hl7.org/CodeSystem/v3-ObservationValue","code":"REDACTED"}"#;
    for (meta, expected) in [
        (String::new(), &["REDACTED", "PSEUDED", "PERTURBED"][..]),
        (r#""meta":{},"#.into(), &["REDACTED", "PSEUDED", "PERTURBED"]),
        (r#""meta":{"versionId":"1"},"#.into(), &["REDACTED", "PSEUDED", "PERTURBED"]),
        (r#""meta":{"security":[]},"#.into(), &["REDACTED", "PSEUDED", "PERTURBED"]),
        (format!(r#""meta":{{"security":[{redacted}]}},"#), &["PSEUDED", "PERTURBED", "REDACTED"]),
    ] {
        for (first, last) in [(meta.as_str(), ""), ("", meta.as_str())] {
            let last = if last.is_empty() {
                String::new()
            } else {
                format!(",{}", last.trim_end_matches(','))
            };
            let record = format!(r#"{{{first}"id":"p","resourceType":"Patient",{body}{last}}}"#);
            let patient = output(&rules, &record);
            assert_eq!(labels(&patient), expected, "{record}");
            let again = output(&rules[..1], &patient.to_string());
            assert_eq!(labels(&again).len(), 3, "nothing was left to change");
        }
    }
    let bundle = r#"{"resourceType":"Bundle","entry":[{"resource":{"resourceType":"Patient","name":[{"family":"Li"}]}},{"resource":{"resourceType":"Basic"}}]}"#;
    let bundle = output(&[("Patient.name", REDACT)], bundle);
    assert_eq!(labels(&bundle), ["REDACTED"]);
    assert_eq!(labels(&bundle["entry"][0]["resource"]), ["REDACTED"]);
    assert!(bundle["entry"][1]["resource"].get("meta").is_none());
}

#[test]
fn labels_stand_in_a_new_meta_where_rules_remove_the_old_one() {
    let record = r#"{"resourceType":"Patient","meta":{"versionId":"7","security":[{"code":"R","display":"secret"}]},"active":true}"#;
    for path in [
        "Resource.meta",
        "nodesByType('Meta')",
        "Resource.meta.descendants()",
        "Resource.meta.versionId | Resource.meta.security",
    ] {
        let (_, out, _) = run(KEEP, &[(path, REDACT)], record).unwrap();
        assert!(!out.contains("secret") && out.matches("\"meta\"").count() == 1, "{path}: {out}");
        assert!(out.contains("REDACTED"), "{path}: {out}");
    }
    // An invalid `meta` must not stay beside the new one.
    let odd = r#"{"resourceType":"Patient","meta":[{"versionId":"7"}],"name":[{"family":"Li"}]}"#;
    let (_, out, _) = run(KEEP, &[("Patient.name", REDACT)], odd).unwrap();
    assert_eq!(out.matches("\"meta\"").count(), 1, "{out}");
}

#[test]
fn an_element_that_selects_resources_is_left_to_the_other_rules() {
    let patient = |name| format!(r#"{{"resourceType":"Patient","name":[{{"family":"{name}"}}]}}"#);
    let filter = ("Patient.name.family", "{ drop-row = { values = [\"Test\"] } }");
    for rules in [[filter, ("Patient.name", REDACT)], [("Patient.name", REDACT), filter]] {
        assert_eq!(run(KEEP, &rules, &patient("Test")).unwrap().0, RecordOutcome::Dropped);
        let (outcome, out, _) = run(KEEP, &rules, &patient("Zarvath")).unwrap();
        assert!(outcome == RecordOutcome::Written && !out.contains("Zarvath"), "{out}");
    }
}

#[test]
fn a_rule_can_drop_the_record_or_its_entry() {
    let patient = r#"{"resourceType":"Patient","id":"p","name":[{"family":"Li"}]}"#;
    let rules = [("Patient.name", "\"drop-row\"")];
    let (outcome, out, _) = run(KEEP, &rules, patient).unwrap();
    assert_eq!((outcome, out.as_str()), (RecordOutcome::Dropped, ""));
    let bundle = format!(
        r#"{{"resourceType":"Bundle","entry":[{{"fullUrl":"urn:uuid:p","resource":{patient}}},{{"resource":{{"resourceType":"Basic"}}}}]}}"#
    );
    let bundle = output(&rules, &bundle);
    assert_eq!(bundle["entry"].as_array().unwrap().len(), 1);
    assert!(!bundle.to_string().contains("urn:uuid:p"));
}
