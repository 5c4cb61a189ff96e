//! The date shifts that fit a patient's released history.
//!
//! A shift must keep all of the patient's visits within the period of the extract. And if few
//! visits take place on some weekdays, a shift that moves many visits there is unlikely.

use std::ops::RangeInclusive;

use crate::event::EventDay;
use crate::history::{PatientHistory, Population};

/// The weekdays of at most so many visits are weighed.
const WEIGHED: usize = 12;

/// Weekdays count if their chi-squared statistic is above this, which has a chance of 0.1 %.
const UNEVEN: f64 = 22.5;

/// The probability of each shift of one patient, as a recipient can work it out.
#[derive(Clone, Copy, Default)]
pub(crate) struct PossibleShifts {
    /// The true shift, from which the recipient's known dates follow.
    pub(crate) actual: i32,
    lowest: i32,
    highest: i32,
    /// The probability of a shift within these limits, by its remainder in weeks.
    by_weekday: [f64; 7],
}

impl PossibleShifts {
    /// One entry for each history, if the recipient has worked out every shift.
    pub(crate) fn known(population: &Population<'_>) -> Vec<PossibleShifts> {
        let certain = |actual| PossibleShifts {
            actual,
            lowest: actual,
            highest: actual,
            by_weekday: [1.0; 7],
        };
        population
            .histories
            .iter()
            .map(|own| own.shift().map(certain).unwrap_or_default())
            .collect()
    }

    /// One entry for each history.
    pub(crate) fn of_all(population: &Population<'_>) -> Vec<PossibleShifts> {
        let released_days = |history: &PatientHistory<'_>| {
            let visits = history.events.iter().filter(|event| population.is_visit(event));
            let mut days: Vec<i32> =
                visits.filter_map(|e| e.start.and_then(EventDay::shifted)).collect();
            days.sort_unstable();
            days.dedup();
            days
        };
        let patients: Vec<(Option<i32>, Vec<i32>)> =
            population.histories.iter().map(|own| (own.shift(), released_days(own))).collect();
        let shifts = || patients.iter().filter_map(|(shift, _)| *shift);
        let true_days = || {
            let shifted = patients.iter().filter_map(|(shift, days)| Some(((*shift)?, days)));
            shifted.flat_map(|(shift, days)| days.iter().map(move |day| day - shift))
        };
        let (least, most) = (shifts().min().unwrap_or(0), shifts().max().unwrap_or(0));
        let (first, last) = (true_days().min().unwrap_or(0), true_days().max().unwrap_or(0));
        let (weekdays, keeps_weekday) =
            (weekdays(true_days()), shifts().all(|shift| shift % 7 == 0));
        let own = |(shift, days): &(Option<i32>, Vec<i32>)| {
            let Some(actual) = *shift else { return PossibleShifts::default() };
            let lowest = days.last().map_or(least, |day| least.max(day - last));
            let highest = days.first().map_or(most, |day| most.min(day - first));
            let weight = |remainder: usize| {
                let days = days.iter().take(WEIGHED).map(|day| weekday(day - remainder as i32));
                let is_possible = remainder == 0 || !keeps_weekday;
                days.map(|day| weekdays[day]).product::<f64>() * f64::from(is_possible)
            };
            let weights: [f64; 7] = std::array::from_fn(weight);
            let count = |remainder: i32| {
                (highest - remainder).div_euclid(7) - (lowest - 1 - remainder).div_euclid(7)
            };
            let total: f64 = (0..).zip(weights).map(|(at, w)| f64::from(count(at)) * w).sum();
            PossibleShifts {
                actual,
                lowest,
                highest,
                by_weekday: weights.map(|weight| weight / total),
            }
        };
        patients.iter().map(own).collect()
    }

    /// The days that can have been shifted to a released one.
    #[inline]
    pub(crate) fn true_days(&self, released: i32) -> RangeInclusive<i32> {
        released - self.highest..=released - self.lowest
    }

    /// The probability of the shift from one of the [true days](Self::true_days).
    #[inline]
    pub(crate) fn probability(&self, shift: i32) -> f64 {
        self.by_weekday[weekday(shift)]
    }
}

#[inline]
fn weekday(day: i32) -> usize {
    day.rem_euclid(7) as usize
}

/// How common each weekday is, relative to the mean.
fn weekdays(days: impl Iterator<Item = i32>) -> [f64; 7] {
    let mut counts = [1.0; 7];
    days.for_each(|day| counts[weekday(day)] += 1.0);
    let mean = counts.iter().sum::<f64>() / 7.0;
    let statistic: f64 = counts.iter().map(|count| (count - mean) * (count - mean) / mean).sum();
    counts.map(|count| if statistic > UNEVEN { count / mean } else { 1.0 })
}
