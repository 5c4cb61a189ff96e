//! Finds what one row of a table is, by whether its patient or its visit recurs in any row.

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_identifiers::kind::Kind;

use crate::block_keys::BlockKeys;
use crate::cells::Cells;
use crate::model::{Schema, Table};
use crate::relations::RowUnit;
use crate::sample::{SEED, Sample, hash, mix};

/// How often the patients or visits of each table occur. The order of rows changes nothing.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub struct RowCounts {
    /// The keys through which tables find their patients.
    paths: BTreeSet<String>,
    has_one_layout: bool,
    /// By layout and column.
    counts: BTreeMap<(u64, usize), Sample<u8>>,
}

impl RowCounts {
    pub fn new(schema: &Schema) -> RowCounts {
        let linked = || schema.tables().iter().filter(|table| table.link().is_some());
        let indirect = linked().filter(|table| table.through.is_some());
        RowCounts {
            paths: indirect.filter_map(|table| table.link()?.key.clone()).collect(),
            has_one_layout: linked().map(layout_id).collect::<BTreeSet<_>>().len() <= 1,
            counts: BTreeMap::new(),
        }
    }

    pub fn add(&mut self, table: &Table, block: &dyn Cells) {
        self.add_keys(table, &BlockKeys::new(table, block));
    }

    pub(super) fn add_keys(&mut self, table: &Table, keys: &BlockKeys<'_>) {
        for (at, _) in self.keys(table) {
            let Some(column) = keys.column(at) else { continue };
            let place = (layout_id(table), at);
            let counts = self.counts.entry(place).or_insert_with(|| Sample::new(CAPACITY));
            column.counted().for_each(|(_, key, rows)| count(counts, key, rows.min(2) as u8));
        }
    }

    pub(super) fn absorb(&mut self, other: RowCounts) {
        for (place, counts) in other.counts {
            let own = self.counts.entry(place).or_insert_with(|| Sample::new(CAPACITY));
            own.absorb(counts, increase);
        }
    }

    /// What the table states, unless its rows refute that. `None` if it has neither patients nor
    /// visits.
    pub fn unit(&self, table: &Table) -> Option<RowUnit> {
        let keys = self.keys(table);
        let recurs = |at: usize| {
            let counts = self.counts.get(&(layout_id(table), at));
            counts.is_some_and(|counts| counts.entries.values().any(|rows| *rows > 1))
        };
        let is_refuted = |stated| keys.iter().any(|(at, unit)| *unit == stated && recurs(*at));
        if keys.is_empty() || table.row.is_some_and(|stated| !is_refuted(stated)) {
            return table.row;
        }

        let has_visits = keys.iter().any(|(_, unit)| *unit == RowUnit::Visit);
        Some(match keys.iter().find(|(at, _)| !recurs(*at)) {
            Some((_, unit)) => *unit,
            None if self.has_one_layout && !has_visits => RowUnit::Visit,
            None => RowUnit::Detail,
        })
    }

    /// The columns that may name a row, each with what a row is if it does. The first decides.
    fn keys(&self, table: &Table) -> Vec<(usize, RowUnit)> {
        let columns = &table.columns;
        let link = table.link().and_then(|link| table.position(&link.name));
        let others =
            || (0..columns.len()).filter(|at| table.through.is_some() || Some(*at) != link);
        let of_kind = |kind| others().find(|at| columns[*at].kind == Some(kind));
        let visit = of_kind(Kind::VisitNumber).or_else(|| of_kind(Kind::InpatientNumber));
        let episode = others().filter(|_| visit.is_none()).find(|at| {
            columns[*at].kind == Some(Kind::UniqueId)
                && columns[*at].key.as_ref().is_some_and(|key| self.paths.contains(key))
        });
        let patient = link.filter(|_| link != visit && link != episode);
        let all = [(visit, RowUnit::Visit), (patient, RowUnit::Patient), (episode, RowUnit::Visit)];
        all.into_iter().filter_map(|(at, unit)| Some((at?, unit))).collect()
    }
}

fn count(counts: &mut Sample<u8>, key: u64, rows: u8) {
    let mut recurs = false;
    counts.add(
        key,
        || 0,
        |count| {
            increase(count, rows);
            recurs = *count > 1;
        },
    );
    // One recurring key settles the matter for as long as it stays in the sample.
    if recurs {
        counts.narrow_to(key);
    }
}

fn increase(count: &mut u8, more: u8) {
    *count = count.saturating_add(more);
}

/// Of more patients or visits, a sample is followed through all rows.
const CAPACITY: usize = 100_000;

/// The same for the files that are parts of one table, such as those of several years.
pub(crate) fn layout_id(table: &Table) -> u64 {
    table.columns.iter().fold(SEED, |id, column| mix(id, hash(&column.name)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample::hash;

    #[test]
    fn narrowing_the_sample_never_changes_whether_a_key_recurs() {
        for repeated in 0..100 {
            let mut samples = [Sample::new(32), Sample::new(32)];
            for key in [repeated].into_iter().chain(0..100).map(|key| hash(&format!("P{key}"))) {
                count(&mut samples[0], key, 1);
                samples[1].add(key, || 0, |rows| increase(rows, 1));
            }
            let [narrowed, whole] = samples.map(|it| it.entries.values().any(|rows| *rows > 1));
            assert_eq!(narrowed, whole);
        }
    }
}
