//! Reads cells as the source dictionary declares them.

use std::borrow::Cow;
use std::path::Path;

use medveil_deid_core::input::read_text;
use medveil_errors::{Coded as _, Message};
use medveil_identifiers::code::calendar::Date;
use medveil_identifiers::value::DateFormat;
use medveil_schema::{Column, Schema, ValueType};

use super::typing::Type;
use crate::csv::file_error;

const MAX_BYTES: u64 = 64 << 20;
/// In seconds, this is the year 5138. A larger Unix time is in milliseconds.
const MAX_SECONDS: i64 = 100_000_000_000;

pub(super) fn read(path: &Path) -> Result<Schema, Message> {
    let text = read_text(path, MAX_BYTES).map_err(file_error(path))?;
    Schema::from_toml(&text).map_err(|error| error.located(path.display()))
}

pub(super) fn sql_type(entry: &Column) -> Option<Type> {
    match entry.value_type {
        ValueType::Mixed => None,
        ValueType::Number => Some(Type::NumberCell),
        ValueType::Date | ValueType::ShortDate | ValueType::Month | ValueType::UnixTime => {
            Some(Type::DateCell)
        }
        _ => Some(Type::TextCell),
    }
}

/// A key in its one spelling, or a date in ISO 8601. Any other cell stays as it is.
pub(super) fn normalise<'a>(cell: &'a str, entry: &Column, dates: DateFormat) -> Cow<'a, str> {
    if entry.key.is_some() || entry.pad.is_some() {
        return entry.identity(cell);
    }
    let text = cell.trim();
    let day = match entry.value_type {
        ValueType::Date | ValueType::Month => dates.day(text).ok(),
        ValueType::ShortDate => short_date(text),
        ValueType::UnixTime => text.parse().ok().and_then(unix_date),
        _ => None,
    };
    let Some(day) = day.map(Date::to_iso) else { return cell.into() };
    let clock = text.find(':').and_then(|colon| text[..colon].rfind([' ', 'T']));
    match entry.placeholders.contains(&day) {
        true => "".into(),
        false => (day + clock.map_or("", |at| &text[at..])).into(),
    }
}

/// `240131`, in the latest century in which it is past.
fn short_date(text: &str) -> Option<Date> {
    let day = |century| DateFormat::default().day(&format!("{century}{text}")).ok();
    [20, 19].into_iter().filter_map(day).find(|day| Some(*day) <= crate::dates::today())
}

fn unix_date(time: i64) -> Option<Date> {
    let seconds = if (-MAX_SECONDS..MAX_SECONDS).contains(&time) { time } else { time / 1000 };
    Date::from_day_number(seconds.div_euclid(86_400).try_into().ok()?)
}
