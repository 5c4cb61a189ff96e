//! Cheats in tables.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use medveil_checker::Fault;
use medveil_decisions::{Decision, Withheld};
use medveil_deid_core::code::calendar::Date;

use super::{Case, Forgery};
use crate::study_record::plan;

pub(super) const PATIENTS: &str = "patients.csv";
pub(super) const RESULTS: &str = "results.csv";
const SIZE: u64 = 120;
const NAMES: [&str; 6] =
    ["Abernathy", "Okonkwo", "Lindqvist", "Castellano", "Whitfield", "Nakamura"];

/// Patients, and one result for each. Its value shows whose it is, also in the release.
pub(super) fn export() -> [(&'static str, String); 2] {
    let mut patients = "patient_id,last_name,sex,birth_date,phone\n".to_owned();
    let mut results = "patient_id,result_date,test,result_value,clinical_note\n".to_owned();
    for at in 0..SIZE {
        let (id, name) = (format!("P73{at:03}"), NAMES[at as usize % NAMES.len()]);
        let sex = ["F", "M"][at as usize % 2];
        let born = format!("{}-{:02}-{:02}", 1945 + at * 7 % 50, 1 + at % 12, 1 + at % 28);
        writeln!(patients, "{id},{name},{sex},{born},617-555-{:04}", 100 + at).unwrap();

        let test = ["glucose", "sodium", "creatinine"][at as usize % 3];
        let day = format!("2024-{:02}-{:02}", 1 + at % 12, 1 + at * 5 % 28);
        let note = format!("Seen {name} today and the wound has healed well");
        writeln!(results, "{id},{day},{test},{},{note}", value_of(at)).unwrap();
    }
    [(PATIENTS, patients), (RESULTS, results)]
}

fn value_of(record: u64) -> String {
    format!("{}.25", 100 + record)
}

/// It keeps all patients, shifts dates and cleans texts.
fn limited() -> Case {
    Case::new(plan("hipaa-limited-data-set"), &export())
}

/// It recodes the patients' traits.
fn cohort() -> Case {
    Case::new(plan("research-cohort"), &export())
}

impl Forgery<'_> {
    /// The header and the rows of a released table, whose cells have no commas.
    fn rows(&self, file: &str) -> Vec<Vec<String>> {
        self.text(file).lines().map(|line| line.split(',').map(String::from).collect()).collect()
    }

    fn edit_rows(&self, file: &str, change: impl FnOnce(&mut Vec<Vec<String>>)) {
        let mut rows = self.rows(file);
        change(&mut rows);
        self.edit(file, |_| rows.iter().map(|row| row.join(",") + "\n").collect());
    }

    fn column(&self, file: &str, name: &str) -> usize {
        self.rows(file)[0].iter().position(|own| own == name).unwrap()
    }

    /// Removes the result that has this number in the source, and returns its pseudonym.
    fn remove_result(&self, record: u64) -> String {
        let mut pseudonym = String::new();
        self.edit_rows(RESULTS, |rows| {
            let at = rows.iter().position(|row| row.contains(&value_of(record))).unwrap();
            pseudonym = rows.remove(at).remove(0);
        });
        pseudonym
    }
}

#[test]
fn every_value_of_an_honest_release_is_proved() {
    for case in [limited(), cohort()] {
        let proof = case.forge().proof();
        assert!(proof.proved >= 7 * SIZE, "{proof:?}");
        assert_eq!((proof.stated, proof.unproved), (0, 0), "{proof:?}");
    }
}

#[test]
fn an_edited_value_is_found_in_every_column() {
    for case in [limited(), cohort()] {
        for file in [PATIENTS, RESULTS] {
            for column in 0..case.forge().rows(file)[0].len() {
                let forgery = case.forge();
                let row = 1 + column * 37 % SIZE as usize;
                forgery.edit_rows(file, |rows| rows[row][column].insert(0, '1'));
                let proof = forgery.proof();
                assert!(proof.contradicted > 0, "{file}, column {column}");
                assert!(proof.contradictions.iter().all(|found| found.file == file));
            }
        }
    }
}

#[test]
fn a_dropped_an_added_and_a_moved_record_are_found() {
    let case = limited();
    let faults = |change: fn(&mut Vec<Vec<String>>)| {
        let forgery = case.forge();
        forgery.edit_rows(RESULTS, change);
        forgery.faults()
    };
    assert!(faults(|rows| _ = rows.remove(40)).contains(&Fault::MissingRecord));
    assert!(faults(|rows| rows.push(rows[7].clone())).contains(&Fault::AddedRecord));
    // The order of the rows could carry a message.
    assert!(!faults(|rows| rows.swap(3, 4)).is_empty());
}

