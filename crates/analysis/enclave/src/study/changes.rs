//! Compares the data of a held run with those of the runs whose outputs have left.
//!
//! After one withdrawal, a rerun differs from the released table by exactly that patient. Neither
//! output shows this by itself, so the reviewers are told.

use std::collections::{BTreeMap, BTreeSet};

use foldhash::HashMap;
use medveil_anonymity::fingerprint::{SEED, push, spread};
use medveil_anonymity::sketch::Sketch;
use medveil_words::{Words, words};
use serde::{Deserialize, Serialize};

use super::{Held, State, Status, Study};
use crate::evidence::Delivery;
use crate::{Column, Files, Link, Result, Table, Values};

/// Fewer changed patients do not hide each other. Queries have the same minimum.
const FEWEST_CHANGED: u32 = 11;

/// Stands for the rows of a delivery.
#[derive(Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Contents {
    /// Its patients, with the rows that name them.
    patients: Sketch,
    /// A digest of the rows of its other tables.
    other_rows: u64,
}

/// A released run whose data differ from a held run's by only a few patients.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct DataChange {
    pub run: u32,
    /// The patients who have come, gone or changed. `None` if the study cannot tell.
    pub patients: Option<u32>,
    /// For each held file that the run has released too, the lines that were not in it then.
    pub new_lines: BTreeMap<String, Vec<String>>,
}

impl DataChange {
    /// The warning for a reviewer.
    pub fn warning(&self) -> Words {
        let run = self.run;
        let cause = match self.patients {
            Some(count) => words!(
                "The data differ from those of run {run} by only a few patients ({count}), as \
                 after a withdrawal.",
                "本次数据与第 {run} 次运行相比仅有 {count} 名患者不同（如有患者撤回同意）。"
            ),
            None => words!(
                "The data may differ from those of run {run} by only a few patients.",
                "本次数据与第 {run} 次运行相比，可能仅有少数患者不同。"
            ),
        };
        words(
            cause.en
                + " Any figure that has changed since then describes them, and so does the choice \
                   of tables that are now withheld.",
            cause.zh + "此后发生变化的任何数字，以及哪些表因此不予给出，都会暴露这些患者的信息。",
        )
    }
}

impl Held {
    /// Whether a file of a released run lacked this line, though their data are nearly equal.
    pub fn is_changed(&self, file: &str, line: &str) -> bool {
        let mut lines = self.changes.iter().filter_map(|change| change.new_lines.get(file));
        lines.any(|lines| lines.binary_search_by(|own| own.as_str().cmp(line)).is_ok())
    }
}

impl Study {
    /// The released runs that the held `outputs` must be compared with.
    pub(super) fn changes(&self, state: &State, outputs: &Files) -> Result<Vec<DataChange>> {
        // INVARIANT: a new delivery stops every held run, so it has read the latest.
        let now = state.latest_delivery();
        let mut changes = Vec::new();
        for entry in state.runs.iter().filter(|entry| entry.run.status == Status::Released) {
            // A run that does not name its delivery may have read any.
            let contents = |delivery: &Delivery| state.contents.get(&delivery.number);
            let differs = |before: &&Delivery| match contents(before).zip(contents(now)) {
                Some((old, new)) => old != new,
                None => before.tables != now.tables,
            };
            let mut candidates = state
                .deliveries
                .iter()
                .filter(|before| entry.delivery.is_none_or(|number| number == before.number));
            let Some(before) = candidates.rfind(differs) else { continue };
            let both = contents(before).zip(contents(now));
            let count = both.map(|(old, new)| old.patients.difference(&new.patients) as u32);
            let patients = count.filter(|count| *count > 0 && entry.delivery.is_some());
            if patients.is_none_or(|count| count < FEWEST_CHANGED) {
                let new_lines = new_lines(outputs, &self.kept("results", entry.run.number)?);
                changes.push(DataChange { run: entry.run.number, patients, new_lines });
            }
        }
        Ok(changes)
    }
}

impl Contents {
    /// Adds a row. `keys` has the lasting key of each pseudonym, unless those last themselves.
    pub(super) fn add_row(&mut self, table: &Table, row: &[String], keys: &HashMap<&str, u64>) {
        // Each load draws new pseudonyms, so they must not count as a change.
        let is_value = |(column, _): &(&Column, &String)| {
            !matches!(column.values, Values::Pseudonym | Values::IntegerPseudonym | Values::Serial)
        };
        let cells = table.columns.iter().zip(row).filter(is_value);
        let record = cells.fold(SEED, |all, (_, cell)| push(all, cell));
        match table.link {
            Link::Patient(at) => {
                let patient = keys.get(row[at].as_str()).map(|key| spread(*key));
                self.patients.add_record(patient.unwrap_or_else(|| push(SEED, &row[at])), record);
            }
            _ => self.other_rows = self.other_rows.wrapping_add(spread(record)),
        }
    }
}

/// The lines are sorted.
fn new_lines(outputs: &Files, released: &Files) -> BTreeMap<String, Vec<String>> {
    let compare = |(name, text): (&String, &String)| {
        let before = BTreeSet::from_iter(released.get(&format!("output/{name}"))?.lines());
        let now = BTreeSet::from_iter(text.lines());
        Some((name.clone(), now.difference(&before).map(|line| (*line).to_owned()).collect()))
    };
    outputs.iter().filter_map(compare).collect()
}
