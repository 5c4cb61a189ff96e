//! The hospital's register of consents, objections and withdrawals that patients gave on forms.
//!
//! ```text
//!  table, FHIR --read--> rows --Recorder--> register.sqlite --root--> consent.record
//!                                                 |
//!                       cohorts, audits, proofs <-View, checked against the ledger's root
//! ```
//!
//! A batch is stored before it is posted. If its command dies in between, the custodian posts it.
//! A register that does not match the ledger gives no answers, so releases and jobs stop.

mod database;
mod duties;
mod fhir;
mod openings;
mod recorder;
mod row;
mod table;
mod view;

use std::path::Path;

use medveil_errors::{Coded as _, Message, message};
use medveil_run::DatasetError;
use medveil_table::Job;
pub(crate) use openings::OpenedRegister;
pub use recorder::{Batch, Recorder, Summary};
pub use row::{Defaults, Fields, Row};
pub use table::patient_ids;
pub use view::{View, patient_with_handle};

use crate::error::CustodianError;
use crate::ledger::LedgerError;

/// The reasons why a register cannot be read or changed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RegisterError {
    /// Decisions that the ledger commits to are missing or damaged.
    #[error("the consent register does not match batch {batch} on the ledger")]
    Incomplete {
        /// The ledger's batch.
        batch: u64,
    },
    /// The input or the settings cannot be used.
    #[error("{0}")]
    Invalid(Message),
    /// A table cannot be read.
    #[error(transparent)]
    Table(#[from] DatasetError),
    /// The database cannot be used.
    #[error("the consent register: {0}")]
    Database(#[from] rusqlite::Error),
    /// The ledger does not answer.
    #[error(transparent)]
    Ledger(#[from] LedgerError),
    /// The custodian's files cannot be used.
    #[error(transparent)]
    Custodian(#[from] CustodianError),
}

/// Receives each row with its number, counted from 1 without the header.
type Sink<'a> = &'a mut dyn FnMut(usize, Row) -> Result<(), RegisterError>;

/// Reads a table, or FHIR Consent resources if the file begins with a JSON object.
///
/// # Errors
/// [`RegisterError`] if the file is unreadable or has no decisions, and those of `sink`.
pub fn read(
    path: &Path,
    defaults: &Defaults,
    job: &Job<'_>,
    sink: Sink<'_>,
) -> Result<(), RegisterError> {
    let mut is_empty = true;
    let mut sink = |number, row| {
        is_empty = false;
        sink(number, row)
    };
    match fhir::open(path)? {
        Some(file) => fhir::read(path, file, defaults, &mut sink)?,
        None => table::read(path, defaults, job, &mut sink)?,
    }
    if is_empty {
        return Err(invalid(
            path,
            message!("consent.input", "no decisions found", "未找到任何决定"),
        ));
    }
    Ok(())
}

fn invalid(path: &Path, message: Message) -> RegisterError {
    RegisterError::Invalid(message.located(path.display()))
}
