//! The released dates of events, which limit recoded births and move with recoded stays.

use std::ops::Range;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::action::Change;
use medveil_deid_core::code::calendar::{Date, Order};
use medveil_deid_core::hierarchy::days_in;
use medveil_deid_core::kind::Kind;

use super::runs::runs;
use crate::bind::Binding;
use crate::block::ColumnBlock;
use crate::transformed::TransformedBlock;

/// The released days of a table's records.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub(super) struct RecordDays {
    /// The earliest day of each record, if the table limits births or ages.
    pub(super) firsts: Vec<i32>,
    /// The shifted day of admission of each record, in a table of stays.
    pub(super) admissions: Vec<Option<i32>>,
}

pub(super) const NO_DAY: i32 = i32::MIN;

/// The columns of shifted dates of events.
pub(super) fn columns(binding: &Binding) -> impl Iterator<Item = usize> {
    (0..binding.columns.len()).filter(|at| {
        let column = &binding.columns[*at];
        column.finding.kind == Some(Kind::EventDate) && column.change() == Change::Shifted
    })
}

/// The columns of released dates of events, whether they are shifted or true.
pub(super) fn released(binding: &Binding) -> impl Iterator<Item = usize> {
    (0..binding.columns.len()).filter(|at| {
        let column = &binding.columns[*at];
        column.finding.kind == Some(Kind::EventDate)
            && column.released()
            && column.change() != Change::Removed
    })
}

/// The first day of a date or period.
fn first_day(text: &str, order: Option<Order>) -> Option<i32> {
    match Date::parse_as(text.trim(), Order::Undeclared) {
        Some(parsed) => Some(parsed.date.day_number()),
        None => days_in(text, order).map(|((first, _), _)| first),
    }
}

/// The earliest released day in these columns, for each run of released records that has one.
pub(super) fn earliest_days(
    (binding, rows, done): (&Binding, &ColumnBlock, &TransformedBlock),
    columns: &[usize],
) -> Vec<(Range<usize>, i32)> {
    let runs = runs((binding, rows, done), columns, |row| done.is_somebody(row));
    let dated = runs.into_iter().filter_map(|run| {
        let days = columns.iter().filter_map(|at| {
            first_day(
                done.released(binding, rows, run.start, *at),
                binding.date_orders.get(*at).copied(),
            )
        });
        days.min().map(|day| (run, day))
    });
    dated.collect()
}

impl RecordDays {
    pub(super) fn push_admission(&mut self, day: Option<i32>) {
        self.admissions.push(day);
        self.firsts.push(day.unwrap_or(NO_DAY));
    }

    /// The earliest shifted day that was observed in a record.
    pub(super) fn earliest(&self, row: usize) -> Option<i32> {
        self.firsts.get(row).copied().filter(|day| *day != NO_DAY)
    }
}
