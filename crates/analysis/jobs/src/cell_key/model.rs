//! Noise for coefficients and survival curves. Under exact rules nothing here changes a figure.

use std::collections::BTreeMap;

use medveil_deid_core::utility::Lifetime;

use super::flatten::RANKS;
use super::{SD, Seed, round_to};
use crate::census::Census;
use crate::design::dot;
use crate::influence;
use crate::regression::Coefficient;
use crate::rules::Rules;

/// The largest shift of a well-supported estimate, in standard errors. With rounding it stays below
/// a tenth of the 95 % interval.
const MAX_SHIFT: f64 = 0.34;

/// The largest relative change of its standard error.
const MAX_STRETCH: f64 = 0.05;

/// The noise grows for a model with fewer patients, or a coefficient with less
/// [support](influence::support), than this.
const ENOUGH_PATIENTS: f64 = 160.0;
const ENOUGH_SUPPORT: f64 = 70.0;

/// In each curve, this many events and this many censored times are replaced by copies of others.
const REPLACED: usize = 8;

impl Census {
    /// A count as it is published. Equal labels get equal noise.
    pub(crate) fn count(&self, label: &str, count: u64, rules: Rules) -> u64 {
        self.seed.map_or_else(|| rules.rounded(count), |seed| seed.count(label, count))
    }

    /// A survival probability and its limits as they are published. The limits are rounded outward.
    pub(crate) fn shares(&self, exact: [f64; 3]) -> [f64; 3] {
        let [share, lower, upper] = exact.map(|share| 100.0 * share);
        let rounded = [share.round(), lower.floor(), upper.ceil()].map(|percent| percent / 100.0);
        if self.seed.is_some() { rounded } else { exact }
    }

    /// Widens the covariance of a nearly perfect linear fit, until the residuals are as large as
    /// one patient could make them. Otherwise that patient would set the size of the noise.
    /// `weight` is about the sum of the weights.
    pub(crate) fn floor_covariance(
        &self,
        covariance: &mut [f64],
        inverse: &[f64],
        dispersion: f64,
        weight: f64,
    ) {
        let Some([low, negated_high]) = self.extremes.last_chunk() else { return };
        let floor = ((low + negated_high) / self.records as f64).powi(2) * weight;
        let lacking = (floor - dispersion).max(0.0);
        covariance.iter_mut().zip(inverse).for_each(|(cell, inverse)| *cell += lacking * inverse);
    }

    /// Adds noise to a fit, and rounds it. The noise is correlated as the estimates are, so that
    /// predictions stay accurate. `sums` are those of [`influence::Influence`].
    pub(crate) fn perturb(
        &self,
        label: &str,
        coefficients: &mut [Coefficient],
        covariance: &[f64],
        sums: &[f64],
    ) {
        let Some(seed) = self.seed else { return };
        let draw = |figure: &str, term: usize| seed.normal(&format!("{label} {figure} {term}"));
        let (width, patients) = (coefficients.len(), self.patients as f64);
        let normals: Vec<f64> = (0..width).map(|term| draw("estimate", term)).collect();
        let factor = correlation_factor(covariance, width);
        for (term, (coefficient, row)) in coefficients.iter_mut().zip(factor).enumerate() {
            let support = influence::support(sums, term).unwrap_or(patients);
            let growth = growth(support, patients);
            let (shift, exact) = (MAX_SHIFT * growth, coefficient.standard_error);
            let estimate = coefficient.estimate + exact * shift * bounded(dot(&row, &normals));
            let stretch = (MAX_STRETCH * growth * bounded(draw("error", term))).exp();
            let error = exact * (1.0 + shift * shift / 3.0).sqrt() * stretch;
            coefficient.estimate = round_to(estimate, error / 20.0);
            coefficient.standard_error = round_to(error, error / 20.0);
        }
    }

    /// The log-rank statistic of groups with these numbers of events, as it is published. It is the
    /// score test of a Cox model, so its root gets the noise of that model's weakest coefficient.
    pub(crate) fn log_rank(&self, chi_square: f64, events: &[f64]) -> f64 {
        let Some(seed) = self.seed else { return chi_square };
        let all: f64 = events.iter().sum();
        let support = events.iter().map(|own| 4.0 * own * (1.0 - own / all)).fold(all, f64::min);
        let shift = MAX_SHIFT * growth(support, self.patients as f64);
        let noisy = (chi_square.sqrt() + shift * bounded(seed.normal("log-rank"))).powi(2);
        // The test allows for the noise, as the standard error of a coefficient does.
        round_to(noisy / (1.0 + shift * shift / 3.0), 0.2)
    }

