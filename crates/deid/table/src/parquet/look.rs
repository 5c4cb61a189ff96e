//! Reads a Parquet file without releasing it: the kinds of its columns and its Merkle root.

use std::fs::File;
use std::sync::OnceLock;

use medveil_deid_core::detect::{ColumnFinding, TableScanner};
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::study::{Prf, Suite};
use medveil_deid_core::{detect, pipeline};
use medveil_treatment::find_subject;

use super::batch::BatchText;
use super::file::{BatchSizes, ParquetSource};
use super::layout::HeadFindings;
use super::parts::hash_parts;
use super::run::{format, next, width};
use crate::column_kinds::TableHead;
use crate::memo::memoised;

/// Scans one Parquet file. Returns the description of its format and the findings for its columns.
///
/// # Errors
/// The first fault in source order, with its place.
pub(super) fn scan(
    file: File,
    options: detect::Options,
    job: &Job<'_>,
) -> Result<(String, Vec<ColumnFinding>), TableError> {
    let source = ParquetSource::open(file)?;
    let names = source.names()?;
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let cut = source.cut(0);
    let mut batches = source.batches(cut.batch_rows)?;
    let mut scanner = TableScanner::new(&names, options);
    pipeline::run(
        width(job, cut),
        || next(&mut batches, job),
        |batch| {
            let text = BatchText::of_readable(&batch, job.max_record)?;
            let mut part = match batch.first {
                0 => TableScanner::new(&names, options),
                _ => TableScanner::continuing(&names, options),
            };
            scan_batch(&text, &mut part);
            Ok((part, batch.bytes))
        },
        |(part, bytes)| {
            scanner.merge(part);
            (job.progress)(bytes);
            Ok(())
        },
    )?;
    Ok((format(&source), scanner.finish()))
}

/// Recomputes the root of a Parquet file, to check it against a receipt.
///
/// # Errors
/// The first fault in source order, with its place.
pub(super) fn hash(
    file: File,
    leaves: &Prf,
    suite: Suite,
    job: &Job<'_>,
) -> Result<Side, TableError> {
    hash_parts(&mut std::iter::once(Ok(file)), leaves, suite, job)
}

/// Detects the kinds of the columns that `wanted` names, from the first records.
///
/// # Errors
/// The first fault in the beginning of the table, with its place.
pub(super) fn kinds(
    file: File,
    wanted: &dyn Fn(&str) -> bool,
    job: &Job<'_>,
) -> Result<Vec<ColumnFinding>, TableError> {
    let source = ParquetSource::open(file)?;
    if !source.names()?.iter().any(|name| wanted(name)) {
        return Ok(Vec::new());
    }
    let findings = ParquetHead::new(&source, job).detect_first()?;
    Ok(findings.into_iter().filter(|finding| wanted(&finding.name)).collect())
}

/// The first records of a Parquet file.
pub(super) struct ParquetHead<'a> {
    source: &'a ParquetSource,
    job: &'a Job<'a>,
    /// For a source that has no cache of its own.
    findings: OnceLock<HeadFindings>,
}

impl<'a> ParquetHead<'a> {
    pub(super) fn new(source: &'a ParquetSource, job: &'a Job<'a>) -> Self {
        ParquetHead { source, job, findings: OnceLock::new() }
    }

    /// The size of the first records decides that of batches.
    pub(super) fn batch_sizes(&self) -> Result<BatchSizes, TableError> {
        let record_size = match self.cache().get() {
            Some(head) => head.record_size,
            None => self.read(|_| ())?,
        };
        Ok(self.source.cut(record_size))
    }

    /// The column that seems to name the patient.
    pub(super) fn subject(&self) -> Result<Option<usize>, TableError> {
        Ok(find_subject(&self.detect_first()?))
    }

    fn cache(&self) -> &OnceLock<HeadFindings> {
        self.source.head_cache().unwrap_or(&self.findings)
    }

    fn examine(&self) -> Result<HeadFindings, TableError> {
        let names = self.headers()?;
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        let mut scanner = TableScanner::new(&names, detect::Options::default());
        let record_size = self.read(|text| scan_batch(text, &mut scanner))?;
        Ok(HeadFindings { columns: scanner.finish(), record_size })
    }

    /// Returns the mean size of a record.
    fn read(&self, mut each: impl FnMut(&BatchText)) -> Result<u64, TableError> {
        let mut batches = self.source.head()?;
        let (mut rows, mut bytes) = (0, 0);
        while let Some(batch) = next(&mut batches, self.job)? {
            let text = BatchText::of_readable(&batch, self.job.max_record)?;
            each(&text);
            rows += text.rows as u64;
            bytes += text.bytes() as u64;
        }
        Ok(bytes / rows.max(1))
    }
}

impl TableHead for ParquetHead<'_> {
    fn headers(&self) -> Result<Vec<String>, TableError> {
        self.source.names()
    }

    fn detect_first(&self) -> Result<Vec<ColumnFinding>, TableError> {
        Ok(memoised(Some(self.cache()), || self.examine())?.columns)
    }
}

fn scan_batch(text: &BatchText, scanner: &mut TableScanner) {
    for (at, column) in text.columns.iter().enumerate() {
        if let Some(column) = column {
            scanner.cells(at, (0..text.rows).map(|row| column.text(row).as_bytes()));
        }
    }
}
