//! Events and decisions.

use medveil_ledger::{AccountId, Digest, Facts, ObjectRef, OrganisationId};

use crate::message::messages;

messages! {
    /// An event with its position in the chain.
    pub struct Event {
        /// Such as `dataset.registered`.
        pub kind: String,
        pub height: u64,
        pub transaction: Option<Digest>,
        pub actor: Option<AccountId>,
        pub organisation: Option<OrganisationId>,
        pub object: ObjectRef,
        pub facts: Facts,
        /// `HEIGHT:INDEX`.
        pub id: String,
        pub index: u16,
        pub time_ms: u64,
    }
}
