//! The patients of one delivery, with their pseudonyms.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Mutex, PoisonError};

use borsh::{BorshDeserialize, BorshSerialize};
use foldhash::HashSet;
use medveil_anonymity::fingerprint::push;
use medveil_deid_core::assess::NOBODY;
use medveil_deid_core::kind::Kind;

use super::FrozenLabels;
use crate::bind::{Binding, SUBJECT_KINDS};
use crate::block::ColumnBlock;
use crate::fingerprints::patient_key;
use crate::transformed::TransformedBlock;

/// Sorted pairs of a patient and a pseudonym, which is empty if it is not known.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub struct Roll(pub(super) Vec<(u64, Box<str>)>);

/// Collects a [`Roll`] from blocks of records, on any thread.
#[derive(Default)]
pub struct RollCall {
    released: Mutex<(Roll, HashSet<u64>)>,
    dropped: Mutex<BTreeSet<u64>>,
}

impl Roll {
    pub(super) fn new(mut pairs: Vec<(u64, Box<str>)>) -> Roll {
        pairs.sort_unstable();
        pairs.dedup();
        pairs.shrink_to_fit();
        Roll(pairs)
    }

    /// The roll of a delivery of which only the labelled patients were seen, such as one on a
    /// cluster. `self` is that of the delivery before.
    #[must_use]
    pub fn continued(&self, labels: &FrozenLabels) -> Roll {
        self.filtered(|patient| labels.member(patient).is_none_or(|member| member.is_present))
    }

    #[must_use]
    pub fn filtered(&self, stays: impl Fn(u64) -> bool) -> Roll {
        Roll(self.0.iter().filter(|(patient, _)| stays(*patient)).cloned().collect())
    }

    #[must_use]
    pub fn union(self, other: Roll) -> Roll {
        self.with(other.0)
    }

    /// Adds the fingerprints and pseudonyms of patients in other formats.
    #[must_use]
    pub fn with(mut self, others: impl IntoIterator<Item = (u64, Box<str>)>) -> Roll {
        self.0.extend(others.into_iter().map(|(patient, name)| (patient_key(patient), name)));
        Roll::new(self.0)
    }

    /// Adds the labelled patients whom it lacks.
    #[must_use]
    pub fn including(mut self, labels: &FrozenLabels) -> Roll {
        let present = labels.members.iter().filter(|member| member.is_present);
        let missing = present.filter(|member| !self.contains(member.patient));
        let missing: Vec<_> = missing.map(|member| (member.patient, Box::default())).collect();
        self.0.extend(missing);
        Roll::new(self.0)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn patients(&self) -> impl Iterator<Item = u64> {
        self.0.chunk_by(|a, b| a.0 == b.0).map(|pairs| pairs[0].0)
    }

    pub fn contains(&self, patient: u64) -> bool {
        self.0.binary_search_by_key(&patient, |(other, _)| *other).is_ok()
    }

    /// The patient with this fingerprint, as the roll knows them.
    pub fn find(&self, fingerprint: u64) -> Option<u64> {
        Some(patient_key(fingerprint)).filter(|patient| self.contains(*patient))
    }

    /// The known pseudonyms, each with its patient.
    pub fn pseudonyms(&self) -> impl Iterator<Item = (u64, &str)> {
        let pairs = self.0.iter().map(|(patient, pseudonym)| (*patient, &**pseudonym));
        pairs.filter(|(_, pseudonym)| !pseudonym.is_empty())
    }
}

impl RollCall {
    /// Adds the released records of a block. `people` are their patients.
    pub(crate) fn add(
        &self,
        binding: &Binding,
        rows: &ColumnBlock,
        (people, done): (&[u64], &TransformedBlock),
    ) {
        // The table that leads to these patients has them too.
        if binding.model.as_ref().is_some_and(|model| model.table.through.is_some()) {
            return;
        }
        if done.dropped.contains(&true) {
            let mut dropped = self.dropped.lock().unwrap_or_else(PoisonError::into_inner);
            let unlisted = binding.unlisted_rows(rows);
            let rows = (0..people.len()).filter(|row| done.dropped[*row] && !unlisted[*row]);
            let room = LONGEST_ROLL.saturating_sub(dropped.len());
            dropped.extend(rows.map(|row| patient_key(people[row])).take(room));
        }
        let column = pseudonym_column(binding);
        let pair = |row: usize| {
            let pseudonym = column.map_or("", |at| done.released(binding, rows, row, at));
            (people[row], pseudonym)
        };
        let is_released = |row: usize| people[row] != NOBODY && !done.dropped[row];
        let mut pairs = Vec::new();
        let mut last = None;
        for row in (0..people.len()).filter(|row| is_released(*row)) {
            // Most records repeat the cell before, which shows without reading its text.
            let cell = column.map(|at| {
                let new = done.columns[at].as_ref().and_then(|new| new.place(row));
                (rows.columns[at].codes()[row], new)
            });
            let own = Some((people[row], cell));
            if last != own {
                last = own;
                pairs.push(pair(row));
            }
        }
        pairs.dedup();
        let (roll, seen) = &mut *self.released.lock().unwrap_or_else(PoisonError::into_inner);
        for (patient, pseudonym) in pairs {
            if seen.len() <= LONGEST_ROLL && seen.insert(push(patient, pseudonym)) {
                roll.0.push((patient_key(patient), pseudonym.into()));
            }
        }
    }

    /// Takes the patients of the records that were left out. It is empty if the roll is too long.
    pub fn take_dropped(&self) -> BTreeSet<u64> {
        let (roll, _) = &*self.released.lock().unwrap_or_else(PoisonError::into_inner);
        let dropped = &mut *self.dropped.lock().unwrap_or_else(PoisonError::into_inner);
        if roll.0.len() > LONGEST_ROLL { BTreeSet::new() } else { std::mem::take(dropped) }
    }

    /// The roll; empty if it would be too long.
    pub fn finish(self) -> Roll {
        let (roll, seen) = self.released.into_inner().unwrap_or_else(PoisonError::into_inner);
        drop(seen);
        if roll.0.len() > LONGEST_ROLL { Roll::default() } else { Roll::new(roll.0) }
    }
}

/// Shows no pseudonyms.
impl fmt::Debug for RollCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RollCall").finish_non_exhaustive()
    }
}

/// The column by which a recipient knows a table's patients. If the plan removes their key, such as
/// a resident id, it is another of their numbers.
pub(crate) fn pseudonym_column(binding: &Binding) -> Option<usize> {
    let columns = &binding.columns;
    let of_kind = |kind: &Kind| columns.iter().position(|own| own.finding.kind == Some(*kind));
    let others = SUBJECT_KINDS.iter().filter_map(of_kind);
    std::iter::once(binding.patient?).chain(others).find(|at| columns[*at].is_joinable())
}

/// It bounds the memory of a run that otherwise streams its records.
const LONGEST_ROLL: usize = 2_000_000;