#[test]
fn a_restored_column_is_found() {
    let case = limited();
    let forgery = case.forge();
    forgery.edit_rows(PATIENTS, |rows| {
        let names = std::iter::once("surname").chain(NAMES.into_iter().cycle());
        rows.iter_mut().zip(names).for_each(|(row, name)| row.push(name.to_owned()));
    });
    assert!(forgery.faults().contains(&Fault::Header));
}

#[test]
fn a_restored_name_is_found_even_if_its_span_is_struck_from_the_decisions() {
    let case = limited();
    let mut forgery = case.forge();
    let note = forgery.column(RESULTS, "clinical_note");
    forgery.edit_rows(RESULTS, |rows| {
        let row = rows.iter_mut().find(|row| row.contains(&value_of(9))).unwrap();
        row[note] = format!("Seen {} today and the wound has healed well", NAMES[3]);
    });
    assert!(!forgery.faults().is_empty());

    forgery.decisions(RESULTS, 9).clear();
    assert_eq!(forgery.faults(), BTreeSet::from([Fault::Identifier]));
}

#[test]
fn a_span_cannot_stand_for_a_text_of_the_hospitals_choice() {
    let case = limited();
    let mut forgery = case.forge();
    let [Decision::CleanedCell { passes, .. }] = &mut forgery.decisions(RESULTS, 9)[..] else {
        panic!("the note has no spans");
    };
    let stand_in = &mut passes[0].spans[0].stand_in;
    let tag = std::mem::replace(stand_in, "my neighbour".to_owned());
    forgery.edit_rows(RESULTS, |rows| {
        let row = rows.iter_mut().find(|row| row.contains(&value_of(9))).unwrap();
        row.iter_mut().for_each(|cell| *cell = cell.replace(&tag, "my neighbour"));
    });
    assert!(forgery.faults().contains(&Fault::Span));
}

#[test]
fn a_label_of_another_class_is_found() {
    let case = cohort();
    let forgery = case.forge();
    let born = forgery.column(PATIENTS, "birth_date");
    forgery.edit_rows(PATIENTS, |rows| {
        let latest = rows[1..].iter().map(|row| row[born].clone()).max().unwrap();
        rows[1..].iter_mut().min_by_key(|row| row[born].clone()).unwrap()[born] = latest;
    });
    assert!(forgery.faults().contains(&Fault::Label));
}

#[test]
fn an_age_below_all_ages_of_its_patient_is_found() {
    let mut table = "patient_id,sex,age\n".to_owned();
    for at in 0..SIZE {
        writeln!(table, "P73{at:03},{},{}", ["F", "M"][at as usize % 2], 30 + at * 7 % 50).unwrap();
    }
    let case = Case::new(plan("research-cohort"), &[(PATIENTS, table)]);
    let forgery = case.forge();
    forgery.edit_rows(PATIENTS, |rows| {
        let youngest = rows[1..].iter().map(|row| row[2].clone()).min().unwrap();
        rows[1..].iter_mut().max_by_key(|row| row[2].clone()).unwrap()[2] = youngest;
    });
    assert!(forgery.faults().contains(&Fault::Label));
}

#[test]
fn a_band_that_lacks_its_values_is_found() {
    let case = cohort();
    let mut forgery = case.forge();
    let mut variables = forgery.run.bands.iter_mut();
    let births = variables.find(|variable| variable.name == "birth_date").unwrap();
    births.bands.iter_mut().for_each(|band| band.high.clone_from(&band.low));
    assert!(forgery.faults().contains(&Fault::Label));

    forgery.run.bands.clear();
    assert!(forgery.faults().contains(&Fault::Label));
}

#[test]
fn true_labels_whose_class_is_too_small_are_found() {
    let case = cohort();
    let forgery = case.forge();
    // Each label still covers its value, but one patient now differs from all others.
    let sex = forgery.column(PATIENTS, "sex");
    forgery.edit_rows(PATIENTS, |rows| rows[5][sex] = "*".to_owned());
    assert!(forgery.faults().contains(&Fault::Class));
}

#[test]
fn no_decision_lets_a_date_stay_unshifted() {
    let case = cohort();
    let mut forgery = case.forge();
    let date = forgery.column(RESULTS, "result_date");
    forgery.edit_rows(RESULTS, |rows| {
        let row = rows.iter_mut().find(|row| row.contains(&value_of(0))).unwrap();
        row[date] = "2024-01-01".to_owned();
    });
    assert!(!forgery.faults().is_empty());

    let place = "result_date".to_owned();
    forgery.files.get_mut(RESULTS).unwrap().whole.recoded.push(place.clone());
    assert!(!forgery.faults().is_empty());
    forgery.decisions(RESULTS, 0).push(Decision::SharedDay { place });
    assert!(forgery.faults().contains(&Fault::Decision));
}

