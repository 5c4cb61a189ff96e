//! The spans that `clean-text` has replaced in a text. A run records them, so that the text can be
//! checked without any detector.
//!
//! ```text
//!  value --> plain text --> findings --> stamps --> residue --> released value
//!            `PlainText`    `-------- each a `Pass` -------'    `PlainText::encode`
//! ```

use borsh::{BorshDeserialize, BorshSerialize};

/// One pass over one text. A pass that has replaced nothing has no entry.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct CleanedText {
    /// The [fingerprint](crate::action::SpanRules::fingerprint) of the text before the pass.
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
    /// The removal of [markup](crate::action::PlainText::loses_markup), which comes first. Its
    /// entry has no spans, and binds the plain text, since a later version may read another.
    Markup = 3,
}
