//! The patient of each row of a block, looked up once for each distinct key.

use std::borrow::Cow;
use std::sync::Arc;

use crate::sample::hash;

pub(crate) struct BlockPatients<'a> {
    /// The patient for each code; empty if unknown.
    pub(crate) ids: Vec<Arc<str>>,
    /// The hash of each of the `ids` that is known.
    pub(crate) hashes: Vec<Option<u64>>,
    /// The code of each row.
    pub(crate) codes: Cow<'a, [u32]>,
}

impl<'a> BlockPatients<'a> {
    pub(crate) fn new(ids: Vec<Arc<str>>, codes: Cow<'a, [u32]>) -> Self {
        let hashes = ids.iter().map(|id| (!id.is_empty()).then(|| hash(id))).collect();
        BlockPatients { ids, hashes, codes }
    }

    pub(crate) fn in_row(&self, row: usize) -> &Arc<str> {
        &self.ids[self.codes[row] as usize]
    }

    /// Each of a column's codes with that of its patient, once for neighbouring rows with both.
    pub(crate) fn pairs(&self, codes: &[u32]) -> impl Iterator<Item = (usize, usize)> {
        let rows = self.changes(&[codes]).into_iter();
        rows.map(|row| (codes[row] as usize, self.codes[row] as usize))
    }

    /// The rows that differ from the row before in their patient or in one of these columns.
    pub(crate) fn changes(&self, columns: &[&[u32]]) -> Vec<usize> {
        // Runs end at random, so the rows are compared without branches.
        let mut marks = vec![0_u8; self.codes.len().next_multiple_of(8)];
        let Some((first, later)) = marks.split_first_mut() else { return Vec::new() };
        *first = 1;
        for codes in columns.iter().copied().chain([&*self.codes]) {
            for ((mark, before), code) in later.iter_mut().zip(codes).zip(&codes[1..]) {
                *mark |= u8::from(before != code);
            }
        }

        let mut rows = Vec::with_capacity(self.codes.len());
        for (group, marks) in marks.as_chunks::<8>().0.chunks(8).enumerate() {
            // The product gathers the lowest bits of eight bytes in the highest byte.
            let gather =
                |eight| u64::from_le_bytes(eight).wrapping_mul(0x0102_0408_1020_4080) >> 56;
            let mut bits = marks.iter().rfold(0, |bits, eight| bits << 8 | gather(*eight));
            while bits != 0 {
                rows.push(64 * group + bits.trailing_zeros() as usize);
                bits &= bits - 1;
            }
        }
        rows
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_changes_with_its_patient_or_its_cell() {
        for rows in [0_u32, 1, 8, 64, 203] {
            let codes = |run: u32| Vec::from_iter((0..rows).map(|row| row / run % 2));
            let patients = BlockPatients::new(vec!["a".into(), "b".into()], codes(7).into());
            let expected = (0..rows as usize).filter(|row| row % 7 == 0 || row % 5 == 0);
            assert_eq!(patients.changes(&[&codes(5)]), Vec::from_iter(expected));
        }
    }
}
