//! The rows that the rules of a mapping select from a source.
//!
//! A rule that only names columns reads its table as a stream. Any other rule is SQL on a temporary
//! database, which gets only the columns that such rules mention.
//!
//! | module | job |
//! |---|---|
//! | `table`, `dictionary` | tables, and their cells as the source dictionary declares them |
//! | `fhir`, `messages`, `visits` | FHIR and HL7 v2, laid out as tables |
//! | `query` | fits a rule to the source |
//! | `tokens`, `typing`, `functions` | make SQL convert cells strictly |
//! | `database`, `statement` | run SQL, and account for its input |

mod database;
mod dictionary;
mod fhir;
mod functions;
mod messages;
mod query;
mod statement;
mod table;
mod tokens;
mod typing;
mod variables;
mod visits;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use medveil_deid_core::job::Job;
use medveil_errors::{Coded as _, Message, message};
use medveil_identifiers::cell;
use medveil_identifiers::code::calendar::Order;
use medveil_identifiers::number::Mark;
use medveil_run::{Discovery, Format, Source};
use medveil_schema::{Schema, table_name};

use self::database::{Database, check_interrupt};
use self::query::{Query, Stream};
pub(crate) use self::query::{may_read, mentions, wildcard};
use self::statement::Statement;
pub(crate) use self::table::{EachCells, Table};
use crate::balance::{Accounts, Fate};
use crate::confirmation::Confirmation;
use crate::coverage::Issue;
use crate::dates::Dates;
use crate::mapping::{Mapping, Rule};
use crate::model::{Domain, Field};
use crate::systems::System;

/// The name in the balance of the files that have no rows, such as notes. Each counts as one.
const OTHER_FILES: &str = "other files";

/// What a rule selects from one row.
pub(crate) struct Row<'a> {
    /// The text of each field; empty if the rule or the row lacks it.
    cells: [&'a str; Field::COUNT],
    /// A bit for each field whose SQL needed a number or a date, and got another text.
    failures: u64,
    /// A bit for each field that is a computed number.
    numbers: u64,
}

impl<'a> Row<'a> {
    const EMPTY: Self = Row { cells: [""; Field::COUNT], failures: 0, numbers: 0 };

    pub(crate) fn get(&self, field: Field) -> &'a str {
        self.cells[field as usize]
    }

    /// The decimal mark of a field. A computed number has a point, whatever the source has.
    pub(crate) fn mark(&self, field: Field, of_source: Mark) -> Mark {
        if self.numbers & (1 << field as usize) == 0 { of_source } else { Mark::Point }
    }

    /// Whether a field is empty because it could not be computed.
    pub(crate) fn has_failed(&self, field: Field) -> bool {
        self.failures & (1 << field as usize) != 0 && self.get(field).is_empty()
    }
}

