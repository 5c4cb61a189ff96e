//! What the warnings and the privacy loss of a run need, and no comparison of fields can tell.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::loss::Loss;

use crate::place::Place;

/// What the executor has noticed in messages, without values.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Notices {
    /// Lines removed because they are no segments.
    pub stray_lines: u64,
    /// Values that their action could not read, by the index of its rule.
    pub unreadable: BTreeMap<usize, u64>,
    /// Values that the plan keeps, but that were removed as misplaced identifiers, by field. A
    /// field after the 99th counts for its segment.
    pub misplaced: BTreeMap<Place, u64>,
    /// Rules that have dropped a message, or governed a result by its content. They are in use,
    /// even if no value is counted for them.
    pub used_rules: BTreeSet<usize>,
    /// The highest privacy loss from noise of a written message: in millionths of epsilon, and
    /// delta in units of `10^-12`.
    highest_loss: (u64, u64),
}

impl Notices {
    /// The highest privacy loss that noise causes for one message; `None` without noise.
    pub fn loss(&self) -> Option<Loss> {
        (self.highest_loss != (0, 0)).then(|| Loss::of(self.highest_loss))
    }

    /// Adds those of another thread.
    pub(crate) fn add(&mut self, other: &Notices) {
        self.stray_lines += other.stray_lines;
        for (rule, values) in &other.unreadable {
            *self.unreadable.entry(*rule).or_default() += values;
        }
        for (place, values) in &other.misplaced {
            *self.misplaced.entry(*place).or_default() += values;
        }
        self.used_rules.extend(&other.used_rules);
        self.add_loss(other.highest_loss);
    }

    /// Takes the privacy loss of one message.
    pub(crate) fn add_loss(&mut self, (epsilon, delta): (u64, u64)) {
        self.highest_loss = (self.highest_loss.0.max(epsilon), self.highest_loss.1.max(delta));
    }
}
