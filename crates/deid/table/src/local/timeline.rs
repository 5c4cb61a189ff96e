//! Moves a patient's other dates with the stays whose length was recoded.
//!
//! Dates within such a stay are scaled to its new length, and later ones move by the difference. So
//! events keep their order, the days between stays remain exact, and no result shows the true day
//! of discharge.

use std::borrow::Cow;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::code::calendar::{Date, Local, Order};
use medveil_schema::ValueType;
use medveil_schema::dates::{day_of, decimal_year, is_placeholder, ticks_per_day};

use super::runs::runs;
use super::stay::StayColumns;
use super::{dates, labels};
use crate::bind::Binding;
use crate::block::ColumnBlock;
use crate::fingerprints::{patient_key, people};
use crate::transformed::TransformedBlock;

/// A date that would move by more days is removed. An audit of one record relies on this bound.
pub(super) const MOST_DRIFT: i32 = 365;

/// The changed stays of all patients, sorted. Those of one patient do not overlap.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub struct Timelines(Vec<RecodedStay>);

#[derive(Clone, Copy, BorshSerialize, BorshDeserialize)]
pub(super) struct RecodedStay {
    pub(super) patient: u64,
    /// The shifted day of admission.
    pub(super) start: i32,
    pub(super) days: i32,
    /// 0 if the length is hidden.
    pub(super) new_days: i32,
}

