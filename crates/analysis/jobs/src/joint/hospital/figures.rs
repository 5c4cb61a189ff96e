//! A hospital's patients in the figures of an answer, and in the cells that it implies.

use borsh::BorshSerialize;

use super::{Hospital, foreign_call};
use crate::cell_key::{Meaning, Seed};
use crate::census::Spread;
use crate::error::JobError;
use crate::implied::Entries;
use crate::joint::call::Call;
use crate::joint::numbers::Numbers;
use crate::joint::{Member, survey};
use crate::nearness::{noisy_entry, noisy_model};
use crate::question::Kind;
use crate::selection::Selection;

/// Entries that three rounds need, with the parts of the call that they depend on.
#[derive(Default)]
pub(super) struct Cached {
    key: Vec<u8>,
    entries: Entries,
}

impl Hospital {
    /// The counts behind a model, and the patients of its figures.
    pub(super) fn census(&mut self, call: &Call) -> Result<Vec<i128>, JobError> {
        let (census, mut numbers) = (self.named(call)?.census(&call.names), Numbers::default());
        numbers.census(&census, &self.printed(call)?, &self.key)?;
        Ok(numbers.0)
    }

    pub(super) fn survey(&mut self, call: &Call, roster: &[Member]) -> Result<Vec<i128>, JobError> {
        let (rules, keys) = (self.terms.rules, self.printed(call)?[0].1.keys());
        let seed = rules.is_noisy().then(|| Seed::new(keys, &Meaning::whole(&self.query)));
        let data = self.observations(&call.amounts)?;
        let (sums, is_sparse) = survey::write(data, seed, rules);
        // Only capped outcomes are tested for a long tail.
        let capped = if rules.is_noisy() { &data.outcomes[..] } else { &[] };
        let (records, outcome) = (capped.len() as u64, Spread::of(capped.iter().copied()));
        let flags = roster.iter().map(|member| f64::from(is_sparse && member.name == self.name));
        let mut numbers = Numbers::default();
        numbers.spread(records, outcome)?;
        numbers.amounts(&Vec::from_iter(sums.into_iter().chain(flags)))?;
        Ok(numbers.0)
    }

    /// The [marks](crate::implied::codes) of each numeric column.
    pub(super) fn marks(&mut self, call: &Call) -> Result<Vec<i128>, JobError> {
        let marks = if self.terms.question.kind == Kind::Table {
            self.counts(&call.names)?.marks.clone()
        } else {
            self.observations(&call.amounts)?.marks()
        };
        Ok(marks.into_iter().flatten().map(|mark| mark as i128).collect())
    }

    /// This hospital's patients in each figure and implied cell that has an identifier.
    pub(super) fn parts(&mut self, call: &Call, ids: &[Option<u64>]) -> Result<Entries, JobError> {
        let mut parts = self.printed(call)?;
        if ids.len() > parts.len() {
            parts.extend(self.implied(call)?);
        }
        if parts.len() != ids.len() {
            return Err(foreign_call());
        }
        let shown = parts.into_iter().zip(ids).filter_map(|(part, id)| Some((part, (*id)?)));
        let entries = shown.map(|((measured, people), id)| match self.terms.question.kind {
            _ if !self.terms.rules.is_noisy() => (measured, people),
            Kind::Table => noisy_entry(&measured, &people, id),
            _ => noisy_model(&self.query, &people, id),
        });
        Ok(entries.collect())
    }

    pub(super) fn implied(&mut self, call: &Call) -> Result<Entries, JobError> {
        let plan = &call.annex.plan;
        let (key, question) = (cache_key(call, plan), self.terms.question.clone());
        if self.implied.key != key {
            let mut entries = if question.kind == Kind::Table {
                self.counts(&call.names)?;
                let (_, counts) = self.counts.as_ref().ok_or_else(foreign_call)?;
                let mut selection = Selection::new(&question, &self.tables, &self.key)?;
                selection.released = self.released.clone();
                plan.table_cells(&counts.contributions(&question, &self.tables, &selection)?)
            } else {
                plan.model_cells(&question, &call.names, self.named(call)?)
            };
            plan.mark_reserved(&mut entries);
            self.implied = Cached { key, entries };
        }
        Ok(self.implied.entries.clone())
    }

    fn printed(&mut self, call: &Call) -> Result<Entries, JobError> {
        if self.terms.question.kind == Kind::Table {
            let counts = self.counts(&call.names)?;
            let entries = counts.figures().into_iter().map(|figure| {
                let (measured, people) = counts.people(&figure);
                (measured.to_owned(), people.cloned().unwrap_or_default())
            });
            return Ok(entries.collect());
        }
        let key = cache_key(call, &call.extremes);
        if self.printed.key != key {
            self.printed = Cached { key, entries: self.named(call)?.figures(&call.names) };
        }
        Ok(self.printed.entries.clone())
    }
}

fn cache_key(call: &Call, more: &impl BorshSerialize) -> Vec<u8> {
    borsh::to_vec(&(call.annex.analysis, call.part, &call.amounts, &call.names, more))
        .expect("every number of a call is finite")
}
