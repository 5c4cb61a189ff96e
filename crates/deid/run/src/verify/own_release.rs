//! Lets a run check the release that it has just written. The tests ask every run for that, so each
//! of their releases is proved and recounted.

use std::fs::File;
use std::path::Path;

use medveil_checker::Scope;
use medveil_decisions::{Decisions, FILE_NAME};
use medveil_deid_core::job::Job;
use medveil_deid_core::merkle::Hash;
use medveil_deid_core::receipt::FileReceipt;
use medveil_errors::Coded;
use medveil_intake::error::DatasetError;
use medveil_intake::place::Place;
use medveil_intake::request::Request;
use medveil_intake::source::Source;

use super::file_check::CheckedRelease;
use super::raw::{contradiction, false_count};
use super::recount::miscounted;
use super::release::check_sources;

/// The variable of the environment that asks for the check: with `1` in every build, or with
/// the name of one profile.
const SWITCH: &str = "MEDVEIL_CHECK_RELEASES";

/// `files` have the exact counts, and `root` is that of the decisions in `folder`.
///
/// # Errors
/// The release contradicts its source, or a count is false.
pub(crate) fn check_if_asked(
    request: &Request<'_>,
    sources: &[Source],
    (folder, files, root): (&Path, &[FileReceipt], &Hash),
    job: &Job<'_>,
) -> Result<(), DatasetError> {
    // A cluster writes its files only after the run, so Spark's tests verify them afterwards.
    let is_on_cluster = sources.iter().any(|source| source.spread().is_some());
    if std::env::var_os(SWITCH).is_none_or(|value| value != "1" && value != env!("PROFILE"))
        || is_on_cluster
    {
        return Ok(());
    }
    let file = File::open(folder.join(FILE_NAME))
        .map_err(|error| DatasetError::File { file: FILE_NAME.to_owned(), error })?;
    let decisions = Decisions::open(file, request.study, root)
        .map_err(|error| DatasetError::Undelivered { reason: error.to_message() })?;
    let decisions = Some(&decisions);
    let release = CheckedRelease {
        folder,
        decisions,
        scope: Scope::Whole,
        knows_withdrawals: true,
        files: &[],
    };
    let proof = check_sources(request, sources, release, Place(folder).scratch_folder(), job)?;

    let miscount = || {
        files
            .iter()
            .find_map(|file| Some(false_count(&file.path, miscounted(file, &proof, false)?)))
    };
    match proof.contradictions.first().map(contradiction).or_else(miscount) {
        Some(reason) => Err(DatasetError::Undelivered { reason }),
        None => Ok(()),
    }
}
