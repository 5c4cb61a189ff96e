//! Implements [`TableFormat`] for delimited text.

use std::fmt::Debug;
use std::fs::File;
use std::io::{self, Write};
use std::path::Path;

use medveil_deid_core::csv::dialect::{Dialect, Hints};
use medveil_deid_core::detect;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::persons::{PatientColumns, Persons};
use medveil_deid_core::search::Recoding;
use medveil_deid_core::study::{Prf, Suite};
use medveil_scratch::Content;

use super::cached::CachedInput;
use super::reader::CsvReader;
use super::{look, open, recode, run};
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

/// Delimited text.
#[derive(Clone, Copy, Debug)]
pub struct Csv;

/// A way to read CSV files. Only this crate can implement it.
pub trait CsvInput: Debug + Sync {
    /// The content of a file, which is given from its start.
    fn input(&self, file: File) -> io::Result<CachedInput>;
}

impl<T: CsvInput> TableFormat for T {
    reader_methods!(CsvReader<CachedInput>, CsvInput::input);

    fn name(&self) -> &'static str {
        "CSV"
    }

    fn scan(
        &self,
        input: File,
        options: detect::Options,
        job: &Job<'_>,
    ) -> Result<(String, Vec<ColumnFinding>), TableError> {
        look::scan(Content::new(input)?, options, job)
    }

    fn kinds(
        &self,
        input: File,
        wanted: &dyn Fn(&str) -> bool,
        job: &Job<'_>,
    ) -> Result<Vec<ColumnFinding>, TableError> {
        look::kinds(self.input(input)?, wanted, job)
    }

    fn release_hints(&self, input: File, job: &Job<'_>) -> Result<Hints, TableError> {
        open::released_hints(self.input(input)?, job)
    }

    fn survey(
        &self,
        input: File,
        sought: &Sought<'_>,
        job: &Job<'_>,
    ) -> Result<(Survey, Vec<Hidden>), TableError> {
        recode::survey(self.input(input)?, sought, job)
    }

    fn count(
        &self,
        survey: &Survey,
        population: Option<File>,
        roles: &Roles,
        job: &Job<'_>,
    ) -> Result<Counted, TableError> {
        recode::count(survey, population.map(Content::new).transpose()?, roles, job)
    }

    fn recode(
        &self,
        input: File,
        output: &mut (dyn Write + Send),
        roles: &Roles,
        recoding: &Recoding,
        job: &Job<'_>,
    ) -> Result<Recoded, TableError> {
        recode::recode(self.input(input)?, output, roles, recoding, job)
    }

    fn look(
        &self,
        input: File,
        terms: &Terms<'_>,
        job: &Job<'_>,
    ) -> Result<TableSummary, TableError> {
        run::look(self.input(input)?, terms, job)
    }

    fn search(
        &self,
        input: File,
        terms: &Terms<'_>,
        folder: Option<&Path>,
        job: &Job<'_>,
    ) -> Result<Option<Generalisation>, TableError> {
        run::search(self.input(input)?, terms, folder, job)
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
        run::deidentify(self.input(input)?, size, output, terms, protection, job)
    }

    fn treat(
        &self,
        input: File,
        size: u64,
        terms: &Terms<'_>,
        job: &Job<'_>,
    ) -> Result<TreatedTable, TableError> {
        run::treat(self.input(input)?, size, terms, job)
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
        let input = Content::new(input)?;
        dialect.map(|dialect| look::hash(leaves, input, dialect, suite, job)).transpose()
    }

    fn patients(
        &self,
        input: File,
        described: &str,
        columns: &PatientColumns,
        job: &Job<'_>,
    ) -> Result<Option<Persons>, TableError> {
        let (input, dialect) = (self.input(input)?, Dialect::from_description(described));
        let patients = |dialect: Dialect| {
            let hints = Hints { clean: true, ..dialect.hints() };
            linkage::patients::<CsvReader<CachedInput>>(input, columns, &Job { hints, ..*job })
        };
        dialect.map(patients).transpose()
    }
}
