//! Finds the tables and keys of a release in the record, although they may have other names.

use std::collections::{BTreeMap, BTreeSet};

use medveil_schema::{Column, Table, header_key, table_name, without_pseudonym};

use super::choices::patient_column;
use super::record::{StoredRecord, TableLayout};

pub(super) struct TableMatches<'a> {
    /// In the order of the release's tables.
    pub(super) tables: Vec<Option<TableMatch<'a>>>,
    /// The name in the record of each key of the release. A new key keeps its own.
    pub(super) keys: BTreeMap<String, String>,
}

/// The recorded table that a table continues.
pub(super) struct TableMatch<'a> {
    pub(super) index: usize,
    pub(super) layout: &'a TableLayout,
    pub(super) naming: NameSimilarity,
    /// Whether it is hardly another table with similar headers.
    pub(super) is_certain: bool,
    /// The recorded model of each column of the table.
    pub(super) columns: Vec<Option<&'a Column>>,
}

/// How the names of two tables compare.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum NameSimilarity {
    Other,
    /// As `labs_2025` and `LABS_2026`.
    Similar,
    Same,
}

impl<'a> TableMatches<'a> {
    pub(super) fn new(record: &'a StoredRecord, tables: &[Table]) -> TableMatches<'a> {
        let candidates = RecordedTables::new(record, tables);
        let found: Vec<_> = tables.iter().map(|table| candidates.find(table)).collect();
        TableMatches { keys: match_keys(record, tables, &found), tables: found }
    }
}

/// A header as keys are named after it.
pub(super) fn plain(name: &str) -> String {
    name.chars().filter(|letter| letter.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// The recorded tables, indexed.
struct RecordedTables<'a> {
    layouts: &'a [TableLayout],
    /// The columns of each layout, by header.
    columns: Vec<BTreeMap<String, &'a Column>>,
    by_stem: BTreeMap<String, BTreeSet<usize>>,
    /// The layouts that have no table in the release, and so may have been renamed.
    absent: Vec<usize>,
}

impl<'a> RecordedTables<'a> {
    fn new(record: &'a StoredRecord, tables: &[Table]) -> Self {
        let present: BTreeSet<&str> = tables.iter().map(|table| table_name(&table.file)).collect();
        let (mut columns, mut absent) = (Vec::new(), Vec::new());
        let mut by_stem: BTreeMap<String, BTreeSet<usize>> = BTreeMap::new();
        for (index, layout) in record.tables.iter().enumerate() {
            let own = layout.model.columns.iter();
            columns.push(own.map(|column| (plain_header(column), column)).collect());
            for name in &layout.names {
                by_stem.entry(stem(name)).or_default().insert(index);
            }
            if !layout.names.iter().any(|name| present.contains(name.as_str())) {
                absent.push(index);
            }
        }
        RecordedTables { layouts: &record.tables, columns, by_stem, absent }
    }

    fn find(&self, table: &Table) -> Option<TableMatch<'a>> {
        let name = table_name(&table.file);
        let headers: Vec<String> = table.columns.iter().map(plain_header).collect();
        let score = |index: usize, naming: NameSimilarity| {
            let old = &self.columns[index];
            let shared = headers.iter().filter(|own| old.contains_key(*own)).count();
            let (fewer, more) = (old.len().min(headers.len()), old.len().max(headers.len()));
            let (fits, is_certain) = match naming {
                NameSimilarity::Other => {
                    (shared * 3 >= more * 2, shared >= 4 && shared * 5 >= more * 4)
                }
                _ => (shared * 2 >= fewer, true),
            };
            fits.then_some((naming, shared, is_certain, index))
        };
        let naming = |index: usize| {
            if self.layouts[index].names.contains(name) {
                NameSimilarity::Same
            } else {
                NameSimilarity::Similar
            }
        };
        let named = self.by_stem.get(&stem(name)).into_iter().flatten();
        let renamed =
            || self.absent.iter().filter_map(|index| score(*index, NameSimilarity::Other)).max();
        let (naming, _, is_certain, index) =
            named.filter_map(|index| score(*index, naming(*index))).max().or_else(renamed)?;
        let layout = &self.layouts[index];
        let mut columns: Vec<_> =
            headers.iter().map(|own| self.columns[index].get(own).copied()).collect();
        if layout.model.columns.len() == headers.len() {
            // A key in the place of a key that is gone was renamed. The patient's may instead have
            // been replaced by another number.
            for (at, old) in layout.model.columns.iter().enumerate() {
                let is_renamed = columns[at].is_none()
                    && old.key.is_some()
                    && table.columns[at].key.is_some()
                    && patient_column(&layout.model) != Some(old)
                    && !headers.contains(&plain_header(old));
                columns[at] = columns[at].or(is_renamed.then_some(old));
            }
        }
        Some(TableMatch { index, layout, naming, is_certain, columns })
    }
}

/// A key is known by its name, else by a column of a known table, else by a header.
fn match_keys(
    record: &StoredRecord,
    tables: &[Table],
    found: &[Option<TableMatch<'_>>],
) -> BTreeMap<String, String> {
    let mut by_header = BTreeMap::new();
    for column in record.tables.iter().flat_map(|layout| &layout.model.columns) {
        by_header.extend(column.key.as_ref().map(|key| (plain(&column.name), key)));
    }
    for (name, key) in &record.keys {
        by_header.extend(key.patient_columns.iter().map(|column| (plain(column), name)));
    }
    let mut best: BTreeMap<&String, (u8, &String)> = BTreeMap::new();
    for (table, found) in tables.iter().zip(found) {
        for (at, column) in table.columns.iter().enumerate() {
            let Some(key) = &column.key else { continue };
            let by_table = || found.as_ref()?.columns[at]?.key.as_ref();
            let own = plain(&column.name);
            // A key that is not named after its header has one like `id`, which any table may have.
            // A plan without a schema has left no tables by which to tell those apart.
            let is_telling = |old: &&String| {
                own == *key
                    || record.keys.get(*old).is_some_and(|old| old.spaces.is_empty())
                        && patient_column(table) == Some(column)
            };
            let known = (record.keys.contains_key(key).then_some((0, key)))
                .or_else(|| Some((1, by_table()?)))
                .or_else(|| Some((2, by_header.get(&own).copied().filter(is_telling)?)))
                .unwrap_or((3, key));
            let entry = best.entry(key).or_insert(known);
            *entry = known.min(*entry);
        }
    }
    best.into_iter().map(|(own, (_, known))| (own.clone(), known.clone())).collect()
}

fn plain_header(column: &Column) -> String {
    header_key(&column.name)
}

fn stem(name: &str) -> String {
    plain(without_pseudonym(name)).replace(char::is_numeric, "")
}
