//! An additive encoding of counts whose keys are not known in advance.
//!
//! This is an invertible Bloom lookup table (Goodrich and Mitzenmacher, Allerton 2011,
//! <https://arxiv.org/abs/1101.2245>). A key is added to four cells, times its count. A cell with
//! one key only gives that key away, which is then taken from its other cells. So the sum of all
//! parties' lists gives the keys with their total counts, and not who had which.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};

use crate::key::digest;

/// The cells of one key.
const PLACES: usize = 4;
/// The bytes of a key in one number. They leave 35 bits for counts.
const BYTES: usize = 5;

/// The shape of a list. All parties must use the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Bag {
    /// The number of different keys that can nearly always be read.
    pub keys: u32,
    /// The bytes of the longest key.
    pub longest: u8,
    /// Another salt gives other cells, if a sum could not be read.
    pub salt: u32,
}

impl Bag {
    /// The numbers of a list. The first is the number of keys that were put in.
    pub fn length(self) -> usize {
        1 + PLACES * self.part() * self.width()
    }

    /// The list for these keys and counts. `None` if a key is too long.
    pub fn fill(self, counts: &BTreeMap<Vec<u8>, u64>) -> Option<Vec<i128>> {
        let mut numbers = vec![0; self.length()];
        numbers[0] = counts.len() as i128;
        for (key, count) in counts {
            let (cells, parts) = self.spread(key)?;
            self.add(&mut numbers, cells, &parts, i128::from(*count));
        }
        Some(numbers)
    }

    /// The keys and counts of a sum of lists. `None` if it has too many to be read.
    pub fn empty(self, numbers: &[i128]) -> Option<BTreeMap<Vec<u8>, u64>> {
        let mut numbers = (numbers.len() == self.length()).then(|| numbers.to_vec())?;
        let mut counts = BTreeMap::new();
        let mut open: Vec<usize> = (0..PLACES * self.part()).collect();
        while let Some(cell) = open.pop() {
            let found = &numbers[1 + cell * self.width()..][..self.width()];
            let Some((key, count)) = self.single(found) else { continue };
            let (cells, parts) = self.spread(&key)?;
            let count_of = |(part, number): (&i128, &i128)| part * i128::from(count) == *number;
            if !cells.contains(&cell) || !parts.iter().zip(found).all(count_of) {
                continue;
            }
            self.add(&mut numbers, cells, &parts, -i128::from(count));
            open.extend(cells);
            // No honest sum has a key twice, or more keys than cells.
            if counts.insert(key, count).is_some() || counts.len() > PLACES * self.part() {
                return None;
            }
        }
        numbers[1..].iter().all(|number| *number == 0).then_some(counts)
    }

    /// The key and count that a cell would have, if it had one key only.
    fn single(self, cell: &[i128]) -> Option<(Vec<u8>, u64)> {
        let count = u64::try_from(cell[0]).ok().filter(|count| (1..1 << 41).contains(count))?;
        let part = |number: &i128| (number / cell[0]).to_le_bytes().into_iter().take(BYTES);
        let bytes: Vec<u8> = cell[2..].iter().flat_map(part).collect();
        let (length, key) = bytes.split_first().filter(|(length, _)| **length <= self.longest)?;
        Some((key[..usize::from(*length)].to_vec(), count))
    }

    /// The cells of a key, and its numbers: 1, a check, and its length and bytes.
    fn spread(self, key: &[u8]) -> Option<([usize; PLACES], Vec<i128>)> {
        let length = u8::try_from(key.len()).ok().filter(|length| *length <= self.longest)?;
        let hash = digest("bag", &[&self.salt.to_be_bytes(), key]);
        let number = |bytes: &[u8]| bytes.iter().rev().fold(0, |all, b| all << 8 | i128::from(*b));
        let cell = |at: usize| {
            at * self.part() + number(&hash[BYTES + 4 * at..][..4]) as usize % self.part()
        };
        let mut parts = vec![1, number(&hash[..BYTES])];
        parts.extend([&[length][..], key].concat().chunks(BYTES).map(number));
        parts.resize(self.width(), 0);
        Some((std::array::from_fn(cell), parts))
    }

    fn add(self, numbers: &mut [i128], cells: [usize; PLACES], parts: &[i128], count: i128) {
        for cell in cells {
            let numbers = numbers[1 + cell * self.width()..].iter_mut();
            numbers.zip(parts).for_each(|(number, part)| *number += part * count);
        }
    }

    /// The cells among which a key has one. Four places need 1.3 cells a key; this gives 1.5.
    fn part(self) -> usize {
        self.keys as usize * 3 / 8 + 16
    }

    fn width(self) -> usize {
        2 + (usize::from(self.longest) + 1).div_ceil(BYTES)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counts(keys: std::ops::Range<u64>) -> BTreeMap<Vec<u8>, u64> {
        keys.map(|key| (format!("组{key}").into_bytes(), key % 7 + 1)).collect()
    }

    #[test]
    fn a_sum_gives_the_keys_of_all_with_their_counts() {
        let bag = Bag { keys: 3000, longest: 12, salt: 0 };
        let (one, mut all) = (counts(0..2000), counts(1000..2999));
        all.insert(Vec::new(), 1 << 30);
        let lists = [&one, &all].map(|counts| bag.fill(counts).unwrap());
        let sum: Vec<i128> = lists[0].iter().zip(&lists[1]).map(|(a, b)| a + b).collect();
        one.into_iter().for_each(|(key, count)| *all.entry(key).or_default() += count);
        assert_eq!(bag.empty(&sum), Some(all));
    }

    #[test]
    fn too_many_keys_a_long_key_and_nonsense_give_nothing() {
        let bag = Bag { keys: 10, longest: 8, salt: 0 };
        assert_eq!(bag.empty(&bag.fill(&counts(0..500)).unwrap()), None);
        assert_eq!(bag.fill(&counts(1_000_000..1_000_001)), None);
        assert_eq!(bag.empty(&vec![3; bag.length()]), None);
        assert_eq!(bag.empty(&[]), None);
    }
}
