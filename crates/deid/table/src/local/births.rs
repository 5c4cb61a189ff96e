//! Keeps the mean birth date of a class from falling after a member's death.
//!
//! Tables of visits set no limit: lifelong records would move every class to its oldest member.
//! Only shifted dates count, so the limit reveals no true date of an event.

use medveil_deid_core::code::calendar::Date;

use super::cohort::Cohort;
use super::observe::Observations;
use super::scale::{Form, Scale};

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
    let is_death = |name: &str| name.to_lowercase().contains("death") || name.contains("死亡");
    !table.dates.firsts.is_empty()
        || table.headers.iter().any(|header| header.is_date && is_death(&header.name))
}

/// The latest label, as a position on `scale`, for a birth at `node` and an event on `day`.
pub(super) fn latest(scale: &Scale, node: u32, day: i32) -> Option<f64> {
    let birth = scale.domain.number(node)?;
    let limit = match scale.form {
        Form::Number(_) => Date::from_day_number(day)?.year(),
        Form::Date(_) => day,
        Form::Band | Form::Category(_) => return None,
    };
    let is_upper_bound = scale.text(node).starts_with('<');
    // An event before the birth is a placeholder or an error, or was shifted there.
    Some(f64::from(limit)).filter(|limit| *limit >= birth || is_upper_bound)
}
