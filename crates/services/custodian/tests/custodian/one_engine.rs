//! A release under a contract has what `medveil deid` takes from other records, and its single
//! records can still be audited.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use medveil_custodian::audit::Fault;
use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::plan::builtin;
use medveil_ledger::RequestId;
use medveil_ledger::state::challenge::Verdict;
use medveil_ledger::terms::ConsentMode;
use medveil_ledger::vocabulary::DataClass;

use crate::challenge::caught;
use crate::images::passes;
use crate::world::*;

const PLAN: &str = "hipaa-limited-data-set";

/// Two visits of each of 40 patients, of whom 30 consent. Orders name only their visit, and results
/// only their order. `score` is the patient's number.
fn hospital(plan: &str) -> World {
    let mut people = "patient_id,name,mrn\n".to_owned();
    let mut visits = "visit_id,patient_id,visit_date,score,arm\n".to_owned();
    let mut orders = "order_id,visit_id,order_date,score\n".to_owned();
    let mut results = "order_id,result_date,score\n".to_owned();
    for number in 1..=40_u8 {
        people += &format!("{},Ada Quill{number},{}\n", patient(number), record_number(number));
    }
    for row in 0..80_u8 {
        let (number, day) = (row / 2 + 1, format!("2023-{:02}-{:02}", row % 11 + 1, row % 27 + 1));
        // The record number of a patient who does not consent was typed into a code.
        let arm = if row == 7 { record_number(40) } else { format!("X{}", row % 3) };
        visits += &format!("V{row:06},{},{day},{number},{arm}\n", patient(number));
        orders += &format!("R{row:06},V{row:06},{day},{number}\n");
        results += &format!("R{row:06},{day},{number}\n").repeat(2);
    }
    let files = [("people", people), ("visits", visits), ("orders", orders), ("results", results)];
    let files = files.map(|(name, text)| (format!("{name}.csv"), text));
    let mut world = World::new(1).holding(files, builtin::text(plan).unwrap());
    // A column with a stray identifier can only be confirmed with its cells cleaned.
    world.answers.push(("visits.arm", "screen"));
    world.consenting(1..=30)
}

fn record_number(number: u8) -> String {
    format!("KQ{}WZ{}M", 310 + u32::from(number) * 7, number % 9)
}

fn release(world: &World, classes: &[DataClass], consent: ConsentMode) -> RequestId {
    world.keeper().turn().unwrap();
    let request = crate::classes::request(world, classes, consent);
    let turn = world.keeper().turn().unwrap();
    assert!(world.posted(request).is_some(), "{turn:?}");
    request
}

fn text(world: &World, request: RequestId, file: &str) -> String {
    fs::read_to_string(world.release_folder(request, 1).join(file)).unwrap()
}

/// The released dates of a table, by `score`.
fn dates(world: &World, request: RequestId, file: &str) -> BTreeMap<u8, BTreeSet<Date>> {
    let (text, mut dates) = (text(world, request, file), BTreeMap::<_, BTreeSet<_>>::new());
    let score = text.lines().next().unwrap().split(',').position(|name| name == "score").unwrap();
    for line in text.lines().skip(1) {
        let cells: Vec<&str> = line.split(',').collect();
        let date = Date::parse(cells[score - 1]).unwrap().date;
        dates.entry(cells[score].parse().unwrap()).or_default().insert(date);
    }
    dates
}

fn confirm(world: &World, tables: &str) {
    let folder = world.settings().plans.join("schemas");
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join(format!("{LABEL}.toml")), format!("version = 1\n{tables}")).unwrap();
}

#[test]
fn rows_that_name_only_a_visit_follow_their_patient_s_consent_and_date_shift() {
    let world = hospital(PLAN);
    let request = release(&world, DataClass::ALL, ConsentMode::Required);
    let visits = dates(&world, request, "visits.csv");
    assert!(visits.keys().copied().eq(1..=30));
    assert_eq!(dates(&world, request, "orders.csv"), visits);
    assert_eq!(dates(&world, request, "results.csv"), visits);
    let checked = passes(&world, request, 60).checked;
    assert!(checked.run_again > 40 && checked.outside > 0, "{checked:?}");
}

#[test]
fn a_row_of_a_visit_without_consent_fails_the_audit() {
    let world = hospital(PLAN);
    world.classify("['*']\n'*' = ['observations']");
    let (world, request) = crate::cheat::cheated(world, "orders.csv", |output, private| {
        output.lines.push(output.lines[1].clone());
        private["given"]["orders.csv"].as_array_mut().unwrap().push(79.into());
    });
    caught(&world, request, 400, Verdict::NoConsent, Fault::Consent);
}

