//! A hospital's part in [repeating](crate::told::repetition) an earlier answer.

use super::{Hospital, foreign_call};
use crate::doubt::Doubt;
use crate::error::JobError;
use crate::output::Output;
use crate::told::repetition::{Basis, Recollection};

impl Hospital {
    /// Works with a [recalling](crate::joint::Combiner::recalling) combiner. Only an answer of the
    /// same `hospitals` is repeated, and one with the same doubts `released`. Call this before the
    /// first round.
    ///
    /// # Errors
    /// The query does not fit the data.
    pub fn recalling(mut self, hospitals: &[String], released: &[Doubt]) -> Result<Self, JobError> {
        if self.study.question.privacy.is_some() {
            return Ok(self);
        }
        let mut hospitals = hospitals.to_vec();
        hospitals.sort_unstable();
        let further = self.waiting.values().map(|analysis| (&analysis.query, &*analysis.tables));
        let analyses = std::iter::once((&self.query, &*self.tables)).chain(further);
        let rules = (self.terms.rules, &self.key);
        self.basis = Some(Basis::new(&self.study, analyses, rules, (&hospitals, released))?);
        Ok(self)
    }

    pub fn is_recalling(&self) -> bool {
        self.basis.is_some()
    }

    /// Whether it was asked for an earlier answer. The job then adds nothing to its record.
    pub fn has_repeated(&self) -> bool {
        self.has_repeated
    }

    pub(super) fn recall(&self) -> Result<(Recollection, Option<Output>), JobError> {
        let (basis, folder) =
            self.basis.as_ref().zip(self.told.as_ref()).ok_or_else(foreign_call)?;
        basis.recall((folder, &self.other_histories), &hex::encode(self.terms.job))
    }

    pub(super) fn record_basis(&self) -> Result<(), JobError> {
        let Some((basis, folder)) = self.basis.as_ref().zip(self.told.as_ref()) else {
            return Ok(());
        };
        basis.write(folder, &self.other_histories, &hex::encode(self.terms.job))
    }
}
