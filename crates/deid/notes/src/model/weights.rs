//! Feature and transition weights, and their file format.
//!
//! A file begins with `MVN1` or `MVN2`, by the version of its features and rules.
//!
//! Then come the weights of the pairs of labels (13 by 13, little endian), and the
//! number of features. Each feature is the distance of its hash from the one before (LEB128), a bit
//! for each label that has a weight, and those weights, a byte each.

use std::sync::OnceLock;

use super::features::FEATURES;
use super::{Attributes, LABELS, Scores, may_follow};

/// The learnt weights of a model.
#[derive(Clone)]
pub struct Model {
    version: u8,
    /// The least number where a label may not follow another.
    pairs: [Scores; LABELS],
    /// An open table of hashes, each beside its row; 0 is an empty place.
    rows: Vec<(u32, [i8; 16])>,
    /// A bit for some hashes: most features have no weight, and this small table says so.
    present: Vec<u64>,
}

/// Bits of [`Model::present`].
const PRESENT: usize = 1 << 20;

/// The place of a hash in [`Model::present`]: the word, and the bit in it.
#[inline]
fn place(feature: u32) -> (usize, u32) {
    let at = (feature >> 12) as usize % PRESENT;
    (at / 64, (at % 64) as u32)
}

impl std::fmt::Debug for Model {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Model").field("places", &self.rows.len()).finish_non_exhaustive()
    }
}

