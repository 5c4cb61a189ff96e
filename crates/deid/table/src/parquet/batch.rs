//! A batch of Arrow columns as texts, leaves and encoded columns.

use std::num::NonZeroUsize;

use arrow_array::ArrayRef;
use medveil_deid_core::detect::TableScanner;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::job::Job;
use medveil_deid_core::merkle::{self, Hash};
use medveil_deid_core::pipeline::Width;
use medveil_deid_core::study::Prf;

use super::file::{BatchReader, BatchSizes, NumberedBatch};
use super::record::TypedColumn;
use super::{cells, values};
use crate::block::{BlockOrigin, ColumnBlock, ColumnForms, TextRows};

/// Encodes a batch. Given the key of its leaves, the block can be released.
pub(crate) fn encode(
    batch: &NumberedBatch,
    leaf_key: Option<&Prf>,
    max_record: usize,
) -> Result<ColumnBlock, TableError> {
    let text = BatchText::new(batch, max_record)?;
    let leaves = leaf_key.map(|key| text.leaves(key, batch.first, max_record)).transpose()?;
    let origin = BlockOrigin { first: batch.first, bytes: batch.bytes, ..BlockOrigin::default() };
    let block = ColumnBlock::encode(&text, text.columns.len(), origin);
    let Some(leaves) = leaves else { return Ok(block) };

    let forms = batch.records.columns().iter().enumerate().map(|(at, array)| {
        // No column of another type is ever released.
        match values::is_readable(batch.records.schema_ref(), array.data_type()) {
            true => cells::forms(array, block.columns[at].codes()),
            false => ColumnForms::default(),
        }
    });
    let forms = forms.collect();
    Ok(block.for_release(leaves, forms))
}

/// A batch as text.
pub(crate) struct BatchText {
    pub(super) columns: Vec<Option<TypedColumn>>,
    pub(super) rows: usize,
}

impl BatchText {
    /// Reads all columns.
    pub(super) fn new(batch: &NumberedBatch, max_record: usize) -> Result<BatchText, TableError> {
        Self::of(batch, max_record, |_| true)
    }

    /// Reads the columns that detection can read.
    pub(super) fn of_readable(
        batch: &NumberedBatch,
        max_record: usize,
    ) -> Result<BatchText, TableError> {
        Self::of_some(batch, max_record, |_| true)
    }

    /// The same for the `wanted` columns alone.
    pub(super) fn of_some(
        batch: &NumberedBatch,
        max_record: usize,
        wanted: impl Fn(usize) -> bool,
    ) -> Result<BatchText, TableError> {
        let schema = batch.records.schema_ref();
        let is_readable = |at: usize| values::is_readable(schema, schema.field(at).data_type());
        Self::of(batch, max_record, |at| wanted(at) && is_readable(at))
    }

    fn of(
        batch: &NumberedBatch,
        max_record: usize,
        wanted: impl Fn(usize) -> bool,
    ) -> Result<BatchText, TableError> {
        // The text of a column can only be too long if its records exceed any sensible limit.
        let column = |(at, array): (usize, &ArrayRef)| match wanted(at) {
            true => TypedColumn::in_table(batch.records.schema_ref(), array).map(Some),
            false => Ok(None),
        };
        let columns: Result<Vec<_>, _> =
            batch.records.columns().iter().enumerate().map(column).collect();
        let columns = columns.map_err(|_| {
            TableError::at_row(batch.first + 1, Trouble::TooLong { limit: max_record })
        })?;
        let too_long =
            columns.iter().flatten().filter_map(|column| column.first_longer_than(max_record));
        if let Some(row) = too_long.min() {
            let trouble = Trouble::TooLong { limit: max_record };
            return Err(TableError::at_row(batch.first + row as u64 + 1, trouble));
        }
        Ok(BatchText { columns, rows: batch.records.num_rows() })
    }

    /// Moves the columns to these positions in a table with `width` columns.
    pub(super) fn place_columns(&mut self, positions: &[usize], width: usize) {
        let empty = std::iter::repeat_with(|| None).take(width).collect();
        let decoded = std::mem::replace(&mut self.columns, empty);
        for (at, column) in positions.iter().zip(decoded) {
            self.columns[*at] = column;
        }
    }

    /// Passes all cells to a detector.
    pub(crate) fn scan(&self, scanner: &mut TableScanner) {
        for (at, column) in self.columns.iter().enumerate() {
            if let Some(column) = column {
                scanner.cells(at, (0..self.rows).map(|row| column.text(row).as_bytes()));
            }
        }
    }

    pub(super) fn bytes(&self) -> usize {
        let columns = self.columns.iter().flatten();
        columns
            .map(|column| (0..self.rows).map(|row| column.text(row).len() + 4).sum::<usize>())
            .sum()
    }

    /// The leaf of each record.
    pub(super) fn leaves(
        &self,
        key: &Prf,
        first: u64,
        max_record: usize,
    ) -> Result<Vec<Hash>, TableError> {
        // Hashes many records at a time, but not more than fit into the cache.
        const TOGETHER: usize = 64 << 10;
        let mut leaves = Vec::with_capacity(self.rows);
        let (mut bytes, mut ends) = (Vec::with_capacity(TOGETHER), Vec::new());
        self.records(first, max_record, |_, record| {
            if bytes.len() + record.len() > TOGETHER {
                leaves.extend(merkle::leaves(key, merkle::records(&bytes, &ends)));
                bytes.clear();
                ends.clear();
            }
            bytes.extend_from_slice(record);
            ends.push(bytes.len());
            Ok(())
        })?;
        leaves.extend(merkle::leaves(key, merkle::records(&bytes, &ends)));
        Ok(leaves)
    }

    /// Passes each record to `each`, as the bytes of its leaf, with its row in the batch.
    pub(super) fn records(
        &self,
        first: u64,
        max_record: usize,
        mut each: impl FnMut(usize, &[u8]) -> Result<(), TableError>,
    ) -> Result<(), TableError> {
        let (mut record, mut total) = (Vec::new(), 0usize);
        for row in 0..self.rows {
            record.clear();
            self.columns.iter().flatten().for_each(|column| column.write(row, &mut record));
            total = total.saturating_add(record.len());
            // A dictionary can make a batch of any size from a small file.
            if record.len() > max_record || total > LARGEST_TEXT {
                let limit = max_record;
                return Err(TableError::at_row(first + row as u64 + 1, Trouble::TooLong { limit }));
            }
            each(row, &record)?;
        }
        Ok(())
    }
}

/// The highest size of a batch as text. New text is addressed by 32 bits, and actions may lengthen
/// it.
const LARGEST_TEXT: usize = 1 << 30;

impl TextRows for BatchText {
    fn rows(&self) -> usize {
        self.rows
    }

    #[inline]
    fn text(&self, row: usize, column: usize) -> &str {
        self.columns[column].as_ref().map_or("", |column| column.text(row))
    }
}

pub(crate) fn next(
    batches: &mut BatchReader,
    job: &Job<'_>,
) -> Result<Option<NumberedBatch>, TableError> {
    job.check()?;
    batches.next_batch()
}

/// The number of threads and of batches in flight. Batches have the same size on every machine, so
/// little memory means fewer of them in flight.
pub(crate) fn width(job: &Job<'_>, cut: BatchSizes) -> Width {
    // A batch is held as columns and as text, both before and after its actions.
    let cost = cut.batch_bytes.saturating_mul(6).max(1);
    let room = NonZeroUsize::new(job.memory / cost).unwrap_or(NonZeroUsize::MIN);
    let width = job.width();
    Width { threads: width.threads.min(room), in_flight: width.in_flight.min(room) }
}
