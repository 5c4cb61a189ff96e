//! Dates that have moved with their patients' recoded stays.
//!
//! How far a date moves depends on all earlier stays of its patient, so one record cannot prove it.
//! But no date moves further than those stays have changed. By chance it may land on its true day,
//! which looks as if it had not been shifted.

use foldhash::HashMap;
use medveil_deid_core::code::calendar::{Local, Order, Precision};
use medveil_treatment::labels::{MOST_DRIFT, NEWEST, stay};

use crate::census::Key;
use crate::labels::Labelled;
use crate::proof::{Fault, Proof, Site};

/// Few patients' stays change by more days than this, and a shift has hundreds of values.
const USUAL_DRIFT: u32 = 30;

/// So chance returns the true dates of far fewer than one patient in so many.
const ONE_MAY_RETURN_IN: usize = 10;

/// The number of patients whom chance may return however few there are, as in an audit's sample.
const MAY_ALWAYS_RETURN: usize = 2;

/// The way from a shifted date to its label.
#[derive(Clone, Copy)]
pub(crate) struct Move {
    /// At least so many.
    days: u32,
    /// Whether it ends on the true date, after an unusual or unknown number of days.
    pub(crate) is_return: bool,
}

/// The moves of each patient's dates, and the stays that can explain them.
#[derive(Default)]
pub(crate) struct Drifts {
    /// The days by which the stays have changed in all.
    changes: HashMap<Key, u32>,
    furthest: HashMap<Key, MovedDate>,
    returns: HashMap<Key, MovedDate>,
}

/// Ordered, so that the same one is reported with any number of threads.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct MovedDate {
    days: u32,
    file: String,
    record: u64,
    place: String,
    is_return: bool,
}

impl Move {
    /// `None` if no stays can move a date like this.
    pub(crate) fn of(order: Order, Labelled { raw, value, label }: Labelled<'_>) -> Option<Move> {
        // A number may count days, seconds or years, which only the dictionary knows.
        let are_numbers = [value, label].iter().all(|text| text.parse::<f64>().is_ok());
        let (days, precision) = match distance(order, value, label) {
            Some(found) if found.1 == Precision::Day || !are_numbers => found,
            _ => return are_numbers.then_some(Move { days: 1, is_return: label == raw }),
        };

        // A month or a year becomes another if its first day moves by one day.
        let slack = match precision {
            Precision::Day => 0,
            Precision::Month => 30,
            Precision::Year => 365,
        };
        let days = days.unsigned_abs().saturating_sub(slack).max(1);
        let is_return = label == raw && days > USUAL_DRIFT;
        (days <= MOST_DRIFT.unsigned_abs()).then_some(Move { days, is_return })
    }
}

impl Drifts {
    /// Notes a stay whose length has changed by so many days; `None` if the release does not tell.
    pub(crate) fn note_stay(&mut self, patient: Key, change: Option<u32>) {
        let total = self.changes.entry(patient).or_default();
        *total = total.saturating_add(change.unwrap_or(u32::MAX));
    }

    pub(crate) fn note_move(&mut self, patient: Key, moved: Move, site: Site<'_>) {
        keep_greatest(&mut self.furthest, patient, moved, site);
        if moved.is_return {
            keep_greatest(&mut self.returns, patient, moved, site);
        }
    }

    pub(crate) fn add(&mut self, other: Drifts) {
        for (patient, days) in other.changes {
            self.note_stay(patient, Some(days));
        }
        for (all, others) in
            [(&mut self.furthest, other.furthest), (&mut self.returns, other.returns)]
        {
            for (patient, date) in others {
                if all.get(&patient).is_none_or(|known| *known < date) {
                    all.insert(patient, date);
                }
            }
        }
    }

    /// `patients` is the number of those who are released.
    pub(crate) fn judge(mut self, has_all_stays: bool, patients: usize, proof: &mut Proof) {
        let change = |patient: &Key| self.changes.get(patient).copied().unwrap_or(0);
        self.furthest.retain(|patient, date| has_all_stays && date.days > change(patient));

        if self.returns.len() > MAY_ALWAYS_RETURN.max(patients / ONE_MAY_RETURN_IN) {
            self.furthest.extend(self.returns);
        }
        for MovedDate { file, record, place, is_return, .. } in self.furthest.into_values() {
            let fault = if is_return { Fault::Revealed } else { Fault::Label };
            proof.contradict(&file, Some(record), Some(&place), fault);
        }
    }
}

/// The days from one date to another, and the precision of the second.
fn distance(order: Order, from: &str, to: &str) -> Option<(i32, Precision)> {
    let read = |from: &str, to: &str| {
        stay::read(Some(order), from, to).map(|(days, date)| (days, date.precision))
    };
    let local = |text| Local::read(text, order, NEWEST);
    read(from, to).or_else(|| read(local(from)?.plain(), local(to)?.plain()))
}

fn keep_greatest(all: &mut HashMap<Key, MovedDate>, patient: Key, moved: Move, site: Site<'_>) {
    let (Move { days, is_return }, Site { file, record, place, .. }) = (moved, site);
    let is_greater = |known: &MovedDate| {
        (days, file, record, place) > (known.days, &known.file, known.record, &known.place)
    };
    if all.get(&patient).is_none_or(is_greater) {
        let (file, place) = (file.to_owned(), place.to_owned());
        all.insert(patient, MovedDate { days, file, record, place, is_return });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn days(value: &str, label: &str) -> Option<u32> {
        Move::of(Order::Undeclared, Labelled { raw: "", value, label }).map(|moved| moved.days)
    }

    #[test]
    fn a_move_has_the_least_days_that_explain_its_label() {
        assert_eq!(days("2024-03-01", "2024-02-20"), Some(10));
        assert_eq!(days("2024-03", "2024-02"), Some(1));
        assert_eq!(days("Tue, 5 March 2024", "Thu, 2 May 2024"), Some(58));
        assert_eq!(days("2024-03-01", "2025-03-02"), None);
        assert_eq!(days("2024-03-01", "Castellano"), None);
    }

    /// The faults if so many of 50 patients have their true dates, 40 days before the shifted ones.
    fn faults_of_returns(patients: Key, change: Option<u32>, has_all_stays: bool) -> u64 {
        let cell = Labelled { raw: "2024-03-01", value: "2024-04-10", label: "2024-03-01" };
        let (mut drifts, mut proof) = (Drifts::default(), Proof::default());
        for patient in 0..patients {
            let site = Site { file: "", record: patient, place: "", kind: None, is_recorded: true };
            drifts.note_stay(patient, change);
            drifts.note_move(patient, Move::of(Order::Undeclared, cell).unwrap(), site);
        }
        drifts.judge(has_all_stays, 50, &mut proof);
        proof.contradicted
    }

    #[test]
    fn stays_may_move_a_few_dates_back_to_their_true_days() {
        assert_eq!(faults_of_returns(1, Some(40), true), 0);
        assert_eq!(faults_of_returns(1, Some(39), true), 1);
        assert_eq!(faults_of_returns(5, Some(0), false), 0);
        assert_eq!(faults_of_returns(6, None, false), 6);
    }
}
