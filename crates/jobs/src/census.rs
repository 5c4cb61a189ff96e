//! The counts behind a model, by which it is refused before it is fitted.

use borsh::{BorshDeserialize, BorshSerialize};

use crate::error::JobError;
use crate::people::People;
use crate::question::{Kind, Question};
use crate::rules::Rules;
use crate::told::Told;

/// The highest share of coefficients among the patients (DataSHIELD, `nfilter.glm`).
const MOST_COEFFICIENTS: f64 = 0.33;

pub(crate) const FEW: &str = "too few patients have all these values";
pub(crate) const EARLIER: &str =
    "beside an earlier answer to the same recipient, it would tell about too few patients";
pub(crate) const FEW_APART: &str = "too few patients differ from the others: nearly all have an \
                                    amount of 0, 1 or a limit of its `range`, or are in a release \
                                    to the recipient";
pub(crate) const SMALL_GROUP: &str = "a group has too few patients: join it with others by `bands` \
                                      or `first`, or leave it out by a condition";
pub(crate) const SMALL_PREDICTOR: &str = "a group of a predictor has too few patients: join it \
                                          with others by `bands` or `first`, or leave it out by a \
                                          condition";

/// The counts of some observations.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(crate) struct Census {
    pub(crate) patients: u64,
    pub(crate) records: u64,
    /// The patients with an outcome of 1.
    pub(crate) with_outcome: u64,
    /// The patients of each group, by column: that of `by`, then the predictors.
    pub(crate) groups: Vec<Vec<u64>>,
    /// The predictors that are amounts.
    pub(crate) amounts: Vec<Spread>,
}

/// The mean of some amounts, and the sum of their squared distances from it.
#[derive(Clone, Copy, Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct Spread {
    pub(crate) mean: f64,
    pub(crate) squares: f64,
}

impl Spread {
    pub(crate) fn of(amounts: impl ExactSizeIterator<Item = f64> + Clone) -> Spread {
        let count = amounts.len().max(1) as f64;
        let rough = amounts.clone().sum::<f64>() / count;
        let around =
            |(sum, squares): (f64, f64), x: f64| (sum + (x - rough), squares + (x - rough).powi(2));
        let (sum, squares) = amounts.fold((0.0, 0.0), around);
        Spread { mean: rough + sum / count, squares: (squares - sum * sum / count).max(0.0) }
    }
}

impl Census {
    /// Refuses a model that would tell about few patients.
    pub(crate) fn check(&self, question: &Question, rules: Rules) -> Result<(), JobError> {
        let few = |patients: u64| patients < rules.fewest;
        let refuse = |reason| Err(JobError::Disclosure(reason));
        if few(self.patients) {
            return refuse(FEW);
        }
        let has_few = |groups: &Vec<u64>| groups.iter().any(|of| *of > 0 && few(*of));
        if let Some(at) = self.groups.iter().position(has_few) {
            return refuse(if at < question.by.len() { SMALL_GROUP } else { SMALL_PREDICTOR });
        }
        let is_survival = question.kind == Kind::Survival;
        // In survival everybody may have had the event.
        let without = self.patients.saturating_sub(self.with_outcome);
        let few_without = few(without) && !(is_survival && without == 0);
        if question.is_yes_or_no() && (few(self.with_outcome) || few_without) {
            return refuse("too few patients have the outcome, or too few do not have it");
        }
        let terms = |groups: &Vec<u64>| groups.iter().filter(|of| **of > 0).skip(1).count();
        let of_groups: usize = self.groups.iter().skip(question.by.len()).map(terms).sum();
        self.check_width(usize::from(!is_survival) + self.amounts.len() + of_groups)
    }

    /// Refuses a model of one hospital for one of its figures.
    pub(crate) fn check_figures(
        figures: &[(String, People)],
        rules: Rules,
        told: &Told,
    ) -> Result<(), JobError> {
        if figures.iter().any(|(_, people)| people.has_few_apart(rules.fewest)) {
            return Err(JobError::Disclosure(FEW_APART));
        }
        match figures.iter().any(|(of, people)| told.tells(of, people, rules.fewest)) {
            true => Err(JobError::Disclosure(EARLIER)),
            false => Ok(()),
        }
    }

    /// Refuses so many coefficients that they would stand for single patients.
    pub(crate) fn check_width(&self, coefficients: usize) -> Result<(), JobError> {
        match coefficients as f64 > MOST_COEFFICIENTS * self.patients as f64 {
            true => Err(JobError::Disclosure(
                "there are more coefficients than a third of the patients",
            )),
            false => Ok(()),
        }
    }
}
