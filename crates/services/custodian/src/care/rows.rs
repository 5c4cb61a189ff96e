//! Makes resources of the rows whose meaning the steward has confirmed.

use medveil_clinical_record::tables::{self, PatientRow, PatientTable, TableConversion};
use medveil_schema::clinical::ClinicalRole::{Qualifier, Unit};

use super::cells;
use super::masking::Masker;
use super::table::Table;
use crate::completion::older_results;

/// Converts the tables of one dataset. A resource has no more than the plain table would show.
pub(super) fn convert(dataset: &[&Table], masker: &Masker<'_>) -> Vec<TableConversion> {
    let older = Vec::from_iter(dataset.iter().map(|table| older_model(table)));
    let both = dataset.iter().zip(&older);
    let readable = both.map(|(table, older)| patient_table(table, older.as_ref(), masker));
    let mut conversions = tables::convert(&Vec::from_iter(readable));

    // Only the name from a code list may show that a result is a telephone number.
    for resource in conversions.iter_mut().flat_map(|conversion| &mut conversion.resources) {
        *resource = masker.mask(resource);
    }
    conversions
}

/// What an older dictionary says of a table's results, with the unit if the cells show it.
fn older_model(table: &Table) -> Option<medveil_schema::Table> {
    let mut model = older_results(&table.model)?;
    let mut others = model.columns.iter_mut().filter(|column| column.states(Qualifier));
    if let Some(unit) = others.find(|column| has_units(table, &column.name)) {
        unit.clinical_role = Some([Unit].into());
    }
    Some(model)
}

/// A letter alone may be a status or a flag, so one cell must be a unit such as `mmol/L`.
fn has_units(table: &Table, header: &str) -> bool {
    let Some(at) = table.position(header) else { return false };
    let mut cells = table.rows.iter().filter_map(|row| row[at].as_deref());
    cells.clone().any(|cell| cell.contains('/'))
        && cells.all(|cell| medveil_omop::ucum(cell).is_some())
}

/// Whether a column of unknown meaning, or a table behind a key, could void a result.
fn may_have_statuses(table: &Table, model: &medveil_schema::Table) -> bool {
    model.columns.iter().any(|column| column.states(Qualifier))
        || table.columns.iter().any(|column| column.key.is_some())
}

fn patient_table<'a>(
    table: &'a Table,
    older: Option<&'a medveil_schema::Table>,
    masker: &Masker<'_>,
) -> PatientTable<'a> {
    let model = older.unwrap_or(&table.model);
    let in_file = Vec::from_iter(model.columns.iter().map(|column| table.position(&column.name)));
    let in_view = in_file.iter().map(|at| table.shown.iter().position(|it| Some(*it) == *at));
    let in_view = Vec::from_iter(in_view);

    let rows = table.rows.iter().filter(|_| model.entries.is_some()).map(|row| {
        let cells = cells::mask(table, row, masker);
        let source = in_file.iter().map(|at| at.and_then(|at| row[at].clone()).unwrap_or_default());
        let masked = in_view.iter().map(|at| at.map(|at| cells[at].clone()).unwrap_or_default());
        PatientRow { source: source.collect(), masked: masked.collect() }
    });
    PatientTable {
        model,
        shown: (0..in_view.len()).filter(|at| in_view[*at].is_some()).collect(),
        rows: rows.collect(),
        lacks_statuses: older.is_some_and(|model| may_have_statuses(table, model)),
    }
}
