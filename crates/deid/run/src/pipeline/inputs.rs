//! Stage 1: the files of a run.

use medveil_deid_core::job::Job;

use crate::error::DatasetError;
use crate::request::Request;
use crate::source::{Sources, cache_heads};
use crate::study_record::StudyRecord;
use crate::{cluster, limits};

/// Files that can be released together.
pub(super) struct Inputs<'a> {
    pub(super) request: &'a Request<'a>,
    pub(super) sources: &'a mut Sources,
    /// `None` if the run follows no earlier release, or only repeats a receipt.
    pub(super) record: Option<&'a StudyRecord>,
    pub(super) job: &'a Job<'a>,
}

impl<'a> Inputs<'a> {
    pub(super) fn new(
        request: &'a Request<'a>,
        sources: &'a mut Sources,
        record: Option<&'a StudyRecord>,
        job: &'a Job<'a>,
    ) -> Result<Self, DatasetError> {
        cluster::check(&sources.files)?;
        if request.rules().limits_size {
            limits::check_tables(&sources.files)?;
        }
        cache_heads(&mut sources.files, job);
        Ok(Inputs { request, sources, record, job })
    }
}
