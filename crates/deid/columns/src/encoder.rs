//! Gives equal cells the same code.

use std::array;
use std::hash::{BuildHasher, Hasher};

use arrow_array::StringArray;
use arrow_buffer::{Buffer, OffsetBuffer};
use foldhash::fast::RandomState;

use crate::column::EncodedColumn;

/// Encodes one column after the other, and reuses its memory.
///
/// Every cell of the input passes through here. The number of cells is known beforehand, so the
/// hash table never grows, and can be a plain list of codes.
#[derive(Default)]
pub struct ColumnEncoder {
    hasher: RandomState,
    /// A hash table with linear probing. Each slot has a code, or is [`FREE`].
    slots: Vec<u32>,
}

/// The first bytes of a cell in `N` words, filled up with zeros.
type Prefix<const N: usize> = [u128; N];

/// The distinct cells of one column, while it is encoded.
struct Dictionary<'a, C, const N: usize> {
    cells: &'a [C],
    hasher: &'a RandomState,
    slots: &'a mut [u32],
    /// By code.
    known: Vec<KnownCell<N>>,
}

struct KnownCell<const N: usize> {
    prefix: Prefix<N>,
    length: u32,
    first_row: u32,
}

impl ColumnEncoder {
    /// Encodes the cells of a column. Together they must be shorter than 2 GiB.
    pub fn encode(&mut self, cells: &[&str]) -> EncodedColumn {
        self.encode_cells(cells, &[])
    }

    /// The same for cells in UTF-8. It is faster for those that are slices of `buffer`.
    ///
    /// # Panics
    /// If a cell is not UTF-8.
    pub fn encode_in(&mut self, buffer: &[u8], cells: &[&[u8]]) -> EncodedColumn {
        self.encode_cells(cells, buffer)
    }

    /// Encodes the cells `texts[code]`. The texts may repeat, but each must be used, and the filled
    /// ones must come in the order of their first rows.
    pub fn encode_coded(&mut self, texts: &[&str], codes: &[u32]) -> EncodedColumn {
        let EncodedColumn { values, codes: new_codes } = self.encode(texts);
        let new_codes = &*new_codes;
        EncodedColumn { values, codes: codes.iter().map(|it| new_codes[*it as usize]).collect() }
    }

    fn encode_cells(&mut self, cells: &[impl AsRef<[u8]>], buffer: &[u8]) -> EncodedColumn {
        self.slots.clear();
        self.slots.resize((2 * cells.len() + 2).next_power_of_two(), FREE);
        let (hasher, slots) = (&self.hasher, &mut self.slots[..]);
        // Codes, numbers and dates fit into one word, and most other cells into two.
        if cells.iter().fold(0, |bits, cell| bits | cell.as_ref().len()) < WORD {
            Dictionary::<_, 1> { cells, hasher, slots, known: Vec::new() }.encode(buffer)
        } else {
            Dictionary::<_, 2> { cells, hasher, slots, known: Vec::new() }.encode(buffer)
        }
    }
}

impl<C: AsRef<[u8]>, const N: usize> Dictionary<'_, C, N> {
    /// The length of a [`Prefix`] in bytes.
    const PREFIX: usize = N * WORD;

    fn encode(mut self, buffer: &[u8]) -> EncodedColumn {
        self.known.reserve(self.cells.len() + 1);
        // The empty cell gets the first code.
        self.code(0, &[], [0; N]);
        let mut codes = vec![0; self.cells.len()];
        for (row, (code, cell)) in codes.iter_mut().zip(self.cells).enumerate() {
            let cell = cell.as_ref();
            *code = self.code(row as u32, cell, Self::prefix(cell, buffer));
        }
        EncodedColumn { values: self.values(), codes: codes.into() }
    }

    #[inline(always)]
    fn code(&mut self, row: u32, cell: &[u8], prefix: Prefix<N>) -> u32 {
        let (is_short, length) = (N == 1 || cell.len() <= Self::PREFIX, cell.len() as u32);
        let mut hasher = self.hasher.build_hasher();
        match is_short {
            true => prefix.iter().for_each(|word| hasher.write_u128(*word)),
            false => hasher.write(cell),
        }
        let mask = self.slots.len().wrapping_sub(1);
        let mut slot = hasher.finish() as usize & mask;
        while let Some(known) = self.known.get(self.slots[slot] as usize) {
            let difference = (0..N).fold(0, |bits, at| bits | (known.prefix[at] ^ prefix[at]));
            if difference == 0
                && known.length == length
                && (is_short || self.cells[known.first_row as usize].as_ref() == cell)
            {
                return self.slots[slot];
            }
            slot = slot.wrapping_add(1) & mask;
        }
        self.slots[slot] = self.known.len() as u32;
        self.known.push(KnownCell { prefix, length, first_row: row });
        self.slots[slot]
    }

    /// The text of each code.
    fn values(&self) -> StringArray {
        let lengths = self.known.iter().map(|known| known.length as usize);
        let offsets = OffsetBuffer::<i32>::from_lengths(lengths);
        let size = offsets[offsets.len() - 1] as usize;
        let mut text = vec![0; size + Self::PREFIX];
        for (known, start) in self.known.iter().zip(offsets.iter()) {
            let (rest, length) = (&mut text[*start as usize..], known.length as usize);
            if length <= Self::PREFIX {
                // A copy of fixed length needs no call. The next value overwrites the surplus.
                let prefix = known.prefix.map(u128::to_le_bytes);
                rest[..Self::PREFIX].copy_from_slice(prefix.as_flattened());
            } else {
                rest[..length].copy_from_slice(self.cells[known.first_row as usize].as_ref());
            }
        }
        text.truncate(size);
        StringArray::try_new(offsets, Buffer::from_vec(text), None).expect("cells are UTF-8")
    }

    /// Within `buffer`, it reads past the end of a short cell and masks the surplus. That needs no
    /// branch on the length, which the processor could not predict.
    #[inline(always)]
    fn prefix(cell: &[u8], buffer: &[u8]) -> Prefix<N> {
        let offset = cell.as_ptr().addr().wrapping_sub(buffer.as_ptr().addr());
        match buffer.get(offset..).and_then(|rest| rest.get(..Self::PREFIX)) {
            Some(window) => {
                let (words, masks) = (window.as_chunks().0, &MASKS[cell.len().min(2 * WORD)]);
                array::from_fn(|at| u128::from_le_bytes(words[at]) & masks[at])
            }
            None => array::from_fn(|at| padded(cell.get(at * WORD..).unwrap_or_default())),
        }
    }
}

