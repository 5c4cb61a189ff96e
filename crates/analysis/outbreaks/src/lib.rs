//! Outbreak detection in count series: EARS, Farrington and Noufaily.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! | method | compares a count with | for |
//! |---|---|---|
//! | [`ears`]: C1, C2, C3 | the days just before it | daily counts without a past |
//! | [`farrington`] | the same weeks of earlier years | weekly counts of three years and more |
//! | [`noufaily`] | the same weeks, with the seasons between them | fewer false signals |
//!
//! The results equal those of R's package `surveillance` on the same series:
//! `tests/reference.rs` compares them. [`past`] says what a method would have said about
//! outbreaks that are known. Both Farrington methods use `regression`, which fits the counts, and
//! `threshold`, which weighs the past and tests for enough cases.
//!
//! ```
//! use medveil_outbreaks::ears::{self, Ears};
//!
//! let counts = [4.0, 5.0, 3.0, 6.0, 4.0, 5.0, 4.0, 19.0];
//! let said = ears::c1(&counts, Ears::C1);
//! assert!(said[..7].iter().all(Option::is_none), "seven days are the baseline");
//! assert!(said[7].unwrap().signal);
//! ```
//!
//! There is no clock, no randomness and no output: everything is a function of the counts.

pub mod ears;
pub mod farrington;
pub mod noufaily;
pub mod past;
mod regression;
mod threshold;

use serde::Serialize;

/// A method's verdict on one count.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Verdict {
    /// The count that was to be expected.
    pub expected: f64,
    /// The highest count that is no signal. `None` if there were too few cases lately to judge.
    pub upper: Option<f64>,
    /// Whether the count is a signal.
    pub signal: bool,
}
