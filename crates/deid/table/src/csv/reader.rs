//! Implements [`Reader`] for delimited text.

use medveil_deid_core::csv::block::Block;
use medveil_deid_core::csv::blocks::RawBlock;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_deid_core::pipeline;

use super::cached::Content;
use super::look::detect_subject;
use super::open::{Opened, open};
use super::run::{bind, leaves_of, name_column};
use crate::alike::{Terms, Visitor};
use crate::execute::Rows;
use crate::reader::Reader;

/// An open CSV file.
pub(crate) struct CsvReader<C: Content>(Opened<C::Bytes>);

impl<C: Content<Bytes: Send>> Reader for CsvReader<C> {
    type Input = C;
    type Block<'a> = Block<'a>;

    fn open(input: C, job: &Job<'_>) -> Result<Self, TableError> {
        open(input, job).map(CsvReader)
    }

    fn names(&self) -> &[String] {
        &self.0.names
    }

    fn describe(&self) -> String {
        self.0.describe()
    }

    fn subject(&self, _: &Job<'_>) -> Result<Option<usize>, TableError> {
        detect_subject(&self.0)
    }

    fn rounded(&mut self) -> Result<Vec<usize>, TableError> {
        Ok(self.0.reading()?.rounded().collect())
    }

    fn read<T: Send>(
        &mut self,
        job: &Job<'_>,
        work: impl Fn(&Self::Block<'_>, u64) -> T + Sync,
        mut each: impl FnMut(T, u64) -> Result<(), TableError>,
    ) -> Result<(), TableError> {
        let (dialect, columns) = (self.0.dialect, self.0.names.len());
        pipeline::run(
            job.width(),
            || self.0.next_block(job),
            |raw: RawBlock| {
                let block = Block::parse(&raw, &dialect, Some(columns))?;
                let first = block.first_record - u64::from(dialect.header);
                Ok((work(&block, first), raw.bytes.len() as u64))
            },
            |(part, bytes)| each(part, bytes),
        )
    }

    fn visit<V: Visitor>(
        input: C,
        terms: &Terms<'_>,
        job: &Job<'_>,
        visitor: &V,
        mut each: impl FnMut(V::Part),
    ) -> Result<bool, TableError> {
        let job = &Job { hints: job.hints.with(terms.plan), ..*job };
        let mut opened = open(input, job)?;
        let binding = bind(&mut opened, terms)?;
        let (dialect, columns) = (opened.dialect, opened.names.len());
        let (reads_all, mut is_first) = (visitor.reads_all(&binding), true);
        pipeline::run(
            job.width(),
            || {
                if std::mem::take(&mut is_first) || reads_all {
                    opened.next_block(job)
                } else {
                    Ok(None)
                }
            },
            |raw: RawBlock| {
                // A visitor that draws needs the hash of the whole record.
                let front = if visitor.draws() { columns } else { visitor.front(&binding) };
                let block = Block::parse_front(&raw, &dialect, columns, front);
                let block = block.map_err(|error| name_column(error, &binding))?;
                let first = block.first_record - u64::from(dialect.header);
                let leaves = if visitor.draws() {
                    leaves_of(&block, &terms.keys.input_leaves)
                } else {
                    Vec::new()
                };
                let records = terms.keys.noise.records(first, &leaves);
                visitor
                    .block(terms, &binding, &block, first, &records)
                    .map_err(|error| block.locate(error))
            },
            |part| {
                each(part);
                Ok(())
            },
        )?;
        Ok(reads_all && opened.is_plain())
    }
}

impl Rows for Block<'_> {
    fn rows(&self) -> usize {
        self.records()
    }

    #[inline(always)]
    fn text(&self, row: usize, column: usize) -> &str {
        Block::text(self, row, column)
    }

    fn column(&self, column: usize) -> impl Iterator<Item = &str> {
        Block::column(self, column)
    }

    fn repeated(&self, column: usize) -> Vec<bool> {
        Block::repeated(self, column)
    }
}
