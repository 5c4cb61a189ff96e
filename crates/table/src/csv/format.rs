//! Implements [`TableFormat`] for delimited text.

use std::fs::File;
use std::io::Write;
use std::path::Path;

use medveil_deid_core::assess::Assessment;
use medveil_deid_core::csv::dialect::{Dialect, Hints};
use medveil_deid_core::detect;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::persons::{PatientColumns, Persons};
use medveil_deid_core::search::Recoding;
use medveil_deid_core::study::{Prf, Suite};
use medveil_deid_core::utility::Column;
use medveil_schema::Cells;

use super::reader::CsvReader;
use super::{look, open, recode, run};
use crate::alike::{Alike, Look, Terms, Wanted};
use crate::columns::Filter;
use crate::distinct::Distinct;
use crate::execute::Attributes;
use crate::format::{TableFormat, Written};
use crate::generalise::Generalisation;
use crate::local::Observations;
use crate::outcome::{Protection, TableOutcome};
use crate::recode::{Counted, Recoded, Roles};
use crate::survey::{Sought, Survey};
use crate::watch::Hidden;
use crate::{alike, columns, distinct, linkage, local, measure, repeated, watch};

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

    fn cells(
        &self,
        input: File,
        each: &mut (dyn FnMut(&dyn Cells) + Send),
        job: &Job<'_>,
    ) -> Result<(), TableError> {
        crate::reader::cells::<CsvReader<File>>(input, each, job)
    }

    fn release_hints(&self, input: File, job: &Job<'_>) -> Result<Hints, TableError> {
        open::released_hints(input, job)
    }

    fn refuse_rounded(&self, input: File, subject: &str, job: &Job<'_>) -> Result<(), TableError> {
        watch::refuse_rounded::<CsvReader<File>>(input, subject, job)
    }

    fn distinct(
        &self,
        input: File,
        wanted: &dyn Fn(&str) -> bool,
        limit: usize,
        job: &Job<'_>,
    ) -> Result<Vec<Distinct>, TableError> {
        distinct::distinct::<CsvReader<File>>(input, wanted, limit, job)
    }

    fn columns(
        &self,
        input: File,
        wanted: &dyn Fn(&str) -> bool,
        stride: u64,
        job: &Job<'_>,
    ) -> Result<Vec<(String, Column)>, TableError> {
        columns::select::<CsvReader<File>>(input, wanted, (stride, &Filter::default()), job)
    }

    fn select(
        &self,
        input: File,
        wanted: &dyn Fn(&str) -> bool,
        filter: &Filter<'_>,
        job: &Job<'_>,
    ) -> Result<Vec<(String, Column)>, TableError> {
        columns::select::<CsvReader<File>>(input, wanted, (1, filter), job)
    }

    fn measure(
        &self,
        input: File,
        attributes: &Attributes<'_>,
        job: &Job<'_>,
    ) -> Result<(String, Assessment), TableError> {
        measure::measure::<CsvReader<File>>(input, attributes, job)
    }

    fn count_in(
        &self,
        input: File,
        table: &Assessment,
        job: &Job<'_>,
    ) -> Result<Assessment, TableError> {
        measure::count_in::<CsvReader<File>>(input, table, job)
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
        recode::count_surveyed(survey, population, roles, job)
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

    fn look(&self, input: File, terms: &Terms<'_>, job: &Job<'_>) -> Result<Look, TableError> {
        run::look(input, terms, job)
    }

    fn gather(
        &self,
        input: File,
        terms: &Terms<'_>,
        wanted: Wanted,
        into: &mut Alike,
        job: &Job<'_>,
    ) -> Result<(), TableError> {
        alike::gather::<CsvReader<File>>(input, terms, wanted, into, job)
    }

    fn compare(
        &self,
        input: File,
        terms: &Terms<'_>,
        changed: &[(String, String)],
        alike: &mut Alike,
        job: &Job<'_>,
    ) -> Result<(), TableError> {
        repeated::compare::<CsvReader<File>>(input, terms, changed, alike, job)
    }

    fn observe(
        &self,
        input: File,
        terms: &Terms<'_>,
        job: &Job<'_>,
    ) -> Result<Observations, TableError> {
        local::observe::<CsvReader<File>>(input, terms, job)
    }

    fn search(
        &self,
        input: File,
        terms: &Terms<'_>,
        folder: Option<&Path>,
        job: &Job<'_>,
    ) -> Result<Option<Generalisation>, TableError> {
        run::search_in(input, terms, folder, job)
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
        run::deidentify_in(input, Some(size), output, terms, protection, job)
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
        dialect.map(|dialect| look::hash_under(leaves, input, dialect, suite, job)).transpose()
    }

    fn patients(
        &self,
        input: File,
        described: &str,
        columns: &PatientColumns,
        job: &Job<'_>,
    ) -> Result<Option<Persons>, TableError> {
        let dialect = Dialect::from_description(described);
        let patients = |dialect: Dialect| {
            let hints = Hints { clean: true, ..dialect.hints() };
            linkage::patients::<CsvReader<File>>(input, columns, &Job { hints, ..*job })
        };
        dialect.map(patients).transpose()
    }
}
