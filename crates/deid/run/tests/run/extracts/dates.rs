//! One rule for dates, the births of the oldest, and what the researcher is told of both.

use medveil_deid_core::assess::Analysis;
use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::plan::Knowledge;
use medveil_report::Conclusion;
use medveil_schema::Schema;

use super::{ENCLAVE, Folder, LIMITED, SAFE_HARBOR};

const COHORT: &str = "research-cohort";

/// So many days after the start of 2015.
fn day(days: i32) -> String {
    Date::new(2015, 1, 1).unwrap().shifted(days).unwrap().to_iso()
}

/// The table `t`, with one record for each patient.
fn table(patients: i32, header: &str, row: impl Fn(i32) -> String) -> Folder {
    let line = |n: i32| format!("P{},{}\n", 100_000 + n * 7919 % 10_007, row(n));
    let rows: String = (0..patients).map(line).collect();
    Folder::new().file("t.csv", &format!("patient_id,{header}\n{rows}"))
}

/// Two in three patients are alive on the closing day.
fn trial() -> Folder {
    table(90, "sex,age,entry_date,exit_date,followup_days", |n| {
        let (entry, exit) = (n * 4, if n % 3 == 0 { 400 + n * 37 % 450 } else { 900 });
        format!("F,{},{},{},{}", 40 + n * 7 % 45, day(entry), day(exit), exit - entry)
    })
}

impl Folder {
    fn conclusion(&self) -> Conclusion {
        let report: serde_json::Value =
            serde_json::from_str(&self.text("out/report.json")).unwrap();
        serde_json::from_value(report["conclusion"].clone()).unwrap()
    }

    fn changes_survival(&self) -> bool {
        let mut figures = self.conclusion().usefulness.into_iter();
        figures.find(|figure| figure.analysis == Analysis::Survival).unwrap().changed
    }

    /// A column's line in the data dictionary.
    fn entry(&self, column: &str) -> String {
        let (text, start) = (self.text("out/data-dictionary.md"), format!("| {column} |"));
        text.lines().find(|line| line.starts_with(&start)).unwrap().to_owned()
    }
}

#[test]
fn a_closing_day_is_shifted_and_follow_up_stays_exact() {
    for plan in [COHORT, LIMITED] {
        let trial = trial();
        assert!(trial.release(plan).contains("date-shift"));
        assert_eq!(trial.shifts("t.exit_date"), trial.shifts("t.entry_date"));
        assert!(trial.is_kept("t.followup_days") && !trial.changes_survival());
    }
}

#[test]
fn a_plan_that_relies_on_the_shift_hides_the_closing_day_and_tells_the_bias() {
    let trial = trial();
    trial.release(ENCLAVE);
    assert_eq!(trial.out("t.exit_date")[1..3], ["", ""]);
    assert!(trial.out("t.followup_days").iter().all(String::is_empty));
    assert!(trial.changes_survival() && trial.entry("exit_date").contains("bias survival"));
}

#[test]
fn the_risk_is_graded_as_if_dates_were_not_shifted() {
    let found = |plan| {
        let folder = table(60, "sex,visit_date", |n| format!("F,{}", day(n)));
        folder.release(plan);
        folder.conclusion().grade(Knowledge::OneVisit).unwrap().guess
    };
    assert!(found(COHORT) > 0.99);
}

#[test]
fn a_truncated_date_fits_every_shift_and_a_short_extract_keeps_its_dates() {
    let released = |step: i32| {
        let folder = table(300, "sex,visit_date", |n| format!("F,{}", day(n * step)));
        folder.release(ENCLAVE);
        Vec::from_iter(folder.out("t.visit_date").into_iter().filter(|cell| !cell.is_empty()))
    };
    let (long, window) = (released(5), day(183)..=day(299 * 5 - 183));
    assert!(long.len() > 200 && long.iter().all(|cell| window.contains(cell)));
    assert_eq!(released(1).len(), 300);
}

#[test]
fn export_stamps_and_local_placeholders_are_proposed_and_never_shifted() {
    let folder = table(30, "extraction_date,stop_date,extract_date", |n| {
        let stop = if n % 2 == 0 { "1970-01-01".to_owned() } else { day(n * 9 + 40) };
        format!("{},{stop},{}", day(n * 9), day(400))
    });
    folder.release(LIMITED);
    assert!(!folder.shifts("t.extraction_date").contains(&0));
    assert!(folder.out("t.extract_date").iter().all(String::is_empty));
    assert!((0..).zip(folder.out("t.stop_date")).all(|(n, cell)| cell.is_empty() == (n % 2 == 0)));
    assert!(!folder.changes_survival());
}

