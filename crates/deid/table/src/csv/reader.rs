//! Implements [`TableReader`] for delimited text.

use medveil_columns::{ColumnEncoder, EncodedColumn};
use medveil_deid_core::csv::block::Block;
use medveil_deid_core::csv::blocks::RawBlock;
use medveil_deid_core::csv::dialect::Around;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_deid_core::pipeline;
use medveil_deid_core::study::Prf;

use super::cached::CsvContent;
use super::look::detect_subject;
use super::open::{OpenCsv, open};
use super::records::forms;
use super::run::{bind, leaves_of, origin, parse};
use crate::bind::Binding;
use crate::block::{ColumnBlock, TextRows};
use crate::reader::{ReadExtent, TableReader};
use crate::shared_facts::Terms;

/// An open CSV file.
pub(crate) struct CsvReader<C: CsvContent>(pub(super) OpenCsv<C::Bytes>);

impl<C: CsvContent<Bytes: Send>> TableReader for CsvReader<C> {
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
            self.0.width(job),
            || self.0.next_block(job),
            |raw: RawBlock| {
                let block = Block::parse(&raw, &dialect, Some(columns))?;
                let first = block.first_record - u64::from(dialect.header);
                Ok((work(&block, first), raw.bytes.len() as u64))
            },
            |(part, bytes)| each(part, bytes),
        )
    }

    fn other_rows(&self) -> Around {
        self.0.other_rows()
    }

    fn bind(&mut self, terms: &Terms<'_>, _: &Job<'_>) -> Result<Binding, TableError> {
        bind(&mut self.0, terms)
    }

    fn encode<T: Send>(
        &mut self,
        extent: ReadExtent,
        leaf_key: &Prf,
        job: &Job<'_>,
        work: &(dyn Fn(ColumnBlock) -> Result<T, TableError> + Sync),
        each: &mut dyn FnMut(T) -> Result<(), TableError>,
    ) -> Result<(), TableError> {
        let (dialect, names) = (self.0.dialect, self.0.names.clone());
        pipeline::run(
            self.0.width(job),
            extent.limit(|| self.0.next_block(job)),
            |raw: RawBlock| {
                let block = parse(&raw, &dialect, &names)?;
                let columns = ColumnBlock::encode(&block, names.len(), origin(&raw, &dialect));
                work(match extent.has_leaves() {
                    true => columns.for_release(leaves_of(&block, leaf_key), forms(&raw, &block)),
                    false => columns,
                })
            },
            each,
        )
    }
}

impl TextRows for Block<'_> {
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

    fn encode(&self, column: usize, encoder: &mut ColumnEncoder) -> EncodedColumn {
        let buffer = if self.records() > 0 { self.raw_row(0).bytes } else { &[] };
        encoder.encode_in(buffer, &Vec::from_iter(self.cell_bytes(0..self.records(), column)))
    }

    fn repeated(&self, column: usize) -> Vec<bool> {
        Block::repeated(self, column)
    }
}