/// Takes the rows of one rule.
pub(crate) trait Consumer: Send {
    /// Maps a row, and says what has become of it.
    fn row(&mut self, row: &Row<'_>) -> Result<Fate, Message>;
    /// Hears of rows that SQL has lost or repeated.
    fn note(&mut self, issue: Issue, count: u64);
}

/// A rule, fitted to a source.
pub(crate) struct Reading {
    pub(crate) domain: Domain,
    /// The rule's name in messages.
    pub(crate) place: String,
    pub(crate) systems: Vec<&'static System>,
    /// Whether these are only the usual ones, which nobody has declared for this source.
    pub(crate) assumes_systems: bool,
    /// Whether it reads a column with the results of one test, whose code the rule gives.
    pub(crate) is_one_test: bool,
    pub(crate) is_join: bool,
    /// The fields for which the source has a column.
    pub(crate) fields: BTreeSet<Field>,
    streams: Vec<(Table, Vec<Stream>)>,
    statements: Vec<Statement>,
}

/// A source, with the rules that apply to it.
pub(crate) struct Input {
    pub(crate) readings: Vec<Reading>,
    /// The names of the tables and columns that the rules may read.
    pub(crate) read: Vec<String>,
    /// Those of them that have restricted or genomic data.
    pub(crate) guarded: Vec<String>,
    pub(crate) dictionary: Schema,
    pub(crate) confirmation: Confirmation,
    /// The tables that no rule reads.
    pub(crate) unread: Vec<String>,
    /// The FHIR records whose status or modifier is not understood.
    pub(crate) unclear: BTreeMap<Domain, u64>,
    /// As they are before any rule has run.
    pub(crate) accounts: Accounts,
    /// The folder of concepts: the mapping's, or else that of a source in OMOP.
    pub(crate) vocabulary: Option<PathBuf>,
    database: Database,
}

impl Input {
    /// Opens a source.
    pub(crate) fn open(
        inputs: &[PathBuf],
        mapping: &Mapping,
        job: &Job<'_>,
    ) -> Result<Input, Message> {
        let stated = mapping.dictionary.as_deref().map(dictionary::read).transpose()?;
        let found = Discovery::as_stated(inputs, &stated.unwrap_or_default());
        let mut files = found.map_err(|error| error.to_message())?.report_skipped();
        let is_fhir = |it: &mut Source| matches!(it.format, Format::FhirNdjson | Format::FhirJson);
        let resources = Vec::from_iter(files.extract_if(.., is_fhir));
        let is_hl7 = |file: &mut Source| mapping.hl7 && file.format == Format::Hl7;
        let messages = Vec::from_iter(files.extract_if(.., is_hl7));
        let has_resources = !resources.is_empty() || !messages.is_empty();
        let database = Database::new(mapping.decimal_mark())?;
        let (readings, read, guarded, dictionary, unread, unclear, accounts) = Default::default();
        let vocabulary =
            mapping.vocabulary.clone().or_else(|| own_vocabulary(&files, mapping, job));
        let mut input = Input {
            readings,
            read,
            guarded,
            dictionary,
            confirmation: Confirmation::default(),
            unread,
            unclear,
            accounts,
            vocabulary,
            database,
        };
        let tables = input.open_tables(files, mapping, job)?;

        let mut planned = Vec::new();
        for (domain, place, rule) in mapping.rules() {
            let queries = query::expand(rule, &tables, has_resources);
            planned.push((domain, rule, queries.map_err(|error| error.located(&place))?, place));
        }
        let queries = Vec::from_iter(planned.iter().flat_map(|(_, _, queries, _)| queries));
        let sql: String = queries.iter().filter(|it| it.needs_sql()).map(|it| it.text()).collect();
        input.load_tables(&tables, &queries, &sql, job)?;
        if has_resources && fhir::TABLES.iter().any(|name| mentions(&sql, name)) {
            let mut loader = fhir::Loader::new(&mut input.database, &mut input.accounts)?;
            loader.load(&resources, job)?;
            messages::load(&messages, mapping, &mut loader, job)?;
            input.unclear = loader.unclear;
        } else {
            input.add_other_files(resources.iter().chain(&messages).map(|file| file.name.clone()));
        }
        for (domain, rule, queries, place) in &planned {
            for query in queries {
                query.trace((*domain, place), &mut input.confirmation);
            }
            let reading = Reading::new((*domain, place), rule, queries, &input.database);
            input.readings.push(reading.map_err(|error| error.located(place))?);
        }
        Ok(input)
    }

    /// Passes each row that a rule selects to `consumer`, and enters all rows in `accounts`.
    pub(crate) fn each_row(
        &self,
        reading: &Reading,
        accounts: &mut Accounts,
        job: &Job<'_>,
        consumer: &mut dyn Consumer,
    ) -> Result<(), Message> {
        for (table, streams) in &reading.streams {
            let is_read = |at| streams.iter().any(|stream| stream.reads(at)).then_some(at);
            let columns = Vec::from_iter((0..table.headers.len()).map(is_read));
            let account = accounts.entry(table.name.clone()).or_default();
            account.read.extend(columns.iter().flatten().map(|at| sql_name(&table.headers[*at])));
            let filled = Some(&mut account.filled).filter(|filled| filled.is_empty());
            account.rows = table.scan(&columns, filled, job, &mut |row, cells| {
                for stream in streams {
                    account.fates.raise(row, consumer.row(&stream.row(cells))?);
                }
                Ok(())
            })?;
        }
        for statement in &reading.statements {
            statement.run((&self.database, &reading.place), accounts, job, consumer)?;
        }
        Ok(())
    }

    pub(crate) fn set_date_order(&self, order: Order) {
        self.database.functions.observations().dates = Dates::new(order);
    }

    /// Adds what the dates that SQL has read show about their order.
    pub(crate) fn add_date_orders(&self, dates: &mut Dates) {
        dates.merge(&self.database.functions.observations().dates);
    }

    /// Opens the tables that a mapping may read, and counts the others. Files of one name in
    /// several folders are one table.
    fn open_tables(
        &mut self,
        files: Vec<Source>,
        mapping: &Mapping,
        job: &Job<'_>,
    ) -> Result<Vec<Table>, Message> {
        let schema = mapping.dictionary.as_deref().map(dictionary::read).transpose()?;
        let (mut grouped, mut tables) = (BTreeMap::<String, Vec<Source>>::new(), Vec::new());
        for file in files {
            match file.format.table().map(|_| table_name(&file.name).to_lowercase()) {
                Some(name) => grouped.entry(name).or_default().push(file),
                None => self.add_other_files([file.name]),
            }
        }
        for (name, files) in grouped {
            if mapping.rules().any(|(.., rule)| may_read(rule, &name)) {
                tables.push(Table::new(files, job)?.described_by(schema.as_ref()));
                continue;
            }
            // A damaged file that no rule needs is no reason to stop.
            let names = Vec::from_iter(files.iter().map(|file| file.name.clone()));
            if Table::new(files, job).and_then(|table| self.count_rows(&table, job)).is_err() {
                check_interrupt(job)?;
                self.add_other_files(names);
            }
            self.unread.push(name);
        }
        if let Some(path) = &mapping.dictionary
            && !tables.iter().any(Table::is_described)
        {
            return Err(message!(
                "mapping.source",
                "{}: the source dictionary describes no table that the rules read",
                "{}：源数据字典未描述规则所读的任何表",
                path.display()
            ));
        }
        self.dictionary = schema.unwrap_or_default();
        Ok(tables)
    }

