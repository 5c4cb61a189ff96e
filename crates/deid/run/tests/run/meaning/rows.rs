//! What one row is.

use medveil_deid_core::plan::Knowledge;
use medveil_run::RunOutcome;
use medveil_schema::meaning::RowUnit;

use super::{SAFE_HARBOR, age, day, draw, id, sex};
use crate::study_record::{Hospital, Input, warnings};

/// A stay for each patient and year. The rows of one year fill more than a block.
fn stays(name: &'static str, rows: impl Iterator<Item = (u32, u32)>) -> Input {
    let padding = " ".repeat(4000);
    let rows = rows.map(|(at, year)| {
        let code = ["I10", "E11.9", "J44.1"][draw(at, 5 + year, 3) as usize];
        let admission = day(366 * year + draw(at, 2 + year, 300));
        format!("{},{},{},{admission},{code},{padding}\n", id(at), sex(at), age(at) / 2)
    });
    (
        name,
        format!("patient_id,sex,age,admit_date,diagnosis_code,remark\n{}", String::from_iter(rows)),
    )
}

fn year(year: u32) -> impl Iterator<Item = (u32, u32)> {
    (0..300).map(move |at| (at, year))
}

fn row(outcome: &RunOutcome) -> Option<RowUnit> {
    outcome.released.receipt.schema().unwrap().tables()[0].row
}

#[test]
fn the_order_of_rows_changes_neither_what_a_row_is_nor_the_risk() {
    let by_patient = stays("stays.csv", (0..600).map(|row| (row / 2, row % 2)));
    let by_date = stays("stays.csv", year(0).chain(year(1)));
    let [first, second] = [by_patient, by_date].map(|file| {
        let outcome = Hospital::new().draft("a", &[file], SAFE_HARBOR);
        assert_eq!(row(&outcome), Some(RowUnit::Visit));
        outcome.measurement.grade(Knowledge::OneVisit).unwrap().guess
    });
    assert!((first - second).abs() < 1e-9, "{first} and {second}");
}

#[test]
fn a_patient_who_recurs_in_another_file_of_the_table_has_visits() {
    let files = [stays("early.csv", year(0)), stays("late.csv", year(1))];
    assert_eq!(row(&Hospital::new().draft("a", &files, SAFE_HARBOR)), Some(RowUnit::Visit));
    assert_eq!(row(&Hospital::new().draft("a", &files[..1], SAFE_HARBOR)), Some(RowUnit::Patient));
}

#[test]
fn an_export_that_refutes_the_confirmed_row_is_named_and_measured_as_it_is() {
    let files = [stays("stays.csv", year(0).chain([(0, 1)]))];
    let entry = "patient = 'patient_id'\nrow = 'patient'\nconfirmed-by = 'Lin'";
    let outcome = Hospital::new().describe_and_release("a", &files, SAFE_HARBOR, entry).unwrap();
    assert_eq!(row(&outcome), Some(RowUnit::Visit));
    assert!(warnings(&outcome.released, "row-unit").contains("stays.csv"));
}
