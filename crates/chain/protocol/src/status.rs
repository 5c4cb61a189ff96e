//! The state of a node itself.

use medveil_ledger::{DatasetId, Slug};
use serde::{Deserialize, Serialize};

use crate::message::messages;

messages! {
    /// A node's report, with the progress of its index.
    pub struct NodeStatus as "Status" {
        #[serde(flatten)]
        pub report: Report,
        pub genesis_digest: String,
        /// The height up to which lists are complete.
        pub indexed: u64,
        /// The height from which lists are complete.
        pub indexed_since: u64,
        /// Which validators vote. Older nodes omit it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub voting: Option<crate::Voting>,
    }

    /// The response of a running process.
    pub struct Liveness as "Alive" {
        /// Always `alive`.
        pub status: String,
    }

    /// The response of a node that follows the chain.
    pub struct Readiness as "Ready" {
        /// `ready` or `degraded`.
        pub status: String,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub warnings: Vec<Notice>,
    }

    /// A warning, or a reason why a node is not ready.
    pub struct Notice {
        /// A stable code.
        pub reason: String,
        pub detail: String,
        pub detail_zh: String,
    }

    /// The source of a dataset, as the custodian last found it.
    pub struct Source {
        pub dataset: DatasetId,
        pub label: Slug,
        /// `folder`, `bucket`, `database` or `pacs`.
        pub place: String,
        /// Whether additions become new versions automatically.
        pub watched: bool,
        pub checked_ms: Option<u64>,
        /// The code of the error that prevents releases.
        pub fault: Option<String>,
    }
}

/// The state of a node, as `GET /api/v1/status` and `medveil node status` show it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Report {
    /// The name of the chain.
    pub chain: String,
    /// Its id: the digest of the genesis.
    pub chain_id: String,
    /// The organisation to which the key belongs; missing if it has no seat on the ledger.
    pub organisation: Option<String>,
    /// The node's key.
    pub key: String,
    /// Whether it votes in the tip's epoch.
    pub validator: bool,
    /// The last final block whose state is applied.
    pub tip: Option<Tip>,
    /// The validators of the tip's epoch.
    pub validators: Vec<Member>,
    /// The peers that may connect, with their last messages.
    pub peers: Vec<Peer>,
    /// The transactions that wait for a block.
    pub mempool: Mempool,
    /// The version of the program.
    pub version: String,
}

/// A final block.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Tip {
    /// Its height.
    pub height: u64,
    /// Its time, milliseconds since 1970.
    pub time_ms: u64,
    /// Its epoch.
    pub epoch: u64,
    /// Its digest.
    pub digest: String,
}

/// A validator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Member {
    /// The organisation, if it is on the ledger.
    pub organisation: Option<String>,
    /// Its key.
    pub key: String,
    /// The address of the validator.
    pub address: Option<String>,
}

/// A peer that may connect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Peer {
    /// The organisation, if it has a seat.
    pub organisation: Option<String>,
    /// Its key.
    pub key: String,
    /// The address of the peer.
    pub address: String,
    /// The height in its last message.
    pub height: Option<u64>,
    /// The milliseconds since its last message.
    pub silent_ms: Option<u64>,
}

/// The transactions that wait for a block.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Mempool {
    /// The number of transactions.
    pub transactions: usize,
    /// The number of bytes.
    pub bytes: usize,
    /// The number of accounts with waiting transactions.
    pub accounts: usize,
}
