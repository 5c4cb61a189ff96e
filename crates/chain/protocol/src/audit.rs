//! Audit logs.

use medveil_ledger::{AccountId, Digest, ObjectRef, OrganisationId, state::trail::TrailEntry};

use crate::message::messages;

messages! {
    /// One page of an object's audit trail, newest entry first.
    pub struct Trail {
        pub id: ObjectRef,
        /// The number of entries in the whole audit log.
        pub versions: u64,
        pub items: Vec<TrailItem>,
        pub next: Option<String>,
    }

    /// An entry in the audit log of one object.
    pub struct TrailItem {
        pub version: u64,
        pub height: u64,
        pub time_ms: Option<u64>,
        pub value: TrailEntry,
    }

    /// An entry in the list of all audit logs.
    pub struct AuditEntry {
        pub object: ObjectRef,
        pub version: Option<u64>,
        pub height: u64,
        pub time_ms: u64,
        /// The id of its event.
        pub event: String,
        pub value: AuditValue,
    }

    /// An audit log entry as its event reports it.
    pub struct AuditValue {
        pub actor: Option<AccountId>,
        pub organisation: Option<OrganisationId>,
        pub step: Option<String>,
        pub reason: Option<String>,
        pub details: Option<Digest>,
        pub transaction: Option<Digest>,
    }
}
