//! Counts the cleaned texts that the steward may want to read.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};

/// Why the steward may want to read a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub enum TextIssue {
    /// It was cleaned without its patient's record.
    UnknownPatient,
    /// It had the number of another patient.
    OtherPatient,
    /// It had a relative's age.
    RelativesAge,
    /// It had Chinese that was decoded in the wrong character set.
    Garbled,
}

/// The records with each issue. A run may clean a text several times, so they are sets: a word of
/// bits for each file and each 64 records.
#[derive(Debug, Default, BorshSerialize, BorshDeserialize)]
pub struct TextIssues(BTreeMap<TextIssue, BTreeMap<(String, u64), u64>>);

impl TextIssues {
    pub(crate) fn insert(&mut self, issue: TextIssue, file: &str, record: u64) {
        let words = self.0.entry(issue).or_default();
        *words.entry((file.to_owned(), record / 64)).or_default() |= 1 << (record % 64);
    }

    /// Adds those of a partition.
    pub fn absorb(&mut self, other: TextIssues) {
        for (issue, words) in other.0 {
            let own = self.0.entry(issue).or_default();
            words.into_iter().for_each(|(place, bits)| *own.entry(place).or_default() |= bits);
        }
    }

    /// Each issue with its number of records, and the file and number, from 1, of the first.
    pub fn summary(&self) -> impl Iterator<Item = (TextIssue, u64, (&str, u64))> {
        self.0.iter().filter_map(|(issue, words)| {
            let ((file, word), bits) = words.first_key_value()?;
            let count = words.values().map(|bits| u64::from(bits.count_ones())).sum();
            Some((*issue, count, (file.as_str(), word * 64 + u64::from(bits.trailing_zeros()) + 1)))
        })
    }
}
