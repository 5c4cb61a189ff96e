//! Implements [`Reader`] for Parquet files.

use std::fs::File;

use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_deid_core::pipeline;

use super::file::Source;
use super::run::{BatchText, bind, detect_first, next, width};
use crate::alike::{Terms, Visitor};
use crate::bind::find_subject;
use crate::reader::Reader;

/// An open Parquet file.
pub(crate) struct ParquetReader {
    source: Source,
    names: Vec<String>,
}

impl Reader for ParquetReader {
    type Input = File;
    type Block<'a> = BatchText;

    fn open(input: File, _: &Job<'_>) -> Result<Self, TableError> {
        let source = Source::open(input)?;
        Ok(ParquetReader { names: source.names()?, source })
    }

    fn names(&self) -> &[String] {
        &self.names
    }

    fn describe(&self) -> String {
        String::new()
    }

    fn subject(&self, job: &Job<'_>) -> Result<Option<usize>, TableError> {
        Ok(find_subject(&detect_first(&self.source, None, job)?.0))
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

    fn visit<V: Visitor>(
        input: File,
        terms: &Terms<'_>,
        job: &Job<'_>,
        visitor: &V,
        mut each: impl FnMut(V::Part),
    ) -> Result<bool, TableError> {
        let source = Source::open(input)?;
        let (binding, cut) = bind(&source, terms, job)?;
        let mut batches = source.batches(cut.batch_rows)?.counted_from(terms.beside.first);
        let (reads_all, mut is_first) = (visitor.reads_all(&binding), true);
        pipeline::run(
            width(job, cut),
            || {
                if std::mem::take(&mut is_first) || reads_all {
                    next(&mut batches, job)
                } else {
                    Ok(None)
                }
            },
            |batch| {
                let text = BatchText::new(&batch, job.max_record)?;
                let leaves = match visitor.draws() {
                    true => text.leaves(&terms.keys.input_leaves, batch.first, job.max_record)?,
                    false => Vec::new(),
                };
                let records = terms.keys.noise.records(batch.first, &leaves);
                visitor.block(terms, &binding, &text, batch.first, &records)
            },
            |part| {
                each(part);
                Ok(())
            },
        )?;
        Ok(false)
    }
}
