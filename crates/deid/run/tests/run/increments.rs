//! A delivery may have only new records, and still answers for all that the recipient has.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::assess::Measurement;
use medveil_deid_core::delivery::Exports;
use medveil_deid_core::detect::Language;
use medveil_deid_core::plan::{Knowledge, Plan, builtin};
use medveil_report::Warning;
use medveil_run::{Run, RunOptions, deidentify_and_approve};

use crate::common::runs;
use crate::deliveries::{birth, demographics, export, sex, table};
use crate::study_record::{Hospital, Input, plan, warnings};

const COHORT: &str = "research-cohort";
const LIMITED: &str = "hipaa-limited-data-set";

impl Hospital {
    fn increments(options: RunOptions) -> RunOptions {
        RunOptions { exports: Some(Exports::Increments), ..options }
    }

    fn measure_delivery(&self, name: &str, files: &[Input], plan_name: &str) -> Measurement {
        let inputs = self.write(name, files);
        let run = Run::new(plan(plan_name), Hospital::increments(self.options())).unwrap();
        let request = run.request(&inputs, Language::En).unwrap();
        let cancelled = AtomicBool::new(false);
        let (out, job) = (self.path(name), runs::job(&cancelled));
        deidentify_and_approve(&request, &out, false, &job, &mut |_, _| Ok(())).unwrap().measurement
    }
}

fn with_rule(column: &str, action: &str) -> Plan {
    let rule =
        format!("[[rule]]\nmatch = {{ column = \"{column}\" }}\naction = {action}\n[[rule]]");
    Plan::from_toml(&builtin::text(LIMITED).unwrap().replacen("[[rule]]", &rule, 1)).unwrap()
}

#[test]
fn absence_means_deletion_only_once_exports_are_stated_to_be_complete() {
    for name in [COHORT, LIMITED] {
        let hospital = Hospital::new();
        let deliver = |out, patients, options| {
            hospital.try_release(out, &export(patients), plan(name), options).unwrap()
        };
        deliver("a", 0..40, hospital.options());
        let second = deliver("b", 40..80, hospital.options());
        assert_eq!(hospital.counts(), [40, 40, 0, 0, 0]);
        assert!(warnings(&second, Warning::DELIVERY).contains("adds to the earlier ones"));

        let unstated = hospital.try_release("c", &export(2..79), plan(name), hospital.options());
        assert!(unstated.err().unwrap().to_string().contains("lacks others (3)"));
        deliver("c", 2..79, Hospital::complete(hospital.options()));
        assert_eq!((hospital.counts(), hospital.last().deletions.len()), ([77, 0, 0, 3, 0], 3));
        deliver("d", 3..79, hospital.options());
        assert_eq!(hospital.last().deletions.len(), 1);
    }
}

#[test]
fn a_withdrawal_reaches_the_recipient_and_holds_until_it_is_taken_back() {
    let hospital = Hospital::new();
    let deliver = |name, patients, lines: &[&str]| {
        let options = Hospital::increments(hospital.withdrawing(lines));
        hospital.try_release(name, &export(patients), plan(LIMITED), options)
    };
    deliver("a", 0..20, &[]).unwrap();
    deliver("b", 1..30, &[]).unwrap();
    let third = deliver("c", 30..50, &[" P73000 ", "", "dismiss: P99999"]).unwrap();
    let gone = &hospital.rows("a/patients.csv", &[0]) - &hospital.rows("b/patients.csv", &[0]);
    assert_eq!(hospital.last().deletions, Vec::from_iter(gone.into_iter().flatten()));
    assert!(warnings(&third, Warning::STUDY_FOLLOWED).contains("in force: 1, and dismissed: 1"));
    assert!(!std::fs::read_to_string(hospital.record()).unwrap().contains("P73000"));

    deliver("again", 30..50, &[]).unwrap();
    assert_eq!((hospital.last().number, hospital.last().deletions.len()), (3, 1));
    deliver("d", 0..20, &["P73031,2024-05-01"]).unwrap();
    assert_eq!(hospital.counts(), [19, 0, 0, 1, 0]);
    deliver("e", 0..20, &["+P73000"]).unwrap();
    assert_eq!(hospital.counts(), [20, 1, 0, 0, 0]);
}

#[test]
fn a_refusal_in_an_increment_reaches_the_recipient() {
    let hospital = Hospital::new();
    for (name, patients, refuser) in [("a", 0..20, 99), ("b", 18..40, 19)] {
        let cells = |at| format!("{},{}", demographics(at), if at == refuser { "yes" } else { "" });
        let files = [table("patients.csv", "sex,birth_date,objects", patients, cells)];
        hospital
            .try_release(
                name,
                &files,
                with_rule("objects", "\"drop-row\""),
                Hospital::increments(hospital.options()),
            )
            .unwrap();
    }
    assert_eq!((hospital.counts(), hospital.last().deletions.len()), ([21, 20, 0, 1, 0], 1));
}

