//! The classes of a column: its own and those of its table, unless the steward has corrected them.

use std::collections::BTreeSet;

use medveil_deid_core::cell::same_header;
use medveil_deid_core::kind::Kind;
use medveil_ledger::vocabulary::DataClass;
use medveil_schema::variables::Place;

use crate::layout::SchemaFile;

/// The classes that a grant needs for a column; `None` if it is unmapped.
pub(crate) fn classify(
    file: &SchemaFile,
    column: &str,
    patient: &str,
) -> Option<BTreeSet<DataClass>> {
    // A date gives its classes to its parts, and a column to the variables that have none.
    let mut classes = own_classes(file, column, patient);
    for (date, _) in file.placed_in(column).filter(|(_, it)| matches!(it, Place::Date(_))) {
        if let Some(more) = own_classes(file, &date.name, patient) {
            classes.get_or_insert_default().extend(more);
        }
    }
    classes.or_else(|| {
        let (_, place) = file.placed().find(|(variable, _)| variable.name == column)?;
        own_classes(file, place.hosts().first()?, patient)
    })
}

fn own_classes(file: &SchemaFile, column: &str, patient: &str) -> Option<BTreeSet<DataClass>> {
    if let Some(corrected) = file.classes.get(column) {
        return Some(corrected.clone());
    }
    // A row of `prescriptions` reveals a prescription, whichever of its cells are released.
    let table = file.completed();
    let (entry, is_key) = (table.entry(column)?, is_key(file, column, patient));
    let mut classes = table.topics.clone();
    if entry.is_stated || !is_key {
        classes.extend(&entry.classes);
    }
    (is_key || !classes.is_empty()).then_some(classes)
}

/// Whether a column only joins records, and has no content of its own.
pub(crate) fn is_key(file: &SchemaFile, column: &str, patient: &str) -> bool {
    same_header(column, file.patient_column(patient))
        || file.content_kind(column).map(Kind::namespace) == Some(Kind::PatientId.namespace())
}
