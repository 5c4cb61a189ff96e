//! Shard corruption and read errors.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use crate::Digest;

/// The reason why a member returned no bytes.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SourceError {
    /// It does not have them, or cannot be reached.
    #[error("absent")]
    Absent,
    /// It did not answer in time.
    #[error("no answer within {} ms", waited.as_millis())]
    Slow {
        /// The time after which the request was given up.
        waited: Duration,
    },
    /// It answered with an error.
    #[error("failed: {what}")]
    Failed {
        /// Its answer.
        what: String,
    },
}

/// A fault of a shard.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FaultKind {
    /// The member returned no bytes.
    #[error(transparent)]
    Source(#[from] SourceError),
    /// The member returned a wrong number of bytes.
    #[error("{found} bytes instead of {expected}")]
    Length {
        /// The number of bytes returned.
        found: u64,
        /// The number of bytes expected.
        expected: u64,
    },
    /// The table does not match the manifest.
    #[error("the table is not the manifest's")]
    WrongTable,
    /// A piece does not match its leaf.
    #[error("the piece of stripe {stripe} is wrong")]
    WrongPiece { stripe: u64 },
    /// The object has no such shard or segment.
    #[error("the object has no such shard or segment")]
    Unknown,
}

impl FaultKind {
    /// Whether the returned bytes are wrong. A member can be absent or slow without fault, but
    /// wrong bytes are more than a loss.
    pub fn is_wrong(&self) -> bool {
        !matches!(self, FaultKind::Source(_) | FaultKind::Unknown)
    }
}

/// A fault with its shard and segment.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("shard {shard}, segment {segment}: {kind}")]
pub struct Fault {
    pub shard: u8,
    pub segment: u64,
    /// The fault.
    pub kind: FaultKind,
}

/// The number of faults of each shard, and the first one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Faults {
    shards: BTreeMap<u8, (u64, Fault)>,
}

impl Faults {
    /// Records a fault.
    pub fn note(&mut self, fault: Fault) {
        self.shards.entry(fault.shard).and_modify(|(count, _)| *count += 1).or_insert((1, fault));
    }

    /// The number of faults of a shard.
    pub fn count(&self, shard: u8) -> u64 {
        self.shards.get(&shard).map_or(0, |(count, _)| *count)
    }

    /// The first fault of each faulty shard.
    pub fn iter(&self) -> impl Iterator<Item = &Fault> {
        self.shards.values().map(|(_, fault)| fault)
    }

    /// Whether there are no faults.
    pub fn is_empty(&self) -> bool {
        self.shards.is_empty()
    }
}

impl fmt::Display for Faults {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (at, fault) in self.iter().enumerate() {
            write!(f, "{}{fault}", if at > 0 { "; " } else { "" })?;
        }
        Ok(())
    }
}

/// The reason why sealed bytes cannot be restored from shards.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// No shard had the table to which the manifest commits.
    #[error("no table of segment {segment}: {faults}")]
    NoTable {
        segment: u64,
        /// The faults of all shards.
        faults: Faults,
    },
    /// Too few shards had the right piece.
    #[error("stripe {stripe}: {good} good pieces, {needed} are needed: {faults}")]
    TooFew {
        stripe: u64,
        /// The number of right pieces.
        good: u8,
        /// The number of pieces that are needed.
        needed: u8,
        /// The faults of the other shards.
        faults: Faults,
    },
    /// The pieces to which the manifest commits are not the code of one stripe. Whoever made the
    /// shards made them wrong.
    #[error(
        "stripe {stripe} was not encoded as the manifest claims: piece {shard} does not belong to \
         the others"
    )]
    Inconsistent {
        stripe: u64,
        /// The first piece that does not belong to the others.
        shard: u8,
    },
    /// The object does not have this stripe or segment.
    #[error("the object has no stripe {stripe}")]
    NoSuchStripe {
        /// The requested stripe.
        stripe: u64,
    },
    /// The manifest belongs to another object.
    #[error("the manifest has digest {found}, the ledger says {expected}")]
    WrongManifest {
        /// The digest of the given manifest.
        found: Digest,
        /// The digest on the ledger.
        expected: Digest,
    },
}

impl From<ReadError> for std::io::Error {
    fn from(error: ReadError) -> Self {
        std::io::Error::new(std::io::ErrorKind::InvalidData, error)
    }
}
