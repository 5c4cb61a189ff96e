//! Feature and transition weights, and their file format.
//!
//! A file begins with `MVN2`. Then come the weights of the pairs of labels (13 by 13, little
//! endian), and the number of features. Each feature is the distance of its hash from the one
//! before (LEB128), a bit for each label that has a weight, and those weights, a byte each.

use std::collections::HashMap;
use std::hint::{black_box, select_unpredictable};
use std::sync::OnceLock;

use foldhash::fast::FixedState;

use super::features::{Features, LANES};
use super::{LABELS, Scores, may_follow};

/// The learnt weights of a model.
#[derive(Clone)]
pub struct Model {
    /// The least number where a label may not follow another.
    pairs: [Scores; LABELS],
    /// The same, by the second label.
    preceding: [Scores; LABELS],
    /// For each 32 [prefixes](prefix): a bit for those in use, and the row of the first. Most
    /// features have no weight, and this small table says so.
    index: Vec<(u32, u32)>,
    /// A row of zeros for unused prefixes, then the first feature with each other prefix, in order.
    /// Without gaps, more of them stay in the cache.
    rows: Vec<Row>,
    /// The few further features.
    others: HashMap<u32, Row, FixedState>,
}

/// The weights of a feature, then whether others have its prefix, then the low half of its hash.
type Row = [i8; 16];

const PREFIX_BITS: u32 = 20;

/// The tokens that are scored together.
pub(super) const BATCH: usize = 4;

/// The place of the high bits of a hash in [`Model::index`]: the entry, and the bit in it.
#[inline(always)]
fn prefix(feature: u32) -> (usize, u32) {
    let prefix = feature >> (32 - PREFIX_BITS);
    (prefix as usize / 32, prefix % 32)
}

/// The last two bytes of a feature's row.
#[inline(always)]
fn suffix(feature: u32) -> [i8; 2] {
    [feature as i8, (feature >> 8) as i8]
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
            Model::read(include_bytes!("weights.bin"))
                .expect("a test reads the weights of the repository")
        })
    }

    /// Of pairs of labels, with room for so many features.
    fn new(pairs: [[i16; LABELS]; LABELS], features: usize) -> Model {
        let pairs: [Scores; LABELS] = std::array::from_fn(|before| {
            std::array::from_fn(|label| match label < LABELS && may_follow(before, label) {
                true => pairs[before][label],
                false => i16::MIN,
            })
        });
        let preceding = std::array::from_fn(|label| {
            std::array::from_fn(|before| pairs.get(before).map_or(i16::MIN, |it| it[label]))
        });
        let mut rows = Vec::with_capacity(1 + features);
        rows.push([0; 16]);
        Model {
            pairs,
            preceding,
            index: vec![(0, 0); (1 << PREFIX_BITS) / 32],
            rows,
            others: HashMap::default(),
        }
    }

    /// Adds the weights of a feature. The hashes must rise.
    fn push(&mut self, feature: u32, mut row: Row) {
        let (entry, bit) = prefix(feature);
        let (bits, first) = &mut self.index[entry];
        if let Some(last) = self.rows.last_mut().filter(|_| *bits >> bit & 1 == 1) {
            last[LABELS] = 1;
            self.others.entry(feature).or_insert(row);
            return;
        }
        if *bits == 0 {
            *first = self.rows.len() as u32;
        }
        *bits |= 1 << bit;
        row[LABELS] = 0;
        row[LABELS + 1..].copy_from_slice(&suffix(feature));
        self.rows.push(row);
    }

    /// For each label, the scores of those that follow it.
    #[inline]
    pub(super) fn pairs(&self) -> &[Scores; LABELS] {
        &self.pairs
    }

    /// The scores of the labels that precede one.
    #[inline]
    pub(super) fn preceding(&self, label: usize) -> &Scores {
        &self.preceding[label]
    }

    /// The score of each label for up to [`BATCH`] tokens. The padding is arbitrary.
    #[inline(always)]
    pub(super) fn score(&self, tokens: &[Features], scores: &mut [Scores]) {
        // Most of the time goes to cache misses. They overlap only in short loops where no branch
        // and no address of a store depends on what is loaded.
        let index = &self.index[..(1 << PREFIX_BITS) / 32];
        let mut places = [[0; LANES]; BATCH];
        for (token, places) in tokens.iter().zip(&mut places) {
            for (&feature, place) in token.hashes().iter().zip(places) {
                let (entry, bit) = prefix(feature);
                let (bits, first) = index[entry];
                let own = first.wrapping_add((bits & !(u32::MAX << bit)).count_ones());
                *place = select_unpredictable(bits >> bit & 1 == 1, own, 0);
            }
        }
        let mut rows = [[[0; 16]; LANES]; BATCH];
        let used = &places.as_flattened()[..tokens.len() * LANES];
        for (row, place) in rows.as_flattened_mut().iter_mut().zip(used) {
            *row = self.rows[*place as usize];
        }

        let mut others = [0_u64; BATCH];
        for (((token, rows), scores), others) in
            tokens.iter().zip(&rows).zip(&mut *scores).zip(&mut others)
        {
            *scores = [0; 16];
            for (&feature, row) in token.hashes().iter().zip(rows).rev() {
                let is_own = row[LABELS + 1..] == suffix(feature);
                // With the sums in registers, the compiler would split the vectors.
                add(black_box(&mut *scores), select_unpredictable(is_own, row, &[0; 16]));
                *others = *others << 1 | u64::from(!is_own & (row[LABELS] != 0));
            }
        }
        for ((token, scores), mut others) in tokens.iter().zip(scores).zip(others) {
            while others != 0 {
                let feature = token.hashes()[others.trailing_zeros() as usize];
                add(scores, self.others.get(&feature).unwrap_or(&[0; 16]));
                others &= others - 1;
            }
        }
    }

    /// Reads a file that [`train`](super::train::train) gave; `None` if it is another file, or
    /// damaged.
    pub fn read(bytes: &[u8]) -> Option<Model> {
        let mut rest = bytes.strip_prefix(MAGIC)?;
        let mut pairs = [[0; LABELS]; LABELS];
        for weight in pairs.iter_mut().flatten() {
            *weight = i16::from_le_bytes(*take(&mut rest)?);
        }
        let count = u32::from_le_bytes(*take(&mut rest)?) as usize;
        let mut model = Model::new(pairs, count.min(rest.len()));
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
            let mut present = u16::from_le_bytes(*take(&mut rest)?);
            let mut row = [0; 16];
            while present != 0 {
                let [byte] = *take(&mut rest)?;
                row[present.trailing_zeros() as usize] = byte.cast_signed();
                present &= present - 1;
            }
            model.push(key, row);
        }
        rest.is_empty().then_some(model)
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

