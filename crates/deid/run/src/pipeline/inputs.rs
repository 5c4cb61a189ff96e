//! Stage 1: the files of a run.

use std::path::Path;
use std::sync::Arc;

use medveil_classifier::locator::Purpose;
use medveil_deid_core::job::Job;
use medveil_intake::error::DatasetError;
use medveil_intake::request::Request;
use medveil_intake::source::{Source, Sources, cache_heads};
use medveil_intake::terms::FileTerms;
use medveil_intake::trial::{SourceKey, TrialCache};
use medveil_intake::{cluster, limits};
use medveil_scratch::SpillStore;
use medveil_study::study_record::StudyRecord;
use medveil_table::StoredTable;

/// Files that can be released together.
pub(super) struct Inputs<'a> {
    pub(super) request: &'a Request<'a>,
    pub(super) sources: &'a mut Sources,
    /// `None` if the run follows no earlier release, or only reads the sources of a receipt.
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
        limits::check_tables(&sources.files)?;
        cache_heads(&mut sources.files, job);
        Ok(Inputs { request, sources, record, job })
    }

    /// In a trial of tables alone: its cache, and how the stages see the sources.
    pub(super) fn cache(&self) -> Option<(&'a TrialCache, Vec<SourceKey>)> {
        let hints =
            |source: &Source| FileTerms::new(self.request, source, self.job).job(self.job).hints;
        Some((self.request.trial?.cache, SourceKey::of_all(&self.sources.files, hints)?))
    }

    /// Lets each table be read once for all passes before its release. What exceeds an eighth of
    /// the memory for caches waits in an encrypted file in `folder`. A trial has its own store.
    pub(super) fn storing_tables_in(self, folder: &Path) -> Result<Self, DatasetError> {
        if let Some(trial) = self.request.trial {
            let sources = &mut self.sources.files;
            trial.cache.tables().attach(self.request, sources, Purpose::Release, self.job)?;
            return Ok(self);
        }
        let store = SpillStore::new(self.job.cache_memory() / 8, folder)
            .map(Arc::new)
            .map_err(|error| DatasetError::File { file: folder.display().to_string(), error })?;
        for source in &mut self.sources.files {
            if source.format.table().is_some() && source.spread().is_none() {
                let terms = FileTerms::new(self.request, source, self.job);
                let job = &terms.job(self.job);
                let table = StoredTable::new(&store, terms.keys.input_leaves, job);
                source.stored = Some(Arc::new(table));
            }
        }
        Ok(self)
    }
}
