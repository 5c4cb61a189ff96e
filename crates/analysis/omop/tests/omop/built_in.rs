//! The mappings that come with Medveil.

use medveil_omop::{BUILT_IN, Mapping};
use medveil_scratch::Storage;
use serde_json::json;

use crate::{Hospital, job};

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
            "recordedDate": "2025-06-07",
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
            "dispenseRequest": { "expectedSupplyDuration": { "value": 2, "code": "wk" } },
        }),
        json!({
            "resourceType": "MedicationAdministration", "subject": subject,
            "effectiveDateTime": "2021-03-06", "medicationReference": { "reference": "lost" },
            "dosage": { "text": "once" },
        }),
        json!({ "resourceType": "Claim" }),
    ];
    let entry = |(resource, n)| json!({ "fullUrl": format!("urn:uuid:{n}"), "resource": resource });
    let entries = Vec::from_iter(resources.into_iter().zip(1..).map(entry));
    let bundle = json!({ "resourceType": "Bundle", "type": "collection", "entry": entries });
    let hospital = Hospital::empty().file("data/bundle.json", &format!("{bundle:#}"));
    let said = hospital.map_by(&Mapping::reference("fhir")).unwrap();
    assert!(said.contains("left out, with an unknown status or modifier: 1"), "{said}");
    for line in [
        "Claim: 1 = 1 unread",
        "Condition: 4 = 1 mapped + 2 filtered + 1 unreadable",
        "MedicationAdministration: 1 = 1 unjoined",
        "unread columns: MedicationAdministration.dosage\n",
        "Observation: 1 = 1 mapped",
    ] {
        assert!(said.contains(line), "{said}");
    }
    assert_eq!(hospital.rows("person"), ["p1,,1950,8532,0,0,,"]);
    assert_eq!(hospital.rows("condition_occurrence"), ["p1,2020-01-02,,0,44054006,SNOMED,"]);
    assert_eq!(
        hospital.rows("drug_exposure"),
        ["p1,2021-03-05,2021-03-18,0,A10BA02,ATC,,32838,14,,"]
    );
    assert_eq!(
        hospital.rows("measurement"),
        [
            "p1,2021-03-04,0,8480-6,LOINC,139,mm[Hg],,,,,",
            "p1,2021-03-04,0,8462-4,LOINC,88,mm[Hg],,,,,"
        ]
    );
}

fn omop(table: &str, rows: &str) -> Hospital {
    let persons = "person_id,gender_concept_id,year_of_birth,race_concept_id,ethnicity_concept_id\n\
                   7,8507,1950,0,0\n";
    Hospital::empty().file("data/person.csv", persons).file(&format!("data/{table}.csv"), rows)
}

#[test]
fn omop_results_keep_their_signs_units_and_answers_but_no_race() {
    let rows = "person_id,visit_occurrence_id,measurement_date,measurement_concept_id,\
                measurement_source_value,operator_concept_id,value_as_number,value_as_concept_id,\
                unit_concept_id,unit_source_value,value_source_value\n\
                7,,2021-03-04,301,,4171754,0.5,,8842,,\n7,,2021-03-04,301,,0,90,,,,>90\n\
                7,,2021-03-04,302,,,,9191,,,\n7,,2021-03-04,303,,,,8515,,,\n";
    let hospital = omop("measurement", rows);
    hospital.map_by(&Mapping::reference("omop")).unwrap();
    assert_eq!(
        hospital
            .columns("out/measurement.csv", "value_as_number unit_concept_id value_as_concept_id"),
        ["<=0.5,8842,", ">90,,", ",,9191", ",,"]
    );
}

#[test]
fn a_code_of_two_classifications_gets_its_system_only_from_its_source_concept() {
    let rows = "person_id,visit_occurrence_id,condition_start_date,condition_end_date,\
                condition_concept_id,condition_source_value,condition_source_concept_id\n\
                7,,2012-03-04,,0,E8859,401\n7,,2021-03-04,,0,E119,0\n";
    let concepts = "concept_id,concept_name,domain_id,vocabulary_id,standard_concept,concept_code\n\
                    401,Fall,Observation,ICD9CM,,E885.9\n";
    let hospital = omop("condition_occurrence", rows).file("athena/CONCEPT.csv", concepts);
    for (setting, first) in [("", "local:E8859,local"), ("vocabulary = 'athena'", "E885.9,ICD9CM")]
    {
        hospital.map_by(&(Mapping::reference("omop") + setting)).unwrap();
        let columns = "condition_source_value code_system";
        assert_eq!(
            hospital.columns("out/condition_occurrence.csv", columns),
            [first, "E11.9,ICD10"]
        );
    }
}

#[test]
fn an_undeclared_system_is_stated_as_assumed_by_version_1_and_never_taken_by_version_2() {
    // K86 is hypertension in ICPC, and a disease of the pancreas in ICD-10.
    let rows = "person_id,visit_occurrence_id,condition_start_date,condition_end_date,\
                condition_concept_id,condition_source_value,condition_source_concept_id\n\
                7,,2012-03-04,,0,K86,401\n";
    let map = |hospital: &Hospital, settings: &str| {
        let said = hospital.map_by(&format!("based-on = 'omop'\n{settings}")).unwrap();
        let system = hospital.columns("out/condition_occurrence.csv", "code_system").remove(0);
        system + if said.contains("only assumed") { "?" } else { "" }
    };
    let hospital = omop("condition_occurrence", rows);
    assert_eq!(map(&hospital, "version = 1"), "ICD10?");
    assert_eq!(map(&hospital, "version = 2"), "local");
    assert_eq!(map(&hospital, "version = 2\nsystems.condition = 'ICD10'"), "ICD10");
    let concepts = "concept_id,concept_name,domain_id,vocabulary_id,standard_concept,concept_code\n\
                    401.0,Hypertension,Condition,ICPC,,K86\n";
    assert_eq!(map(&hospital.file("data/CONCEPT.csv", concepts), "version = 1"), "ICPC");
}

