//! The temporary SQLite database on which rules with SQL run. It lives in a file, so that memory
//! does not grow with the source.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Mutex, MutexGuard, PoisonError};

use medveil_cohort::sql::{is_allowed, quoted, register};
use medveil_deid_core::job::Job;
use medveil_errors::{Coded as _, Message, message};
use medveil_identifiers::cell;
use medveil_identifiers::code::calendar::{Date, Order};
use medveil_identifiers::value::{self, DateFormat};
use medveil_run::temporary::PrivateFolder;
use rusqlite::config::DbConfig;
use rusqlite::functions::FunctionFlags;
use rusqlite::hooks::{AuthAction, AuthContext, Authorization};
use rusqlite::types::{Value, ValueRef};
use rusqlite::{Connection, params_from_iter};

use super::query::mentions;
use super::{EachRow, Row, Table};
use crate::model::Field;
use crate::results::rounded;

/// The functions that mappings have besides those of analysis sets.
const FUNCTIONS: [&str; 4] = ["as_date", "printf", "replace", "trim"];

pub(super) struct Database {
    /// Tables are read on another thread.
    connection: Mutex<Connection>,
    /// For each column's name in lower case, whether its first value is a date.
    pub(super) columns: BTreeMap<String, bool>,
    _folder: PrivateFolder,
}

impl Database {
    pub(super) fn new(scratch: &Path) -> Result<Database, Message> {
        let folder =
            PrivateFolder::new_in(scratch).map_err(|error| error.located(scratch.display()))?;
        let connection = connect(&folder.path().join("source.sqlite")).map_err(failed)?;
        Ok(Database {
            connection: Mutex::new(connection),
            columns: BTreeMap::new(),
            _folder: folder,
        })
    }

    /// Copies the tables and columns that `sql` mentions.
    pub(super) fn load(
        &mut self,
        tables: &[Table],
        sql: &str,
        job: &Job<'_>,
    ) -> Result<(), Message> {
        for table in tables.iter().filter(|table| mentions(sql, &table.name)) {
            let is_wanted = |(at, name): &(usize, &String)| {
                table.position(&name.to_lowercase()) == Some(*at) && mentions(sql, name)
            };
            let (columns, names): (Vec<_>, Vec<_>) = (table.headers.iter().enumerate())
                .filter(is_wanted)
                .map(|(at, name)| (Some(at), cell::header(name)))
                .unzip();
            if !columns.is_empty() {
                let insert = self.create(&table.name, names.iter().map(|name| &**name))?;
                let mut are_dates = vec![None; names.len()];
                table.each_row(&columns, job, &mut |cells| {
                    for (known, text) in are_dates.iter_mut().zip(cells) {
                        *known = known.or_else(|| (!cell::is_missing(text)).then(|| is_date(text)));
                    }
                    self.insert(&insert, cells)
                })?;
                for (name, is_date) in names.iter().zip(are_dates) {
                    *self.columns.entry(name.to_lowercase()).or_default() |= is_date == Some(true);
                }
            }
        }
        Ok(())
    }

