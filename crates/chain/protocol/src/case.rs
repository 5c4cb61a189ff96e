//! Statements about incidents. One node stores them, and the ledger has only their digests.

use medveil_ledger::{AccountId, Digest};

use crate::message::messages;

messages! {
    /// One revision of an organisation's statement.
    pub struct CaseRevision {
        /// Counted from 1, without gaps.
        pub number: u32,
        /// The text of `case.json`. Statements with the same `salt` belong to one case.
        pub statement: String,
        /// Whether a leaked release is kept as evidence instead of being destroyed.
        pub keep_release: bool,
    }

    /// An organisation's file on an incident.
    pub struct CaseFile {
        pub id: Digest,
        /// The account that opened it.
        pub author: AccountId,
        pub latest: CaseRevision,
        /// Oldest first. Empty in lists.
        pub earlier: Vec<CaseRevision>,
    }
}