fn adt(day: &str, event: &str, patient: &str, visit: &str) -> String {
    format!(
        "MSH|^~\\&|HIS|H|EHR|H|2024{day}||ADT^{event}|1|P|2.5\rPID|1||{patient}\r\
         PV1|1|I|W3||||||||||||||||{visit}\rDG1|1||I10^^I10\r"
    )
}

#[test]
fn hl7_events_give_the_visits_that_took_place_with_their_diagnoses() {
    let events = [
        ("0109", "A03", "V1"),
        ("0102", "A01", "V1"),
        ("0105", "A03", "V1"),
        ("0106", "A13", "V1"),
        ("0201", "A01", "V2"),
        ("0202", "A11", "V2"),
        ("0301", "A05", "V3"),
        ("0401", "A01", "V4"),
    ];
    let messages = events.map(|(day, event, visit)| adt(day, event, "M1", visit)).concat();
    let hospital = Hospital::empty().file("data/a.hl7", &messages);
    let said = hospital.map_by(&Mapping::reference("hl7")).unwrap();
    assert!(said.contains("PV1: 8 = 5 mapped + 3 filtered") && said.contains("PV1-3"), "{said}");
    assert_eq!(
        hospital.rows("visit_occurrence"),
        ["M1,2024-01-02,2024-01-09,9201,M1/V1", "M1,2024-04-01,2024-04-01,9201,M1/V4"]
    );
    assert_eq!(
        hospital.rows("condition_occurrence"),
        ["M1,2024-01-02,,0,I10,ICD10,M1/V1", "M1,2024-04-01,,0,I10,ICD10,M1/V4"]
    );
}

#[test]
fn equal_numbers_of_two_issuers_are_never_one_person() {
    let patients = ["1047^^^A||Doe^Jo||19600203", "1047^^^B||Roe^Al||19710506", "2058^^^A"];
    let messages = patients.map(|patient| adt("0102", "A01", patient, "V1")).concat();
    let hospital = Hospital::empty().file("data/a.hl7", &messages);
    hospital.map_by(&Mapping::reference("hl7")).unwrap();
    assert_eq!(hospital.columns("out/person.csv", "person_id"), ["1047@A", "1047@B", "2058"]);

    let mapping = hospital.mapping(&Mapping::reference("hl7")).unwrap().keeping_patient_numbers();
    let mapped = medveil_omop::map(
        &[hospital.path("data")],
        &mapping,
        &hospital.path("out"),
        &Storage::Plain,
        &job(),
    );
    assert!(mapped.unwrap().balance.check_accepted().is_err());
    assert_eq!(hospital.columns("out/person.csv", "person_id"), ["2058"]);
}

#[test]
fn a_later_hl7_message_corrects_a_result() {
    let message = |sent: &str, patient: &str, result: &str, status: &str| {
        format!(
            "MSH|^~\\&|LAB|H|EHR|H|{sent}||ORU^R01|{sent}|P|2.5\r\
             PID|1||{patient}^^^H^MR||Doe^Jo||19600203|F\rPV1|1|I\r\
             OBR|1||F1|2823-3^K^LN|||20240102\r\
             OBX|1|NM|2823-3^K^LN||{result}|mmol/L|||||{status}\r"
        )
    };
    let first = message("202401021000", "M1", "6.8", "F") + "DG1|1||I10^^I10\r";
    let hospital = Hospital::empty()
        .file("data/a.hl7", &message("202401031000", "M1", "4.1", "C"))
        .file("data/b.hl7", &(first + &message("202401021100", "M2", "3.9", "F")));
    let said = hospital.map_by(&Mapping::reference("hl7")).unwrap();
    assert!(said.contains("Observation: 3 = 2 mapped + 1 filtered"), "{said}");
    assert!(said.contains("HL7 segment PV1: 3 = 3 unreadable"), "{said}");
    assert_eq!(
        hospital.columns("out/measurement.csv", "person_id value_as_number"),
        ["M1,4.1", "M2,3.9"]
    );
    assert_eq!(hospital.rows("condition_occurrence"), ["M1,2024-01-02,,0,I10,ICD10,"]);
}

#[test]
fn an_hl7_order_is_an_exposure_from_its_start_to_its_stop() {
    let bodies = [
        "NW|1\rRXO|B01AA03^^WC|5||mg",
        "NW|2\rRXO|C09AA02^^WC|5||mg",
        "XO|1\rRXO|B01AA03^^WC|3||mg",
        "CA|2",
        "DC|1",
        "DC|9",
    ];
    let messages = (1..).zip(bodies).map(|(day, body)| {
        format!(
            "MSH|^~\\&|HIS||||2024010{day}0800||ORM^O01|{day}|P|2.5\r\
             PID|1||M1||Doe^Jo||19600203|F\rORC|{body}\r"
        )
    });
    let hospital = Hospital::empty().file("data/a.hl7", &Vec::from_iter(messages).concat());
    hospital.map_by(&Mapping::reference("hl7")).unwrap();
    let columns = "drug_exposure_start_date drug_exposure_end_date";
    let expected = ["2024-01-01,2024-01-03", "2024-01-03,2024-01-05"];
    assert_eq!(hospital.columns("out/drug_exposure.csv", columns), expected);
}
