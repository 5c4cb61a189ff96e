//! What an action does to a value.

/// The change that an action makes to a value. Labels, reports, links between tables and auditors
/// depend on this, not on the names of actions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    /// The value is unchanged.
    Kept,
    /// The value is removed. A fixed text, the same for all values, may replace it.
    Removed,
    /// The result covers more values than the original.
    Coarser,
    /// Some of the characters are covered.
    Masked,
    /// Random noise is added.
    Noised,
    /// A date moves together with all others of the same person.
    Shifted,
    /// A token of the study replaces the value.
    Pseudonym,
    /// A keyed hash replaces the value.
    Hashed,
    /// The ciphertext replaces the value.
    Encrypted,
    /// A value from the plan replaces the value.
    Substituted,
}

/// The result of an action for a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// The value stays unchanged, byte for byte.
    Kept,
    /// The text in `out` replaces the value.
    Replaced,
    /// The value is removed, which leaves an empty cell, a null, or no element.
    Removed,
    /// The whole record is removed.
    DropRecord,
}

impl Change {
    /// Whether a token replaces the value. Equal values have equal tokens, and different values
    /// have different ones.
    #[inline]
    pub fn is_token(self) -> bool {
        matches!(self, Change::Pseudonym | Change::Hashed | Change::Encrypted)
    }

    /// Whether the result cannot be computed from the value without the key.
    #[inline]
    pub fn is_secret(self) -> bool {
        self.is_token() || matches!(self, Change::Noised | Change::Shifted)
    }
}

/// The text of a suppressed value, as in ARX.
pub const SUPPRESSED: &str = "*";
