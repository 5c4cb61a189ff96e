//! Messages for people who apply for data, and receive it, in a browser.

use medveil_ledger::state::{custody::OneTimeKeys, request::Ask};
use medveil_ledger::{DatasetId, Digest};

use crate::message::messages;

messages! {
    /// A document in JSON.
    #[serde(deny_unknown_fields)]
    pub struct EncodedDocument {
        /// Tag, salt and content, in Base64.
        pub document: String,
    }

    /// The feasibility count of one dataset. All optional members are null until its owner answers.
    pub struct CohortCount {
        pub dataset: DatasetId,
        /// The number of patients, with noise and rounded.
        pub about: Option<u64>,
        /// The minimum that the noisy number does not reach.
        pub below: Option<u64>,
        pub refused: Option<crate::Notice>,
    }

    /// The fields of an `access.request` after which this node can decrypt a release.
    pub struct DownloadKeys {
        pub version: u64,
        pub keys: OneTimeKeys,
    }

    /// Asks for the key of a job's answer.
    #[serde(deny_unknown_fields)]
    pub struct AnswerKeyRequest {
        pub ask: Ask,
    }

    /// The field of a `job.submit` with which this node can decrypt the answer.
    pub struct AnswerKey {
        pub reader: Digest,
    }
}
