//! The passes over a table that is generalised without a plan: a survey of the table as it stands,
//! a count of its population, and the writing.
//!
//! Each fails with the first fault in the order of the file, and its place.
#![expect(clippy::missing_errors_doc, reason = "said once, for all")]

use std::io::Write;

use medveil_deid_core::action::Refusal;
use medveil_deid_core::cell;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::job::Job;
use medveil_deid_core::search::Recoding;
use medveil_treatment::is_rounded;

use crate::block::TextRows;
use crate::input::TableInput;
use crate::reader::{TableReader, TextBlock};
use crate::recode::{Counted, Recoded, Roles, TupleCollector, encode};
use crate::survey::{Sought, Survey, SurveyPart};
use crate::watch::{Hidden, IdentifierWatch, hidden_in};
use crate::{csv, parquet};

/// Surveys the columns that a search needs, and finds identifiers in cells of the watched ones.
///
/// A value that its hierarchy lacks is a fault, and so is a patient's number that was rounded.
pub fn survey(
    input: TableInput<'_>,
    sought: &Sought<'_>,
    job: &Job<'_>,
) -> Result<(Survey, Vec<Hidden>), TableError> {
    let mut table = TableReader::open(input, job)?;
    let names = table.names().to_vec();
    let mut watch = IdentifierWatch::new(&names, sought.watched);
    let watched = watch.columns();
    // Nobody could look into a column of another type.
    watched.iter().try_for_each(|column| table.check_readable(*column))?;

    let (focus, subject) = sought.places(&names)?;
    let numbered = focus.columns().map(|at| (at + 1, names[at].clone()));
    let mut survey = Survey::as_it_stands(&focus, sought, numbered.collect());
    let survey_block = |block: &TextBlock<'_>| {
        if let Some(column) = subject
            && let Some(row) = block.column(column).position(|text| is_rounded(&cell::text(text)))
        {
            let (row, rounded) = (block.row_in_file(row), Trouble::Undecided(Refusal::Rounded));
            return Err(TableError::at_cell(row, column + 1, &names[column], rounded));
        }
        let part = SurveyPart::as_it_stands(&focus, subject, block, |row| block.row_in_file(row));
        Ok((part, hidden_in(block, &watched)))
    };
    let wanted = Vec::from_iter(focus.columns().chain(subject).chain(watched.iter().copied()));
    table.read(&wanted, job, survey_block, |(part, hidden), bytes| {
        (job.progress)(bytes);
        watch.absorb(hidden);
        survey.absorb(part)
    })?;
    Ok((survey.finish(), watch.finish()))
}

/// Turns a survey into the tuples of `roles`, and counts the population if there is one.
pub fn count(
    survey: &Survey,
    population: Option<TableInput<'_>>,
    roles: &Roles,
    job: &Job<'_>,
) -> Result<Counted, TableError> {
    let mut collector = TupleCollector::new(survey, roles)?;
    if let Some(population) = population {
        count_population(population, &roles.of_population(), &mut collector, job)
            .map_err(TableError::of_population)?;
    }
    Ok(collector.finish())
}

fn count_population(
    input: TableInput<'_>,
    roles: &Roles,
    collector: &mut TupleCollector<'_>,
    job: &Job<'_>,
) -> Result<(), TableError> {
    let mut table = TableReader::open(input, job)?;
    let places = roles.places(table.names())?;
    let wanted = places.quasi_identifiers.iter().chain(&places.sensitive).chain(&places.subject);
    let encode_block = |block: &TextBlock<'_>| {
        encode(roles, &places, block, 0).map_err(|mut error| {
            error.place.row = error.place.row.map(|row| block.row_in_file(row as usize));
            error
        })
    };
    table.read(&Vec::from_iter(wanted.copied()), job, encode_block, |block, bytes| {
        (job.progress)(bytes);
        collector.absorb_population(&block);
        Ok(())
    })
}

/// Writes the table with the recoding that a search chose. After a fault the output is incomplete,
/// and the caller must throw it away.
pub fn recode(
    input: TableInput<'_>,
    output: &mut (dyn Write + Send),
    roles: &Roles,
    recoding: &Recoding,
    job: &Job<'_>,
) -> Result<Recoded, TableError> {
    match TableReader::open(input, job)? {
        TableReader::Csv(reader) => csv::recode::recode(*reader, output, roles, recoding, job),
        TableReader::Parquet(reader) => {
            parquet::recode::recode(&reader.source, output, roles, recoding, job)
        }
    }
}
