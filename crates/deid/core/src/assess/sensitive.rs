//! Collects the sensitive values of a table's classes, for their [diversity](super::diversity).
//!
//! Only the least diverse class matters, and most raw tables have a class of one record. So values
//! wait in a bounded buffer. They are grouped by class only if it fills, or no such class exists.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_anonymity::fingerprint::{SEED, push};

use super::diversity::Diversity;
use super::tally::{Tally, under};
use crate::cell::meaning;

/// The size of the buffer, in bytes.
const BUFFER: usize = 8 << 20;

/// Stands for an unknown value, which doesn't count beside a known one.
const UNKNOWN: u32 = 0;

/// The sensitive values of one block of records.
#[derive(Debug, Default)]
pub(super) struct Records {
    classes: Vec<u64>,
    patients: Vec<u32>,
    /// Record by record, one value for each column.
    values: Vec<u32>,
    /// Whether each column has a known value, in any class.
    present: Vec<bool>,
    /// The sampling level of the classes.
    level: u32,
}

impl Records {
    pub(super) fn new(columns: usize, level: u32) -> Records {
        Records { present: vec![false; columns], level, ..Records::default() }
    }

    /// Adds a record with the [meaning](Meanings::of) of each of its values.
    #[inline]
    pub(super) fn push(&mut self, class: u64, patient: Option<u64>, values: &[u32]) {
        for (present, value) in self.present.iter_mut().zip(values) {
            *present |= *value != UNKNOWN;
        }
        if !values.is_empty() && under(class, self.level) {
            self.classes.push(class);
            self.patients.push(patient.map_or(0, shortened));
            self.values.extend_from_slice(values);
        }
    }

    /// Frees unused memory, and returns the number of bytes that remain.
    fn shrink(&mut self) -> usize {
        self.classes.shrink_to_fit();
        self.patients.shrink_to_fit();
        self.values.shrink_to_fit();
        size_of::<Self>() + self.classes.len() * 8 + (self.patients.len() + self.values.len()) * 4
    }
}

/// The sensitive values of a table, before or after its release.
#[derive(BorshSerialize, BorshDeserialize)]
pub(super) struct Sensitive {
    /// The number of records in each followed class.
    classes: Tally,
    columns: Vec<Diversity>,
    present: Vec<bool>,
    #[borsh(skip)]
    buffer: Vec<Records>,
    #[borsh(skip)]
    buffered: usize,
}

impl Sensitive {
    /// Follows at most `cap` classes. Beyond that, it follows a sample of them.
    pub(super) fn new(columns: usize, cap: usize, by_patient: bool) -> Sensitive {
        Sensitive {
            classes: Tally::new(cap),
            columns: vec![Diversity::new(by_patient); columns],
            present: vec![false; columns],
            buffer: Vec::new(),
            buffered: 0,
        }
    }

    /// The sampling level: a class is followed with probability `2^-level`.
    pub(super) fn level(&self) -> u32 {
        self.classes.level()
    }

    pub(super) fn absorb(&mut self, mut records: Records) {
        self.present.iter_mut().zip(&records.present).for_each(|(all, part)| *all |= part);
        for run in records.classes.chunk_by(|a, b| a == b) {
            self.classes.add(run[0], run.len() as u64);
        }
        self.buffered += records.shrink();
        self.buffer.push(records);
        if self.buffered > BUFFER {
            self.flush();
        }
    }

    /// Groups the buffered values by class. It must be called before serialising or joining.
    pub(super) fn flush(&mut self) {
        let (level, width) = (self.level(), self.columns.len());
        for (c, diversity) in self.columns.iter_mut().enumerate() {
            diversity.sample(level);
            for records in &self.buffer {
                let values = records.values.chunks_exact(width).map(|values| values[c]);
                let cells = records.classes.iter().zip(&records.patients).zip(values);
                for ((&class, &patient), value) in cells {
                    if value != UNKNOWN && under(class, level) {
                        diversity.add(class, patient, value);
                    }
                }
            }
        }
        self.buffer.clear();
        self.buffered = 0;
    }