impl Timelines {
    /// `stays` are all stays, changed or not. One that begins during another moves with that.
    pub(super) fn new(mut stays: Vec<RecodedStay>) -> Timelines {
        stays.retain(|stay| stay.days > 0);
        stays.sort_unstable_by_key(|stay| (stay.patient, stay.start, -stay.days, stay.new_days));
        stays.dedup_by(|later, first| {
            later.patient == first.patient && later.start < first.start + first.days
        });
        stays.retain(|stay| stay.days != stay.new_days);
        Timelines(stays)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The days by which a patient's day moves; `None` if that is so far that the date must go.
    pub fn drift(&self, patient: u64, day: i32) -> Option<i32> {
        Some(drift(self.of_patient(patient_key(patient)), day)).filter(|it| it.abs() <= MOST_DRIFT)
    }

    fn of_patient(&self, patient: u64) -> &[RecodedStay] {
        let from = self.0.partition_point(|stay| stay.patient < patient);
        let count = self.0[from..].iter().take_while(|stay| stay.patient == patient).count();
        &self.0[from..from + count]
    }

    /// Moves the shifted dates of a block. `echoes` are the columns that repeat a discharge.
    pub(super) fn apply(
        &self,
        binding: &Binding,
        rows: &ColumnBlock,
        done: &mut TransformedBlock,
        echoes: &[usize],
    ) {
        let patients = if self.is_empty() { Vec::new() } else { people(binding, rows) };
        if patients.is_empty() {
            return;
        }
        let columns = Vec::from_iter(dates::columns(binding));
        let all = runs((binding, rows, done), &columns, |row| !done.skipped[row]);
        let mut own = Vec::new();
        for runs in all.chunk_by(|a, b| patients[a.start] == patients[b.start]) {
            let stays = self.of_patient(patient_key(patients[runs[0].start]));
            own.extend(runs.iter().filter(|_| !stays.is_empty()).map(|run| (run, stays)));
        }

        let stay = StayColumns::find(binding);
        let mut changes = Vec::new();
        for at in columns.into_iter().filter(|_| !own.is_empty()) {
            // A discharge already has its new distance from the admission.
            let is_discharge =
                |stay: &&StayColumns| stay.columns().any(|end| end == at) || echoes.contains(&at);
            let anchor = stay.as_ref().filter(is_discharge).map_or(at, StayColumns::start);
            let texts = |row: usize| [anchor, at].map(|at| done.released(binding, rows, row, at));
            let new_text = |[anchor_text, text]: [&str; 2], stays| {
                let day = read(binding, anchor, anchor_text).or_else(|| read(binding, at, text))?;
                match drift(stays, day) {
                    0 => None,
                    days if days.abs() > MOST_DRIFT => Some(labels::filler(binding, at).to_owned()),
                    days => moved(binding, at, text, days),
                }
            };
            let runs = own.iter().filter_map(|&(run, stays)| {
                Some((run.clone(), new_text(texts(run.start), stays)?))
            });
            changes.push((at, runs.collect::<Vec<_>>()));
        }
        for (at, runs) in changes {
            let cells = runs
                .iter()
                .flat_map(|(run, text)| run.clone().map(move |row| (row, Cow::from(text))));
            done.overwrite(rows, at, cells);
        }
    }
}

/// The days by which a day moves.
fn drift(stays: &[RecodedStay], day: i32) -> i32 {
    let change = |stay: &RecodedStay| {
        let within = i64::from((day - stay.start).clamp(0, stay.days));
        let (days, new_days) = (i64::from(stay.days), i64::from(stay.new_days));
        ((2 * within * new_days + days) / (2 * days) - within) as i32
    };
    stays.iter().map(change).sum()
}

fn form(binding: &Binding, at: usize) -> (ValueType, Order) {
    let value_type = binding.model.as_ref().map(|model| model.table.columns[at].value_type);
    (value_type.unwrap_or_default(), binding.date_orders.get(at).copied().unwrap_or_default())
}

/// The latest year that two digits mean.
const NEWEST: i32 = 2049;

fn read(binding: &Binding, at: usize, text: &str) -> Option<i32> {
    let date = match form(binding, at) {
        (ValueType::Month | ValueType::Year, _) => None,
        (ValueType::DecimalYear, _) => day_of(ValueType::DecimalYear, text),
        (form @ (ValueType::UnixTime | ValueType::DayNumber | ValueType::ShortDate), _) => {
            day_of(form, text)
        }
        (_, order) => Date::parse_as(text, order)
            .map(|parsed| parsed.date)
            .or_else(|| Some(Date::parse(Local::read(text, order, NEWEST)?.plain())?.date)),
    };
    date.filter(|date| !is_placeholder(*date)).map(Date::day_number)
}

/// The cell for a date so many days later, in the same spelling.
fn moved(binding: &Binding, at: usize, text: &str, days: i32) -> Option<String> {
    let day = read(binding, at, text)?;
    let mut new = String::new();
    match form(binding, at) {
        (ValueType::DecimalYear, _) => return Date::from_day_number(day + days).map(decimal_year),
        (ValueType::ShortDate, _) => {
            return Some(Date::from_day_number(day + days)?.to_iso()[2..].replace('-', ""));
        }
        (form @ (ValueType::UnixTime | ValueType::DayNumber), _) => {
            let (whole, fraction) = text.split_at(text.find('.').unwrap_or(text.len()));
            let whole: i64 = whole.parse().ok()?;
            let per_day = if form == ValueType::UnixTime { ticks_per_day(whole) } else { 1 };
            return Some(format!("{}{fraction}", whole + i64::from(days) * per_day));
        }
        (_, order) => match Date::parse_as(text, order) {
            Some(parsed) => parsed.write_shifted(days, &mut new),
            None => {
                let (local, mut plain) = (Local::read(text, order, NEWEST)?, String::new());
                Date::parse(local.plain())?.write_shifted(days, &mut plain)
                    && local.write(&plain, &mut new)
            }
        },
    }
    .then_some(new)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn timeline(stays: &[[i32; 3]]) -> Timelines {
        let stay =
            |&[start, days, new_days]: &[i32; 3]| RecodedStay { patient: 1, start, days, new_days };
        Timelines::new(stays.iter().map(stay).collect())
    }

    #[test]
    fn days_keep_their_order_and_the_waits_between_stays() {
        let all = timeline(&[[10, 20, 5], [12, 2, 9], [35, 2, 6], [50, 4, 0]]);
        let moved = |day: i32| day + drift(all.of_patient(1), day);
        assert_eq!(
            [5, 10, 20, 30, 35, 37, 50, 54, 60].map(moved),
            [5, 10, 13, 15, 20, 26, 39, 39, 45]
        );
        assert!((0..70).all(|day| moved(day) <= moved(day + 1)));
    }
}
