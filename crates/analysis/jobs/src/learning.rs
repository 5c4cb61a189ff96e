//! Federated learning: the model specification, the training step and the result.

use medveil_errors::phrase;
use medveil_words::words;
use serde::{Deserialize, Serialize};

use crate::answer::line;
use crate::design::{Design, Source, Term};
use crate::error::JobError;
use crate::network::Network;
use crate::observations::Names;
use crate::prepared::declared;
use crate::question::{Kind, Question};
use crate::sheet::Sheet;

/// The most rounds and parameters.
const MOST_ROUNDS: u32 = 240;
pub(crate) const MOST_PARAMETERS: usize = 500_000;

/// How a model is trained: by gradient descent with momentum, over all patients in every round.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct Learning {
    /// `logistic`, `network`, `hinge`, or the name of a [step](Step) of your own.
    pub model: String,
    /// The units of each hidden layer of a network.
    pub hidden: Vec<usize>,
    /// The number of rounds.
    pub rounds: u32,
    /// The learning rate.
    pub rate: f64,
    /// The share of a round's change that goes into the next.
    pub momentum: f64,
    /// The penalty on the parameters: half of their squares times this is added to the mean loss.
    pub l2: f64,
    /// The longest gradient of one patient. By default it is 1024, or with noise the longest that
    /// a logistic model can have.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clip: Option<f64>,
}

impl Default for Learning {
    fn default() -> Learning {
        let (model, hidden) = ("logistic".to_owned(), Vec::new());
        Learning { model, hidden, rounds: 40, rate: 1.0, momentum: 0.8, l2: 0.0, clip: None }
    }
}

/// A model's training step for one record. Implement it to train a model of your own.
///
/// Whatever it returns, each patient's gradient is clipped, and the sums get their noise and their
/// masks. So the guarantee of privacy holds for every step that keeps nothing from one record to
/// the next. A step is code that the hospital chose to run: a question only names it.
///
/// For the command and its custodians, list the step in `src/steps.rs` of this crate. A program of
/// your own passes it to both sides:
///
/// ```
/// use std::sync::Arc;
///
/// use medveil_jobs::joint::{Combiner, Hospital, Member, Terms};
/// use medveil_jobs::{JobError, Step};
///
/// /// A linear support vector machine.
/// struct Hinge;
///
/// impl Step for Hinge {
///     fn start(&self, inputs: usize) -> Vec<f64> {
///         vec![0.0; inputs]
///     }
///
///     fn gradient(&self, weights: &[f64], inputs: &[f64], outcome: f64, sum: &mut [f64]) -> f64 {
///         let sign = 2.0 * outcome - 1.0;
///         let score: f64 = weights.iter().zip(inputs).map(|(w, x)| w * x).sum();
///         if sign * score < 1.0 {
///             sum.iter_mut().zip(inputs).for_each(|(sum, x)| *sum -= sign * x);
///         }
///         (1.0 - sign * score).max(0.0)
///     }
/// }
///
/// // The question says: learning = { model = "mine" }
/// fn at_home(hospital: Hospital) -> Hospital {
///     hospital.with_step("mine", Arc::new(Hinge))
/// }
/// fn combiner(terms: Terms, roster: &[Member]) -> Result<Combiner, JobError> {
///     Combiner::with_step(terms, roster, &Hinge)
/// }
/// ```
pub trait Step: Send + Sync {
    /// The parameters before the first round, for records with so many inputs.
    fn start(&self, inputs: usize) -> Vec<f64>;

    /// Adds the gradient of one record's loss to `sum`, and returns the loss. The inputs are from
    /// -1 to 1, and the outcome is 0 or 1.
    fn gradient(&self, weights: &[f64], inputs: &[f64], outcome: f64, sum: &mut [f64]) -> f64;
}

/// A trained model.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct Model {
    /// Its name.
    pub model: String,
    /// The units of its hidden layers.
    pub hidden: Vec<usize>,
    /// The column of the outcome.
    pub outcome: String,
    /// The patients of the last round.
    pub patients: u64,
    /// Its inputs, in order.
    pub inputs: Vec<Input>,
    /// The result of each round.
    pub rounds: Vec<Trained>,
    /// Its parameters: see [`Network`].
    pub weights: Vec<f64>,
}

