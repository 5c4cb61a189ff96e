//! The part of a format on which the shared jobs are written: blocks of records as text.
//!
//! A job takes a [`Reader`] as a type parameter. So it is compiled for each format, and reading a
//! cell costs no dynamic call.

use std::num::NonZeroUsize;
use std::sync::{Mutex, PoisonError};

use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_schema::Cells;

use crate::alike::{Terms, Visitor};
use crate::execute::Rows;

/// An open table of one format.
pub(super) trait Reader: Sized {
    /// The bytes of such a table.
    type Input;
    /// A block of its records.
    type Block<'a>: Rows;

    /// Reads the beginning of the table.
    fn open(input: Self::Input, job: &Job<'_>) -> Result<Self, TableError>;

    /// The names of the columns.
    fn names(&self) -> &[String];

    /// Describes how the table is written, if the format leaves a choice. Call it after
    /// [`read`](Reader::read).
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

    /// Binds the plan, shows every block to a visitor, and passes its results to `each` in order.
    /// Returns `true` if it has checked that every row is a record, so that a later pass need not.
    fn visit<V: Visitor>(
        input: Self::Input,
        terms: &Terms<'_>,
        job: &Job<'_>,
        visitor: &V,
        each: impl FnMut(V::Part),
    ) -> Result<bool, TableError>;
}

/// Passes every block to `each`, in order.
pub(super) fn cells<R: Reader>(
    input: R::Input,
    each: &mut (dyn FnMut(&dyn Cells) + Send),
    job: &Job<'_>,
) -> Result<(), TableError> {
    // A single worker keeps the order.
    let job = &Job { threads: NonZeroUsize::MIN, ..*job };
    let (mut table, each) = (R::open(input, job)?, Mutex::new(each));
    let columns = table.names().len();
    table.read(
        job,
        |rows, _| each.lock().unwrap_or_else(PoisonError::into_inner)(&Grid { rows, columns }),
        |(), _| Ok(()),
    )
}

struct Grid<'a, R> {
    rows: &'a R,
    columns: usize,
}

impl<R: Rows> Cells for Grid<'_, R> {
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
