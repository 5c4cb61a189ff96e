//! Implements [`TableFormat`] for Parquet files.

use std::fs::File;
use std::io::Write;
use std::path::Path;

use medveil_deid_core::csv::dialect::Hints;
use medveil_deid_core::detect;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::persons::{PatientColumns, Persons};
use medveil_deid_core::search::Recoding;
use medveil_deid_core::study::{Prf, Suite};

use super::reader::ParquetReader;
use super::{look, recode, run};
use crate::checked::TreatedTable;
use crate::format::{TableFormat, Written, reader_methods};
use crate::generalise::Generalisation;
use crate::linkage;
use crate::outcome::{Protection, TableOutcome};
use crate::recode::{Counted, Recoded, Roles};
use crate::shared_facts::Terms;
use crate::summary::TableSummary;
use crate::survey::{Sought, Survey};
use crate::watch::Hidden;

/// Apache Parquet.
#[derive(Clone, Copy, Debug)]
pub struct Parquet;

impl TableFormat for Parquet {
    reader_methods!(ParquetReader);

    fn name(&self) -> &'static str {
        "Parquet"
    }

    fn scan(
        &self,
        input: File,
        options: detect::Options,
        job: &Job<'_>,
    ) -> Result<(String, Vec<ColumnFinding>), TableError> {
        look::scan(input, options, job)
    }

    fn kinds(
        &self,
        input: File,
        wanted: &dyn Fn(&str) -> bool,
        job: &Job<'_>,
    ) -> Result<Vec<ColumnFinding>, TableError> {
        look::kinds(input, wanted, job)
    }

    fn release_hints(&self, _: File, job: &Job<'_>) -> Result<Hints, TableError> {
        Ok(job.hints)
    }

    fn survey(
        &self,
        input: File,
        sought: &Sought<'_>,
        job: &Job<'_>,
    ) -> Result<(Survey, Vec<Hidden>), TableError> {
        recode::survey(input, sought, job)
    }

    fn count(
        &self,
        survey: &Survey,
        population: Option<File>,
        roles: &Roles,
        job: &Job<'_>,
    ) -> Result<Counted, TableError> {
        recode::count(survey, population, roles, job)
    }

    fn recode(
        &self,
        input: File,
        output: &mut (dyn Write + Send),
        roles: &Roles,
        recoding: &Recoding,
        job: &Job<'_>,
    ) -> Result<Recoded, TableError> {
        recode::recode(input, output, roles, recoding, job)
    }

    fn look(
        &self,
        input: File,
        terms: &Terms<'_>,
        job: &Job<'_>,
    ) -> Result<TableSummary, TableError> {
        run::look(input, terms, job)
    }

    fn search(
        &self,
        input: File,
        terms: &Terms<'_>,
        folder: Option<&Path>,
        job: &Job<'_>,
    ) -> Result<Option<Generalisation>, TableError> {
        run::search(input, terms, folder, job)
    }

    fn deidentify(
        &self,
        input: File,
        _: u64,
        output: &mut (dyn Write + Send),
        terms: &Terms<'_>,
        protection: Protection<'_>,
        job: &Job<'_>,
    ) -> Result<TableOutcome, TableError> {
        run::deidentify(input, output, terms, protection, job)
    }

    fn treat(
        &self,
        input: File,
        _: u64,
        terms: &Terms<'_>,
        job: &Job<'_>,
    ) -> Result<TreatedTable, TableError> {
        run::treat(input, terms, job)
    }

    fn hash(
        &self,
        input: File,
        _: Written<'_>,
        leaves: &Prf,
        suite: Suite,
        job: &Job<'_>,
    ) -> Result<Option<Side>, TableError> {
        look::hash(input, leaves, suite, job).map(Some)
    }

    fn patients(
        &self,
        input: File,
        _: &str,
        columns: &PatientColumns,
        job: &Job<'_>,
    ) -> Result<Option<Persons>, TableError> {
        linkage::patients::<ParquetReader>(input, columns, job).map(Some)
    }
}
