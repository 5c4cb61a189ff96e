//! Takes the Arrow columns that a run can release apart into the bytes of their cells, and puts
//! them together again.
//!
//! The bytes of a text are its UTF-8. Any other readable type has a fixed width, and its bytes are
//! those that Arrow stores. So a kept value leaves bit for bit, even where two values have the
//! same text, like the hour that repeats when clocks are set back.

use std::sync::Arc;

use arrow_array::cast::AsArray;
use arrow_array::{Array, ArrayRef, BooleanArray, StringArray, make_array};
use arrow_array::{new_empty_array, new_null_array};
use arrow_buffer::{BooleanBuffer, Buffer, NullBuffer, OffsetBuffer};
use arrow_schema::{ArrowError, DataType};
use medveil_columns::EMPTY_CODE;

use super::text::is_text;
use crate::block::{ColumnForms, MappedCell};

/// The cells of a column whose type has a fixed width.
pub(super) struct FixedCells {
    width: usize,
    bytes: Buffer,
    nulls: Option<NullBuffer>,
}

/// Collects the cells of a column.
pub(super) struct ColumnBuilder {
    /// `None` for texts.
    width: Option<usize>,
    bytes: Vec<u8>,
    /// The offsets of texts, from 0.
    offsets: Vec<usize>,
    is_valid: Vec<bool>,
}

/// The forms of a column with a readable type: for each row, whether it has a value, and then the
/// bytes of that unless it is a text. Texts need no forms if every empty one is a null.
/// `codes` are those of its texts.
pub(super) fn forms(array: &ArrayRef, codes: &[u32]) -> ColumnForms {
    if is_text(array.data_type()) {
        let empty = codes.iter().filter(|code| **code == EMPTY_CODE).count();
        if empty == array.logical_null_count() {
            return ColumnForms::default();
        }
        let nulls = array.logical_nulls().unwrap_or_else(|| NullBuffer::new_valid(array.len()));
        return ColumnForms::new(1, nulls.iter().map(u8::from).collect());
    }
    let cells = FixedCells::new(array);
    let mut bytes = vec![0; array.len() * (1 + cells.width)];
    for (row, form) in bytes.chunks_exact_mut(1 + cells.width).enumerate() {
        if let Some(value) = cells.get(row) {
            form[0] = 1;
            form[1..].copy_from_slice(value);
        }
    }
    ColumnForms::new(1 + cells.width, bytes)
}

/// Whether the source has a value in a cell, if only an empty text.
pub(super) fn has_value(cell: MappedCell<'_>) -> bool {
    !cell.raw.is_empty() || cell.form.first() == Some(&1)
}

/// The bytes of a cell in the source, whose type has a fixed width.
pub(super) fn stored_value(cell: MappedCell<'_>) -> Option<&[u8]> {
    cell.form.strip_prefix(&[1])
}

fn width(of: &DataType) -> usize {
    of.primitive_width().unwrap_or(usize::from(*of == DataType::Boolean))
}

impl FixedCells {
    pub(super) fn new(array: &ArrayRef) -> FixedCells {
        let (width, data) = (width(array.data_type()), array.to_data());
        let bytes = match (array.as_boolean_opt(), data.buffers().first()) {
            (Some(bits), _) => Buffer::from_vec(Vec::from_iter(bits.values().iter().map(u8::from))),
            (None, Some(values)) => values.slice(data.offset() * width),
            (None, None) => Buffer::default(),
        };
        FixedCells { width, bytes, nulls: array.logical_nulls() }
    }

    /// `None` for a null.
    #[inline]
    pub(super) fn get(&self, row: usize) -> Option<&[u8]> {
        let is_valid = self.nulls.as_ref().is_none_or(|nulls| nulls.is_valid(row));
        is_valid.then(|| &self.bytes[row * self.width..][..self.width])
    }
}

impl ColumnBuilder {
    pub(super) fn new(of: &DataType) -> ColumnBuilder {
        let width = (!is_text(of)).then(|| width(of));
        ColumnBuilder { width, bytes: Vec::new(), offsets: vec![0], is_valid: Vec::new() }
    }

    /// Appends a cell; `None` is a null.
    #[inline]
    pub(super) fn push(&mut self, cell: Option<&[u8]>) {
        self.is_valid.push(cell.is_some());
        self.bytes.extend_from_slice(cell.unwrap_or_default());
        match self.width {
            Some(width) => self.bytes.resize(self.is_valid.len() * width, 0),
            None => self.offsets.push(self.bytes.len()),
        }
    }

    /// The column of the type that the builder was made for. Texts of any type become plain ones.
    pub(super) fn finish(self, of: &DataType) -> Result<ArrayRef, ArrowError> {
        let rows = self.is_valid.len();
        let nulls = self.is_valid.contains(&false).then(|| NullBuffer::from(self.is_valid));
        Ok(match of {
            _ if self.width.is_none() => {
                let size = self.bytes.len();
                i32::try_from(size).map_err(|_| ArrowError::OffsetOverflowError(size))?;
                let offsets = OffsetBuffer::new(self.offsets.iter().map(|at| *at as i32).collect());
                Arc::new(StringArray::try_new(offsets, Buffer::from_vec(self.bytes), nulls)?)
            }
            DataType::Null => new_null_array(of, rows),
            DataType::Boolean => {
                let bits = BooleanBuffer::from_iter(self.bytes.iter().map(|byte| *byte != 0));
                Arc::new(BooleanArray::new(bits, nulls))
            }
            _ => {
                // A copy, because numbers must be aligned.
                let values = vec![Buffer::from_slice_ref(&self.bytes)];
                let builder = new_empty_array(of).to_data().into_builder();
                make_array(builder.len(rows).buffers(values).nulls(nulls).build()?)
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use arrow_array::{Decimal128Array, Float64Array, NullArray, TimestampMicrosecondArray};

    use super::*;

    #[test]
    fn a_typed_column_is_put_together_bit_for_bit() {
        let instants =
            TimestampMicrosecondArray::from(vec![Some(1), Some(i64::MIN), None, Some(7)]);
        let decimals = Decimal128Array::from(vec![Some(5), None, Some(-120), Some(0)]);
        let columns: [ArrayRef; 5] = [
            Arc::new(instants.with_timezone("Europe/Berlin")),
            Arc::new(decimals.with_precision_and_scale(9, 2).unwrap()),
            Arc::new(Float64Array::from(vec![Some(1.0), Some(-0.0), Some(f64::NAN), None])),
            Arc::new(BooleanArray::from(vec![Some(true), None, Some(false), Some(true)])),
            Arc::new(NullArray::new(4)),
        ];
        for column in columns.map(|column| column.slice(1, 3)) {
            let (forms, of) = (forms(&column, &[]), column.data_type());
            let mut builder = ColumnBuilder::new(of);
            (0..3).for_each(|row| builder.push(forms.get(row).strip_prefix(&[1])));
            assert_eq!(&builder.finish(of).unwrap(), &column);
        }
    }
}
