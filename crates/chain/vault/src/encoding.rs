//! The canonical encoding, strict [borsh](https://borsh.io) like the ledger's. Each value has
//! exactly one encoding.
//!
//! Trailing bytes, unknown tags and unordered sets are refused. Memory is bounded by the length of
//! the input, so a false length costs nothing.

use borsh::{BorshDeserialize, BorshSerialize};

/// A type whose values each have one canonical encoding.
pub trait Canonical: BorshSerialize + BorshDeserialize {
    /// The canonical bytes.
    fn encode(&self) -> Vec<u8> {
        borsh::to_vec(self)
            .expect("writing into memory does not fail, and every length is below 2^32")
    }

    /// Decodes a value that takes up all the bytes.
    ///
    /// # Errors
    /// [`DecodeError`] with the offset at which the bytes stop being canonical.
    fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut rest = bytes;
        let value = Self::deserialize(&mut rest).map_err(|error| DecodeError::Malformed {
            at: bytes.len() - rest.len(),
            what: error.to_string(),
        })?;
        if rest.is_empty() {
            Ok(value)
        } else {
            Err(DecodeError::TrailingBytes { count: rest.len() })
        }
    }
}

impl<T: BorshSerialize + BorshDeserialize> Canonical for T {}

/// The reason why bytes are not the encoding of a value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    /// The bytes are not canonical from here on.
    #[error("malformed at byte {at}: {what}")]
    Malformed {
        /// The offset at which the unreadable value begins or ends early.
        at: usize,
        /// The fault, without the bytes themselves.
        what: String,
    },
    /// Bytes follow the value.
    #[error("{count} bytes follow the end")]
    TrailingBytes {
        /// The number of bytes.
        count: usize,
    },
    /// There are more bytes than any value of the type may take.
    #[error("{bytes} bytes, at most {limit} are allowed")]
    TooLarge {
        /// The number of bytes found.
        bytes: usize,
        /// The maximum number allowed.
        limit: usize,
    },
}

/// An error in a hand-written decoder.
pub(crate) fn invalid(what: impl Into<String>) -> borsh::io::Error {
    borsh::io::Error::new(borsh::io::ErrorKind::InvalidData, what.into())
}
