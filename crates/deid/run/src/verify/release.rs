//! Hands the files of a source and of its release to the [checker](medveil_checker).

use std::path::Path;

use medveil_checker::{Checker, Fault, Proof, Scope, Terms};
use medveil_decisions::Decisions;
use medveil_deid_core::job::Job;
use medveil_deid_core::receipt::FileReceipt;
use medveil_intake::error::DatasetError;
use medveil_intake::format::Format;
use medveil_intake::request::Request;
use medveil_intake::source::Source;
use medveil_intake::temporary::PrivateFolder;
use medveil_platform::paths;

use super::{images, records, tables};
use crate::{pipeline, prepare};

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

/// Checks the files in `folder` against the inputs of `request`. Nothing is run again.
///
/// # Errors
/// Only inputs that cannot be read. A false release gives a [`Proof`] with contradictions.
pub fn check_release(
    request: &Request<'_>,
    folder: &Path,
    decisions: Option<&Decisions>,
    scope: Scope,
    job: &Job<'_>,
) -> Result<Proof, DatasetError> {
    let release = CheckedRelease { folder, decisions, scope, knows_withdrawals: true, files: &[] };
    let mut sources = prepare::for_run(request, job)?;
    let scratch = PrivateFolder::new().map_err(DatasetError::TemporaryFolder)?;
    pipeline::read(request, &mut sources, scratch.path(), job, |request, sources| {
        check_sources(request, sources, release, scratch.path(), job)
    })
}

/// The same for sources whose patients are known to the study of `request`.
pub(crate) fn check_sources(
    request: &Request<'_>,
    sources: &[Source],
    release: CheckedRelease<'_>,
    scratch: &Path,
    job: &Job<'_>,
) -> Result<Proof, DatasetError> {
    let CheckedRelease { folder, decisions, scope, knows_withdrawals, files } = release;
    let Request { plan, study, .. } = *request;
    let terms = Terms { plan, study, decisions, scope, knows_withdrawals, folder: request.folder };
    let checker = Checker::new(terms);
    let job = &Job { progress: &|_| (), ..*job };

    let mut readings = records::Readings::default();
    for source in sources {
        let listed = files.binary_search_by(|file| file.path.cmp(&source.name)).ok();
        if listed.is_none() && !files.is_empty() && decisions.is_none() {
            checker.leave_unproved();
            continue;
        }
        let file = FileCheck {
            checker: &checker,
            request,
            source,
            path: &paths::join(folder, &source.name),
            former: listed.map(|at| &files[at]).filter(|_| decisions.is_none()),
            release,
            scratch,
            job,
        };
        match source.format {
            Format::Dicom => images::check(&file)?,
            format if format.table().is_some() => tables::check(&file)?,
            _ => records::check(&file, readings.of(source.format, request, sources, job)?)?,
        }
    }
    Ok(checker.finish())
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