    /// Loads the tables that `sql` mentions, and counts those that no query will pass over.
    fn load_tables(
        &mut self,
        tables: &[Table],
        queries: &[&Query<'_>],
        sql: &str,
        job: &Job<'_>,
    ) -> Result<(), Message> {
        let all: String = queries.iter().map(|query| query.text()).collect();
        for table in tables {
            if mentions(&all, &table.name) {
                table.refuse_copies()?;
                let columns = table.headers.iter().filter(|name| mentions(&all, name));
                self.guarded.extend(table.guarded(&Vec::from_iter(columns.clone())));
                self.read.extend(columns.chain([&table.name]).cloned());
            } else {
                self.unread.push(table.name.clone());
            }
            let account = self.accounts.entry(table.name.clone()).or_default();
            account.files = table.file_names();
            if mentions(sql, &table.name) {
                self.database.load(table, sql, account, job)?;
            }
            let mut streamed = queries.iter().filter_map(|query| query.table);
            if account.rows == 0 && streamed.all(|other| other.name != table.name) {
                self.count_rows(table, job)?;
            }
        }
        Ok(())
    }

    fn count_rows(&mut self, table: &Table, job: &Job<'_>) -> Result<(), Message> {
        let account = self.accounts.entry(table.name.clone()).or_default();
        account.files = table.file_names();
        account.rows = table.scan(&[], Some(&mut account.filled), job, &mut |_, _| Ok(()))?;
        Ok(())
    }

    fn add_other_files(&mut self, names: impl IntoIterator<Item = String>) {
        let account = self.accounts.entry(OTHER_FILES.to_owned()).or_default();
        account.files.extend(names);
        account.rows = account.files.len();
    }
}

impl Reading {
    fn new(
        (domain, place): (Domain, &str),
        rule: &Rule,
        queries: &[Query<'_>],
        database: &Database,
    ) -> Result<Reading, Message> {
        let (mut streams, mut statements) = (Vec::<(Table, Vec<Stream>)>::new(), Vec::new());
        for query in queries {
            match query.table.filter(|_| !query.needs_sql()) {
                None => statements.push(query.statement(database)?),
                // All repetitions of a rule share one pass over their table.
                Some(table) => match streams.last_mut().filter(|last| last.0.name == table.name) {
                    Some((_, earlier)) => earlier.push(query.stream(table)?),
                    None => streams.push((table.clone(), vec![query.stream(table)?])),
                },
            }
        }
        let declared = BTreeSet::from_iter(queries.iter().flat_map(Query::declared_systems));
        let assumes_systems = rule.system.is_none() && declared.is_empty();
        let systems = match rule.system.is_some() || assumes_systems {
            true => rule.systems()?,
            false => declared.into_iter().map(System::named).collect::<Result<_, _>>()?,
        };
        let streamed = streams.iter().flat_map(|(_, all)| all).flat_map(Stream::fields);
        let mut codes = rule.fields.get(&Field::Code).into_iter().flat_map(|code| code.all());
        Ok(Reading {
            domain,
            place: place.to_owned(),
            systems,
            assumes_systems,
            is_one_test: rule.fields.contains_key(&Field::Value)
                && codes.all(|code| query::literal(code).is_some()),
            is_join: query::is_join(&rule.from),
            fields: streamed.chain(statements.iter().flat_map(Statement::fields)).collect(),
            streams,
            statements,
        })
    }
}

/// The folder of the table that defines the source concepts which the rules read.
fn own_vocabulary(files: &[Source], mapping: &Mapping, job: &Job<'_>) -> Option<PathBuf> {
    mapping.rules().find(|(.., rule)| rule.fields.contains_key(&Field::SourceConcept))?;
    let file = files.iter().find(|file| table_name(&file.name).eq_ignore_ascii_case("concept"))?;
    let folder = std::path::absolute(&file.path).ok()?.parent()?.to_owned();
    crate::vocabulary::is_in(&folder, job).then_some(folder)
}

/// The form in which the names of columns and tables are compared.
pub(crate) fn sql_name(name: &str) -> String {
    cell::header(name).to_lowercase()
}

fn no_column(column: &str, table: &str) -> Message {
    message!("mapping.source", "`{table}` has no column `{column}`", "`{table}` 没有 `{column}` 列")
}
