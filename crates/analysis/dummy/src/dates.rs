//! Dates: their years, their order within a row, and their distance from a patient's index date.

use chrono::{Datelike, Days, NaiveDate, TimeDelta};

use crate::cell::Cell;
use crate::histogram::{Histogram, Random};
use crate::profile::{Question, TableProfile};
use crate::{Format, Link, Table, Values};

/// The dates of a row with their columns, earliest first.
pub(crate) type Events = Vec<(usize, NaiveDate)>;

/// The date columns other than births, in the order that is assumed if the counts show none.
pub(crate) fn event_columns(table: &Table) -> Vec<usize> {
    [Values::Date, Values::DeathDate]
        .into_iter()
        .flat_map(|kind| {
            (0..table.columns.len()).filter(move |at| table.columns[*at].values == kind)
        })
        .collect()
}

/// The table whose earliest date is a patient's index date: the first with a row for each patient,
/// or else the first with dates.
pub(crate) fn index_table(tables: &[Table]) -> Option<usize> {
    let dated = tables.iter().enumerate().filter(|(_, table)| {
        table.link != Link::Reference && table.columns.iter().any(|it| it.values == Values::Date)
    });
    let has_many_rows =
        |table: &Table| table.link.column().is_none_or(|at| !table.columns[at].is_primary);
    dated.min_by_key(|(_, table)| has_many_rows(table)).map(|(at, _)| at)
}

pub(crate) fn events(columns: &[usize], row: &[String]) -> Events {
    let mut events =
        Events::from_iter(columns.iter().filter_map(|at| Some((*at, day(&row[*at])?))));
    events.sort_by_key(|(_, day)| *day);
    events
}

pub(crate) fn day(text: &str) -> Option<NaiveDate> {
    text.get(..10)?.parse().ok()
}

/// The year of a birth or of a row's first date, and for a later one the days since the last.
pub(crate) fn time_cell(row: &[String], events: &Events, column: usize) -> Option<Cell> {
    let day = day(&row[column])?;
    Some(match events.iter().position(|(own, _)| *own == column) {
        None => span_of(day, BIRTH_YEARS),
        Some(0) => span_of(day, 1),
        Some(at) => days_between(events[at - 1].1, day),
    })
}

pub(crate) fn days_between(from: NaiveDate, to: NaiveDate) -> Cell {
    Cell::of_number((to - from).num_days() as f64)
}

pub(crate) fn span_of(day: NaiveDate, years: i32) -> Cell {
    Cell::Year(day.year() / years * years)
}

/// All spans of so many years in which a patient's date may lie.
pub(crate) fn axis(years: i32) -> Vec<Cell> {
    (1900..2100).step_by(years as usize).map(Cell::Year).collect()
}

/// All numbers of days from an index date, in order.
pub(crate) fn distances() -> Vec<Cell> {
    let before = Cell::axis(true, true).into_iter().rev();
    before.chain((-9..10).map(Cell::Digit)).chain(Cell::axis(false, true)).collect()
}

impl TableProfile<'_> {
    /// Invents the dates of a row, for a patient with this `index` date.
    pub(crate) fn draw_events(&self, index: Option<NaiveDate>, random: &mut Random) -> Events {
        // Some rows have every date, so that a rare one, such as a death, occurs too.
        let orders = self.histogram(Question::DateOrder);
        let mut order = match orders.draw(random, |_| true) {
            Some(Cell::Order(order)) => order.clone(),
            _ => self.event_columns.clone(),
        };
        if random.below(COMPLETE_ONE_IN) == 0 {
            let unseen = self.event_columns.iter().filter(|at| !self.is_ordered(**at));
            let unseen = Vec::from_iter(unseen.filter(|at| !order.contains(at)));
            order.extend(unseen);
        }

        let mut events = Events::new();
        for column in order {
            let day = match events.last() {
                Some((_, previous)) => *previous + self.draw_gap(column, random),
                None => match index.zip(draw_days(self.histogram(Question::SinceIndex), random)) {
                    Some((index, days)) => index + TimeDelta::days(days),
                    None => self.draw_day(column, random),
                },
            };
            events.push((column, day));
        }
        events
    }

    /// A day in the column's own years, or else in those of the study.
    pub(crate) fn draw_day(&self, column: usize, random: &mut Random) -> NaiveDate {
        let is_birth = self.table.columns[column].values == Values::BirthDate;
        let own = self.histogram(Question::Time(column)).draw(random, |cell| !cell.is_number());
        let (first, years) = match (own, self.period.draw(random, |_| true)) {
            (Some(Cell::Year(year)), _) => (*year, if is_birth { BIRTH_YEARS } else { 1 }),
            _ if is_birth => (1940, 60),
            (_, Some(Cell::Year(year))) => (*year, PERIOD_YEARS),
            _ => (2020, 5),
        };
        let start = NaiveDate::from_yo_opt(first, 1).expect("a year has four digits");
        start + Days::new(random.below(365 * years as usize) as u64)
    }

    /// Times of day are not kept.
    pub(crate) fn write_date(&self, column: usize, day: NaiveDate) -> String {
        match self.table.columns[column].format {
            Format::Time => format!("{day}T12:00:00"),
            Format::Instant => format!("{day}T12:00:00+00:00"),
            _ => day.to_string(),
        }
    }

    /// Whether the counts show where a column's dates stand among those of its rows.
    pub(crate) fn is_ordered(&self, column: usize) -> bool {
        let mut orders = self.histogram(Question::DateOrder).cells.iter();
        orders.any(|(cell, _)| matches!(cell, Cell::Order(order) if order.contains(&column)))
    }

    fn draw_gap(&self, column: usize, random: &mut Random) -> Days {
        let days = draw_days(self.histogram(Question::Time(column)), random);
        Days::new(days.map_or_else(|| 1 + random.below(30) as u64, i64::unsigned_abs))
    }
}

fn draw_days(histogram: &Histogram, random: &mut Random) -> Option<i64> {
    let days = histogram.draw(random, Cell::is_number)?.value(random)?;
    days.parse::<i16>().ok().map(i64::from)
}

pub(crate) const BIRTH_YEARS: i32 = 10;
pub(crate) const PERIOD_YEARS: i32 = 5;
const COMPLETE_ONE_IN: usize = 20;
