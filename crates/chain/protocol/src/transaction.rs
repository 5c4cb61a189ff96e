//! Submitting transactions and reading their outcomes.

use medveil_ledger::{AccountId, Action, Digest, Facts, OrganisationId, PublicKey};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::{Event, message::messages};

messages! {
    /// A request to submit one transaction.
    #[serde(deny_unknown_fields)]
    pub struct Submission {
        /// The canonical bytes of the signed transaction.
        #[cfg_attr(feature = "schema", schemars(pattern("^([0-9a-fA-F]{2})+$")))]
        pub transaction: String,
    }

    /// A final transaction. Lists and other accounts' transactions omit the optional members.
    pub struct Transaction {
        pub id: Digest,
        pub height: u64,
        pub index: u16,
        pub time_ms: u64,
        /// Null if the reader may not see it.
        pub account: Option<AccountId>,
        pub organisation: Option<OrganisationId>,
        pub action: ActionFields,
        pub outcome: Outcome,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub signer: Option<PublicKey>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub nonce: Option<u64>,
        /// The last height at which a block could include it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub expires: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub bytes: Option<usize>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub events: Option<Vec<Event>>,
    }

    /// The type of an action, with its fields if the response shows them.
    pub struct ActionFields as "Action" {
        /// Such as `audit.notarise`.
        #[serde(rename = "type")]
        pub name: String,
        #[serde(flatten)]
        pub fields: Map<String, Value>,
    }

    /// The position and outcome of a final transaction.
    pub struct Included as "Final" {
        pub id: Digest,
        pub height: u64,
        pub index: u16,
        pub time_ms: u64,
        pub outcome: Outcome,
    }

    /// The rule that refused a transaction.
    pub struct Refused {
        pub name: String,
        pub title_zh: Option<String>,
        /// The compared values. Lists omit them.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub facts: Option<Facts>,
    }

    /// One result for each transaction of a batch, in their order.
    pub struct BatchResults {
        pub results: Vec<BatchResult>,
    }

    /// Why a transaction of a batch was rejected.
    pub struct BatchError {
        pub code: String,
        pub detail: String,
        pub title_zh: String,
    }
}

impl Submission {
    /// Wraps the canonical bytes of a signed transaction.
    pub fn new(transaction: &[u8]) -> Self {
        Self { transaction: hex::encode(transaction) }
    }
}

impl ActionFields {
    /// The ledger's action; `None` if its fields are hidden or this version does not know it.
    pub fn parse(&self) -> Option<Action> {
        serde_json::to_value(self).and_then(serde_json::from_value).ok()
    }
}

impl From<&Action> for ActionFields {
    fn from(action: &Action) -> Self {
        serde_json::to_value(action)
            .and_then(serde_json::from_value)
            .expect("an action is an object with a type")
    }
}

/// The result of executing a transaction.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// The action took effect.
    Applied,
    /// A rule refused the action, and the block records that.
    Refused(Refused),
}

impl Outcome {
    /// The refusal, unless the action took effect.
    pub fn refused(&self) -> Option<&Refused> {
        let Self::Refused(refused) = self else { return None };
        Some(refused)
    }
}

/// A transaction in the mempool.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct Waiting {
    /// The digest of the transaction.
    pub id: Digest,
    status: WaitingStatus,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(inline))]
#[serde(rename_all = "kebab-case")]
enum WaitingStatus {
    Waiting,
}

impl Waiting {
    /// Reports a transaction as accepted but not final.
    pub fn new(id: Digest) -> Self {
        Self { id, status: WaitingStatus::Waiting }
    }
}

/// A transaction that the node knows.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
#[cfg_attr(feature = "schema", schemars(inline))]
#[serde(untagged)]
pub enum TransactionState<T = Transaction> {
    /// It is in a final block.
    Final(T),
    /// It is in the mempool.
    Waiting(Waiting),
}

/// The result for one transaction of a batch.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
#[serde(untagged)]
pub enum BatchResult {
    /// It is in the mempool.
    Waiting(Waiting),
    /// No block will include this submission.
    Rejected {
        /// The cause.
        error: BatchError,
    },
}