    /// Creates a table of texts, and returns the statement that inserts a row.
    pub(super) fn create<'a>(
        &self,
        table: &str,
        columns: impl Iterator<Item = &'a str>,
    ) -> Result<String, Message> {
        let columns = Vec::from_iter(columns.map(|name| quoted(name) + " TEXT COLLATE cell"));
        let (table, slots) = (quoted(table), vec!["?"; columns.len()].join(", "));
        let create = format!("CREATE TABLE {table} ({})", columns.join(", "));
        self.connection().execute_batch(&create).map_err(failed)?;
        Ok(format!("INSERT INTO {table} VALUES ({slots})"))
    }

    /// Inserts a row. An empty cell becomes null.
    pub(super) fn insert(&self, insert: &str, cells: &[&str]) -> Result<(), Message> {
        let values = cells.iter().map(|cell| Some(cell.trim()).filter(|text| !text.is_empty()));
        let connection = self.connection();
        let mut statement = connection.prepare_cached(insert).map_err(failed)?;
        statement.execute(params_from_iter(values)).map(drop).map_err(failed)
    }

    /// Compiles a query without running it.
    pub(super) fn check(&self, sql: &str) -> Result<(), Message> {
        self.connection().prepare(sql).map(drop).map_err(failed)
    }

    /// Runs a query that selects all fields in their order.
    pub(super) fn each_row(
        &self,
        sql: &str,
        job: &Job<'_>,
        each: EachRow<'_>,
    ) -> Result<(), Message> {
        let connection = self.connection();
        let mut statement = connection.prepare(sql).map_err(failed)?;
        let mut rows = statement.raw_query();
        let mut texts: [String; Field::COUNT] = Default::default();
        while let Some(row) = rows.next().map_err(failed)? {
            if job.cancelled.load(Relaxed) {
                return Err(message!("run.interrupted", "interrupted", "已中断"));
            }
            for (at, text) in texts.iter_mut().enumerate() {
                text.clear();
                match row.get_ref(at).map_err(failed)? {
                    ValueRef::Text(bytes) => text.push_str(String::from_utf8_lossy(bytes).trim()),
                    ValueRef::Integer(number) => *text = number.to_string(),
                    ValueRef::Real(number) => *text = rounded(number, 15),
                    ValueRef::Null | ValueRef::Blob(_) => {}
                }
            }
            each(&Row(texts.each_ref().map(String::as_str)))?;
        }
        Ok(())
    }

    fn connection(&self) -> MutexGuard<'_, Connection> {
        self.connection.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn connect(path: &Path) -> rusqlite::Result<Connection> {
    let mut connection = Connection::open(path)?;
    connection.execute_batch("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; BEGIN")?;
    // A misspelt name in double quotes must not become a string.
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_DQS_DML, false)?;
    connection.create_collation("cell", compare)?;
    register(&connection)?;
    // SQL computes with dates as day numbers.
    connection.create_scalar_function("as_date", 1, FunctionFlags::SQLITE_UTF8, |call| {
        let day = call.get::<f64>(0).ok().and_then(|day| Date::from_day_number(day.floor() as i32));
        day.map_or_else(|| call.get::<Value>(0), |day| Ok(day.to_iso().into()))
    })?;
    // A mapping must give the same rows each time, so it gets no clock and no random numbers.
    connection.authorizer(Some(|context: AuthContext<'_>| match context.action {
        AuthAction::Function { function_name: name }
            if !is_allowed(name) && !FUNCTIONS.contains(&name) =>
        {
            Authorization::Deny
        }
        _ => Authorization::Allow,
    }))?;
    Ok(connection)
}

/// Whether a cell is a date in any order of day and month, and no number.
fn is_date(text: &str) -> bool {
    let is_read = |order| DateFormat::declared(order).day(text).is_ok();
    text.trim().parse::<f64>().is_err()
        && [Order::DayFirst, Order::MonthFirst].into_iter().any(is_read)
}

/// Orders numbers by their value, and before other texts. So `age >= 18` is false for `9`.
fn compare(left: &str, right: &str) -> Ordering {
    let number = |text: &str| text.parse::<f64>().ok().filter(|number| number.is_finite());
    match (number(left), number(right)) {
        // Long ids differ beyond the precision of a float, and `012` is not the id `12`.
        (Some(a), Some(b)) => {
            a.total_cmp(&b).then_with(|| value::key(left).cmp(&value::key(right)))
        }
        (Some(_), None) => Ordering::Less,
        (None, Some(_)) => Ordering::Greater,
        (None, None) => left.cmp(right),
    }
}

fn failed(error: rusqlite::Error) -> Message {
    let problem = match error {
        rusqlite::Error::SqlInputError { msg, .. } => msg,
        other => other.to_string(),
    };
    message!("mapping.source", "the SQL failed: {problem}", "SQL 执行失败（{problem}）")
}
