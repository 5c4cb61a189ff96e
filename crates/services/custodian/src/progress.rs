//! The progress of a release, which is stored with its job.

use medveil_ledger::state::release::Figures;
use medveil_ledger::{CustodyId, DatasetId, RequestId};
use serde::{Deserialize, Serialize};

use crate::error::CustodianError;
use crate::store::{Job, JobKind};

/// The progress of a version of a release. It is stored as JSON, so its names must not change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Progress {
    pub(crate) request: RequestId,
    pub(crate) dataset: DatasetId,
    /// The patients, after they have been selected.
    #[serde(rename = "picked")]
    pub(crate) cohort: Option<Cohort>,
    /// The figures, after the release is on disk.
    #[serde(rename = "made")]
    pub(crate) figures: Option<Figures>,
    /// The object in custody, after the release is there.
    #[serde(rename = "kept")]
    pub(crate) custody: Option<CustodyId>,
    /// Whether the release may have been submitted to the ledger, with an unknown outcome.
    #[serde(default)]
    pub(crate) handed_in: bool,
    /// The last refusal of the ledger that may be temporary.
    #[serde(default, rename = "refused")]
    pub(crate) refusal: Option<LedgerRefusal>,
    /// The code of the reason why a delivery goes out without the new data that were ordered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) held_back: Option<String>,
    /// The risk of the delivery before, if this one only removes patients from it. The recipient
    /// had them, so their departure does not raise the risk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) risk_before_ppm: Option<u32>,
}

impl Progress {
    pub(crate) fn new(request: RequestId, dataset: DatasetId) -> Self {
        Progress {
            request,
            dataset,
            cohort: None,
            figures: None,
            custody: None,
            handed_in: false,
            refusal: None,
            held_back: None,
            risk_before_ppm: None,
        }
    }

    pub(crate) fn of(job: &Job) -> Result<Self, CustodianError> {
        serde_json::from_str(&job.data).map_err(|error| CustodianError::Job(error.to_string()))
    }

    /// The version of the dataset that the patients were selected from.
    pub(crate) fn reads(&self) -> Option<(DatasetId, u64)> {
        self.cohort.map(|cohort| (self.dataset, cohort.dataset_version))
    }

    /// Whether a job is a release that may have been submitted. Such jobs come first. So every
    /// release is compared with all releases that the recipient may already have.
    pub(crate) fn is_handed_in(job: &Job) -> bool {
        job.kind == JobKind::Release && Self::of(job).is_ok_and(|progress| progress.handed_in)
    }

    /// Whether this is the attempt that was posted with these figures.
    pub(crate) fn has_made(&self, posted: &Figures) -> bool {
        self.figures
            .as_ref()
            .is_some_and(|made| (made.root, made.cohort_at) == (posted.root, posted.cohort_at))
    }

    pub(crate) fn to_text(&self) -> String {
        serde_json::to_string(self).expect("ids and numbers")
    }
}

/// The number of patients in a release, and the state from which they were selected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Cohort {
    /// The height of the state.
    pub(crate) at: u64,
    /// The version of the dataset.
    pub(crate) dataset_version: u64,
    pub(crate) patients: u64,
    /// The smallest number of patients that it adds to an earlier release.
    pub(crate) added: u64,
    /// The smallest number of patients that it lacks from an earlier release.
    pub(crate) removed: u64,
}

/// A refusal of the ledger that may be temporary.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LedgerRefusal {
    pub(crate) name: String,
    /// The height of the refusal.
    pub(crate) at: u64,
}
