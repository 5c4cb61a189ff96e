//! CSV syntax: encodings, dialects, records and fields.
//!
//! Hierarchy files and lists of known people are CSV, too. `medveil-table` builds on this module to
//! de-identify CSV tables.

pub mod block;
pub mod blocks;
pub mod dialect;
pub mod encoding;
pub mod marks;
pub mod rows;
pub mod write;