#[test]
fn a_placeholder_that_is_no_day_is_refused_by_its_column() {
    let schema = "version = 2\n[[table]]\nfile = 't.csv'\n\
                  columns = [{ name = 'exit_date', placeholders = ['none'] }]";
    let error = trial().run(COHORT, "", Schema::from_toml(schema).unwrap()).err().unwrap();
    assert!(error.to_string().contains("t.exit_date: write each of `placeholders`"), "{error}");
}

#[test]
fn filled_in_days_move_by_months_only_if_the_shift_is_secret() {
    let month = |n: i32| format!("{}-{:02}-15", 2012 + n / 12, n % 12 + 1);
    let alone = table(120, "diagnosis_date", |n| month(n % 30));
    alone.release(ENCLAVE);
    assert!(alone.out("t.diagnosis_date").iter().all(|cell| cell.ends_with("-15")));
    assert!(!alone.is_kept("t.diagnosis_date"));
    let both = table(30, "diagnosis_date,death_date", |n| format!("{},{}", month(n), day(n * 9)));
    both.release(LIMITED);
    assert_eq!(both.shifts("t.diagnosis_date"), both.shifts("t.death_date"));
}

#[test]
fn a_month_among_compact_days_keeps_its_year_or_is_shifted() {
    let length = |n: i32| if n % 6 == 0 { 6 } else { 8 };
    let folder = table(30, "start_date", |n| day(n * 11).replace('-', "")[..length(n)].to_owned());
    folder.release(SAFE_HARBOR);
    assert_eq!(folder.out("t.start_date"), ["2015"; 30]);
    folder.release(LIMITED);
    assert!((0..).zip(folder.out("t.start_date")).all(|(n, cell)| cell.len() == length(n)));
}

#[test]
fn messages_and_resources_shift_months_but_no_stamp_or_placeholder() {
    let message = "MSH|^~\\&|||||20250317||ADT^A01|1|P|2.5\rEVN|A01|20240515|20991231|||202405\r\
                   PID|1||P771204\r";
    let resource = serde_json::json!({
        "resourceType": "Observation", "id": "o1", "status": "final",
        "code": { "coding": [{ "system": "http://loinc.org", "code": "2345-7" }] },
        "subject": { "reference": "Patient/a1" }, "issued": "2025-03-17T08:00:00Z",
        "effectivePeriod": { "start": "2024-05", "end": "9999-12-31" },
    });
    let folder = Folder::new().file("a.hl7", message).file("b.ndjson", &format!("{resource}\n"));
    folder.release(LIMITED);
    let text = folder.text("out/a.hl7");
    let fields: Vec<Vec<&str>> = text.split('\r').map(|line| line.split('|').collect()).collect();
    assert_eq!([fields[0][6], fields[1][3]], ["19000101000000", "20991231"]);
    assert_eq!(fields[1][6], &fields[1][2][..6]);
    let resource: serde_json::Value = serde_json::from_str(&folder.text("out/b.ndjson")).unwrap();
    assert_eq!(resource["effectivePeriod"]["end"], "9999-12-31");
    assert!(resource["issued"].is_null() && resource["effectivePeriod"]["start"].is_string());
}

#[test]
fn births_are_pooled_by_the_age_at_the_last_date_but_not_under_safe_harbor() {
    let folder = table(30, "birth_date,death_date", |n| {
        let death = if n % 3 == 2 { String::new() } else { day(n * 11) };
        format!("{}-03-{},{death}", if n % 3 == 0 { 1919 } else { 1930 }, 10 + n % 17)
    });
    folder.release(COHORT);
    assert_eq!(folder.out("t.birth_date")[..3], ["1922", "1930", "1933"]);
    folder.release("tele-consultation");
    assert_eq!(folder.out("t.birth_date")[..3], ["<=1925", "1930", "<=1936"]);
    folder.release(SAFE_HARBOR);
    assert_eq!(folder.out("t.birth_date"), ["<=1936"; 30]);
}

#[test]
fn the_data_dictionary_gives_the_share_of_changed_ages_and_their_error() {
    let trial = trial();
    trial.release(COHORT);
    let errors = trial.shifts("t.age");
    let share = (100 * errors.iter().filter(|error| **error != 0).count()).div_ceil(errors.len());
    let mean = errors.iter().map(|error| error.abs()).sum::<i64>() as f64 / errors.len() as f64;
    let told = format!(
        "| {share} % | off by {mean:.1} years on average; \
         not updated after a patient's first delivery |"
    );
    assert!(trial.entry("age").ends_with(&told), "{}", trial.entry("age"));
    assert!(trial.entry("sex").ends_with("| 0 % |  |"));
}
