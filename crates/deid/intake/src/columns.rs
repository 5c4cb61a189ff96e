//! Single columns of all tables of the inputs, in memory.

use std::collections::BTreeMap;
use std::path::PathBuf;

use medveil_anonymity::sketch::Sketch;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::job::Job;
use medveil_deid_core::utility::Column;
use medveil_table::{Filter, Selected};

use crate::discovery::Discovery;
use crate::error::DatasetError;
use crate::source::{Source, open};

/// Columns of one table.
#[derive(Clone, Debug)]
pub struct TableColumns {
    /// The file's name in the inputs.
    pub name: String,
    /// All columns of the table, with their kinds.
    pub findings: Vec<ColumnFinding>,
    /// The wanted columns with the records that are held.
    pub columns: Vec<(String, Column)>,
    /// Their [sketches](Selected::sketches), by header.
    pub sketches: BTreeMap<String, Sketch>,
}

impl TableColumns {
    /// The column with exactly this header, if it was read.
    pub fn column(&self, header: &str) -> Option<&Column> {
        self.columns.iter().find(|(name, _)| name == header).map(|(_, column)| column)
    }

    /// The headers of all columns, read or not.
    pub fn headers(&self) -> impl Iterator<Item = &str> {
        self.findings.iter().map(|finding| finding.name.as_str())
    }
}

/// Reads the columns that `wanted` accepts by the name of the file and the findings of its columns.
/// Files that are no tables are skipped.
///
/// # Errors
/// An input that cannot be read, with the place of the fault.
pub fn columns(
    inputs: &[PathBuf],
    wanted: &dyn Fn(&str, &[ColumnFinding]) -> Vec<String>,
    job: &Job<'_>,
) -> Result<Vec<TableColumns>, DatasetError> {
    let whole =
        |file: &str, findings: &[ColumnFinding]| (wanted(file, findings), Filter::default());
    Ok(select_counted(inputs, &whole, job)?.into_iter().map(|(table, _)| table).collect())
}

/// The names of the wanted columns of a table, and the records of which they are held.
type ColumnSelection<'a> = (Vec<String>, Filter<'a>);

/// Like [`columns`], for only some of the records, with the number of all records of each table.
///
/// # Errors
/// An input that cannot be read, with the place of the fault, and columns that take too much
/// memory.
pub fn select_counted<'a>(
    inputs: &[PathBuf],
    wanted: &dyn Fn(&str, &[ColumnFinding]) -> ColumnSelection<'a>,
    job: &Job<'_>,
) -> Result<Vec<(TableColumns, Option<u64>)>, DatasetError> {
    let tables = Discovery::new(inputs)?.retain(|source| source.format.table().is_some());
    tables.report_skipped().iter().map(|source| source.select(wanted, job)).collect()
}

impl Source {
    /// The wanted columns of this table, with the number of all its records if any is read.
    pub fn select<'a>(
        &self,
        wanted: &dyn Fn(&str, &[ColumnFinding]) -> ColumnSelection<'a>,
        job: &Job<'_>,
    ) -> Result<(TableColumns, Option<u64>), DatasetError> {
        let fail = |error| DatasetError::Table { file: self.path.display().to_string(), error };
        let job = &self.job(job);
        self.codec()?;
        let findings = crate::kinds::of_source(self, job).map_err(fail)?;
        let (wanted, filter) = wanted(&self.name, &findings);
        let is_wanted = |name: &str| wanted.iter().any(|other| other == name);
        let mut selected = Selected::default();
        if !wanted.is_empty() {
            let input = open(self)?;
            selected = medveil_table::select(input, &is_wanted, (1, &filter), job).map_err(fail)?;
        }
        let Selected { columns, records, sketches } = selected;
        let sketches = columns.iter().map(|(name, _)| name.clone()).zip(sketches).collect();
        let table = TableColumns { name: self.name.clone(), findings, columns, sketches };
        Ok((table, (!wanted.is_empty()).then_some(records)))
    }
}