/// An input of a model.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Input {
    pub column: String,
    /// The input is 1 for this group, and otherwise 0.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// The input goes from -1 to 1 as the amount goes through this range.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub range: Option<[f64; 2]>,
}

/// A round of training.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Trained {
    /// The mean loss before the round. A patient's counts up to 4.
    pub loss: f64,
    /// The epsilon that was spent until its end.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub epsilon: Option<f64>,
    /// The SHA-256 digest of the weights after it, as little-endian floats of 64 bits.
    pub weights: String,
}

/// Whether training ended at a minimum of the loss.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Convergence {
    Converged,
    NotConverged,
    /// The noise is larger than the remaining gradient.
    Unknown,
}

impl Convergence {
    pub(crate) fn sheet(self) -> Sheet {
        let (title, advice) = match self {
            Convergence::Converged => (words("Training has converged", "训练已收敛"), None),
            Convergence::NotConverged => (
                words("Warning: training has not converged", "警告：训练尚未收敛"),
                Some(words(
                    "The weights were still changing. Raise `rounds` or adjust `rate`; for \
                     estimates with intervals, use a regression.",
                    "权重仍在变化。请增大 `rounds` 或调整 `rate`；如需带置信区间的估计，请用回归。",
                )),
            ),
            Convergence::Unknown => (
                words("Training may not have converged", "训练可能尚未收敛"),
                Some(words("The noise hides the remaining gradient.", "噪声掩盖了剩余的梯度。")),
            ),
        };
        Sheet { notes: Vec::from_iter(advice), ..Sheet::new(title, Vec::new()) }
    }
}

impl Learning {
    pub(crate) fn check(question: &Question) -> Result<(), JobError> {
        let refuse = |problem| Err(JobError::question("learning", problem));
        if question.kind != Kind::Learning {
            let problem = phrase!("it belongs to the kind `learning`", "仅适用于 `learning` 类型");
            return question.learning.as_ref().map_or(Ok(()), |_| refuse(problem));
        }
        if !question.is_yes_or_no() || question.predictors.is_empty() {
            return refuse(phrase!(
                "it needs `predictors`, and outcome = {{ column = ..., is = ... }}",
                "须设置 `predictors` 和 outcome = {{ column = ..., is = ... }}",
            ));
        }
        let mut predictors = question.predictors.iter();
        if let Some(at) = predictors.position(|of| of.range.is_none() && !of.is_declared()) {
            let problem = phrase!(
                "learning needs its `range`, `bands` or `values`",
                "模型训练须为其设置 `range`、`bands` 或 `values`",
            );
            return Err(JobError::question(format!("predictors {}", at + 1), problem));
        }
        let of = Learning::of(question);
        if !(1..=MOST_ROUNDS).contains(&of.rounds) {
            return refuse(phrase!(
                "`rounds` is from 1 to {MOST_ROUNDS}",
                "`rounds` 须在 1 至 {MOST_ROUNDS} 之间"
            ));
        }
        if ![of.rate, of.clip.unwrap_or(1.0)].iter().all(|of| (1e-6..=1e6).contains(of)) {
            return refuse(phrase!(
                "`rate` and `clip` are from 0.000001 to 1000000",
                "`rate` 和 `clip` 须在 0.000001 至 1000000 之间",
            ));
        }
        if !(0.0..1.0).contains(&of.momentum) || !(0.0..=1.0).contains(&(of.l2 * of.rate)) {
            return refuse(phrase!(
                "`momentum` is from 0 to below 1, and `l2` from 0 to 1 / `rate`",
                "`momentum` 须不小于 0 且小于 1，`l2` 须在 0 至 1 / `rate` 之间",
            ));
        }
        if of.hidden.len() > 8 || of.hidden.iter().any(|units| !(1..=4096).contains(units)) {
            return refuse(phrase!(
                "`hidden` has at most 8 layers, of 1 to 4096 units",
                "`hidden` 最多 8 层，每层 1 至 4096 个单元",
            ));
        }
        if of.network().is_some() && (of.model == "network") == of.hidden.is_empty() {
            return refuse(phrase!(
                "`hidden` belongs to the model `network`, which needs it",
                "`hidden` 仅适用于 `network` 模型，且为其必填项",
            ));
        }
        let inputs = design(question).terms.len();
        let of_layer = |(inputs, units): (usize, usize)| (inputs + 1) * units;
        let parameters = of.network().map_or(0, |of| of.layers(inputs).map(of_layer).sum());
        if parameters > MOST_PARAMETERS {
            return refuse(phrase!(
                "{parameters} parameters, at most {MOST_PARAMETERS} are allowed",
                "参数有 {parameters} 个，上限为 {MOST_PARAMETERS}"
            ));
        }
        Ok(())
    }

