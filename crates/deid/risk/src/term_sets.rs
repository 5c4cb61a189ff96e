//! The terms of each event as a set of numbers, and the count of the patients who have each.
//!
//! Common terms are met early, so they have low numbers. Those are kept and counted as bits.

use crate::lists::Lists;

/// So many terms have a bit to themselves.
const OWN_BITS: u32 = 448;
const OWN_WORDS: usize = OWN_BITS as usize / 64;

/// More sets would push each other out of the cache.
const MOST_PRELOADED: usize = 4096;

/// A set of terms in one cache line. The rare terms share the bits of its last word.
#[derive(Clone, Copy, Default)]
#[repr(align(64))]
pub(crate) struct TermBits([u64; OWN_WORDS + 1]);

/// A set of terms that is being filled.
#[derive(Default)]
pub(crate) struct TermSet {
    bits: TermBits,
    rare: Vec<u32>,
}

/// One set for each event.
#[derive(Default)]
pub(crate) struct TermSets {
    bits: Vec<TermBits>,
    /// The sorted terms without a bit of their own.
    rare: Lists<u32>,
}

/// Counts the patients who have each term.
///
/// It adds all bits of a patient at once with carry-save adders, which takes one step on average.
pub(crate) struct TermTally<'a> {
    sets: &'a TermSets,
    patients: u32,
    /// Two sets in which each bit counts `2^level`. The second is in use while that bit of
    /// `patients` is set.
    levels: Vec<[TermBits; 2]>,
    /// By rare term: the number of its patients, and the last of them, from 1.
    counts: Vec<(u32, u32)>,
    seen_rare: Vec<u32>,
}

impl TermBits {
    #[inline]
    pub(crate) fn insert(&mut self, term: u32) {
        self.0[word_of(term)] |= 1 << (term % 64);
    }

    #[inline]
    fn unite(&mut self, other: &TermBits) {
        for (word, more) in self.0.iter_mut().zip(other.0) {
            *word |= more;
        }
    }

    /// Adds two sets to this one bit by bit, and returns the carries.
    #[inline]
    fn add_with_carry(&mut self, a: &TermBits, b: &TermBits) -> TermBits {
        let mut carries = TermBits::default();
        for (at, sum) in self.0.iter_mut().enumerate() {
            let either = a.0[at] ^ b.0[at];
            carries.0[at] = (a.0[at] & b.0[at]) | (either & *sum);
            *sum ^= either;
        }
        carries
    }

    #[inline]
    fn each_common(&self, mut each: impl FnMut(usize)) {
        for (at, word) in self.0[..OWN_WORDS].iter().enumerate() {
            set_bits(*word).for_each(|bit| each(64 * at + bit));
        }
    }
}

impl TermSet {
    #[inline]
    pub(crate) fn insert(&mut self, term: u32) {
        self.bits.insert(term);
        if term >= OWN_BITS {
            self.rare.push(term);
        }
    }

    #[inline]
    pub(crate) fn unite(&mut self, other: &TermSet) {
        self.bits.unite(&other.bits);
        self.rare.extend(&other.rare);
    }
}

impl TermSets {
    pub(crate) fn with_capacity(events: usize) -> TermSets {
        TermSets { bits: Vec::with_capacity(events), rare: Lists::default() }
    }

    pub(crate) fn events(&self) -> usize {
        self.bits.len()
    }

    /// Moves the terms of `set` to the next event.
    pub(crate) fn push(&mut self, set: &mut TermSet) {
        set.rare.sort_unstable();
        set.rare.dedup();
        self.rare.push(&mut set.rare);
        self.bits.push(std::mem::take(&mut set.bits));
    }

    #[inline]
    pub(crate) fn has(&self, event: usize, term: u32) -> bool {
        self.bits[event].0[word_of(term)] >> (term % 64) & 1 == 1
            && (term < OWN_BITS || self.rare.get(event).binary_search(&term).is_ok())
    }

    /// Brings the sets of these events into the cache, like [`preload`](crate::event::preload).
    #[inline]
    pub(crate) fn preload(&self, events: impl Iterator<Item = u32>) {
        let first = events.take(MOST_PRELOADED);
        std::hint::black_box(first.fold(0, |all, event| all ^ self.bits[event as usize].0[0]));
    }

