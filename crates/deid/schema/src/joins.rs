//! Checks that each foreign key finds its rows.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};

use crate::model::{Column, Schema, Table};
use crate::sample::Sample;

/// The result of checking one foreign key in the input.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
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
    parents: BTreeMap<String, (String, Sample<u64>)>,
    /// By file, column and key.
    children: BTreeMap<[String; 3], Sample<u64>>,
}

impl Joins {
    pub(crate) fn new(schema: &Schema) -> Joins {
        let columns = || schema.tables().iter().flat_map(|t| t.columns.iter().map(move |c| (t, c)));
        let mut parents = BTreeMap::new();
        for (table, column) in columns().filter(|(_, column)| column.primary) {
            let parent = || (table.qualify(&column.name), Sample::new(CAPACITY));
            column.key.iter().for_each(|key| _ = parents.entry(key.clone()).or_insert_with(parent));
        }
        let referenced = columns().filter(|(_, column)| !column.primary);
        let parents = referenced.filter_map(|(_, c)| parents.remove_entry(c.key.as_ref()?));
        Joins { parents: parents.collect(), children: BTreeMap::new() }
    }

    /// Where the values of a column are counted, if it takes part in a join.
    pub(crate) fn counter(&mut self, table: &Table, column: &Column) -> Option<&mut Sample<u64>> {
        let key = column.key.as_ref()?;
        let (_, parent) = self.parents.get_mut(key)?;
        if column.primary {
            return Some(parent);
        }
        let child = self.children.entry([&table.file, &column.name, key].map(String::clone));
        Some(child.or_insert_with(|| Sample::new(CAPACITY)))
    }

    pub(crate) fn absorb(&mut self, later: Joins) {
        let add = |count: &mut u64, more: u64| *count += more;
        for ((_, own), (_, values)) in self.parents.values_mut().zip(later.parents.into_values()) {
            own.absorb(values, add);
        }
        for (column, values) in later.children {
            let own = self.children.entry(column).or_insert_with(|| Sample::new(CAPACITY));
            own.absorb(values, add);
        }
    }

    pub(crate) fn finish(self) -> Vec<Join> {
        let join = |([file, column, key], values): ([String; 3], Sample<u64>)| {
            let (name, parent) = &self.parents[&key];
            let scale = values.scale().max(parent.scale());
            let is_orphan = |hash: &u64| parent.admits(*hash) && !parent.entries.contains_key(hash);
            let orphans = values.entries.iter().filter(|(hash, _)| is_orphan(hash));
            let rows = values.entries.values().sum::<u64>() * values.scale();
            let orphans = rows.min(orphans.map(|(_, count)| count).sum::<u64>() * scale);
            Join { file, column, parent: name.clone(), rows, orphans, is_estimate: scale > 1 }
        };
        self.children.into_iter().map(join).filter(|join| join.rows > 0).collect()
    }
}

const CAPACITY: usize = 1 << 16;
