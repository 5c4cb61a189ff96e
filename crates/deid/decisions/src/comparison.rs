//! Finds what became of each value of a record, by comparing both sides place by place.
//!
//! It needs no key: a value is exact if its place still has it, changed if the place has another
//! one for it, and otherwise gone. Whether a change is right is for the checker to say.

use foldhash::HashMap;
use medveil_deid_core::account::Outcome;

use crate::fields::{Duty, FieldPair, Fields};

/// The outcomes of the last record. It keeps its memory between records.
#[derive(Default)]
pub struct Comparison {
    /// By the index of a source field. That of a group is `Absent`.
    outcomes: Vec<Outcome>,
    /// By place.
    places: Vec<PlaceValues>,
    /// The places that the record has.
    used: Vec<usize>,
}

/// The indexes of the values at one place.
#[derive(Default)]
struct PlaceValues {
    source: Vec<usize>,
    released: Vec<usize>,
}

impl Comparison {
    /// The outcome of each source field, by its index.
    pub fn compare(&mut self, pair: &FieldPair) -> &[Outcome] {
        let FieldPair { source, released } = pair;
        self.outcomes.clear();
        self.outcomes.resize(source.len(), Outcome::Absent);

        // A value that the plan removes is gone, whatever else stands at its place.
        let gone = if released.is_empty() { Outcome::Withheld } else { Outcome::Emptied };
        for at in source.values() {
            self.outcomes[at] = gone;
            if source.field(at).duty != Duty::Remove && !released.is_empty() {
                self.place(source, at).source.push(at);
            }
        }
        for at in released.values() {
            self.place(released, at).released.push(at);
        }

        for place in self.used.drain(..) {
            let values = &mut self.places[place];
            values.settle(pair, &mut self.outcomes);
            values.source.clear();
            values.released.clear();
        }
        &self.outcomes
    }

    #[inline]
    fn place(&mut self, fields: &Fields, at: usize) -> &mut PlaceValues {
        let place = fields.field(at).place.0 as usize;
        if self.places.len() <= place {
            self.places.resize_with(place + 1, PlaceValues::default);
        }
        let values = &mut self.places[place];
        if values.source.is_empty() && values.released.is_empty() {
            self.used.push(place);
        }
        values
    }
}

impl PlaceValues {
    fn settle(&self, pair: &FieldPair, outcomes: &mut [Outcome]) {
        // Mostly nothing is missing, and then the values correspond in their order.
        if self.source.len() == self.released.len() {
            for (old, new) in self.source.iter().zip(&self.released) {
                outcomes[*old] = outcome(pair.source.value(*old), pair.released.value(*new));
            }
            return;
        }
        if self.source.is_empty() || self.released.is_empty() {
            return;
        }

        // Otherwise equal values find each other first.
        let mut unclaimed: HashMap<&str, usize> = HashMap::default();
        for new in &self.released {
            *unclaimed.entry(pair.released.value(*new)).or_default() += 1;
        }
        let mut others = Vec::new();
        for old in &self.source {
            match unclaimed.get_mut(pair.source.value(*old)).filter(|count| **count > 0) {
                Some(count) => {
                    *count -= 1;
                    outcomes[*old] = Outcome::Exact;
                }
                None => others.push(*old),
            }
        }

        // The remaining released values stand for those that an action changes.
        others.sort_by_key(|old| pair.source.field(*old).duty == Duty::Keep);
        for old in others.into_iter().take(unclaimed.values().sum()) {
            outcomes[old] = Outcome::Changed;
        }
    }
}

#[inline]
fn outcome(old: &str, new: &str) -> Outcome {
    if old == new { Outcome::Exact } else { Outcome::Changed }
}
