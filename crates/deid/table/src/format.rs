//! A single interface for tables of any format.
//!
//! Code that works on a table calls its [`TableFormat`] and names no format. A new format is a type
//! that implements this trait. It has a folder of its own, beside `csv` and `parquet`.
//! Jobs that only read cells are written once, over its [reader](crate::reader::TableReader).

use std::fmt::Debug;
use std::fs::File;
use std::io::Write;
use std::path::Path;

use medveil_deid_core::assess::Assessment;
use medveil_deid_core::csv::dialect::Hints;
use medveil_deid_core::detect;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::persons::{PatientColumns, Persons};
use medveil_deid_core::search::Recoding;
use medveil_deid_core::study::{Prf, Suite};
use medveil_deid_core::utility::Column;
use medveil_schema::Cells;

use crate::assess::Attributes;
use crate::checked::TreatedTable;
use crate::columns::Filter;
use crate::distinct::Distinct;
use crate::gather::WantedFacts;
use crate::generalise::Generalisation;
use crate::local::Observations;
use crate::outcome::{Protection, TableOutcome};
use crate::recode::{Counted, Recoded, Roles};
use crate::shared_facts::{SharedFacts, Terms};
use crate::summary::TableSummary;
use crate::survey::{Sought, Survey};
use crate::watch::Hidden;

