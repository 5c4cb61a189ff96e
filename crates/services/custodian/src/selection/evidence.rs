//! What an auditor needs to repeat a selection: its text, and the rows that decided on the sampled
//! patients.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use zeroize::Zeroize as _;

use super::Selection;
use crate::layout::SchemaFile;
use crate::openings::OpenedRecord;

/// The number of rows after which no further patient is opened.
pub(crate) const MAX_ROWS: usize = 50_000;

#[derive(BorshSerialize, BorshDeserialize)]
pub(crate) struct Evidence {
    pub(crate) document: Vec<u8>,
    /// By their numbers over all files.
    pub(crate) rows: Vec<(u64, OpenedRecord)>,
}

impl Drop for Evidence {
    fn drop(&mut self) {
        self.rows.iter_mut().for_each(|(_, raw)| raw.record.zeroize());
    }
}

/// The rows that the criteria read for `sample`, which is in the order of the draws.
pub(crate) fn deciding_rows(
    selection: &Selection,
    schema: &[SchemaFile],
    patients: &[Vec<Option<String>>],
    sample: &[&str],
) -> Vec<u64> {
    let mut by_patient: BTreeMap<&str, Vec<u64>> =
        sample.iter().map(|patient| (*patient, Vec::new())).collect();
    let mut first = 0;
    for (file, patients) in schema.iter().zip(patients) {
        if selection.decides_by(file) {
            for (row, patient) in (first..).zip(patients) {
                if let Some(rows) = patient.as_deref().and_then(|id| by_patient.get_mut(id)) {
                    rows.push(row);
                }
            }
        }
        first += patients.len() as u64;
    }
    let mut rows = Vec::new();
    for patient in sample {
        if rows.len() < MAX_ROWS {
            rows.extend(by_patient.remove(patient).unwrap_or_default());
        }
    }
    rows
}
