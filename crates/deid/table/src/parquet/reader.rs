//! Decodes a Parquet file into blocks.
//!
//! It has no header row: **row N in an error is record N, from 1**.

use std::fs::File;

use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::job::Job;
use medveil_deid_core::pipeline;
use medveil_deid_core::study::Prf;

use super::batch::{self, BatchText, next, width};
use super::file::{ParquetSource, compression_name};
use super::look::ParquetHead;
use super::{text, values};
use crate::block::{ColumnBlock, ReadExtent};

/// An open Parquet file.
pub(crate) struct ParquetReader {
    pub(crate) source: ParquetSource,
    pub(crate) names: Vec<String>,
    /// The number of its first record, if it is a partition of a table.
    pub(crate) first: u64,
}

impl ParquetReader {
    pub(crate) fn open(file: File) -> Result<Self, TableError> {
        let source = ParquetSource::open(file)?;
        Ok(ParquetReader { names: source.names()?, source, first: 0 })
    }

    /// The format, for reports and schemas.
    pub(crate) fn describe(&self) -> String {
        format!("parquet ({})", compression_name(self.source.compression))
    }

    pub(crate) fn check_readable(&self, column: usize) -> Result<(), TableError> {
        let schema = self.source.schema();
        let data_type = schema.field(column).data_type();
        if values::is_readable(schema, data_type) {
            return Ok(());
        }
        let trouble = Trouble::Type(text::name(data_type));
        Err(TableError::at_column(column + 1, &self.names[column], trouble))
    }

    pub(crate) fn first_batch(&self, job: &Job<'_>) -> Result<Option<BatchText>, TableError> {
        let first = next(&mut self.source.head()?, job)?;
        first.map(|batch| BatchText::of_readable(&batch, job.max_record)).transpose()
    }

    /// Decodes these `columns`, or all if it names none. `work` also gets the number of the batch's
    /// first record, and `each` the bytes of the batch.
    pub(crate) fn read<T: Send>(
        &self,
        columns: &[usize],
        job: &Job<'_>,
        work: &(dyn Fn(&BatchText, u64) -> Result<T, TableError> + Sync),
        each: &mut dyn FnMut((T, u64)) -> Result<(), TableError>,
    ) -> Result<(), TableError> {
        let mut columns = columns.to_vec();
        columns.sort_unstable();
        columns.dedup();
        let sizes = self.source.cut(0);
        let mut batches = match columns.is_empty() {
            true => self.source.batches(sizes.batch_rows)?,
            false => self.source.batches_of(&columns, sizes.batch_rows)?,
        };
        pipeline::run(
            width(job, sizes),
            || next(&mut batches, job),
            |batch| {
                let mut text = BatchText::of_readable(&batch, job.max_record)?;
                if !columns.is_empty() {
                    text.place_columns(&columns, self.names.len());
                }
                Ok((work(&text, batch.first)?, batch.bytes))
            },
            each,
        )
    }

    pub(crate) fn encode<T: Send>(
        &self,
        extent: ReadExtent,
        leaf_key: &Prf,
        job: &Job<'_>,
        work: &(dyn Fn(ColumnBlock) -> Result<T, TableError> + Sync),
        each: &mut dyn FnMut(T) -> Result<(), TableError>,
    ) -> Result<(), TableError> {
        let sizes = ParquetHead::new(&self.source, job).batch_sizes()?;
        let leaf_key = extent.has_leaves().then_some(leaf_key);
        let mut batches = self.source.batches(sizes.batch_rows)?.counted_from(self.first);
        pipeline::run(
            width(job, sizes),
            extent.limit(|| next(&mut batches, job)),
            |records| work(batch::encode(&records, leaf_key, job.max_record)?),
            each,
        )
    }
}
