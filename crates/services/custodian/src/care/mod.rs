//! Care views: a doctor at another hospital reads one patient's current records at their source.
//!
//! ```text
//! consent --refer--> code --claim--> referral, bound to one account
//!                                       '--open--> consent? -> records -> care.open -> view
//! ```
//!
//! A view is no release. Nothing is de-identified, stored or put into custody, and each opening
//! is decided again.
//!
//! | module | subject |
//! |---|---|
//! | `desk` | the three steps above |
//! | `code`, `referrals` | referral codes; the private list of referrals |
//! | `permission` | what a patient's consent permits now |
//! | `index` | finds one patient's records without reading the others |
//! | `history`, `person` | a whole history; who the patient is |
//! | `tables`, `table`, `column`, `cells` | plain tables, and what of them may leave |
//! | `rows`, `code_lists` | the entries of confirmed tables; the codes that their rows use |
//! | `classes`, `restricted` | the classes that a resource needs; what needs `restricted` |
//! | `masking`, `attachments` | removes what must not leave; the text of documents |
//! | `entries`, `summary` | the entries of a view; a view as a FHIR document |
//! | `viewed` | a view-only release on the screen, for grants that have no referral |

mod attachments;
mod cells;
mod classes;
mod code;
mod code_lists;
pub(crate) mod column;
mod desk;
mod entries;
mod history;
mod index;
mod masking;
mod permission;
mod person;
mod referrals;
pub(crate) mod restricted;
mod rows;
mod summary;
mod table;
mod tables;
mod variables;
mod viewed;

pub use code::Code;
pub use desk::{CareDesk, Subject, Viewer};
pub use index::update_index;
pub(crate) use referrals::TABLES;
use serde::{Deserialize, Serialize};
pub use summary::summary;
pub use viewed::viewed_file;

/// Why a referral is not issued or opened. It travels between nodes, and has no patient value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CareError {
    /// The code is wrong, or is for another hospital. A guesser must not learn which.
    Unknown,
    /// The code or the view has expired.
    Expired,
    /// Another account has entered the code.
    Used,
    /// The account has entered too many wrong codes.
    TooManyTries,
    /// No consent permits it, or no longer.
    NoConsent,
    /// The source has no open contract for this purpose and hospital.
    NoContract,
    /// The contract's datasets do not have the patient.
    NoRecords,
    /// The records under the patient's number belong to several people.
    Ambiguous,
    /// The contract or the purpose allows no summary.
    ViewOnly,
    /// The source has not indexed its data yet.
    Preparing,
    /// The source's node does not answer.
    Unreachable,
    /// The viewer is signed in at a third member's node.
    OtherNode,
    /// The ledger has refused the opening, for this reason.
    Refused(String),
    /// The source's log has the cause.
    Failed,
}

impl CareError {
    /// Logs a cause, which stays at this node.
    pub fn failed(error: impl std::fmt::Display) -> Self {
        tracing::warn!(%error, "a care view or its index failed");
        Self::Failed
    }
}

impl<E: std::error::Error> From<E> for CareError {
    fn from(error: E) -> Self {
        Self::failed(error)
    }
}
