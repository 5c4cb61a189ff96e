//! The rows that the rules of a mapping select from a source.
//!
//! A rule that only names columns reads its table as a stream. Any other rule is one SQL query on a
//! temporary database, which gets only the columns that such rules mention.

mod conversions;
mod database;
mod fhir;
mod query;
mod table;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use medveil_deid_core::job::Job;
use medveil_errors::{Coded as _, Message, message};
use medveil_run::{Discovery, Format, Source};
use medveil_schema::table_name;

use self::database::Database;
use self::query::{Query, Stream};
pub(crate) use self::query::{may_read, mentions};
pub(crate) use self::table::{EachCells, Table};
use crate::mapping::{Mapping, Rule};
use crate::model::{Domain, Field};
use crate::systems::System;

/// The text of each field; empty if the rule or the row lacks it.
pub(crate) struct Row<'a>(pub(crate) [&'a str; Field::COUNT]);

impl<'a> Row<'a> {
    pub(crate) fn get(&self, field: Field) -> &'a str {
        self.0[field as usize]
    }
}

pub(crate) type EachRow<'a> = &'a mut (dyn FnMut(&Row<'_>) -> Result<(), Message> + Send);

/// A rule, fitted to a source.
pub(crate) struct Reading {
    pub(crate) domain: Domain,
    /// The rule's name in messages.
    pub(crate) place: String,
    pub(crate) systems: Vec<&'static System>,
    /// Whether it reads a column with the results of one test, whose code the rule gives.
    pub(crate) is_one_test: bool,
    streams: Vec<(Table, Vec<Stream>)>,
    statements: Vec<String>,
}

/// A source, with the rules that apply to it.
pub(crate) struct Input {
    pub(crate) readings: Vec<Reading>,
    /// The names of the tables and columns that the rules may read.
    pub(crate) read: Vec<String>,
    /// The tables that no rule reads.
    pub(crate) unread: Vec<String>,
    /// The FHIR records whose status or modifier is not understood.
    pub(crate) unclear: BTreeMap<Domain, u64>,
    database: Database,
}

impl Input {
    /// Opens a source. `scratch` is a private folder for the temporary database.
    pub(crate) fn open(
        inputs: &[PathBuf],
        mapping: &Mapping,
        scratch: &Path,
        job: &Job<'_>,
    ) -> Result<Input, Message> {
        let sources = Discovery::new(inputs).map_err(|error| error.to_message())?.report_skipped();
        let (resources, files): (Vec<_>, Vec<_>) = (sources.into_iter())
            .partition(|file| matches!(file.format, Format::FhirNdjson | Format::FhirJson));
        let (tables, mut unread) = tables(files, mapping, job)?;
        let mut planned = Vec::new();
        for (domain, place, rule) in mapping.rules() {
            let queries = query::expand(rule, &tables, !resources.is_empty());
            planned.push((domain, rule, queries.map_err(|error| error.located(&place))?, place));
        }
        let queries = || planned.iter().flat_map(|(_, _, queries, _)| queries);
        let all: String = queries().map(Query::text).collect();
        let sql: String = queries().filter(|query| query.needs_sql()).map(Query::text).collect();
        let mut read = Vec::new();
        for table in &tables {
            if mentions(&all, &table.name) {
                let columns = table.headers.iter().filter(|name| mentions(&all, name));
                read.extend(columns.chain([&table.name]).cloned());
            } else {
                unread.push(table.name.clone());
            }
        }
        let mut database = Database::new(scratch)?;
        database.load(&tables, &sql, job)?;
        let mut unclear = BTreeMap::new();
        if !resources.is_empty() && fhir::TABLES.iter().any(|name| mentions(&sql, name)) {
            unclear = fhir::load(&resources, &database)?;
            database.columns.extend(fhir::DATES.map(|name| (name.to_owned(), true)));
        }
        let reading = |(domain, rule, queries, place): (_, _, _, String)| {
            Reading::new((domain, &place), rule, queries, &database)
                .map_err(|error| error.located(&place))
        };
        let readings = planned.into_iter().map(reading).collect::<Result<_, _>>()?;
        Ok(Input { readings, read, unread, unclear, database })
    }

    /// Passes each row that a rule selects to `each`.
    pub(crate) fn each_row(
        &self,
        reading: &Reading,
        job: &Job<'_>,
        each: EachRow<'_>,
    ) -> Result<(), Message> {
        for (table, streams) in &reading.streams {
            let columns = Vec::from_iter(
                (0..table.headers.len())
                    .map(|at| streams.iter().any(|stream| stream.reads(at)).then_some(at)),
            );
            table.each_row(&columns, job, &mut |cells| {
                streams.iter().try_for_each(|stream| each(&stream.row(cells)))
            })?;
        }
        reading.statements.iter().try_for_each(|sql| self.database.each_row(sql, job, each))
    }
}

impl Reading {
    fn new(
        (domain, place): (Domain, &str),
        rule: &Rule,
        queries: Vec<Query<'_>>,
        database: &Database,
    ) -> Result<Reading, Message> {
        let (mut streams, mut statements) = (Vec::<(Table, Vec<Stream>)>::new(), Vec::new());
        for query in &queries {
            match query.table.filter(|_| !query.needs_sql()) {
                None => statements.push(query.statement(database)?),
                // All repetitions of a rule share one pass over their table.
                Some(table) => match streams.last_mut().filter(|last| last.0.name == table.name) {
                    Some((_, earlier)) => earlier.push(query.stream(table)?),
                    None => streams.push((table.clone(), vec![query.stream(table)?])),
                },
            }
        }
        let mut codes = rule.fields.get(&Field::Code).into_iter().flat_map(|code| code.all());
        Ok(Reading {
            domain,
            place: place.to_owned(),
            systems: rule.systems()?,
            is_one_test: rule.fields.contains_key(&Field::Value)
                && codes.all(|code| query::literal(code).is_some()),
            streams,
            statements,
        })
    }
}

/// The tables that a mapping may read, and the names of the others. Files of one name in several
/// folders are one table.
fn tables(
    files: Vec<Source>,
    mapping: &Mapping,
    job: &Job<'_>,
) -> Result<(Vec<Table>, Vec<String>), Message> {
    let mut grouped = BTreeMap::<String, Vec<Source>>::new();
    for file in files.into_iter().filter(|file| file.format.table().is_some()) {
        grouped.entry(table_name(&file.name).to_lowercase()).or_default().push(file);
    }
    let (mut tables, mut others) = (Vec::new(), Vec::new());
    for (name, files) in grouped {
        if mapping.rules().any(|(.., rule)| may_read(rule, &name)) {
            tables.push(Table::new(files, job)?);
        } else {
            others.push(name);
        }
    }
    Ok((tables, others))
}

fn no_column(column: &str, table: &str) -> Message {
    message!("mapping.source", "`{table}` has no column `{column}`", "`{table}` 没有 `{column}` 列")
}
