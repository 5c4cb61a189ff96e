//! The part of a format on which the shared jobs are written: blocks of records as text.
//!
//! A job takes a [`TableReader`] as a type parameter. So it is compiled for each format, and
//! reading a cell costs no dynamic call.

use std::num::NonZeroUsize;
use std::sync::{Mutex, PoisonError};

use medveil_deid_core::csv::dialect::Around;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::job::Job;
use medveil_deid_core::study::Prf;
use medveil_schema::Cells;
use medveil_treatment::names::find;

use crate::bind::Binding;
use crate::block::{ColumnBlock, TextRows};
use crate::shared_facts::Terms;

/// An open table of one format.
pub(super) trait TableReader: Sized {
    /// The bytes of such a table.
    type Input;
    /// A block of its records.
    type Block<'a>: TextRows;

    /// Reads the beginning of the table.
    fn open(input: Self::Input, job: &Job<'_>) -> Result<Self, TableError>;

    /// The names of the columns.
    fn names(&self) -> &[String];

    /// Describes how the table is written, if the format leaves a choice. Call it after
    /// [`read`](TableReader::read).
    fn describe(&self) -> String;

    /// Detects the column that names the patients, from the first records.
    fn subject(&self, job: &Job<'_>) -> Result<Option<usize>, TableError>;

    /// The columns whose first records have numbers that a program has rounded.
    fn rounded(&mut self) -> Result<Vec<usize>, TableError>;

    /// Runs `work` on every block, on all threads. It also gets the number of the block's first
    /// record, from 0. `each` gets the results in order, with the bytes of each block.
    fn read<T: Send>(
        &mut self,
        job: &Job<'_>,
        work: impl Fn(&Self::Block<'_>, u64) -> T + Sync,
        each: impl FnMut(T, u64) -> Result<(), TableError>,
    ) -> Result<(), TableError>;

    /// Whether [`read`](TableReader::read) shows the text of every column.
    fn is_all_readable(&self) -> bool {
        true
    }

    /// The counts of the rows that are no records, once the whole table has been read.
    fn other_rows(&self) -> Around {
        Around::default()
    }

    /// Decides what the plan does to each column.
    fn bind(&mut self, terms: &Terms<'_>, job: &Job<'_>) -> Result<Binding, TableError>;

    /// Like [`read`](TableReader::read), with the blocks encoded and their leaves under `leaf_key`.
    fn encode<T: Send>(
        &mut self,
        extent: ReadExtent,
        leaf_key: &Prf,
        job: &Job<'_>,
        work: &(dyn Fn(ColumnBlock) -> Result<T, TableError> + Sync),
        each: &mut dyn FnMut(T) -> Result<(), TableError>,
    ) -> Result<(), TableError>;
}

/// How much of a table a pass needs. Actions need the leaves, which seed their random choices.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ReadExtent {
    Cells,
    CellsAndLeaves,
    /// All that is needed to write the table, for the pass that does so.
    Release,
    /// The cells and leaves of the first block.
    FirstBlock,
}

impl ReadExtent {
    pub(super) fn has_leaves(self) -> bool {
        self != ReadExtent::Cells
    }

    /// Ends a source of blocks where this extent ends.
    pub(super) fn limit<B>(
        self,
        mut next: impl FnMut() -> Result<Option<B>, TableError>,
    ) -> impl FnMut() -> Result<Option<B>, TableError> {
        let mut has_ended = false;
        move || match std::mem::replace(&mut has_ended, self == ReadExtent::FirstBlock) {
            true => Ok(None),
            false => next(),
        }
    }
}

/// Refuses a table if a program has rounded the numbers of its patients. Several patients would
/// seem to be one. Only the first records are checked.
pub(super) fn refuse_rounded<R: TableReader>(
    input: R::Input,
    subject: &str,
    job: &Job<'_>,
) -> Result<(), TableError> {
    let mut table = R::open(input, job)?;
    let column = find(table.names(), subject)?;
    match table.rounded()?.contains(&column) {
        true => Err(TableError::at_column(column + 1, &table.names()[column], Trouble::Rounded)),
        false => Ok(()),
    }
}

/// Passes every block to `each`, in order.
pub(super) fn cells(
    mut table: impl TableReader,
    each: &mut (dyn FnMut(&dyn Cells) + Send),
    job: &Job<'_>,
) -> Result<(), TableError> {
    // A single worker keeps the order.
    let job = &Job { threads: NonZeroUsize::MIN, ..*job };
    let each = Mutex::new(each);
    let columns = table.names().len();
    table.read(
        job,
        |rows, _| each.lock().unwrap_or_else(PoisonError::into_inner)(&CellGrid { rows, columns }),
        |(), _| Ok(()),
    )
}

struct CellGrid<'a, R> {
    rows: &'a R,
    columns: usize,
}

impl<R: TextRows> Cells for CellGrid<'_, R> {
    fn rows(&self) -> usize {
        self.rows.rows()
    }

    fn columns(&self) -> usize {
        self.columns
    }

    fn text(&self, row: usize, column: usize) -> &str {
        self.rows.text(row, column)
    }

    fn texts(&self, column: usize) -> Vec<&str> {
        self.rows.column(column).collect()
    }
}
