//! Invents one patient's rows, so that their keys join and their dates are in order.

use std::collections::HashMap;

use chrono::NaiveDate;

use super::key;
use super::values::DrawnKey;
use crate::cell::Cell;
use crate::dates::Events;
use crate::histogram::Random;
use crate::profile::{Question, TableProfile};
use crate::{Column, Link, Profile, Values};

pub(super) struct Patient<'a> {
    profile: &'a Profile<'a>,
    tables: &'a [TableProfile<'a>],
    number: usize,
    random: &'a mut Random,
    /// The rows of each table, from the moment at which its turn has come.
    rows: Vec<Option<Vec<Row>>>,
    traits: HashMap<&'a str, String>,
}

/// A row whose dates are not yet written.
struct Row {
    cells: Vec<String>,
    events: Events,
}

impl<'a> Patient<'a> {
    /// All rows of a new patient, each with the position of its table.
    pub(super) fn invent(
        profile: &'a Profile<'a>,
        number: usize,
        random: &'a mut Random,
    ) -> Vec<(usize, Vec<String>)> {
        let tables = profile.tables.as_slice();
        let rows = tables.iter().map(|_| None).collect();
        let mut patient = Self { profile, tables, number, random, rows, traits: HashMap::new() };

        // No table stays empty, however few patients it has.
        let most = tables.iter().map(|table| table.patients).max().unwrap_or(0);
        let others = (0..tables.len()).filter(|at| Some(*at) != profile.index_table);
        for at in profile.index_table.into_iter().chain(others) {
            let profile = &tables[at];
            let has_rows = patient.random.below(most) <= profile.patients.max(most / 20);
            if has_rows && profile.table.link != Link::Reference {
                patient.fill(at);
            }
        }
        patient.write_dates()
    }

    /// Gives the patient rows in a table, unless that has begun already.
    fn fill(&mut self, table: usize) {
        if self.rows[table].is_none() {
            self.rows[table] = Some(Vec::new());
            let count = self.tables[table].draw_row_count(self.random);
            self.rows[table] = Some((0..count).map(|index| self.row(table, index)).collect());
        }
    }

    fn row(&mut self, table: usize, index: usize) -> Row {
        let profile = &self.tables[table];
        let events = profile.draw_events(self.index_date(), self.random);
        let mut row = Row { cells: Vec::new(), events };
        let item = profile.table.item.map(|at| profile.draw_value(at, "", self.random));
        let item = item.unwrap_or_default();

        for (at, column) in profile.table.columns.iter().enumerate() {
            let parent = self.profile.parent(profile.table, at);
            let cell = if profile.table.link == Link::Patient(at) {
                if let Some(parent) = parent {
                    self.fill(parent);
                }
                key(column, self.number, 0)
            } else if column.values.is_pseudonym() {
                match profile.draw_key(at, self.random) {
                    DrawnKey::Missing => String::new(),
                    DrawnKey::Shared(number) if parent.is_none() => key(column, 0, number),
                    _ => match parent {
                        Some(parent) => self.joined_key(column, parent, &mut row.events),
                        None => key(column, self.number, index),
                    },
                }
            } else if column.values.is_date() {
                String::new()
            } else if profile.table.item == Some(at) {
                item.clone()
            } else {
                let value = profile.draw_value(at, &item, self.random);
                match &column.fixed_trait {
                    Some(name) => self.traits.entry(name).or_insert(value).clone(),
                    None => value,
                }
            };
            row.cells.push(cell);
        }
        row
    }

    /// The key of a row that exists. If that row is a visit, `events` move to it.
    fn joined_key(&mut self, column: &Column, parent: usize, events: &mut Events) -> String {
        if self.tables[parent].table.link == Link::Reference {
            return key(column, 0, self.random.below(LIST_ROWS));
        }
        self.fill(parent);
        let rows = self.rows[parent].as_deref().unwrap_or_default();
        let chosen = self.random.below(rows.len());
        let visit = rows.get(chosen).map(|row| row.events.as_slice()).unwrap_or_default();
        if let (Some((_, start)), Some((_, end)), Some(&(_, first))) =
            (visit.first(), visit.last(), events.first())
        {
            // A date long before the row's last is history, such as the onset of a disease.
            let last = events[events.len() - 1].1;
            let anchor = if (last - first).num_days() > HISTORY_DAYS { last } else { first };
            let offset = self.random.below((*end - *start).num_days() as usize + 1);
            let shift = *start + chrono::Days::new(offset as u64) - anchor;
            events.iter_mut().for_each(|(_, day)| *day += shift);
        }
        key(column, self.number, chosen)
    }

    /// The earliest date in the index table, once that has its rows.
    fn index_date(&self) -> Option<NaiveDate> {
        let rows = self.rows[self.profile.index_table?].iter().flatten();
        rows.filter_map(|row| Some(row.events.first()?.1)).min()
    }

    /// Writes the dates, with one birth before all others and any death after them.
    fn write_dates(self) -> Vec<(usize, Vec<String>)> {
        let events = self.rows.iter().flatten().flatten().flat_map(|row| &row.events);
        let days = events.map(|(_, day)| *day);
        let (first, last) = (days.clone().min().unwrap_or(NaiveDate::MAX), days.max());

        let (mut birth, mut written) = (None, Vec::new());
        for (table, rows) in self.rows.into_iter().enumerate() {
            let profile = &self.tables[table];
            for Row { mut cells, events } in rows.unwrap_or_default() {
                let columns = profile.table.columns.iter().enumerate();
                for (at, column) in columns.filter(|(_, column)| column.values.is_date()) {
                    let own = events.iter().find(|(own, _)| *own == at).map(|(_, day)| *day);
                    let day = match column.values {
                        Values::BirthDate => {
                            birth = birth.or(Some(profile.draw_day(at, self.random).min(first)));
                            let values = profile.histogram(Question::Value(at));
                            let cell = values.draw(self.random, |_| true);
                            birth.filter(|_| !matches!(cell, Some(Cell::Exact(_))))
                        }
                        Values::DeathDate => own.and(last),
                        _ => own,
                    };
                    if let Some(day) = day {
                        cells[at] = profile.write_date(at, day);
                    }
                }
                written.push((table, cells));
            }
        }
        written
    }
}

const HISTORY_DAYS: i64 = 90;
const LIST_ROWS: usize = 10;
