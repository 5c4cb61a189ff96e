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
//!
//! No refusal is lost on the way. One that an import cannot read, or that the custodian's review
//! cannot match to a patient, becomes a hold, which stops the releases that it may concern.

mod anchor;
mod copies;
mod database;
mod duties;
mod fhir;
mod holds;
mod import;
mod linked;
mod narrowing;
mod notes;
mod number_holds;
mod openings;
mod pages;
mod reach;
mod recorder;
mod refusers;
mod review;
mod row;
mod skipped;
mod slips;
mod spelling;
mod table;
mod view;

use std::path::Path;

pub use anchor::LostChange;
pub(crate) use anchor::TABLES as ANCHOR_TABLES;
pub(crate) use database::{Database, deciders};
pub(crate) use holds::TABLES;
pub use holds::{Hold, HoldCause};
pub use import::{Findings, Import, Issue, Issues, Names};
use medveil_errors::{Coded as _, Message, message};
pub use medveil_persons::Spellings;
pub(crate) use medveil_persons::loose;
use medveil_run::DatasetError;
use medveil_table::Job;
pub(crate) use number_holds::{shared_numbers_hold, unsearchable_hold, unstated_issuer_hold};
pub(crate) use openings::OpenedRegister;
use pages::Pages;
pub use recorder::{Batch, Recorder, Summary};
pub(crate) use review::Review;
use row::Origin;
pub use row::{Defaults, Fields, Row};
pub use skipped::SkippedPart;
pub use spelling::search_spellings;
pub use table::patient_ids;
pub use view::{View, patient_with_handle};

use crate::error::CustodianError;
use crate::ledger::LedgerError;
use crate::store::StoreError;

/// The reasons why a register cannot be read or changed.
#[derive(Debug, thiserror::Error)]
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

impl From<StoreError> for RegisterError {
    fn from(error: StoreError) -> Self {
        Self::Custodian(error.into())
    }
}

/// Receives each row.
type Sink<'a> = &'a mut dyn FnMut(Origin<'_>, Row) -> Result<(), RegisterError>;

/// Reads a table, or FHIR Consent resources if the file begins with a JSON object. `sink` receives
/// each row with its number, counted from 1 without the header.
///
/// # Errors
/// [`RegisterError`] if the file is unreadable, has no decisions, lacks pages of its search, or may
/// name a patient outside its table; and those of `sink`.
pub fn read(
    path: &Path,
    defaults: &Defaults,
    job: &Job<'_>,
    sink: &mut dyn FnMut(usize, Row) -> Result<(), RegisterError>,
) -> Result<(), RegisterError> {
    let mut pages = Pages::default();
    let skipped = read_file(path, defaults, job, &mut pages, &mut |origin, row| {
        let is_doubtful = !origin.possible_refusals.is_empty();
        sink(origin.number, if is_doubtful { Row::Unreadable("note") } else { row })
    })?;
    if let Some(part) = skipped.iter().find(|part| part.is_suspect) {
        return Err(RegisterError::Invalid(part.describe()));
    }
    if !pages.incomplete_files().is_empty() {
        let problem = message!(
            "consent.missing_pages",
            "this is one page of a search, and others are missing",
            "这只是检索结果中的一页，缺少其余各页"
        );
        return Err(invalid(path, problem));
    }
    Ok(())
}

fn read_file(
    path: &Path,
    defaults: &Defaults,
    job: &Job<'_>,
    pages: &mut Pages,
    sink: Sink<'_>,
) -> Result<Vec<SkippedPart>, RegisterError> {
    let mut is_empty = true;
    let mut sink = |origin: Origin<'_>, row| {
        is_empty = false;
        sink(origin, row)
    };
    let skipped = match fhir::open(path)? {
        Some(file) => fhir::read(path, file, defaults, pages, &mut sink).map(|()| Vec::new())?,
        None => table::read(path, defaults, job, &mut sink)?,
    };
    if is_empty {
        return Err(invalid(
            path,
            message!("consent.input", "no decisions found", "未找到任何决定"),
        ));
    }
    Ok(skipped)
}

fn invalid(path: &Path, message: Message) -> RegisterError {
    RegisterError::Invalid(message.located(path.display()))
}
