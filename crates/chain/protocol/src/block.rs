//! Final blocks.

use medveil_ledger::Digest;

use crate::message::messages;

messages! {
    /// A block in a list, with the number of its transactions and events.
    pub struct BlockSummary {
        pub height: u64,
        pub time_ms: u64,
        pub digest: Digest,
        pub transactions: u32,
        pub events: u32,
    }

    /// A block. The members of its header are absent if the node does not keep the block.
    pub struct Block {
        pub height: u64,
        pub time_ms: u64,
        pub digest: Digest,
        pub transactions: Vec<Digest>,
        pub events: u32,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub epoch: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub view: Option<u64>,
        /// The key of the validator that proposed it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub leader: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub parent: Option<Digest>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub state_root: Option<Digest>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub transaction_root: Option<Digest>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub receipt_root: Option<Digest>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub event_root: Option<Digest>,
    }
}
