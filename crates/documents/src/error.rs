//! The reasons to withhold a document, and the limits of reading.

use std::io::{self, Read};

/// The most bytes of a document, and of all parts that are unpacked from it.
pub const MAX_SIZE: usize = 64 << 20;

/// The deepest nesting of XML elements and RTF groups.
pub(crate) const MAX_DEPTH: usize = 128;

/// Why a document cannot be read. It never quotes the document.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DocumentError {
    /// It is encrypted.
    #[error("the document is encrypted; save a copy without a password")]
    Encrypted,
    /// It is not a valid file of the named format.
    #[error("the {0} file is damaged or truncated")]
    Damaged(&'static str),
    /// It has a syntax error.
    #[error("invalid {format} in line {line}")]
    Syntax {
        /// What was expected.
        format: &'static str,
        /// The line, from 1.
        line: usize,
    },
    /// It uses the named feature.
    #[error("{0} is not supported")]
    Unsupported(&'static str),
    /// It is larger than [`MAX_SIZE`].
    #[error("the document or its unpacked content is larger than {} MiB", MAX_SIZE >> 20)]
    TooLarge,
    /// It exceeds another limit.
    #[error("the document has more than {0} {1}")]
    TooMany(usize, &'static str),
    /// Its pages are images.
    #[error("the PDF has no text layer; if it is a scan, run OCR on it first")]
    Scanned,
    /// Its glyphs cannot be mapped to characters.
    #[error("the fonts of the PDF do not map to Unicode; run OCR on it first")]
    Glyphs,
    /// Its encoding is unknown or wrong.
    #[error("unknown or invalid text encoding; name it with `--encoding`, or save it as UTF-8")]
    Encoding,
}

impl DocumentError {
    pub(crate) const TOO_DEEP: Self = Self::TooMany(MAX_DEPTH, "levels of nesting");
}

impl From<DocumentError> for io::Error {
    fn from(error: DocumentError) -> io::Error {
        io::Error::new(io::ErrorKind::InvalidData, error)
    }
}

/// The bytes that may still be unpacked from one document.
pub(crate) struct Budget {
    left: usize,
    format: &'static str,
}

impl Budget {
    pub(crate) fn new(format: &'static str) -> Budget {
        Budget { left: MAX_SIZE, format }
    }

    pub(crate) fn spend(&mut self, bytes: usize) -> Result<(), DocumentError> {
        self.left = self.left.checked_sub(bytes).ok_or(DocumentError::TooLarge)?;
        Ok(())
    }

    pub(crate) fn read(&mut self, input: impl Read) -> Result<Vec<u8>, DocumentError> {
        let mut bytes = Vec::new();
        let read = input.take(self.left as u64 + 1).read_to_end(&mut bytes);
        self.spend(read.map_err(|_| DocumentError::Damaged(self.format))?)?;
        Ok(bytes)
    }
}
