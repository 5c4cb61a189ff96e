//! Error responses.

use medveil_ledger::{Digest, Facts};

use crate::{Notice, Proof, message::messages};

messages! {
    /// An error as `application/problem+json` (RFC 9457).
    pub struct Problem {
        /// `urn:medveil:` followed by the code.
        #[serde(rename = "type")]
        pub kind: String,
        pub title: String,
        pub title_zh: String,
        pub status: u16,
        pub detail: String,
        /// A stable code, such as `transaction.nonce_used`.
        pub code: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub facts: Option<Facts>,
        /// Evidence that the object does not exist.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub proof: Option<Proof>,
        /// With `node.not_ready`: the causes.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub reasons: Option<Vec<Notice>>,
        /// With `mempool.expired`: the transaction.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub id: Option<Digest>,
        /// With `node.behind`: the requested height.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub after: Option<u64>,
        /// With `node.behind`: the node's height.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub height: Option<u64>,
    }
}
