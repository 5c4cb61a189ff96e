//! Withholds and masks the cells of a table.
//!
//! Roles count here only as signs of what must stay in the hospital. They give a row no meaning.

use medveil_clinical_record::builder::WITHHELD;
use medveil_clinical_record::tables::read_time;
use medveil_deid_core::kind::Kind;
use medveil_ledger::vocabulary::DataClass;
use medveil_schema::clinical::ClinicalRole::{Allergy, Diagnosis, Range, Remark, Test};
use medveil_schema::screen::{announced, can_be, is_false_address};

use super::column::Column;
use super::masking::{Masker, TextKind};
use super::restricted;
use super::table::{Row, Table};

/// A cell of more characters is running text, and not the name of a test.
const LONGEST_NAME: usize = 40;

/// Removes what a row says about a restricted disease. Returns whether the row may be shown.
///
/// A mark in the place of a test's name would still show its result. So the whole row goes, unless
/// it warns of an allergy.
pub(super) fn withhold_restricted(table: &Table, row: &mut Row) -> bool {
    let mut cells = table.columns.iter().zip(row.iter());
    let is_withheld = cells.any(|(column, cell)| {
        cell.as_deref().is_some_and(|cell| is_restricted_subject(table, column, cell))
    });
    let (mut has_allergy, lists_allergy) = (false, table.is_allergy(row));
    for (column, cell) in table.columns.iter().zip(row) {
        let Some(cell) = cell.as_mut().filter(|_| column.is_clinical) else { continue };
        let is_allergy = lists_allergy || column.has(Allergy) && !column.is_date();
        has_allergy |= is_allergy;
        if is_withheld && !is_allergy || is_restricted_code(table, column, cell) {
            WITHHELD.clone_into(cell);
        }
    }
    !is_withheld || has_allergy
}

/// The cells of the shown columns, as they may leave.
pub(super) fn mask(table: &Table, row: &Row, masker: &Masker<'_>) -> Vec<String> {
    let items = identifying_items(table, row, masker);
    let mut cells = Vec::new();
    for &at in &table.shown {
        let (column, mut cell) = (&table.columns[at], row[at].clone().unwrap_or_default());
        let time =
            column.is_date().then(|| read_time(column.value_type, &cell, table.dates)).flatten();
        let is_identifier = items.iter().any(|&(item, kind)| item != at && can_be(kind, &cell));
        if let Some(time) = time {
            // The reader does not know whether the source writes the day or the month first.
            cell = time.describe();
            masker.text(&mut cell, TextKind::Code);
        } else if is_identifier || is_identifying_measure(column, &cell, masker) {
            WITHHELD.clone_into(&mut cell);
        } else {
            let kind = text_kind(column, &cell);
            masker.text(&mut cell, kind);
        }
        cells.push(cell);
    }
    cells
}

/// Whether a cell makes its whole row one about a restricted disease.
fn is_restricted_subject(table: &Table, column: &Column, cell: &str) -> bool {
    if !column.is_clinical || is_aside(table, column) {
        return false;
    }
    match restricted::mask_sentences(cell) {
        // One cell may list several diagnoses or drugs, or hold a whole note.
        Some(masked) => {
            let is_list = matches!(column.kind, Some(Kind::Diagnosis | Kind::Drug));
            let has_parts = is_list || cell.chars().count() > LONGEST_NAME;
            !has_parts || masked.trim() == WITHHELD
        }
        None => is_restricted_code(table, column, cell),
    }
}

/// Whether a column is about something else than its row. A potassium must not vanish because of
/// the diagnosis on its request.
fn is_aside(table: &Table, column: &Column) -> bool {
    let is_name = column.has_terms();
    let has_diagnoses = column.has(Diagnosis)
        || matches!(column.kind, Some(Kind::Diagnosis | Kind::DiagnosisCode)) && !is_name;
    let has_remarks = column.has(Remark) || column.kind == Some(Kind::FreeText) && !is_name;
    // A column that is restricted as a whole is withheld as a whole.
    let is_restricted = column.entry.cautions.contains(&DataClass::Restricted)
        || column.classes.as_ref().is_some_and(|it| it.contains(&DataClass::Restricted));
    has_remarks
        || is_restricted
        || column.has(Allergy)
        || has_diagnoses && !table.topics.contains(&DataClass::Conditions)
}

/// A laboratory's own code for potassium may well be `B2101`, so only some columns count.
fn is_restricted_code(table: &Table, column: &Column, cell: &str) -> bool {
    use DataClass::{Imaging, Observations, Pathology, Procedures, VitalSigns};

    let has_tests = [Observations, VitalSigns, Procedures, Imaging, Pathology]
        .iter()
        .any(|class| table.topics.contains(class));
    let has_disease_codes = match column.kind {
        _ if column.has(Diagnosis) => true,
        _ if column.has(Test) && !table.topics.contains(&DataClass::Conditions) => false,
        Some(Kind::Diagnosis | Kind::DiagnosisCode) => true,
        Some(Kind::Drug) => cell.is_ascii(),
        _ => column.has_codes() && !has_tests,
    };
    has_disease_codes && restricted::has_code(cell)
}

/// A table of items and values may hold a telephone number as one more item. Returns the columns
/// that name such an item, each with the kind of its value.
fn identifying_items(table: &Table, row: &Row, masker: &Masker<'_>) -> Vec<(usize, Kind)> {
    let lists = [DataClass::Conditions, DataClass::Medications, DataClass::Procedures];
    if !table.topics.is_empty() && table.topics.iter().all(|topic| lists.contains(topic)) {
        return Vec::new();
    }
    let mut items = Vec::new();
    for (at, (column, cell)) in table.columns.iter().zip(row).enumerate() {
        let is_item = column.has_terms() || column.has_codes();
        let item = cell.as_deref().filter(|cell| is_item && !is_false_address(cell));
        let kind = item.and_then(announced).filter(|kind| !masker.keeps(*kind));
        items.extend(kind.map(|kind| (at, kind)));
    }
    items
}

/// The same for a table that has a column for each item.
fn is_identifying_measure(column: &Column, cell: &str, masker: &Masker<'_>) -> bool {
    column.entry.suspected.is_some_and(|kind| !masker.keeps(kind) && can_be(kind, cell))
}

fn text_kind(column: &Column, cell: &str) -> TextKind {
    let is_range = column.has(Range) && !cell.contains(char::is_alphabetic);
    match column.kind {
        Some(Kind::FreeText) => TextKind::Narrative,
        Some(Kind::Diagnosis | Kind::DiagnosisCode | Kind::Drug | Kind::Procedure) => {
            TextKind::Term
        }
        _ if is_range => TextKind::Code,
        _ if column.has_terms() || cell.len() <= 12 => TextKind::Term,
        _ => TextKind::Narrative,
    }
}
