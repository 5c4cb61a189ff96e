//! A hospital's data for one model, and the likelihood of a generalized linear model on them.

use std::borrow::Cow;

use borsh::{BorshDeserialize, BorshSerialize};

use super::newton::{Guess, Likelihood};
use super::weights::{Treatment, Weighting};
use crate::design::Matrix;
use crate::error::JobError;
use crate::model_options::Family;
use crate::network::{logistic, loss};
use crate::observations::Observations;
use crate::variables::Variables;

/// The highest linear predictor whose exponential is taken. Sums of these must fit an amount.
pub(super) const HIGHEST: f64 = 25.0;

/// What a model predicts.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(crate) enum Target {
    /// The treatment, for propensity scores.
    Treatment(Treatment),
    Outcome(Weighting),
}

/// The observations at some coefficients.
pub(super) struct Sample<'a> {
    pub(super) family: Family,
    pub(super) matrix: Matrix<'a>,
    pub(super) outcomes: Cow<'a, [f64]>,
    pub(super) weights: Vec<f64>,
    /// The linear predictors, with their offsets.
    pub(super) scores: Vec<f64>,
}

impl Target {
    pub(super) fn family(&self, variables: &Variables) -> Family {
        match self {
            Target::Treatment(_) => Family::Logistic,
            Target::Outcome(_) => variables.family,
        }
    }
}

impl<'a> Sample<'a> {
    pub(super) fn new(
        variables: &Variables,
        data: &'a Observations,
        target: &Target,
        guess: &Guess,
    ) -> Result<Sample<'a>, JobError> {
        let matrix = data.matrix(&guess.design)?;
        let mut scores = matrix.scores(&guess.beta);
        let (outcomes, weights) = match target {
            Target::Treatment(treatment) => {
                (treatment.arms(data)?.into(), vec![1.0; matrix.length])
            }
            Target::Outcome(weighting) => {
                for (score, offset) in scores.iter_mut().zip(offsets(variables, data)) {
                    *score += offset;
                }
                (Cow::from(&data.outcomes), weighting.weights(variables, data)?)
            }
        };
        let mut sample =
            Sample { family: target.family(variables), matrix, outcomes, weights, scores };
        if variables.question.has_hospital_intercepts() && !guess.design.has_constant() {
            sample.absorb_intercept();
        }
        Ok(sample)
    }

    /// The log-likelihood. For least squares it is minus half the residual sum of squares.
    pub(super) fn likelihood(&self) -> Likelihood {
        let mut found = Likelihood::zero(self.matrix.columns.len());
        if self.family == Family::Poisson && self.scores.iter().any(|score| *score > HIGHEST) {
            return Likelihood { beyond: 1.0, ..found };
        }
        for ((score, outcome), weight) in self.scores.iter().zip(&*self.outcomes).zip(&self.weights)
        {
            let loss = match self.family {
                Family::Logistic => loss(*score, *outcome),
                Family::Poisson => score.exp() - outcome * score,
                Family::Linear | Family::Cox => (outcome - score).powi(2) / 2.0,
            };
            found.value -= weight * loss;
        }
        let (residuals, variances) = self.residuals();
        (found.slope, found.information) = self.matrix.sums(&residuals, &variances);
        found
    }

    /// The residual and the variance of each observation, both times its weight.
    pub(super) fn residuals(&self) -> (Vec<f64>, Vec<f64>) {
        let weighted = |((score, outcome), weight): ((&f64, &f64), &f64)| {
            let (mean, variance) = match self.family {
                Family::Logistic => {
                    let mean = logistic(*score);
                    (mean, mean * (1.0 - mean))
                }
                Family::Poisson => (score.exp(), score.exp()),
                Family::Linear | Family::Cox => (*score, 1.0),
            };
            (weight * (outcome - mean), weight * variance)
        };
        self.scores.iter().zip(&*self.outcomes).zip(&self.weights).map(weighted).unzip()
    }
}

/// The offset of each observation. It is empty if the model has none.
pub(super) fn offsets(variables: &Variables, data: &Observations) -> Vec<f64> {
    let mut offsets = variables.offset.map(|at| data.values(variables, at)).unwrap_or_default();
    if variables.options.exposure.is_some() {
        offsets.iter_mut().for_each(|exposure| *exposure = exposure.ln());
    }
    offsets
}
