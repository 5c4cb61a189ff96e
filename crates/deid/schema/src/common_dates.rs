//! Finds the dates that so many patients share that a recipient can know them: the day of the
//! extract, the end of follow-up, a local placeholder. Shifted, each reveals its patient's offset.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_identifiers::code::calendar::Date;

use crate::dates::is_placeholder;
use crate::sample::Map;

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

    /// The days with at least five patients, and ten times as many as a typical other day.
    pub(crate) fn common(&self) -> Vec<Date> {
        let count = |patients: &Patients| match u64::from(patients.classes.count_ones()) {
            few @ ..32 => patients.changes.min(few + few / 4),
            _ => patients.changes,
        };
        let mut counts: Vec<u64> = self.days.values().map(count).collect();
        counts.sort_unstable();
        let total: u64 = counts.iter().sum();
        let typical = counts.get(counts.len().saturating_sub(2) * 3 / 4).copied().unwrap_or(0);
        let is_common = |count: u64| {
            count >= 5 && (count * 2 > total || count * 50 >= total && count >= 10 * typical)
        };
        let days = self.days.iter().filter(|(_, patients)| is_common(count(patients)));
        days.filter_map(|(day, _)| Date::from_day_number(*day)).collect()
    }
}
