//! The custody committee, and the partial keys that its members post.

use std::collections::{BTreeMap, BTreeSet};

use medveil_ledger::{Digest, OrganisationId, state::custody::Partial};

use crate::{Record, message::messages};

messages! {
    /// The members that share the custody key.
    pub struct Committee {
        /// The number of the key ceremony.
        pub session: u64,
        /// The height at which the ceremony ended.
        pub height: u64,
        pub public_key: String,
        pub quorum: u32,
        /// The key of each member.
        pub members: BTreeMap<OrganisationId, String>,
        /// The organisations that had a seat when the ceremony began.
        pub seats: BTreeSet<OrganisationId>,
        /// The members whose shares the ceremony revealed.
        pub revealed: Vec<OrganisationId>,
        /// Whether this node holds a share.
        pub has_share: bool,
        /// The canonical bytes of the roster, in hexadecimal.
        pub roster: String,
    }

    /// The partial keys for a key request.
    pub struct Partials {
        pub request: Digest,
        pub items: Vec<Record<Partial>>,
        /// The members that have not posted theirs.
        pub missing: Vec<OrganisationId>,
    }
}
