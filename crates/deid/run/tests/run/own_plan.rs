//! A plan without an `infer` rule, as the guide to writing plans shows it.

use std::fs;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::plan::Plan;

use crate::common::runs;

const PLAN: &str = r#"
[plan]
name = "glucose-study"
version = 1
release-model = "controlled"

[[rule]]
match = { kind = "person-name" }
action = { redact = { with = "***" } }

[[rule]]
match = { column = "admission_*" }
action = "shift-date"

[[rule]]
match = { column = "glucose" }
action = "keep"
"#;

const PLACEHOLDER: &str = "1900-01-01";

#[test]
fn it_releases_what_it_names_and_no_placeholder_shows_a_shift() {
    let admission = |patient: i32| Date::from_day_number(19_000 + patient * 13).unwrap().to_iso();
    let glucose = |patient: i32| format!("{}.{}", 4 + patient % 7, patient % 10);
    let mut table = "patient_id,name,admission_date,admission_before,glucose,ward\n".to_owned();
    for patient in 0..20 {
        let (date, result) = (admission(patient), glucose(patient));
        table += &format!("P70{patient:02},Mary Smith,{date},{PLACEHOLDER},{result},north\n");
    }
    let folder = tempfile::tempdir().unwrap();
    let (inputs, out) = ([folder.path().join("visits.csv")], folder.path().join("out"));
    fs::write(&inputs[0], table).unwrap();

    let cancelled = AtomicBool::new(false);
    let (plan, job) = (Plan::from_toml(PLAN).unwrap(), runs::job(&cancelled));
    runs::release(&plan, "glucose", [1; 32], &inputs, &out, &job);
    runs::prove(&inputs, &out, &job);

    let released = fs::read_to_string(out.join("visits.csv")).unwrap();
    let rows = Vec::from_iter(released.lines().map(|line| Vec::from_iter(line.split(','))));
    assert_eq!(rows[0], ["name", "admission_date", "admission_before", "glucose"]);
    assert_eq!(rows.len(), 21);
    for (patient, row) in (0..).zip(&rows[1..]) {
        assert_eq!([row[0], row[2], row[3]], ["***", PLACEHOLDER, &glucose(patient)]);
        assert!(Date::parse(row[1]).is_some() && row[1] != admission(patient), "{row:?}");
    }
}
