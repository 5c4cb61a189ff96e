//! Implements [`TableReader`] for Parquet files.

use std::fs::File;

use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_deid_core::pipeline;
use medveil_deid_core::study::Prf;

use super::batch::{self, BatchText};
use super::file::{BatchSizes, ParquetSource};
use super::look::ParquetHead;
use super::run::{bind, next, width};
use super::values::is_readable;
use crate::bind::Binding;
use crate::block::ColumnBlock;
use crate::reader::{ReadExtent, TableReader};
use crate::shared_facts::Terms;

/// An open Parquet file.
pub(crate) struct ParquetReader {
    pub(super) source: ParquetSource,
    names: Vec<String>,
    /// Known once a plan is bound.
    sizes: Option<BatchSizes>,
    /// The number of its first record, if it is a partition of a table.
    first: u64,
}

impl ParquetReader {
    pub(super) fn batch_sizes(&self, job: &Job<'_>) -> Result<BatchSizes, TableError> {
        self.sizes.map_or_else(|| ParquetHead::new(&self.source, job).batch_sizes(), Ok)
    }
}

impl TableReader for ParquetReader {
    type Input = File;
    type Block<'a> = BatchText;

    fn open(input: File, _: &Job<'_>) -> Result<Self, TableError> {
        let source = ParquetSource::open(input)?;
        Ok(ParquetReader { names: source.names()?, source, sizes: None, first: 0 })
    }

    fn names(&self) -> &[String] {
        &self.names
    }

    fn describe(&self) -> String {
        String::new()
    }

    fn subject(&self, job: &Job<'_>) -> Result<Option<usize>, TableError> {
        ParquetHead::new(&self.source, job).subject()
    }

    fn rounded(&mut self) -> Result<Vec<usize>, TableError> {
        self.source.rounded()
    }

    fn read<T: Send>(
        &mut self,
        job: &Job<'_>,
        work: impl Fn(&Self::Block<'_>, u64) -> T + Sync,
        mut each: impl FnMut(T, u64) -> Result<(), TableError>,
    ) -> Result<(), TableError> {
        let cut = self.source.cut(0);
        let mut batches = self.source.batches(cut.batch_rows)?;
        pipeline::run(
            width(job, cut),
            || next(&mut batches, job),
            |batch| {
                let text = BatchText::of_readable(&batch, job.max_record)?;
                Ok((work(&text, batch.first), batch.bytes))
            },
            |(part, bytes)| each(part, bytes),
        )
    }

    fn is_all_readable(&self) -> bool {
        let schema = self.source.schema();
        schema.fields().iter().all(|field| is_readable(schema, field.data_type()))
    }

    fn bind(&mut self, terms: &Terms<'_>, job: &Job<'_>) -> Result<Binding, TableError> {
        let (binding, sizes) = bind(&self.source, terms, job)?;
        (self.sizes, self.first) = (Some(sizes), terms.beside.first);
        Ok(binding)
    }

    fn encode<T: Send>(
        &mut self,
        extent: ReadExtent,
        leaf_key: &Prf,
        job: &Job<'_>,
        work: &(dyn Fn(ColumnBlock) -> Result<T, TableError> + Sync),
        each: &mut dyn FnMut(T) -> Result<(), TableError>,
    ) -> Result<(), TableError> {
        let sizes = self.batch_sizes(job)?;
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
