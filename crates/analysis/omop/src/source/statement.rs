//! Runs the SQL of a rule, and follows each row of its tables through the join and the filter.

use medveil_cohort::sql::quoted;
use medveil_deid_core::job::Job;
use medveil_errors::Message;
use rusqlite::types::ValueRef;

use super::database::{Database, failed, record};
use super::query::mentions;
use super::tokens::Join;
use super::typing::typed;
use super::{Consumer, Row, sql_name};
use crate::balance::{Accounts, Fate, Fates};
use crate::coverage::Issue;
use crate::model::Field;
use crate::results::rounded;

/// The slots after those of the fields.
const FILTER: usize = Field::COUNT;
const JOIN: usize = Field::COUNT + 1;

pub(super) struct Statement {
    fields: Vec<(Field, String)>,
    from: String,
    filter: String,
    /// Whether `where` selects among the joined rows, rather than joining them.
    is_filtered: bool,
    /// The name of each table in `from`, and its alias.
    tables: Vec<(String, String)>,
    /// The tables and columns that it reads.
    reads: Vec<(String, String)>,
}

impl Statement {
    /// `fields` have been typed already.
    pub(super) fn new(
        fields: Vec<(Field, String)>,
        from: &str,
        filter: Option<&str>,
        database: &Database,
    ) -> Result<Statement, Message> {
        let join = Join::parse(from);
        let tables = join.tables.iter().filter_map(|(name, alias)| {
            let table = database.tables.iter().find(|table| table.to_lowercase() == *name)?;
            Some((table.clone(), (*alias).to_owned()))
        });
        let mut statement = Statement {
            fields,
            from: typed(from, &database.columns, JOIN),
            filter: typed(filter.unwrap_or("1"), &database.columns, FILTER),
            is_filtered: filter.is_some() && join.has_conditions,
            tables: tables.collect(),
            reads: Vec::new(),
        };
        database.functions.observations().reads.clear();
        database.check(&statement.selection())?;
        statement.reads.extend(std::mem::take(&mut database.functions.observations().reads));
        Ok(statement)
    }

    pub(super) fn fields(&self) -> impl Iterator<Item = Field> {
        self.fields.iter().map(|(field, _)| *field)
    }