#[test]
fn small_increments_hide_in_earlier_classes_and_state_what_all_deliveries_find() {
    let hospital = Hospital::new();
    let (mut names, mut rows) = (Vec::new(), BTreeSet::new());
    for (name, patients) in [("a", 0..100), ("b", 100..102), ("c", 90..110), ("d", 110..111)] {
        let stated =
            hospital.measure_delivery(name, &export(patients), COHORT).assumed_risk().unwrap();
        names.push(name);
        rows.extend(hospital.rows(&format!("{name}/patients.csv"), &[0, 1, 2]));
        let classes = BTreeSet::from_iter(rows.iter().map(|row| &row[1..]));
        let found = hospital.overlay(&names).max(classes.len() as f64 / rows.len() as f64);
        assert!((stated - found).abs() < 1e-9, "{name}: {stated} and {found}");
    }
    assert_eq!(rows.len(), 111);
    hospital.prove_with_record("c");
}

#[test]
fn lost_columns_lower_no_stated_risk() {
    for name in [COHORT, LIMITED, "hipaa-safe-harbor"] {
        let hospital = Hospital::new();
        let first = hospital.measure_delivery("a", &export(0..60), name);
        let rest = table("patients.csv", "sex", 0..60, |at| sex(at).to_owned());
        let second = hospital.measure_delivery("b", &[rest], name);
        for grade in &first.grades {
            assert!(!grade.exceeds(second.grade(grade.knows).unwrap().guess), "{name}: {grade:?}");
        }
        assert_eq!(first.has_dates, second.has_dates);
    }
}

#[test]
fn visits_in_separate_deliveries_count_together() {
    // Six days in each of two months tell 36 patients apart, but only together.
    let hospital = Hospital::new();
    let month = |name, month: u32, step: u32| {
        let day = |at| format!("2024-0{month}-1{}", at / step % 6);
        let found = hospital.measure_delivery(
            name,
            &[table("visits.csv", "visit_date", 0..36, day)],
            LIMITED,
        );
        found.grade(Knowledge::TwoDates).unwrap().guess
    };
    assert!(month("a", 1, 1) < 0.2);
    assert!(month("b", 2, 6) > 0.99);
}

#[test]
fn respelt_categories_stop_the_run_but_a_new_one_does_not() {
    let hospital = Hospital::new();
    hospital.measure_delivery("a", &export(0..60)[..1], COHORT);
    let spelt = |patients, sexes: &[&str]| {
        let cells = |at: u32| format!("{},{}-03-04", sexes[at as usize % sexes.len()], birth(at));
        [table("patients.csv", "sex,birth_date", patients, cells)]
    };
    for (patients, sexes) in [
        (0..70, ["女", "男"]),
        (0..70, ["W", "M"]),
        (60..70, ["2", "1"]),
        (60..62, ["Female", "Male"]),
        (60..62, ["f", "m"]),
    ] {
        assert!(
            hospital.refusal(&spelt(patients, &sexes)).contains("sex: categories"),
            "{sexes:?}"
        );
    }
    hospital.measure_delivery("b", &spelt(60..120, &["F", "M", "X"]), COHORT);
}

#[test]
fn a_respelt_minority_stops_an_increment_or_is_named_if_it_may_be_chance() {
    let hospital = Hospital::new();
    let spelt = |patients, minority: &str| {
        let cells = |at: u32| if at.is_multiple_of(10) { minority } else { "Han" }.to_owned();
        [table("patients.csv", "ethnicity", patients, cells)]
    };
    hospital.measure_delivery("a", &spelt(0..100, "Uyghur"), COHORT);
    assert!(hospital.refusal(&spelt(100..140, "Uighur")).contains("ethnicity: categories"));

    let few =
        hospital.try_release("b", &spelt(100..110, "Uighur"), plan(COHORT), hospital.options());
    assert!(warnings(&few.unwrap(), Warning::STUDY_RECORD).contains("has a new category"));
}

#[test]
fn a_removed_column_does_not_leave_under_a_new_name() {
    let hospital = Hospital::new();
    let deliver = |name, header: &str, removed| {
        let cells = |at| format!("{},{}", demographics(at), at % 2);
        let files = [table("patients.csv", &format!("sex,birth_date,{header}"), 0..30, cells)];
        hospital.try_release(name, &files, with_rule(removed, "\"redact\""), hospital.options())
    };
    deliver("a", "hiv", "hiv").unwrap();
    let reason = deliver("b", "reactive", "hiv").err().unwrap().to_string();
    assert!(reason.contains("hiv"), "{reason}");
    deliver("b", "reactive", "reactive").unwrap();
}

#[test]
fn a_column_that_was_emptied_for_its_risk_stays_empty_in_a_small_increment() {
    let hospital = Hospital::new();
    let born = |at| format!("{},{}-03-01", sex(at), 1950 + at % 50);
    let taken = |at| format!("drug-{}\nP73{at:03},saline\nP73{at:03},aspirin", at % 50);
    for (name, patients) in [("a", 0..150), ("b", 150..153), ("c", 153..155)] {
        let files = [
            table("patients.csv", "sex,birth_date", patients.clone(), born),
            table("drugs.csv", "drug", patients, taken),
        ];
        hospital.measure_delivery(name, &files, COHORT);
        assert_eq!(hospital.rows(&format!("{name}/drugs.csv"), &[1]), [vec![String::new()]].into());
    }
}
