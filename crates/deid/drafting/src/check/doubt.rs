//! What the check could not settle about a column.

use std::collections::BTreeMap;

use medveil_words::Words;

/// By the file in the release, and the header.
pub(crate) type DoubtsByColumn = BTreeMap<(String, String), ColumnDoubt>;

/// The check's doubt about one column.
#[derive(Clone)]
pub struct ColumnDoubt {
    pub subject: DoubtSubject,
    /// The input files and the headers of the columns that it may reference.
    pub parents: Vec<(String, String)>,
    pub(super) evidence: Words,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum DoubtSubject {
    /// The values contradict a confirmed entry.
    Objection,
    /// The column may need more protection.
    Leak,
    Join,
    /// Nothing shows that the column is harmless, and nothing that it is not.
    Guess,
    Other,
}
