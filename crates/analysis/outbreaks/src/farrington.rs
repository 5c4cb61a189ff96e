//! The method of Farrington: a count is compared with the same weeks of earlier years.
//!
//! Farrington, Andrews, Beale and Catchpole, A statistical algorithm for the early detection of
//! outbreaks of infectious disease, Journal of the Royal Statistical Society A 159, 1996.

use statrs::distribution::{ContinuousCDF, Normal};

use crate::Verdict;
use crate::threshold::{Past, TREND, YEAR, YEARS_OF_TREND, enough_cases};

/// The settings.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Farrington {
    /// The earlier years that are compared.
    pub years: usize,
    /// The weeks before and after the same week of each year.
    pub half_window: usize,
    /// The probability of a count outside of the interval, on either side.
    pub alpha: f64,
}

impl Default for Farrington {
    /// Five years, three weeks to each side, 95 %.
    fn default() -> Self {
        Farrington { years: 5, half_window: 3, alpha: 0.05 }
    }
}

/// The method's verdicts on weekly counts. `None` for weeks without enough years before them, and
/// where the past cannot be fitted.
pub fn farrington(counts: &[f64], settings: Farrington) -> Vec<Option<Verdict>> {
    let z = Normal::standard().inverse_cdf(1.0 - settings.alpha / 2.0);
    (0..counts.len()).map(|at| judge(counts, at, settings, z)).collect()
}

fn judge(counts: &[f64], at: usize, settings: Farrington, z: f64) -> Option<Verdict> {
    let Farrington { years, half_window, .. } = settings;
    // Nothing can be fitted to fewer counts than coefficients.
    if years * (2 * half_window + 1) < 4 {
        return None;
    }
    let first = at.checked_sub(years * YEAR + half_window)?;
    let weeks = (1..=years).rev().flat_map(|year| {
        let middle = first + half_window + (years - year) * YEAR;
        middle - half_window..=middle + half_window
    });
    let weeks: Vec<usize> = weeks.collect();
    let past = Past {
        counts: weeks.iter().map(|week| counts[*week]).collect(),
        times: weeks.iter().map(|week| *week as f64 + 1.0).collect(),
        seasons: vec![0; weeks.len()],
        others: 0,
    };
    let now = |trend: bool| past.row(at as f64 + 1.0, 0, trend);
    let mut model = past.model(true, 1.0)?;
    if model.trend {
        let dispersion = model.fit.dispersion(&past.counts, None);
        let trend = years >= YEARS_OF_TREND
            && model.fit.probability(1, dispersion) < TREND
            && model.fit.predict(&now(true), 1.0).0 <= past.highest();
        if !trend {
            model = past.model(false, 1.0)?;
        }
    }
    let (expected, error) = model.fit.predict(&now(model.trend), model.dispersion);
    // On the scale of the power 2/3, counts are nearly symmetric.
    let spread = model.dispersion + error.powi(2) / expected;
    let spread = (4.0 / 9.0 * expected.powf(1.0 / 3.0) * spread).sqrt();
    let upper = (expected.powf(2.0 / 3.0) + z * spread).powf(1.5);
    let judged = enough_cases(counts, at);
    Some(Verdict { expected, upper: judged.then_some(upper), signal: judged && counts[at] > upper })
}
