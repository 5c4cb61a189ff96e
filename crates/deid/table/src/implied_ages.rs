//! Finds the ages and births that, with a later date, show a patient to be among the oldest.

use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::extract::Notice;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::study::LazyRecords;
use medveil_treatment::TableModel;

use crate::block::ColumnBlock;

/// The rows whose age or birth must go, because it and a later date show the patient to be
/// among the oldest. `patients` has the patient of each row.
pub(super) fn telling_ages(
    model: &TableModel,
    at: usize,
    rows: &ColumnBlock,
    patients: &[&str],
    records: &LazyRecords<'_>,
) -> Vec<usize> {
    let column = &model.table.columns[at];
    let is_birth = column.kind == Some(Kind::BirthDate);
    let Some(top) = model.top_age.filter(|_| is_birth || column.kind == Some(Kind::Age)) else {
        return Vec::new();
    };
    let index = model.extract.index();
    // An earlier birth is pooled with those of all the oldest, and tells no age.
    let is_pooled = |cell: &str| {
        Date::parse(cell.trim()).is_some_and(|born| f64::from(model.year - born.date.year()) >= top)
    };
    let tells = |row: &usize| match (rows.text(*row, at), &patients[*row]) {
        ("", _) => false,
        (cell, patient) if is_birth => {
            index.outlives_birth(patient, top, model.year) && !is_pooled(cell)
        }
        (_, patient) => index.outlives(patient, top),
    };
    let telling: Vec<usize> = (0..patients.len()).filter(tells).collect();
    if let Some(first) = telling.first().and_then(|row| records.get(*row)) {
        let (file, record) = (&model.table.file, first.origin().1);
        model.extract.notice(file, &column.name, Notice::ImpliedAge, record);
    }
    telling
}
