//! The released dates of events, which limit recoded births and move with recoded stays.

use std::ops::Range;

use medveil_deid_core::action::Change;
use medveil_deid_core::code::calendar::{Date, Order};
use medveil_deid_core::hierarchy::days_in;
use medveil_deid_core::kind::Kind;

use super::runs::runs;
use crate::bind::Binding;
use crate::block::ColumnBlock;
use crate::transformed::TransformedBlock;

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
