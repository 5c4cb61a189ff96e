//! Puts records together from columns of codes, for every format.
//!
//! A format spells each distinct cell once, with its quotes or its length. A record is then the
//! spellings of its codes, one after the other.

use std::borrow::Cow;

use medveil_deid_core::merkle::{self, Hash};
use medveil_deid_core::study::Prf;

/// Copying so many bytes takes a few instructions, and no call or branch on the length.
const SHORT: usize = 32;

/// The bytes of each code of a column.
pub(crate) struct Spellings {
    bytes: Vec<u8>,
    /// Those of code `n` lie between the offsets `n` and `n + 1`.
    offsets: Vec<usize>,
}

/// A column that is ready to be written.
pub(crate) struct SpeltColumn<'a> {
    spellings: Spellings,
    codes: Cow<'a, [u32]>,
    /// The byte before each cell.
    delimiter: Option<u8>,
}

/// Consecutive records.
#[derive(Default)]
pub(crate) struct RecordBytes {
    pub(crate) bytes: Vec<u8>,
    /// The end of each record in `bytes`.
    pub(crate) ends: Vec<usize>,
}

impl Spellings {
    pub(crate) fn new() -> Spellings {
        Spellings { bytes: Vec::new(), offsets: vec![0] }
    }

    /// Takes texts as they are. The first of their `offsets` is 0.
    pub(crate) fn verbatim(texts: &[u8], offsets: impl Iterator<Item = usize>) -> Spellings {
        let mut bytes = Vec::with_capacity(texts.len() + SHORT);
        bytes.extend_from_slice(texts);
        Spellings { bytes, offsets: offsets.collect() }
    }

    /// Gives the next code the bytes that `spell` appends.
    #[inline]
    pub(crate) fn add(&mut self, spell: impl FnOnce(&mut Vec<u8>)) {
        spell(&mut self.bytes);
        self.offsets.push(self.bytes.len());
    }

    /// The column whose rows have these codes.
    pub(crate) fn with_codes(mut self, codes: Cow<'_, [u32]>) -> SpeltColumn<'_> {
        // Even the last spelling can then be copied at the fixed length.
        self.bytes.extend([0; SHORT]);
        SpeltColumn { spellings: self, codes, delimiter: None }
    }
}

impl SpeltColumn<'_> {
    /// Puts a byte before each cell.
    pub(crate) fn after(self, delimiter: Option<u8>) -> Self {
        SpeltColumn { delimiter, ..self }
    }

    /// The most bytes that a cell takes, with its delimiter.
    fn longest(&self) -> usize {
        let lengths = self.spellings.offsets.array_windows().map(|[start, end]| end - start);
        lengths.max().unwrap_or(0) + 1
    }
}

impl RecordBytes {
    /// The records in all rows but those that are `dropped`.
    pub(crate) fn join(columns: &[SpeltColumn<'_>], dropped: &[bool]) -> RecordBytes {
        let longest: usize = columns.iter().map(SpeltColumn::longest).sum();
        let parts = Vec::from_iter(columns.iter().map(|column| {
            let Spellings { bytes, offsets } = &column.spellings;
            (&*column.codes, offsets.as_slice(), bytes.as_slice(), column.delimiter)
        }));
        let mut bytes = Vec::new();
        let mut ends = Vec::with_capacity(dropped.len());
        let mut end = 0;
        for row in (0..dropped.len()).filter(|row| !dropped[*row]) {
            if bytes.len() < end + longest + SHORT {
                // The records so far tell the size of the others.
                let expected = (end + end / 16) / (row + 1) * dropped.len();
                bytes.resize(expected.clamp(end, 64 * end) + 2 * longest + 4096, 0);
            }
            for (codes, offsets, spellings, delimiter) in &parts {
                if let Some(delimiter) = delimiter {
                    bytes[end] = *delimiter;
                    end = end.wrapping_add(1);
                }
                let code = codes[row] as usize;
                let (start, length) =
                    (offsets[code], offsets[code + 1].wrapping_sub(offsets[code]));
                let (from, to) = (&spellings[start..], &mut bytes[end..]);
                match from.first_chunk::<SHORT>().zip(to.first_chunk_mut()) {
                    // The next cell overwrites the surplus.
                    Some((from, to)) if length <= SHORT => *to = *from,
                    _ => to[..length].copy_from_slice(&from[..length]),
                }
                end = end.wrapping_add(length);
            }
            ends.push(end);
        }
        bytes.truncate(end);
        RecordBytes { bytes, ends }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &[u8]> {
        merkle::records(&self.bytes, &self.ends)
    }

    /// The leaf of each record.
    pub(crate) fn leaves(&self, key: &Prf) -> Vec<Hash> {
        merkle::leaves(key, self.iter())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_is_the_spellings_of_its_codes_at_any_length() {
        let texts = Vec::from_iter((0..80_u8).map(|length| vec![length; length.into()]));
        let codes = |step: u32| Vec::from_iter((0..5000).map(|row| row * step % 80));
        let column = |step| {
            let mut spellings = Spellings::new();
            texts.iter().for_each(|text| spellings.add(|out| out.extend(text)));
            spellings.with_codes(codes(step).into())
        };
        let dropped = Vec::from_iter((0..5000).map(|row| row % 7 == 0));
        let records = RecordBytes::join(&[column(1), column(13).after(Some(b';'))], &dropped);
        let (first, second) = (codes(1), codes(13));
        let expected = (0..5000).filter(|row| !dropped[*row]).map(|row| {
            [&*texts[first[row] as usize], b";", &*texts[second[row] as usize]].concat()
        });
        assert!(records.iter().eq(expected));
    }
}