/// Each patient has a stay, and a visit long after it. The last `outpatients` stay no night.
fn recoded_stays(count: i32, outpatients: i32) -> Case {
    let date = |days: i32| Date::from_day_number(day_number("2019-01-01") + days).unwrap().to_iso();
    let mut visits = "patient_id,sex,admission_date,discharge_date\n".to_owned();
    let mut results = "patient_id,result_date,result_value\n".to_owned();
    for at in 0..count {
        let start = 400 + at * 7 % 700;
        let days = if at < count - outpatients { 1 + at * 13 % 170 } else { 0 };
        let sex = ["F", "M"][at as usize % 2];
        writeln!(visits, "P73{at:04},{sex},{},{}", date(start), date(start + days)).unwrap();
        writeln!(results, "P73{at:04},{},{}", date(start + 200), value_of(at as u64)).unwrap();
    }
    Case::new(plan("gbt-37964-controlled"), &[("visits.csv", visits), (RESULTS, results)])
}

fn day_number(date: &str) -> i32 {
    Date::parse(date).unwrap().date.day_number()
}

#[test]
fn a_date_moves_no_further_than_the_stays_of_its_patient_have_changed() {
    let case = recoded_stays(200, 40);
    assert!(case.forge().proof().stated > 0, "no date has moved");

    let date = case.forge().column(RESULTS, "result_date");
    let later = |cell: &str| Date::from_day_number(day_number(cell) + 3).unwrap().to_iso();
    let edits: [&dyn Fn(&str) -> String; 2] = [&later, &|_| "Castellano".to_owned()];
    for edit in edits {
        let forgery = case.forge();
        forgery.edit_rows(RESULTS, |rows| {
            let mut dated = rows.iter_mut().filter(|row| !row[date].is_empty());
            let row = dated.find(|row| (160..200).any(|at| row.contains(&value_of(at)))).unwrap();
            row[date] = edit(&row[date]);
        });
        assert_eq!(forgery.faults(), BTreeSet::from([Fault::Label]));
    }
}

#[test]
fn no_reason_excuses_the_withholding_of_an_unwelcome_result() {
    use Withheld::*;

    for case in [limited(), cohort()] {
        let reasons =
            [Empty, Withdrawn, Unlisted, Rule, Followed, Waiting, Suppressed, Omitted, Unusable];
        for reason in reasons {
            let mut forgery = case.forge();
            forgery.remove_result(17);
            *forgery.decisions(RESULTS, 17) = vec![Decision::Withheld(reason)];
            assert!(forgery.faults().contains(&Fault::Reason), "{reason:?}");
        }
    }
}

#[test]
fn an_omitted_diagnosis_does_not_take_its_visit_along() {
    let mut visits = "patient_id,visit_id,sex,admission_date\n".to_owned();
    let mut diagnoses = "patient_id,visit_id,diagnosis_code\n".to_owned();
    for at in 0..SIZE {
        let ids = format!("P73{at:03},V91{at:03}");
        writeln!(visits, "{ids},{},2024-03-{:02}", ["F", "M"][at as usize % 2], 1 + at % 28)
            .unwrap();
        writeln!(diagnoses, "{ids},I10\n{ids},E11.9").unwrap();
    }
    let files = [("visits.csv", visits), ("diagnoses.csv", diagnoses)];
    let case = Case::new(plan("gbt-37964-controlled"), &files);

    let mut forgery = case.forge();
    *forgery.decisions("diagnoses.csv", 35) = vec![Decision::Withheld(Withheld::Omitted)];
    assert!(!forgery.faults().contains(&Fault::Reason));
    *forgery.decisions("visits.csv", 17) = vec![Decision::Withheld(Withheld::Followed)];
    assert!(forgery.faults().contains(&Fault::Reason));
}

#[test]
fn no_patient_waits_unless_the_study_allows_it() {
    let case = cohort();
    let mut forgery = case.forge();
    let pseudonym = forgery.remove_result(17);
    forgery.edit_rows(PATIENTS, |rows| rows.retain(|row| row[0] != pseudonym));
    for file in [PATIENTS, RESULTS] {
        *forgery.decisions(file, 17) = vec![Decision::Withheld(Withheld::Waiting)];
    }
    assert!(forgery.faults().contains(&Fault::Budget));
}

#[test]
fn an_emptied_value_needs_a_decision_and_is_counted_as_lost() {
    use medveil_decisions::Emptied::*;

    let case = limited();
    for reason in [Action, Screened, Recoded, Contributions, Repeated] {
        let mut forgery = case.forge();
        forgery.edit(RESULTS, |text| text.replace(&value_of(17), ""));
        assert_eq!(forgery.faults(), BTreeSet::from([Fault::Missing]));

        // Emptying is stricter than the plan, but the receipt must then count the loss.
        let place = "result_value".to_owned();
        forgery.decisions(RESULTS, 17).push(Decision::Emptied { place, reason });
        let proof = forgery.proof();
        let medveil_checker::Recount::Columns(columns) = &proof.recounts[RESULTS] else {
            panic!("a table is counted by its columns");
        };
        assert_eq!(columns[3].to_counts(0).removed, 1);
    }
}
