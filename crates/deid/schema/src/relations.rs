//! How a row and a variable relate to their patient.

use std::collections::BTreeSet;

use medveil_identifiers::kind::Kind;
use serde::{Deserialize, Serialize};

/// What one row of a table describes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RowUnit {
    Patient,
    Visit,
    /// One of several things that belong to a visit or a patient.
    Detail,
}

/// Whether a patient's value may differ between exports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Stability {
    Fixed,
    Changing,
}

/// The traits that a variable gives back: the age, or the date of birth.
pub type Derivation = BTreeSet<Kind>;
