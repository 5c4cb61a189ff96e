//! Leaves out the rows of a long table whose items the study does not list.

use medveil_deid_core::cell;

use crate::bind::Binding;
use crate::block::ColumnBlock;

impl Binding {
    /// Whether each row of a block is such a row.
    pub(crate) fn unlisted_rows(&self, rows: &ColumnBlock) -> Vec<bool> {
        let mut unlisted = vec![false; rows.rows()];
        let Some(model) = &self.model else { return unlisted };
        let listed = model.extract.selection().items(&model.table.file);
        for (name, codes) in listed.into_iter().flatten() {
            let Some(column) = model.table.position(name).map(|at| &rows.columns[at]) else {
                return vec![true; rows.rows()];
            };
            let is_listed: Vec<bool> = column
                .values()
                .into_iter()
                .map(|code| codes.contains(&cell::identity(code)))
                .collect();
            for (row, value) in unlisted.iter_mut().zip(column.codes()) {
                *row |= !is_listed[*value as usize];
            }
        }
        unlisted
    }
}
