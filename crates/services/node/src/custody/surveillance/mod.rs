//! Carries protected syndrome counts from hospitals to the recipients of their contracts.
//!
//! ```text
//!  medveil syndromes --> hospital's node <-- pulls, sealed -- recipient's node --> its staff
//!                              |                                    |
//!                              +-- audit.notarise --> ledger <-- compares
//! ```
//!
//! A report holds totals, not increments, and the highest revision of a total wins. So neither
//! repeats nor their order matter. A report is stored only once it is anchored, under the number of
//! its ledger entry. That number is also the recipient's cursor, so no step needs a clock.
//!
//! | module | subject |
//! |---|---|
//! | `permission` | what a contract allows |
//! | `report`, `store` | anchored reports; their database |
//! | `hospital` | accepting reports and handing them out |
//! | `office` | pulling reports and adding them up |

mod hospital;
mod office;
mod permission;
mod report;
mod store;

use std::{collections::BTreeMap, path::Path, sync::Mutex, time::Instant};

use medveil_ledger::{ContractId, Digest};
use medveil_protocol::surveillance::ReportingStatus;

use super::Custody;
use crate::{index::IndexError, mutex::lock, read::ReadError};
use report::Feed;
use store::Store;

pub(super) use office::run;
pub use permission::{demands_noise, gives_no_records, is_for_surveillance, is_within_budget};
pub use store::Totals;

/// The reason why counts are not accepted or handed out.
#[derive(Debug, thiserror::Error)]
pub enum SurveillanceError {
    /// The contract does not allow it, for the reason with this code.
    #[error("the contract does not allow it ({0})")]
    NotAllowed(String),
    #[error("the report is malformed, or differs from its anchor")]
    Invalid,
    #[error("the node is not in sync with the chain")]
    NotReady,
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Index(#[from] IndexError),
    #[error(transparent)]
    Database(#[from] rusqlite::Error),
    #[error("{0}")]
    Failed(String),
}

type Result<T> = std::result::Result<T, SurveillanceError>;

/// A node's state, as a hospital and as a recipient.
pub(super) struct Surveillance {
    store: Mutex<Store>,
    /// Held from comparing a report with the stored totals until it is stored.
    anchoring: tokio::sync::Mutex<()>,
    /// The last heartbeat of each of this hospital's sources, and whether it was idle.
    heartbeats: Mutex<BTreeMap<(ContractId, Digest), (Instant, bool)>>,
    /// The outcome of the last pull from each hospital.
    statuses: Mutex<BTreeMap<Feed, ReportingStatus>>,
}

impl Surveillance {
    pub(super) fn new(folder: &Path) -> Self {
        Self {
            store: Mutex::new(Store::new(folder.join("surveillance.sqlite"))),
            anchoring: tokio::sync::Mutex::default(),
            heartbeats: Mutex::default(),
            statuses: Mutex::default(),
        }
    }
}

impl Custody {
    async fn with_reports<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Store) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let custody = self.clone();
        tokio::task::spawn_blocking(move || work(&mut lock(&custody.0.surveillance.store)))
            .await
            .map_err(failed)?
    }
}

fn failed(error: impl std::fmt::Display) -> SurveillanceError {
    SurveillanceError::Failed(error.to_string())
}

const DAY_MS: u64 = 86_400_000;
