//! Survival over several hospitals: the lives for the curves, and Cox's partial likelihood with
//! Efron's handling of ties.
//!
//! With a common baseline, those at risk at a time are at all hospitals. A step of Newton's method
//! then takes two rounds: [`risks`] for each time of an event, from which the combiner gets two
//! factors a time by [`weigh`], and the [`products`] of the terms with these factors. So a message
//! grows with the number of terms, and not with its square. With a baseline for each hospital, a
//! hospital does all three [alone].

use std::collections::BTreeMap;

use medveil_deid::utility::Lifetime;
use medveil_masks::Bag;
use medveil_masks::fixed::REAL;

use super::call::Guess;
use super::fit::Likelihood;
use super::numbers::IMPOSSIBLE;
use crate::census::Census;
use crate::design::Matrix;
use crate::error::JobError;
use crate::observations::Observations;
use crate::question::{Baseline, Kind, Question};

/// The highest score of a patient. Its exponential, summed over patients, must fit an amount.
const HIGHEST: f64 = 25.0;

/// The most patients, each of whom the combiner holds in memory.
const MOST_PATIENTS: u64 = 20_000_000;

/// Lives that are alike: their time, event and group, and how many they are.
pub(super) type Alike = (f64, bool, u16, u64);

impl Question {
    /// Whether it has a Cox regression in which all hospitals share the baseline hazard. The
    /// combiner of such a job can work out the predictors of single patients.
    pub fn has_common_baseline(&self) -> bool {
        self.kind == Kind::Survival
            && !self.predictors.is_empty()
            && self.baseline != Some(Baseline::Hospital)
    }
}

/// The first bag for the lives of so many patients.
pub(super) fn bag(census: &Census) -> Result<Bag, JobError> {
    match census.patients {
        ..=MOST_PATIENTS => {
            Ok(Bag { keys: census.patients.min(8000) as u32, longest: 11, salt: 0 })
        }
        _ => Err(JobError::TooLarge("survival has more than 20 million patients")),
    }
}

/// A hospital's bag of lives.
pub(super) fn fill(bag: Bag, lives: &[Lifetime]) -> Result<Vec<i128>, JobError> {
    let mut counts = BTreeMap::new();
    for Lifetime { time, event, group } in lives {
        let (time, group) = (time.to_be_bytes(), (*group as u16).to_be_bytes());
        *counts.entry([&time[..], &[u8::from(*event)], &group].concat()).or_default() += 1;
    }
    bag.fill(&counts).ok_or(JobError::Protocol("the call does not belong to the question"))
}

/// The lives of all hospitals, in the order of time.
pub(super) fn read(
    counts: &BTreeMap<Vec<u8>, u64>,
    groups: usize,
    census: &Census,
) -> Result<Vec<Alike>, JobError> {
    let alike = |(key, count): (&Vec<u8>, &u64)| {
        let (time, &[event, high, low]) = key.split_first_chunk()? else { return None };
        let (time, group) = (f64::from_be_bytes(*time), u16::from_be_bytes([high, low]));
        let is_possible =
            time.is_finite() && time.is_sign_positive() && usize::from(group) < groups;
        is_possible.then_some((time, event == 1, group, *count))
    };
    let is_whole = counts.values().sum::<u64>() == census.patients;
    counts.iter().map(alike).collect::<Option<_>>().filter(|_| is_whole).ok_or(IMPOSSIBLE)
}

pub(super) fn lives(all: &[Alike]) -> Vec<Lifetime> {
    let of = |&(time, event, group, count): &Alike| {
        std::iter::repeat_n(Lifetime { time, event, group: group.into() }, count as usize)
    };
    all.iter().flat_map(of).collect()
}

/// The times of events, and the events at each. `all` is in the order of time.
pub(super) fn events(all: &[Alike]) -> (Vec<f64>, Vec<u64>) {
    let events =
        |same: &[Alike]| (same[0].0, same.iter().filter(|of| of.1).map(|of| of.3).sum::<u64>());
    all.chunk_by(|a, b| a.0 == b.0).map(events).filter(|(_, events)| *events > 0).unzip()
}

pub(super) fn length(width: usize, times: usize) -> usize {
    amounts(width, times) * REAL.numbers
}

pub(super) fn amounts(width: usize, times: usize) -> usize {
    2 + width + times * 2 * (width + 1)
}

/// For each patient at risk at some time: the observation, the last such time, whether it is that
/// of the patient's event, and the score.
fn at_risk<'a>(
    data: &'a Observations,
    (matrix, beta): (&Matrix<'_>, &[f64]),
    times: &'a [f64],
) -> Vec<(usize, usize, bool, f64)> {
    let of = |(at, score): (usize, f64)| {
        let last = times.partition_point(|time| *time <= data.times[at]).checked_sub(1)?;
        Some((at, last, data.outcomes[at] == 1.0, score))
    };
    matrix.scores(beta).into_iter().enumerate().filter_map(of).collect()
}

