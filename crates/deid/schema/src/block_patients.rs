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
        let mut previous = None;
        let pairs = codes.iter().zip(self.codes.iter());
        let pairs = pairs.map(|(value, patient)| (*value as usize, *patient as usize));
        pairs.filter(move |pair| previous.replace(*pair) != Some(*pair))
    }
}
