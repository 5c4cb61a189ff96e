//! Keeps the birth date of a class from falling after a member's visit or death.
//!
//! Only released dates count, so the limit reveals nothing more about an event.

use foldhash::HashMap;
use medveil_deid_core::code::calendar::Date;

use super::cohort::{Cohort, patient_key};
use super::observe::Observations;
use super::scale::{LabelForm, ValueScale};

/// The first released days of a patient.
#[derive(Clone, Copy, Default)]
pub(super) struct FirstDays {
    /// In the tables of patients, visits and deaths. It decides the stage of life.
    pub(super) visit: Option<i32>,
    /// In any table. No birth may follow it.
    pub(super) event: Option<i32>,
}

/// The first day of each patient in the tables that are observed for nothing else.
pub(super) struct OtherDays(HashMap<u64, i32>);

impl OtherDays {
    /// Takes those tables out of `tables`.
    pub(super) fn take(tables: &mut Vec<Observations>) -> OtherDays {
        let mut days = HashMap::default();
        for table in
            tables.extract_if(.., |table| table.headers.iter().any(|own| own.only_limits_births))
        {
            for (patient, day) in table.patients.iter().zip(table.dates.firsts) {
                days.entry(patient_key(*patient))
                    .and_modify(|first| *first = day.min(*first))
                    .or_insert(day);
            }
        }
        OtherDays(days)
    }

    /// By patient, with the [`first_days`] of the other tables.
    pub(super) fn with_visits(&self, visits: &[Option<i32>], cohort: &Cohort) -> Vec<FirstDays> {
        visits
            .iter()
            .zip(&cohort.keys)
            .map(|(visit, key)| FirstDays {
                visit: *visit,
                event: visit.iter().chain(self.0.get(key)).min().copied(),
            })
            .collect()
    }
}

/// The earliest shifted day of each patient in the tables of births and deaths.
pub(super) fn first_days(tables: &[Observations], cohort: &Cohort) -> Vec<Option<i32>> {
    let mut days = vec![None; cohort.persons.len()];
    for (at, table) in tables.iter().enumerate().filter(|(_, table)| is_vital(table)) {
        for row in table.rows() {
            let first = &mut days[cohort.patient(at, row)];
            *first = table.dates.earliest(row).into_iter().chain(*first).min();
        }
    }
    days
}

/// Whether a table has dates beside a birth date, or dates of death.
fn is_vital(table: &Observations) -> bool {
    !table.dates.firsts.is_empty()
        || table.headers.iter().any(|header| header.is_date && header.is_death)
}

/// The latest label, as a position on `scale`, for a birth at `node` and an event on `day`. A
/// shift can move that up to a year before the birth.
pub(super) fn latest(scale: &ValueScale, node: u32, day: i32) -> Option<f64> {
    let birth = scale.domain.number(node)?;
    let (limit, year) = match scale.form {
        LabelForm::Number(_) => (Date::from_day_number(day)?.year(), 1.0),
        LabelForm::Date(_) => (day, 366.0),
        LabelForm::Band | LabelForm::Category(_) => return None,
    };
    let is_upper_bound = scale.text(node).starts_with('<');
    // An event long before the birth is a placeholder or an error.
    let earliest = birth - year;
    Some(f64::from(limit)).filter(|limit| *limit >= earliest || is_upper_bound)
}
