//! k-anonymity and related privacy models: equivalence classes, re-identification risk and optimal
//! generalisation.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! - [`hierarchy`] has the labels of a column, level by level. [`model`] says what a class must
//!   satisfy, such as k-anonymity, and [`metric`] what generalising costs. [`search`] finds the
//!   levels for whole columns, and [`partition`] the classes for local recoding.
//! - [`risk`] estimates how many persons are unique in the population. [`utility`] measures what a
//!   release is still worth.
//! - [`classes`] has the figures of a table's classes, and [`threshold`] the usual limits. They are
//!   counted in bounded memory by [`groups`] and [`tally`], under the [`fingerprint`] of their
//!   values.
//! - A [`sketch`] tells whether two sets of persons differ by only a few.
//! - `suggestion` finds the word that a misspelt name probably means.
//!
//! Pure functions of their arguments: no clock, no randomness of the machine, no I/O.

pub mod classes;
pub mod fingerprint;
pub mod groups;
pub mod hierarchy;
pub mod metric;
pub mod model;
pub mod partition;
pub mod risk;
pub mod search;
pub mod sketch;
mod suggestion;
pub mod tally;
pub mod threshold;
pub mod utility;

pub use suggestion::did_you_mean;

use medveil_identifiers::{cell, kind};
