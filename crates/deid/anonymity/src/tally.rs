//! Counts distinct keys in bounded memory. The counts are exact below a cap, and an unbiased sample
//! of keys above it.
//!
//! This is distinct sampling (Gibbons, *Distinct sampling for highly-accurate answers to distinct
//! values queries and event reports*, VLDB 2001). A key is kept while its fingerprint is below a
//! threshold. The threshold halves whenever more than `cap` keys are kept. A kept key has been
//! counted from its first occurrence, so its count is exact. Each distinct key is kept with the
//! same probability `2^-level`, whatever its count.
//!
//! **The outcome depends on the keys alone**, not on their order or on how the input was cut into
//! parts.

use std::collections::HashMap;
use std::hash::{BuildHasherDefault, Hasher};

use borsh::{BorshDeserialize, BorshSerialize};

/// A map whose keys are fingerprints.
pub type FingerprintMap<V> = HashMap<u64, V, BuildHasherDefault<Scatter>>;

/// Counts of keys, by their fingerprints.
#[derive(Clone, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct Tally {
    counts: FingerprintMap<u64>,
    cap: usize,
    level: u32,
}

impl Tally {
    /// Keeps at most `cap` keys (at least one).
    pub fn new(cap: usize) -> Self {
        Tally { counts: FingerprintMap::default(), cap: cap.max(1), level: 0 }
    }

    /// Takes known counts of keys that were kept with probability `2^-level`.
    pub fn of(counts: impl Iterator<Item = (u64, u64)>, level: u32) -> Self {
        let counts: FingerprintMap<u64> = counts.collect();
        Tally { cap: counts.len().max(1), counts, level }
    }

    /// The same keys with counts of zero.
    pub fn cleared(&self) -> Self {
        let counts = self.counts.keys().map(|key| (*key, 0)).collect();
        Tally { counts, cap: self.cap, level: self.level }
    }

    /// Whether a key is kept.
    pub fn has(&self, key: u64) -> bool {
        self.counts.contains_key(&key)
    }

    /// Adds `times` occurrences of a key if it is already there.
    pub fn add_known(&mut self, key: u64, times: u64) {
        if let Some(count) = self.counts.get_mut(&key) {
            *count += times;
        }
    }

    /// Adds `times` occurrences of a key.
    pub fn add(&mut self, key: u64, times: u64) {
        if !under(key, self.level) {
            return;
        }
        *self.counts.entry(key).or_insert(0) += times;
        while self.counts.len() > self.cap {
            self.level += 1;
            let level = self.level;
            self.counts.retain(|key, _| under(*key, level));
        }
    }

    /// Adds the counts of another part of the table, which were made with the same cap.
    pub fn absorb(&mut self, part: Tally) {
        self.level = self.level.max(part.level);
        self.counts.retain(|key, _| under(*key, self.level));
        self.counts.reserve(part.counts.len());
        part.iter().for_each(|(key, times)| self.add(key, times));
    }

    /// The sampling level: a key is kept with probability `2^-level`. At level 0, the counts are
    /// complete.
    pub fn level(&self) -> u32 {
        self.level
    }

    /// The kept keys with their counts, in no order.
    pub fn iter(&self) -> impl Iterator<Item = (u64, u64)> {
        self.counts.iter().map(|(key, times)| (*key, *times))
    }

    /// The count of a key. It is 0 if the key did not occur or is not kept.
    pub fn get(&self, key: u64) -> u64 {
        self.counts.get(&key).copied().unwrap_or(0)
    }

    /// The counts of the keys that a tally of this level would keep.
    pub fn at_level(mut self, level: u32) -> Self {
        self.level = self.level.max(level);
        self.counts.retain(|key, _| under(*key, self.level));
        self
    }

    /// The sum of all counts. It is an estimate if keys were sampled.
    pub fn total(&self) -> u64 {
        self.counts.values().fold(0, |sum: u64, times| sum.saturating_add(*times)) << self.level
    }

    /// The counts of the kept keys, in ascending order.
    pub fn sizes(&self) -> Vec<u64> {
        let mut sizes: Vec<u64> = self.counts.values().copied().collect();
        sizes.sort_unstable();
        sizes
    }
}

/// Whether a fingerprint is among the `2^-level` smallest.
#[inline]
pub fn under(key: u64, level: u32) -> bool {
    key.leading_zeros() >= level
}

/// Uses a fingerprint as its own hash. The multiplication moves entropy into the top bits, which
/// are zero in sampled keys.
#[derive(Clone, Copy, Debug, Default)]
pub struct Scatter(u64);

impl Hasher for Scatter {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.write_u64(u64::from(*byte));
        }
    }

    fn write_u64(&mut self, key: u64) {
        self.0 = (self.0 ^ key).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::fingerprint::spread;

    proptest! {
        #[test]
        fn a_tally_depends_on_the_keys_alone(
            keys in prop::collection::vec(0_u64..200, 0..600),
            cap in 1_usize..300,
            cut in 0_usize..600,
        ) {
            let mut forward = Tally::new(cap);
            keys.iter().for_each(|key| forward.add(spread(*key), 1));
            let mut merged = Tally::new(cap);
            let cut = cut.min(keys.len());
            for half in [&keys[cut..], &keys[..cut]] {
                let mut part: FingerprintMap<u64> = FingerprintMap::default();
                half.iter().for_each(|key| *part.entry(spread(*key)).or_insert(0) += 1);
                part.into_iter().for_each(|(key, times)| merged.add(key, times));
            }
            prop_assert_eq!(forward.level(), merged.level());
            prop_assert_eq!(forward.sizes(), merged.sizes());
        }

        #[test]
        fn a_tally_below_its_cap_is_complete(keys in prop::collection::vec(0_u64..50, 0..300)) {
            let mut tally = Tally::new(50);
            let mut naive = std::collections::BTreeMap::<u64, u64>::new();
            for key in &keys {
                tally.add(spread(*key), 1);
                *naive.entry(*key).or_default() += 1;
            }
            let mut sizes: Vec<u64> = naive.into_values().collect();
            sizes.sort_unstable();
            prop_assert_eq!(tally.level(), 0);
            prop_assert_eq!(tally.sizes(), sizes);
        }
    }
}
