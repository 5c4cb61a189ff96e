//! Code for both Farrington methods: weights of the past, and the test for enough cases to judge.

use crate::regression::{Design, Fit, fit};

/// The reference counts of one week, and how they were fitted.
pub(crate) struct Past {
    pub(crate) counts: Vec<f64>,
    /// The time of each count.
    pub(crate) times: Vec<f64>,
    /// The season of each count: 0 is that of the week in question.
    pub(crate) seasons: Vec<usize>,
    /// How many other seasons there are.
    pub(crate) others: usize,
}

/// A model of the past.
pub(crate) struct Model {
    pub(crate) fit: Fit,
    /// Whether the time is in it.
    pub(crate) trend: bool,
    /// At least 1.
    pub(crate) dispersion: f64,
    /// The weights that outbreaks of the past were given.
    pub(crate) weights: Vec<f64>,
}

impl Past {
    /// The row of the design for a time in a season.
    pub(crate) fn row(&self, time: f64, season: usize, trend: bool) -> Vec<f64> {
        let seasons = (1..=self.others).map(|other| f64::from(u8::from(other == season)));
        std::iter::once(1.0).chain(trend.then_some(time)).chain(seasons).collect()
    }

    /// Fits the past twice: counts that lie more than `limit` residuals above their mean were
    /// probably outbreaks, and weigh less the second time.
    pub(crate) fn model(&self, trend: bool, limit: f64) -> Option<Model> {
        let design = |trend: bool| {
            let rows = self.times.iter().zip(&self.seasons);
            let rows = rows.flat_map(|(time, season)| self.row(*time, *season, trend));
            Design::new(1 + usize::from(trend) + self.others, rows)
        };
        let even = vec![1.0; self.counts.len()];
        let first = |trend| fit(&design(trend), &self.counts, &even).filter(|fit| fit.converged);
        let (first, trend) = match (trend, trend.then(|| first(true)).flatten()) {
            (true, Some(found)) => (found, true),
            _ => (first(false)?, false),
        };
        let dispersion = first.dispersion(&self.counts, None).max(1.0);
        let weights = weights(&first.residuals(&self.counts, dispersion), limit);
        let fit = fit(&design(trend), &self.counts, &weights)?;
        let dispersion = fit.dispersion(&self.counts, None).max(1.0);
        Some(Model { fit, trend, dispersion, weights })
    }

    pub(crate) fn highest(&self) -> f64 {
        self.counts.iter().copied().fold(0.0, f64::max)
    }
}

/// The weight of each count by its residual. They add up to the number of counts.
fn weights(residuals: &[f64], limit: f64) -> Vec<f64> {
    let weight = |residual: &f64| if *residual > limit { residual.powi(-2) } else { 1.0 };
    let raw: Vec<f64> = residuals.iter().map(weight).collect();
    let scale = raw.len() as f64 / raw.iter().sum::<f64>();
    raw.into_iter().map(|weight| weight * scale).collect()
}

/// Whether the last four weeks have five cases. With fewer, no count is a signal.
pub(crate) fn enough_cases(counts: &[f64], at: usize) -> bool {
    const CASES: f64 = 5.0;
    const WEEKS: usize = 4;
    counts[(at + 1).saturating_sub(WEEKS)..=at].iter().sum::<f64>() >= CASES
}

/// The weeks of a year, as both methods count them.
pub(crate) const YEAR: usize = 52;

/// The fewest years of which a trend is believed, and the highest probability of one by chance.
pub(crate) const YEARS_OF_TREND: usize = 3;
pub(crate) const TREND: f64 = 0.05;
