//! What an auditor needs to repeat a selection: its text, and the rows that decided on the sampled
//! patients.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use zeroize::Zeroize as _;

use super::Selection;
use crate::layout::SchemaFile;
use crate::openings::OpenedRecord;
use crate::record_patients::RecordPatients;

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
    patients: &RecordPatients,
    sample: &[&str],
) -> Vec<u64> {
    let mut by_patient: BTreeMap<&str, Vec<u64>> =
        sample.iter().map(|patient| (*patient, Vec::new())).collect();
    let mut first = 0;
    for (at, file) in schema.iter().enumerate() {
        let mut end = first;
        for (records, patient) in patients.runs(at) {
            end = first + records.end;
            let rows = patient.and_then(|id| by_patient.get_mut(id));
            if let Some(rows) = rows.filter(|_| selection.decides_by(file)) {
                rows.extend(first + records.start..end);
            }
        }
        first = end;
    }
    let mut rows = Vec::new();
    for patient in sample {
        if rows.len() < MAX_ROWS {
            rows.extend(by_patient.remove(patient).unwrap_or_default());
        }
    }
    rows
}
