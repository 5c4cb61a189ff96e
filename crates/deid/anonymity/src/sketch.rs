//! A sketch of a patient set. It detects sets that differ by a few patients, without identifying
//! any.
//!
//! Each person has a keyed fingerprint, which is added (by exclusive or) to one of the buckets. So
//! two sets that differ by n persons differ in at most n buckets. Sets that differ by more persons
//! rarely differ in so few.

use std::fmt;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use crate::fingerprint::both;

/// The number of buckets. Up to 16 persons rarely meet in one.
pub const BUCKETS: usize = 256;

/// A picture of a set.
#[derive(Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(into = "Vec<u64>", try_from = "Vec<u64>")]
pub struct Sketch(pub Box<[u64; BUCKETS]>);

impl Default for Sketch {
    fn default() -> Sketch {
        Sketch(Box::new([0; BUCKETS]))
    }
}

impl Sketch {
    /// Adds a person who is not in the set.
    pub fn add(&mut self, fingerprint: u64) {
        self.0[fingerprint as usize % BUCKETS] ^= fingerprint;
    }

    /// Adds a person with a digest of something about them. The upper half of the bucket still
    /// stands for the person, so that [`meets`](Sketch::meets) works whatever the digest is.
    pub fn add_with(&mut self, fingerprint: u64, digest: u32) {
        self.0[fingerprint as usize % BUCKETS] ^= fingerprint >> 32 << 32 | u64::from(digest);
    }

    /// Adds one of a person's records, of which they may have several equal ones. Such a sketch
    /// has a [`difference`](Sketch::difference), but none of the other figures.
    pub fn add_record(&mut self, person: u64, record: u64) {
        let bucket = &mut self.0[person as usize % BUCKETS];
        *bucket = bucket.wrapping_add(both(person, record));
    }

    /// Adds the [records](Sketch::add_record) of another sketch.
    pub fn add_records(&mut self, other: &Sketch) {
        for (own, other) in self.0.iter_mut().zip(other.0.iter()) {
            *own = own.wrapping_add(*other);
        }
    }

    /// Keeps the persons who are in exactly one of two sets.
    pub fn toggle(&mut self, other: &Sketch) {
        // This is the inner loop of the history. Iterators make an unoptimised build much slower.
        let (own, other, mut bucket) = (&mut *self.0, &*other.0, 0);
        while bucket < BUCKETS {
            own[bucket] ^= other[bucket];
            bucket += 1;
        }
    }

    /// The lowest number of persons by which two sets can differ. It is 0 only for equal sets.
    pub fn difference(&self, other: &Sketch) -> usize {
        self.0.iter().zip(other.0.iter()).filter(|(a, b)| a != b).count()
    }

    /// Whether the [`difference`](Sketch::difference) is below a limit. It stops counting there.
    pub fn is_within(&self, other: &Sketch, limit: u64) -> bool {
        let differing = (0..BUCKETS).filter(|bucket| self.0[*bucket] != other.0[*bucket]);
        differing.take(limit as usize).count() < limit as usize
    }

    /// A lower bound on the persons in a set. The low byte of a bucket is its index if it has an
    /// odd number of them.
    pub fn persons(&self) -> u64 {
        let used = self.0.iter().enumerate().filter(|(_, bucket)| **bucket != 0);
        used.map(|(index, bucket)| 1 + u64::from(*bucket as usize % BUCKETS != index)).sum()
    }

    /// An estimate of the persons who were added with digests, allowing for shared buckets.
    pub fn persons_with_digests(&self) -> u64 {
        self.0.iter().filter(|bucket| **bucket != 0).count() as u64 * 5 / 4
    }

    /// Whether two small sets have a person in common.
    pub fn meets(&self, other: &Sketch) -> bool {
        self.0.iter().zip(other.0.iter()).any(|(a, b)| a >> 32 == b >> 32 && *a != 0 && *b != 0)
    }

    pub fn to_bytes(&self) -> Vec<u8> {
        self.0.map(u64::to_be_bytes).as_flattened().to_vec()
    }

    /// Reads [`to_bytes`](Sketch::to_bytes).
    pub fn from_bytes(bytes: &[u8]) -> Option<Sketch> {
        let (buckets, []) = bytes.as_chunks() else { return None };
        Vec::from_iter(buckets.iter().copied().map(u64::from_be_bytes)).try_into().ok()
    }
}

impl From<Sketch> for Vec<u64> {
    fn from(sketch: Sketch) -> Vec<u64> {
        sketch.0.to_vec()
    }
}

impl TryFrom<Vec<u64>> for Sketch {
    type Error = &'static str;

    fn try_from(buckets: Vec<u64>) -> Result<Sketch, Self::Error> {
        buckets.try_into().map(Sketch).map_err(|_| "a sketch has another number of buckets")
    }
}

/// Shows no buckets, since one may be the fingerprint of a patient.
impl fmt::Debug for Sketch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Sketch(..)")
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn of(people: impl Iterator<Item = u64>) -> Sketch {
        let mut sketch = Sketch::default();
        people
            .for_each(|n| sketch.add((n + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(29)));
        sketch
    }

    proptest! {
        #[test]
        fn sets_that_differ_by_few_never_seem_to_differ_by_more(
            common in 0_u64..3000, more in 0_u64..40,
        ) {
            let (one, other) = (of(0..common), of(0..common + more));
            prop_assert!(one.difference(&other) as u64 <= more);
            prop_assert_eq!(one.difference(&other) == 0, more == 0);
            prop_assert!(Sketch::from_bytes(&one.to_bytes()) == Some(one));
        }
    }

    #[test]
    fn sets_that_differ_by_many_differ_in_many_buckets() {
        assert!(of(0..5000).difference(&of(0..5200)) > 100);
    }
}
