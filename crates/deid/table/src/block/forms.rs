//! What a format must know of cells besides their texts, to write them as they were read.

use borsh::{BorshDeserialize, BorshSerialize};

/// A few bytes for each cell of a block, such as whether it had quotes, or its typed value. Only
/// the format that has read the block knows their meaning. With them, no file is read again.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct BlockForms(Vec<ColumnForms>);

/// The forms of one column. Most columns need none.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct ColumnForms {
    width: u32,
    bytes: Vec<u8>,
}

impl BlockForms {
    pub(crate) fn column(&self, at: usize) -> &ColumnForms {
        self.0.get(at).unwrap_or(ColumnForms::NONE)
    }

    /// About the number of bytes that they take in memory.
    pub(crate) fn size(&self) -> usize {
        self.0.iter().map(|column| size_of::<ColumnForms>() + column.bytes.len()).sum()
    }
}

impl FromIterator<ColumnForms> for BlockForms {
    fn from_iter<I: IntoIterator<Item = ColumnForms>>(columns: I) -> Self {
        let columns = Vec::from_iter(columns);
        let is_plain = columns.iter().all(ColumnForms::is_empty);
        BlockForms(if is_plain { Vec::new() } else { columns })
    }
}

impl ColumnForms {
    pub(crate) const NONE: &ColumnForms = &ColumnForms { width: 0, bytes: Vec::new() };

    /// `bytes` has `width` bytes for each row.
    pub(crate) fn new(width: usize, bytes: Vec<u8>) -> ColumnForms {
        ColumnForms { width: width as u32, bytes }
    }

    /// One byte for each row, or no forms if all bytes are 0.
    pub(crate) fn of_marks(marks: impl Iterator<Item = u8>) -> ColumnForms {
        let marks = Vec::from_iter(marks);
        let is_plain = marks.iter().all(|mark| *mark == 0);
        if is_plain { ColumnForms::default() } else { ColumnForms::new(1, marks) }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.width == 0
    }

    /// The form of a row. It is empty if the column has none.
    #[inline]
    pub(crate) fn get(&self, row: usize) -> &[u8] {
        let width = self.width as usize;
        &self.bytes[row * width..][..width]
    }
}
