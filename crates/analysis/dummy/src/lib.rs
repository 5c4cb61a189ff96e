//! Dummy tables on which a researcher can write a script for data that they never see.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! ```text
//! real tables --Profile::measure--> noisy counts --Profile::generate--> dummy tables
//! ```
//!
//! # Guarantee
//! > Given the [`Table`]s, a [`Profile`] is `(epsilon, DELTA)`-differentially private for adding or
//! > removing a patient with all their rows. It has no text that fewer than [`MIN_PATIENTS`] hold.
//!
//! **Proof.** The dictionary fixes the number `h` of histograms. A patient adds 1 to at most one
//! cell of each, because one of their rows is drawn from each table. Counts get discrete Laplace
//! noise of scale `b = h / epsilon`. A cell is kept if its true count is at least 10, and its noisy
//! count at least `10 + b ln(h / DELTA)`. A patient who takes a count from 9 to 10 makes its cell
//! appear with probability below `DELTA / h`. Every other change is covered by the noise, at
//! `epsilon / h`. The histograms compose, and generation reads only the profile.
//!
//! Ranges of numbers and years that are fixed in advance get noise even if they are empty. They are
//! chosen by their noisy counts alone, so they cost no delta, and need fewer patients. ∎
//!
//! A cell may depend on the patient's rows in other tables, as the days since their index date do.
//! This assumes a secret seed, and that a key through which rows are linked has one patient.

mod cell;
pub mod csv;
mod dates;
mod generate;
mod histogram;
mod profile;
mod sample;
mod table;

pub use crate::cell::is_missing;
pub use crate::profile::{Invented, Profile};
pub use crate::table::{Column, Format, Link, PatientFinder, Source, Table, Values};

/// The fewest patients who hold any text that appears in dummy tables.
pub const MIN_PATIENTS: u32 = 10;
/// The delta of a profile.
pub const DELTA: f64 = 1e-6;
