//! Joins what the steward states about a delivery with what the record has from earlier ones.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use medveil_deid_core::delivery::DeliveryTerms;
use medveil_deid_core::input;
use medveil_errors::message;

use super::file::RecordFile;
use super::record::StoredRecord;
use crate::error::DatasetError;
use crate::request::Request;
use crate::succession::{lost_register, stop};

/// The lines of a file of withdrawn patients.
pub fn read_withdrawals(path: &Path) -> Result<Vec<String>, DatasetError> {
    let lines = fs::read(path).and_then(|bytes| {
        Ok(input::decode(&bytes)?.split(['\r', '\n']).map(str::to_owned).collect())
    });
    lines.map_err(|error| DatasetError::File { file: path.display().to_string(), error })
}

pub(super) fn resolve(
    request: &Request<'_>,
    record: &StoredRecord,
    file: Option<&RecordFile>,
) -> Result<DeliveryTerms, DatasetError> {
    let given = request.study.delivery_terms();
    let earlier: BTreeSet<String> = match record.history.withdrawn.as_ref().zip(file) {
        Some((sealed, file)) => sealed.open(file.study()).ok_or_else(|| lost_register(request))?,
        None => BTreeSet::new(),
    };
    if given.withdrawn.iter().any(|line| line.contains([',', ';', '\t', '，', '、'])) {
        let reason = message!(
            "study.withdrawn",
            "the list of withdrawn patients has several columns; give one patient number per line",
            "撤回同意的患者清单含有多列；每行只能填写一个患者编号"
        );
        return Err(stop(request, reason));
    }
    Ok(DeliveryTerms {
        exports: given.exports.or(record.history.exports),
        withdrawn: &(&earlier - &given.reinstated) | &given.withdrawn,
        newly_withdrawn: &given.withdrawn - &earlier,
        reinstated: &given.reinstated & &earlier,
    })
}
