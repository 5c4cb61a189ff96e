//! Decodes delimited text into blocks.

use std::fs::File;

use medveil_columns::{ColumnEncoder, EncodedColumn};
use medveil_deid_core::csv::block::Block;
use medveil_deid_core::csv::blocks::RawBlock;
use medveil_deid_core::csv::dialect::Dialect;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_deid_core::merkle::{self, Hash};
use medveil_deid_core::pipeline;
use medveil_deid_core::study::Prf;

use super::cached::{CachedCsv, CachedInput, CsvContent};
use super::open::{OpenCsv, open};
use super::records::forms;
use crate::block::{BlockOrigin, ColumnBlock, ReadExtent, TextRows};

/// An open CSV file.
pub(crate) struct CsvReader(pub(crate) OpenCsv<<CachedInput as CsvContent>::Bytes>);

impl CsvReader {
    pub(crate) fn open(
        file: File,
        cache: Option<&CachedCsv>,
        job: &Job<'_>,
    ) -> Result<Self, TableError> {
        let input = match cache {
            Some(cache) => cache.input(file)?,
            None => CachedInput::uncached(file)?,
        };
        open(input, job).map(CsvReader)
    }

    /// The records that were read with the header, until a pass takes them.
    pub(crate) fn first_block(&self) -> Result<Option<Block<'_>>, TableError> {
        let OpenCsv { first, dialect, names, .. } = &self.0;
        first.as_ref().map(|raw| Block::parse(raw, dialect, Some(names.len()))).transpose()
    }

    /// About the number of records in a file of `size` bytes, by its first block.
    pub(crate) fn estimated_records(&self, size: u64) -> u64 {
        let Some(first) = &self.0.first else { return 0 };
        let records = memchr::memchr_iter(b'\n', &first.bytes).count().max(1) as u64;
        size / (first.bytes.len() as u64 / records).max(1)
    }

    /// `work` also gets the number of the block's first record, and `each` the bytes of the block.
    pub(crate) fn read<T: Send>(
        &mut self,
        job: &Job<'_>,
        work: &(dyn Fn(&Block<'_>, u64) -> Result<T, TableError> + Sync),
        each: &mut dyn FnMut((T, u64)) -> Result<(), TableError>,
    ) -> Result<(), TableError> {
        let (dialect, columns) = (self.0.dialect, self.0.names.len());
        pipeline::run(
            self.0.width(job),
            || self.0.next_block(job),
            |raw: RawBlock| {
                let block = Block::parse(&raw, &dialect, Some(columns))?;
                let first = block.first_record - u64::from(dialect.header);
                Ok((work(&block, first)?, raw.bytes.len() as u64))
            },
            each,
        )
    }

    pub(crate) fn encode<T: Send>(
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

pub(super) fn leaves_of(block: &Block<'_>, key: &Prf) -> Vec<Hash> {
    merkle::leaves(key, (0..block.records()).map(|r| block.record(r)))
}

/// Splits a block into fields. An error names its column.
fn parse<'a>(
    raw: &'a RawBlock,
    dialect: &Dialect,
    names: &[String],
) -> Result<Block<'a>, TableError> {
    Block::parse(raw, dialect, Some(names.len())).map_err(|mut error| {
        if let Some((number, name)) = &mut error.place.column {
            *name = names.get(*number - 1).cloned().unwrap_or_default();
        }
        error
    })
}

fn origin(raw: &RawBlock, dialect: &Dialect) -> BlockOrigin {
    let header_rows = u64::from(dialect.header);
    BlockOrigin {
        first: raw.first_record - header_rows,
        other_rows: raw.skipped + header_rows,
        gaps: raw.gaps.clone(),
        bytes: raw.bytes.len() as u64,
    }
}