/// The description of a file that is to be hashed.
#[derive(Clone, Copy, Debug)]
pub enum Written<'a> {
    /// The original file, with the rows around its records.
    Source(&'a str),
    /// The records alone, as a run releases them.
    Release(&'a str),
}

/// The operations on a table of any format. Each call gets the file from its start.
///
/// Every operation fails with the first fault in the order of the file, and its place.
#[expect(clippy::missing_errors_doc, reason = "said once, for all")]
pub trait TableFormat: Debug + Sync {
    /// The name in messages.
    fn name(&self) -> &'static str;

    /// Describes how the table is written, and detects the kinds of its columns from all records.
    fn scan(
        &self,
        input: File,
        options: detect::Options,
        job: &Job<'_>,
    ) -> Result<(String, Vec<ColumnFinding>), TableError>;

    /// Detects the kinds of the columns that `wanted` names, from the first records.
    fn kinds(
        &self,
        input: File,
        wanted: &dyn Fn(&str) -> bool,
        job: &Job<'_>,
    ) -> Result<Vec<ColumnFinding>, TableError>;

    /// Samples the values of some columns from all records.
    fn sample(
        &self,
        _input: File,
        _columns: &[usize],
        _job: &Job<'_>,
    ) -> Result<crate::ColumnSamples, TableError> {
        Ok(crate::ColumnSamples::default())
    }

    /// Passes every block of records to `each`, in order.
    fn cells(
        &self,
        _input: File,
        _each: &mut (dyn FnMut(&dyn Cells) + Send),
        _job: &Job<'_>,
    ) -> Result<(), TableError> {
        Err(std::io::Error::from(std::io::ErrorKind::Unsupported).into())
    }

    /// Like [`cells`](Self::cells), but only the first call reads the file.
    fn stored_cells(
        &self,
        input: File,
        _stored: &crate::StoredTable,
        each: &mut (dyn FnMut(&dyn Cells) + Send),
        job: &Job<'_>,
    ) -> Result<(), TableError> {
        self.cells(input, each, job)
    }

    /// The statements by which a release of this table is read, so that it is read in the same way
    /// as its source.
    fn release_hints(&self, input: File, job: &Job<'_>) -> Result<Hints, TableError>;

    /// Refuses a table in which a spreadsheet has rounded the identifiers of patients.
    fn refuse_rounded(&self, input: File, subject: &str, job: &Job<'_>) -> Result<(), TableError>;

    /// The distinct values of the columns that `wanted` names. A column with more than `limit`
    /// values gets `None`.
    fn distinct(
        &self,
        input: File,
        wanted: &dyn Fn(&str) -> bool,
        limit: usize,
        job: &Job<'_>,
    ) -> Result<Vec<Distinct>, TableError>;

    /// Every `stride`-th record, in the columns that `wanted` names.
    fn columns(
        &self,
        input: File,
        wanted: &dyn Fn(&str) -> bool,
        stride: u64,
        job: &Job<'_>,
    ) -> Result<Vec<(String, Column)>, TableError>;

    /// The records that `filter` selects, in the columns that `wanted` names.
    fn select(
        &self,
        input: File,
        wanted: &dyn Fn(&str) -> bool,
        filter: &Filter<'_>,
        job: &Job<'_>,
    ) -> Result<Vec<(String, Column)>, TableError>;

    /// Like [`select`](Self::select), with the number of all records if the format counts them.
    fn select_counted(
        &self,
        input: File,
        wanted: &dyn Fn(&str) -> bool,
        filter: &Filter<'_>,
        job: &Job<'_>,
    ) -> Result<(crate::columns::NamedColumns, Option<u64>), TableError> {
        Ok((self.select(input, wanted, filter, job)?, None))
    }

    /// Measures the risk of the table as it is. The first result describes how the table is
    /// written, if the format needs that.
    fn measure(
        &self,
        input: File,
        attributes: &Attributes<'_>,
        job: &Job<'_>,
    ) -> Result<(String, Assessment), TableError>;

    /// Counts the equivalence classes of `table` in this table, which is its population.
    fn count_in(
        &self,
        input: File,
        table: &Assessment,
        job: &Job<'_>,
    ) -> Result<Assessment, TableError>;

    /// Surveys the columns that a search needs, and finds identifiers in cells of the watched ones.
    fn survey(
        &self,
        input: File,
        sought: &Sought<'_>,
        job: &Job<'_>,
    ) -> Result<(Survey, Vec<Hidden>), TableError>;

    /// Turns a survey into the tuples of `roles`, and counts the population if there is one in the
    /// same format.
    fn count(
        &self,
        survey: &Survey,
        population: Option<File>,
        roles: &Roles,
        job: &Job<'_>,
    ) -> Result<Counted, TableError>;

    /// Writes the table with the recoding that a search chose.
    fn recode(
        &self,
        input: File,
        output: &mut (dyn Write + Send),
        roles: &Roles,
        recoding: &Recoding,
        job: &Job<'_>,
    ) -> Result<Recoded, TableError>;

    /// Describes the table by its first records, for the other tables of a run.
    fn look(
        &self,
        input: File,
        terms: &Terms<'_>,
        job: &Job<'_>,
    ) -> Result<TableSummary, TableError>;

    /// Gathers the facts about this table that other tables need.
    fn gather(
        &self,
        input: File,
        terms: &Terms<'_>,
        wanted: WantedFacts,
        into: &mut SharedFacts,
        job: &Job<'_>,
    ) -> Result<(), TableError>;

    /// Finds the columns that repeat numbers which other tables change.
    fn compare(
        &self,
        input: File,
        terms: &Terms<'_>,
        changed: &[(String, String)],
        shared: &mut SharedFacts,
        job: &Job<'_>,
    ) -> Result<(), TableError>;

    /// Collects what the rules release in the quasi-identifiers, for local recoding.
    fn observe(
        &self,
        _input: File,
        _terms: &Terms<'_>,
        _job: &Job<'_>,
    ) -> Result<Observations, TableError> {
        Err(std::io::Error::from(std::io::ErrorKind::Unsupported).into())
    }

    /// Notes what speaks against the kept columns, as [`deidentify`](Self::deidentify) does.
    /// Returns `false` if only that can tell all of it.
    fn test_kept_columns(
        &self,
        _input: File,
        _terms: &Terms<'_>,
        _stored: Option<&crate::StoredTable>,
        _job: &Job<'_>,
    ) -> Result<bool, TableError> {
        Ok(false)
    }

    /// Feeds the measure of risk as [`deidentify`](Self::deidentify) would, but writes nothing.
    fn rehearse(
        &self,
        _input: File,
        _terms: &Terms<'_>,
        _generalisation: Option<&Generalisation>,
        _job: &Job<'_>,
    ) -> Result<(), TableError> {
        Ok(())
    }

    /// Searches for the generalisation that satisfies the plan's models; `None` if the plan has
    /// none. `folder` has the hierarchy files.
    fn search(
        &self,
        input: File,
        terms: &Terms<'_>,
        folder: Option<&Path>,
        job: &Job<'_>,
    ) -> Result<Option<Generalisation>, TableError>;

    /// Writes the release of the table, which has `size` bytes.
    fn deidentify(
        &self,
        input: File,
        size: u64,
        output: &mut (dyn Write + Send),
        terms: &Terms<'_>,
        protection: Protection<'_>,
        job: &Job<'_>,
    ) -> Result<TableOutcome, TableError>;

    /// What the plan requires of the table, which has `size` bytes. For the checker.
    fn treat(
        &self,
        _input: File,
        _size: u64,
        _terms: &Terms<'_>,
        _job: &Job<'_>,
    ) -> Result<TreatedTable, TableError> {
        Err(std::io::Error::from(std::io::ErrorKind::Unsupported).into())
    }

    /// Runs `work` on every block of a source, on all threads and in any order. For the checker.
    fn source_blocks(
        &self,
        _input: File,
        _terms: &Terms<'_>,
        _stored: Option<&crate::StoredTable>,
        _work: &(dyn Fn(crate::SourceBlock<'_>) -> Result<(), TableError> + Sync),
        _job: &Job<'_>,
    ) -> Result<(), TableError> {
        Err(std::io::Error::from(std::io::ErrorKind::Unsupported).into())
    }

    /// The names of the columns.
    fn names(&self, _input: File, _job: &Job<'_>) -> Result<Vec<String>, TableError> {
        Err(std::io::Error::from(std::io::ErrorKind::Unsupported).into())
    }

    /// The number of records and bytes, and the root with leaves under a key. `None` if `written`
    /// describes another format.
    fn hash(
        &self,
        input: File,
        written: Written<'_>,
        leaves: &Prf,
        suite: Suite,
        job: &Job<'_>,
    ) -> Result<Option<Side>, TableError>;

    /// The patients of a release, read by the columns that its receipt names. `None` if the receipt
    /// describes another format.
    fn patients(
        &self,
        input: File,
        described: &str,
        columns: &PatientColumns,
        job: &Job<'_>,
    ) -> Result<Option<Persons>, TableError>;
}

/// Implements the methods of [`TableFormat`] that only read cells, given the format's
/// [reader](crate::reader::TableReader). They cannot be default methods: the trait is used as an
/// object, and the reader is a type parameter. `$input` turns a file into the reader's input.
macro_rules! reader_methods {
    ($reader:ty) => {
        crate::format::reader_methods!($reader, crate::format::unchanged);
    };
    ($reader:ty, $input:path) => {
        fn cells(
            &self,
            input: File,
            each: &mut (dyn FnMut(&dyn medveil_schema::Cells) + Send),
            job: &Job<'_>,
        ) -> Result<(), TableError> {
            let input = $input(self, input)?;
            crate::reader::cells(
                <$reader as crate::reader::TableReader>::open(input, job)?,
                each,
                job,
            )
        }

        fn stored_cells(
            &self,
            input: File,
            stored: &crate::StoredTable,
            each: &mut (dyn FnMut(&dyn medveil_schema::Cells) + Send),
            job: &Job<'_>,
        ) -> Result<(), TableError> {
            crate::pass::cells::<$reader>($input(self, input)?, stored, each, job)
        }

        fn source_blocks(
            &self,
            input: File,
            terms: &Terms<'_>,
            stored: Option<&crate::StoredTable>,
            work: &(dyn Fn(crate::SourceBlock<'_>) -> Result<(), TableError> + Sync),
            job: &Job<'_>,
        ) -> Result<(), TableError> {
            crate::checked::source_blocks::<$reader>($input(self, input)?, terms, stored, work, job)
        }

        fn names(&self, input: File, job: &Job<'_>) -> Result<Vec<String>, TableError> {
            let table = <$reader as crate::reader::TableReader>::open($input(self, input)?, job)?;
            Ok(crate::reader::TableReader::names(&table).to_vec())
        }

        fn sample(
            &self,
            input: File,
            columns: &[usize],
            job: &Job<'_>,
        ) -> Result<crate::ColumnSamples, TableError> {
            let input = $input(self, input)?;
            crate::sample::sample::<$reader>(input, columns, 0, job)
        }

        fn refuse_rounded(
            &self,
            input: File,
            subject: &str,
            job: &Job<'_>,
        ) -> Result<(), TableError> {
            let input = $input(self, input)?;
            crate::reader::refuse_rounded::<$reader>(input, subject, job)
        }

        fn distinct(
            &self,
            input: File,
            wanted: &dyn Fn(&str) -> bool,
            limit: usize,
            job: &Job<'_>,
        ) -> Result<Vec<crate::Distinct>, TableError> {
            let input = $input(self, input)?;
            crate::distinct::distinct::<$reader>(input, wanted, limit, job)
        }

        fn columns(
            &self,
            input: File,
            wanted: &dyn Fn(&str) -> bool,
            stride: u64,
            job: &Job<'_>,
        ) -> Result<Vec<(String, medveil_deid_core::utility::Column)>, TableError> {
            let input = $input(self, input)?;
            crate::columns::select::<$reader>(
                input,
                wanted,
                (stride, &crate::Filter::default()),
                job,
            )
            .map(|(columns, _)| columns)
        }

        fn select(
            &self,
            input: File,
            wanted: &dyn Fn(&str) -> bool,
            filter: &crate::Filter<'_>,
            job: &Job<'_>,
        ) -> Result<Vec<(String, medveil_deid_core::utility::Column)>, TableError> {
            Ok(self.select_counted(input, wanted, filter, job)?.0)
        }

        fn select_counted(
            &self,
            input: File,
            wanted: &dyn Fn(&str) -> bool,
            filter: &crate::Filter<'_>,
            job: &Job<'_>,
        ) -> Result<(crate::columns::NamedColumns, Option<u64>), TableError> {
            let input = $input(self, input)?;
            crate::columns::select::<$reader>(input, wanted, (1, filter), job)
                .map(|(columns, rows)| (columns, Some(rows)))
        }

        fn measure(
            &self,
            input: File,
            attributes: &crate::Attributes<'_>,
            job: &Job<'_>,
        ) -> Result<(String, medveil_deid_core::assess::Assessment), TableError> {
            let input = $input(self, input)?;
            crate::measure::measure::<$reader>(input, attributes, job)
        }

        fn count_in(
            &self,
            input: File,
            table: &medveil_deid_core::assess::Assessment,
            job: &Job<'_>,
        ) -> Result<medveil_deid_core::assess::Assessment, TableError> {
            let input = $input(self, input)?;
            crate::measure::count_in::<$reader>(input, table, job)
        }

        fn gather(
            &self,
            input: File,
            terms: &Terms<'_>,
            wanted: crate::WantedFacts,
            into: &mut crate::SharedFacts,
            job: &Job<'_>,
        ) -> Result<(), TableError> {
            let input = $input(self, input)?;
            crate::gather::gather::<$reader>(input, terms, wanted, into, job)
        }

        fn compare(
            &self,
            input: File,
            terms: &Terms<'_>,
            changed: &[(String, String)],
            shared: &mut crate::SharedFacts,
            job: &Job<'_>,
        ) -> Result<(), TableError> {
            let input = $input(self, input)?;
            crate::gather::compare::<$reader>(input, terms, changed, shared, job)
        }

        fn observe(
            &self,
            input: File,
            terms: &Terms<'_>,
            job: &Job<'_>,
        ) -> Result<crate::Observations, TableError> {
            let input = $input(self, input)?;
            crate::local::observe::<$reader>(input, terms, job)
        }

        fn test_kept_columns(
            &self,
            input: File,
            terms: &Terms<'_>,
            stored: Option<&crate::StoredTable>,
            job: &Job<'_>,
        ) -> Result<bool, TableError> {
            crate::disputes::test_kept_columns::<$reader>($input(self, input)?, terms, stored, job)
        }

        fn rehearse(
            &self,
            input: File,
            terms: &Terms<'_>,
            generalisation: Option<&crate::Generalisation>,
            job: &Job<'_>,
        ) -> Result<(), TableError> {
            let chosen = generalisation.map(|found| &found.chosen);
            crate::linking::rehearse::<$reader>($input(self, input)?, terms, chosen, job)
        }
    };
}

pub(crate) use reader_methods;

/// The input of a reader that takes the file itself.
pub(crate) fn unchanged<T>(_: &T, file: File) -> std::io::Result<File> {
    Ok(file)
}
