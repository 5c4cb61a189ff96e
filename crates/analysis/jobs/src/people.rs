//! The patients who contribute to a figure, as disclosure rules see them.
//!
//! Enough patients are not always enough:
//!
//! - Two figures may have the same patients and differ by one record, or by one amount that a
//!   `range` has cut. So there is a second [`Sketch`], of each patient's *share*: the
//!   number of their records, or their amounts.
//! - A recipient may know the part of most patients, and subtract it. It has their records from a
//!   release, or their amounts are all 0, 1 or a limit of the `range`. So the patients *apart* from
//!   each of these are counted. They must be enough, or none.

use medveil_anonymity::sketch::Sketch;
use medveil_deid_core::study::Prf;
use sha2::{Digest, Sha256};
use siphasher::sip::SipHasher13;

use crate::reserved::Role;
use crate::version::Version;

/// The number of amounts that a recipient can guess: 0, 1 and the limits of a range.
const GUESSES: usize = 4;

/// The number of counts in [`People::apart`], and the place of the patients in no release.
pub(crate) const APART: usize = 1 + GUESSES;
pub(crate) const UNRELEASED: usize = 0;

/// A set of patients.
#[derive(Clone, Default)]
pub(crate) struct People {
    pub(crate) count: u64,
    pub(crate) sketch: Sketch,
    /// The name under which their shares are compared, and the sketch of these.
    pub(crate) shares: Option<(String, Sketch)>,
    /// The patients in no release to the recipient; then, for each amount that it can guess, those
    /// with another one.
    pub(crate) apart: [u64; APART],
    /// The state of the data from which they were selected.
    pub(crate) version: Version,
    /// At the combiner, which has no sketches: the sums of the hospitals' cell keys.
    pub(crate) joint_keys: Option<[u64; 2]>,
    /// Whether it is an implied cell that cuts across the cells of its own table. It is then
    /// compared with these as if they were earlier answers.
    pub(crate) cuts_own_answer: bool,
    /// Its role, if it is the implied cell of one value of a score.
    pub(crate) role: Option<Role>,
}

/// The part of some records of one patient in a figure.
#[derive(Clone, Copy, Default)]
pub(crate) struct Share {
    /// The number of the records, or the wrapping sum of digests of their amounts.
    pub(crate) sum: u64,
    /// For each amount that can be guessed, whether a record has another.
    differs: [bool; GUESSES],
}

/// The key of shares. Without it, a stored sketch shows no count and no amount.
#[derive(Clone)]
pub(crate) struct ShareKey(SipHasher13);

impl People {
    /// An empty set that will have its patients' records of a table as shares.
    pub(crate) fn of_records(table: &str) -> People {
        People::sharing(format!("\0records {table}"))
    }

    /// An empty set that will have its patients' amounts in a column as shares.
    pub(crate) fn of_amounts(column: &str) -> People {
        People::sharing(format!("\0amounts {column}"))
    }

    fn sharing(name: String) -> People {
        People { shares: Some((name, Sketch::default())), ..People::default() }
    }

    /// Adds a patient who is not in the set.
    pub(crate) fn add(&mut self, fingerprint: u64) {
        self.count += 1;
        self.sketch.add(fingerprint);
    }

    /// Adds the whole share of a patient.
    pub(crate) fn add_share(&mut self, key: &ShareKey, fingerprint: u64, share: Share) {
        if let Some((_, shares)) = &mut self.shares {
            let both = [fingerprint, share.sum].map(u64::to_le_bytes);
            shares.add_with(fingerprint, key.0.hash(both.as_flattened()) as u32);
        }
        for (apart, differs) in self.apart[UNRELEASED + 1..].iter_mut().zip(share.differs) {
            *apart += u64::from(differs);
        }
    }

