//! The patients of one delivery, with their pseudonyms.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};
use std::{fmt, io};

use borsh::{BorshDeserialize, BorshSerialize};
use foldhash::HashSet;
use medveil_anonymity::fingerprint::push;
use medveil_scratch::{SpillStore, StoredBytes};

use super::FrozenLabels;
use crate::cohort::patient_key;

/// Sorted pairs of a patient and a pseudonym, which is empty if it is not known.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub struct Roll(pub(super) Vec<(u64, Box<str>)>);

/// Collects a [`Roll`] from blocks of records, on any thread.
#[derive(Default)]
pub struct RollCall {
    released: Mutex<ReleasedPairs>,
    dropped: Mutex<BTreeSet<u64>>,
}

/// Nothing reads the pairs before the last table has ended, so they may wait on the disk.
struct ReleasedPairs {
    /// The fingerprint of each pair.
    seen: HashSet<u64>,
    store: SpillStore,
    pieces: Vec<io::Result<StoredBytes>>,
}

impl Default for ReleasedPairs {
    fn default() -> Self {
        let store = SpillStore::temporary(BYTES_IN_MEMORY);
        ReleasedPairs { seen: HashSet::default(), store, pieces: Vec::new() }
    }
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

    /// The key under which a roll knows the patient with this fingerprint.
    pub fn key(fingerprint: u64) -> u64 {
        patient_key(fingerprint)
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
    /// Adds patients of whom a record was left out.
    pub fn add_dropped(&self, patients: impl Iterator<Item = u64>) {
        let mut dropped = self.dropped.lock().unwrap_or_else(PoisonError::into_inner);
        let room = LONGEST_ROLL.saturating_sub(dropped.len());
        dropped.extend(patients.map(patient_key).take(room));
    }

    /// Adds released patients, each with a pseudonym.
    pub fn add_released(&self, pairs: Vec<(u64, &str)>) {
        self.released.lock().unwrap_or_else(PoisonError::into_inner).add(pairs);
    }

    /// Takes the patients of the records that were left out. It is empty if the roll is too long.
    pub fn take_dropped(&self) -> BTreeSet<u64> {
        let released = self.released.lock().unwrap_or_else(PoisonError::into_inner);
        let dropped = &mut *self.dropped.lock().unwrap_or_else(PoisonError::into_inner);
        if released.is_too_long() { BTreeSet::new() } else { std::mem::take(dropped) }
    }

    /// The roll; empty if it would be too long.
    ///
    /// # Errors
    /// Its temporary file could not be written or read.
    pub fn finish(self) -> io::Result<Roll> {
        self.released.into_inner().unwrap_or_else(PoisonError::into_inner).into_roll()
    }
}

impl ReleasedPairs {
    fn add(&mut self, pairs: Vec<(u64, &str)>) {
        let mut new = Vec::new();
        for (patient, pseudonym) in pairs {
            if !self.is_too_long() && self.seen.insert(push(patient, pseudonym)) {
                new.push((patient_key(patient), pseudonym));
            }
        }
        if !new.is_empty() {
            self.pieces.push(borsh::to_vec(&new).and_then(|bytes| self.store.put(bytes)));
        }
    }

    fn is_too_long(&self) -> bool {
        self.seen.len() > LONGEST_ROLL
    }

    fn into_roll(self) -> io::Result<Roll> {
        if self.is_too_long() {
            return Ok(Roll::default());
        }
        let mut pairs = Vec::with_capacity(self.seen.len());
        drop(self.seen);
        for piece in self.pieces {
            pairs.append(&mut borsh::from_slice(&self.store.get(&piece?)?)?);
        }
        Ok(Roll::new(pairs))
    }
}

/// Shows no pseudonyms.
impl fmt::Debug for RollCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RollCall").finish_non_exhaustive()
    }
}

/// It bounds the memory of a run that otherwise streams its records.
const LONGEST_ROLL: usize = 2_000_000;

/// The pairs of about 37,000 patients.
const BYTES_IN_MEMORY: usize = 1 << 20;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_roll_beyond_the_memory_has_each_pair_once() {
        let names = Vec::from_iter((0..50_000_u64).map(|patient| format!("{patient:016}")));
        let pairs = Vec::from_iter((0..).zip(names.iter().map(String::as_str)));
        let mut released = ReleasedPairs::default();
        for block in pairs.chunks(700).rev().chain(pairs.chunks(900)) {
            released.add(block.to_vec());
        }
        let expected = pairs.iter().map(|(patient, name)| (patient_key(*patient), *name));
        assert!(released.into_roll().unwrap().pseudonyms().eq(expected));
    }
}