/// The sum of so few bytes cannot overflow, and a check would prevent vector instructions.
#[inline(always)]
fn add(scores: &mut Scores, row: &Row) {
    for (score, weight) in scores.iter_mut().zip(row) {
        *score = score.wrapping_add(i16::from(*weight));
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

    fn scores(model: &Model, hashes: &[u32]) -> Scores {
        let mut token = Features { all: [0; LANES], count: hashes.len() };
        token.all[..hashes.len()].copy_from_slice(hashes);
        let mut scores = [[0; 16]; 2];
        model.score(&[Features::NONE, token], &mut scores);
        scores[1]
    }

    #[test]
    fn weights_are_read_as_they_were_written() {
        let mut pairs = [[0; LABELS]; LABELS];
        pairs[2][1] = -300;
        let mut row = [0; 16];
        (row[0], row[12]) = (-128, 127);
        let features = [(5, row), (6, [2; 16]), (700_000, [1; 16]), (u32::MAX, row)];
        let file = Model::write(&pairs, &features);
        let read = Model::read(&file).unwrap();
        assert_eq!(read.pairs[2][..5], [0, -300, 0, 0, i16::MIN]);
        for (feature, row) in features {
            assert_eq!(scores(&read, &[feature])[..LABELS], row.map(i16::from)[..LABELS]);
        }
        assert_eq!(scores(&read, &[7, 9_000, 700_001]), [0; 16]);
        assert_eq!(scores(&read, &[6, 7, 700_000, 9_000, 6])[..LABELS], [5; LABELS]);
        assert!(Model::read(&file[..file.len() - 1]).is_none());
        assert!(Model::read(&[b"MVN3", &file[4..]].concat()).is_none());
    }

    #[test]
    fn the_weights_of_the_repository_are_whole_and_small() {
        let file = include_bytes!("weights.bin");
        assert!(Model::read(file).is_some());
        assert!(file.len() < 1_000_000, "{} bytes", file.len());
    }
}
