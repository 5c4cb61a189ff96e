//! Inverse-variance meta-analysis of the hospitals' estimates. It uses published figures only.

use serde::Serialize;

use crate::inference::{Effect, chi_square_p};
use crate::regression::Coefficient;

/// One coefficient at each hospital, and combined.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct MetaAnalysis {
    pub(crate) hospitals: Vec<HospitalEffect>,
    pub(crate) fixed: Effect,
    /// Random effects, by the method of DerSimonian and Laird.
    pub(crate) random: Effect,
    /// Cochran's test of heterogeneity.
    pub(crate) q: f64,
    pub(crate) q_p: f64,
    pub(crate) i_squared: f64,
    pub(crate) tau_squared: f64,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct HospitalEffect {
    pub(crate) hospital: String,
    #[serde(flatten)]
    pub(crate) effect: Effect,
}

impl MetaAnalysis {
    /// Combines the estimates of one coefficient, of which there is at least one.
    pub(crate) fn new(estimates: &[(&str, &Coefficient)], is_ratio: bool) -> MetaAnalysis {
        let sum = |term: &dyn Fn(f64, f64) -> f64| -> f64 {
            estimates.iter().map(|(_, one)| term(one.estimate, one.standard_error.powi(2))).sum()
        };
        let combine = |between: f64| {
            let weight = sum(&|_, variance| 1.0 / (variance + between));
            let mean = sum(&|estimate, variance| estimate / (variance + between)) / weight;
            Effect::new(mean, weight.sqrt().recip(), None, is_ratio)
        };
        let (fixed, degrees) = (combine(0.0), estimates.len().saturating_sub(1));
        let q = sum(&|estimate, variance| (estimate - fixed.estimate).powi(2) / variance);
        let (excess, weight) = (q - degrees as f64, sum(&|_, variance| 1.0 / variance));
        let (i_squared, tau_squared) = if degrees > 0 && excess > 0.0 {
            (excess / q, excess / (weight - sum(&|_, variance| variance.powi(-2)) / weight))
        } else {
            (0.0, 0.0)
        };
        let own = |(hospital, one): &(&str, &Coefficient)| HospitalEffect {
            hospital: (*hospital).to_owned(),
            effect: Effect::new(one.estimate, one.standard_error, None, is_ratio),
        };
        MetaAnalysis {
            hospitals: estimates.iter().map(own).collect(),
            fixed,
            random: combine(tau_squared),
            q,
            q_p: chi_square_p(q, degrees),
            i_squared,
            tau_squared,
        }
    }
}