#[test]
fn an_identifier_of_another_record_is_removed_and_the_audit_agrees() {
    let world = hospital(PLAN);
    confirm(
        &world,
        "[[table]]\nfile = 'visits.csv'\ncolumns = [{ name = 'arm', type = 'public' }]",
    );
    let request = release(&world, DataClass::ALL, ConsentMode::Required);
    let visits = text(&world, request, "visits.csv");
    assert!(visits.contains(",X1") && !visits.contains(&record_number(40)));
    passes(&world, request, 600);
}

#[test]
fn the_confirmed_schema_releases_a_column_that_inference_would_remove() {
    let released = |tables: &str| {
        let world = hospital(PLAN);
        confirm(&world, tables);
        let request = release(&world, DataClass::ALL, ConsentMode::Required);
        passes(&world, request, 30);
        text(&world, request, "people.csv").contains(&record_number(1))
    };
    let entry = "{ name = 'mrn', type = 'public', reviewed = true }";
    assert!(released(&format!("[[table]]\nfile = 'people.csv'\ncolumns = [{entry}]")));
    assert!(!released(""));
}

#[test]
fn the_patient_column_of_a_new_dataset_follows_the_confirmed_schema() {
    let rows = |row: fn(u8) -> String| (1..=30).map(row).collect::<String>();
    let staff = format!("patient_id,name\n{}", rows(|n| format!("S{n:04},Ada Quill{n}\n")));
    let visits = format!("card,sex\n{}", rows(|n| format!("{},female\n", patient(n))));
    let files = [("staff.csv".to_owned(), staff), ("visits.csv".to_owned(), visits)];
    let world = World::new(1).holding(files, builtin::text(PLAN).unwrap());
    let visits = "[[table]]\nfile = 'visits.csv'\npatient = 'card'";
    confirm(&world, &format!("[[table]]\nfile = 'staff.csv'\nreference = true\n{visits}"));
    let settings = world.settings();
    let mut dataset = settings.datasets[0].clone();
    dataset.patient.clear();
    let found = medveil_custodian::source_check::check(&settings, &dataset).unwrap();
    assert_eq!((found.patient.as_str(), found.patients), ("card", 30));
}

/// Three tables with different patient columns. The small ones have no patient in common.
fn differently_named_patients() -> World {
    let tables = [("people", "card", 1..=30), ("labs", "who", 1..=9), ("exams", "zz", 11..=19)];
    let entries = tables
        .clone()
        .map(|(name, column, _)| format!("[[table]]\nfile = '{name}.csv'\npatient = '{column}'\n"));
    let files = tables.map(|(name, column, numbers)| {
        let rows: Vec<_> = numbers.map(|n| format!("{},female\n", patient(n))).collect();
        (format!("{name}.csv"), format!("{column},sex\n{}", rows.concat()))
    });
    let world = World::new(1).holding(files, builtin::text(PLAN).unwrap());
    confirm(&world, &entries.concat());
    world
}

#[test]
fn the_patient_column_of_a_new_dataset_comes_from_the_table_with_most_patients() {
    let world = differently_named_patients();
    let settings = world.settings();
    let mut dataset = settings.datasets[0].clone();
    dataset.patient.clear();
    let found = medveil_custodian::source_check::check(&settings, &dataset).unwrap();
    assert_eq!((found.patient.as_str(), found.patients), ("card", 30));
}

#[test]
fn a_changed_schema_is_registered_and_a_misspelt_one_is_refused() {
    let world = World { has_steward: false, ..hospital(PLAN) };
    world.keeper().turn().unwrap();
    confirm(&world, "[[table]]\nfile = 'visits.csv'\ncolumns = [{ name = 'arm', type = 'code' }]");
    world.keeper().turn().unwrap();
    assert_eq!(world.applied("dataset.register"), 2);
    confirm(&world, "[[table]]\nfile = 'visits.csv'\ncolumns = [{ name = 'amr', type = 'code' }]");
    assert_eq!(world.keeper().turn().unwrap().faulty, [(world.dataset, "custodian.source".into())]);
}

