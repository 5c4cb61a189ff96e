//! Observes what limits recoded births: the first day of each patient, and pooled births.

use std::collections::BTreeMap;

use medveil_deid_core::code::calendar::{Date, year_of};
use medveil_recoding::observe::Observations;
use medveil_recoding::scale::POOLED;

use super::dates::earliest_days;
use crate::bind::Binding;
use crate::block::ColumnBlock;
use crate::fingerprints::people;
use crate::transformed::TransformedBlock;

/// Marks a birth that a rule has pooled and written like any other, `excess` years below its bound.
pub(super) fn with_bound(raw: &str, released: &str, excess: i32) -> Option<String> {
    let (year, rest) = released.split_at_checked(4).filter(|(year, _)| !raw.contains(year))?;
    let year: i32 = year.parse().ok()?;
    let born =
        Date::parse(raw.trim()).map(|own| own.date.year()).or_else(|| Some(year_of(raw)?.0))?;
    (born != year && born <= year + excess).then(|| format!("{POOLED}{}{rest}", year + excess))
}

/// Observes only the first day of each patient in these columns of a block.
pub(super) fn add_first_days(
    part: &mut Observations,
    columns: &[usize],
    binding: &Binding,
    rows: &ColumnBlock,
    done: &TransformedBlock,
) {
    if columns.is_empty() {
        return;
    }
    let (patients, mut firsts) = (people(binding, rows), BTreeMap::new());
    for &at in columns {
        part.headers[at].only_limits_births = true;
    }
    for (run, day) in earliest_days((binding, rows, done), columns) {
        firsts
            .entry(patients[run.start])
            .and_modify(|first| *first = day.min(*first))
            .or_insert(day);
    }
    part.released = vec![true; firsts.len()];
    (part.patients, part.dates.firsts) = firsts.into_iter().unzip();
}
