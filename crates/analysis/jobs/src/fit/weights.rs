//! Weights from a column or from propensity scores, and the checks that precede a fit.
//!
//! A patient's score and weight never leave the hospital. Both checks are on sums over all
//! hospitals, so an error names neither a value nor the hospital that holds it.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_errors::phrase;

use super::invalid_request;
use super::newton::Guess;
use super::sample::{HIGHEST, offsets};
use crate::design::{Design, Source, Term};
use crate::error::JobError;
use crate::model_options::{Estimand, Family};
use crate::network::logistic;
use crate::observations::Observations;
use crate::variables::Variables;

/// A weight is extreme if it exceeds both this share of its arm and this multiple of the mean.
const LARGEST_SHARE: f64 = 0.1;
const LARGEST_MULTIPLE: f64 = 5.0;

/// Weights outside this range are extreme whatever the others are: sums would lose their digits.
const RANGE: std::ops::RangeInclusive<f64> = 1e-9..=1e9;

/// The indicator of the treated.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(crate) struct Treatment(Design);

/// How the observations are weighted. Without a propensity model they are all in the first arm.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(crate) struct Weighting {
    propensity: Option<(Treatment, Guess)>,
    /// The factor on the weights of the controls and of the treated.
    factors: [f64; 2],
}

/// The number of records and the sum of weights, in each arm.
#[derive(Clone, Copy, BorshSerialize, BorshDeserialize)]
pub(crate) struct Totals {
    records: [f64; 2],
    weights: [f64; 2],
    /// The logarithm of the crude rate of a Poisson model, and otherwise 0.
    pub(super) intercept: f64,
}

/// The exact diagnostics of the weights.
#[derive(Clone, Copy, BorshSerialize, BorshDeserialize)]
pub(crate) struct Diagnostics {
    /// Kish's effective sample size, added over the arms.
    pub(crate) effective_size: f64,
    /// The largest absolute standardized mean difference of a confounder, after weighting.
    pub(crate) imbalance: Option<f64>,
}

impl Treatment {
    /// Finds the treatment among the terms of the outcome model.
    pub(super) fn new(design: &Design, variable: usize) -> Result<Treatment, JobError> {
        let is_level = |term: &&Term| {
            matches!(term.source, Source::Group { .. }) && term.predictor as usize == variable
        };
        let [level] = design.terms.iter().filter(is_level).collect::<Vec<_>>()[..] else {
            return Err(JobError::question(
                "model.propensity",
                phrase!("the treatment needs two levels", "处理变量须有两个水平"),
            ));
        };
        Ok(Treatment(Design { terms: vec![Term { center: 0.0, spread: 1.0, ..level.clone() }] }))
    }

    /// 1 for each treated observation, and 0 for each control.
    pub(super) fn arms(&self, data: &Observations) -> Result<Vec<f64>, JobError> {
        Ok(data.matrix(&self.0)?.scores(&[1.0]))
    }
}

impl Weighting {
    pub(super) const TOTALS: usize = 10;

    pub(super) fn new(propensity: Option<(Treatment, Guess)>) -> Weighting {
        Weighting { propensity, factors: [1.0; 2] }
    }

    /// The weight of each observation.
    pub(super) fn weights(
        &self,
        variables: &Variables,
        data: &Observations,
    ) -> Result<Vec<f64>, JobError> {
        let Some((_, fitted)) = &self.propensity else {
            let column = variables.weights.map(|at| data.values(variables, at));
            return Ok(column.unwrap_or_else(|| vec![1.0; data.outcomes.len()]));
        };
        let options = variables.options.propensity.as_ref().ok_or_else(invalid_request)?;
        let [low, high] = options.truncate.unwrap_or([0.0, 1.0]);
        let weight = |(score, arm): (f64, usize)| {
            let score = logistic(score).clamp(low, high);
            let population = if options.estimand == Estimand::Att { score } else { 1.0 };
            self.factors[arm] * population / [1.0 - score, score][arm]
        };
        let scores = data.matrix(&fitted.design)?.scores(&fitted.beta);
        Ok(scores.into_iter().zip(self.arms(data)?).map(weight).collect())
    }

    /// A hospital's sums for [`Totals::new`].
    pub(super) fn totals(
        &self,
        variables: &Variables,
        data: &Observations,
    ) -> Result<Vec<f64>, JobError> {
        let (weights, offsets) = (self.weights(variables, data)?, offsets(variables, data));
        let (mut records, mut totals) = ([0.0; 2], [0.0; 2]);
        let (mut rate, mut invalid) = ([0.0; 2], [0.0; 4]);
        for (at, (weight, arm)) in weights.into_iter().zip(self.arms(data)?).enumerate() {
            let (outcome, offset) = (data.outcomes[at], offsets.get(at).copied().unwrap_or(0.0));
            let is_poisson = variables.family == Family::Poisson;
            let problems = [
                weight <= 0.0 && variables.weights.is_some(),
                !(-HIGHEST..=HIGHEST).contains(&offset),
                is_poisson && outcome < 0.0,
                !RANGE.contains(&weight),
            ];
            if let Some(problem) = problems.iter().position(|applies| *applies) {
                invalid[problem] = 1.0;
                continue;
            }
            records[arm] += 1.0;
            totals[arm] += weight;
            if is_poisson {
                rate = [rate[0] + weight * outcome, rate[1] + weight * offset.exp()];
            }
        }
        Ok([&invalid[..], &records, &totals, &rate].concat())
    }

