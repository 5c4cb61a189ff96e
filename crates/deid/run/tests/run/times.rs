//! An attack on shifted dates by somebody who knows to the second when a patient came.

use std::collections::HashMap;
use std::fmt::Write as _;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::plan::Plan;

use crate::common::runs;

const PATIENTS: u32 = 400;

/// The time at which a patient came: within two weeks, at any second of the working day.
fn came(patient: u32) -> (u32, String) {
    let second = 8 * 3600 + patient.wrapping_mul(2_654_435_761) % (9 * 3600);
    (1 + patient % 14, format!("{:02}:{:02}:{:02}", second / 3600, second / 60 % 60, second % 60))
}

/// The shares of patients who are found for certain by their time of arrival: as measured by the
/// attack, and as stated in the report.
fn found(shift: &str) -> (f64, f64) {
    let plan = format!(
        "[plan]\nname = \"times\"\nversion = 1\nrelease-model = \"controlled\"\norder = \
         \"random\"\n[privacy]\nknows = \"one-visit\"\n[[rule]]\nmatch = {{ column = \
         \"patient_id\" }}\naction = \"pseudonymize\"\n[[rule]]\nmatch = {{ column = \
         \"admit_date\" }}\naction = {shift}\n"
    );
    let mut text = "patient_id,admit_date\n".to_owned();
    for patient in 0..PATIENTS {
        let (day, time) = came(patient);
        writeln!(text, "P{patient:04},2024-05-{day:02} {time}").unwrap();
    }
    let home = tempfile::tempdir().unwrap();
    let (input, out) = (home.path().join("visits.csv"), home.path().join("out"));
    std::fs::write(&input, text).unwrap();
    let cancelled = AtomicBool::new(false);
    let plan = Plan::from_toml(&plan).unwrap();
    let made = runs::release(&plan, "times", [0; 32], &[input], &out, &runs::job(&cancelled));
    let released = std::fs::read_to_string(out.join("visits.csv")).unwrap();
    let mut at: HashMap<&str, u32> = HashMap::new();
    for line in released.lines().skip(1) {
        *at.entry(line.rsplit_once(' ').unwrap().1).or_default() += 1;
    }
    let alone =
        (0..PATIENTS).filter(|patient| at.get(came(*patient).1.as_str()) == Some(&1)).count();
    let reported = made.report.files[0].assessment.as_ref().unwrap().found.unwrap().certain;
    (alone as f64 / f64::from(PATIENTS), reported)
}

#[test]
fn times_of_day_tell_who_came_unless_they_become_midnight() {
    let (alone, reported) = found("\"shift-date\"");
    assert!(alone > 0.9 && reported >= alone, "{alone} {reported}");
    let (alone, reported) = found("{ shift-date = { keep-time = false } }");
    assert!(alone == 0.0 && reported < 0.01, "{alone} {reported}");
}
