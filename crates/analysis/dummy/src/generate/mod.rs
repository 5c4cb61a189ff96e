//! Invents tables from a profile. Nothing below this module can read the real ones.

mod patient;
mod values;

use std::collections::{BTreeMap, BTreeSet};

use self::patient::Patient;
use crate::histogram::Random;
use crate::{Column, Link, Profile, Values, csv, is_missing};

type Rows = Vec<Vec<String>>;

impl Profile<'_> {
    /// Dummy tables of so many patients, as CSV by file name.
    pub fn generate(&self, patients: usize, seed: [u8; 32]) -> BTreeMap<String, String> {
        let mut random = Random::new(seed);
        let mut tables = vec![Rows::new(); self.tables.len()];
        for number in 1..=patients {
            for (table, row) in Patient::invent(self, number, &mut random) {
                tables[table].push(row);
            }
        }

        // One list of codes can refer to another, so each round completes one more level.
        let lists: Vec<usize> =
            (0..tables.len()).filter(|at| self.tables[*at].table.link == Link::Reference).collect();
        for list in lists.repeat(lists.len().min(LIST_LEVELS)) {
            self.complete_list(list, &mut tables, &mut random);
        }

        let mut files = BTreeMap::new();
        for (profile, mut rows) in self.tables.iter().zip(tables) {
            // The real rows are in random order too, so a script must not rely on any.
            rows.sort_by_cached_key(|_| random.below(usize::MAX));
            let mut text = String::new();
            csv::write_row(&mut text, &profile.table.header());
            for row in &rows {
                csv::write_row(&mut text, row);
            }
            files.insert(profile.table.file.clone(), text);
        }
        files
    }

    /// Adds a row for each code that the dummy tables use. The real list is not copied, because it
    /// may name a disease that one patient has.
    fn complete_list(&self, list: usize, tables: &mut [Rows], random: &mut Random) {
        let profile = &self.tables[list];
        let columns = &profile.table.columns;
        let keys = (0..columns.len()).filter(|at| columns[*at].key.is_some());
        if let Some(own) = keys.min_by_key(|at| !columns[*at].is_primary) {
            let mut codes = self.joined_values(&columns[own], tables);
            for row in &tables[list] {
                codes.remove(&row[own]);
            }
            for code in codes {
                let mut row = profile.list_row(random);
                row[own] = code;
                tables[list].push(row);
            }
        }
        if tables[list].is_empty() {
            tables[list].push(profile.list_row(random));
        }
    }

    fn joined_values(&self, own: &Column, tables: &[Rows]) -> BTreeSet<String> {
        let mut values = BTreeSet::new();
        for (profile, rows) in self.tables.iter().zip(tables) {
            for (at, column) in profile.table.columns.iter().enumerate() {
                if column.key == own.key {
                    values.extend(rows.iter().map(|row| row[at].clone()));
                }
            }
        }
        values.retain(|value| !is_missing(value));
        values
    }
}

/// The key of one of a patient's rows. Patient 0 stands for the lists of codes.
fn key(column: &Column, patient: usize, row: usize) -> String {
    match column.values {
        Values::IntegerPseudonym | Values::Serial => format!("1{patient:05}{row:03}"),
        _ => format!("DUMMY{patient:08}{row:03}"),
    }
}

/// The longest chain of lists that refer to each other.
const LIST_LEVELS: usize = 4;
