//! The errors that stop a custodian.

use crate::interrupt::Interrupted;
use crate::ledger::LedgerError;
use crate::reason::Reason;
use crate::store::StoreError;
use crate::vault::VaultError;

/// An error that stops the custodian now. The next turn continues its work.
#[derive(Debug, thiserror::Error)]
pub enum CustodianError {
    /// The ledger does not answer.
    #[error(transparent)]
    Ledger(#[from] LedgerError),
    /// Custody does not answer.
    #[error(transparent)]
    Vault(#[from] VaultError),
    /// The private file cannot be used.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The custodian was stopped.
    #[error(transparent)]
    Interrupted(#[from] Interrupted),
    /// The file system refuses.
    #[error("{path}: {error}")]
    File {
        /// The file.
        path: String,
        /// The system's error.
        error: std::io::Error,
    },
    /// A key file cannot be used.
    #[error("{path}: {error}")]
    Key {
        /// The file.
        path: String,
        /// The reason.
        error: medveil_deid_core::study::KeyError,
    },
    /// The ledger refused an action that it must accept.
    #[error("the ledger refused `{action}`: {name}")]
    Refused {
        /// The requested action.
        action: &'static str,
        /// The name of the refusal.
        name: String,
    },
    /// The machine gives no randomness.
    #[error("the system's random number generator failed: {0}")]
    Randomness(String),
    /// A note in the private file cannot be read.
    #[error("the note of a job in the private file cannot be read: {0}")]
    Job(String),
}

/// The reasons why a job stops.
#[derive(Debug)]
pub(crate) enum JobError {
    /// It cannot be done, for a named reason.
    Reason(Reason),
    /// It cannot be done now.
    Error(CustodianError),
}

impl From<Reason> for JobError {
    fn from(reason: Reason) -> Self {
        JobError::Reason(reason)
    }
}

impl<E: Into<CustodianError>> From<E> for JobError {
    fn from(error: E) -> Self {
        JobError::Error(error.into())
    }
}

/// A fault of the file system, with its place.
pub(crate) fn file_fault(path: &std::path::Path) -> impl FnOnce(std::io::Error) -> CustodianError {
    let path = path.display().to_string();
    move |error| CustodianError::File { path, error }
}