    /// Adds the flushed values of another part of the table.
    pub(super) fn join(&mut self, part: Sensitive) {
        self.classes.absorb(part.classes);
        self.present.iter_mut().zip(part.present).for_each(|(all, part)| *all |= part);
        for (all, part) in self.columns.iter_mut().zip(part.columns) {
            all.join(part);
            all.sample(self.classes.level());
        }
    }

    /// The lowest diversity of a followed class, for each column. It is `None` for a column without
    /// values, from which nothing can be learnt.
    pub(super) fn lowest(mut self) -> Vec<Option<u64>> {
        if self.classes.iter().any(|(_, records)| records == 1) {
            return self.present.iter().map(|present| present.then_some(1)).collect();
        }
        self.flush();
        let lowest = |(diversity, present): (&Diversity, &bool)| {
            diversity.min(self.classes.iter().map(|(class, _)| class)).filter(|_| *present)
        };
        self.columns.iter().zip(&self.present).map(lowest).collect()
    }
}

/// Maps the fingerprint of each spelling to the fingerprint of its meaning. A column has few
/// spellings, which repeat.
#[derive(Debug, Default)]
pub(super) struct Meanings(Vec<(u64, u32)>);

impl Meanings {
    /// The fingerprint of a value's meaning.
    #[inline]
    pub(super) fn of(&mut self, value: &str) -> u32 {
        const SEEN: usize = 1024;
        let Some(last) = value.as_bytes().last() else { return UNKNOWN };
        let spelling = push(SEED, value);
        // Measurements have many spellings, and mean what they say.
        if last.is_ascii_digit() && value.bytes().all(|b| b.is_ascii_digit() || b == b'.') {
            return shortened(spelling);
        }
        if self.0.is_empty() {
            self.0 = vec![(push(SEED, ""), UNKNOWN); SEEN];
        }
        let place = &mut self.0[spelling as usize % SEEN];
        if place.0 != spelling {
            *place = match &*meaning(value) {
                "" => (spelling, UNKNOWN),
                meaning => (spelling, shortened(push(SEED, meaning))),
            };
        }
        place.1
    }
}

#[inline]
fn shortened(fingerprint: u64) -> u32 {
    (fingerprint >> 32) as u32
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use proptest::prelude::*;

    use super::*;
    use medveil_anonymity::fingerprint::spread;

    #[test]
    fn spellings_of_one_number_have_one_meaning() {
        let mut meanings = Meanings::default();
        assert_eq!(meanings.of("5.4"), meanings.of("５.４ "));
        assert_eq!(meanings.of("5"), meanings.of("5."));
        assert_eq!([meanings.of("."), meanings.of("N/A")], [UNKNOWN; 2]);
    }

    proptest! {
        #[test]
        fn buffering_does_not_change_the_lowest_diversity(
            rows in prop::collection::vec((0_u64..6, 0_u32..6, any::<bool>()), 1..60),
            cap in 2_usize..8,
        ) {
            let mut sensitive = Sensitive::new(1, cap, false);
            let mut classes = BTreeMap::<u64, BTreeSet<u32>>::new();
            for &(class, value, flush) in &rows {
                let mut records = Records::new(1, sensitive.level());
                records.push(spread(class), None, &[value]);
                sensitive.absorb(records);
                if flush {
                    sensitive.flush();
                }
                let known = (value != UNKNOWN).then_some(value);
                classes.entry(spread(class)).or_default().extend(known);
            }
            let present = classes.values().any(|values| !values.is_empty());
            classes.retain(|class, _| under(*class, sensitive.level()));
            let lowest = classes.values().map(|values| values.len().max(1) as u64).min();
            prop_assert_eq!(sensitive.lowest(), [lowest.filter(|_| present)]);
        }
    }
}