    /// If it is false, the event has none of these terms.
    #[inline]
    pub(crate) fn may_have_any(&self, event: usize, terms: &TermBits) -> bool {
        let words = terms.0.iter().zip(&self.bits[event].0);
        words.fold(0, |common, (a, b)| common | (a & b)) != 0
    }
}

impl<'a> TermTally<'a> {
    pub(crate) fn new(sets: &'a TermSets, terms: usize) -> Self {
        let counts = vec![(0, 0); terms];
        TermTally { sets, patients: 0, levels: Vec::new(), counts, seen_rare: Vec::new() }
    }

    /// Adds a patient who has the terms of these events.
    #[inline]
    pub(crate) fn add(&mut self, events: impl Iterator<Item = usize>) {
        let full_levels = self.patients.trailing_ones() as usize;
        self.patients += 1;
        let mut bits = TermBits::default();
        for event in events {
            let own = &self.sets.bits[event];
            bits.unite(own);
            if own.0[OWN_WORDS] != 0 {
                self.add_rare(event);
            }
        }

        if full_levels == self.levels.len() {
            self.levels.push([TermBits::default(); 2]);
        }
        for [sum, waiting] in &mut self.levels[..full_levels] {
            bits = sum.add_with_carry(&std::mem::take(waiting), &bits);
        }
        self.levels[full_levels][1] = bits;
    }

    /// Each term that several patients have, with their number. Counting then begins again.
    pub(crate) fn take_shared(&mut self) -> Vec<(u32, f64)> {
        // Bits of the lowest level count only one, so it takes both to make a term shared.
        let mut shared = TermBits::default();
        if let Some(([first, second], higher)) = self.levels.split_first() {
            shared = TermBits::default().add_with_carry(first, second);
            higher.iter().flatten().for_each(|bits| shared.unite(bits));
        }
        let mut all = Vec::with_capacity(OWN_BITS as usize / 4);
        shared.each_common(|term| {
            let bit = |bits: &TermBits| (bits.0[term / 64] >> (term % 64) & 1) as u32;
            let levels = self.levels.iter().rev();
            let count = levels.fold(0, |count, [a, b]| 2 * count + bit(a) + bit(b));
            all.push((term as u32, count.into()));
        });
        for term in self.seen_rare.drain(..) {
            let (count, _) = std::mem::take(&mut self.counts[term as usize]);
            all.extend((count > 1).then(|| (term, count.into())));
        }
        self.levels.clear();
        self.patients = 0;
        all
    }

    fn add_rare(&mut self, event: usize) {
        for &term in self.sets.rare.get(event) {
            let (count, last) = &mut self.counts[term as usize];
            if *count == 0 {
                self.seen_rare.push(term);
            }
            *count += u32::from(std::mem::replace(last, self.patients) != self.patients);
        }
    }
}

/// The places of the set bits of a word, from the lowest.
#[inline]
pub(crate) fn set_bits(mut word: u64) -> impl Iterator<Item = usize> {
    (0..word.count_ones()).map(move |_| {
        let lowest = word.trailing_zeros() as usize;
        word &= word.wrapping_sub(1);
        lowest
    })
}

#[inline]
fn word_of(term: u32) -> usize {
    (term as usize / 64).min(OWN_WORDS)
}

#[cfg(test)]
mod tests {
    use medveil_anonymity::fingerprint::{both, spread};

    use super::*;

    #[test]
    fn common_and_rare_terms_count_each_patient_once() {
        const TERMS: u32 = OWN_BITS + 100;
        let has = |event: usize, term: u32| spread(both(event as u64, term.into())) % 8 < 2;
        let (mut sets, mut set) = (TermSets::default(), TermSet::default());
        for event in 0..80 {
            (0..TERMS).filter(|term| has(event, *term)).for_each(|term| set.insert(term));
            sets.push(&mut set);
            assert!((0..TERMS).all(|term| sets.has(event, term) == has(event, term)));
        }

        let mut tally = TermTally::new(&sets, TERMS as usize);
        for patients in 0..40 {
            let events = (0..patients).map(|patient| 2 * patient..2 * patient + 2);
            events.clone().for_each(|own| tally.add(own));
            let expected = (0..TERMS).filter_map(|term| {
                let count =
                    events.clone().filter(|own| own.clone().any(|it| has(it, term))).count();
                (count > 1).then_some((term, count as f64))
            });
            let mut counted = tally.take_shared();
            counted.sort_by_key(|(term, _)| *term);
            assert_eq!(counted, Vec::from_iter(expected), "{patients} patients");
        }
    }
}
