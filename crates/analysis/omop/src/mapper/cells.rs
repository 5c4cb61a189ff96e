//! Reads dates, sexes and types of visit.

use std::time::{SystemTime, UNIX_EPOCH};

use medveil_identifiers::cell;
use medveil_identifiers::code::calendar::{Date, Order, Orders};
use medveil_identifiers::value::{self, DateFormat, Problem};
use medveil_schema::dates::is_placeholder;

use crate::coverage::{Counts, Issue};
use crate::model::Field;
use crate::source::Row;

/// OMOP's concepts, each with the words for it. `1` and `2` are missing on purpose: systems differ
/// in which sex they mean.
const SEXES: [(&str, &str); 2] =
    [("8507", "m male man 男 男性"), ("8532", "f female woman 女 女性")];
const RACES: [(&str, &str); 3] =
    [("8527", "white caucasian"), ("8516", "black africanamerican"), ("8515", "asian")];
const ETHNICITIES: [(&str, &str); 2] =
    [("38003563", "hispanic latino"), ("38003564", "nonhispanic nothispanic")];
const VISITS: [(&str, &str); 3] = [
    ("9201", "inpatient imp acute nonac 住院"),
    ("9202", "outpatient ambulatory amb wellness 门诊 体检"),
    ("9203", "emergency emer urgentcare 急诊"),
];

/// Reads the dates of a source, and finds out whether they need an order of day and month.
pub(super) struct Dates {
    format: DateFormat,
    /// The orders that fit all dates so far.
    orders: Option<Orders>,
    is_ambiguous: bool,
    /// Neighbouring rows often have the same date.
    last: (String, Option<Date>),
}

impl Dates {
    pub(super) fn new(order: Order) -> Dates {
        let seconds = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_secs());
        let today = Date::from_day_number((seconds / 86_400) as i32);
        // A year of two digits lies in the past.
        let format = DateFormat::declared(order).until(today.map_or(2049, Date::year));
        Dates { format, orders: None, is_ambiguous: false, last: (String::new(), None) }
    }

    /// The day in a cell. A placeholder such as 1900-01-01 is none.
    pub(super) fn day(&mut self, text: &str) -> Option<Date> {
        if self.last.0 != text {
            self.orders = Orders::of(text).into_iter().chain(self.orders).reduce(Orders::and);
            let day = self.format.day(text);
            self.is_ambiguous |= day == Err(Problem::Ambiguous) && self.format.order().is_none();
            text.clone_into(&mut self.last.0);
            self.last.1 = day.ok().filter(|day| !is_placeholder(*day));
        }
        self.last.1
    }

    /// The year in a cell that may lack the day.
    pub(super) fn year(&self, text: &str) -> Option<i32> {
        let year = value::key(text).parse().ok();
        let date = || self.format.date(text).ok().filter(|date| !is_placeholder(*date));
        year.or_else(|| date().map(Date::year)).filter(|year| (1800..2300).contains(year))
    }

    /// The last day of an event: its end, or else the last day of its supply.
    pub(super) fn end(&mut self, start: Date, row: &Row<'_>, counts: &mut Counts) -> Option<Date> {
        let text = row.get(Field::End);
        if cell::is_missing(text) {
            let days: u16 = value::key(row.get(Field::Days)).parse().ok()?;
            return start.shifted(i32::from(days.max(1)) - 1);
        }
        let end = self.day(text);
        if end.is_none() && self.format.day(text).is_err() {
            counts.note(Issue::UnreadableEnd);
        }
        end
    }

    /// `None` if every date had one reading. Otherwise the order that all dates fit, if only one.
    pub(super) fn needed_order(&self) -> Option<Option<Order>> {
        self.is_ambiguous.then(|| self.orders.and_then(Orders::only))
    }
}

/// The concept of a sex; `0` if it is unknown.
pub(super) fn sex_concept(text: &str) -> &'static str {
    concept(&SEXES, text).unwrap_or("0")
}

/// The concept of a type of visit. A source in OMOP gives it itself.
pub(super) fn visit_concept(text: &str) -> &str {
    concept(&VISITS, text).unwrap_or_else(|| concept_id(text))
}

pub(super) fn race_concept(text: &str) -> &str {
    concept(&RACES, &text.replace([' ', '-'], "")).unwrap_or_else(|| concept_id(text))
}

pub(super) fn ethnicity_concept(text: &str) -> &str {
    concept(&ETHNICITIES, &text.replace([' ', '-'], "")).unwrap_or_else(|| concept_id(text))
}

/// A cell that holds a concept id, or else `0`. Local codes of one or two digits are none.
fn concept_id(text: &str) -> &str {
    if text.parse::<i32>().is_ok_and(|id| id >= 100) { text } else { "0" }
}

fn concept(concepts: &[(&'static str, &str)], text: &str) -> Option<&'static str> {
    let key = value::key(text);
    let is_meant =
        |(id, words): &&(&str, &str)| words.split(' ').chain([*id]).any(|word| word == key);
    concepts.iter().find(is_meant).map(|(id, _)| *id)
}
