//! Alerts about suspected misuse.

use medveil_ledger::{AccountId, Digest, ObjectRef, Slug};

use crate::{Event, message::messages};

messages! {
    /// An alert that a rule of this node has raised.
    pub struct Alert {
        pub id: Digest,
        pub rule: Slug,
        pub title: String,
        pub title_zh: String,
        /// `low`, `medium` or `high`.
        pub level: String,
        pub about: ObjectRef,
        pub raised_ms: u64,
        pub last_ms: u64,
        /// The count that the rule compared with its limit.
        pub found: u32,
        pub limit: u32,
        /// The rule's time window; null if the rule no longer exists.
        pub within: Option<String>,
        /// The number of events.
        pub total: u32,
        /// One of the values of the `status` parameter.
        pub status: String,
        pub decided_ms: Option<u64>,
        /// The account that acknowledged or dismissed it.
        pub account: Option<AccountId>,
        pub reason: Option<String>,
        /// The id of the event that froze its subject.
        pub freeze: Option<String>,
    }

    /// An alert with its events.
    pub struct AlertDetail {
        #[serde(flatten)]
        pub alert: Alert,
        /// The objects that can be frozen in response.
        pub actors: Vec<ObjectRef>,
        pub events: Vec<Event>,
    }

    /// A request to close an alert as a false alarm.
    #[serde(deny_unknown_fields)]
    pub struct Dismissal {
        #[cfg_attr(feature = "schema", schemars(length(min = 1, max = Dismissal::MAX_REASON)))]
        pub reason: String,
    }
}

impl Dismissal {
    /// The maximum length of a reason, in characters.
    pub const MAX_REASON: usize = 500;

    /// Dismisses an alert for this reason.
    pub fn new(reason: impl Into<String>) -> Self {
        Self { reason: reason.into() }
    }
}
