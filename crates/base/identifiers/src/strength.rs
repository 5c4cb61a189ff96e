//! How strongly a value indicates a kind.

use serde::Serialize;

/// The strength with which a value indicates a kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Strength {
    /// The value may have the kind.
    Plausible,
    /// The value has the typical form of the kind, or is in its dictionary.
    Pattern,
    /// The value satisfies the check-digit rule of the kind.
    CheckDigit,
}
