//! Hands the files of a source and of its release to the [checker](medveil_checker).

use std::path::Path;

use medveil_checker::{Checker, Proof, Scope, Terms};
use medveil_decisions::Decisions;
use medveil_deid_core::job::Job;
use medveil_intake::error::DatasetError;
use medveil_intake::format::Format;
use medveil_intake::request::Request;
use medveil_intake::source::Source;
use medveil_intake::temporary::PrivateFolder;
use medveil_platform::paths;

use super::file_check::{CheckedRelease, FileCheck};
use super::{images, records, tables};
use crate::{pipeline, prepare};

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
