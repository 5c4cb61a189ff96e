//! Gives the released cells of a block their types. Each distinct cell is converted once.

use std::borrow::Cow;

use arrow_array::{Array, ArrayRef, BooleanArray, StringArray};
use arrow_schema::{DataType, SchemaRef};
use arrow_select::zip::zip;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::merkle::Hash;
use medveil_deid_core::study::Prf;
use medveil_errors::phrase;

use super::cells::{ColumnBuilder, has_value, stored_value};
use super::coded_rows::RowEncoder;
use super::record::TypedColumn;
use super::{text, values};
use crate::bind::Binding;
use crate::block::{ColumnBlock, MappedCell, NewValue};
use crate::record_bytes::{RecordBytes, Spellings};
use crate::transformed::TransformedBlock;

/// The released columns of a block.
pub(crate) struct TypedBlock<'a> {
    schema: &'a SchemaRef,
    /// For each column: its distinct values, and the code of each row. Texts are plain ones.
    columns: Vec<(ArrayRef, Cow<'a, [u32]>)>,
    dropped: &'a [bool],
    /// The number of its first record, from 0.
    first: u64,
}

impl<'a> TypedBlock<'a> {
    /// `schema` has the released columns.
    ///
    /// # Errors
    /// The first value that does not fit its type.
    pub(crate) fn new(
        binding: &Binding,
        schema: &'a SchemaRef,
        source: &'a ColumnBlock,
        done: &'a TransformedBlock,
    ) -> Result<Self, TableError> {
        let first = source.origin.first;
        let mut block = TypedBlock { schema, columns: Vec::new(), dropped: &done.dropped, first };
        let mut failures = Vec::new();
        let written = (0..binding.columns.len()).filter(|at| binding.is_written(*at));
        for (at, field) in written.zip(schema.fields()) {
            let mut cells = Vec::new();
            let map = done.written(source, at);
            let codes = map.codes(source.rows(), &[0..source.rows()], |cell| cells.push(cell));
            match typed(&cells, field.data_type(), values::is_by_value(schema)) {
                Ok(values) if !field.is_nullable() && has_null(&values, &codes) => {
                    return Err(block.mismatch());
                }
                Ok(values) => block.columns.push((values, codes)),
                Err(code) => {
                    let row = codes.iter().position(|own| *own as usize == code).unwrap_or(0);
                    let name = &binding.columns[at].finding.name;
                    let trouble = Trouble::Fit(text::name(field.data_type()));
                    failures.push(TableError::at_cell(
                        first + row as u64 + 1,
                        at + 1,
                        name,
                        trouble,
                    ));
                }
            }
        }
        failures.into_iter().min_by_key(|error| error.place.row).map_or(Ok(block), Err)
    }

    /// The released records as [rows of codes](super::coded_rows).
    pub(crate) fn rows(&self, encoder: &RowEncoder) -> RecordBytes {
        let columns = self.columns.iter().enumerate().map(|(at, (values, codes))| {
            encoder.spell(at, values).with_codes(Cow::Borrowed(codes))
        });
        RecordBytes::join(&Vec::from_iter(columns), self.dropped)
    }

    /// The leaves of the released records. They are made from the written values, because whoever
    /// checks the release will read those.
    pub(super) fn leaves(&self, key: &Prf) -> Result<Vec<Hash>, TableError> {
        let mut columns = Vec::with_capacity(self.columns.len());
        for (values, codes) in &self.columns {
            let cells = TypedColumn::in_table(self.schema, values).map_err(|_| self.mismatch())?;
            let mut spellings = Spellings::new();
            (0..values.len()).for_each(|code| spellings.add(|out| cells.write(code, out)));
            columns.push(spellings.with_codes(Cow::Borrowed(codes)));
        }
        Ok(RecordBytes::join(&columns, self.dropped).leaves(key))
    }

    fn mismatch(&self) -> TableError {
        let fault = phrase!("a column does not match its declared type", "某列与其声明的类型不符");
        TableError::at_row(self.first + 1, Trouble::Parquet(fault))
    }
}

/// The values of some cells in the type `to`. The error is the first that does not fit.
fn typed(cells: &[MappedCell<'_>], to: &DataType, is_by_value: bool) -> Result<ArrayRef, usize> {
    let is_kept = |cell: &MappedCell<'_>| matches!(cell.new, NewValue::Kept);
    let is_text = text::is_text(to);
    let mut column = ColumnBuilder::new(to);
    for cell in cells {
        column.push(match cell.new {
            NewValue::New(text) if is_text => Some(text.as_bytes()),
            NewValue::Kept if is_text => has_value(*cell).then_some(cell.raw.as_bytes()),
            // A column that is no text has the type of its source.
            NewValue::Kept => stored_value(*cell),
            _ => None,
        });
    }
    let stored = column.finish(to).map_err(|_| 0_usize)?;
    if is_text || cells.iter().all(is_kept) {
        return Ok(stored);
    }

    let texts = StringArray::from_iter(cells.iter().map(|cell| match cell.new {
        NewValue::New(text) => Some(text),
        NewValue::Kept | NewValue::Removed => None,
    }));
    let new = if is_by_value { values::write(&texts, to)? } else { text::write(&texts, to)? };
    let kept = BooleanArray::from(Vec::from_iter(cells.iter().map(is_kept)));
    zip(&kept, &stored, &new).map_err(|_| 0)
}

fn has_null(values: &ArrayRef, codes: &[u32]) -> bool {
    values.nulls().is_some_and(|nulls| codes.iter().any(|code| nulls.is_null(*code as usize)))
}
