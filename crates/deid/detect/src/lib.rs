//! Detects identifiers in data, with their locations and evidence.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! A [`TableScanner`] reads a table as a stream. For each column, it reports the kind of the
//! values, the confidence, and the evidence. The evidence consists of:
//!
//! - words in the header (Chinese, English, the pinyin abbreviations of hospital systems),
//! - the form of the values, with their check digits,
//! - dictionaries,
//! - the distribution of the values.
//!
//! [`detect_value`] judges a single value. [`find_spans`] finds identifiers within free text.
//!
//! ```
//! use medveil_detect::{Options, TableScanner};
//! use medveil_identifiers::kind::Kind;
//!
//! let mut scanner = TableScanner::new(&["sfzh", "性别"], Options::default());
//! scanner.row(&["11010519491231002X", "女"]);
//! let findings = scanner.finish();
//! assert_eq!(findings[0].kind, Some(Kind::CnResidentId));
//! assert_eq!(findings[1].kind, Some(Kind::Sex));
//! ```
//!
//! # Exact and sampled figures
//! The numbers of rows and empty cells, the lengths and the share of numbers are exact. The number
//! of distinct values is an estimate from a sketch over *every* cell (HyperLogLog; standard error
//! 1.6 %).
//!
//! Patterns and dictionaries check the first [`Options::head`] values of each column, and then
//! every [`Options::stride`]-th one. With [`Thoroughness::Full`], they check all values.
//! [`Statistics::examined`] has the number of checked values.
//!
//! The result depends only on the table, the options, and the places where the table was split into
//! parts.
//!
//! # Limits
//! Detection is a heuristic. It makes proposals, and a person decides. In doubt, it errs on the
//! safe side. Near-unique tokens of no known form are reported as [`Kind::UniqueId`], and a plan
//! drops anything without a rule. No finding, explanation or `Debug` output contains a value of the
//! data.
//!
//! # Modules
//! `column` scans columns and `statistics` counts their cells. `header` and `value` recognise
//! kinds, by the forms, names and words of [`medveil_identifiers`]. `score` decides between them,
//! and `finding` has the results. `hidden` searches within texts.
//! [`recall`] measures the recognition.

use medveil_identifiers::kind::{Class, Kind};
use medveil_identifiers::{cell, code, dictionary, kind};

pub mod answers;
mod column;
mod finding;
mod header;
mod hidden;
pub mod recall;
mod score;
mod statistics;
mod value;

pub use column::{Options, TableScanner, Thoroughness};
pub use finding::{ColumnFinding, Evidence, Fact, Language, Statistics};
pub use hidden::{
    SHORTEST_HIDDEN, hidden_identifier, holds_values, labelled_identifier, may_hide, names_values,
    tells_day,
};
pub use medveil_identifiers::{Span, Strength, find_spans};
pub use statistics::are_digits;
pub use value::detect_value;

/// The kind of a column by its name, if the name is clear.
pub fn header_kind(name: &str) -> Option<Kind> {
    header::hint(name)
        .filter(|hint| hint.sureness >= header::Sureness::Likely)
        .map(|hint| hint.kind)
}

/// Whether a column with this name identifies a person or a record. `None` if the name has no known
/// word.
pub fn names_record(name: &str) -> Option<bool> {
    header::hint(name).map(|hint| hint.kind.class() == Class::DirectIdentifier)
}

/// Whether the text is a known word in the headers or values of hospital data.
pub fn is_known_word(text: &str) -> bool {
    !dictionary::kinds_of(text).is_empty() || is_header_word(text)
}

/// Whether the text consists of a single header word.
pub fn is_header_word(text: &str) -> bool {
    let letters = |text: &str| {
        text.chars()
            .filter(|c| c.is_alphanumeric())
            .flat_map(char::to_lowercase)
            .collect::<String>()
    };
    header::hint(text).is_some_and(|hint| letters(hint.word) == letters(text))
}

#[cfg(test)]
mod tests;
