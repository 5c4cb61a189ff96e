//! The canonical encoding: each value has exactly one sequence of bytes.
//!
//! The format is [borsh](https://borsh.io): little-endian integers of fixed width, lengths as
//! `u32`, enums by a tag. It leaves no choice to the encoder, so decoded bytes are encoded to the
//! same bytes again. Some types could have several encodings for a value (sets, texts, points).
//! Their decoders accept only one of them. The format is published, and has implementations in the
//! languages of common wallets.
//!
//! Decoding is strict. It refuses remaining bytes, unknown tags, text that is not UTF-8, and lists
//! in the wrong order. The length of the input limits the memory, so a length that is greater than
//! the input costs nothing.

use borsh::io::{Read, Result as IoResult};
use borsh::{BorshDeserialize, BorshSerialize};

use crate::refusal::{Fact, Named, fact};

/// A type whose values have one canonical encoding each.
pub trait Canonical: BorshSerialize + BorshDeserialize {
    /// The canonical bytes.
    fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(128);
        self.encode_into(&mut bytes);
        bytes
    }

    /// Appends the canonical bytes.
    fn encode_into(&self, bytes: &mut Vec<u8>) {
        BorshSerialize::serialize(self, bytes)
            .expect("writing into memory does not fail, and every length is below 2^32");
    }

    /// Decodes a value from exactly these bytes.
    ///
    /// # Errors
    /// [`DecodeError`] with the offset at which the bytes stop being canonical.
    fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut rest = bytes;
        let value = part(bytes.len(), &mut rest)?;
        end(rest)?;
        Ok(value)
    }
}

impl<T: BorshSerialize + BorshDeserialize> Canonical for T {}

/// The reasons why bytes are not the encoding of a value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    /// More bytes than any value of the type may take.
    #[error("{bytes} bytes, at most {limit} are allowed")]
    TooLarge {
        /// Bytes found.
        bytes: usize,
        /// Bytes allowed.
        limit: usize,
    },
    /// The first byte names a format that this software does not know.
    #[error("unknown transaction format {found}, expected {expected}")]
    UnknownFormat {
        /// The format found.
        found: u8,
        /// The format known.
        expected: u8,
    },
    /// No action has the number.
    #[error("unknown action number {number} at byte {at}")]
    UnknownAction {
        /// The number found.
        number: u16,
        /// The offset.
        at: usize,
    },
    /// No signature suite has the number.
    #[error("unknown signature suite {number} at byte {at}")]
    UnknownSuite {
        /// The number found.
        number: u8,
        /// The offset.
        at: usize,
    },
    /// The suites of the signature and of the signer's key differ.
    #[error("the signer's key is of suite {key}, the signature of suite {signature}")]
    SuiteMismatch {
        /// The key's suite.
        key: &'static str,
        /// The signature's suite.
        signature: &'static str,
    },
    /// The bytes from here on are not a canonical encoding.
    #[error("malformed at byte {at}: {what}")]
    Malformed {
        /// The offset at which the invalid value begins or is truncated.
        at: usize,
        /// The fault, without the bytes.
        what: String,
    },
    /// Bytes follow the value.
    #[error("{count} bytes follow the end")]
    TrailingBytes {
        /// The number of bytes.
        count: usize,
    },
}

impl Named for DecodeError {
    fn name(&self) -> &'static str {
        match self {
            DecodeError::TooLarge { .. } => "encoding.too_large",
            DecodeError::UnknownFormat { .. } => "encoding.unknown_format",
            DecodeError::UnknownAction { .. } => "encoding.unknown_action",
            DecodeError::UnknownSuite { .. } => "encoding.unknown_suite",
            DecodeError::SuiteMismatch { .. } => "encoding.suite_mismatch",
            DecodeError::Malformed { .. } => "encoding.malformed",
            DecodeError::TrailingBytes { .. } => "encoding.trailing_bytes",
        }
    }

    fn chinese(&self) -> &'static str {
        match self {
            DecodeError::TooLarge { .. } => "超过大小上限",
            DecodeError::UnknownFormat { .. } => "未知的交易格式",
            DecodeError::UnknownAction { .. } => "未知的操作",
            DecodeError::UnknownSuite { .. } => "未知的签名算法套件",
            DecodeError::SuiteMismatch { .. } => "签名与公钥的算法套件不一致",
            DecodeError::Malformed { .. } => "编码不规范",
            DecodeError::TrailingBytes { .. } => "末尾有多余字节",
        }
    }

    fn facts(&self) -> Vec<Fact> {
        match self {
            DecodeError::TooLarge { bytes, limit } => {
                vec![fact("bytes", *bytes), fact("limit", *limit)]
            }
            DecodeError::UnknownFormat { found, expected } => {
                vec![fact("found", u64::from(*found)), fact("expected", u64::from(*expected))]
            }
            DecodeError::UnknownAction { number, at } => {
                vec![fact("number", u64::from(*number)), fact("at", *at)]
            }
            DecodeError::UnknownSuite { number, at } => {
                vec![fact("number", u64::from(*number)), fact("at", *at)]
            }
            DecodeError::SuiteMismatch { key, signature } => {
                vec![fact("key", *key), fact("signature", *signature)]
            }
            DecodeError::Malformed { at, .. } => vec![fact("at", *at)],
            DecodeError::TrailingBytes { count } => vec![fact("count", *count)],
        }
    }
}

/// Reads one part from the beginning of `rest`. `total` is the length of the whole value.
#[inline]
pub(crate) fn part<T: BorshDeserialize>(total: usize, rest: &mut &[u8]) -> Result<T, DecodeError> {
    T::deserialize(rest)
        .map_err(|error| DecodeError::Malformed { at: total - rest.len(), what: error.to_string() })
}

/// Refuses remaining bytes.
pub(crate) fn end(rest: &[u8]) -> Result<(), DecodeError> {
    if rest.is_empty() { Ok(()) } else { Err(DecodeError::TrailingBytes { count: rest.len() }) }
}

/// The next byte, if there is one. Fields that were added to a type later are at its end or
/// missing.
pub(crate) fn next_byte<R: Read>(reader: &mut R) -> IoResult<Option<u8>> {
    let mut byte = [0];
    Ok((reader.read(&mut byte)? == 1).then_some(byte[0]))
}

/// An error inside a hand-written decoder.
pub(crate) fn invalid(what: impl Into<String>) -> borsh::io::Error {
    borsh::io::Error::new(borsh::io::ErrorKind::InvalidData, what.into())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn bytes_left_over_are_refused() {
        assert_eq!(u32::decode(&[1, 0, 0, 0, 9]), Err(DecodeError::TrailingBytes { count: 1 }));
    }

    #[test]
    fn sets_out_of_order_or_with_duplicates_are_refused() {
        let sorted = BTreeSet::from([1u8, 2]).encode();
        assert_eq!(sorted, [2, 0, 0, 0, 1, 2]);
        for bad in [[2, 0, 0, 0, 2, 1], [2, 0, 0, 0, 1, 1]] {
            assert!(matches!(BTreeSet::<u8>::decode(&bad), Err(DecodeError::Malformed { .. })));
        }
    }

    #[test]
    fn a_length_that_promises_more_than_there_is_is_refused() {
        assert!(matches!(Vec::<u64>::decode(&[255; 12]), Err(DecodeError::Malformed { .. })));
    }
}
