//! Counts of a run, without values.

use std::collections::BTreeMap;

use medveil_deid_core::job::Counts;
use medveil_deid_core::loss::Loss;

use crate::clean::larger;
use crate::place::Place;

/// The counts of messages and of their values.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// Messages written.
    pub written: u64,
    /// Messages dropped by a rule.
    pub dropped: u64,
    /// Lines removed because they are no segments.
    pub invalid: u64,
    /// The changes that each rule of the plan made to values, and to fields that it keeps or
    /// removes as a whole.
    pub rules: Vec<Counts>,
    /// Whether each rule governed a value.
    pub met: Vec<bool>,
    /// Values, fields and segments that were removed because no rule governs them, or because they
    /// contain an identifier that does not belong there.
    pub unmatched: u64,
    /// Values that the plan keeps, but that were removed as misplaced identifiers, by field. A
    /// field after the 99th counts for its segment.
    pub misplaced: BTreeMap<Place, u64>,
    /// The highest privacy loss from noise of a written message: in millionths of epsilon, and
    /// delta in units of `10^-12`.
    pub most: (u64, u64),
}

impl Tally {
    /// Adds the figures of another thread.
    pub fn add(&mut self, other: &Tally) {
        self.written += other.written;
        self.dropped += other.dropped;
        self.invalid += other.invalid;
        self.unmatched += other.unmatched;
        for (place, values) in &other.misplaced {
            *self.misplaced.entry(*place).or_default() += values;
        }
        self.rules.resize(self.rules.len().max(other.rules.len()), Counts::default());
        self.rules.iter_mut().zip(&other.rules).for_each(|(sum, more)| *sum += *more);
        self.met.resize(self.met.len().max(other.met.len()), false);
        self.met.iter_mut().zip(&other.met).for_each(|(met, too)| *met |= too);
        self.most = larger(self.most, other.most);
    }

    /// The highest privacy loss that noise causes for one message; `None` without noise.
    pub fn loss(&self) -> Option<Loss> {
        (self.most != (0, 0)).then(|| Loss::of(self.most))
    }
}
