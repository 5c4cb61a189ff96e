//! Patient identity across formats and runs, subject numbers, and the crosswalk.

use serde_json::{Value, json};

use crate::{Home, Said};

const PLAN: &str = r#"
plan = { name = "trial", version = 1, release-model = "controlled", invalid = "redact" }
rule = [
    { match = { kind = "patient-id" }, action = ACTION },
    { match = { kind = "medical-record-number" }, action = ACTION },
    { match = { kind = "event-date" }, action = "shift-date" },
    { match = { fhir = "Resource.id" }, action = ACTION },
    { match = { fhir = "nodesByType('Reference').reference" }, action = ACTION },
    { match = { fhir = "Patient.link.type" }, action = "keep" },
    { match = { fhir = "Encounter.period" }, action = "shift-date" },
]
"#;

/// A pseudonym, and the release of 2024-01-05 as `YYYYMMDD`.
type Patient = (String, String);

fn home(action: &str) -> Home {
    let home = Home::new();
    home.write("plan.toml", PLAN.replace("ACTION", action));
    std::fs::create_dir(home.path("raw")).unwrap();
    home
}

fn run(home: &Home, line: &str) -> Said {
    home.run(&line.split_whitespace().collect::<Vec<_>>())
}

fn try_deid(home: &Home, options: &str) -> Said {
    run(home, &format!("deid raw --plan plan.toml --key k.key --out out --overwrite {options}"))
}

fn deid(home: &Home, options: &str) -> String {
    let said = try_deid(home, options);
    assert_eq!(said.code, Some(0), "{}", said.all());
    said.stderr
}

fn refuses(home: &Home, options: &str, reason: &str) {
    let said = try_deid(home, options);
    assert!(said.code != Some(0) && said.stderr.contains(reason), "{}", said.all());
    assert!(!home.path("out").exists() && !said.all().contains("A7001"));
}

fn verify(home: &Home, options: &str) -> Option<i32> {
    run(home, &format!("verify out/receipt.json --raw raw --key k.key {options}")).code
}

fn message(event: &str, rest: &str) -> String {
    format!("MSH|^~\\&|HIS||||20240105||ADT^{event}|1|P|2.5.1\rPID|1||{rest}\r")
}

fn messages(home: &Home) -> Vec<Patient> {
    let patient = |message: &str| {
        let fields: Vec<_> = message.split(['|', '\r']).collect();
        let numbers = fields[fields.iter().position(|field| *field == "PID").unwrap() + 3];
        let mut numbers: Vec<_> = numbers.split('~').filter_map(|n| n.split('^').next()).collect();
        numbers.dedup();
        (numbers.join("~"), fields[5].to_owned())
    };
    home.text("out/adt.hl7").split("MSH|").skip(1).map(patient).collect()
}

fn element(group: u16, number: u16, value: impl AsRef<[u8]>) -> Vec<u8> {
    let mut value = value.as_ref().to_vec();
    value.resize(value.len().next_multiple_of(2), b' ');
    let length = (value.len() as u32).to_le_bytes();
    [&group.to_le_bytes()[..], &number.to_le_bytes(), &length, &value].concat()
}

/// An image whose patient stands behind a long private value.
fn image(id: &str, issuer: &str, other: &str) -> Vec<u8> {
    let identifier = |id| [element(0x10, 0x20, id), element(0x10, 0x21, issuer)].concat();
    let others = element(0x10, 0x1002, element(0xfffe, 0xe000, identifier(other)));
    let head = [element(8, 0x18, "1.23"), element(8, 0x20, "20240105")].concat();
    [head, element(9, 0x1000, [0; 9000]), identifier(id), others].concat()
}

fn released_image(home: &Home) -> Patient {
    let file = home.path("out/images/0/0").read_dir().unwrap().next().unwrap().unwrap();
    let bytes = std::fs::read(file.path()).unwrap();
    let all = medveil_dicom::attributes(&bytes, 1 << 20).unwrap();
    let value = |name: &str| {
        let (_, value) = all.iter().find(|(found, _)| found.contains(name)).unwrap();
        String::from_utf8_lossy(value).trim().to_owned()
    };
    (value("PatientID"), value("StudyDate"))
}

fn encounter(reference: &str) -> Value {
    json!({
        "resourceType": "Encounter", "id": "e", "subject": { "reference": reference },
        "period": { "start": "2024-01-05" },
    })
}