    /// The length of [`balance`](Weighting::balance).
    pub(super) fn balance_length(&self) -> usize {
        2 * (2 + 3 * self.confounders().terms.len())
    }

    /// A hospital's sums for [`Diagnostics::new`]. For each arm: the extreme weights, the squares
    /// of relative weights, and each confounder's weighted sum, sum, and sum of squares.
    pub(super) fn balance(
        &self,
        variables: &Variables,
        data: &Observations,
        totals: &Totals,
    ) -> Result<Vec<f64>, JobError> {
        let (weights, matrix) = (self.weights(variables, data)?, data.matrix(&self.confounders())?);
        let mut arms = [0, 1].map(|_| vec![0.0; 2 + 3 * matrix.columns.len()]);
        for (at, (weight, arm)) in weights.into_iter().zip(self.arms(data)?).enumerate() {
            let (sums, share) = (&mut arms[arm], weight / totals.weights[arm]);
            let relative = share * totals.records[arm];
            sums[0] += f64::from(share > LARGEST_SHARE && relative > LARGEST_MULTIPLE);
            sums[1] += relative * relative;
            for (sums, x) in sums[2..].chunks_mut(3).zip(matrix.row(at)) {
                sums[0] += relative * x;
                sums[1] += x;
                sums[2] += x * x;
            }
        }
        Ok(arms.concat())
    }

    /// Multiplies the weights by the share of their arm.
    pub(super) fn stabilize(&mut self, totals: &Totals) {
        self.factors = totals.records.map(|records| records / totals.records.iter().sum::<f64>());
    }

    fn arms(&self, data: &Observations) -> Result<Vec<usize>, JobError> {
        let Some((treatment, _)) = &self.propensity else {
            return Ok(vec![0; data.outcomes.len()]);
        };
        Ok(treatment.arms(data)?.into_iter().map(|arm| usize::from(arm == 1.0)).collect())
    }

    /// The main effects of the propensity model.
    fn confounders(&self) -> Design {
        let terms = self.propensity.iter().flat_map(|(_, fitted)| &fitted.design.terms);
        let is_main = |term: &&Term| !matches!(term.source, Source::Constant | Source::Product(_));
        Design { terms: terms.filter(is_main).cloned().collect() }
    }
}

impl Totals {
    /// Reads the sum of the hospitals' [totals](Weighting::totals).
    pub(super) fn new(sums: &[f64]) -> Result<Totals, JobError> {
        let problem = match sums[..4].iter().position(|invalid| *invalid != 0.0) {
            Some(0) => phrase!(
                "weights must be positive; exclude the other records",
                "权重须为正数；请排除其他记录",
            ),
            Some(1) => phrase!(
                "an exposure must be positive, and an offset between -25 and 25; exclude the \
                 other records",
                "暴露量须为正数，偏移量须在 -25 至 25 之间；请排除其他记录",
            ),
            Some(2) => phrase!(
                "the outcome of a Poisson regression cannot be negative",
                "泊松回归的结局不能为负数",
            ),
            Some(_) => return Err(extreme()),
            None => {
                let intercept = (sums[8] / sums[9]).ln();
                return Ok(Totals {
                    records: [sums[4], sums[5]],
                    weights: [sums[6], sums[7]],
                    intercept: if intercept.is_finite() { intercept } else { 0.0 },
                });
            }
        };
        Err(JobError::question("model", problem))
    }
}

impl Diagnostics {
    /// Reads the sum of the hospitals' [balance](Weighting::balance).
    pub(super) fn new(sums: &[f64], totals: &Totals) -> Result<Diagnostics, JobError> {
        let arms: [&[f64]; 2] = sums.split_at(sums.len() / 2).into();
        if arms.iter().any(|sums| sums[0] != 0.0) {
            return Err(extreme());
        }
        let difference = |at: usize| {
            let [control, treated] = [0, 1].map(|arm| {
                let (sums, records) = (&arms[arm][at..], totals.records[arm]);
                (sums[0] / records, (sums[2] - sums[1] * sums[1] / records) / (records - 1.0))
            });
            (treated.0 - control.0).abs() / f64::midpoint(control.1, treated.1).sqrt()
        };
        let differences = (2..arms[0].len()).step_by(3).map(difference);
        let size = |arm: usize| totals.records[arm].powi(2) / arms[arm][1].max(1.0);
        Ok(Diagnostics {
            effective_size: size(0) + size(1),
            imbalance: differences.filter(|difference| difference.is_finite()).reduce(f64::max),
        })
    }
}

fn extreme() -> JobError {
    JobError::question(
        "model",
        phrase!(
            "extreme weights: single records would dominate the estimate; cap the weights, \
             `truncate` the propensity scores, or restrict the study to patients who could get \
             either treatment",
            "权重过于极端，个别记录将主导估计结果；请限制权重、用 `truncate` 截断倾向评分，\
             或只纳入两种处理都可能接受的患者",
        ),
    )
}
