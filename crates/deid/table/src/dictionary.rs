//! Dictionary encoding of a column, in order of first occurrence.
//!
//! Most values are short: numbers, codes, ids. Up to 15 bytes are packed into one number, so that a
//! value needs no allocation, and looking it up follows no pointer.

use std::collections::HashMap;

use foldhash::fast::FixedState;

/// The low and the high half of a packed value. The highest byte is its length, or [`LONG`].
type Packed = (u64, u64);

/// Marks a value that is not packed. The low half has its start, and the high half its length.
const LONG: u64 = 0xff << 56;

/// The bytes that a label takes besides its text: in the list, on the heap and in the map.
const OVERHEAD: usize = 100;

/// The values of a column in a block.
pub(super) struct Values {
    packed: Vec<Packed>,
    long: String,
}

impl Values {
    pub(super) fn of<'a>(texts: impl Iterator<Item = &'a str>) -> Values {
        let mut long = String::new();
        let pack = |text: &str| {
            pack(text.as_bytes()).unwrap_or_else(|| {
                long.push_str(text);
                ((long.len() - text.len()) as u64, LONG | text.len() as u64)
            })
        };
        Values { packed: texts.map(pack).collect(), long }
    }

    pub(super) fn len(&self) -> usize {
        self.packed.len()
    }
}

/// The distinct values so far.
#[derive(Default)]
pub(super) struct Dictionary {
    short: HashMap<Packed, u32, FixedState>,
    long: HashMap<String, u32, FixedState>,
    labels: Vec<String>,
    size: usize,
}

impl Dictionary {
    /// The code of the value in a row.
    #[inline]
    pub(super) fn code(&mut self, values: &Values, row: usize) -> u32 {
        let packed = values.packed[row];
        if packed.1 >= LONG {
            return self.long(&values.long[packed.0 as usize..][..(packed.1 - LONG) as usize]);
        }
        match self.short.get(&packed) {
            Some(code) => *code,
            None => self.add_short(packed),
        }
    }

    pub(super) fn labels(&self) -> &[String] {
        &self.labels
    }

    pub(super) fn into_labels(self) -> Vec<String> {
        self.labels
    }

    /// About how many bytes it takes.
    pub(super) fn size(&self) -> usize {
        self.size
    }

    #[inline(never)]
    fn add_short(&mut self, (low, high): Packed) -> u32 {
        let bytes = (u128::from(high) << 64 | u128::from(low)).to_le_bytes();
        let text = str::from_utf8(&bytes[..usize::from(bytes[15])]).expect("a text was packed");
        let code = self.add(text);
        self.short.insert((low, high), code);
        code
    }

    fn long(&mut self, text: &str) -> u32 {
        if let Some(code) = self.long.get(text) {
            return *code;
        }
        let code = self.add(text);
        self.long.insert(text.to_owned(), code);
        code
    }

    fn add(&mut self, text: &str) -> u32 {
        self.size += OVERHEAD + 2 * text.len();
        self.labels.push(text.to_owned());
        self.labels.len() as u32 - 1
    }
}

/// The bytes in their order, then zeros, then their number. Two reads that overlap take the place
/// of a copy of unknown length, which would cost a call.
#[inline]
fn pack(bytes: &[u8]) -> Option<Packed> {
    let length = bytes.len();
    let (low, high) = match length {
        0 => (0, 0),
        1..4 => {
            let byte = |at: usize| u64::from(bytes[at]) << (8 * at);
            (byte(0) | byte(length / 2) | byte(length - 1), 0)
        }
        4..=8 => {
            let [first, last] = [bytes.first_chunk()?, bytes.last_chunk()?];
            let [first, last] = [u32::from_le_bytes(*first), u32::from_le_bytes(*last)];
            (u64::from(first) | u64::from(last) << (8 * (length - 4)), 0)
        }
        9..16 => {
            let last = u64::from_le_bytes(*bytes.last_chunk()?);
            (u64::from_le_bytes(*bytes.first_chunk()?), last >> (8 * (16 - length)))
        }
        _ => return None,
    };
    Some((low, high | (length as u64) << 56))
}

#[cfg(test)]
mod tests {
    use medveil_deid_core::utility::Column;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn codes_are_those_of_a_plain_map_for_values_of_any_length(
            texts in prop::collection::vec("[a\\x00]{0,3}|[ab男é]{0,20}", 0..60),
        ) {
            let twice = || texts.iter().chain(&texts).map(String::as_str);
            let (values, mut dictionary) = (Values::of(twice()), Dictionary::default());
            let codes = (0..values.len()).map(|row| dictionary.code(&values, row)).collect();
            prop_assert_eq!(Column { codes, labels: dictionary.into_labels() },
                Column::of(twice()));
        }
    }
}
