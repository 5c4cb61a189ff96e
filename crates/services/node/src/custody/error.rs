//! Errors of storing and fetching objects.

use std::path::{Path, PathBuf};

use medveil_ledger::OrganisationId;
use medveil_vault::{
    committee::{RecoverError, WrapError},
    manifest::ManifestError,
    object,
    shards::SchemeError,
};

use super::CustodyClientError;
use crate::Refusal;

/// The reason why an object cannot be put into custody or fetched.
#[derive(Debug, thiserror::Error)]
pub enum CustodyError {
    /// The ledger or the members cannot be reached, or refuse.
    #[error(transparent)]
    Desk(#[from] CustodyClientError),
    /// There is no committee.
    #[error(
        "there is no custody committee yet: the members' nodes make its key together when enough \
         of them run"
    )]
    NoCommittee,
    /// The object or this version of it does not exist.
    #[error("there is no such object in custody, or no such version")]
    Unknown,
    /// A file cannot be read or written.
    #[error("{}: {error}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// The system's error.
        error: std::io::Error,
    },
    /// The file already exists and is not overwritten.
    #[error("{} exists; choose another name", .0.display())]
    Exists(PathBuf),
    /// The state file of an earlier attempt does not fit.
    #[error("{}: {what}; remove it to start over", path.display())]
    State {
        /// The file.
        path: PathBuf,
        /// The fault.
        what: String,
    },
    /// The file has changed since the first attempt.
    #[error(
        "{} has changed since the upload started; remove {} to start over",
        .0.display(), .1.display()
    )]
    Changed(PathBuf, PathBuf),
    /// Too few members accept their shards.
    #[error("{taken} of {total} members accepted their shards, {needed} are needed: {problems}")]
    TooFewHolders {
        /// The number of accepted shards.
        taken: usize,
        /// The number of all shards.
        total: usize,
        /// The number of shards that must be accepted.
        needed: usize,
        /// The problems of the others.
        problems: String,
    },
    /// Too few members posted a good partial in time.
    #[error(
        "{good} good partial keys within {seconds} s, {needed} are needed; run the same command \
         to resume"
    )]
    TooFewPartials {
        /// The number of good partials.
        good: usize,
        /// The quorum.
        needed: usize,
        /// The seconds that were spent waiting.
        seconds: u64,
        /// The members that posted bad partials.
        bad: Vec<OrganisationId>,
    },
    /// The partials do not open the key.
    #[error(transparent)]
    Recover(#[from] RecoverError),
    /// No scheme exists for this number of members.
    #[error(transparent)]
    Scheme(#[from] SchemeError),
    /// The key cannot be wrapped to the committee.
    #[error(transparent)]
    Wrap(#[from] WrapError),
    /// The manifest is not the one on the ledger.
    #[error(transparent)]
    Manifest(#[from] ManifestError),
    /// The object cannot be restored from its shards, or cannot be decrypted.
    #[error(transparent)]
    Object(#[from] object::CustodyError),
    /// The system returned an error.
    #[error(transparent)]
    System(#[from] Refusal),
}

impl CustodyError {
    pub(super) fn file(path: &Path, error: std::io::Error) -> Self {
        CustodyError::File { path: path.to_owned(), error }
    }
}