/// The sums of the scores and terms of those with an event. Then, for each time, the sums of
/// weights and weighted terms: of those who leave without an event before the next, and of those
/// with one.
pub(super) fn risks(
    data: &Observations,
    guess: &Guess,
    times: &[f64],
) -> Result<Vec<f64>, JobError> {
    let (matrix, width) = (data.matrix(&guess.design)?, guess.beta.len());
    let mut sums = vec![0.0; amounts(width, times.len())];
    let (all, by_time) = sums.split_at_mut(2 + width);
    for (at, last, is_event, score) in at_risk(data, (&matrix, &guess.beta), times) {
        all[1] += f64::from(u8::from(score > HIGHEST));
        if is_event {
            all[0] += score;
            all[2..].iter_mut().zip(matrix.row(at)).for_each(|(sum, x)| *sum += x);
        }
        let sums = &mut by_time[(2 * last + usize::from(is_event)) * (width + 1)..][..=width];
        let (weight, terms) = (score.min(HIGHEST).exp(), [1.0].into_iter().chain(matrix.row(at)));
        sums.iter_mut().zip(terms).for_each(|(sum, x)| *sum += weight * x);
    }
    Ok(sums)
}

/// The likelihood but for the [`products`], and their factors: the hazard until each time, and the
/// part of it that those with an event at that time are spared.
pub(super) fn weigh(risks: &[f64], events: &[u64], width: usize) -> (Likelihood, Vec<(f64, f64)>) {
    let mut found = Likelihood { value: risks[0], beyond: risks[1], ..Likelihood::zero(width) };
    found.slope.copy_from_slice(&risks[2..2 + width]);
    let (mut at_risk, mut mean) = (vec![0.0; width + 1], vec![0.0; width]);
    let mut factors = vec![(0.0, 0.0); events.len()];
    for ((sums, events), factors) in
        risks[2 + width..].chunks(2 * (width + 1)).zip(events).zip(&mut factors).rev()
    {
        let (left, had) = sums.split_at(width + 1);
        at_risk.iter_mut().zip(left).zip(had).for_each(|((all, left), had)| *all += left + had);
        for before in 0..*events {
            // Those who had their event at the same time are at risk in part.
            let part = before as f64 / *events as f64;
            let weight = at_risk[0] - part * had[0];
            if weight < 1e-15 {
                found.beyond += 1.0;
                continue;
            }
            found.value -= weight.ln();
            *factors = (factors.0 + 1.0 / weight, factors.1 + part / weight);
            let mut information = found.information.iter_mut();
            for (term, slope) in found.slope.iter_mut().enumerate() {
                mean[term] = (at_risk[1 + term] - part * had[1 + term]) / weight;
                *slope -= mean[term];
                let products = mean[..=term].iter().zip(&mut information);
                products.for_each(|(other, cell)| *cell -= mean[term] * other);
            }
        }
    }
    let mut hazard = 0.0;
    for factors in &mut factors {
        hazard += factors.0;
        factors.0 = hazard;
    }
    (found, factors)
}

/// The part of the information that is a sum over patients.
pub(super) fn products(
    data: &Observations,
    guess: &Guess,
    times: &[f64],
    factors: &[(f64, f64)],
) -> Result<Likelihood, JobError> {
    let matrix = data.matrix(&guess.design)?;
    let mut weights = vec![0.0; matrix.length];
    for (at, last, is_event, score) in at_risk(data, (&matrix, &guess.beta), times) {
        let (hazard, spared) = factors[last];
        weights[at] = score.min(HIGHEST).exp() * if is_event { hazard - spared } else { hazard };
    }
    let (_, information) = matrix.sums(&weights, &weights);
    Ok(Likelihood { information, ..Likelihood::zero(guess.beta.len()) })
}

/// The likelihood of one hospital with its own baseline.
pub(super) fn alone(data: &Observations, guess: &Guess) -> Result<Likelihood, JobError> {
    let life = |(time, event): (&f64, &f64)| (*time, *event == 1.0, 0, 1);
    let mut lives: Vec<Alike> = data.times.iter().zip(&data.outcomes).map(life).collect();
    lives.sort_unstable_by(|a, b| a.0.total_cmp(&b.0));
    let (times, events) = events(&lives);
    let (mut found, factors) = weigh(&risks(data, guess, &times)?, &events, guess.beta.len());
    let more = products(data, guess, &times, &factors)?.information;
    found.information.iter_mut().zip(more).for_each(|(cell, more)| *cell += more);
    Ok(found)
}