#[test]
fn the_patients_of_fhir_resources_are_recoded_and_pass_an_audit() {
    let resource = |number: u8| {
        let resource = serde_json::json!({
            "resourceType": "Patient",
            "id": patient(number),
            "gender": (["male", "female"][usize::from(number % 2)]),
            "birthDate": format!("{}-03-{:02}", 1940 + u32::from(number), number % 27 + 1),
        });
        format!("{resource}\n")
    };
    let files = [("Patient.ndjson".to_owned(), (1..=40).map(resource).collect())];
    let world = World::new(1).holding(files, builtin::text("gbt-37964-controlled").unwrap());
    let request = release(&world, DataClass::ALL, ConsentMode::OptOut);
    assert!(world.posted(request).unwrap().value.figures.risk_ppm <= 200_000);
    assert_eq!(text(&world, request, "Patient.ndjson").matches("birthDate").count(), 40);
    assert_eq!(passes(&world, request, 10).unproven.len(), 1);
}

#[test]
fn recoded_stays_and_omitted_diagnoses_of_fhir_pass_an_audit() {
    let (mut stays, mut diagnoses) = (String::new(), String::new());
    for number in 1..=30_u8 {
        let subject = serde_json::json!({ "reference": format!("Patient/{}", patient(number)) });
        let stay = serde_json::json!({
            "resourceType": "Encounter", "id": format!("e{number}"), "subject": subject,
            "period": { "start": "2024-02-20", "end": format!("2024-03-{number:02}") },
        });
        stays += &format!("{stay}\n");
        for code in 10..if number < 3 { 20 } else { 11 } {
            let diagnosis = serde_json::json!({
                "resourceType": "Condition", "subject": subject,
                "encounter": { "reference": format!("Encounter/e{number}") },
                "code": { "coding": [{ "code": format!("E{code}.{}", number % 9) }] },
            });
            diagnoses += &format!("{diagnosis}\n");
        }
    }
    let files = [("Encounter.ndjson", stays), ("Condition.ndjson", diagnoses)];
    let files = files.map(|(name, text)| (name.to_owned(), text));
    let world = World::new(1).holding(files, builtin::text("gbt-37964-controlled").unwrap());
    let request = release(&world, DataClass::ALL, ConsentMode::OptOut);
    assert!(world.posted(request).unwrap().value.figures.risk_ppm <= 200_000);
    assert_eq!(text(&world, request, "Condition.ndjson").lines().count(), 30);
    passes(&world, request, 80);
}

#[test]
fn cleaned_screened_and_withheld_resources_pass_an_audit() {
    let (mut patients, mut results) = (String::new(), String::new());
    for number in 1..=30_u8 {
        let person = serde_json::json!({
            "resourceType": "Patient", "id": patient(number),
            "identifier": [{ "value": record_number(number) }],
        });
        let code = if number == 3 { record_number(9) } else { "CX".to_owned() };
        let mut result = serde_json::json!({
            "resourceType": "Observation", "id": format!("o{number}"),
            "subject": { "reference": format!("Patient/{}", patient(number)) },
            "code": { "coding": [{ "system": "urn:x", "code": code }] },
            "valueString": "No growth",
        });
        if number == 5 {
            result["modifierExtension"] = serde_json::json!([{ "url": "urn:x", "valueCode": "n" }]);
        }
        patients += &format!("{person}\n");
        results += &format!("{result}\n");
    }
    let files = [("Patient.ndjson", patients), ("Observation.ndjson", results)];
    let files = files.map(|(name, text)| (name.to_owned(), text));
    let world = World::new(1).holding(files, builtin::text(PLAN).unwrap());
    let request = release(&world, DataClass::ALL, ConsentMode::OptOut);
    let results = text(&world, request, "Observation.ndjson");
    assert_eq!(results.matches("No growth").count(), 29);
    assert!(!results.contains(&record_number(9)));
    passes(&world, request, 60);
}

#[test]
fn orders_bring_their_drugs_and_no_others_and_pass_an_audit() {
    let (mut orders, mut drugs) = (String::new(), String::new());
    for number in 1..=30_u8 {
        let order = serde_json::json!({
            "resourceType": "MedicationRequest", "status": "active", "intent": "order",
            "subject": { "reference": format!("Patient/{}", patient(number)) },
            "medicationReference": { "reference": format!("Medication/m{number}") },
        });
        let drug = serde_json::json!({
            "resourceType": "Medication", "id": format!("m{number}"),
            "code": { "coding": [{ "code": if number <= 20 { "A10BA02" } else { "J05AR03" } }] },
        });
        orders += &format!("{order}\n");
        drugs += &format!("{drug}\n");
    }
    let files = [("orders.ndjson".to_owned(), orders), ("drugs.ndjson".to_owned(), drugs)];
    let world = World::new(1).holding(files, builtin::text(PLAN).unwrap()).consenting(1..=20);
    let request = release(&world, DataClass::ALL, ConsentMode::Required);
    let drugs = text(&world, request, "drugs.ndjson");
    assert_eq!((drugs.lines().count(), drugs.matches("A10BA02").count()), (20, 20));
    passes(&world, request, 60);
}

