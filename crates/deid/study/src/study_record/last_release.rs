//! Finds the last release of a study whose record has no register.
//!
//! Only that release shows which patients and labels its recipient has. The next delivery adopts
//! them, and the record keeps them from then on.

use std::path::{Path, PathBuf};

use medveil_deid_core::job::Job;
use medveil_errors::message;
use medveil_intake::error::DatasetError;
use medveil_intake::request::Request;
use medveil_recoding::LocalRecoding;

use super::folder::hex;
use super::pipeline::Pipeline;
use super::record::StoredRecord;
use super::register::{is_authentic, neighbours};
use crate::succession::earlier::read_receipt;
use crate::succession::{is_named, stop};

/// The folder of the study's last release, if the record lacks it and it lies beside `out`.
pub(super) fn find(
    pipeline: &dyn Pipeline,
    record: &StoredRecord,
    request: &Request<'_>,
    out: &Path,
    job: &Job<'_>,
) -> Result<Option<PathBuf>, DatasetError> {
    let entries = &record.history.entries;
    let lacks_register = entries.iter().all(|entry| entry.register.is_none());
    if !lacks_register || !is_named(request) || !request.earlier.is_empty() {
        return Ok(None);
    }

    // A record without a history does not tell which of several releases was the last.
    let only = record.releases.first().filter(|_| record.releases.len() == 1);
    let last = record.history.last_release().or(only.map(String::as_str));
    let found = last.and_then(|last| {
        neighbours(out).find(|folder| is_intact_release(pipeline, folder, last, request, job))
    });
    let needs_labels = LocalRecoding::frozen_class_size(request.plan).is_some()
        && record.plans.iter().any(|plan| plan.name == request.plan.head.name);
    // The programs that kept a history have warned of changing labels, and the next run does too.
    if found.is_some() || !needs_labels || !entries.is_empty() {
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

fn is_intact_release(
    pipeline: &dyn Pipeline,
    folder: &Path,
    id: &str,
    request: &Request<'_>,
    job: &Job<'_>,
) -> bool {
    let Some(receipt) = read_receipt(folder) else { return false };
    let silent = Job { progress: &|_| {}, ..*job };
    hex(&receipt.mac[..8]) == id
        && is_authentic(&receipt, request.key)
        && pipeline.is_intact(folder, &silent)
}
