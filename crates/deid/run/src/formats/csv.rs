//! Delimited text. A record is its exact bytes, with its line end.

use std::io::Cursor;
use std::ops::Range;
use std::path::Path;

use medveil_deid_core::cell::same_header;
use medveil_deid_core::csv::block::Block;
use medveil_deid_core::csv::blocks::{Blocks, RawBlock};
use medveil_deid_core::csv::dialect::Dialect;
use medveil_deid_core::detect;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::study::{Prf, Suite};
use medveil_table::{Csv, TableFormat, Written, clean_csv};

use super::FormatError;
use super::contract::{Facts, FileFormat};
use super::layout::{InMemory, Layout, MAX_RECORD, RecordAccess, RecordIndex};
use super::recognise::Unknown;
use crate::source::{Source, SourceError};

/// Delimited text. It takes every file that no other format claims.
#[derive(Debug)]
pub(super) struct CsvFiles;

impl FileFormat for CsvFiles {
    fn facts(&self) -> &'static Facts {
        const FACTS: Facts = Facts {
            name: "CSV",
            endings: &["csv", "tsv"],
            is_delimited: true,
            is_doubtful: true,
            ..Facts::USUAL
        };
        &FACTS
    }

    fn recognises(&self, _: &Unknown<'_>) -> Result<bool, SourceError> {
        Ok(true)
    }

    fn is_described(&self, description: &str) -> bool {
        description.starts_with("csv")
    }

    fn scan(
        &self,
        source: &Source,
        options: detect::Options,
        job: &Job<'_>,
    ) -> Result<(String, Vec<ColumnFinding>), FormatError> {
        Ok(Csv.scan(source.open()?, options, job)?)
    }

    fn hash(
        &self,
        source: &Source,
        written: Written<'_>,
        leaves: &Prf,
        suite: Suite,
        job: &Job<'_>,
    ) -> Result<Option<Side>, FormatError> {
        Ok(Csv.hash(source.open()?, written, leaves, suite, job)?)
    }

    fn table(&self) -> Option<&'static dyn TableFormat> {
        Some(&Csv)
    }

    fn access(&'static self) -> Option<&'static dyn RecordAccess> {
        Some(self)
    }
}

impl RecordAccess for CsvFiles {
    fn index(&self, layout: Layout, path: &Path) -> Result<Box<dyn RecordIndex>, String> {
        let source = layout.dialect.ok_or(NO_DIALECT)?;
        let bytes = std::fs::read(path).map_err(|error| error.to_string())?;
        let bytes = clean_csv(bytes, &source, MAX_RECORD).map_err(|error| error.to_string())?;
        let (header, records) = records(&bytes, &source.released())?;
        let patients = |file: &InMemory, column: &str| {
            patients(&file.bytes, &file.layout.dialect.ok_or(NO_DIALECT)?, column)
        };
        Ok(Box::new(InMemory { layout: layout.released(), bytes, header, records, patients }))
    }

    fn patient(
        &self,
        layout: Layout,
        header: Option<&[u8]>,
        record: &[u8],
        column: &str,
    ) -> Option<String> {
        let bytes = [header.unwrap_or_default(), record].concat();
        let dialect = Dialect { mark: false, ..layout.dialect? };
        patients(&bytes, &dialect, column).ok()?.into_iter().next()?
    }

    fn names(&self, layout: Layout, header: &[u8]) -> Option<Vec<String>> {
        cells(header, &layout.dialect?)
    }

    fn cells(&self, layout: Layout, record: &[u8]) -> Option<Vec<Option<String>>> {
        Some(cells(record, &layout.dialect?)?.into_iter().map(Some).collect())
    }
}

const NO_DIALECT: &str = "its dialect is not known";

/// The number of bytes that are split into records at once.
const BLOCK: usize = 1 << 20;

/// The ranges of a header and of the records.
type RecordRanges = (Option<Range<usize>>, Vec<Range<usize>>);

/// Finds the records of a file.
fn records(bytes: &[u8], dialect: &Dialect) -> Result<RecordRanges, String> {
    let mut records = Vec::new();
    let mut at = dialect.mark_len();
    blocks(bytes, dialect, |block| {
        for record in 0..block.records() {
            let end = at + block.record(record).len();
            records.push(at..end);
            at = end;
        }
        Ok(())
    })?;
    let header = if dialect.header && !records.is_empty() { Some(records.remove(0)) } else { None };
    Ok((header, records))
}

/// The value of a column in each record.
fn patients(bytes: &[u8], dialect: &Dialect, column: &str) -> Result<Vec<Option<String>>, String> {
    let (mut patients, mut at) = (Vec::new(), None);
    blocks(bytes, dialect, |block| {
        let mut first = 0;
        let at = match at {
            Some(at) => at,
            None => {
                let mut columns = 0..block.columns();
                let found = if dialect.header {
                    first = 1;
                    columns.find(|c| same_header(block.text(0, *c), column))
                } else {
                    columns.find(|c| format!("column{}", c + 1) == column)
                };
                *at.insert(found.ok_or_else(|| format!("there is no column `{column}`"))?)
            }
        };
        for record in first..block.records() {
            let patient = block.text(record, at).trim();
            patients.push((!patient.is_empty()).then(|| patient.to_owned()));
        }
        Ok(())
    })?;
    Ok(patients)
}

fn blocks(
    bytes: &[u8],
    dialect: &Dialect,
    mut each: impl FnMut(&Block<'_>) -> Result<(), String>,
) -> Result<(), String> {
    let (head, rest) =
        bytes.split_at_checked(dialect.mark_len()).ok_or("shorter than its byte-order mark")?;
    let mut blocks = Blocks::new(Cursor::new(rest), head, *dialect, BLOCK, MAX_RECORD);
    let mut columns = None;
    while let Some(raw) = blocks.next_block().map_err(|error| error.to_string())? {
        let block = Block::parse(&raw, dialect, columns).map_err(|error| error.to_string())?;
        columns = Some(block.columns());
        each(&block)?;
    }
    Ok(())
}

fn cells(record: &[u8], dialect: &Dialect) -> Option<Vec<String>> {
    let raw = RawBlock::of_record(record);
    let block = Block::parse(&raw, dialect, None).ok()?;
    (block.records() == 1)
        .then(|| (0..block.columns()).map(|column| block.text(0, column).to_owned()).collect())
}
