//! A small picture of a set of people. It shows whether two sets differ by a few persons only, and
//! names nobody.
//!
//! Each person has a keyed fingerprint, which is added (by exclusive or) to one of the buckets. So
//! two sets that differ by n persons differ in at most n buckets. Sets that differ by more persons
//! rarely differ in so few.
//!
//! Two figures may have the same patients and still differ by one record, or by one amount that a
//! `range` has cut. So a set has further sketches, of each patient's *share*: the number of their
//! records, or their amounts in a column. These differ in the buckets of the patients whose shares
//! differ.

use medveil_deid::study::Prf;
use siphasher::sip::SipHasher13;

/// The number of buckets. Up to 16 persons rarely meet in one.
pub(crate) const BUCKETS: usize = 256;

/// A picture of a set.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Sketch(pub(crate) Box<[u64; BUCKETS]>);

impl Default for Sketch {
    fn default() -> Sketch {
        Sketch(Box::new([0; BUCKETS]))
    }
}

impl Sketch {
    /// Adds a person who is not in the set.
    pub(crate) fn add(&mut self, fingerprint: u64) {
        self.0[fingerprint as usize % BUCKETS] ^= fingerprint;
    }

    /// Adds the share of a person who is not in the set.
    pub(crate) fn add_share(&mut self, key: &ShareKey, fingerprint: u64, share: u64) {
        self.0[fingerprint as usize % BUCKETS] ^= key.digest(fingerprint, share);
    }

    /// The lowest number of persons by which two sets can differ. It is 0 only for equal sets.
    pub(crate) fn difference(&self, other: &Sketch) -> usize {
        self.0.iter().zip(other.0.iter()).filter(|(a, b)| a != b).count()
    }

    /// Whether two small sets have a person in common.
    pub(crate) fn meets(&self, other: &Sketch) -> bool {
        self.0.iter().zip(other.0.iter()).any(|(a, b)| a == b && *a != 0)
    }

    /// The picture as text.
    pub(crate) fn to_hex(&self) -> String {
        hex::encode(self.0.iter().flat_map(|bucket| bucket.to_be_bytes()).collect::<Vec<u8>>())
    }

    /// Reads [`to_hex`](Sketch::to_hex).
    pub(crate) fn of_hex(text: &str) -> Option<Sketch> {
        let bytes = hex::decode(text).ok().filter(|bytes| bytes.len() == BUCKETS * 8)?;
        let mut sketch = Sketch::default();
        for (bucket, bytes) in sketch.0.iter_mut().zip(bytes.as_chunks().0) {
            *bucket = u64::from_be_bytes(*bytes);
        }
        Some(sketch)
    }
}

/// The key of shares. Without it, a stored sketch shows no count and no amount.
pub(crate) struct ShareKey(SipHasher13);

impl ShareKey {
    pub(crate) fn new(key: &Prf) -> ShareKey {
        // Fingerprints are the tags of patients' ids, and no id begins with a zero byte.
        let tag = key.tag(&[b"\0shares"]);
        ShareKey(SipHasher13::new_with_key(tag.first_chunk().expect("32 bytes")))
    }

    /// A number for an amount. The wrapping sum of these is a patient's share, in any order.
    pub(crate) fn amount(&self, amount: f64) -> u64 {
        // Adding 0 makes one amount of 0 and -0.
        self.0.hash(&(amount + 0.0).to_le_bytes())
    }

    fn digest(&self, fingerprint: u64, share: u64) -> u64 {
        self.0.hash([fingerprint, share].map(u64::to_le_bytes).as_flattened())
    }
}

/// The name of the shares that count records. Those of amounts have the name of their column.
pub(crate) const RECORDS: &str = "";

/// A set of patients: their number, its picture, and those of their shares by name.
#[derive(Clone, Default)]
pub(crate) struct People {
    pub(crate) count: u64,
    pub(crate) sketch: Sketch,
    pub(crate) shares: Vec<(String, Sketch)>,
}

impl People {
    /// Adds a patient who is not in the set.
    pub(crate) fn add(&mut self, fingerprint: u64) {
        self.count += 1;
        self.sketch.add(fingerprint);
    }

    /// All sketches, each with the name under which it is compared. `of` is that of the set itself.
    pub(crate) fn sketches(&self, of: &str) -> impl Iterator<Item = (String, &Sketch)> {
        let shares = self.shares.iter().map(|(name, sketch)| (format!("\0shares {name}"), sketch));
        std::iter::once((of.to_owned(), &self.sketch)).chain(shares)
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
            prop_assert!(Sketch::of_hex(&one.to_hex()) == Some(one));
        }
    }

    #[test]
    fn shares_differ_where_patients_differ_and_under_another_key() {
        let shares = |key: u8, first: u64| {
            let key =
                ShareKey::new(&Prf::new(medveil_deid::study::Suite::International, &[key; 32]));
            let mut sketch = Sketch::default();
            (0..100).for_each(|n| sketch.add_share(&key, n, if n == 0 { first } else { 2 }));
            sketch
        };
        assert_eq!(shares(1, 2).difference(&shares(1, 2)), 0);
        assert_eq!(shares(1, 2).difference(&shares(1, 4)), 1);
        assert_eq!(shares(1, 2).difference(&shares(2, 2)), 100);
    }

    #[test]
    fn sets_that_differ_by_many_differ_in_many_buckets() {
        assert!(of(0..5000).difference(&of(0..5200)) > 100);
    }
}
