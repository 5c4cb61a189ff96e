//! Recodes the demographics of a large cohort in shards of patients.
//!
//! A shard is so large that its classes are nearly as fine as those of the whole cohort.
//! The memory of the search is then that of one shard, and a cluster can solve them side by side.
//! Their number depends only on the input, so every machine makes the same release.

use std::collections::BTreeMap;

use medveil_anonymity::fingerprint::spread;
use medveil_deid_core::assess::Joined;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_deid_core::model::{Model, ModelKind};
use medveil_deid_core::search::{SearchResult, Searched};

use super::labels::{ColumnLabels, Labels, UNCHANGED};
use super::observe::Observations;
use super::{LocalRecoding, Settings};
use crate::generalise::{Chosen, Generalisation};

/// The number of records with demographics that a shard has at most, on average.
pub(super) const RECORDS: u64 = 1 << 19;

/// By file: the numbers of a shard's records in the table, and the number of all records.
type Places = BTreeMap<String, (Vec<u32>, usize)>;

pub(super) fn solve(
    tables: Vec<Observations>,
    settings: &Settings<'_>,
    job: &Job<'_>,
) -> Result<LocalRecoding, TableError> {
    let count = settings.tightening.shards;
    let mut shards = vec![(Places::new(), Vec::new()); count];
    for table in tables {
        for ((places, own), (rows, part)) in shards.iter_mut().zip(table.split(0, count)) {
            places.insert(table.file.clone(), (rows, table.released.len()));
            own.push(part);
        }
    }
    let mut all = LocalRecoding::default();
    for (number, (places, tables)) in shards.into_iter().enumerate() {
        all.add_shard(number, LocalRecoding::solve(tables, settings, job)?, &places);
    }
    Ok(all)
}

impl Observations {
    /// The records of each shard, with their row numbers. Row 0 is record `first` of its table.
    pub(crate) fn split(&self, first: u64, shards: usize) -> Vec<(Vec<u32>, Observations)> {
        let mut rows = vec![Vec::new(); shards];
        for row in 0..self.released.len() {
            let owner = self.patients.get(row).copied().unwrap_or(first + row as u64);
            rows[(spread(owner) % shards as u64) as usize].push(row as u32);
        }
        let part = |rows: Vec<u32>| {
            let selected = self.select(&rows);
            (rows, selected)
        };
        rows.into_iter().map(part).collect()
    }
}

impl LocalRecoding {
    /// Adds the shard with this number, after all before it. A table without `places` gets only an
    /// outline of its labels.
    pub(crate) fn add_shard(&mut self, number: usize, shard: LocalRecoding, places: &Places) {
        for (file, part) in shard.tables {
            let (Chosen::Local(labels), SearchResult::Found(figures)) = part.into_parts() else {
                continue;
            };
            let (mut all, figures) = match self.tables.remove(&file).map(Generalisation::into_parts)
            {
                Some((Chosen::Local(all), SearchResult::Found(mut sum))) => {
                    add_figures(&mut sum, *figures, number);
                    (all, sum)
                }
                _ => (Labels::default(), figures),
            };
            let (rows, records) =
                places.get(&file).map_or((&[][..], 0), |(rows, all)| (rows, *all));
            all.add_shard(labels, rows, records);
            self.tables.insert(file, Generalisation::local(all, SearchResult::Found(figures)));
        }
        self.joined = self.joined.take().into_iter().chain(shard.joined).reduce(add_classes);
        // A refusal has figures of its shard, so one is enough.
        if self.refusals.is_empty() {
            self.refusals = shard.refusals;
        }
        self.least_class = shard.least_class;
        self.patients =
            if number == 0 { shard.patients } else { self.patients.min(shard.patients) };
        self.has_dates |= shard.has_dates;
    }
}

impl Labels {
    /// Adds the labels that a shard gives to `rows`, of so many `records`.
    pub(crate) fn add_shard(&mut self, shard: Labels, rows: &[u32], records: usize) {
        for (all, more) in [
            (&mut self.quasi_identifiers, shard.quasi_identifiers),
            (&mut self.left_out, shard.left_out),
        ] {
            all.extend(more);
            all.sort_unstable();
            all.dedup();
        }
        for column in shard.columns {
            let at = self.columns.partition_point(|other| other.at < column.at);
            if self.columns.get(at).is_none_or(|other| other.at != column.at) {
                let (texts, codes) = (Vec::new(), vec![UNCHANGED; records]);
                self.columns.insert(at, ColumnLabels { texts, codes, ..column });
            }
            let all = &mut self.columns[at];
            let labelled = rows.iter().zip(&column.codes).filter(|(_, code)| **code != UNCHANGED);
            for (row, code) in labelled {
                all.codes[*row as usize] = all.texts.len() as u32 + code;
            }
            all.texts.extend(column.texts);
            all.keeps_type &= column.keeps_type;
        }
    }
}

/// Adds the figures of the shard with this number to those of the shards before it.
fn add_figures(all: &mut Searched, shard: Searched, number: usize) {
    let mean = |all: f64, own: f64| (all * number as f64 + own) / (number + 1) as f64;
    all.score = mean(all.score, shard.score);
    all.classes += shard.classes;
    for column in shard.columns {
        let Some(sum) = all.columns.iter_mut().find(|other| other.column == column.column) else {
            all.columns.push(column);
            continue;
        };
        sum.loss = (100.0 * mean(sum.loss, column.loss)).round() / 100.0;
        (sum.values, sum.labels) = (sum.values.max(column.values), sum.labels.max(column.labels));
        if column.level > sum.level {
            (sum.level, sum.hierarchy) = (column.level, column.hierarchy);
        }
    }
    for (sum, own) in all.models.iter_mut().zip(shard.models) {
        let is_size = |model: Model| matches!(model.kind, ModelKind::K(_));
        let worse = if sum.model.parse().is_ok_and(is_size) { f64::min } else { f64::max };
        sum.achieved = sum.achieved.into_iter().chain(own.achieved).reduce(worse);
    }
}

fn add_classes(all: Joined, shard: Joined) -> Joined {
    Joined {
        patients: all.patients + shard.patients,
        classes: all.classes + shard.classes,
        min_class: all.min_class.min(shard.min_class),
        below: all.below + shard.below,
        ..all
    }
}