    pub(crate) fn of(question: &Question) -> Learning {
        question.learning.clone().unwrap_or_default()
    }

    /// The network, if the model is one.
    pub(crate) fn network(&self) -> Option<Network> {
        let is_known = ["logistic", "network"].contains(&self.model.as_str());
        is_known.then(|| Network { hidden: self.hidden.clone() })
    }

    pub(crate) fn unknown(&self) -> JobError {
        let known = crate::steps::names().collect::<Vec<_>>().join(", ");
        let problem = phrase!(
            "there is no model `{}`; this build has {known}",
            "没有模型 `{}`；可用：{known}",
            self.model
        );
        JobError::question("learning", problem)
    }
}

/// Which predictors of learning are amounts, and the groups of the others.
pub(crate) fn predictors(question: &Question) -> (Vec<bool>, Names) {
    let amounts: Vec<bool> = question.predictors.iter().map(|of| of.range.is_some()).collect();
    let of_column = |group| declared(group).into_iter().map(Some).collect();
    let names = question.grouped(&amounts).map(of_column).collect();
    (amounts, names)
}

/// The inputs, in the order of the predictors. The first group of a column has none.
pub(crate) fn design(question: &Question) -> Design {
    let (mut terms, mut amounts, mut groups) = (Vec::new(), 0, 0);
    for (predictor, group) in (0..).zip(&question.predictors) {
        if let Some([low, high]) = group.range {
            let (source, spread) = (Source::Amount { at: amounts }, (high - low) / 2.0);
            terms.push(Term { source, predictor, center: low + spread, spread });
            amounts += 1;
            continue;
        }
        let names = declared(group);
        terms.extend(names[1..].iter().map(|name| {
            let (name, reference) = (name.clone(), names[0].clone());
            let source = Source::Group { at: groups, name, reference };
            Term { source, predictor, center: 0.0, spread: 1.0 }
        }));
        groups += 1;
    }
    Design { terms }
}

impl Model {
    /// The weights for spreadsheets. Those of a linear model have their inputs beside them.
    pub(crate) fn to_csv(&self, convergence: Option<Convergence>) -> String {
        let converged = match convergence {
            Some(Convergence::Converged) => "yes",
            Some(Convergence::NotConverged) => "no",
            Some(Convergence::Unknown) | None => "unknown",
        };
        let head =
            line(&["parameter", "column", "group", "weight", "converged"].map(ToOwned::to_owned));
        let rows = self.weights.iter().enumerate().map(|(at, weight)| {
            let (column, group) =
                match (["logistic", "hinge"].contains(&&*self.model), at.checked_sub(1)) {
                    (true, None) => ("(constant)".to_owned(), None),
                    (true, Some(at)) => {
                        (self.inputs[at].column.clone(), self.inputs[at].group.clone())
                    }
                    (false, _) => (String::new(), None),
                };
            line(&[
                at.to_string(),
                column,
                group.unwrap_or_default(),
                weight.to_string(),
                converged.to_owned(),
            ])
        });
        std::iter::once(head).chain(rows).collect()
    }
}
