//! A block of the input as dictionary-encoded columns.

use std::borrow::Cow;
use std::sync::Arc;

use medveil_columns::{ColumnEncoder, EncodedColumn};
use medveil_deid_core::cell::is_same;
use medveil_deid_core::error::TableError;
use medveil_deid_core::merkle::Hash;
use medveil_schema::Cells;

use super::action_cache::ActionCache;
use super::forms::BlockForms;

/// A block of records as text, as a reader has it.
pub(crate) trait TextRows {
    /// The number of records.
    fn rows(&self) -> usize;
    /// The text of a cell. It is empty if the value is missing.
    fn text(&self, row: usize, column: usize) -> &str;
    /// The text of each cell of a column.
    fn column(&self, column: usize) -> impl Iterator<Item = &str> {
        (0..self.rows()).map(move |row| self.text(row, column))
    }
    /// A column with a code for each distinct text.
    fn encode(&self, column: usize, encoder: &mut ColumnEncoder) -> EncodedColumn {
        encoder.encode(&Vec::from_iter(self.column(column)))
    }
    /// Whether each cell of a column is known to have the same text as the cell above it.
    fn repeated(&self, column: usize) -> Vec<bool> {
        let mut before: Option<&str> = None;
        let repeats = |text: &str, before: Option<&str>| {
            before.is_some_and(|before| is_same(before.as_bytes(), text.as_bytes()))
        };
        self.column(column).map(|text| repeats(text, before.replace(text))).collect()
    }
}

/// Consecutive records of a table. Each block has dictionaries of its own, so a column of all
/// distinct values takes no more memory than its text.
pub(crate) struct ColumnBlock {
    pub(crate) columns: Vec<EncodedColumn>,
    pub(crate) origin: BlockOrigin,
    /// The leaf of each record in the Merkle tree of the input; empty if the pass needs none.
    pub(crate) leaves: Arc<[Hash]>,
    /// Like the leaves, they are there only if the pass may need them.
    pub(crate) forms: Arc<BlockForms>,
    /// `None` unless the block is stored for later passes.
    pub(crate) cache: Option<Arc<ActionCache>>,
    /// In a block of variables, the rows that rules drop by the file's own cells.
    pub(crate) unselected: Vec<usize>,
}

/// Where a block stands in its file.
#[derive(Clone, Default)]
pub(crate) struct BlockOrigin {
    /// The number of its first record, from 0.
    pub(crate) first: u64,
    /// The number of earlier rows that are no records, such as the header.
    pub(crate) other_rows: u64,
    /// Such rows within the block: the index of the record that follows them, and their number.
    pub(crate) gaps: Vec<(usize, u64)>,
    /// Its size in the file.
    pub(crate) bytes: u64,
}

impl BlockOrigin {
    /// The row that a person sees in the file, for a record that is counted from 1.
    pub(crate) fn row_in_file(&self, record: u64) -> u64 {
        let index = record.saturating_sub(self.first + 1) as usize;
        let gaps = self.gaps.iter().take_while(|(next, _)| *next <= index);
        record + self.other_rows + gaps.map(|(_, rows)| rows).sum::<u64>()
    }

    /// Makes an error that names a record name its [row](Self::row_in_file).
    pub(crate) fn locate(&self, mut error: TableError) -> TableError {
        error.place.row = error.place.row.map(|record| self.row_in_file(record));
        error
    }
}

impl ColumnBlock {
    /// Encodes the texts of records that have `width` columns.
    pub(crate) fn encode(rows: &impl TextRows, width: usize, origin: BlockOrigin) -> ColumnBlock {
        let mut encoder = ColumnEncoder::default();
        ColumnBlock {
            columns: (0..width).map(|column| rows.encode(column, &mut encoder)).collect(),
            origin,
            leaves: Arc::default(),
            forms: Arc::default(),
            cache: None,
            unselected: Vec::new(),
        }
    }

    /// Adds what a release needs besides the texts.
    pub(crate) fn for_release(self, leaves: Vec<Hash>, forms: BlockForms) -> ColumnBlock {
        ColumnBlock { leaves: leaves.into(), forms: Arc::new(forms), ..self }
    }

    /// The number of records.
    #[inline]
    pub(crate) fn rows(&self) -> usize {
        self.columns.first().map_or(0, |column| column.codes().len())
    }

    /// The text of a cell. It is empty if the value is missing.
    #[inline(always)]
    pub(crate) fn text(&self, row: usize, column: usize) -> &str {
        self.columns[column].text(row)
    }
}

impl TextRows for ColumnBlock {
    fn rows(&self) -> usize {
        self.rows()
    }

    #[inline]
    fn text(&self, row: usize, column: usize) -> &str {
        self.text(row, column)
    }
}

impl Cells for ColumnBlock {
    fn rows(&self) -> usize {
        self.rows()
    }

    fn columns(&self) -> usize {
        self.columns.len()
    }

    fn text(&self, row: usize, column: usize) -> &str {
        self.text(row, column)
    }

    fn dictionary(&self, column: usize) -> (Vec<&str>, Cow<'_, [u32]>) {
        (self.columns[column].values(), self.columns[column].codes().into())
    }
}
