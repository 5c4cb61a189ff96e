//! Events and decisions.

use medveil_ledger::state::consent::ConsentEffect;
use medveil_ledger::{AccountId, Digest, Facts, ObjectRef, OrganisationId, Text, event};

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
        /// For `consent.granted` and `consent.withdrawn`, what the consent does.
        /// Live events omit it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub consent_effect: Option<ConsentEffect>,
    }
}

impl Event {
    /// What happened, in words; `None` for a kind of event that this version does not know.
    #[doc(hidden)]
    pub fn description(&self) -> Option<Text> {
        match (self.kind.as_str(), self.consent_effect) {
            ("consent.granted", Some(effect)) => Some(effect.granted()),
            ("consent.withdrawn", Some(effect)) => Some(effect.withdrawn()),
            (kind, _) => event::kind(kind).map(|kind| kind.doc),
        }
    }
}
