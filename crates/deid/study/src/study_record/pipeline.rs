//! What a study needs of the pipeline. A delivery may have to be made more than once.

use std::path::Path;

use medveil_deid_core::job::Job;
use medveil_intake::error::DatasetError;
use medveil_intake::request::{Request, RunOutcome};
use medveil_intake::source::Sources;

use super::StudyRecord;

/// Makes and verifies releases.
pub trait Pipeline {
    /// Lists the inputs afresh.
    fn sources(&self, request: &Request<'_>, job: &Job<'_>) -> Result<Sources, DatasetError>;

    /// Writes the release that follows `record` into an empty folder.
    fn release(
        &self,
        request: &Request<'_>,
        sources: Sources,
        record: &StudyRecord,
        folder: &Path,
        job: &Job<'_>,
    ) -> Result<RunOutcome, DatasetError>;

    /// Whether the release in a folder agrees with its receipt.
    fn is_intact(&self, folder: &Path, job: &Job<'_>) -> bool;
}
