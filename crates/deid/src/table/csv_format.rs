//! Implements [`TableFormat`] for delimited text.

use std::fs::File;
use std::io::Write;
use std::path::Path;

use super::alike::{self, Alike, Look, Terms, Wanted};
use super::columns::Hold;
use super::dialect::{Dialect, Hints};
use super::distinct::{Distinct, distinct_csv};
use super::error::TableError;
use super::execute::Attributes;
use super::format::{TableFormat, Written};
use super::generalise::Generalisation;
use super::job::{Job, Protection, Side, TableOutcome};
use super::linkage::{PatientColumns, Persons, patients_csv};
use super::recode::{Counted, Recoded, Roles};
use super::survey::{Sought, Survey};
use super::watch::{Hidden, refuse_rounded_csv};
use super::{columns, csv_look, csv_run, open, recode_csv, repeated};
use crate::assess::Assessment;
use crate::detect::{self, ColumnFinding};
use crate::search::Recoding;
use crate::study::{Prf, Suite};
use crate::utility::Column;

/// Delimited text.
#[derive(Clone, Copy, Debug)]
pub struct Csv;

impl TableFormat for Csv {
    fn name(&self) -> &'static str {
        "CSV"
    }

    fn scan(
        &self,
        input: File,
        options: detect::Options,
        job: &Job<'_>,
    ) -> Result<(String, Vec<ColumnFinding>), TableError> {
        csv_look::scan(input, options, job)
    }

    fn kinds(
        &self,
        input: File,
        wanted: &dyn Fn(&str) -> bool,
        job: &Job<'_>,
    ) -> Result<Vec<ColumnFinding>, TableError> {
        csv_look::kinds(input, wanted, job)
    }

    fn release_hints(&self, input: File, job: &Job<'_>) -> Result<Hints, TableError> {
        open::released_hints(input, job)
    }

    fn refuse_rounded(&self, input: File, subject: &str, job: &Job<'_>) -> Result<(), TableError> {
        refuse_rounded_csv(input, subject, job)
    }

    fn distinct(
        &self,
        input: File,
        wanted: &dyn Fn(&str) -> bool,
        limit: usize,
        job: &Job<'_>,
    ) -> Result<Vec<Distinct>, TableError> {
        distinct_csv(input, wanted, limit, job)
    }

    fn columns(
        &self,
        input: File,
        wanted: &dyn Fn(&str) -> bool,
        stride: u64,
        job: &Job<'_>,
    ) -> Result<Vec<(String, Column)>, TableError> {
        columns::columns_csv(input, wanted, stride, job)
    }

    fn held(
        &self,
        input: File,
        wanted: &dyn Fn(&str) -> bool,
        hold: &Hold<'_>,
        job: &Job<'_>,
    ) -> Result<Vec<(String, Column)>, TableError> {
        columns::held_csv(input, wanted, (1, hold), job)
    }

    fn measure(
        &self,
        input: File,
        attributes: &Attributes<'_>,
        job: &Job<'_>,
    ) -> Result<(String, Assessment), TableError> {
        csv_look::measure(input, attributes, job)
    }

    fn count_in(
        &self,
        input: File,
        table: &Assessment,
        job: &Job<'_>,
    ) -> Result<Assessment, TableError> {
        csv_look::count_in(input, table, job)
    }

    fn survey(
        &self,
        input: File,
        sought: &Sought<'_>,
        job: &Job<'_>,
    ) -> Result<(Survey, Vec<Hidden>), TableError> {
        recode_csv::survey(input, sought, job)
    }

    fn count(
        &self,
        survey: &Survey,
        population: Option<File>,
        roles: &Roles,
        job: &Job<'_>,
    ) -> Result<Counted, TableError> {
        recode_csv::count_surveyed(survey, population, roles, job)
    }

    fn recode(
        &self,
        input: File,
        output: &mut (dyn Write + Send),
        roles: &Roles,
        recoding: &Recoding,
        job: &Job<'_>,
    ) -> Result<Recoded, TableError> {
        recode_csv::recode(input, output, roles, recoding, job)
    }

    fn look(&self, input: File, terms: &Terms<'_>, job: &Job<'_>) -> Result<Look, TableError> {
        csv_run::look(input, terms, job)
    }

    fn gather(
        &self,
        input: File,
        terms: &Terms<'_>,
        wanted: Wanted,
        into: &mut Alike,
        job: &Job<'_>,
    ) -> Result<(), TableError> {
        alike::gather_csv(input, terms, wanted, into, job)
    }

    fn compare(
        &self,
        input: File,
        terms: &Terms<'_>,
        changed: &[(String, String)],
        alike: &mut Alike,
        job: &Job<'_>,
    ) -> Result<(), TableError> {
        repeated::compare_csv(input, terms, changed, alike, job)
    }

    fn search(
        &self,
        input: File,
        terms: &Terms<'_>,
        folder: Option<&Path>,
        job: &Job<'_>,
    ) -> Result<Option<Generalisation>, TableError> {
        csv_run::search_in(input, terms, folder, job)
    }

    fn deidentify(
        &self,
        input: File,
        size: u64,
        output: &mut (dyn Write + Send),
        terms: &Terms<'_>,
        protection: Protection<'_>,
        job: &Job<'_>,
    ) -> Result<TableOutcome, TableError> {
        csv_run::deidentify_in(input, Some(size), output, terms, protection, job)
    }

    fn hash(
        &self,
        input: File,
        written: Written<'_>,
        leaves: &Prf,
        suite: Suite,
        job: &Job<'_>,
    ) -> Result<Option<Side>, TableError> {
        let dialect = match written {
            Written::Source(described) => Dialect::of_source(described),
            Written::Release(described) => Dialect::from_description(described),
        };
        dialect.map(|dialect| csv_look::hash_under(leaves, input, dialect, suite, job)).transpose()
    }

    fn patients(
        &self,
        input: File,
        described: &str,
        columns: &PatientColumns,
        job: &Job<'_>,
    ) -> Result<Option<Persons>, TableError> {
        let dialect = Dialect::from_description(described);
        dialect.map(|dialect| patients_csv(input, dialect, columns, job)).transpose()
    }
}
