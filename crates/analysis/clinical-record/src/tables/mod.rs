//! Turns one patient's rows into FHIR resources, as the source dictionary describes them.
//!
//! No header is interpreted here. A table that is not fully described gives no resource, and the
//! caller shows it as it is.
//!
//! | module | subject |
//! |---|---|
//! | `meaning` | what a dictionary says about a table's rows, and whether that is enough |
//! | `lineage`, `row` | a row with the rows that it belongs to; its resources |
//! | `answers`, `preview` | what a steward says about codes and parents, and then sees |

mod answers;
mod lineage;
mod meaning;
mod preview;
mod row;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use medveil_identifiers::value::DateFormat;
use medveil_schema::clinical::EntryType;
use medveil_schema::dates::day_of;
use medveil_schema::{Column, Table, ValueType};
use serde_json::Value;

pub use self::answers::{set_codes, set_parent};
use self::lineage::Family;
pub use self::meaning::{
    ParentLink, RowMeaning, code_meaning, declared_parents, inherited_roles, meanings, row_type,
};
pub use self::preview::{PatientPreview, PreviewSection};
use crate::ClinicalTime;

/// One patient's rows of a table, or the rows of a code list that those use.
pub struct PatientTable<'a> {
    pub model: &'a Table,
    /// The columns whose cells the reader may see.
    pub shown: BTreeSet<usize>,
    pub rows: Vec<PatientRow>,
    /// Whether its dictionary is too old to name statuses, so that no entry is certain.
    pub lacks_statuses: bool,
}

/// A trimmed cell for each entry of a table's model.
pub struct PatientRow {
    /// As the source has them. They join rows and select meanings, and are in no resource.
    pub source: Vec<String>,
    /// As the reader may see them.
    pub masked: Vec<String>,
}

/// What became of the rows of a table.
#[derive(Default)]
pub struct TableConversion {
    pub resources: Vec<Value>,
    /// The rows whose whole content is in resources. The caller must show all others.
    pub covered: BTreeSet<usize>,
}

/// Converts the tables of one dataset.
pub fn convert(tables: &[PatientTable<'_>]) -> Vec<TableConversion> {
    let family = Family::new(tables);
    let mut conversions = Vec::from_iter(tables.iter().map(|_| TableConversion::default()));
    for (at, table) in tables.iter().enumerate().filter(|(_, it)| !it.model.reference) {
        // A chart takes the later of two resources first, and the rows are to keep their order.
        for number in (0..table.rows.len()).rev() {
            let Some(lineage) = family.lineage(at, number) else { continue };
            if lineage.is_blank() {
                conversions[at].covered.insert(number);
                continue;
            }
            let resources = row::resources(&lineage);
            let is_whole = !resources.is_empty() && resources.iter().all(|(_, is_whole)| *is_whole);
            conversions[at].resources.extend(resources.into_iter().rev().map(|it| it.0));

            let parents = lineage.rows.iter().filter(|it| it.entry == Some(EntryType::Context));
            for row in parents.chain(lineage.rows.first()).filter(|_| is_whole) {
                conversions[row.place.0].covered.insert(row.place.1);
            }
        }
    }
    conversions
}

/// A cell in the form in which it finds its parent, unless it is empty. Only identifiers have null
/// markers: among codes, `NA` is sodium.
pub fn join_value(column: &Column, cell: &str) -> Option<String> {
    let value = if column.key.is_some() { column.identity(cell) } else { cell.trim().into() };
    (!value.is_empty()).then(|| value.into_owned())
}

/// The time in a cell, if it has a single reading. A guess could swap day and month.
pub fn read_time(form: ValueType, cell: &str, dates: DateFormat) -> Option<ClinicalTime> {
    match form {
        ValueType::UnixTime => {
            let ticks: i64 = cell.split('.').next()?.parse().ok()?;
            let day = day_of(ValueType::UnixTime, cell);
            let mut readings =
                [ticks, ticks / 1000].into_iter().filter_map(ClinicalTime::from_unix);
            readings.find(|time| time.day() == day)
        }
        ValueType::DecimalYear | ValueType::ShortDate => Some(day_of(form, cell)?.into()),
        ValueType::DayNumber => None,
        _ => ClinicalTime::parse_cell(cell, dates),
    }
}
