//! Confidence intervals, p-values and diagnostics: the `inference` section of a model's answer.
//!
//! Intervals and tests of coefficients are computed from the published estimates, so they reveal
//! nothing more.

use serde::Serialize;
use statrs::distribution::{ChiSquared, Continuous, ContinuousCDF, StudentsT};

use crate::answer::Found;
use crate::census::Census;
use crate::fit::Diagnostics;
use crate::joint::per_hospital::Estimates;
use crate::kaplan_meier::CurveIntervals;
use crate::meta_analysis::MetaAnalysis;
use crate::model_options::{Family, ModelOptions, StandardErrors};
use crate::regression::Coefficient;
use crate::rules::Rules;
use crate::variables::Variables;

/// Half the length of a 95 % interval, in standard errors.
pub(crate) const NORMAL_95: f64 = 1.959_963_984_540_054;

#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct Inference {
    #[serde(skip)]
    pub(crate) options: ModelOptions,
    #[serde(skip)]
    pub(crate) family: Family,
    /// Whether the CSV of a survival analysis has the Cox model in place of the curves.
    #[serde(skip)]
    pub(crate) has_model_section: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    standard_errors: Option<StandardErrors>,
    /// In the order of the answer's coefficients or hazards.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) terms: Vec<TermEffect>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) weights: Option<Weights>,
    /// In the order of the answer's curves.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) curves: Vec<CurveIntervals>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) log_rank_p: Option<f64>,
}

#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct TermEffect {
    pub(crate) column: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) group: Option<(String, String)>,
    #[serde(flatten)]
    pub(crate) effect: Effect,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) meta_analysis: Option<MetaAnalysis>,
}

/// An estimate with its 95 % interval and two-sided Wald test.
#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct Effect {
    pub(crate) estimate: f64,
    pub(crate) standard_error: f64,
    pub(crate) lower: f64,
    pub(crate) upper: f64,
    pub(crate) p: f64,
    /// The odds, rate or hazard ratio.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) ratio: Option<f64>,
}

/// The [`Diagnostics`] of the weights, as they are published.
#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct Weights {
    pub(crate) effective_size: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) largest_imbalance: Option<f64>,
}

impl Inference {
    pub(crate) fn new(
        variables: &Variables,
        found: &Found,
        curves: Vec<CurveIntervals>,
        weights: Option<Weights>,
        hospitals: &Estimates,
    ) -> Inference {
        let (family, errors) = (variables.family, variables.options.standard_errors());
        let (coefficients, records, log_rank) = match found {
            Found::Regression(model) => (&model.coefficients[..], model.records, None),
            Found::Survival(survival) => (&survival.hazards[..], 0, survival.log_rank),
            Found::Table(_) | Found::Learning(_) => (&[][..], 0, None),
        };
        let is_ratio = family != Family::Linear;
        let degrees = (!is_ratio && errors == StandardErrors::Model)
            .then(|| records.saturating_sub((coefficients.len() + variables.intercepts) as u64));
        let term = |joint: &Coefficient| {
            let is_same =
                |own: &&Coefficient| own.column == joint.column && own.group == joint.group;
            let own: Vec<_> = hospitals
                .iter()
                .filter_map(|(name, all)| Some((name.as_str(), all.iter().find(is_same)?)))
                .collect();
            TermEffect {
                column: joint.column.clone(),
                group: joint.group.clone(),
                effect: Effect::new(joint.estimate, joint.standard_error, degrees, is_ratio),
                meta_analysis: (!own.is_empty()).then(|| MetaAnalysis::new(&own, is_ratio)),
            }
        };
        Inference {
            options: variables.options.clone(),
            family,
            has_model_section: false,
            standard_errors: (!coefficients.is_empty()).then_some(errors),
            terms: coefficients.iter().map(term).collect(),
            weights,
            curves,
            log_rank_p: log_rank.map(|test| chi_square_p(test.chi_square, test.degrees)),
        }
    }
}

impl Effect {
    /// Uses Student's t with these degrees of freedom, or else the normal distribution.
    pub(crate) fn new(estimate: f64, error: f64, degrees: Option<u64>, is_ratio: bool) -> Effect {
        // A perfect fit has a standard error of 0.
        let statistic = (estimate.abs() / error.max(f64::MIN_POSITIVE)).min(1e9);
        let (critical, p) = match degrees.and_then(|df| StudentsT::new(0.0, 1.0, df as f64).ok()) {
            None => (NORMAL_95, chi_square_p(statistic * statistic, 1)),
            // The tail is convex, so Newton's method converges from the normal quantile.
            Some(t) => (
                (0..12).fold(NORMAL_95, |x, _| x + (t.sf(x) - 0.025) / t.pdf(x)),
                2.0 * t.sf(statistic),
            ),
        };
        Effect {
            estimate,
            standard_error: error,
            lower: estimate - critical * error,
            upper: estimate + critical * error,
            p,
            ratio: is_ratio.then(|| estimate.exp()),
        }
    }
}

impl Weights {
    pub(crate) fn new(exact: Diagnostics, census: &Census, rules: Rules) -> Weights {
        // Each gets the noise of a count, in units of what one patient adds to it.
        let noisy = |label, value: f64, unit: f64| {
            let patients = (value / unit).round() as u64;
            if rules.is_noisy() {
                census.count(label, patients, rules) as f64 * unit
            } else {
                value
            }
        };
        let size = (noisy("effective", exact.effective_size, 4.0) / 10.0).round().max(1.0) * 10.0;
        let imbalance = exact.imbalance.map(|largest| noisy("imbalance", largest, 4.0 / size));
        Weights {
            effective_size: size as u64,
            largest_imbalance: imbalance.map(|largest| (largest * 100.0).round() / 100.0),
        }
    }
}

/// The upper tail of the chi-square distribution.
pub(crate) fn chi_square_p(statistic: f64, degrees: usize) -> f64 {
    ChiSquared::new(degrees as f64).map_or(1.0, |distribution| distribution.sf(statistic))
}
