//! The SQL functions that read cells as the mapping declares them.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use medveil_cohort::sql::{self, is_allowed};
use medveil_identifiers::code::calendar::{Date, Order};
use medveil_identifiers::number::Mark;
use medveil_identifiers::{cell, value};
use rusqlite::Connection;
use rusqlite::functions::FunctionFlags;
use rusqlite::hooks::{AuthAction, AuthContext, Authorization};
use rusqlite::types::Value;

use crate::dates::Dates;
use crate::results::plain_number;

/// The functions that mappings have besides those of analysis sets.
const FUNCTIONS: [&str; 6] = ["as_date", "as_day", "as_number", "printf", "replace", "trim"];

/// What SQLite's callbacks have seen.
pub(super) struct Observations {
    pub(super) dates: Dates,
    /// A bit for each slot in which a conversion has failed.
    pub(super) failures: u64,
    /// The tables and columns that compiled statements read.
    pub(super) reads: BTreeSet<(String, String)>,
}

#[derive(Clone)]
pub(super) struct Functions(Arc<Mutex<Observations>>);

impl Functions {
    pub(super) fn register(connection: &mut Connection, mark: Mark) -> rusqlite::Result<Functions> {
        let (dates, reads) = (Dates::new(Order::Undeclared), BTreeSet::new());
        let functions = Functions(Arc::new(Mutex::new(Observations { dates, failures: 0, reads })));
        connection.create_collation("cell", move |a: &str, b: &str| compare(a, b, mark))?;
        sql::register(connection)?;
        functions.add_conversion(connection, "as_number", move |text, _| match text.parse() {
            Ok(whole) => Some(Value::Integer(whole)),
            Err(_) => plain_number(text, mark).map(Value::Real),
        })?;
        functions.add_conversion(connection, "as_day", |text, dates| {
            let day = dates.day(text).or_else(|| value::date(text))?;
            Some(Value::Real(day.day_number().into()))
        })?;
        connection.create_scalar_function("as_date", 1, FunctionFlags::SQLITE_UTF8, |call| {
            let day = call.get::<f64>(0).ok().map(|day| day.floor() as i32);
            let day = day.and_then(Date::from_day_number);
            day.map_or_else(|| call.get::<Value>(0), |day| Ok(day.to_iso().into()))
        })?;
        let shared = functions.clone();
        connection.authorizer(Some(move |context: AuthContext<'_>| shared.authorize(&context)))?;
        Ok(functions)
    }

    pub(super) fn observations(&self) -> MutexGuard<'_, Observations> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds a function of a value and a slot. It converts texts, and returns other values.
    fn add_conversion(
        &self,
        connection: &Connection,
        name: &str,
        convert: impl Fn(&str, &mut Dates) -> Option<Value> + Send + 'static,
    ) -> rusqlite::Result<()> {
        let shared = self.clone();
        connection.create_scalar_function(name, 2, FunctionFlags::SQLITE_UTF8, move |call| {
            let Ok(text) = call.get_raw(0).as_str() else { return call.get::<Value>(0) };
            let mut seen = shared.observations();
            let converted = convert(&cell::text(text), &mut seen.dates);
            if converted.is_none() && !value::is_missing(text) {
                seen.failures |= 1_u64.checked_shl(call.get(1)?).unwrap_or(0);
            }
            Ok(converted.unwrap_or(Value::Null))
        })
    }

    /// A mapping must give the same rows each time, so it gets no clock and no random numbers.
    fn authorize(&self, context: &AuthContext<'_>) -> Authorization {
        match context.action {
            AuthAction::Function { function_name: name }
                if !is_allowed(name) && !FUNCTIONS.contains(&name) =>
            {
                return Authorization::Deny;
            }
            AuthAction::Read { table_name, column_name } => {
                self.observations().reads.insert((table_name.into(), column_name.to_lowercase()));
            }
            _ => {}
        }
        Authorization::Allow
    }
}

/// Orders numbers by their value, and before other texts.
fn compare(left: &str, right: &str, mark: Mark) -> Ordering {
    let number = |text: &str| match text.contains(',') {
        true => plain_number(text, mark),
        false => text.parse::<f64>().ok().filter(|number| number.is_finite()),
    };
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
