//! Finds the bytes that separate the fields of a CSV text.
//!
//! Fields are short, so a search that restarts after every separator spends most of its time on
//! restarting. This module compares 64 bytes at once and reads the separators from the bits of a
//! word. For fields of about ten bytes, that takes half the time of `memchr3`.

use fearless_simd::prelude::*;
use fearless_simd::{Level, Simd, dispatch, u8x64};

use crate::csv::blocks::QUOTE;

/// The places of delimiters, line feeds and quotes, in order.
pub(super) struct Marks<'a> {
    delimiter: u8,
    rest: &'a [u8],
    /// The offset of the first byte that `marks` describes.
    base: usize,
    /// One bit for each of 64 bytes, the lowest bit for the first byte.
    marks: u64,
    /// The number of bytes that were compared.
    seen: usize,
}

const CHUNK: usize = 64;

/// The number of places that are written without a branch.
const BATCH: usize = 4;

impl<'a> Marks<'a> {
    pub(super) fn new(bytes: &'a [u8], delimiter: u8) -> Self {
        Marks { delimiter, rest: bytes, base: 0, marks: 0, seen: 0 }
    }

    fn look(&mut self) {
        self.base = self.seen;
        self.marks = first_marks(self.rest, self.delimiter);
        let (looked_at, rest) = self.rest.split_at(self.rest.len().min(CHUNK));
        self.seen += looked_at.len();
        self.rest = rest;
    }
}

impl Iterator for Marks<'_> {
    type Item = usize;

    #[inline]
    fn next(&mut self) -> Option<usize> {
        while self.marks == 0 {
            if self.rest.is_empty() {
                return None;
            }
            self.look();
        }
        let at = self.base + self.marks.trailing_zeros() as usize;
        self.marks &= self.marks - 1;
        Some(at)
    }
}

/// Writes the places of all delimiters and line feeds to the front of `places`, and returns their
/// number. It may return `None` if that leaves fewer than [`SLACK`] places.
pub(super) fn separators(bytes: &[u8], delimiter: u8, places: &mut [u32]) -> Option<usize> {
    let level = if medveil_lanes::usable() { Level::new() } else { Level::baseline() };
    dispatch!(level, simd => separators_by(simd, bytes, delimiter, places))
}

/// The number of places after the last separator that [`separators`] may overwrite.
pub(super) const SLACK: usize = CHUNK;

#[inline(always)]
fn separators_by<S: Simd>(
    simd: S,
    bytes: &[u8],
    delimiter: u8,
    places: &mut [u32],
) -> Option<usize> {
    let (chunks, rest) = bytes.as_chunks::<CHUNK>();
    let mut count = 0;
    for (index, chunk) in chunks.iter().enumerate() {
        let chunk = u8x64::from_slice(simd, chunk);
        let mut marks = (chunk.simd_eq(delimiter) | chunk.simd_eq(b'\n')).to_bitmask();
        let room = places.get_mut(count..)?.first_chunk_mut::<SLACK>()?;
        count += marks.count_ones() as usize;

        // Writing places beyond the last mark costs less than a branch for each mark.
        let base = (index * CHUNK) as u32;
        for batch in room.as_chunks_mut::<BATCH>().0 {
            for place in batch {
                *place = base.wrapping_add(marks.trailing_zeros());
                marks &= marks.wrapping_sub(1);
            }
            if marks == 0 {
                break;
            }
        }
    }
    for (at, byte) in (bytes.len() - rest.len()..).zip(rest) {
        if *byte == delimiter || *byte == b'\n' {
            *places.get_mut(count)? = at as u32;
            count += 1;
        }
    }
    Some(count)
}

/// The marks among the first 64 bytes, or among all bytes if there are fewer.
#[inline]
fn first_marks(bytes: &[u8], delimiter: u8) -> u64 {
    if let Some(chunk) = bytes.first_chunk() {
        return marks(chunk, delimiter);
    }
    let mut chunk = [0; CHUNK];
    chunk[..bytes.len()].copy_from_slice(bytes);
    marks(&chunk, delimiter) & !(u64::MAX << bytes.len())
}

/// Sets one bit for each of the 64 bytes that is a delimiter, a line feed or a quote.
#[inline]
fn marks(chunk: &[u8; CHUNK], delimiter: u8) -> u64 {
    // Only instructions that every such processor has. To check for more takes longer than it
    // saves.
    dispatch!(Level::baseline(), simd => compare(simd, chunk, delimiter))
}

#[inline(always)]
fn compare<S: Simd>(simd: S, chunk: &[u8; CHUNK], delimiter: u8) -> u64 {
    let bytes = u8x64::from_slice(simd, chunk);
    (bytes.simd_eq(delimiter) | bytes.simd_eq(b'\n') | bytes.simd_eq(QUOTE)).to_bitmask()
}

