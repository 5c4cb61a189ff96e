//! A uniform sample of distinct values, in bounded memory.
//!
//! It holds the values whose hash is below a threshold, and halves the threshold when it is full
//! (distinct sampling). So it does not depend on the order of rows, and two columns sample the same
//! values, which lets us compare them.

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use borsh::{BorshDeserialize, BorshSerialize};
use foldhash::fast::FixedState;

pub type Map<K, V> = HashMap<K, V, FixedState>;

#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub struct Sample<T> {
    pub entries: Map<u64, T>,
    level: u32,
    capacity: usize,
}

impl<T> Sample<T> {
    pub fn new(capacity: usize) -> Self {
        Sample { entries: Map::default(), level: 0, capacity }
    }

    /// Whether a value with this hash would be in the sample.
    #[inline]
    pub fn admits(&self, hash: u64) -> bool {
        hash.leading_zeros() >= self.level
    }

    /// Whether the column may have the value with this hash.
    pub fn may_have(&self, hash: u64) -> bool {
        !self.admits(hash) || self.entries.contains_key(&hash)
    }

    #[inline]
    pub fn add(&mut self, hash: u64, new: impl FnOnce() -> T, update: impl FnOnce(&mut T)) {
        if self.admits(hash) {
            update(self.entries.entry(hash).or_insert_with(new));
            while self.entries.len() > self.capacity {
                self.raise(self.level + 1);
            }
        }
    }

    /// Makes room for so many first values, which saves growing step by step.
    pub fn expect(&mut self, values: usize) {
        if self.entries.is_empty() {
            self.entries.reserve(values.min(self.capacity));
        }
    }

    /// Adds the sample of later rows. `combine` joins the entries of a value that both have.
    pub fn absorb(&mut self, later: Sample<T>, combine: impl Fn(&mut T, T)) {
        for (hash, entry) in later.entries {
            match self.entries.entry(hash) {
                Entry::Occupied(own) => combine(own.into_mut(), entry),
                Entry::Vacant(own) => _ = own.insert(entry),
            }
        }
        self.raise(self.level.max(later.level));
        while self.entries.len() > self.capacity {
            self.raise(self.level + 1);
        }
    }

    /// The sample that a smaller capacity would have given.
    pub fn thinned(&self, capacity: usize) -> Sample<T>
    where
        T: Clone,
    {
        let admitted = |level| self.entries.iter().filter(move |(h, _)| h.leading_zeros() >= level);
        let level = (self.level..64).find(|level| admitted(*level).count() <= capacity);
        let level = level.unwrap_or(64);
        let entries = admitted(level).map(|(hash, entry)| (*hash, entry.clone())).collect();
        Sample { entries, level, capacity }
    }

    /// The number of values that each entry stands for.
    pub fn scale(&self) -> u64 {
        1 << self.level.min(40)
    }

    pub fn distinct(&self) -> u64 {
        self.entries.len() as u64 * self.scale()
    }

    /// The number of its values that `other` has, and the number that could be compared.
    pub fn found_in<U>(&self, other: &Sample<U>) -> (usize, usize) {
        let comparable = || self.entries.keys().filter(|hash| other.admits(**hash));
        (comparable().filter(|hash| other.entries.contains_key(hash)).count(), comparable().count())
    }

    /// Drops the values that would leave the sample before this one does.
    pub(crate) fn narrow_to(&mut self, hash: u64) {
        if hash.leading_zeros() > self.level {
            self.raise(hash.leading_zeros());
            self.entries.shrink_to_fit();
        }
    }

    fn raise(&mut self, level: u32) {
        self.level = level;
        self.entries.retain(|hash, _| hash.leading_zeros() >= level);
    }
}

impl Sample<()> {
    pub fn merge<U>(&mut self, other: &Sample<U>) {
        if other.level > self.level {
            self.raise(other.level);
        }
        other.entries.keys().for_each(|hash| self.add(*hash, || (), |()| ()));
    }
}

/// A hash that is the same on every machine and in every version, since samples decide releases.
#[inline]
pub fn hash(text: &str) -> u64 {
    let (words, rest) = text.as_bytes().as_chunks::<8>();
    let state = words.iter().fold(SEED, |state, word| mix(state, u64::from_le_bytes(*word)));
    mix(mix(state, big_endian(rest)), text.len() as u64)
}

/// Up to eight bytes as a number. The reads overlap, because the end of a loop over them could not
/// be predicted.
#[inline]
fn big_endian(bytes: &[u8]) -> u64 {
    let length = bytes.len();
    if let Some((first, last)) = bytes.first_chunk().zip(bytes.last_chunk()) {
        let word = |four: &[u8; 4]| u64::from(u32::from_be_bytes(*four));
        return word(first) << (8 * (length - 4)) | word(last);
    }
    let byte = |at: usize| u64::from(bytes[at]) << (8 * (length - 1 - at));
    if length == 0 { 0 } else { byte(0) | byte(length / 2) | byte(length - 1) }
}

#[inline]
pub fn mix(state: u64, word: u64) -> u64 {
    let product = u128::from(state ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    product as u64 ^ (product >> 64) as u64
}

/// Whether equal values of one column come with equal values of another, in this percentage of
/// the rows that have both.
pub fn determines(from: &[Option<u64>], to: &[Option<u64>], percent: usize) -> bool {
    let (mut first, mut rows, mut agree) = (Map::default(), 0, 0);
    for (from, to) in from.iter().zip(to).filter_map(|(from, to)| from.zip(*to)) {
        rows += 1;
        agree += usize::from(*first.entry(from).or_insert(to) == to);
    }
    rows > 0 && agree * 100 >= rows * percent
}

/// The shard of a hash. Shards are consecutive ranges of hashes.
pub(crate) fn shard(hash: u64, shards: usize) -> usize {
    ((u128::from(hash) * shards as u128) >> 64) as usize
}

pub const SEED: u64 = 0x243f_6a88_85a3_08d3;

pub const VALUES: usize = 1024;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_rests_are_read_byte_by_byte() {
        for length in 0..=8 {
            let bytes = &[0x81, 2, 0xf3, 4, 0x55, 6, 0x77, 8][..length];
            let expected = bytes.iter().fold(0, |word, byte| word << 8 | u64::from(*byte));
            assert_eq!(big_endian(bytes), expected);
        }
    }

    #[test]
    fn sample_ignores_row_order_and_estimates_distinct_values() {
        let sample = |numbers: &mut dyn Iterator<Item = u32>| {
            let mut sample = Sample::new(512);
            numbers.for_each(|number| sample.add(hash(&number.to_string()), || (), |()| ()));
            sample
        };
        let (up, down) = (sample(&mut (0..20_000)), sample(&mut (0..20_000).rev()));
        assert_eq!(up.entries, down.entries);
        let mut merged = sample(&mut (0..300));
        merged.absorb(sample(&mut (200..20_000)), |(), ()| ());
        assert_eq!(up.entries, merged.entries);
        assert!(up.entries.len() <= 512 && up.distinct().abs_diff(20_000) < 4_000);
    }
}
