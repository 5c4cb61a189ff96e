//! Fingerprints of the patients and visits in a block, which are the same in all tables of a run.

use medveil_anonymity::fingerprint::{SEED, push, spread};
use medveil_deid_core::assess::person;
use medveil_deid_core::cell::identity;
use medveil_deid_core::kind::Kind;

use crate::bind::Binding;
use crate::block::ColumnBlock;

/// The fingerprint of an empty name.
pub(super) const NO_ID: u64 = 0;

/// The fingerprints of the persons or visits in a column. They are the same in all tables.
pub(super) fn ids(binding: &Binding, at: usize, rows: &ColumnBlock) -> Vec<u64> {
    rows.columns[at].map(id_in_column(binding, at))
}

pub(super) fn id_in_column(binding: &Binding, at: usize) -> impl Fn(&str) -> u64 {
    let space = identity_space(binding, at);
    let column = binding.model.as_ref().map(|model| &model.table.columns[at]);
    let space =
        column.and_then(|column| column.space.as_ref()).map_or(space, |own| push(space, own));
    move |name| column.map_or_else(|| id(space, name), |column| id(space, &column.identity(name)))
}

/// The fingerprints of the patients that the column `at` leads to.
pub(super) fn patient_ids(binding: &Binding, at: usize, rows: &ColumnBlock) -> Vec<u64> {
    let space = identity_space(binding, at);
    rows.columns[at].map(|name| id(space, &binding.patient_of(name)))
}

/// Separates the names in this column from equal names in columns that identify something else.
pub(super) fn identity_space(binding: &Binding, at: usize) -> u64 {
    push(SEED, binding.subject_column(at).namespace())
}

/// The fingerprint that tables give a visit number, for visits in other formats.
pub fn visit_id(number: &str) -> u64 {
    id(push(SEED, Kind::VisitNumber.namespace()), number)
}

pub(super) fn id(space: u64, cell: &str) -> u64 {
    match &*identity(cell) {
        "" => NO_ID,
        name => spread(push(SEED, name) ^ space),
    }
}

/// The patient of each record, as a fingerprint. It is [`NOBODY`] if the record names no patient.
/// The list is empty if no column names patients.
pub(super) fn people(binding: &Binding, rows: &ColumnBlock) -> Vec<u64> {
    binding.patient.map(|column| people_in(binding, rows, column)).unwrap_or_default()
}

/// The same fingerprints for any column with numbers of patients.
pub(super) fn people_in(binding: &Binding, rows: &ColumnBlock, column: usize) -> Vec<u64> {
    rows.columns[column].map(|name| person(&identity(&binding.patient_of(name))))
}
