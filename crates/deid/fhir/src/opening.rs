//! Merkle leaves of records that begin with the same bytes.
//!
//! The labels of a changed resource follow its `resourceType`. So released records of one type
//! mostly begin with the same 300 to 500 bytes. The state of the HMAC after these bytes is kept,
//! which saves its compressions for the next such record. The leaves are the same as without this.

use medveil_deid_core::merkle::{Hash, LEAF};
use medveil_deid_core::study::{Keyed, Prf, tags};

/// The openings that were met under one key.
pub(super) struct Openings {
    key: Prf,
    remembered: Vec<Option<Opening>>,
}

struct Opening {
    bytes: Vec<u8>,
    /// The state of the leaf's HMAC after the opening.
    after: Prf,
}

/// The number of remembered openings; a power of two.
const SLOTS: usize = 64;

/// The block size of SHA-256 and SM3, in bytes.
const BLOCK: usize = 64;

/// The longest opening that is kept. Longer ones are cut here.
const LONGEST: usize = 16 * BLOCK;

impl Openings {
    /// Creates an empty memory for leaves under `key`.
    pub(super) fn new(key: &Prf) -> Self {
        Openings { key: key.clone(), remembered: Vec::new() }
    }

    /// The leaves of the records. Each record comes with the approximate length of the opening that
    /// it shares with others.
    pub(super) fn leaves(&mut self, records: &[(&[u8], usize)]) -> Vec<Hash> {
        if self.remembered.is_empty() {
            self.remembered.resize_with(SLOTS, || None);
        }
        // An opening that a record needs stays until all records are hashed. Another opening for
        // the same slot is not remembered this time.
        let mut needed = [false; SLOTS];
        let cuts: Vec<Option<(usize, usize)>> = records
            .iter()
            .map(|(record, length)| {
                // Only whole blocks can be reused. The first one begins with the prefix of leaves.
                let whole = ((*length).min(record.len()).min(LONGEST) + 1) / BLOCK * BLOCK;
                if whole < 2 * BLOCK {
                    return None;
                }
                let opening = &record[..whole - 1];
                let place = place(opening);
                let remembered = &mut self.remembered[place];
                if remembered.as_ref().is_none_or(|remembered| remembered.bytes != opening) {
                    if needed[place] {
                        return None;
                    }
                    let after = self.key.after(&[&[LEAF], opening].concat());
                    *remembered = Some(Opening { bytes: opening.to_vec(), after });
                }
                needed[place] = true;
                Some((place, opening.len()))
            })
            .collect();
        let messages = records.iter().zip(cuts).map(|((record, _), cut)| {
            match cut.and_then(|(place, at)| Some((self.remembered[place].as_ref()?, at))) {
                Some((remembered, at)) => {
                    Keyed { prf: &remembered.after, lead: &[], body: &record[at..] }
                }
                None => Keyed { prf: &self.key, lead: &[LEAF], body: record },
            }
        });
        tags(&messages.collect::<Vec<_>>())
    }
}

/// The slot of an opening. The hash takes the parts in which types and sets of labels differ: the
/// word behind `{"resourceType":"`, the last word, and the length.
fn place(opening: &[u8]) -> usize {
    let word = |at: usize| u64::from_le_bytes(opening[at..at + 8].try_into().expect("eight bytes"));
    let mixed = word(17).rotate_left(31) ^ word(opening.len() - 8) ^ opening.len() as u64;
    (mixed.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32) as usize % SLOTS
}

#[cfg(test)]
mod tests {
    use medveil_deid_core::merkle::leaf;
    use medveil_deid_core::study::Suite;

    use super::*;

    #[test]
    fn leaves_are_those_of_whole_records() {
        let record = |kind: usize, length: usize| -> Vec<u8> {
            (0..length)
                .map(|i| if i < 300 { (i * (kind % 7 + 1)) as u8 } else { (i * kind) as u8 })
                .collect()
        };
        let records: Vec<_> = (0..400).map(|n| (record(n, n * 3), n * 5 % 700)).collect();
        let records: Vec<_> =
            records.iter().map(|(record, opening)| (record.as_slice(), *opening)).collect();
        for suite in [Suite::International, Suite::National] {
            let key = Prf::new(suite, &[9; 32]);
            let mut openings = Openings::new(&key);
            for some in records.chunks(37) {
                let leaves: Vec<_> = some.iter().map(|(record, _)| leaf(&key, record)).collect();
                assert_eq!(openings.leaves(some), leaves);
            }
        }
    }
}
