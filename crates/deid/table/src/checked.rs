//! A table as the checker reads it: what its plan requires, and its records. No action runs here.

use medveil_columns::EncodedColumn;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_deid_core::merkle::Hash;
use medveil_deid_core::order::Order;
use medveil_treatment::TableTreatment;

use crate::block::{ColumnBlock, StoredTable};
use crate::parquet::values::ColumnTypes;
use crate::pass;
use crate::reader::{ReadExtent, TableReader};
use crate::shared_facts::Terms;

/// A source table under a plan.
pub struct TreatedTable {
    pub treatment: TableTreatment,
    /// The order in which its records must leave; `None` for that of the source.
    pub order: Option<Order>,
    pub types: ColumnTypes,
}

/// Consecutive records of a source table.
pub struct SourceBlock<'a> {
    pub columns: &'a [EncodedColumn],
    /// The number of the first, from 0.
    pub first: u64,
    /// The leaf of each in the Merkle tree of the input.
    pub leaves: &'a [Hash],
}

/// Runs `work` on every block, on all threads and in any order.
pub(crate) fn source_blocks<R: TableReader>(
    input: R::Input,
    terms: &Terms<'_>,
    stored: Option<&StoredTable>,
    work: &(dyn Fn(SourceBlock<'_>) -> Result<(), TableError> + Sync),
    job: &Job<'_>,
) -> Result<(), TableError> {
    let job = &Job { hints: job.hints.with(terms.plan), ..*job };
    let extent = ReadExtent::CellsAndLeaves;
    let work = |block: ColumnBlock| {
        let ColumnBlock { columns, origin, leaves, .. } = &block;
        work(SourceBlock { columns, first: origin.first, leaves })
    };
    match stored.filter(|stored| stored.serves(job) && stored.is_complete()) {
        Some(stored) => pass::replay(stored, extent, job, &work, &mut Ok),
        None => R::open(input, job)?.encode(extent, &terms.keys.input_leaves, job, &work, &mut Ok),
    }
}
