//! What an auditor needs to repeat a selection: its text, and the rows that decided on the sampled
//! patients.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_ledger::state::opening_quota::ROWS_PER_DRAW;
use zeroize::Zeroize as _;

use super::Selection;
use crate::layout::SchemaFile;
use crate::openings::OpenedRecord;
use crate::record_patients::RecordPatients;

/// The highest [`row_limit`]. It is the limit of all answers of earlier versions.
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

/// The number of rows after which no further patient is opened. It is that of the drawn rows, so
/// that a few draws cannot open most of a dataset as histories.
pub(crate) fn row_limit(draws: u32) -> usize {
    usize::try_from(u64::from(draws) * ROWS_PER_DRAW).map_or(MAX_ROWS, |rows| rows.min(MAX_ROWS))
}

/// The rows that the criteria read, for the patients of `sample` up to `limit` rows. The sample is
/// in the order of the draws.
pub(crate) fn deciding_rows<'a>(
    selection: &Selection,
    schema: &[SchemaFile],
    patients: &RecordPatients,
    sample: &[&'a str],
    limit: usize,
) -> BTreeMap<&'a str, Vec<u64>> {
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
    let (mut histories, mut count) = (BTreeMap::new(), 0);
    for patient in sample {
        if let Some(rows) = by_patient.remove(patient).filter(|_| count < limit) {
            count += rows.len();
            histories.insert(*patient, rows);
        }
    }
    histories
}
