//! Reads a table without a plan: its names, the kinds of its columns, its cells and its root.
//!
//! Each function fails with the first fault in the order of the file, and its place.
#![expect(clippy::missing_errors_doc, reason = "said once, for all")]

use std::num::NonZeroUsize;
use std::sync::{Mutex, PoisonError};

use medveil_deid_core::csv::dialect::{Dialect, Hints};
use medveil_deid_core::detect::{ColumnFinding, Options, TableScanner};
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::kind::Class;
use medveil_deid_core::study::{Prf, Suite};
use medveil_schema::Cells;
use medveil_scratch::Content;
use medveil_treatment::names::find;

use crate::block::TextRows;
use crate::input::{Codec, TableInput};
use crate::reader::{TableReader, TextBlock};
use crate::{csv, parquet};

/// The description of a file that is to be hashed.
#[derive(Clone, Copy, Debug)]
pub enum Written<'a> {
    /// The original file, with the rows around its records.
    Source(&'a str),
    /// The records alone, as a run releases them.
    Release(&'a str),
}

/// The names of the columns.
pub fn names(input: TableInput<'_>, job: &Job<'_>) -> Result<Vec<String>, TableError> {
    Ok(TableReader::open_head(input, job)?.names().to_vec())
}

/// Detects the kinds of the columns from the first records.
pub fn kinds(input: TableInput<'_>, job: &Job<'_>) -> Result<Vec<ColumnFinding>, TableError> {
    TableReader::open_head(input, job)?.with_head(job, |head| head.detect_first())
}

/// Describes how the table is written, and detects the kinds of its columns from all records.
pub fn scan(
    input: TableInput<'_>,
    options: Options,
    job: &Job<'_>,
) -> Result<(String, Vec<ColumnFinding>), TableError> {
    let mut table = TableReader::open(input, job)?;
    let rounded = table.with_head(job, |head| head.rounded())?;
    let names = table.names().to_vec();
    let names = Vec::from_iter(names.iter().map(String::as_str));
    let scan_block = |block: &TextBlock<'_>| {
        let mut part = match block.first {
            0 => TableScanner::new(&names, options),
            _ => TableScanner::continuing(&names, options),
        };
        block.scan(&mut part);
        Ok(part)
    };
    let mut whole: Option<TableScanner> = None;
    table.read(&[], job, scan_block, |part, bytes| {
        match &mut whole {
            Some(whole) => whole.merge(part),
            None => whole = Some(part),
        }
        (job.progress)(bytes);
        Ok(())
    })?;
    let findings = whole.unwrap_or_else(|| TableScanner::new(&names, options)).finish();

    let may_identify = |column: &usize| {
        findings[*column].kind.is_none_or(|kind| kind.class() == Class::DirectIdentifier)
    };
    let description = match &mut table {
        TableReader::Csv(reader) => {
            reader.0.note_rounded(rounded.into_iter().filter(may_identify).count());
            reader.0.describe()
        }
        TableReader::Parquet(reader) => reader.describe(),
    };
    Ok((description, findings))
}

/// The statements by which a release of this table is read, so that it is read in the same way as
/// its source. Those about the rows around the source's records do not apply to it.
pub fn release_hints(input: TableInput<'_>, job: &Job<'_>) -> Result<Hints, TableError> {
    Ok(match TableReader::open_head(input, job)? {
        TableReader::Csv(reader) => Hints { clean: true, ..reader.0.dialect.hints() },
        TableReader::Parquet(_) => job.hints,
    })
}

/// Refuses a table if a program has rounded the numbers of its patients. Several patients would
/// seem to be one. Only the first records are checked.
pub fn refuse_rounded(
    input: TableInput<'_>,
    subject: &str,
    job: &Job<'_>,
) -> Result<(), TableError> {
    let mut table = TableReader::open_head(input, job)?;
    let column = find(table.names(), subject)?;
    match table.with_head(job, |head| head.rounded())?.contains(&column) {
        true => Err(TableError::at_column(column + 1, &table.names()[column], Trouble::Rounded)),
        false => Ok(()),
    }
}

/// The number of records and bytes, and the root with leaves under a key. `None` if `written`
/// describes another format.
pub fn hash(
    input: TableInput<'_>,
    written: Written<'_>,
    leaves: &Prf,
    suite: Suite,
    job: &Job<'_>,
) -> Result<Option<Side>, TableError> {
    let TableInput { codec, file, .. } = input.whole()?;
    if codec == Codec::Parquet {
        return parquet::parts::hash_parts(&mut std::iter::once(Ok(file)), leaves, suite, job)
            .map(Some);
    }
    let dialect = match written {
        Written::Source(described) => Dialect::of_source(described),
        Written::Release(described) => Dialect::from_description(described),
    };
    let content = Content::new(file)?;
    dialect.map(|dialect| csv::look::hash(leaves, content, dialect, suite, job)).transpose()
}

/// Passes every block of records to `each`, in order.
pub fn cells(
    input: TableInput<'_>,
    each: &mut (dyn FnMut(&dyn Cells) + Send),
    job: &Job<'_>,
) -> Result<(), TableError> {
    cells_of(TableReader::open(input, job)?, each, job)
}

pub(crate) fn cells_of(
    mut table: TableReader,
    each: &mut (dyn FnMut(&dyn Cells) + Send),
    job: &Job<'_>,
) -> Result<(), TableError> {
    // A single worker keeps the order.
    let job = &Job { threads: NonZeroUsize::MIN, ..*job };
    let each = Mutex::new(each);
    let columns = table.names().len();
    let pass_on = |rows: &TextBlock<'_>| {
        each.lock().unwrap_or_else(PoisonError::into_inner)(&CellGrid { rows, columns });
        Ok(())
    };
    table.read(&[], job, pass_on, |(), _| Ok(()))
}

struct CellGrid<'a> {
    rows: &'a TextBlock<'a>,
    columns: usize,
}

impl Cells for CellGrid<'_> {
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
