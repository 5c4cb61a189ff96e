//! Implements [`TableFormat`] for Parquet files.

use std::fs::File;
use std::io::Write;
use std::path::Path;

use super::alike::{self, Alike, Look, Terms, Wanted};
use super::columns::Hold;
use super::dialect::Hints;
use super::distinct::{Distinct, distinct_parquet};
use super::error::{TableError, Trouble};
use super::execute::Attributes;
use super::format::{TableFormat, Written};
use super::generalise::Generalisation;
use super::job::{Job, Protection, Side, TableOutcome};
use super::linkage::{PatientColumns, Persons, patients_parquet};
use super::parquet_file::Source;
use super::recode::{Counted, Recoded, Roles};
use super::survey::{Sought, Survey};
use super::watch::Hidden;
use super::{columns, parquet_look, parquet_run, recode_parquet, repeated};
use crate::assess::Assessment;
use crate::detect::{self, ColumnFinding};
use crate::search::Recoding;
use crate::study::{Prf, Suite};
use crate::utility::Column;

/// Apache Parquet.
#[derive(Clone, Copy, Debug)]
pub struct Parquet;

impl TableFormat for Parquet {
    fn name(&self) -> &'static str {
        "Parquet"
    }

    fn scan(
        &self,
        input: File,
        options: detect::Options,
        job: &Job<'_>,
    ) -> Result<(String, Vec<ColumnFinding>), TableError> {
        parquet_look::scan(input, options, job)
    }

    fn kinds(
        &self,
        input: File,
        wanted: &dyn Fn(&str) -> bool,
        job: &Job<'_>,
    ) -> Result<Vec<ColumnFinding>, TableError> {
        parquet_look::kinds(input, wanted, job)
    }

    fn release_hints(&self, _: File, job: &Job<'_>) -> Result<Hints, TableError> {
        Ok(job.hints)
    }

    fn refuse_rounded(&self, input: File, subject: &str, _: &Job<'_>) -> Result<(), TableError> {
        let source = Source::open(input)?;
        let (names, rounded) = (source.names()?, source.rounded()?);
        match rounded.into_iter().find(|column| names[*column] == subject) {
            Some(column) => Err(TableError::at_column(column + 1, subject, Trouble::Rounded)),
            None => Ok(()),
        }
    }

    fn distinct(
        &self,
        input: File,
        wanted: &dyn Fn(&str) -> bool,
        limit: usize,
        job: &Job<'_>,
    ) -> Result<Vec<Distinct>, TableError> {
        distinct_parquet(input, wanted, limit, job)
    }

    fn columns(
        &self,
        input: File,
        wanted: &dyn Fn(&str) -> bool,
        stride: u64,
        job: &Job<'_>,
    ) -> Result<Vec<(String, Column)>, TableError> {
        columns::columns_parquet(input, wanted, stride, job)
    }

    fn held(
        &self,
        input: File,
        wanted: &dyn Fn(&str) -> bool,
        hold: &Hold<'_>,
        job: &Job<'_>,
    ) -> Result<Vec<(String, Column)>, TableError> {
        columns::held_parquet(input, wanted, (1, hold), job)
    }

    fn measure(
        &self,
        input: File,
        attributes: &Attributes<'_>,
        job: &Job<'_>,
    ) -> Result<(String, Assessment), TableError> {
        Ok((String::new(), parquet_look::measure(input, attributes, job)?))
    }

    fn count_in(
        &self,
        input: File,
        table: &Assessment,
        job: &Job<'_>,
    ) -> Result<Assessment, TableError> {
        parquet_look::count_in(input, table, job)
    }

    fn survey(
        &self,
        input: File,
        sought: &Sought<'_>,
        job: &Job<'_>,
    ) -> Result<(Survey, Vec<Hidden>), TableError> {
        recode_parquet::survey(input, sought, job)
    }

    fn count(
        &self,
        survey: &Survey,
        population: Option<File>,
        roles: &Roles,
        job: &Job<'_>,
    ) -> Result<Counted, TableError> {
        recode_parquet::count_surveyed(survey, population, roles, job)
    }

    fn recode(
        &self,
        input: File,
        output: &mut (dyn Write + Send),
        roles: &Roles,
        recoding: &Recoding,
        job: &Job<'_>,
    ) -> Result<Recoded, TableError> {
        recode_parquet::recode(input, output, roles, recoding, job)
    }

    fn look(&self, input: File, terms: &Terms<'_>, job: &Job<'_>) -> Result<Look, TableError> {
        parquet_run::look(input, terms, job)
    }

    fn gather(
        &self,
        input: File,
        terms: &Terms<'_>,
        wanted: Wanted,
        into: &mut Alike,
        job: &Job<'_>,
    ) -> Result<(), TableError> {
        alike::gather_parquet(input, terms, wanted, into, job)
    }

    fn compare(
        &self,
        input: File,
        terms: &Terms<'_>,
        changed: &[(String, String)],
        alike: &mut Alike,
        job: &Job<'_>,
    ) -> Result<(), TableError> {
        repeated::compare_parquet(input, terms, changed, alike, job)
    }

    fn search(
        &self,
        input: File,
        terms: &Terms<'_>,
        folder: Option<&Path>,
        job: &Job<'_>,
    ) -> Result<Option<Generalisation>, TableError> {
        parquet_run::search_in(input, terms, folder, job)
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
        parquet_run::deidentify_in(input, output, terms, protection, job)
    }

    fn hash(
        &self,
        input: File,
        _: Written<'_>,
        leaves: &Prf,
        suite: Suite,
        job: &Job<'_>,
    ) -> Result<Option<Side>, TableError> {
        parquet_look::hash(input, leaves, suite, job).map(Some)
    }

    fn patients(
        &self,
        input: File,
        _: &str,
        columns: &PatientColumns,
        job: &Job<'_>,
    ) -> Result<Option<Persons>, TableError> {
        patients_parquet(input, columns, job).map(Some)
    }
}
