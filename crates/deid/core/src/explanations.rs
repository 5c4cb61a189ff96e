//! Why `clean-text` has removed or kept each piece in a run, collected for the steward.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use medveil_notes::{Decision, Reason};
use sha2::{Digest, Sha256};

use crate::kind::Kind;

/// Collects explanations from all threads. It grows with their number.
pub struct Explanations {
    quotes: bool,
    /// A run may read a record several times, so a text is kept once, by its place and hash.
    texts: Mutex<BTreeMap<TextKey, Vec<Explained>>>,
}

type TextKey = (TextPlace, [u8; 32]);

/// The place of a text in a run.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TextPlace {
    /// The file, by its path in the release.
    pub file: Arc<str>,
    /// The index of the record in the input.
    pub record: u64,
    /// The column, or what the rule matches.
    pub label: Arc<str>,
    /// The number of the text among those with this label in the record, from 0.
    pub occurrence: u32,
}

/// A piece of a text, and why it was removed or kept.
pub struct Explained {
    /// The line where the piece begins, from 1.
    pub line: u64,
    /// Its first character in that line, from 1.
    pub column: u64,
    /// The number of its characters.
    pub length: usize,
    /// The kind that it was taken for.
    pub kind: Kind,
    pub reason: Reason,
    /// Whether it was removed.
    pub removed: bool,
    /// The piece itself, if that was asked for.
    pub text: Option<String>,
}

impl Explained {
    /// Copies a decision; with its words if `quotes` is set.
    pub fn new(decision: &Decision<'_>, quotes: bool) -> Explained {
        let Decision { line, column, text, kind, reason } = *decision;
        let (length, removed) = (text.chars().count(), decision.is_removed());
        Explained { line, column, length, kind, reason, removed, text: quotes.then(|| text.into()) }
    }
}

impl Explanations {
    /// An empty collection. It holds words of the texts only if `quotes` is set.
    pub fn new(quotes: bool) -> Explanations {
        Explanations { quotes, texts: Mutex::default() }
    }

    pub(crate) fn quotes(&self) -> bool {
        self.quotes
    }

    pub(crate) fn add(&self, place: TextPlace, text: &str, explained: Vec<Explained>) {
        if !explained.is_empty() {
            let text = (place, Sha256::digest(text).into());
            self.texts.lock().unwrap_or_else(PoisonError::into_inner).insert(text, explained);
        }
    }

    /// Takes all explanations, in the order of files, records and places.
    pub fn take(&self) -> impl Iterator<Item = (TextPlace, Vec<Explained>)> {
        let texts = std::mem::take(&mut *self.texts.lock().unwrap_or_else(PoisonError::into_inner));
        texts.into_iter().map(|((place, _), explained)| (place, explained))
    }
}
