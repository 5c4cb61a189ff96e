//! The settings of a run, and its results.

use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicBool, Ordering};

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use crate::csv::dialect::Hints;
use crate::error::{TableError, Trouble};
use crate::merkle::{Builder, Checkpoints, Hash};
use crate::pipeline::Width;

/// The settings of a run. None of them changes the output.
pub struct Job<'a> {
    /// The number of worker threads.
    pub threads: NonZeroUsize,
    /// The memory for data in flight, in bytes.
    pub memory: usize,
    /// The length of the longest allowed record, in bytes.
    pub max_record: usize,
    /// The user's statements about CSV files.
    pub hints: Hints,
    /// Becomes true when the run is to stop.
    pub cancelled: &'a AtomicBool,
    /// Receives the number of input bytes that are done.
    pub progress: &'a (dyn Fn(u64) + Sync),
}

impl Job<'_> {
    /// The largest [block size](Self::block_size).
    pub const LARGEST_BLOCK: usize = 256 << 10;

    /// The [memory](Self::memory) of a run whose user has asked for none.
    pub const DEFAULT_MEMORY: usize = 128_000_000;

    /// Whether the run should trade some speed for a lower peak of memory.
    pub fn saves_memory(&self) -> bool {
        self.memory < Job::DEFAULT_MEMORY
    }

    /// The memory of which caches take their shares. A small cache of a large extract is seldom
    /// hit, so a run that [saves memory](Self::saves_memory) leaves more to its indexes.
    pub fn cache_memory(&self) -> usize {
        if self.saves_memory() { self.memory / 8 } else { self.memory }
    }

    /// The number of threads, and of items in flight.
    pub fn width(&self) -> Width {
        Width::new(self.threads)
    }

    /// The size of a block of input. A block needs about six times its size in memory until it is
    /// written. The data that one thread works on should stay in the cache of its core.
    pub fn block_size(&self) -> usize {
        const SMALLEST: usize = 64 << 10;
        (self.memory / (6 * self.width().in_flight.get())).clamp(SMALLEST, Job::LARGEST_BLOCK)
    }

    /// Fails if the run has been stopped.
    #[inline]
    pub fn check(&self) -> Result<(), TableError> {
        if self.cancelled.load(Ordering::Relaxed) {
            Err(TableError::new(Trouble::Interrupted))
        } else {
            Ok(())
        }
    }
}

/// The input or the output of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Side {
    /// The number of records, without the header.
    pub records: u64,
    /// The size of the file in bytes.
    pub bytes: u64,
    /// The Merkle root over header and records.
    #[serde(with = "crate::merkle::hex_hash")]
    pub root: Hash,
    /// The roots of blocks of records, which show where two files differ.
    #[serde(default)]
    pub checkpoints: Checkpoints,
}

impl Side {
    /// Takes the root and the checkpoints of `tree`.
    pub fn new(tree: &Builder, records: u64, bytes: u64) -> Side {
        Side { records, bytes, root: tree.root(), checkpoints: tree.checkpoints().clone() }
    }
}

/// The effects of an action on a column or path.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    BorshSerialize,
    BorshDeserialize,
)]
pub struct Counts {
    /// The number of values that left unchanged.
    pub kept: u64,
    /// The number of values that were replaced.
    pub changed: u64,
    /// The number of values that the action removed.
    pub removed: u64,
    /// The number of values that were removed because the action could not read them. They are not
    /// counted in `removed`.
    pub invalid: u64,
    /// The number of missing values.
    pub empty: u64,
}

impl std::ops::AddAssign for Counts {
    fn add_assign(&mut self, other: Counts) {
        self.kept += other.kept;
        self.changed += other.changed;
        self.removed += other.removed;
        self.invalid += other.invalid;
        self.empty += other.empty;
    }
}