    /// Passes the selected rows to `consumer`, and enters the fate of all rows in `accounts`.
    pub(super) fn run(
        &self,
        (database, place): (&Database, &str),
        accounts: &mut Accounts,
        job: &Job<'_>,
        consumer: &mut dyn Consumer,
    ) -> Result<(), Message> {
        let subject = self.subject(database, accounts, job, consumer)?;
        let mut fates = vec![Fates::default(); self.tables.len()];
        let mut enter = |row: &rusqlite::Row<'_>, of_subject: Fate, of_lookups: Fate| {
            for (at, fates) in fates.iter_mut().enumerate() {
                if let Some(record) = record(row, at) {
                    fates.raise(record, if at == subject { of_subject } else { of_lookups });
                }
            }
        };
        let mut texts = vec![String::new(); self.fields.len()];
        database.each_row(&self.selection(), job, |row, failures| {
            let mut selected = Row { failures, ..Row::EMPTY };
            for (at, (text, field)) in texts.iter_mut().zip(self.fields()).enumerate() {
                let value = row.get_ref(self.tables.len() + at).map_err(failed)?;
                write_value(value, text);
                selected.numbers |= u64::from(matches!(value, ValueRef::Real(_))) << field as usize;
                selected.cells[field as usize] = text;
            }
            consumer.row(&selected).map(|fate| enter(row, fate, Fate::Context))
        })?;
        if self.is_filtered {
            database.each_row(&self.rejection(), job, |row, failures| {
                let is_null: bool = row.get(self.tables.len()).map_err(failed)?;
                let is_undecided = is_null && failures & (1 << FILTER) != 0;
                consumer.note(Issue::NoNumber, is_undecided.into());
                let fate = if is_undecided { Fate::Undecided } else { Fate::Filtered };
                enter(row, fate, Fate::Filtered);
                Ok(())
            })?;
        }
        for (at, ((name, _), fates)) in self.tables.iter().zip(&fates).enumerate() {
            let account = accounts.entry(name.clone()).or_default();
            if let Some(count) = fates.counts(account.rows).get(&Fate::Filtered) {
                account.filters.insert(place.to_owned(), *count);
            }
            database.each_row(
                &format!("SELECT _rowid_ FROM {}", quoted(name)),
                job,
                |row, _| {
                    let record = record(row, 0).unwrap_or_default();
                    let fate = match fates.get(record) {
                        Fate::Unread if at == subject => Fate::Unjoined,
                        Fate::Unread => Fate::Unused,
                        fate => fate,
                    };
                    consumer.note(Issue::Unjoined, (fate == Fate::Unjoined).into());
                    account.fates.raise(record, fate);
                    Ok(())
                },
            )?;
        }
        self.enter_reads(accounts);
        Ok(())
    }

    /// The position of the table whose rows are the rule's facts; the others are looked up.
    ///
    /// It is the table with the results, or else the one from which the join takes most rows. Of
    /// equal ones, it is the first that no earlier rule has read.
    fn subject(
        &self,
        database: &Database,
        accounts: &Accounts,
        job: &Job<'_>,
        consumer: &mut dyn Consumer,
    ) -> Result<usize, Message> {
        let Statement { from, filter, tables, .. } = self;
        if tables.len() < 2 {
            return Ok(0);
        }
        let counts = self.for_row_ids(|id| format!("count(DISTINCT {id}), "));
        let complete = self.for_row_ids(|id| format!(" AND {id} IS NOT NULL"));
        let sql = format!("SELECT {counts} count(*) FROM {from} WHERE ({filter}){complete}");
        let mut counts = Vec::<i64>::new();
        database.each_row(&sql, job, |row, _| {
            counts.extend((0..=tables.len()).map(|at| row.get(at).unwrap_or(0)));
            Ok(())
        })?;
        let value = self.fields.iter().find(|(field, _)| *field == Field::Value);
        let rank = |at: &usize| {
            let (name, alias) = &tables[*at];
            let has_results = value.is_some_and(|(_, sql)| {
                database.check(&format!("SELECT {sql} FROM {} AS {alias}", quoted(name))).is_ok()
            });
            (has_results, counts[*at], accounts.get(name).is_none_or(|it| it.read.is_empty()))
        };
        let subject = (0..tables.len()).rev().max_by_key(rank).unwrap_or(0);
        consumer.note(Issue::Repeated, counts[tables.len()].abs_diff(counts[subject]));
        Ok(subject)
    }

    fn enter_reads(&self, accounts: &mut Accounts) {
        let from = self.from.to_lowercase();
        // SQLite does not report the columns of `USING`.
        let lists = from.split(" using ").skip(1).filter_map(|rest| rest.split(')').next());
        let shared = String::from_iter(lists);
        for reads in self.reads.chunk_by(|a, b| a.0 == b.0) {
            let table = &reads[0].0;
            let Some(account) = accounts.get_mut(table) else { continue };
            let keys = account.filled.iter().filter(|column| mentions(&shared, column));
            let columns = reads.iter().map(|(_, column)| column).chain(keys);
            account.read.extend(columns.map(|column| sql_name(column)));
            if self.tables.iter().all(|(name, _)| name != table) {
                (0..account.rows).for_each(|row| account.fates.raise(row, Fate::Subquery));
            }
        }
    }

    /// Selects the row ids, then the fields.
    fn selection(&self) -> String {
        let fields = String::from_iter(self.fields.iter().flat_map(|(_, sql)| [sql, ", "]));
        let ids = self.for_row_ids(|id| format!("{id}, "));
        format!("SELECT {ids}{fields}NULL FROM {} WHERE ({})", self.from, self.filter)
    }

    /// Selects the row ids of what the filter rejects, and whether it gave null.
    fn rejection(&self) -> String {
        let (ids, filter) = (self.for_row_ids(|id| format!("{id}, ")), &self.filter);
        format!("SELECT {ids}({filter}) IS NULL FROM {} WHERE ({filter}) IS NOT TRUE", self.from)
    }

    fn for_row_ids(&self, write: impl Fn(String) -> String) -> String {
        self.tables.iter().map(|(_, alias)| write(format!("{alias}._rowid_"))).collect()
    }
}

fn write_value(value: ValueRef<'_>, text: &mut String) {
    text.clear();
    match value {
        ValueRef::Text(bytes) => text.push_str(String::from_utf8_lossy(bytes).trim()),
        ValueRef::Integer(number) => *text = number.to_string(),
        ValueRef::Real(number) => *text = rounded(number, 15),
        ValueRef::Null | ValueRef::Blob(_) => {}
    }
}
