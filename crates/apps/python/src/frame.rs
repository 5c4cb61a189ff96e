//! A table that is in Python's memory, as the engine reads it.
//!
//! The table stays where it is. Only the batch that a pass asks for is copied, into the types that
//! a Parquet file of the table would give.

use std::ops::Range;
use std::sync::Arc;

use arrow_array::builder::BinaryBuilder;
use arrow_array::cast::AsArray as _;
use arrow_array::{Array, ArrayRef, RecordBatch, RecordBatchOptions, StringArray, new_empty_array};
use arrow_cast::{CastOptions, cast_with_options};
use arrow_schema::{ArrowError, DataType, Schema, SchemaRef};
use arrow_select::{concat::concat, take::take};
use medveil_table::Lender;

/// The batches of a table, each with the number of its first record.
#[derive(Default)]
pub struct Frame {
    batches: Vec<(usize, RecordBatch)>,
    records: usize,
}

impl Frame {
    /// Whether a table with these columns can be read from memory. Nested ones cannot.
    pub fn holds(schema: &Schema) -> bool {
        use DataType::{Dictionary, RunEndEncoded};
        let is_flat =
            |of: &DataType| !of.is_nested() && !matches!(of, Dictionary(..) | RunEndEncoded(..));
        schema.fields().iter().all(|field| match field.data_type() {
            Dictionary(_, values) => is_flat(values),
            other => is_flat(other),
        })
    }

    /// Appends records.
    pub fn push(&mut self, batch: RecordBatch) {
        let first = self.records;
        self.records += batch.num_rows();
        self.batches.push((first, batch));
    }

    /// The pieces of a column that hold these rows.
    fn pieces(&self, rows: &Range<usize>, column: usize) -> Result<Vec<ArrayRef>, ArrowError> {
        let before = self.batches.partition_point(|(at, it)| at + it.num_rows() <= rows.start);
        let touched = self.batches[before..].iter().take_while(|(first, _)| *first < rows.end);
        touched
            .map(|(first, batch)| {
                let from = rows.start.saturating_sub(*first);
                let to = batch.num_rows().min(rows.end - first);
                values(batch.column(column).slice(from, to - from))
            })
            .collect()
    }
}

impl Lender for Frame {
    fn records(&self) -> usize {
        self.records
    }

    fn batch(
        &self,
        rows: Range<usize>,
        columns: &[usize],
        schema: &SchemaRef,
    ) -> Result<RecordBatch, ArrowError> {
        let mut arrays = Vec::new();
        for (column, field) in columns.iter().zip(schema.fields()) {
            arrays.push(joined(&self.pieces(&rows, *column)?, field.data_type())?);
        }
        let options = RecordBatchOptions::new().with_row_count(Some(rows.len()));
        RecordBatch::try_new_with_options(schema.clone(), arrays, &options)
    }
}

/// A size of records that is the same for every library and every cut into batches: the bytes of
/// their texts, and eight for each cell.
pub fn size(batch: &RecordBatch) -> Result<u64, ArrowError> {
    let mut size = 8 * batch.num_rows() * batch.num_columns();
    for column in batch.columns() {
        each_text(&values(column.clone())?, |text| size += text.map_or(0, <[u8]>::len));
    }
    Ok(size as u64)
}

/// A column with values in the place of categories.
fn values(column: ArrayRef) -> Result<ArrayRef, ArrowError> {
    match column.as_any_dictionary_opt() {
        Some(categories) => take(categories.values(), categories.keys(), None),
        None => Ok(column),
    }
}

/// The pieces as one array of a type. It owns its memory, so it cannot change while it is read.
fn joined(pieces: &[ArrayRef], of: &DataType) -> Result<ArrayRef, ArrowError> {
    if matches!(of, DataType::Utf8 | DataType::Binary) {
        let mut texts = BinaryBuilder::new();
        pieces.iter().for_each(|piece| each_text(piece, |text| texts.append_option(text)));
        return Ok(match of {
            // Arrow's C interface does not check that text is UTF-8.
            DataType::Utf8 => Arc::new(StringArray::try_from_binary(texts.finish())?),
            _ => Arc::new(texts.finish()),
        });
    }
    let exact = CastOptions { safe: false, ..CastOptions::default() };
    // With the empty array, a single piece is copied too.
    let mut cast = vec![new_empty_array(of)];
    for piece in pieces {
        cast.push(cast_with_options(piece, of, &exact)?);
    }
    concat(&cast.iter().map(|piece| &**piece).collect::<Vec<&dyn Array>>())
}

/// Passes the cells of a column of text or bytes to `each`. Other columns have none.
fn each_text(column: &ArrayRef, mut each: impl FnMut(Option<&[u8]>)) {
    let text = |text: Option<&str>| each(text.map(str::as_bytes));
    match column.data_type() {
        DataType::Utf8 => column.as_string::<i32>().iter().for_each(text),
        DataType::LargeUtf8 => column.as_string::<i64>().iter().for_each(text),
        DataType::Utf8View => column.as_string_view().iter().for_each(text),
        DataType::Binary => column.as_binary::<i32>().iter().for_each(each),
        DataType::LargeBinary => column.as_binary::<i64>().iter().for_each(each),
        DataType::BinaryView => column.as_binary_view().iter().for_each(each),
        _ => {}
    }
}