    /// The cell keys: secret digests of the set, and of its patients' shares, in this version of
    /// the data.
    pub(crate) fn keys(&self) -> [u64; 2] {
        self.joint_keys.unwrap_or_else(|| {
            let shares = self.shares.as_ref().map_or(0, |(_, shares)| digest(shares));
            let Version { population, values } = self.version;
            [digest(&self.sketch).wrapping_add(population), shares.wrapping_add(values)]
        })
    }

    /// Whether all amounts are 0, or all are 1.
    pub(crate) fn is_uniform(&self) -> bool {
        self.count > 0 && self.apart[UNRELEASED + 1..][..2].contains(&0)
    }
}

impl Share {
    /// The share of one record in a count.
    pub(crate) const RECORD: Share = Share { sum: 1, differs: [false; GUESSES] };

    /// Both shares together. Their order does not matter.
    pub(crate) fn and(self, other: Share) -> Share {
        let differs = std::array::from_fn(|at| self.differs[at] | other.differs[at]);
        Share { sum: self.sum.wrapping_add(other.sum), differs }
    }
}

impl ShareKey {
    /// A secret number for a text.
    pub(crate) fn hash(&self, text: &str) -> u64 {
        self.0.hash(text.as_bytes())
    }

    pub(crate) fn new(key: &Prf) -> ShareKey {
        // Fingerprints are the tags of patients' ids, and no id begins with a zero byte.
        let tag = key.tag(&[b"\0shares"]);
        ShareKey(SipHasher13::new_with_key(tag.first_chunk().expect("32 bytes")))
    }

    /// A patient's random number with this index.
    pub(crate) fn draw(&self, fingerprint: u64, index: usize) -> u64 {
        // The length sets it apart from the digests of shares.
        self.0.hash([fingerprint, index as u64, 0].map(u64::to_le_bytes).as_flattened())
    }

    /// The share of one amount, which lies within the range if there is one.
    pub(crate) fn amount(&self, amount: f64, range: Option<[f64; 2]>) -> Share {
        let [low, high] = range.unwrap_or([0.0, 1.0]);
        // Adding 0 makes one amount of 0 and -0.
        let sum = self.0.hash(&(amount + 0.0).to_le_bytes());
        Share { sum, differs: [0.0, 1.0, low, high].map(|guess| amount != guess) }
    }
}

/// A digest of a set. It is as secret as the key of the fingerprints.
pub(crate) fn digest(sketch: &Sketch) -> u64 {
    u64::from_be_bytes(Sha256::digest(sketch.to_bytes()).as_chunks().0[0])
}

/// The fingerprint of the patient with an id.
pub(crate) fn fingerprint(key: &Prf, id: &str) -> u64 {
    u64::from_be_bytes(*key.tag(&[id.as_bytes()]).first_chunk().expect("32 bytes"))
}

#[cfg(test)]
mod tests {
    use medveil_deid_core::study::Suite;

    use super::*;

    /// A hundred patients with the amount 9, but for the first.
    fn people(key: u8, first: f64) -> People {
        let key = ShareKey::new(&Prf::new(Suite::International, &[key; 32]));
        let mut people = People::of_amounts("dose");
        for n in 0..100 {
            let amount = if n == 0 { first } else { 9.0 };
            people.add_share(&key, n, key.amount(amount, Some([9.0, 20.0])));
        }
        people
    }

    #[test]
    fn shares_differ_where_patients_differ_and_under_another_key() {
        let difference =
            |one: People, other: People| one.shares.unwrap().1.difference(&other.shares.unwrap().1);
        assert_eq!(difference(people(1, 9.0), people(1, 9.0)), 0);
        assert_eq!(difference(people(1, 9.0), people(1, 12.0)), 1);
        assert_eq!(difference(people(1, 9.0), people(2, 9.0)), 100);
    }

    #[test]
    fn one_amount_above_the_limit_of_all_others_is_apart() {
        assert_eq!([12.0, 9.0].map(|first| people(1, first).apart[3]), [1, 0]);
    }
}
