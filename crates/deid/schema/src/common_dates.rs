//! Finds the dates that so many patients share that a recipient can know them: the day of the
//! extract, the end of follow-up, a round of a survey, a local placeholder. Shifted, each reveals
//! its patient's offset.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_identifiers::code::calendar::Date;
use medveil_identifiers::kind::Kind;

use crate::dates::is_placeholder;
use crate::model::Column;
use crate::sample::Map;
use crate::value_type::ValueType;

/// A day with fewer patients is never common.
const FEWEST_PATIENTS: u64 = 5;

/// If a shifted date can come from no more days than this, a recipient can guess its offset.
const MOST_CANDIDATES: usize = 10;

/// So many days within two weeks are a short period, and no rounds. A recipient who knows the
/// period knows its dates that well without the release.
const FEWEST_OF_PERIOD: usize = 5;

/// The days of one column, with roughly how many patients have each.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct DayCounts {
    /// By day number.
    days: Map<i32, Patients>,
}

#[derive(Default, BorshSerialize, BorshDeserialize)]
struct Patients {
    /// One bit for each of 64 classes of patients: a lower bound on their number.
    classes: u64,
    first: u64,
    last: u64,
    /// The number of changes of patient: an upper bound.
    changes: u64,
}

impl DayCounts {
    pub(crate) fn add(&mut self, day: Date, patient: u64) {
        if !is_placeholder(day) {
            let new = || Patients { first: patient, ..Patients::default() };
            let patients = self.days.entry(day.day_number()).or_insert_with(new);
            patients.classes |= 1 << (patient % 64);
            patients.changes +=
                u64::from(std::mem::replace(&mut patients.last, patient) != patient);
        }
    }

    pub(crate) fn absorb(&mut self, later: DayCounts) {
        for (day, more) in later.days {
            let extend = |own: &mut Patients| {
                own.classes |= more.classes;
                own.changes += more.changes.saturating_sub(u64::from(own.last == more.first));
                own.last = more.last;
            };
            self.days.entry(day).and_modify(extend).or_insert(more);
        }
    }

    pub(crate) fn days(&self) -> usize {
        self.days.len()
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = Date> {
        self.days.keys().filter_map(|day| Date::from_day_number(*day))
    }

    /// The number of patients of each day.
    pub(crate) fn patients(&self) -> BTreeMap<i32, u64> {
        self.days.iter().map(|(day, patients)| (*day, patients.count())).collect()
    }

    /// The days that stand out from the others. Given the longest shift, also the rounds.
    pub(crate) fn common(&self, longest_shift: Option<i32>) -> Vec<Date> {
        let days = self.patients();
        let mut counts: Vec<u64> = days.values().copied().collect();
        counts.sort_unstable();
        let total: u64 = counts.iter().sum();
        let typical = counts.get(counts.len().saturating_sub(2) * 3 / 4).copied().unwrap_or(0);
        let stands_out =
            |count: u64| count * 2 > total || count * 50 >= total && count >= 10 * typical;
        let is_common = |(day, count): &(&i32, &u64)| {
            let is_round = || longest_shift.is_some_and(|shift| is_round(&days, **day, shift));
            **count >= FEWEST_PATIENTS && (stands_out(**count) || is_round())
        };
        days.iter().filter(is_common).filter_map(|(day, _)| Date::from_day_number(*day)).collect()
    }
}

impl Patients {
    fn count(&self) -> u64 {
        match u64::from(self.classes.count_ones()) {
            few @ ..32 => self.changes.min(few + few / 4),
            _ => self.changes,
        }
    }
}

/// Whether a day is one of only a few from which a shifted date can come, like a round of a survey.
/// `days` has the number of patients of each day.
fn is_round(days: &BTreeMap<i32, u64>, day: i32, longest_shift: i32) -> bool {
    let (own, around) = (days[&day], days.range(day - longest_shift..=day + longest_shift));
    let candidates = around.filter(|(_, count)| **count * 10 >= own).map(|(day, _)| *day);
    let candidates: Vec<i32> = candidates.take(MOST_CANDIDATES + 1).collect();
    let is_period = |days: &[i32]| days[days.len() - 1] - days[0] <= 14;
    candidates.len() <= MOST_CANDIDATES && !candidates.windows(FEWEST_OF_PERIOD).any(is_period)
}

/// Whether rounds count in a column. Months move by whole months, so they tell no exact offset.
pub(crate) fn may_have_rounds(column: &Column) -> bool {
    has_days(column) && column.value_type != ValueType::Month
}

/// Whether any of a column's days is common. Each comes with a number for its patient, from 1.
pub fn has_common_days(
    column: &Column,
    days: impl Iterator<Item = (Date, u64)>,
    longest_shift: Option<i32>,
) -> bool {
    let mut counts = DayCounts::default();
    days.for_each(|(day, patient)| counts.add(day, patient));
    has_days(column) && !counts.common(longest_shift.filter(|_| may_have_rounds(column))).is_empty()
}

/// Whether a column has the days of events.
pub fn has_days(column: &Column) -> bool {
    column.kind == Some(Kind::EventDate)
        && !column.export_stamp
        && matches!(
            column.value_type,
            ValueType::Date
                | ValueType::ShortDate
                | ValueType::DecimalYear
                | ValueType::Month
                | ValueType::DayNumber
                | ValueType::UnixTime
        )
}

#[cfg(test)]
mod tests {
    use super::*;

    const YEAR: Option<i32> = Some(365);

    /// The number of common days, if each of these days has so many patients.
    fn common(days: impl IntoIterator<Item = i32>, patients: u64, shift: Option<i32>) -> usize {
        let mut counts = DayCounts::default();
        for day in days.into_iter().map(|day| Date::from_day_number(18_336 + day).unwrap()) {
            (1..=patients).for_each(|patient| counts.add(day, patient));
        }
        counts.common(shift).len()
    }

    #[test]
    fn the_rounds_of_a_survey_are_common_days() {
        let quarters = || (0..24).map(|round| round * 91);
        assert_eq!(common(quarters(), 5, YEAR), 24);
        assert_eq!(common([0, 1, 2, 14, 15], 20, YEAR), 5);
        assert_eq!(common(quarters(), 4, YEAR), 0);
        assert_eq!(common(quarters(), 20, None), 0);
    }

    #[test]
    fn a_working_week_and_regular_visits_are_no_rounds() {
        for (step, days) in [(1, 5), (1, 11), (7, 26), (30, 36)] {
            assert_eq!(common((0..days).map(|day| day * step), 20, YEAR), 0, "{step}");
        }
        assert_eq!(common([0, 1, 2, 3, 4, 25], 8, YEAR), 0);
        assert_eq!(common([0, 3, 7, 10, 14, 17, 21, 24], 8, YEAR), 0);
    }

    #[test]
    fn monthly_visits_are_rounds_if_the_shift_is_short() {
        assert_eq!(common((0..36).map(|month| month * 30), 20, Some(50)), 36);
    }
}
