//! The part of a table that a pass reads.

use medveil_deid_core::error::TableError;

/// How much of a table a pass needs. Actions need the leaves, which seed their random choices.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReadExtent {
    Cells,
    CellsAndLeaves,
    /// All that is needed to write the table, for the pass that does so.
    Release,
    /// The cells and leaves of the first block.
    FirstBlock,
}

impl ReadExtent {
    pub(crate) fn has_leaves(self) -> bool {
        self != ReadExtent::Cells
    }

    /// Ends a source of blocks where this extent ends.
    pub(crate) fn limit<B>(
        self,
        mut next: impl FnMut() -> Result<Option<B>, TableError>,
    ) -> impl FnMut() -> Result<Option<B>, TableError> {
        let mut has_ended = false;
        move || match std::mem::replace(&mut has_ended, self == ReadExtent::FirstBlock) {
            true => Ok(None),
            false => next(),
        }
    }
}
