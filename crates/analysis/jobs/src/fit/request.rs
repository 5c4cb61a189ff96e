//! The sums that an estimation asks for, and a hospital's side of them.

use std::borrow::Cow;

use borsh::{BorshDeserialize, BorshSerialize};

use super::cox::{self, Baseline, RiskSets};
use super::newton::{Guess, Likelihood};
use super::sample::{Sample, Target};
use super::weights::{Totals, Weighting};
use super::{invalid_request, records, sandwich};
use crate::error::JobError;
use crate::influence::{self, Influence};
use crate::model_options::{Family, StandardErrors};
use crate::observations::Observations;
use crate::rules::Rules;
use crate::variables::Variables;

/// What every hospital adds up in one round.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(crate) enum Request {
    Totals(Weighting),
    Balance(Weighting, Totals),
    Fit(Target, Guess, Pass),
}

/// A pass over the observations at some coefficients.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(crate) enum Pass {
    Likelihood,
    /// The sums over the risk sets of these event times.
    Risks(Vec<f64>),
    /// The products of the terms with the common baseline at these event times.
    Products(Vec<f64>, Baseline),
    /// The patients' scores and influence at the maximum.
    Scores {
        inverse: Vec<f64>,
        common: Option<(Vec<f64>, Baseline)>,
    },
}

impl Request {
    /// The number of sums.
    pub(crate) fn length(&self, variables: &Variables) -> usize {
        let (width, pass) = match self {
            Request::Totals(_) => return Weighting::TOTALS,
            Request::Balance(weighting, _) => return weighting.balance_length(),
            Request::Fit(_, guess, pass) => (guess.beta.len(), pass),
        };
        match pass {
            Pass::Likelihood | Pass::Products(..) => Likelihood::length(width),
            Pass::Risks(times) => cox::length(width, times.len()),
            Pass::Scores { .. } => {
                records::LENGTH
                    + influence::length(width)
                    + sandwich::length(width, variables.options.standard_errors())
            }
        }
    }

    /// A hospital's sums.
    pub(crate) fn sums(
        &self,
        variables: &Variables,
        data: &Observations,
        rules: Rules,
    ) -> Result<Vec<f64>, JobError> {
        let (target, guess, pass) = match self {
            Request::Totals(weighting) => return weighting.totals(variables, data),
            Request::Balance(weighting, totals) => {
                return weighting.balance(variables, data, totals);
            }
            Request::Fit(target, guess, pass) => (target, guess, pass),
        };
        let width = guess.beta.len();
        if width != guess.design.terms.len() || !pass.is_valid(variables, width) {
            return Err(invalid_request());
        }
        let sample = Sample::new(variables, data, target, guess)?;
        Ok(match pass {
            Pass::Likelihood if sample.family == Family::Cox => {
                let sets = RiskSets::own(data);
                let (baseline, partial) = Baseline::new(&sets.sums(&sample), width, false);
                partial.with(&sets.products(&sample, &baseline).write()).write()
            }
            Pass::Likelihood => sample.likelihood().write(),
            Pass::Risks(times) => RiskSets::new(data, times).sums(&sample),
            Pass::Products(times, baseline) => {
                RiskSets::new(data, times).products(&sample, baseline).write()
            }
            Pass::Scores { inverse, common } => {
                let errors = variables.options.standard_errors();
                let influence = Influence::new(inverse, rules);
                [records::sums(data), scores(data, &sample, influence, errors, common.as_ref())]
                    .concat()
            }
        })
    }
}

impl Pass {
    /// Whether the query allows the pass, and its parts have matching sizes.
    fn is_valid(&self, variables: &Variables, width: usize) -> bool {
        let is_common = variables.question.has_common_baseline();
        let is_robust = variables.options.standard_errors() != StandardErrors::Model;
        match self {
            Pass::Likelihood => true,
            Pass::Risks(_) => is_common,
            Pass::Products(times, baseline) => is_common && baseline.has_shape(times.len(), 0),
            Pass::Scores { inverse, common } => {
                inverse.len() == width * width
                    && common.iter().all(|(times, baseline)| {
                        is_common
                            && baseline.center.len() == width
                            && baseline.has_shape(times.len(), usize::from(is_robust) * width)
                    })
            }
        }
    }
}

/// A hospital's sums for the bound on leverage, then those for the sandwich estimator.
fn scores(
    data: &Observations,
    sample: &Sample<'_>,
    mut influence: Influence<'_>,
    errors: StandardErrors,
    common: Option<&(Vec<f64>, Baseline)>,
) -> Vec<f64> {
    let width = sample.matrix.columns.len();
    let mut leverage = |variances: &[f64], center: &[f64]| {
        let (mut observations, mut rows) = (variances.iter().enumerate(), Vec::new());
        for records in data.selection.by_patient() {
            rows.clear();
            for (at, variance) in observations.by_ref().take(records.len()) {
                let root = variance.sqrt();
                rows.extend(sample.matrix.row(at).zip(center).map(|(x, mean)| root * (x - mean)));
            }
            influence.add(&rows);
        }
        influence.sums()
    };
    if sample.family != Family::Cox {
        let (residuals, variances) = sample.residuals();
        let products = sandwich::sums(data, width, errors, |at, sum| {
            for (sum, x) in sum.iter_mut().zip(sample.matrix.row(at)) {
                *sum += residuals[at] * x;
            }
        });
        return [leverage(&variances, &vec![0.0; width]), products].concat();
    }
    let (sets, baseline) = match common {
        Some((times, baseline)) => (Cow::Owned(RiskSets::new(data, times)), baseline.clone()),
        None => {
            let (sets, is_robust) = (RiskSets::own(data), errors != StandardErrors::Model);
            (Cow::Borrowed(sets), Baseline::new(&sets.sums(sample), width, is_robust).0)
        }
    };
    let products =
        sandwich::sums(data, width, errors, |at, sum| sets.add_score(sample, &baseline, at, sum));
    [leverage(&sets.expected(sample, &baseline), &baseline.center), products].concat()
}
