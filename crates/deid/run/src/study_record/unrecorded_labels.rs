//! Finds the labels of a study whose record holds none, because its releases were recoded afresh.
//!
//! Only the last release itself shows what its recipient has. The next delivery adopts these
//! labels, and the record keeps them from then on.

use std::path::{Path, PathBuf};

use medveil_deid_core::job::Job;
use medveil_errors::message;
use medveil_table::LocalRecoding;

use super::file::hex;
use super::record::StoredRecord;
use super::register::{is_authentic, neighbours};
use crate::error::DatasetError;
use crate::request::Request;
use crate::succession::earlier::read_receipt;
use crate::succession::{is_named, stop};
use crate::verify::verify;

/// The folder of the study's last release, if the run needs its labels and it lies beside `out`.
pub(super) fn last_release(
    record: &StoredRecord,
    request: &Request<'_>,
    out: &Path,
    job: &Job<'_>,
) -> Result<Option<PathBuf>, DatasetError> {
    let entries = &record.history.entries;
    let lacks_labels = LocalRecoding::frozen_class_size(request.plan).is_some()
        && record.plans.iter().any(|plan| plan.name == request.plan.head.name)
        && entries.iter().all(|entry| entry.register.is_none());
    if !lacks_labels || !is_named(request) || !request.earlier.is_empty() {
        return Ok(None);
    }

    // A record without a history does not tell which of several releases was the last.
    let only = record.releases.first().filter(|_| record.releases.len() == 1);
    let last = record.history.last_release().or(only.map(String::as_str));
    let found = last.and_then(|last| {
        neighbours(out).find(|folder| is_intact_release(folder, last, request, job))
    });
    if found.is_some() || !entries.is_empty() {
        return Ok(found);
    }
    let reason = message!(
        "study.record",
        "the study's record holds no labels, and other labels could break k; name the study's \
         releases with --earlier, oldest first, so that the labels of the last one are kept",
        "研究记录中没有标签，而改用其他标签可能不再满足 k；\
         请用 --earlier 按时间先后指定本研究的历次发布，以沿用最近一次的标签"
    );
    Err(stop(request, reason))
}

fn is_intact_release(folder: &Path, id: &str, request: &Request<'_>, job: &Job<'_>) -> bool {
    let Some(receipt) = read_receipt(folder) else { return false };
    let silent = Job { progress: &|_| {}, ..*job };
    hex(&receipt.mac[..8]) == id
        && is_authentic(&receipt, request.key)
        && verify(&folder.join("receipt.json"), None, &silent).is_ok_and(|checks| checks.holds())
}
