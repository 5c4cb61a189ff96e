//! A table whose records are in partitions on several machines.
//!
//! A pass over a file gives each block to a thread, and merges the results in order. [`Spread`]
//! does the same with [partitions](crate::Partition), by the same code. So a run has one pipeline,
//! and its release does not depend on where the passes ran.
//!
//! With an [`Exchange`], results that grow with the data stay on the cluster:
//!
//! | module | passes | merged by |
//! |---|---|---|
//! | `schema` | profiles, join counts, common dates | the driver; they are bounded |
//! | `schema` | the rows of patients who have withdrawn | the driver |
//! | `schema` | identifiers; the patient of each visit | a task for each shard |
//! | `plan` | facts about patients, global search, local recoding | one task |
//! | `shards` | local recoding of demographics alone, in a large cohort | a task for each shard |
//! | `release` | the released records; their risk and utility | one task |
//! | `release` | the decisions | the driver, a partition at a time |
//! | `released` | roots of written files; patients across tables | the driver; one task |
//! | `passes` | the search without a plan; the patients whom a rule drops | the driver |
//!
//! Each module has the driver's side and the tasks' side. `partition` dispatches to the latter.

pub mod exchange;
pub(crate) mod partition;
mod passes;
mod plan;
mod release;
mod released;
mod schema;
mod shards;

use std::fmt::Debug;
use std::sync::Arc;

use arrow_schema::SchemaRef;
use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::error::{TableError, Trouble};
use medveil_errors::{io_error, message};

use self::exchange::{Exchange, Step, Tasks};
use crate::input::needs_one_machine;

/// The machines that hold a table.
pub trait Cluster: Debug + Send + Sync {
    /// The number of records of the table.
    fn records(&self) -> u64;

    /// Has every partition [serve](crate::Partition::serve) a command, and passes each
    /// answer to `each` once, in the order of the table.
    ///
    /// # Errors
    /// A partition gave no answer, or `each` failed.
    fn ask(&self, round: Round<'_>, command: &[u8], each: Answers<'_>) -> Result<(), TableError>;

    /// Without an exchange, the driver merges all results, and the run can have no other input.
    fn exchange(&self) -> Option<&dyn Exchange> {
        None
    }
}

/// Takes the answers of partitions.
pub type Answers<'a> = &'a mut dyn FnMut(&[u8]) -> Result<(), TableError>;

/// Yields the answers of partitions, wherever they are merged.
type PartitionAnswers<'a> = &'a dyn Fn(Answers<'_>) -> Result<(), TableError>;

/// The cluster's reading and writing around a command.
#[derive(Clone, Copy, Debug)]
pub enum Round<'a> {
    /// It reads the table.
    Read,
    /// It reads the table, and writes the released records of all partitions into Parquet files.
    Write {
        /// Their columns.
        schema: &'a SchemaRef,
        /// Whether they are sorted by rank. Otherwise they keep their order.
        shuffled: bool,
    },
    /// It reads those files, as the partitions of the released table.
    Check,
}

/// A table on a cluster. The input that each pass gets holds its first 4,096 records or more, as
/// Parquet. The cluster itself writes the release.
#[derive(Debug)]
pub struct Spread(pub Arc<dyn Cluster>);

impl Spread {
    /// Runs a step, and passes on the answers that reach the driver.
    fn run(&self, step: &Step<'_>, each: Answers<'_>) -> Result<(), TableError> {
        match (self.0.exchange(), step.tasks) {
            (Some(exchange), _) => exchange.run(step, each),
            (None, Tasks::Partitions(round)) => self.0.ask(round, &step.command, each),
            (None, Tasks::Merge(_)) => Err(needs_one_machine()),
        }
    }

    fn each<T: BorshDeserialize>(
        &self,
        step: &Step<'_>,
        mut each: impl FnMut(T),
    ) -> Result<(), TableError> {
        self.run(step, &mut |answer| decode(answer).map(&mut each))
    }

    /// Runs a step whose results stay on the cluster.
    fn send(&self, step: &Step<'_>) -> Result<(), TableError> {
        self.run(step, &mut |_| Ok(()))
    }

    /// Runs a step that has a single task.
    fn one<T: BorshDeserialize>(&self, step: &Step<'_>) -> Result<T, TableError> {
        let mut answer = None;
        self.each(step, |only| answer = Some(only))?;
        answer.ok_or_else(incomplete)
    }

    /// The number of records of each partition, if tasks can address them.
    fn partitions(&self) -> Vec<u64> {
        self.0.exchange().map(|exchange| exchange.partitions().to_vec()).unwrap_or_default()
    }
}

fn encode<T: BorshSerialize>(message: &T) -> Result<Vec<u8>, TableError> {
    borsh::to_vec(message).map_err(|error| TableError::new(Trouble::Write(error)))
}

fn decode<T: BorshDeserialize>(bytes: &[u8]) -> Result<T, TableError> {
    borsh::from_slice(bytes).map_err(|_| incomplete())
}

fn incomplete() -> TableError {
    TableError::new(Trouble::Read(io_error(message!(
        "run.cluster",
        "a message between the cluster's machines is missing or damaged",
        "集群节点之间的消息缺失或已损坏"
    ))))
}
