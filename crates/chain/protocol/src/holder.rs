//! What the holders of a release must delete, and who has attested a destruction.

use medveil_ledger::{Digest, OrganisationId, ReleaseId};

use crate::message::messages;

messages! {
    /// The patients whom the recipient of a release must delete.
    pub struct DeletionList {
        pub release: ReleaseId,
        pub owner: OrganisationId,
        /// The pseudonyms of all patients withdrawn so far; null if the owner cannot name them all.
        pub pseudonyms: Option<Vec<String>>,
        /// The delivery up to which to attest after deleting them; null if no deletion is open.
        pub delivery: Option<u64>,
        /// Whether the whole release must be destroyed.
        pub must_destroy: bool,
    }

    /// A node's request for a list of deletions.
    pub struct DeletionListRequest {
        /// The one-time key to which the list is sealed.
        pub key: Digest,
    }

    /// A member's statement that it has destroyed its copies.
    pub struct Attestation {
        pub organisation: OrganisationId,
        pub height: u64,
        /// Whether a node made it, which covers only that node's own copy. Null if this node lacks
        /// the block that tells.
        pub by_node: Option<bool>,
    }
}

impl Attestation {
    /// Whether it is known to cover all copies of an organisation.
    pub fn is_by_person_of(&self, organisation: OrganisationId) -> bool {
        self.organisation == organisation && self.by_node == Some(false)
    }
}
