//! The released records of a partition, each with its place in the release.
//!
//! A shuffle within each partition would show which records came together, such as those of one
//! week. So the order is that of the whole table, and each file gets one range of it.

use std::sync::Arc;

use arrow_array::{ArrayRef, RecordBatch, RecordBatchReader, UInt64Array};
use arrow_schema::{ArrowError, DataType, Field, Schema, SchemaRef};
use medveil_scratch::Spooled;
use medveil_table::ParquetChunks;
use parquet::arrow::arrow_reader::{ParquetRecordBatchReader, ParquetRecordBatchReaderBuilder};
use serde::Deserialize;

use crate::fault::Fault;

/// How the release is laid out.
#[derive(Clone, Copy, Deserialize)]
pub struct Layout {
    files: u32,
    shuffled: bool,
}

/// Records with three more columns: the number of their file, and both halves of their rank.
pub struct Ranked {
    records: ParquetRecordBatchReader,
    schema: SchemaRef,
    ranks: Box<dyn Iterator<Item = u128> + Send>,
    files: u32,
}

impl Ranked {
    /// `ranks` are those of shuffled records. Others are ranked by their place from `first` on,
    /// among `total`.
    pub(super) fn new(
        file: Spooled,
        ranks: Vec<u128>,
        layout: Layout,
        (first, total): (u64, u64),
    ) -> Result<Ranked, Fault> {
        let records = ParquetRecordBatchReaderBuilder::try_new(ParquetChunks(file.into()))
            .and_then(|builder| builder.with_batch_size(8192).build())
            .map_err(|_| Fault::data("the released records cannot be read again"))?;
        let marks = ["file", "high", "low"].map(|it| Field::new(it, DataType::UInt64, false));
        let mut fields = records.schema().fields().to_vec();
        fields.extend(marks.map(Arc::new));
        let step = u128::MAX / u128::from(total.max(1));
        let ranks: Box<dyn Iterator<Item = u128> + Send> = match layout.shuffled {
            true => Box::new(ranks.into_iter()),
            false => Box::new((first..total).map(move |place| u128::from(place) * step)),
        };
        Ok(Ranked { records, schema: Arc::new(Schema::new(fields)), ranks, files: layout.files })
    }

    fn marked(&mut self, records: &RecordBatch) -> Result<RecordBatch, ArrowError> {
        let ranks: Vec<u128> = self.ranks.by_ref().take(records.num_rows()).collect();
        let column = |of: &dyn Fn(u128) -> u128| {
            Arc::new(UInt64Array::from_iter_values(ranks.iter().map(|it| of(*it) as u64)))
                as ArrayRef
        };
        let file = |rank: u128| ((rank >> 64) * u128::from(self.files)) >> 64;
        let mut columns = records.columns().to_vec();
        columns.extend([column(&file), column(&|rank| rank >> 64), column(&|rank| rank)]);
        RecordBatch::try_new(self.schema.clone(), columns)
    }
}

impl Iterator for Ranked {
    type Item = Result<RecordBatch, ArrowError>;

    fn next(&mut self) -> Option<Self::Item> {
        Some(self.records.next()?.and_then(|records| self.marked(&records)))
    }
}

impl RecordBatchReader for Ranked {
    fn schema(&self) -> SchemaRef {
        self.schema.clone()
    }
}
