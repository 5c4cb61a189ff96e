//! What a study's list leaves out of a table: its traits, or the rows of some items.

use medveil_deid_core::cell;

use crate::bind::Binding;
use crate::block::ColumnBlock;
use crate::modelled::TableModel;

impl TableModel {
    /// Whether the list leaves out all these columns, and takes the patients' traits from another
    /// table. This one then has no classes of its own, however few its patients are.
    pub(crate) fn has_traits_elsewhere(&self, columns: &[usize]) -> bool {
        let (listed, own) = (self.extract.selection(), &self.table);
        let mut linked = self.extract.schema().tables().iter().filter(|it| it.link().is_some());
        own.link().is_some()
            && !columns.is_empty()
            && !columns.iter().any(|at| listed.has_column(&own.file, &own.columns[*at].name))
            && linked.any(|table| {
                let mut traits = table.columns.iter().filter(|it| it.is_demographic());
                table.file != own.file && traits.any(|it| listed.has_column(&table.file, &it.name))
            })
    }
}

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
