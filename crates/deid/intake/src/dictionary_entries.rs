//! What the entries of a source dictionary say about the files of an export.

use medveil_schema::variables::Place;
use medveil_schema::{Schema, Table, header_key, table_name, without_pseudonym};

/// What `confirmed_by` begins with, if no person has confirmed the entry.
pub const STANDARD: &str = "standard: ";

/// Whether a person has confirmed the table or any of its columns.
pub fn has_confirmations(table: &Table) -> bool {
    is_person(&table.confirmed_by) || table.columns.iter().any(|it| is_person(&it.confirmed_by))
}

fn is_person(confirmed_by: &Option<String>) -> bool {
    confirmed_by.as_ref().is_some_and(|name| !name.starts_with(STANDARD))
}

/// What the files of one table share from export to export: `labs` for `LABS_2024-01.csv`. A short
/// number is no date, and tells `form1` from `form2`.
pub fn series(file: &str) -> String {
    let name = without_pseudonym(table_name(file));
    match name.matches(char::is_numeric).count() {
        0..4 => header_key(name),
        _ => header_key(&name.replace(|c: char| !c.is_alphabetic(), " ")),
    }
}

/// Whether a dictionary makes a variable of the name of this file, or of another in its folder
/// while it does not list this one.
pub(crate) fn is_named_after_patient(dictionary: &Schema, file: &str) -> bool {
    match dictionary.table(file) {
        Some(table) => reads_file_name(table),
        None => dictionary
            .tables()
            .iter()
            .any(|it| folder(&it.file) == folder(file) && reads_file_name(it)),
    }
}

pub fn reads_file_name(table: &Table) -> bool {
    table.columns.iter().any(|column| column.place == Some(Place::File))
}

pub fn folder(file: &str) -> &str {
    file.rsplit_once('/').map_or("", |(folder, _)| folder)
}
