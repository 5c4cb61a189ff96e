//! Dates: their spelling, their order within a row, and the gaps between them.

use chrono::{Datelike, Days, NaiveDate, NaiveTime};

use crate::cell::Cell;
use crate::histogram::Random;
use crate::profile::{Question, TableProfile};
use crate::{Table, Values};

/// The dates of a row with their columns, earliest first.
pub(crate) type Events = Vec<(usize, NaiveDate)>;

/// The day of a text, and the format that writes another day in the same way.
pub(crate) fn parse(text: &str, is_month_first: bool) -> Option<(NaiveDate, String)> {
    let local = if is_month_first { MONTH_FIRST } else { DAY_FIRST };
    UNAMBIGUOUS.iter().chain(&local).find_map(|format| {
        let (day, rest) = NaiveDate::parse_and_remainder(text, format).ok()?;
        let is_time = rest.chars().all(|it| it.is_ascii_digit() || " T:.Z+-".contains(it));
        let midnight = rest.replace(|it: char| it.is_ascii_digit(), "0");
        (is_time && (1000..=9999).contains(&day.year()))
            .then(|| (day, [format, midnight.as_str()].concat()))
    })
}

/// The date columns other than births, in the order that is assumed if the counts show none.
pub(crate) fn event_columns(table: &Table) -> Vec<usize> {
    [Values::Date, Values::DeathDate]
        .into_iter()
        .flat_map(|kind| {
            (0..table.columns.len()).filter(move |at| table.columns[*at].values == kind)
        })
        .collect()
}

pub(crate) fn order_cell(table: &Table, row: &[String]) -> Cell {
    Cell::Order(events(table, row).into_iter().map(|(column, _)| column).collect())
}

pub(crate) fn time_cell(table: &Table, row: &[String], column: usize) -> Option<Cell> {
    let (day, _) = parse(&row[column], table.is_month_first)?;
    let events = events(table, row);
    Some(match events.iter().position(|(own, _)| *own == column) {
        None => Cell::Year(day.year() / BIRTH_YEARS * BIRTH_YEARS),
        Some(0) => Cell::Year(day.year()),
        Some(at) => Cell::of_number((day - events[at - 1].1).num_days() as f64),
    })
}

fn events(table: &Table, row: &[String]) -> Events {
    let mut events: Events = event_columns(table)
        .into_iter()
        .filter_map(|at| Some((at, parse(&row[at], table.is_month_first)?.0)))
        .collect();
    events.sort_by_key(|(_, day)| *day);
    events
}

impl TableProfile<'_> {
    /// Invents the dates of a row.
    pub(crate) fn draw_events(&self, random: &mut Random) -> Events {
        // Some rows have every date, so that a rare one, such as a death, occurs too.
        let (orders, all) = (self.histogram(Question::DateOrder), event_columns(self.table));
        let mut order = match orders.draw(random, |_| true) {
            Some(Cell::Order(order)) => order.clone(),
            _ => all.clone(),
        };
        if random.below(COMPLETE_ONE_IN) == 0 {
            let unseen = all.into_iter().filter(|column| {
                let mut cells = orders.cells.iter();
                !order.contains(column)
                    && !cells.any(|(it, _)| matches!(it, Cell::Order(it) if it.contains(column)))
            });
            order.extend(unseen.collect::<Vec<_>>());
        }

        let mut events = Events::new();
        for column in order {
            let day = match events.last() {
                None => self.draw_day(column, random),
                Some((_, previous)) => *previous + self.draw_gap(column, random),
            };
            events.push((column, day));
        }
        events
    }

    pub(crate) fn draw_day(&self, column: usize, random: &mut Random) -> NaiveDate {
        let is_birth = self.table.columns[column].values == Values::BirthDate;
        let times = self.histogram(Question::Time(column));
        let (first, years) = match times.draw(random, |cell| !cell.is_number()) {
            Some(Cell::Year(year)) => (*year, if is_birth { BIRTH_YEARS } else { 1 }),
            _ if is_birth => (1940, 60),
            _ => (2020, 5),
        };
        let start = NaiveDate::from_yo_opt(first, 1).expect("a year has four digits");
        start + Days::new(random.below(365 * years as usize) as u64)
    }

    pub(crate) fn write_date(&self, column: usize, day: NaiveDate, random: &mut Random) -> String {
        let formats = self.histogram(Question::Value(column));
        match formats.draw(random, |cell| matches!(cell, Cell::Format(_))) {
            Some(Cell::Format(format)) => day.and_time(NaiveTime::MIN).format(format).to_string(),
            _ => day.to_string(),
        }
    }

    fn draw_gap(&self, column: usize, random: &mut Random) -> Days {
        let cell = self.histogram(Question::Time(column)).draw(random, Cell::is_number);
        let days = cell.and_then(|cell| cell.value(random)?.parse::<u16>().ok());
        Days::new(days.map_or_else(|| 1 + random.below(30) as u64, u64::from))
    }
}

const UNAMBIGUOUS: [&str; 7] =
    ["%Y-%m-%d", "%Y/%m/%d", "%Y.%m.%d", "%Y年%m月%d日", "%d%b%Y", "%d-%b-%Y", "%Y%m%d"];
const DAY_FIRST: [&str; 3] = ["%d/%m/%Y", "%d.%m.%Y", "%d-%m-%Y"];
const MONTH_FIRST: [&str; 3] = ["%m/%d/%Y", "%m.%d.%Y", "%m-%d-%Y"];
const BIRTH_YEARS: i32 = 10;
const COMPLETE_ONE_IN: usize = 20;
