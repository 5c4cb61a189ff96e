//! Checks that each foreign key finds its rows.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};

use crate::model::{Column, Schema, Table};

/// The result of checking one foreign key in the input.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Join {
    /// The file with the foreign key.
    pub file: String,
    /// The foreign key.
    pub column: String,
    /// The referenced column, as `table.column`.
    pub parent: String,
    /// The number of rows with a value.
    pub rows: u64,
    /// The number of those whose value the referenced column lacks.
    pub orphans: u64,
    /// Whether the numbers are estimates, because a column has over 65,536 distinct values.
    pub is_estimate: bool,
}

#[derive(BorshSerialize, BorshDeserialize)]
pub(crate) struct Joins {
    /// The name and values of the referenced column, by key.
    parents: BTreeMap<String, (String, KeyCounts)>,
    /// By file, column and key.
    children: BTreeMap<[String; 3], KeyCounts>,
}

/// The rows of the values that a [`Sample`](crate::sample::Sample) would hold. Nothing is looked up
/// before the end, so a list does, in half the memory and without cache misses.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct KeyCounts {
    /// Hashes with their rows. A hash may recur until the list is [settled](KeyCounts::settle).
    entries: Vec<(u64, u64)>,
    /// Only hashes with so many leading zeros count.
    level: u32,
}

impl Joins {
    pub(crate) fn new(schema: &Schema) -> Joins {
        let columns = || schema.tables().iter().flat_map(|t| t.columns.iter().map(move |c| (t, c)));
        let mut parents = BTreeMap::new();
        for (table, column) in columns().filter(|(_, column)| column.primary) {
            let parent = || (table.qualify(&column.name), KeyCounts::default());
            column.key.iter().for_each(|key| _ = parents.entry(key.clone()).or_insert_with(parent));
        }
        let referenced = columns().filter(|(_, column)| !column.primary);
        let parents = referenced.filter_map(|(_, c)| parents.remove_entry(c.key.as_ref()?));
        Joins { parents: parents.collect(), children: BTreeMap::new() }
    }

    /// Where the values of a column are counted, if it takes part in a join.
    pub(crate) fn counter(&mut self, table: &Table, column: &Column) -> Option<&mut KeyCounts> {
        let key = column.key.as_ref()?;
        let (_, parent) = self.parents.get_mut(key)?;
        if column.primary {
            return Some(parent);
        }
        let child = self.children.entry([&table.file, &column.name, key].map(String::clone));
        Some(child.or_default())
    }

    pub(crate) fn absorb(&mut self, later: Joins) {
        for ((_, own), (_, values)) in self.parents.values_mut().zip(later.parents.into_values()) {
            own.absorb(values);
        }
        for (column, values) in later.children {
            let own = self.children.entry(column).or_default();
            own.absorb(values);
        }
    }

    pub(crate) fn finish(mut self) -> Vec<Join> {
        self.parents.values_mut().for_each(|(_, values)| values.settle());
        let join = |([file, column, key], mut values): ([String; 3], KeyCounts)| {
            values.settle();
            let (name, parent) = &self.parents[&key];
            let scale = values.scale().max(parent.scale());
            let rows = values.entries.iter().map(|(_, rows)| rows).sum::<u64>() * values.scale();
            let orphans = rows.min(values.rows_missing_in(parent) * scale);
            Join { file, column, parent: name.clone(), rows, orphans, is_estimate: scale > 1 }
        };
        self.children.into_iter().map(join).filter(|join| join.rows > 0).collect()
    }
}

impl KeyCounts {
    pub(crate) fn add(&mut self, hash: u64, rows: u64) {
        if self.admits(hash) {
            self.entries.push((hash, rows));
            if self.entries.len() >= CAPACITY + CAPACITY / 4 {
                self.settle();
            }
        }
    }

    fn absorb(&mut self, later: KeyCounts) {
        self.level = self.level.max(later.level);
        later.entries.into_iter().for_each(|(hash, rows)| self.add(hash, rows));
    }

    /// Leaves each value once, in the order of the hashes, and no more than [`CAPACITY`].
    fn settle(&mut self) {
        // The stable sort profits from the part that is already sorted.
        self.entries.sort_by_key(|(hash, _)| *hash);
        self.entries.dedup_by(|later, first| {
            let is_same = later.0 == first.0;
            first.1 += if is_same { later.1 } else { 0 };
            is_same
        });
        if let Some((hash, _)) = self.entries.get(CAPACITY) {
            self.level = self.level.max(hash.leading_zeros() + 1);
        }
        let admitted = self.entries.partition_point(|(hash, _)| self.admits(*hash));
        self.entries.truncate(admitted);
    }

    /// The rows of the values that `parent` is known to lack. Both must be settled.
    fn rows_missing_in(&self, parent: &KeyCounts) -> u64 {
        let mut known = parent.entries.iter().map(|(hash, _)| *hash).peekable();
        let comparable = self.entries.iter().take_while(|(hash, _)| parent.admits(*hash));
        let missing = comparable.filter(|(hash, _)| {
            while known.next_if(|other| other < hash).is_some() {}
            known.peek() != Some(hash)
        });
        missing.map(|(_, rows)| rows).sum()
    }

    fn admits(&self, hash: u64) -> bool {
        hash.leading_zeros() >= self.level
    }

    /// The number of values that each entry stands for.
    fn scale(&self) -> u64 {
        1 << self.level.min(40)
    }
}

const CAPACITY: usize = 1 << 16;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample::{SEED, Sample, mix};

    #[test]
    fn the_list_holds_what_a_sample_would() {
        for values in [10, CAPACITY as u64, CAPACITY as u64 + 1, 3 * CAPACITY as u64] {
            let (mut sample, mut parts) = (Sample::new(CAPACITY), <[KeyCounts; 2]>::default());
            for row in 0..values + values / 2 {
                sample.add(mix(SEED, row % values), || 0, |rows| *rows += 1);
                parts[usize::from(row > values / 8)].add(mix(SEED, row % values), 1);
            }
            let [mut counts, later] = parts;
            counts.absorb(later);
            counts.settle();
            assert_eq!(counts.scale(), sample.scale());
            assert_eq!(counts.entries, Vec::from_iter(BTreeMap::from_iter(sample.entries)));
        }
    }
}