/// One patient under five numbers, in four formats.
fn write_linked(home: &Home) {
    let merge = message("A40", "A7001^^^N^MR~E7002^^^MPI^PI\rMRG|B7003^^^N^MR");
    home.write("raw/adt.hl7", message("A01", "B7003^^^N^MR") + &merge);
    home.write("raw/a.dcm", image("R7004", "N", "A7001"));
    home.write("raw/visits.csv", "patient_id,mrn,admit_date\nP7005,B7003,2024-01-05\n");
    let identifier = json!([{ "system": "urn:mpi", "value": "E7002" }]);
    let link = json!([{ "type": "replaced-by", "other": { "reference": "Patient/new" } }]);
    let resources = [
        json!({ "resourceType": "Patient", "id": "new", "identifier": identifier }),
        json!({ "resourceType": "Patient", "id": "gone", "link": link }),
        encounter("Patient/gone"),
    ];
    home.write("raw/fhir.ndjson", resources.map(|resource| format!("{resource}\n")).concat());
}

fn row(home: &Home) -> Patient {
    let cell = |name| home.column("out/visits.csv", name).remove(0);
    (cell("patient_id"), cell("admit_date").replace('-', ""))
}

fn only_patient(home: &Home) -> Patient {
    let patient = row(home);
    assert_eq!(messages(home), [patient.clone(), patient.clone()]);
    assert_eq!(released_image(home), patient);
    let text = home.text("out/fhir.ndjson");
    let fhir: Vec<Value> = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let reference = format!("Patient/{}", patient.0);
    assert!(fhir[0]["id"] == patient.0 && fhir[1]["id"] != patient.0, "{text}");
    assert_eq!(fhir[1]["link"][0]["other"]["reference"], reference);
    assert_eq!(fhir[2]["subject"]["reference"], reference);
    assert_eq!(fhir[2]["period"]["start"].as_str().unwrap().replace('-', ""), patient.1);
    patient
}

#[test]
fn lists_merges_and_links_give_one_pseudonym_and_one_shift() {
    let home = home("'pseudonymize'");
    write_linked(&home);
    assert!(deid(&home, "--crosswalk first.csv").contains("several numbers or issuers: 1"));
    let patient = only_patient(&home);
    assert_eq!(verify(&home, ""), Some(0));
    assert!(home.column("first.csv", "pseudonym").iter().all(|found| *found == patient.0));

    // The table has the pseudonym that it has alone. The image needs the crosswalk for that.
    for name in ["raw/adt.hl7", "raw/fhir.ndjson"] {
        std::fs::remove_file(home.path(name)).unwrap();
    }
    deid(&home, "");
    assert!(row(&home) == patient && released_image(&home) != patient);
    deid(&home, "--patients first.csv --crosswalk second.csv");
    assert_eq!(released_image(&home), patient);
    assert_eq!(home.text("second.csv"), home.text("first.csv"));
}

#[test]
fn moving_an_account_merges_nobody() {
    let home = home("'pseudonymize'");
    home.write("raw/adt.hl7", message("A01", "B7003") + &message("A44", "A7001\rMRG|B7003"));
    deid(&home, "");
    assert_ne!(messages(&home)[0].0, messages(&home)[1].0);
}

#[test]
fn a_second_issuer_in_a_later_run_is_another_patient() {
    let home = home("'pseudonymize'");
    let [north, south] = ["A7001^^^N", "A7001^^^S"].map(|id| message("A01", id));
    home.write("raw/adt.hl7", &north);
    deid(&home, "--crosswalk first.csv");
    let first = messages(&home).remove(0);
    home.write("raw/adt.hl7", north + &south);
    home.write("raw/a.dcm", image("A7001", "S", ""));
    assert!(deid(&home, "--patients first.csv").contains("kept apart: 1"));
    assert_eq!(messages(&home), [first.clone(), released_image(&home)]);
    assert_ne!(first.0, released_image(&home).0);
}

#[test]
fn notes_follow_a_merge() {
    let home = home("'pseudonymize'");
    let rule = "{ match = { kind = 'free-text' }, action = 'keep' }]\nnotes.patient = 'file-name'";
    home.write("plan.toml", home.text("plan.toml").replace(']', rule));
    home.write("raw/adt.hl7", message("A40", "A7001\rMRG|B7003"));
    home.write("raw/B7003_1.txt", "The patient is well, and goes home today.\n");
    deid(&home, "");
    assert!(home.path(&format!("out/notes/{}/0001.txt", messages(&home)[0].0)).is_file());
    assert_eq!(verify(&home, ""), Some(0));
}

