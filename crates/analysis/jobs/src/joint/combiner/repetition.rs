//! The rounds that [repeat](crate::told::repetition) an earlier answer.

use super::{Combiner, Progress};
use crate::doubt::Doubt;
use crate::error::JobError;
use crate::joint::call::Ask;
use crate::joint::numbers::impossible_sum;
use crate::joint::recall;
use crate::told::repetition::Recollection;

impl Combiner {
    /// Also asks in the first round whether the recipient has had this answer. A
    /// [holding](Combiner::holding) combiner then holds each new exact one. Call this last before
    /// that round.
    #[must_use]
    pub fn recalling(mut self) -> Combiner {
        // Under differential privacy, each answer has fresh noise and is paid for.
        if self.study.question.privacy.is_none() {
            self.state.call.annex.also.push(Ask::Recall);
            let review = &mut self.state.review;
            review
                .raised
                .extend((review.holds && !self.terms.rules.is_noisy()).then_some(Doubt::Exact));
        }
        self
    }

    /// The progress after a round with this sum, unless a new answer is computed.
    pub(super) fn repeat(&mut self, sum: &[i128]) -> Result<Option<Progress>, JobError> {
        let (call, hospitals) = (&mut self.state.call, self.state.roster.len());
        if let Ask::Repeat(bytes) = call.ask {
            let output = recall::read(sum, bytes).ok_or_else(impossible_sum)?;
            return Ok(Some(Progress::Repeated(Box::new(output))));
        }
        if !matches!(call.annex.also.last(), Some(Ask::Recall)) {
            return Ok(None);
        }

        let numbers = &sum[sum.len() - Recollection::NUMBERS..];
        let found = Recollection::from_numbers(numbers);
        if found.length > recall::LONGEST
            || !found.repeats(&self.study, self.terms.rules, hospitals)
        {
            return found.raise(&mut self.state.review).map(|()| None);
        }
        call.annex.also.clear();
        (call.round, call.ask) = (call.round + 1, Ask::Repeat(found.length as u32));
        Ok(Some(Progress::Next))
    }
}