    /// The lifetimes from which curves are computed. Some are dropped and others
    /// doubled, so every figure of a curve has noise, and all agree with each other.
    pub(crate) fn lives(&self, lives: &[Lifetime]) -> Vec<Lifetime> {
        let Some(seed) = self.seed else { return lives.to_vec() };
        let mut groups = BTreeMap::<usize, Vec<Lifetime>>::new();
        lives.iter().for_each(|life| groups.entry(life.group).or_default().push(*life));
        let mut noisy = Vec::with_capacity(lives.len());
        for (group, mut lives) in groups {
            Lifetime::sort(&mut lives);
            // The longest time sets the grid of the curve, so it must not be one patient's.
            let end = lives[lives.len().saturating_sub(RANKS[0] as usize)].time;
            lives.iter_mut().for_each(|life| life.time = life.time.min(end));
            let (events, censored) = lives.into_iter().partition(|life| life.event);
            noisy.extend(seed.resample(&format!("events {group}"), events));
            noisy.extend(seed.resample(&format!("censored {group}"), censored));
        }
        noisy
    }
}

/// The factor by which resampling raises the variance of a point of a curve with so many events and
/// censored times. `later_events` is the share of the point's survivors who have the event later.
pub(crate) fn curve_inflation(
    [events, censored]: [f64; 2],
    survival: f64,
    later_events: f64,
) -> f64 {
    // Each patient who is dropped or copied adds their part of the variance once more.
    let changed = 2.0 * REPLACED as f64 + SD;
    let of_censored = (1.0 - survival) * (1.0 - later_events);
    1.0 + changed * ((1.0 - of_censored) / events + of_censored / censored.max(1.0))
}

/// The factor on the noise of a figure that rests on few patients.
fn growth(support: f64, patients: f64) -> f64 {
    // At most about the noise that a table would give the same group.
    let as_in_table = 2.0 * SD * (3.0 / support).sqrt() / MAX_SHIFT;
    let growth = (ENOUGH_SUPPORT / support).powi(2).min(as_in_table);
    growth.max((ENOUGH_PATIENTS / patients).sqrt()).max(1.0)
}

/// Maps a normal number to a nearly uniform one between -1 and 1.
fn bounded(normal: f64) -> f64 {
    (0.9 * normal).tanh()
}

impl Seed {
    fn resample(&self, label: &str, mut lives: Vec<Lifetime>) -> Vec<Lifetime> {
        // Copies of very few patients would magnify them.
        if lives.len() < RANKS[0] as usize {
            return Vec::new();
        }
        let wanted = self.count(label, lives.len() as u64) as usize;
        let kept = wanted.min(lives.len()).saturating_sub(REPLACED);
        let pick = |step: &str, number: usize, among: usize| {
            (self.bits(&format!("{label} {step} {number}")) % among as u64) as usize
        };
        let copy = |number| lives[pick("copy", number, lives.len())];
        let copies: Vec<Lifetime> = (kept..wanted).map(copy).collect();
        while lives.len() > kept {
            lives.swap_remove(pick("drop", lives.len(), lives.len()));
        }
        lives.extend(copies);
        lives
    }
}

/// The rows of the Cholesky factor of the correlations. A missing or singular `covariance` is
/// treated as having no correlation where it fails.
fn correlation_factor(covariance: &[f64], width: usize) -> Vec<Vec<f64>> {
    let cell = |row: usize, column: usize| *covariance.get(row * width + column).unwrap_or(&0.0);
    let mut factor: Vec<Vec<f64>> = Vec::new();
    for term in 0..width {
        let mut row = Vec::new();
        for (other, above) in factor.iter().enumerate() {
            let correlation = cell(term, other) / (cell(term, term) * cell(other, other)).sqrt();
            let value = (correlation - dot(&row, above)) / above[other];
            row.push(if value.abs() <= 1.0 { value } else { 0.0 });
        }
        row.push((1.0 - dot(&row, &row)).max(0.0).sqrt());
        factor.push(row);
    }
    factor
}
