//! What shifted dates add to a recipient's knowledge.
//!
//! A shifted date still shows roughly when a visit took place, so only part of a class fits a known
//! date. Under rules 3 and earlier, classes grow until an estimate for each table stays within the
//! plan's `max-risk`. Where even a single class would not, the table's dates are removed. Later
//! rules use [`tightening`](super::tightening) instead.

use std::ops::Range;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_anonymity::fingerprint::spread;
use medveil_deid_core::action::Change;
use medveil_deid_core::assess::{Known, Search, Sighting, Target};
use medveil_deid_core::code::calendar::{Date, Order};
use medveil_deid_core::hierarchy::days_in;
use medveil_deid_core::kind::Kind;

use super::runs::runs;
use crate::bind::Binding;
use crate::block::ColumnBlock;
use crate::transformed::TransformedBlock;

/// The date by which a recipient looks for a record.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub(super) struct KnownDates {
    /// The largest shift in days.
    pub(super) shift: i32,
    /// The true and the released day of each record.
    pub(super) days: Vec<[i32; 2]>,
    /// The earliest shifted day of each record, in a table with birth dates.
    pub(super) firsts: Vec<i32>,
    /// The shifted day of admission of each record, in a table of stays.
    pub(super) admissions: Vec<Option<i32>>,
}

/// What a required date holds when it is removed.
pub(super) const PLACEHOLDER: &str = "1900-01-01";

pub(super) const NO_DAY: i32 = i32::MIN;

/// The share of `max-risk` that may be found for certain.
const CERTAIN: f64 = 0.1;

/// The report draws another sample of persons, so its figure can be slightly higher.
const MARGIN: f64 = 1.04;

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

/// The column that a recipient knows, and its largest shift.
pub(super) fn known(binding: &Binding) -> Option<(usize, i32)> {
    let mut shifted = binding.known.iter().flat_map(|known| &known.shifted).copied();
    shifted.find(|(at, _)| columns(binding).any(|column| column == *at))
}

/// The first day of a date or period.
pub(super) fn first_day(text: &str, order: Option<Order>) -> Option<i32> {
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

/// The shares of persons who are found, relative to their limits: above 1 is too many.
#[derive(Clone, Copy, Default)]
pub(super) struct RiskExcess {
    pub(super) guess: f64,
    pub(super) certain: f64,
}

impl KnownDates {
    pub(super) fn push_admission(&mut self, day: Option<i32>) {
        self.admissions.push(day);
        self.firsts.push(day.unwrap_or(NO_DAY));
    }

    /// The earliest shifted day that was observed in a record.
    pub(super) fn earliest(&self, row: usize) -> Option<i32> {
        let day = self.firsts.get(row).copied().or_else(|| Some(self.days.get(row)?[1]));
        day.filter(|day| *day != NO_DAY)
    }

    /// Searches the table for persons. `records` has the row, person and class of each record.
    pub(super) fn excess(
        &self,
        records: impl Iterator<Item = (u32, u32, u64)>,
        max_risk: f64,
    ) -> RiskExcess {
        let mut search = Search::new(&Known { values: Vec::new(), shifted: vec![(0, self.shift)] });
        let mut records = records.map(|(row, person, class)| {
            let [known, shown] = self.days[row as usize].map(|day| (day != NO_DAY).then_some(day));
            let (person, look) = (spread(u64::from(person) + 1), spread(class + 1));
            (
                Target { person, rank: spread(row.into()), look: Some(look), known: [known, None] },
                Sighting { look, person, shown: [shown.map(|day| (day, day)), None] },
            )
        });
        loop {
            let (targets, sightings): (Vec<_>, Vec<_>) = records.by_ref().take(1 << 12).unzip();
            if targets.is_empty() {
                break;
            }
            search.absorb(targets, sightings);
        }
        search.finish().map_or(RiskExcess::default(), |found| RiskExcess {
            guess: MARGIN * found.guess / max_risk,
            certain: found.certain / (CERTAIN * max_risk),
        })
    }
}
