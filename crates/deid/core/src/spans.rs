//! The spans that `clean-text` has replaced in a text. A run records them, so that the text can be
//! checked without any detector.

use borsh::{BorshDeserialize, BorshSerialize};
use sha2::{Digest, Sha256};

/// One pass over one text. A second pass over its result has an entry of its own.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct CleanedText {
    /// The [fingerprint](CleanedText::fingerprint) of the text before the pass.
    pub text: u64,
    /// In ascending order, without overlaps.
    pub spans: Vec<Span>,
}

/// A piece of a text, and what stands in its place.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Span {
    /// The offset of its first byte.
    pub start: u32,
    /// The offset after its last byte.
    pub end: u32,
    /// The name of the kind that it was taken for; empty for a weekday.
    pub kind: String,
    pub stand_in: String,
}

impl CleanedText {
    /// Tells the texts of one record apart.
    pub fn fingerprint(text: &str) -> u64 {
        let digest = Sha256::digest(text);
        u64::from_le_bytes(std::array::from_fn(|at| digest[at]))
    }
}
