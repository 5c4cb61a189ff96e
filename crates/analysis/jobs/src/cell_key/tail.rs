//! Decides whether a result is too sensitive to [capping](super::flatten) to leave unreviewed.
//!
//! The actual change cannot decide that: it depends on the capped patients alone, so a hold would
//! show that one of them has an extreme value. The test looks only at the values after capping.
//! If these still have a long tail, the few patients at its end carry the result.

use crate::census::{Census, Spread};
use crate::doubt::Doubt;
use crate::error::JobError;
use crate::question::{Kind, Question};

/// A tail is long if the cap is more standard deviations from the mean than this. Exponential
/// values reach that only with over 20,000 patients.
const LONG: f64 = 8.0;
/// It matters to a model if one patient at the cap moves the mean by this many standard errors.
const MATERIAL_IN_MODEL: f64 = 0.1;
/// A table's intervals have an allowance for capping, so they tolerate more.
pub(super) const MATERIAL_IN_TABLE: f64 = 0.35;
/// The noise in the logarithm of a model's tail, so that no patient tips the verdict for certain.
const NOISE_SD: f64 = 0.15;

/// Some values after capping.
pub(super) struct Tail {
    /// The distance from the mean to the farther cap.
    pub(super) reach: f64,
    pub(super) sd: f64,
    pub(super) values: f64,
}

impl Tail {
    pub(super) fn is_long(&self, material: f64) -> bool {
        self.sd > 0.0 && self.reach / self.sd > LONG.max(material * self.values.sqrt())
    }
}

impl Census {
    /// Doubts a regression whose capped `outcome` has a long tail.
    pub(crate) fn screen_tail(
        &mut self,
        question: &Question,
        outcome: Spread,
    ) -> Result<(), JobError> {
        let (Some(seed), Some(&[low, negated_high])) = (self.seed, self.extremes.last_chunk())
        else {
            return Ok(());
        };
        let is_flag = question.is_yes_or_no() || low == 0.0 && negated_high == -1.0;
        if is_flag || question.kind != Kind::Regression {
            return Ok(());
        }

        let values = self.records as f64;
        let reach = (outcome.mean - low).max(-negated_high - outcome.mean);
        let reach = reach * (NOISE_SD * seed.normal("tail")).exp();
        let tail = Tail { reach, sd: (outcome.squares / values).sqrt(), values };
        self.review.raise(Doubt::Distorted, tail.is_long(MATERIAL_IN_MODEL))
    }
}
