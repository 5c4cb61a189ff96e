//! Keeps the names by which the scripts of a running study open its tables.

use std::collections::BTreeMap;

use medveil_deid_core::receipt::Receipt;
use medveil_enclave::Table;
use medveil_schema::{self as schema, Schema, before_pseudonym, split_extension};

/// The study's name for each table that has come under another, by its file in the release.
pub(super) fn find(
    known: &[Table],
    receipt: &Receipt,
    dictionary: &Schema,
) -> BTreeMap<String, String> {
    let released = receipt.schema().unwrap_or_default();
    let is_same = |old: &Table, new: &schema::Table| stem(&old.file) == stem(&new.file);
    let gone = known.iter().filter(|old| !released.tables().iter().any(|new| is_same(old, new)));
    let added = released.tables().iter().filter(|new| !known.iter().any(|old| is_same(old, new)));
    let pairs = gone.flat_map(|old| added.clone().map(move |new| (old, new)));
    let pairs = Vec::from_iter(pairs.filter(|(old, new)| continues(old, new, dictionary)));

    // Among tables with the same columns, nothing tells which is which.
    let is_certain = |(old, new): &&(&Table, &schema::Table)| {
        pairs.iter().filter(|pair| pair.0.file == old.file || pair.1.file == new.file).count() == 1
    };
    pairs.iter().filter(is_certain).map(|(old, new)| (new.file.clone(), old.file.clone())).collect()
}

/// Whether a table is an earlier one, whose name only Medveil or the dictionary has changed. Files
/// that the hospital names differently, or after another year, may hold other patients.
fn continues(old: &Table, new: &schema::Table, dictionary: &Schema) -> bool {
    let is_renamed = |entry: &schema::Table| {
        entry.name.as_deref() == Some(stem(&new.file)) && stem(&entry.file) != stem(&new.file)
    };
    let has_new_name = has_pseudonym(&old.file)
        || has_pseudonym(&new.file)
        || dictionary.tables().iter().any(is_renamed);
    let digits = |file: &str| file.matches(char::is_numeric).collect::<String>();
    let is_same_period = digits(&old.file).is_empty() || digits(&old.file) == digits(&new.file);
    let shared = old.columns.iter().filter(|column| new.position(&column.name).is_some());
    has_new_name && is_same_period && shared.count() * 5 >= old.columns.len() * 4
}

fn has_pseudonym(file: &str) -> bool {
    stem(file).split('/').any(|part| before_pseudonym(part).is_some())
}

/// A path without its extension.
pub(super) fn stem(file: &str) -> &str {
    split_extension(file).0
}
