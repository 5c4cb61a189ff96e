//! Values of SQLite, where a column of any declared type can hold anything.
//!
//! Its driver makes them fit without a word: it cuts an integer to 32 bits, and gives null for
//! `<0.5`. So they are fetched as text and parsed here. A value that does not fit makes the column
//! wider, or text.

use std::sync::Arc;

use arrow_array::{
    ArrayRef, BooleanArray, Date32Array, Float64Array, Int32Array, Int64Array, StringArray,
    TimestampMicrosecondArray,
};
use chrono::{NaiveDate, NaiveDateTime, NaiveTime, Timelike as _};

use crate::column::Form;

/// The type that a column of SQLite is said to have.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Declared {
    Int32,
    Int64,
    Float64,
    Date,
    Timestamp,
    Boolean,
}

impl Declared {
    /// None for a form that is fetched unchanged anyway.
    pub(crate) fn of(form: Form) -> Option<Declared> {
        use Declared::*;
        [Int32, Int64, Float64, Date, Timestamp, Boolean].into_iter().find(|one| one.form() == form)
    }

    /// The form in which its values are stored.
    pub(crate) fn form(self) -> Form {
        match self {
            Declared::Int32 => Form::Int32,
            Declared::Int64 => Form::Int64,
            Declared::Float64 => Form::Float64,
            Declared::Date => Form::Date,
            Declared::Timestamp => Form::Timestamp,
            Declared::Boolean => Form::Boolean,
        }
    }

    /// The type to try next; none where that is text.
    pub(crate) fn wider(self) -> Option<Declared> {
        match self {
            Declared::Int32 => Some(Declared::Int64),
            Declared::Date => Some(Declared::Timestamp),
            _ => None,
        }
    }

    /// The values of a batch; none where one does not fit. An empty text is null.
    pub(crate) fn parse(self, texts: &StringArray) -> Option<ArrayRef> {
        macro_rules! all {
            ($array:ty, $parse:expr) => {{
                let values = texts.iter().map(|text| match text {
                    None | Some("") => Some(None),
                    Some(text) => $parse(text).map(Some),
                });
                Some(Arc::new(values.collect::<Option<$array>>()?))
            }};
        }
        match self {
            Declared::Int32 => all!(Int32Array, integer::<i32>),
            Declared::Int64 => all!(Int64Array, integer::<i64>),
            Declared::Float64 => all!(Float64Array, float),
            Declared::Date => all!(Date32Array, days),
            Declared::Timestamp => all!(TimestampMicrosecondArray, microseconds),
            Declared::Boolean => all!(BooleanArray, boolean),
        }
    }
}

/// None for a code such as `007`, which a column without a type can hold.
fn integer<T: std::str::FromStr>(text: &str) -> Option<T> {
    text.parse().ok().filter(|_| text == "0" || !text.starts_with(['0', '+']))
}

/// None for an integer that would lose digits.
fn float(text: &str) -> Option<f64> {
    let exact = text.parse::<i128>().map_or(true, |whole| whole.unsigned_abs() <= 1 << 53);
    text.parse().ok().filter(|number: &f64| exact && !number.is_nan())
}

fn boolean(text: &str) -> Option<bool> {
    match text.to_ascii_lowercase().as_str() {
        "0" | "f" | "false" | "n" | "no" => Some(false),
        "1" | "t" | "true" | "y" | "yes" => Some(true),
        _ => None,
    }
}

/// A day with the year first, and perhaps a time of day without a zone.
fn moment(text: &str) -> Option<NaiveDateTime> {
    // PostgreSQL's open ends become the usual placeholders, which no shift moves.
    let text = match text {
        "infinity" => "9999-12-31",
        "-infinity" => "0001-01-01",
        _ => text,
    };
    let (day, time) = text.split_once([' ', 'T']).unwrap_or((text, "00:00"));
    let (year, rest) = day.split_at_checked(4)?;
    let (month, day) = match rest.strip_prefix(['-', '/', '.']) {
        Some(rest) => rest.split_once(['-', '/', '.'])?,
        None => rest.split_at_checked(2).filter(|(_, day)| day.len() == 2)?,
    };
    let day = NaiveDate::from_ymd_opt(year.parse().ok()?, month.parse().ok()?, day.parse().ok()?)?;
    Some(day.and_time(time.parse::<NaiveTime>().ok()?))
}

/// Days since 1970; none where there is a time of day.
fn days(text: &str) -> Option<i32> {
    let at = moment(text).filter(|at| at.time() == NaiveTime::MIN)?;
    i32::try_from((at.date() - NaiveDate::default()).num_days()).ok()
}

/// Microseconds since 1970; none where the time has a finer part.
fn microseconds(text: &str) -> Option<i64> {
    let at = moment(text).filter(|at| at.nanosecond().is_multiple_of(1000))?;
    Some(at.and_utc().timestamp_micros())
}