#[test]
fn comments_of_resources_need_a_grant_of_notes_and_pass_an_audit() {
    let observation = |number: u8| {
        let result = serde_json::json!({
            "resourceType": "Observation", "code": { "text": "Culture" },
            "subject": { "reference": format!("Patient/{}", patient(number)) },
            "valueString": "No growth", "note": [{ "text": "repeat in a week" }],
        });
        format!("{result}\n")
    };
    let files = [("Observation.ndjson".to_owned(), (1..=30).map(observation).collect::<String>())];
    let without_notes = [DataClass::Observations];
    for (classes, comments) in [(&without_notes[..], 0), (DataClass::ALL, 30)] {
        let world = World::new(1).holding(files.clone(), builtin::text(PLAN).unwrap());
        let request = release(&world, classes, ConsentMode::OptOut);
        let results = text(&world, request, "Observation.ndjson");
        assert_eq!(results.matches("No growth").count(), 30);
        assert_eq!(results.matches("repeat in a week").count(), comments);
        passes(&world, request, 30);
    }
}

#[test]
fn a_number_that_two_tables_share_gets_the_same_noise_and_passes_an_audit() {
    let mut visits = "visit_id,patient_id,glucose\n".to_owned();
    let mut labs = "visit_id,patient_id,result\n".to_owned();
    for row in 0..120_u8 {
        let line = format!("V{row:06},{},{}.{}\n", patient(row / 3 + 1), 4 + row % 13, row % 10);
        visits += &line;
        labs += &line;
    }
    let files = [("visits.csv".to_owned(), visits.clone()), ("labs.csv".to_owned(), labs)];
    let noise = "[[rule]]\nmatch = { column = 'glucose' }\n\
                 action = { laplace = { epsilon = 1.0, lower = 0.0, upper = 40.0, decimals = 1 } }";
    let plan = builtin::text(PLAN).unwrap().replacen("[[rule]]", &format!("{noise}\n[[rule]]"), 1);
    let world = World::new(1).holding(files, &plan);
    confirm(
        &world,
        "[[table]]\nfile = 'labs.csv'\ncolumns = [{ name = 'result', type = 'number' }]",
    );
    let request = release(&world, DataClass::ALL, ConsentMode::OptOut);
    // Each table is shuffled on its own.
    let numbers = |text: &str| {
        let cells = text.lines().skip(1).map(|line| line.rsplit(',').next().unwrap().to_owned());
        let mut numbers: Vec<String> = cells.collect();
        numbers.sort();
        numbers
    };
    let released = numbers(&text(&world, request, "visits.csv"));
    assert_ne!(released, numbers(&visits));
    assert_eq!(numbers(&text(&world, request, "labs.csv")), released);
    assert_eq!(passes(&world, request, 40).unproven.len(), 1);
}

#[test]
fn the_log_of_a_bulk_export_does_not_stop_its_release() {
    let resource = |number| format!(r#"{{"resourceType":"Patient","id":"{}"}}"#, patient(number));
    let patients: Vec<String> = (1..=40).map(resource).collect();
    let log = r#"{"eventId":"kickoff","eventDetail":{"exportUrl":"https://fhir.example.org"}}"#;
    let files = [("Patient.ndjson", patients.join("\n")), ("log.ndjson", log.to_owned())];
    let files = files.map(|(name, text)| (name.to_owned(), text + "\n"));
    let world = World::new(1).holding(files, builtin::text(PLAN).unwrap());
    let request = release(&world, DataClass::ALL, ConsentMode::OptOut);
    assert!(!world.release_folder(request, 1).join("log.ndjson").exists());
    passes(&world, request, 60);
}

#[test]
fn the_ledger_gets_the_measured_risk_and_the_audit_accepts_the_release() {
    let mut people = "patient_id,sex\n".to_owned();
    for number in 1..=40_u8 {
        people +=
            &format!("{},{}\n", patient(number), if number <= 10 { "male" } else { "female" });
    }
    let plan = builtin::text("research-cohort").unwrap();
    let world = World::new(1).holding([("people.csv".to_owned(), people)], plan);
    let request = release(&world, DataClass::ALL, ConsentMode::OptOut);
    // One patient is found in each of two classes. The smaller class alone would give 10 %.
    assert_eq!(world.posted(request).unwrap().value.figures.risk_ppm, 50_000);
    passes(&world, request, 20);
}
