//! Shows the caller of a trial what becomes of the cells, since it has no files to read.

use medveil_risk::CodedColumn;
use medveil_schema::Table;

/// Sees the blocks of the pass that releases a table. They hold patient data.
pub trait ReleaseObserver: Sync {
    /// Announces the blocks of a file. A run that starts again shows them anew.
    fn begin_table(&self, file: &str);

    /// Shows a block, on any thread and in any order.
    fn add(&self, block: &ReleasedBlock<'_>);
}

/// Consecutive records before and after the plan.
pub struct ReleasedBlock<'a> {
    pub table: &'a Table,
    /// The number of the first, from 0.
    pub first: u64,
    /// The table's columns, and whether each is recoded.
    pub columns: &'a [CodedColumn<'a>],
    pub is_recoded: Vec<bool>,
    /// Whether each record stays behind.
    pub dropped: &'a [bool],
    /// The fingerprint of each record's patient; empty if the table names none.
    pub patients: &'a [u64],
}