impl Model {
    /// The weights of the repository.
    pub fn built_in() -> &'static Model {
        static WEIGHTS: OnceLock<Model> = OnceLock::new();
        WEIGHTS.get_or_init(|| {
            Model::read(include_bytes!("weights-2.bin"))
                .expect("a test reads the weights of the repository")
        })
    }

    /// Text model 1, which repeats the releases of Medveil 0.2.
    pub fn first() -> &'static Model {
        static WEIGHTS: OnceLock<Model> = OnceLock::new();
        WEIGHTS.get_or_init(|| {
            Model::read(include_bytes!("weights-1.bin"))
                .expect("a test reads the weights of the repository")
        })
    }

    /// The version of the features, word lists and rules that go with these weights.
    pub fn version(&self) -> u8 {
        self.version
    }

    /// Of pairs of labels and of features; the hashes rise.
    fn new(version: u8, pairs: [[i16; LABELS]; LABELS], features: &[(u32, [i8; 16])]) -> Model {
        let pairs = std::array::from_fn(|before| {
            std::array::from_fn(|label| match label < LABELS && may_follow(before, label) {
                true => pairs[before][label],
                false => i16::MIN,
            })
        });
        let size = (features.len() * 2).next_power_of_two().max(16);
        let mut weights = Model {
            version,
            pairs,
            rows: vec![(0, [0; 16]); size],
            present: vec![0; PRESENT / 64],
        };
        for (key, row) in features {
            let (word, bit) = place(*key);
            weights.present[word] |= 1 << bit;
            let mut at = *key as usize & (size - 1);
            while weights.rows[at].0 != 0 {
                at = (at + 1) & (size - 1);
            }
            weights.rows[at] = (*key, *row);
        }
        weights
    }

    /// For each label, the scores of those that follow it.
    #[inline]
    pub(super) fn pairs(&self) -> &[Scores; LABELS] {
        &self.pairs
    }

    /// The score of each label for a token.
    #[inline]
    pub(super) fn scores(&self, attributes: &Attributes, at: usize) -> Scores {
        let (features, count) = attributes.feature_array(at);
        // The first two passes have no branch that depends on the data. Such branches cannot be
        // predicted, and would keep the cache misses from overlapping.
        let (mut candidates, mut kept) = ([0; FEATURES], 0);
        for &feature in &features[..count] {
            let (word, bit) = place(feature);
            candidates[kept] = feature;
            kept += (self.present[word] >> bit & 1) as usize;
        }
        let (candidates, mask) = (&candidates[..kept], self.rows.len() - 1);
        let mut slots = [0; FEATURES];
        for (slot, &feature) in slots.iter_mut().zip(candidates) {
            let home = feature as usize & mask;
            let key = self.rows[home].0;
            *slot = (home + usize::from((key != feature) & (key != 0))) & mask;
        }
        let mut scores: Scores = [0; 16];
        for (&feature, &first) in candidates.iter().zip(&slots) {
            let mut slot = first;
            while self.rows[slot].0 != feature && self.rows[slot].0 != 0 {
                slot = (slot + 1) & mask;
            }
            // An empty place has no weights. The sum of so few bytes cannot overflow, and an
            // overflow check would prevent vector instructions.
            for (score, weight) in scores.iter_mut().zip(&self.rows[slot].1) {
                *score = score.wrapping_add(i16::from(*weight));
            }
        }
        scores
    }

    /// Reads a file that [`train`](super::train::train) gave; `None` where it is none of this
    /// version, or damaged.
    pub fn read(bytes: &[u8]) -> Option<Model> {
        let mut rest = bytes.strip_prefix(b"MVN")?;
        let [version @ (b'1' | b'2')] = *take(&mut rest)? else { return None };
        let mut pairs = [[0; LABELS]; LABELS];
        for weight in pairs.iter_mut().flatten() {
            *weight = i16::from_le_bytes(*take(&mut rest)?);
        }
        let count = u32::from_le_bytes(*take(&mut rest)?) as usize;
        let mut features = Vec::with_capacity(count.min(rest.len()));
        let mut key = 0_u32;
        for _ in 0..count {
            let (mut distance, mut shift) = (0, 0);
            loop {
                let [byte] = *take(&mut rest)?;
                distance |= u32::from(byte & 0x7f).checked_shl(shift)?;
                shift += 7;
                if byte < 0x80 {
                    break;
                }
            }
            key = key.checked_add(distance)?;
            let present = u16::from_le_bytes(*take(&mut rest)?);
            let mut row = [0; 16];
            for (label, weight) in row.iter_mut().enumerate() {
                if present >> label & 1 == 1 {
                    let [byte] = *take(&mut rest)?;
                    *weight = byte.cast_signed();
                }
            }
            features.push((key, row));
        }
        rest.is_empty().then(|| Model::new(version - b'0', pairs, &features))
    }

    /// The file of these weights.
    pub(super) fn write(pairs: &[[i16; LABELS]; LABELS], features: &[(u32, [i8; 16])]) -> Vec<u8> {
        let mut out = MAGIC.to_vec();
        pairs.iter().flatten().for_each(|weight| out.extend(weight.to_le_bytes()));
        out.extend((features.len() as u32).to_le_bytes());
        let mut before = 0;
        for (key, row) in features {
            let mut distance = key - before;
            before = *key;
            while distance >= 0x80 {
                out.push(distance as u8 | 0x80);
                distance >>= 7;
            }
            out.push(distance as u8);
            let present = row
                .iter()
                .enumerate()
                .fold(0_u16, |bits, (at, weight)| bits | u16::from(*weight != 0) << at);
            out.extend(present.to_le_bytes());
            out.extend(
                row.iter().filter(|weight| **weight != 0).map(|weight| weight.cast_unsigned()),
            );
        }
        out
    }
}

const MAGIC: &[u8] = b"MVN2";

fn take<'a, const N: usize>(rest: &mut &'a [u8]) -> Option<&'a [u8; N]> {
    let (first, behind) = rest.split_first_chunk()?;
    *rest = behind;
    Some(first)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn weights_are_read_as_they_were_written() {
        let mut pairs = [[0; LABELS]; LABELS];
        pairs[2][1] = -300;
        let mut row = [0; 16];
        (row[0], row[12]) = (-128, 127);
        let features = [(5, row), (700_000, [1; 16]), (u32::MAX, row)];
        let file = Model::write(&pairs, &features);
        let read = Model::read(&file).unwrap();
        assert_eq!(read.pairs[2][..5], [0, -300, 0, 0, i16::MIN]);
        assert_eq!(read.rows.iter().filter(|(key, _)| *key != 0).count(), 3);
        assert!(Model::read(&file[..file.len() - 1]).is_none());
        assert!(Model::read(&[b"MVN3", &file[4..]].concat()).is_none());
    }

    #[test]
    fn the_weights_of_the_repository_are_whole_and_small() {
        let file = include_bytes!("weights-2.bin");
        assert!(Model::read(file).is_some());
        assert!(file.len() < 1_000_000, "{} bytes", file.len());
    }
}
