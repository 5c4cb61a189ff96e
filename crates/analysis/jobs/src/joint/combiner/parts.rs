//! The [parts](Query::part) of a query, which the combiner answers one after another.

use medveil_errors::phrase;

use super::{Combiner, State};
use crate::answer::Answer;
use crate::error::JobError;
use crate::joint::Terms;
use crate::query::Query;
use crate::table_one;
use crate::variables::Variables;

pub(super) fn no_part() -> JobError {
    JobError::Protocol(phrase!("the query has no such part", "查询中没有该部分"))
}

impl Combiner {
    /// The combiner of the part that a state belongs to.
    pub(super) fn with_state(terms: Terms, study: Query, state: State) -> Result<Self, JobError> {
        let query = study.analyses()?.into_iter().nth(state.call.annex.analysis.into());
        let query = query.ok_or_else(no_part)?;
        let part = query.part(state.call.part.into()).ok_or_else(no_part)?;
        let variables = Variables::over(&part, state.roster.len());
        let terms = Terms { question: variables.question.clone(), ..terms };
        Ok(Combiner { terms, study, query, part, variables, state })
    }

    /// Sets the finished part aside and begins the next, if there is one.
    pub(super) fn next_part(&mut self) -> Result<bool, JobError> {
        if self.query.part(self.state.finished.len() + 1).is_none() {
            return Ok(false);
        }
        let mut finished = std::mem::take(&mut self.state.finished);
        let analyses = std::mem::take(&mut self.state.analyses);
        finished.push(self.state.to_bytes());
        self.state.analyses = analyses;
        self.begin_part(finished).map(|()| true)
    }

    /// Begins the part after these finished ones, in a new round.
    pub(super) fn begin_part(&mut self, finished: Vec<Vec<u8>>) -> Result<(), JobError> {
        let mut part = self.query.part(finished.len()).ok_or_else(no_part)?;
        // The declarations belong to the whole query, and a part need not use them all.
        part.columns.clear();
        let terms = Terms { question: part.question.clone(), ..self.terms.clone() };
        let Combiner { terms, mut state, .. } = Combiner::for_query(terms, part, self.roster())?;
        (state.call.round, state.call.part) = (self.round(), finished.len() as u8);
        state.call.units = self.state.call.units.take();
        state.call.annex = std::mem::take(&mut self.state.call.annex);
        state.analyses = std::mem::take(&mut self.state.analyses);
        state.known.profile = self.state.known.profile.take().filter(|_| !finished.is_empty());
        (state.left, state.finished) = (self.state.left.clone(), finished);
        state.review = self.state.review.clone();
        *self = Combiner::with_state(terms, self.study.clone(), state)?;
        self.advance().map(drop)
    }

    /// The answer to all parts, once the last is finished.
    pub(super) fn whole_answer(&self) -> Result<Answer, JobError> {
        let last = self.answer()?;
        if self.query.table_one.is_none() {
            return Ok(last);
        }
        let earlier = self.state.finished.iter().map(|state| {
            let state = State::from_bytes(state).ok_or_else(no_part)?;
            Combiner::with_state(self.terms.clone(), self.study.clone(), state)?.answer()
        });
        let joint = last.joint.clone();
        let mut parts = earlier.chain([Ok(last)]).collect::<Result<Vec<_>, _>>()?;
        Ok(Answer { joint, ..table_one::combine(&self.query, parts.remove(0), parts) })
    }
}
