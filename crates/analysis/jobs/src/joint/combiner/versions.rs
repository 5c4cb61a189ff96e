//! Changes the [protocol](crate::joint::protocol_1) of a job, as its hospitals upgrade.

use medveil_errors::term;

use super::Combiner;
use crate::error::JobError;
use crate::joint::Terms;
use crate::joint::protocol_1::{OldState, suits_protocol_1};
use crate::query::Query;

impl Combiner {
    /// The combiner before the first round, as Medveil 0.2 makes it.
    ///
    /// # Errors
    /// The query does not [suit](suits_protocol_1) that protocol.
    pub fn in_protocol_1(mut self) -> Result<Combiner, JobError> {
        self.state.call.round = 0;
        self.begin_again(true).map(|()| self)
    }

    /// The combiner before the first round, as the previews of Medveil 0.3 make it. A query that
    /// they cannot read stays in protocol 3.
    ///
    /// # Errors
    /// As for [`new`](Combiner::new).
    pub fn in_protocol_2(mut self) -> Result<Combiner, JobError> {
        self.state.call.round = 0;
        self.begin_again(false).map(|()| self)
    }

    /// Discards the sums so far, and asks for them again from the next round on, in protocol 1 or
    /// as [`in_protocol_2`](Combiner::in_protocol_2) does.
    ///
    /// # Errors
    /// The query does not [suit](suits_protocol_1) protocol 1, or has taken too many rounds.
    pub fn begin_again(&mut self, in_protocol_1: bool) -> Result<(), JobError> {
        if in_protocol_1 && !suits_protocol_1(&self.study, self.terms.rules) {
            return Err(JobError::Protocol(term(
                "this query needs Medveil 0.3 or newer at every hospital",
                "该查询要求所有医院均使用 Medveil 0.3 或更高版本",
            )));
        }
        let terms = Terms { question: self.study.question.clone(), ..self.terms.clone() };
        let mut fresh = Combiner::for_query(terms, self.study.clone(), self.roster())?;
        let (new, old) = (&mut fresh.state, &self.state);
        (new.call.round, new.call.in_protocol_1) = (old.call.round, in_protocol_1);
        (new.left, new.review.holds) = (old.left.clone(), old.review.holds);
        if self.study.analysis.is_empty() && !self.study.question.has_hospital_intercepts() {
            new.call.annex = None;
        }
        *self = fresh;
        self.advance().map(drop)
    }

    /// Takes over from a combiner of 0.2. An exact query begins again, in a new round.
    pub(super) fn succeed(terms: Terms, query: Query, old: OldState) -> Result<Self, JobError> {
        let in_protocol_1 = suits_protocol_1(&query, terms.rules);
        let mut combiner = Combiner::for_query(terms, query, &old.roster)?;
        let state = &mut combiner.state;
        (state.call.round, state.left) = (old.round, old.left);
        if let Some(progress) = old.progress {
            (state.call, state.inquiry, state.training) = progress;
            return Ok(combiner);
        }
        combiner.begin_again(in_protocol_1).map(|()| combiner)
    }
}
