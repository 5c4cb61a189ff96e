//! Dataset descriptions, applications, cohort criteria and the reasons for votes.
//!
//! An author uploads a [document](medveil_protocol::document) to a node, and then puts its digest
//! on the ledger. The ledger alone decides who wrote it and who may read it ([`Bindings`]). Other
//! nodes fetch it when it is first read there, and keep it.

mod bindings;
mod store;

pub use bindings::{Binding, Bindings};
pub use store::DocumentStore;

use crate::{Refusal, read::ReadError};

/// Why a document cannot be stored or read.
#[derive(Debug, thiserror::Error)]
pub enum DocumentError {
    /// The ledger does not bind it to this object.
    #[error("no such document")]
    Unknown,
    /// The organisation, of the reader or of the node, may not read it.
    #[error("`{0}` is not the applicant, an owner of the data, or on the committee")]
    NotAParty(medveil_ledger::OrganisationId),
    /// No reachable node has a valid copy.
    #[error("no reachable node has a valid copy of the document")]
    Unavailable,
    /// The author has used up its quota at this node.
    #[error("the organisation's documents exceed 1 GiB at this node")]
    Full,
    /// The state cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The system returned an error.
    #[error(transparent)]
    System(#[from] Refusal),
}
