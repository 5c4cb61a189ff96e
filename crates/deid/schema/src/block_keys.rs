//! The keys of a block, normalised and hashed once for each distinct text.

use std::borrow::Cow;
use std::cell::OnceCell;

use crate::cells::{Cells, rows_by_code};
use crate::model::Table;
use crate::sample::hash;

/// It reads a column when that is first asked for.
pub(crate) struct BlockKeys<'a> {
    table: &'a Table,
    block: &'a dyn Cells,
    columns: Vec<OnceCell<KeyColumn<'a>>>,
}

pub(crate) struct KeyColumn<'a> {
    /// The text of each code, and the hash of its identity if it has one.
    pub(crate) texts: Vec<&'a str>,
    pub(crate) hashes: Vec<Option<u64>>,
    /// The code of each row.
    pub(crate) codes: Cow<'a, [u32]>,
    rows_by_code: Vec<u32>,
}

impl<'a> BlockKeys<'a> {
    pub(crate) fn new(table: &'a Table, block: &'a dyn Cells) -> Self {
        let columns = (0..block.columns()).map(|_| OnceCell::new()).collect();
        BlockKeys { table, block, columns }
    }

    /// `None` if the block has no such column.
    pub(crate) fn column(&self, at: usize) -> Option<&KeyColumn<'a>> {
        Some(self.columns.get(at)?.get_or_init(|| {
            let (texts, codes) = self.block.dictionary(at);
            let identities = texts.iter().map(|text| self.table.columns[at].identity(text));
            let hashes = identities.map(|it| (!it.is_empty()).then(|| hash(&it))).collect();
            KeyColumn { rows_by_code: rows_by_code(&codes, texts.len()), texts, hashes, codes }
        }))
    }
}

impl KeyColumn<'_> {
    /// The keys that occur, each as its code, its hash and the number of its rows.
    pub(crate) fn counted(&self) -> impl Iterator<Item = (usize, u64, u64)> {
        let all = self.hashes.iter().zip(&self.rows_by_code).enumerate();
        all.filter(|(_, (_, rows))| **rows > 0)
            .filter_map(|(code, (hash, rows))| Some((code, (*hash)?, u64::from(*rows))))
    }
}
