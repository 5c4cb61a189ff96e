//! Tests Safe Harbor on a table. The cases are the easily missed parts of 45 CFR 164.514(b)(2)(i).

use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::plan::{RecordOrder, builtin};
use medveil_deid_core::study::{MasterKey, Study, Suite};
use medveil_table::{Codec, Hints, Job};

use crate::one_table;

/// The table that the plan releases in a run of this year.
fn release(year: u64, csv: &str) -> Vec<Vec<String>> {
    let study = Study::new(&MasterKey::from_bytes([5; 32]), "s", Suite::International, None);
    let study = study.in_year_of((year - 1970) * 365 * 86_400 + 60 * 86_400);
    let job = Job {
        threads: NonZeroUsize::MIN,
        memory: 64 << 20,
        max_record: 1 << 20,
        hints: Hints { delimiter: Some(b','), header: Some(true), ..Hints::default() },
        cancelled: &AtomicBool::new(false),
        progress: &|_| {},
    };
    let mut plan = builtin::find("hipaa-safe-harbor").unwrap().plan();
    // The tests find records by their places, so the order must stay.
    plan.head.order = Some(RecordOrder::Source);
    let (out, _) = one_table::release(Codec::Csv, csv, &plan, &study, &job).unwrap();
    let text = String::from_utf8(out).unwrap();
    text.lines().map(|line| line.split(',').map(str::to_owned).collect()).collect()
}

/// The column of that name. `None` if it is not released.
fn column(table: &[Vec<String>], name: &str) -> Option<Vec<String>> {
    let at = table[0].iter().position(|header| header == name)?;
    Some(table[1..].iter().map(|row| row[at].clone()).collect())
}

fn visits() -> String {
    let states = ["MA", "NH", "VT", "ME"];
    let mut csv =
        String::from("patient_id,birth_date,admission_date,state,zip_code,hospital_name\n");
    for n in 0..40 {
        csv += &format!(
            "P{:04},{}-03-0{},{}-05-1{},{},{},Saint Anne Hospital of Ludlow\n",
            n * 37,
            1934 + n,
            n % 9 + 1,
            if n == 0 { 1935 } else { 1990 + n % 30 },
            n % 10,
            states[n as usize % 4],
            if n == 1 { "09012".to_owned() } else { format!("021{:02}", n) },
        );
    }
    csv
}

#[test]
fn whatever_shows_ninety_years_is_pooled_with_the_births_of_the_very_old() {
    let table = release(2026, &visits());
    let (births, admissions) =
        (column(&table, "birth_date").unwrap(), column(&table, "admission_date").unwrap());
    assert_eq!(births[..4], ["<=1936", "<=1936", "<=1936", "1937"]);
    assert_eq!((admissions[0].as_str(), admissions[1].as_str()), ("<=1936", "1991"));
}

#[test]
fn a_run_of_a_later_year_pools_who_has_turned_ninety_since() {
    let births = column(&release(2029, &visits()), "birth_date").unwrap();
    assert_eq!(births[4..7], ["<=1939", "<=1939", "1940"]);
}

#[test]
fn states_stay_military_posts_do_not_and_institutions_go() {
    let table = release(2026, &visits());
    assert_eq!(column(&table, "state").unwrap()[..2], ["MA", "NH"]);
    assert_eq!(column(&table, "zip_code").unwrap()[..3], ["021", "000", "021"]);
    assert!(column(&table, "hospital_name").is_none_or(|names| names.iter().all(String::is_empty)));
}
