//! Decryption errors.

use std::io;

use super::WrongKey;

/// The reason why sealed bytes cannot be opened. Chunks are counted from 0.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// The key is wrong.
    #[error(transparent)]
    WrongKey(#[from] WrongKey),
    /// The chunk belongs to another object, another version, or another sealing of this one.
    #[error("chunk {chunk} belongs to another object or version")]
    Foreign {
        /// The position at which it was found.
        chunk: u64,
    },
    /// An earlier chunk is repeated.
    #[error("chunk {found} is repeated at position {chunk}")]
    Repeated {
        /// The position at which it was found.
        chunk: u64,
        /// The position to which it belongs.
        found: u64,
    },
    /// A later chunk comes too early, since chunks were exchanged or left out.
    #[error("chunk {found} is at position {chunk}")]
    OutOfOrder {
        /// The position at which it was found.
        chunk: u64,
        /// The position to which it belongs.
        found: u64,
    },
    /// The header is not one of any valid chunk.
    #[error("chunk {chunk} has an invalid header")]
    BadHeader { chunk: u64 },
    /// The header, text or tag was altered.
    #[error("chunk {chunk} has been altered")]
    Altered { chunk: u64 },
    /// The bytes end before the last chunk is complete.
    #[error("the object is truncated in chunk {chunk}")]
    Truncated {
        /// The first incomplete chunk.
        chunk: u64,
    },
    /// Bytes follow the last chunk.
    #[error("bytes follow the last chunk, {chunk}")]
    Extended {
        /// The last chunk.
        chunk: u64,
    },
    /// The length of the object differs from that in its manifest.
    #[error("the object has {found} bytes, its manifest says {expected}")]
    Length {
        /// The number of plaintext bytes found.
        found: u64,
        /// The number of plaintext bytes in the manifest.
        expected: u64,
    },
    /// The range extends beyond the object.
    #[error("bytes {start}..{end} are not within the object's {length} bytes")]
    OutOfRange {
        /// The first requested byte.
        start: u64,
        /// The end of the requested range.
        end: u64,
        /// The length of the object.
        length: u64,
    },
    /// The sealed bytes cannot be read.
    #[error("sealed bytes cannot be read: {0}")]
    Io(#[from] io::Error),
}

impl From<OpenError> for io::Error {
    fn from(error: OpenError) -> io::Error {
        match error {
            OpenError::Io(error) => error,
            error => io::Error::new(io::ErrorKind::InvalidData, error),
        }
    }
}
