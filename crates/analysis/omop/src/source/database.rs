//! The temporary SQLite database on which rules with SQL run. It lives in an encrypted file, so
//! that memory does not grow with the source.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Mutex, MutexGuard, PoisonError};

use medveil_cohort::sql::quoted;
use medveil_deid_core::job::Job;
use medveil_errors::{Message, message};
use medveil_identifiers::cell;
use medveil_identifiers::code::calendar::Order;
use medveil_identifiers::number::Mark;
use medveil_identifiers::value::DateFormat;
use rusqlite::Connection;
use rusqlite::config::DbConfig;

use super::functions::Functions;
use super::query::mentions;
use super::typing::{ColumnTypes, Type};
use super::{Table, dictionary};
use crate::balance::Account;

/// A row id is the number of its record, followed by so many bits for the record's components.
const COMPONENT_BITS: u32 = 24;
/// Without a dictionary, so many values show whether a column holds dates.
const SAMPLE: u32 = 25;

pub(super) struct Database {
    /// Tables are read on another thread.
    connection: Mutex<Connection>,
    pub(super) functions: Functions,
    pub(super) tables: Vec<String>,
    pub(super) columns: ColumnTypes,
}

impl Database {
    pub(super) fn new(mark: Mark) -> Result<Database, Message> {
        let mut connection = connect().map_err(failed)?;
        let functions = Functions::register(&mut connection, mark).map_err(failed)?;
        let (tables, columns) = Default::default();
        Ok(Database { connection: Mutex::new(connection), functions, tables, columns })
    }

    /// Copies the columns of a table that `sql` mentions.
    pub(super) fn load(
        &mut self,
        table: &Table,
        sql: &str,
        account: &mut Account,
        job: &Job<'_>,
    ) -> Result<(), Message> {
        let is_wanted = |(at, name): &(usize, &String)| {
            table.position(&name.to_lowercase()) == Some(*at) && mentions(sql, name)
        };
        let (columns, names): (Vec<_>, Vec<_>) = (table.headers.iter().enumerate())
            .filter(is_wanted)
            .map(|(at, name)| (Some(at), cell::header(name)))
            .unzip();
        if columns.is_empty() {
            return Ok(());
        }
        let insert = self.create(&table.name, names.iter().map(|name| &**name))?;
        let mut samples = vec![(0, 0); names.len()];
        account.rows =
            table.scan(&columns, Some(&mut account.filled), job, &mut |row, cells| {
                for ((values, dates), text) in samples.iter_mut().zip(cells) {
                    if *values < SAMPLE && !cell::is_missing(text) {
                        (*values, *dates) = (*values + 1, *dates + u32::from(is_date(text)));
                    }
                }
                self.insert(&insert, (row, 0), cells)
            })?;
        for (name, (values, dates)) in names.iter().zip(samples) {
            let sampled = if 2 * dates > values { Type::DateCell } else { Type::TextCell };
            self.declare(name, table.entry(name).and_then(dictionary::sql_type).unwrap_or(sampled));
        }
        Ok(())
    }

    pub(super) fn declare(&mut self, column: &str, value_type: Type) {
        let known = self.columns.entry(column.to_lowercase()).or_insert(value_type);
        *known = value_type.max(*known);
    }

    /// Creates a table of texts, and returns the statement that inserts a row.
    pub(super) fn create<'a>(
        &mut self,
        table: &str,
        columns: impl Iterator<Item = &'a str>,
    ) -> Result<String, Message> {
        self.tables.push(table.to_owned());
        let (table, names) = (quoted(table), Vec::from_iter(columns.map(quoted)));
        let columns = Vec::from_iter(names.iter().map(|name| format!("{name} TEXT COLLATE cell")));
        let create = format!("CREATE TABLE {table} ({})", columns.join(", "));
        self.connection().execute_batch(&create).map_err(failed)?;
        let slots = ", ?".repeat(names.len());
        Ok(format!("INSERT INTO {table} (_rowid_, {}) VALUES (?{slots})", names.join(", ")))
    }

    /// Inserts a row. An empty cell becomes null.
    pub(super) fn insert(
        &self,
        insert: &str,
        (record, component): (usize, usize),
        cells: &[&str],
    ) -> Result<(), Message> {
        let connection = self.connection();
        let mut statement = connection.prepare_cached(insert).map_err(failed)?;
        let id = ((record as i64) << COMPONENT_BITS) + component as i64;
        statement.raw_bind_parameter(1, id).map_err(failed)?;
        for (at, cell) in cells.iter().enumerate() {
            let text = Some(cell.trim()).filter(|text| !text.is_empty());
            statement.raw_bind_parameter(at + 2, text).map_err(failed)?;
        }
        statement.raw_execute().map(drop).map_err(failed)
    }

    /// Compiles a query without running it.
    pub(super) fn check(&self, sql: &str) -> Result<(), Message> {
        self.connection().prepare(sql).map(drop).map_err(failed)
    }

    /// Passes each row of a query to `each`, with the slots in which conversions have failed.
    pub(super) fn each_row(
        &self,
        sql: &str,
        job: &Job<'_>,
        mut each: impl FnMut(&rusqlite::Row<'_>, u64) -> Result<(), Message>,
    ) -> Result<(), Message> {
        let connection = self.connection();
        let mut statement = connection.prepare(sql).map_err(failed)?;
        let mut rows = statement.raw_query();
        self.functions.observations().failures = 0;
        while let Some(row) = rows.next().map_err(failed)? {
            check_interrupt(job)?;
            let failures = std::mem::take(&mut self.functions.observations().failures);
            each(row, failures)?;
        }
        Ok(())
    }

    fn connection(&self) -> MutexGuard<'_, Connection> {
        self.connection.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The number of the record whose row id is in this column. An outer join may give none.
pub(super) fn record(row: &rusqlite::Row<'_>, column: usize) -> Option<usize> {
    Some((row.get_ref(column).ok()?.as_i64().ok()? >> COMPONENT_BITS) as usize)
}

pub(super) fn check_interrupt(job: &Job<'_>) -> Result<(), Message> {
    if job.cancelled.load(Relaxed) {
        return Err(message!("run.interrupted", "interrupted", "已中断"));
    }
    Ok(())
}

pub(super) fn connect() -> rusqlite::Result<Connection> {
    let connection = medveil_scratch_sql::open()?;
    connection.execute_batch("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; BEGIN")?;
    // A misspelt name in double quotes must not become a string.
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_DQS_DML, false)?;
    Ok(connection)
}

pub(super) fn failed(error: rusqlite::Error) -> Message {
    let problem = match error {
        rusqlite::Error::SqlInputError { msg, .. } => msg,
        other => other.to_string(),
    };
    message!("mapping.source", "the SQL failed: {problem}", "SQL 执行失败（{problem}）")
}

/// Whether a cell is a date in any order of day and month, and no number.
fn is_date(text: &str) -> bool {
    let is_read = |order| DateFormat::declared(order).day(text).is_ok();
    text.trim().parse::<f64>().is_err()
        && [Order::DayFirst, Order::MonthFirst].into_iter().any(is_read)
}