/// Up to 16 bytes as a little-endian number, from reads that overlap.
#[inline(always)]
fn padded(bytes: &[u8]) -> u128 {
    let length = bytes.len();
    if let Some(whole) = bytes.first_chunk() {
        u128::from_le_bytes(*whole)
    } else if let Some((head, tail)) = bytes.first_chunk().zip(bytes.last_chunk()) {
        let [head, tail] = [head, tail].map(|word| u128::from(u64::from_le_bytes(*word)));
        head | tail << (8 * (length - 8))
    } else if let Some((head, tail)) = bytes.first_chunk().zip(bytes.last_chunk()) {
        let [head, tail] = [head, tail].map(|word| u64::from(u32::from_le_bytes(*word)));
        (head | tail << (8 * (length - 4))).into()
    } else {
        bytes.iter().rfold(0, |word, byte| word << 8 | u32::from(*byte)).into()
    }
}

const FREE: u32 = u32::MAX;

const WORD: usize = size_of::<u128>();

/// For each length, the bits of a [`Prefix`] that belong to the cell.
static MASKS: [Prefix<2>; 2 * WORD + 1] = {
    let (mut masks, mut length) = ([[0; 2]; 2 * WORD + 1], 1);
    while length <= 2 * WORD {
        masks[length] = masks[length - 1];
        masks[length][(length - 1) / 16] |= 0xff << (8 * ((length - 1) % 16));
        length += 1;
    }
    masks
};

#[cfg(test)]
mod tests {
    use super::*;
    use crate::PackedColumn;

    fn encode(cells: &[String]) -> EncodedColumn {
        ColumnEncoder::default().encode(&Vec::from_iter(cells.iter().map(String::as_str)))
    }

    #[test]
    fn codes_follow_the_first_rows() {
        let column = ColumnEncoder::default().encode(&["b", "", "a", "b", "糖尿病", "a"]);
        assert_eq!(column.codes(), [1, 0, 2, 1, 3, 2]);
        assert_eq!(column.values(), ["", "b", "a", "糖尿病"]);
        assert_eq!(column.rows_where(&mut |value| value < "b"), [2, 5]);
    }

    #[test]
    fn a_translation_sees_each_value_of_its_rows_once() {
        let column = ColumnEncoder::default().encode(&["x", "b", "", "a", "b", ""]);
        let codes = column.translate(1..6, |_, first_row| first_row as u32);
        assert_eq!(Vec::from_iter(codes), [1, 2, 3, 1, 2]);
    }

    #[test]
    fn cells_that_differ_in_any_one_byte_have_different_codes() {
        [16, 40].into_iter().for_each(assert_all_distinct);
    }

    fn assert_all_distinct(lengths: usize) {
        let mut cells = Vec::new();
        for length in 1..lengths {
            cells.push("a".repeat(length));
            cells.extend((0..length).map(|at| "a".repeat(at) + "b" + &"a".repeat(length - at - 1)));
        }
        let expected = Vec::from_iter(1..=cells.len() as u32);
        cells.extend_from_within(..);
        assert_eq!(encode(&cells).codes(), expected.repeat(2));
    }

    #[test]
    fn slices_of_a_buffer_are_encoded_like_any_cells() {
        let buffer = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaab\0\0".repeat(3);
        let ranges = (0..buffer.len()).flat_map(|end| (0..=end).map(move |start| start..end));
        let cells = Vec::from_iter(ranges.map(|range| &buffer[range]));
        let bytes = Vec::from_iter(cells.iter().map(|cell| cell.as_bytes()));
        let column = ColumnEncoder::default().encode_in(buffer.as_bytes(), &bytes);
        assert_eq!(column.map(|value| value), cells);
        assert_eq!(column.codes(), ColumnEncoder::default().encode(&cells).codes());
    }

    #[test]
    fn repeated_texts_of_coded_cells_get_one_code() {
        let column = ColumnEncoder::default().encode_coded(&["", "b", "a", "b"], &[1, 2, 0, 3]);
        assert_eq!(column.codes(), [1, 2, 0, 1]);
        assert_eq!(column.values(), ["", "b", "a"]);
    }

    #[test]
    fn a_packed_column_is_read_back_with_codes_of_any_width() {
        for rows in [0, 255, 256, 65_535, 65_536] {
            let cells: Vec<String> = (0..rows).map(|row| format!("第{row}")).collect();
            let (packed, mut bytes) = (PackedColumn::new(&encode(&cells)), Vec::new());
            packed.write(&mut bytes);
            for column in [packed, PackedColumn::read(&mut &*bytes).unwrap()] {
                assert_eq!(column.unpack().map(|value| value), cells);
            }
            assert!(PackedColumn::read(&mut &bytes[..bytes.len() - 1]).is_none());
        }
    }
}
