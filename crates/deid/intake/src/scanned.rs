//! Scans one source for its columns and their kinds.

use medveil_deid_core::detect::{self, ColumnFinding};
use medveil_deid_core::job::Job;
use medveil_errors::Message;
use serde::Serialize;

use crate::error::DatasetError;
use crate::formats::FormatError;
use crate::hidden_parts::Hidden;
use crate::source::Source;

/// The findings in one file.
#[derive(Debug, Serialize)]
pub struct Scanned {
    /// The file's name in the inputs.
    pub path: String,
    pub format: String,
    /// Columns, or FHIR paths as if they were columns.
    pub columns: Vec<ColumnFinding>,
    /// The hidden parts of the workbook that the table comes from.
    #[serde(skip_serializing_if = "Hidden::is_empty")]
    pub hidden: Hidden,
    /// Whether its columns are those of a table. Other formats have places of their own.
    #[serde(skip)]
    pub is_table: bool,
}

pub fn scan_sources(
    sources: &[Source],
    options: detect::Options,
    job: &Job<'_>,
) -> Result<Vec<Scanned>, DatasetError> {
    let scan = |source: &Source| {
        complete(source, source.format.scan(source, options, &source.job(job)), job)
    };
    sources.iter().map(scan).collect()
}

/// Scans a source, and lists its files with damaged records.
pub fn scan_checked(
    source: &Source,
    options: detect::Options,
    job: &Job<'_>,
) -> Result<(Scanned, Vec<(String, Message)>), DatasetError> {
    let mut damaged = Vec::new();
    let found =
        source.format.scan_checked(source, options, &source.job(job), &mut |name, error| {
            damaged.push((name.to_owned(), error));
        });
    Ok((complete(source, found, job)?, damaged))
}

pub(crate) fn complete(
    source: &Source,
    found: Result<(String, Vec<ColumnFinding>), FormatError>,
    job: &Job<'_>,
) -> Result<Scanned, DatasetError> {
    let found = found.and_then(|(format, mut columns)| {
        crate::kinds::after_scan(source, &mut columns, &source.job(job))?;
        Ok((format, columns))
    });
    let (format, columns) =
        found.map_err(|fault| fault.in_file(source.path.display().to_string()))?;
    let (path, hidden) = (source.name.clone(), source.hidden.clone());
    let is_table = source.format.table().is_some();
    Ok(Scanned { path, format, columns, hidden, is_table })
}
