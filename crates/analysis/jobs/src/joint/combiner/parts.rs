//! The [parts](Query::part) of a query, which the combiner answers one after another.

use medveil_errors::term;

use super::{Combiner, State};
use crate::answer::Answer;
use crate::error::JobError;
use crate::joint::Terms;
use crate::query::Query;
use crate::table_one;
use crate::variables::Variables;

fn no_part() -> JobError {
    JobError::Protocol(term("the query has no such part", "查询中没有该部分"))
}

impl Combiner {
    /// The combiner of the part that a state belongs to.
    pub(super) fn with_state(terms: Terms, query: Query, state: State) -> Result<Self, JobError> {
        let part = query.part(state.call.part.into()).ok_or_else(no_part)?;
        let variables = Variables::new(&part);
        let terms = Terms { question: variables.question.clone(), ..terms };
        Ok(Combiner { terms, query, part, variables, state })
    }

    /// Sets the finished part aside and begins the next, if there is one.
    pub(super) fn next_part(&mut self) -> Result<bool, JobError> {
        if self.query.part(self.state.finished.len() + 1).is_none() {
            return Ok(false);
        }
        let mut finished = std::mem::take(&mut self.state.finished);
        finished.push(borsh::to_vec(&self.state).expect("every number of the state is finite"));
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
        state.known.profile = self.state.known.profile.take().filter(|_| !finished.is_empty());
        (state.left, state.finished) = (self.state.left.clone(), finished);
        state.review = self.state.review.clone();
        *self = Combiner::with_state(terms, self.query.clone(), state)?;
        self.advance().map(drop)
    }

    /// The answer to all parts, once the last is finished.
    pub(super) fn whole_answer(&self) -> Result<Answer, JobError> {
        let last = self.answer()?;
        if self.query.table_one.is_none() {
            return Ok(last);
        }
        let earlier = self.state.finished.iter().map(|state| {
            let state = borsh::from_slice(state).map_err(|_| no_part())?;
            Combiner::with_state(self.terms.clone(), self.query.clone(), state)?.answer()
        });
        let joint = last.joint.clone();
        let mut parts = earlier.chain([Ok(last)]).collect::<Result<Vec<_>, _>>()?;
        Ok(Answer { joint, ..table_one::combine(&self.query, parts.remove(0), parts) })
    }
}
