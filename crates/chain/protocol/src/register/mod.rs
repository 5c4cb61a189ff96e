//! Decisions that a hospital records for its patients, and their proofs (REG-4 to REG-7).

mod decision;
pub mod tree;

pub use decision::{DecisionKind, RecordedDecision, answer};
pub use decision::{narrowings, signed_consent_stands};
use medveil_ledger::{Digest, OrganisationId};
pub use tree::RegisterEntry;

use crate::message::messages;

messages! {
    /// Entries of a register, which can be verified with the genesis alone.
    pub struct RegisterExtract {
        pub hospital: OrganisationId,
        /// The digest of the key that places patients in the tree.
        pub index: Digest,
        pub entries: Vec<RegisterEntry>,
        /// An evidence file with the register's root, in base64.
        pub evidence: String,
    }

    /// What a hospital has recorded for one patient.
    pub struct RecordedDecisions {
        /// False if the hospital has a register, and this node cannot find the patient's entry.
        pub known: bool,
        /// The patient's entry, if it has decisions.
        pub extract: Option<RegisterExtract>,
        /// The height at which each decision took effect.
        pub heights: Vec<u64>,
    }
}