/// Passes the ends of the first `fields` fields of a row to `note`, and returns the offset after
/// the last of them. Returns `None` if the row has no further field, or one of these has a quote.
pub(super) fn front_ends(
    bytes: &[u8],
    mut from: usize,
    delimiter: u8,
    mut fields: usize,
    mut note: impl FnMut(usize),
) -> Option<usize> {
    loop {
        let rest = bytes.get(from..)?;
        let mut marks = first_marks(rest, delimiter);
        while marks != 0 {
            let at = marks.trailing_zeros() as usize;
            if rest[at] != delimiter {
                return None;
            }
            note(from + at);
            fields -= 1;
            if fields == 0 {
                return Some(from + at + 1);
            }
            marks &= marks - 1;
        }
        from += CHUNK;
    }
}

/// The end of a field without quotes: a delimiter, a line feed or the end of `bytes`.
///
/// It is for callers that read only the first fields of a row. Most fields are short, so comparing
/// eight bytes at once is faster than starting a search.
#[inline]
pub fn field_end(bytes: &[u8], from: usize, delimiter: u8) -> usize {
    const EACH: u64 = 0x0101_0101_0101_0101;
    // The lowest set bit belongs to the first zero byte. Higher bits may be wrong.
    let zeros = |word: u64| word.wrapping_sub(EACH) & !word & (EACH << 7);
    let (eights, rest) = bytes[from..].as_chunks();
    for (i, eight) in eights.iter().enumerate() {
        let word = u64::from_le_bytes(*eight);
        let is = |byte: u8| zeros(word ^ (EACH * u64::from(byte)));
        let ends = is(delimiter) | is(b'\n');
        if ends != 0 {
            return from + 8 * i + ends.trailing_zeros() as usize / 8;
        }
    }
    let ends = |byte: &u8| *byte == delimiter || *byte == b'\n';
    bytes.len() - rest.len() + rest.iter().position(ends).unwrap_or(rest.len())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn separators_are_those_that_one_finds_by_looking(
            bytes in prop::collection::vec(prop::sample::select(b",,\n\0a".to_vec()), 0..300),
        ) {
            let naive: Vec<u32> =
                (0..).zip(&bytes).filter(|(_, b)| b",\n".contains(b)).map(|(at, _)| at).collect();
            let mut places = vec![0; naive.len() + SLACK];
            prop_assert_eq!(separators(&bytes, b',', &mut places), Some(naive.len()));
            prop_assert_eq!(&places[..naive.len()], naive);
        }

        #[test]
        fn marks_are_those_that_one_finds_by_looking(
            bytes in prop::collection::vec(prop_oneof![3 => any::<u8>(), 1 =>
                prop::sample::select(b",\n\"\0".to_vec())], 0..300),
            delimiter in prop::sample::select(b",;\t|\0".to_vec()),
        ) {
            let naive: Vec<usize> =
                (0..bytes.len()).filter(|at| [delimiter, b'\n',
                    b'"'].contains(&bytes[*at])).collect();
            prop_assert_eq!(Marks::new(&bytes, delimiter).collect::<Vec<_>>(), naive);
        }

        #[test]
        fn the_front_of_a_row_ends_where_one_finds_it_by_looking(
            bytes in prop::collection::vec(prop_oneof![6 => any::<u8>(), 1 =>
                prop::sample::select(b",,,\n\"\0".to_vec())], 0..200),
            delimiter in prop::sample::select(b",\0".to_vec()),
            from in 0..80_usize,
            fields in 1..6_usize,
        ) {
            let from = from.min(bytes.len());
            let marks = (from..bytes.len()).filter(|at|
                [delimiter, b'\n', b'"'].contains(&bytes[*at]));
            let naive: Vec<usize> = marks.take(fields).take_while(|at|
                bytes[*at] == delimiter).collect();
            let mut found = Vec::new();
            let behind = front_ends(&bytes, from, delimiter, fields, |at| found.push(at));
            prop_assert_eq!(&found, &naive);
            prop_assert_eq!(behind, naive.get(fields - 1).map(|last| last + 1));
        }

        #[test]
        fn a_field_ends_where_one_finds_it_by_looking(
            bytes in prop::collection::vec(prop_oneof![6 => any::<u8>(), 1 =>
                prop::sample::select(b",\n+\x0b\xac".to_vec())], 0..40),
            from in 0..40_usize,
        ) {
            let from = from.min(bytes.len());
            let naive = (from..bytes.len()).find(|at| b",\n".contains(&bytes[*at]));
            prop_assert_eq!(field_end(&bytes, from, b','), naive.unwrap_or(bytes.len()));
        }
    }
}
