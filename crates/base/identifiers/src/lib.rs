//! Identifier kinds, their formats, and pattern matching in text.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | [`kind`], [`kind_set`] | the kinds of identifiers and other values; sets of them |
//! | [`code`] | code systems and check digits |
//! | [`name`], [`dictionary`] | the names of people; the words of hospitals |
//! | [`pattern`], [`date`] | the forms of identifiers and of dates |
//! | [`number`], [`decimal`] | numbers as people write them; exact decimal numbers |
//! | [`cell`], [`traditional`] | a text however it was typed; traditional Chinese characters |
//! | `affix`, `char_set` | fast tests against lists of words and of characters |
//! | `value` | cells as labels, numbers, dates and missing values |
//! | `strength` | how strongly a value indicates a kind |
//! | [`span`] | [`find_spans`]: the identifiers inside a text, by all of these |
//!
//! ```
//! use medveil_identifiers::find_spans;
//! use medveil_identifiers::kind::Kind;
//!
//! let text = "电话13812345678。";
//! let span = find_spans(text).next().unwrap();
//! assert_eq!((span.kind, &text[span.start..span.end]), (Kind::Phone, "13812345678"));
//! ```
//!
//! Pure functions of their arguments: no clock, no randomness, no I/O, no panic on any text. No
//! error and no `Debug` output holds a value.

pub mod affix;
pub mod cell;
pub mod char_set;
pub mod code;
pub mod date;
pub mod decimal;
pub mod dictionary;
pub mod kind;
pub mod kind_set;
pub mod name;
pub mod number;
pub mod pattern;
pub mod span;
mod strength;
pub mod traditional;
pub mod value;

pub use span::{Span, find_spans};
pub use strength::Strength;
