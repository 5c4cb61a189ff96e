//! Documents that stay off the ledger, which has only their salted digests.
//!
//! ```text
//! bytes:   "mvd" | kind 1 | salt 32 | content
//! digest:  "mvd" | kind 1 | the last 28 bytes of SHA-256, domain "medveil/document/1"
//! ```
//!
//! The tag distinguishes a document from the other digests in an audit trail or a request, so a
//! reader knows that one exists even if no node supplies it.

use std::fmt;

use medveil_ledger::{Digest, ObjectRef, Text};
use serde::{Serialize, de::DeserializeOwned};

use crate::message::messages;

/// Salted content, within the size limit of its kind.
#[derive(Clone, PartialEq, Eq)]
pub struct Document {
    digest: Digest,
    bytes: Vec<u8>,
}

/// What a document contains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[repr(u8)]
pub enum DocumentKind {
    /// A [`Description`](crate::Description).
    Description = b'd',
    /// An [`Application`](crate::Application).
    Application = b'a',
    /// A file that an application lists.
    File = b'f',
    /// A [`VoteReason`](crate::VoteReason).
    Reason = b'r',
    /// The cohort criteria of a request.
    Selection = b's',
    /// A [`ContractTitle`](crate::ContractTitle).
    Title = b't',
}

/// The content of a document in JSON.
pub trait Content: Serialize + DeserializeOwned {
    /// The kind of its documents.
    const KIND: DocumentKind;

    /// Checks the fields, both for the author and for every reader.
    ///
    /// # Errors
    /// The first invalid field.
    fn validate(&self) -> Result<(), InvalidDocument>;
}

/// Why a document cannot be made. The message never quotes its content.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{}", .0.en)]
#[non_exhaustive]
pub struct InvalidDocument(pub Text<String>);

messages! {
    /// A node's request for a document that another member has.
    pub struct DocumentRequest {
        /// The dataset, contract or request that binds the document.
        pub object: ObjectRef,
        /// The one-time X25519 key to which the response is encrypted.
        pub key: Digest,
    }
}

impl Document {
    /// Adds a random salt to the content.
    ///
    /// # Errors
    /// The content is too large, or the system has no random numbers.
    pub fn new(kind: DocumentKind, content: &[u8]) -> Result<Self, InvalidDocument> {
        let mut salt = [0; 32];
        getrandom::fill(&mut salt).map_err(|error| InvalidDocument::new(error, error))?;
        Self::from_bytes([&kind.tag()[..], &salt, content].concat()).ok_or_else(|| {
            let limit = kind.max_bytes() >> 10;
            InvalidDocument::new(
                format!("the document is larger than {limit} KiB"),
                format!("文档超过 {limit} KiB"),
            )
        })
    }

    /// Validates, encodes and salts typed content.
    ///
    /// # Errors
    /// As [`Content::validate`] and [`Document::new`].
    pub fn encode<T: Content>(content: &T) -> Result<Self, InvalidDocument> {
        content.validate()?;
        let json = serde_json::to_vec(content);
        Self::new(T::KIND, &json.map_err(|error| InvalidDocument::new(&error, &error))?)
    }

    /// Reads the result of [`Document::as_bytes`]; `None` if it is malformed or too large.
    pub fn from_bytes(bytes: Vec<u8>) -> Option<Self> {
        let kind = DocumentKind::from_tag(&bytes)?;
        if bytes.len().checked_sub(HEADER)? > kind.max_bytes() {
            return None;
        }
        let mut digest = Digest::of("medveil/document/1", &[&bytes]);
        digest.0[..TAG].copy_from_slice(&kind.tag());
        Some(Self { digest, bytes })
    }

    /// The typed content; `None` if it is invalid or of another kind.
    pub fn decode<T: Content>(&self) -> Option<T> {
        let content: T = serde_json::from_slice(self.content()).ok()?;
        (T::KIND.matches(self.digest) && content.validate().is_ok()).then_some(content)
    }

    /// The digest for the ledger.
    pub fn digest(&self) -> Digest {
        self.digest
    }

    /// The content without tag and salt.
    pub fn content(&self) -> &[u8] {
        &self.bytes[HEADER..]
    }

    /// The content as text that is safe for a terminal. Other characters become U+FFFD.
    pub fn to_text(&self) -> String {
        let text = String::from_utf8_lossy(self.content()).replace("\r\n", "\n");
        text.replace(is_forbidden, "\u{fffd}")
    }

    /// The form that is stored and sent.
    pub fn as_bytes(&self) -> &[u8] {
        &self.bytes
    }
}

impl fmt::Debug for Document {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Document({})", self.digest)
    }
}

impl DocumentKind {
    /// The kind of the document with this digest; `None` for any other digest.
    pub fn from_digest(digest: Digest) -> Option<Self> {
        Self::from_tag(&digest.0)
    }

    /// Whether a digest names a document of this kind.
    pub fn matches(self, digest: Digest) -> bool {
        digest.0.starts_with(&self.tag())
    }

    /// The size limit of the content.
    pub const fn max_bytes(self) -> usize {
        match self {
            Self::File => 8 << 20,
            Self::Description => 1 << 20,
            Self::Title => 4 << 10,
            Self::Application | Self::Reason | Self::Selection => 64 << 10,
        }
    }

    fn from_tag(bytes: &[u8]) -> Option<Self> {
        [
            Self::Description,
            Self::Application,
            Self::File,
            Self::Reason,
            Self::Selection,
            Self::Title,
        ]
        .into_iter()
        .find(|kind| bytes.starts_with(&kind.tag()))
    }

    fn tag(self) -> [u8; TAG] {
        [b'm', b'v', b'd', self as u8]
    }
}

impl InvalidDocument {
    pub(crate) fn new(en: impl ToString, zh: impl ToString) -> Self {
        Self(Text { en: en.to_string(), zh: zh.to_string() })
    }
}

/// Checks a title or name.
pub(crate) fn check_line(field: &str, text: &str) -> Result<(), InvalidDocument> {
    check_text(field, text, 300, &['\n', '\t'])
}

/// Checks a text that may have several lines.
pub(crate) fn check_paragraphs(field: &str, text: &str) -> Result<(), InvalidDocument> {
    check_text(field, &text.replace("\r\n", "\n"), 10_000, &[])
}

fn check_text(field: &str, text: &str, max: usize, banned: &[char]) -> Result<(), InvalidDocument> {
    let is_plain = !text.contains(is_forbidden) && !text.contains(banned);
    if is_plain && !text.trim().is_empty() && text.chars().count() <= max {
        return Ok(());
    }
    Err(InvalidDocument::new(
        format!("`{field}` needs 1 to {max} characters, without control characters"),
        format!("`{field}` 须为 1 至 {max} 个字符，且不含控制字符"),
    ))
}

/// Terminal escapes and bidirectional overrides could make a text read as another.
fn is_forbidden(character: char) -> bool {
    character.is_control() && !matches!(character, '\n' | '\t')
        || matches!(character, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

const TAG: usize = 4;
const HEADER: usize = TAG + 32;
