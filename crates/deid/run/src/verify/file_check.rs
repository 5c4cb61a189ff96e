//! One source with its release, as each format's reader gets it.

use std::path::Path;

use medveil_checker::{Checker, Fault, Scope};
use medveil_decisions::Decisions;
use medveil_deid_core::job::Job;
use medveil_deid_core::receipt::FileReceipt;
use medveil_intake::error::DatasetError;
use medveil_intake::request::Request;
use medveil_intake::source::Source;

/// A release, with what its run has left for checking it.
#[derive(Clone, Copy)]
pub(crate) struct CheckedRelease<'a> {
    pub(crate) folder: &'a Path,
    pub(crate) decisions: Option<&'a Decisions>,
    pub(crate) scope: Scope,
    pub(crate) knows_withdrawals: bool,
    /// What its receipt says of the files, by their paths. Only a release without decisions needs
    /// that.
    pub(crate) files: &'a [FileReceipt],
}

/// One source with its release.
pub(super) struct FileCheck<'a> {
    pub(super) checker: &'a Checker<'a>,
    pub(super) request: &'a Request<'a>,
    pub(super) source: &'a Source,
    /// The released file or folder.
    pub(super) path: &'a Path,
    /// Its entry in the receipt of a release without decisions.
    pub(super) former: Option<&'a FileReceipt>,
    pub(super) release: CheckedRelease<'a>,
    /// The folder for temporary files.
    pub(super) scratch: &'a Path,
    pub(super) job: &'a Job<'a>,
}

impl FileCheck<'_> {
    pub(super) fn contradict(&self, fault: Fault) {
        self.checker.contradict(&self.source.name, None, fault);
    }

    /// The released file, read in the format of its source. `None` if it is missing or unreadable,
    /// which is reported.
    pub(super) fn released(&self) -> Option<Source> {
        let released = medveil_intake::released::released_like(self.path, self.source).ok();
        if released.is_none() {
            self.contradict(if self.path.exists() { Fault::Form } else { Fault::MissingRecord });
        }
        released
    }

    pub(super) fn failed(&self, error: std::io::Error) -> DatasetError {
        DatasetError::File { file: self.source.path.display().to_string(), error }
    }
}