#[test]
fn a_kept_field_does_not_repeat_a_pseudonymised_identifier() {
    let home = home("'pseudonymize'");
    let plan = home.text("plan.toml").replace("invalid =", "unmatched = 'keep', invalid =");
    home.write("plan.toml", plan);
    home.write("raw/adt.hl7", message("A01", "250000\rZPI|x^250000|2500001\rOBX|1|NM|PLT||250000"));
    assert!(deid(&home, "").contains("got its pseudonym: ZPI-1;"));
    let expected = format!("ZPI|x^{}|2500001\r", messages(&home)[0].0);
    assert!(home.text("out/adt.hl7").contains(&expected));
}

#[test]
fn subject_numbers_reach_all_formats_and_their_table_stays_behind() {
    let home = home("'lookup'");
    write_linked(&home);
    refuses(&home, "", "needs --patients");
    home.write("subjects.csv", "identifier,subject\nA7001,SITE1-001\nZ7009,SITE1-002\n");
    deid(&home, "--patients subjects.csv");
    assert_eq!(only_patient(&home).0, "SITE1-001");
    for name in ["receipt.json", "report.json", "report.html"] {
        let text = home.text(&format!("out/{name}"));
        assert!(!["A7001", "Z7009", "SITE1", "subjects.csv"].iter().any(|s| text.contains(s)));
    }
    home.write("sorted.csv", "Subject;Identifier\r\nSITE1-002;Z7009\r\nSITE1-001;A7001\r\n");
    home.write("other.csv", "identifier,subject\nA7001,SITE1-001\n");
    let options = ["--patients sorted.csv", "--patients other.csv", ""];
    assert_eq!(options.map(|options| verify(&home, options)), [0, 1, 1].map(Some));
}

#[test]
fn one_listed_number_is_enough_for_a_row() {
    let home = home("'lookup'");
    home.write("raw/visits.csv", "patient_id,mrn\nP7005,B7003\nP7006,B7004\n");
    home.write("subjects.csv", "identifier,subject\nP7005,S1\nB7004,S2\n");
    deid(&home, "--patients subjects.csv");
    assert_eq!(home.text("out/visits.csv"), "patient_id,mrn\nS1,S1\nS2,S2\n");
}

#[test]
fn an_unlisted_patient_stops_the_run_in_every_format() {
    let home = home("'lookup'");
    write_linked(&home);
    home.write("subjects.csv", "identifier,subject\nZ7009,S2\n");
    for name in crate::names(&home.path("raw")) {
        let options = "--plan plan.toml --out out --patients subjects.csv";
        let said = run(&home, &format!("deid raw/{name} {options}"));
        assert!(said.stderr.contains("not a known subject") && said.stderr.contains(&name));
        assert!(said.code != Some(0) && !home.path("out").exists(), "{name}");
    }
}

#[test]
fn unlisted_or_excluded_patients_are_dropped_on_request() {
    for (missing, listed) in [("drop-row", "Z7009,S2"), ("pseudonymize", "A7001,exclude")] {
        let home = home(&format!("{{ lookup = {{ missing = '{missing}' }} }}"));
        write_linked(&home);
        home.write("raw/more.ndjson", format!("{}\n", encounter("urn:uuid:new")));
        // The mother's number does not decide about the child.
        let child = message("A01", &format!("Z7009{}A7001", "|".repeat(18)));
        home.write("raw/adt.hl7", home.text("raw/adt.hl7") + &child);
        home.write("subjects.csv", format!("identifier,subject\n{listed}\n"));
        let said = try_deid(&home, "--patients subjects.csv --json").json();
        for file in said["files"].as_array().unwrap() {
            assert_eq!(file["output"]["records"], u64::from(file["path"] == "adt.hl7"), "{file}");
        }
    }
}

#[test]
fn a_plan_that_lists_identifiers_is_refused() {
    for action in [
        "{ generalize = { map = { A7001 = 'S1' } } }",
        "{ drop-row = { values = ['A7001'] } }",
        r#"{ recode = { cases = [{ when = "$this = 'A7001'", value = "'S1'" }] } }"#,
    ] {
        let home = home(action);
        home.write("raw/visits.csv", "patient_id,admit_date\nA7001,2024-01-05\n");
        refuses(&home, "", "the rule lists identifiers");
        assert!(run(&home, "plan check plan.toml").stderr.contains("the rule lists identifiers"));
    }
}

#[test]
fn the_stewards_tables_never_enter_a_release_or_replace_another_file() {
    let home = home("'pseudonymize'");
    home.write("raw/list.csv", "identifier,patient\nA7001,1\n");
    home.write("list.csv", home.read("raw/list.csv"));
    refuses(&home, "--patients raw/list.csv", "identifies patients");
    refuses(&home, "--crosswalk out/list.csv", "identifies patients");
    refuses(&home, "--patients list.csv --crosswalk ./list.csv", "identifies patients");
    refuses(&home, "--crosswalk k.key", "exists");
}
