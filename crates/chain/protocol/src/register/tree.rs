//! The commitment to a register: a sparse Merkle tree over 65,536 buckets of patients (REG-6).
//!
//! A patient's place follows from their id. So a proof shows all of their decisions, or that there
//! are none, and the root does not depend on the order of imports.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_ledger::{Canonical as _, Digest};
use serde::{Deserialize, Serialize};

use super::RecordedDecision;
use crate::message::messages;

const DEPTH: usize = 16;
const EMPTY: Digest = Digest([0; 32]);

/// A patient in a bucket.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize,
)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RegisterLeaf {
    key: Digest,
    content: Digest,
}

impl RegisterLeaf {
    /// Commits to a patient's decisions. `blind` hides them from the others in the bucket.
    pub fn new(key: Digest, blind: Digest, patient: &str, decisions: &[RecordedDecision]) -> Self {
        let mut bytes = patient.to_owned().encode();
        decisions.iter().for_each(|decision| decision.encode_into(&mut bytes));
        Self { key, content: Digest::of("medveil/register-leaf/1", &[&blind.0, &bytes]) }
    }
}

messages! {
    /// All decisions of one patient, with their Merkle proof.
    #[derive(BorshSerialize, BorshDeserialize)]
    pub struct RegisterEntry {
        /// The patient's id in the hospital's records.
        pub patient: String,
        pub decisions: Vec<RecordedDecision>,
        pub key: Digest,
        pub blind: Digest,
        pub bucket: Vec<RegisterLeaf>,
        /// The siblings on the way from the top to the bucket.
        pub path: Vec<Digest>,
    }
}

impl RegisterEntry {
    /// The root that this entry proves; `None` if it is inconsistent. `index` is an
    /// [`index_digest`]. To prove absence, `key` must also be checked with [`key`].
    pub fn root(&self, index: Digest) -> Option<Digest> {
        let own = (!self.decisions.is_empty())
            .then(|| RegisterLeaf::new(self.key, self.blind, &self.patient, &self.decisions));
        if self.path.len() != DEPTH
            || !self.bucket.is_sorted_by(|a, b| a.key < b.key)
            || self.bucket.iter().find(|leaf| leaf.key == self.key) != own.as_ref()
        {
            return None;
        }
        let mut hash = bucket_hash(&self.bucket);
        for (depth, sibling) in self.path.iter().enumerate().rev() {
            let is_right = goes_right(bucket_number(self.key), depth);
            hash = if is_right { node(*sibling, hash) } else { node(hash, *sibling) };
        }
        Some(seal(index, hash))
    }

    /// Whether a [`draw`] selects this entry.
    pub fn is_drawn(&self, draw: Digest) -> bool {
        let turns = bucket_number(draw) ^ bucket_number(self.key);
        (0..DEPTH)
            .zip(&self.path)
            .all(|(depth, sibling)| !goes_right(turns, depth) || *sibling == EMPTY)
            && pick(&self.bucket, draw).is_some_and(|leaf| leaf.key == self.key)
    }
}

/// The non-empty nodes of each level by their numbers, from the buckets up.
#[derive(Debug)]
pub struct Tree(Vec<Vec<(u16, Digest)>>);

impl Tree {
    /// Builds the tree from the hashes of buckets, in ascending order of their numbers.
    pub fn new(mut buckets: Vec<(u16, Digest)>) -> Self {
        buckets.retain(|(_, hash)| *hash != EMPTY);
        let mut levels = vec![buckets];
        for level in 0..DEPTH {
            let parents = levels[level].chunk_by(|a, b| a.0 / 2 == b.0 / 2).map(|children| {
                let mut pair = [EMPTY; 2];
                children.iter().for_each(|(number, hash)| pair[usize::from(number % 2)] = *hash);
                (children[0].0 / 2, node(pair[0], pair[1]))
            });
            levels.push(parents.collect());
        }
        Self(levels)
    }

    /// The commitment for the ledger.
    pub fn root(&self, index: Digest) -> Digest {
        seal(index, self.get(DEPTH, 0))
    }

    /// The Merkle path of a bucket.
    pub fn path(&self, bucket: u16) -> Vec<Digest> {
        (0..DEPTH).rev().map(|level| self.get(level, (bucket >> level) ^ 1)).collect()
    }

    /// The bucket of a [`draw`]: the walk follows its bits, and turns away from empty subtrees.
    pub fn drawn_bucket(&self, draw: Digest) -> u16 {
        (0..DEPTH).rev().fold(bucket_number(draw), |bucket, level| {
            if self.get(level, bucket >> level) == EMPTY { bucket ^ (1 << level) } else { bucket }
        })
    }

    fn get(&self, level: usize, number: u16) -> Digest {
        let nodes = &self.0[level];
        nodes.binary_search_by_key(&number, |node| node.0).map_or(EMPTY, |found| nodes[found].1)
    }
}

/// A patient's place. Only the hospital and its auditors have `index_key`.
pub fn key(index_key: Digest, patient: &str) -> Digest {
    Digest::of("medveil/register-key/1", &[&index_key.0, patient.as_bytes()])
}

/// The public commitment to an index key.
pub fn index_digest(index_key: Digest) -> Digest {
    Digest::of("medveil/register-index/1", &[&index_key.0])
}

/// The bucket of a key.
pub fn bucket_number(key: Digest) -> u16 {
    u16::from_be_bytes([key.0[0], key.0[1]])
}

/// The hash of a bucket whose leaves are sorted by key.
pub fn bucket_hash(leaves: &[RegisterLeaf]) -> Digest {
    let parts: Vec<&[u8]> =
        leaves.iter().flat_map(|leaf| [&leaf.key.0[..], &leaf.content.0[..]]).collect();
    if leaves.is_empty() { EMPTY } else { Digest::of("medveil/register-bucket/1", &parts) }
}

/// One draw of an auditor's sample (REG-7).
pub fn draw(seed: &str, number: u32) -> Digest {
    Digest::of("medveil/register-draw/1", &[&number.to_be_bytes(), seed.as_bytes()])
}

/// The member of a bucket that a draw selects.
pub fn pick<T>(bucket: &[T], draw: Digest) -> Option<&T> {
    bucket.get((u32::from_be_bytes(*draw.0.last_chunk()?) as usize).checked_rem(bucket.len())?)
}

fn goes_right(bucket: u16, depth: usize) -> bool {
    (bucket >> (DEPTH - 1 - depth)) & 1 == 1
}

fn node(left: Digest, right: Digest) -> Digest {
    if (left, right) == (EMPTY, EMPTY) {
        return EMPTY;
    }
    Digest::of("medveil/register-node/1", &[&left.0, &right.0])
}

fn seal(index: Digest, top: Digest) -> Digest {
    Digest::of("medveil/register-root/1", &[&index.0, &top.0])
}
