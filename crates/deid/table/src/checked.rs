//! A table as the checker reads it: what its plan requires, and its records. No action runs here.

use medveil_columns::EncodedColumn;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_deid_core::merkle::Hash;
use medveil_deid_core::order::Order;
use medveil_treatment::TableTreatment;

use crate::block::{ColumnBlock, ReadExtent, StoredTable};
use crate::parquet::values::ColumnTypes;
use crate::{column_kinds, pass, writer};

use crate::input::TableInput;
use crate::reader::TableReader;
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

/// What the plan requires of a table with `size` bytes.
///
/// # Errors
/// The plan does not fit the table, or its beginning has a fault.
pub fn treat(
    input: TableInput<'_>,
    size: u64,
    terms: &Terms<'_>,
    job: &Job<'_>,
) -> Result<TreatedTable, TableError> {
    let job = &Job { hints: job.hints.with(terms.plan), ..*job };
    let mut reader = TableReader::open(input, job)?;
    let treatment = reader.with_head(job, |head| column_kinds::treat(head, terms, job))?;
    let types = match &reader {
        TableReader::Csv(_) => ColumnTypes::default(),
        TableReader::Parquet(reader) => ColumnTypes::of(reader.source.schema()),
    };
    Ok(TreatedTable { treatment, order: writer::order(&reader, size, terms), types })
}

/// Runs `work` on every block, on all threads and in any order.
///
/// # Errors
/// The first fault in the order of the file.
pub fn source_blocks(
    input: TableInput<'_>,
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
        None => TableReader::open(input, job)?.encode(
            extent,
            &terms.keys.input_leaves,
            job,
            &work,
            &mut Ok,
        ),
    }
}
