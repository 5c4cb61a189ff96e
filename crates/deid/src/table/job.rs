//! The settings of a run, and its results.

use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicBool, Ordering};

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::bind::BoundColumn;
use super::csv::dialect::Hints;
use super::error::{TableError, Trouble};
use super::generalise::Generalisation;
use super::linkage::{PatientColumns, Persons, Tie};
use crate::action::Refusal;
use crate::assess::Assessment;
use crate::merkle::{Builder, Checkpoints, Hash};
use crate::pipeline::Width;
use crate::search::SearchResult;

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
    /// The number of threads, and of items in flight.
    pub fn width(&self) -> Width {
        Width::new(self.threads)
    }

    /// The size of a block of input. A block needs about six times its size in memory until it is
    /// written. The data that one thread works on should stay in the cache of its core.
    pub fn block_size(&self) -> usize {
        const SMALLEST: usize = 64 << 10;
        const LARGEST: usize = 256 << 10;
        (self.memory / (6 * self.width().in_flight.get())).clamp(SMALLEST, LARGEST)
    }

    /// Fails if the run has been stopped.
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

/// The result of a run for one table.
#[derive(Debug)]
pub struct TableOutcome {
    /// The format with its details, such as `csv (utf-8, comma)`.
    pub format: String,
    /// The decision about each column, and its effects.
    pub columns: Vec<(BoundColumn, Counts)>,
    /// For each column, the first value that was removed because its action could not read it: the
    /// reason and the row.
    pub refused: Vec<Option<(Refusal, u64)>>,
    /// The input.
    pub input: Side,
    /// The output.
    pub output: Side,
    /// The number of dropped records.
    pub dropped: u64,
    /// The numbers of the dropped records in the file, from 0. They are listed only if the column
    /// kinds were settled before the run.
    pub dropped_records: Vec<u64>,
    /// Risk and utility.
    pub assessment: Assessment,
    /// The patients or visits whose only record in this table was left out by the plan, as
    /// fingerprints for other tables.
    pub left_out: Vec<u64>,
    /// The result of the search, if the plan asks for one.
    pub search: Option<SearchResult>,
    /// The columns that identify the patients, if one names them and quasi-identifiers are
    /// released.
    pub patients: Option<PatientColumns>,
    /// The highest number of released records that one patient has, or slightly more. It is `None`
    /// unless the caller asked for it and a column names the patients.
    pub most_records: Option<u64>,
    /// The patients, if they are followed over tables and releases.
    pub persons: Option<Persons>,
}

/// Protection of the patients beyond the rules of the plan.
#[derive(Debug, Default)]
pub struct Protection<'a> {
    /// The generalisation that the search found.
    pub generalisation: Option<Generalisation>,
    /// The ties to earlier releases; `None` if patients are not followed.
    pub ties: Option<&'a [Tie]>,
}
