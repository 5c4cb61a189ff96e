//! The spans that `clean-text` has replaced in a text. A run records them, so that the text can be
//! checked without any detector.
//!
//! ```text
//!  value --> plain text --> findings --> stamps --> residue --> released value
//!            `PlainText`    `-------- each a `Pass` -------'    `PlainText::encode`
//! ```

use std::borrow::Cow;

use borsh::{BorshDeserialize, BorshSerialize};

use crate::action::{Cell, Document};
use crate::kind::Kind;

/// One pass over one text. A pass that has replaced nothing has no entry.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct CleanedText {
    /// The [fingerprint](SpanRules::fingerprint) of the text before the pass.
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
    /// The name of the kind that it was taken for; empty for a weekday or a time zone.
    pub kind: String,
    pub stand_in: String,
}

/// A step of cleaning. Each reads the result of the one before it. The numbers are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pass {
    /// What the detectors have found.
    Findings = 0,
    /// The weekdays and time zones that would tell the true day of a replaced date.
    Stamps = 1,
    /// The identifiers of the record and of the run that are still there.
    Residue = 2,
    /// The removal of [markup](PlainText::loses_markup), which comes first. Its entry has no spans,
    /// and binds the plain text, since a later version may read another.
    Markup = 3,
}

/// What a plan allows `clean-text` to write. No method uses a detector or a model.
pub trait SpanRules {
    /// Tells the texts of one record apart. Equal words may be cleaned differently under another
    /// rule or for another patient, so both count.
    fn fingerprint(&self, pass: Pass, cell: &Cell<'_>, text: &str) -> u64;

    /// Whether the spans lie in the text, in order and apart, and each has a stand-in that the plan
    /// allows for its piece.
    fn allows(&self, pass: Pass, cell: &Cell<'_>, text: &str, spans: &[Span]) -> bool;

    /// Whether the study's index finds an identifier in a text. The cleaner leaves none between the
    /// spans of its [last pass](Pass::Residue).
    fn has_indexed_identifier(&self, cell: &Cell<'_>, text: &str) -> bool;

    /// Whether a text has an identifier letter for letter. One that may occur by chance does not
    /// count, nor one of a kind that the plan keeps.
    fn has_identifier(&self, text: &str, kind: Kind, identifier: &str) -> bool;
}

/// The words of a value, without the encodings that would hide names: base64, RTF and escapes.
pub struct PlainText<'a> {
    text: Cow<'a, str>,
    is_base64: bool,
    loses_markup: bool,
}

impl<'a> PlainText<'a> {
    /// `None` for a value whose content cannot be read. It must not be released.
    pub fn read(value: &'a str) -> Option<Self> {
        let is_base64 = Document::is_encoded(value);
        let mut text = Cow::Borrowed(value);
        if is_base64 {
            text = Cow::Owned(Document::read(value)?.text().to_owned());
        }

        let embedded = medveil_documents::embedded_text(&text);
        let loses_markup = embedded.is_some();
        if let Some(embedded) = embedded {
            text = Cow::Owned(embedded.ok().filter(|text| !text.is_empty())?);
        }

        if let Cow::Owned(resolved) = medveil_notes::with_letters(&text) {
            text = Cow::Owned(resolved);
        }
        Some(PlainText { text, is_base64, loses_markup })
    }

    pub fn text(&self) -> &str {
        &self.text
    }

    /// Whether the value's markup is dropped even if its text has no identifier.
    pub fn loses_markup(&self) -> bool {
        self.loses_markup
    }

    /// The value to release, given the text after all passes if any has replaced something. `None`
    /// means that the value stays as it is.
    pub fn encode(self, cleaned: Option<String>) -> Option<String> {
        let text = cleaned.or_else(|| self.loses_markup.then(|| self.text.into_owned()))?;
        Some(if self.is_base64 { Document::write(&text) } else { text })
    }
}
