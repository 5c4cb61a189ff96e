//! Finds the tables and columns of an export in a dictionary, although their names may differ.

use std::collections::{BTreeMap, BTreeSet};

use medveil_intake::dictionary_entries::{folder, has_confirmations, reads_file_name, series};
use medveil_schema::{Column, Table, header_key, match_headers};

use super::entries::is_blank;

/// A table of an export.
pub(super) struct ExportedTable<'a> {
    /// Its file in the input, and in the release.
    pub(super) files: [&'a str; 2],
    /// Those of the file's own columns.
    pub(super) headers: Vec<&'a str>,
}

/// For each exported table, the index of its entry: by file, else by series, else by headers.
pub(super) fn match_tables(known: &[Table], export: &[ExportedTable<'_>]) -> Vec<Option<usize>> {
    let present: BTreeSet<&str> = export.iter().flat_map(|table| table.files).collect();
    let by_file: BTreeMap<&str, usize> =
        known.iter().enumerate().map(|(at, table)| (table.file.as_str(), at)).collect();
    let keys = |headers: &[&str]| headers.iter().map(|header| header_key(header)).collect();
    let outlines: Vec<(String, BTreeSet<String>)> =
        known.iter().map(|table| (series(&table.file), keys(&file_headers(table)))).collect();
    let find = |table: &ExportedTable<'_>| {
        let (names, own) = (table.files.map(series), keys(&table.headers));
        let score = |at: usize| {
            let (entry, (name, old)) = (&known[at], &outlines[at]);
            let shared = old.intersection(&own).count();
            let is_sibling =
                folder(&entry.file) == folder(table.files[0]) && reads_file_name(entry);
            let is_named = names.contains(name) || is_sibling;
            let is_renamed = has_confirmations(entry)
                && !present.contains(entry.file.as_str())
                && (*old == own || shared >= 4 && shared * 5 >= old.len().max(own.len()) * 4);
            // Of several entries that fit, the most protective applies.
            let removals = entry.columns.iter().filter(|column| column.remove).count();
            (is_renamed || is_named && shared * 2 > old.len().min(own.len()))
                .then_some((is_named, removals, shared, at))
        };
        let exact = table.files.iter().find_map(|file| by_file.get(file).copied());
        exact.or_else(|| (0..known.len()).filter_map(score).max().map(|(.., at)| at))
    };
    export.iter().map(find).collect()
}

pub fn headers(table: &Table) -> Vec<&str> {
    table.columns.iter().map(|column| column.name.as_str()).collect()
}

/// The headers of the file's own columns, without the names of other variables.
pub(super) fn file_headers(table: &Table) -> Vec<&str> {
    let own = table.columns.iter().filter(|column| column.place.is_none());
    own.map(|column| column.name.as_str()).collect()
}

/// An entry with the file and the headers of the export. Its columns keep their order.
pub(super) fn respell(entry: &Table, exported: &ExportedTable<'_>) -> Table {
    let mut table = entry.clone();
    exported.files[0].clone_into(&mut table.file);
    let mut old: BTreeSet<&str> = file_headers(entry).into_iter().collect();
    if entry.link().is_none() {
        old.extend(entry.patient.iter().chain(&entry.through).map(String::as_str));
    }
    let old = Vec::from_iter(old);
    let found = old.iter().zip(match_headers(&old, &exported.headers));
    let new: BTreeMap<&str, &str> =
        found.filter_map(|(old, at)| Some((*old, exported.headers[at?]))).collect();
    let columns = table.columns.iter_mut().flat_map(Column::names_mut);
    for name in columns.chain(&mut table.patient).chain(&mut table.through) {
        if let Some(header) = new.get(name.as_str()) {
            (*header).clone_into(name);
        }
    }
    for (old, header) in new {
        if let Some(codes) = table.codes.remove(old) {
            table.codes.insert(header.to_owned(), codes);
        }
        if let Some(parent) = table.belongs_to.remove(old) {
            table.belongs_to.insert(header.to_owned(), parent);
        }
    }
    table
}

/// An entry whose headers are spelt like these.
pub fn with_headers(entry: &Table, headers: &[String]) -> Table {
    let headers = headers.iter().map(String::as_str).collect();
    respell(entry, &ExportedTable { files: [&entry.file; 2], headers })
}

/// A dictionary with `newer` entries. It keeps the tables and columns that these lack: a later
/// export may have them again.
pub fn updated(dictionary: &[Table], newer: &[Table]) -> Vec<Table> {
    let export: Vec<_> = newer
        .iter()
        .map(|table| ExportedTable { files: [&table.file; 2], headers: file_headers(table) })
        .collect();
    let matches = match_tables(dictionary, &export);
    let mut tables = newer.to_vec();
    for ((table, exported), at) in tables.iter_mut().zip(&export).zip(&matches) {
        let Some(old) = at.map(|at| respell(&dictionary[at], exported)) else { continue };
        let present: BTreeSet<String> = table.columns.iter().map(|it| it.name.clone()).collect();
        let is_missing = |old: &Column| !present.contains(old.name.as_str()) && !is_blank(old);
        table.columns.extend(old.columns.into_iter().filter(is_missing));
    }
    let replaced: BTreeSet<usize> = matches.into_iter().flatten().collect();
    let others = dictionary.iter().enumerate().filter(|(at, _)| !replaced.contains(at));
    tables.extend(others.map(|(_, table)| table.clone()));
    tables.sort_by(|a, b| a.file.cmp(&b.file));
    tables
}
