//! Evidence in responses.

use serde::{Deserialize, Serialize};

use crate::message::messages;

/// The first bytes of an evidence file of any version.
pub const EVIDENCE_MAGIC: &[u8] = b"MEDVEIL";

/// The maximum size of an evidence file.
pub const MAX_EVIDENCE_BYTES: usize = 32 << 20;

messages! {
    /// Evidence that can be verified with the genesis alone.
    pub struct Proof {
        pub height: u64,
        /// An evidence file.
        #[cfg_attr(feature = "schema", schemars(extend("contentEncoding" = "base64")))]
        pub evidence: String,
    }
}

/// A response that can carry evidence.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
#[cfg_attr(feature = "schema", schemars(rename = "{T}WithProof"))]
pub struct WithProof<T> {
    /// The members that the response has without a proof.
    #[serde(flatten)]
    pub body: T,
    /// Present if `proof=1` was requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proof: Option<Proof>,
}

impl<T> WithProof<T> {
    /// Attaches evidence to a response.
    pub fn new(body: T, proof: Option<Proof>) -> Self {
        Self { body, proof }
    }
}
