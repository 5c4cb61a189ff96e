//! Decodes a table of any format into blocks of records. Every job that reads a table starts here.

use medveil_deid_core::csv::block::Block;
use medveil_deid_core::csv::dialect::Around;
use medveil_deid_core::detect::TableScanner;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_deid_core::study::Prf;

use crate::block::{ColumnBlock, ReadExtent, TextRows};
use crate::csv::reader::CsvReader;
use crate::head::TableHead;
use crate::input::{Codec, TableInput};
use crate::parquet::batch::BatchText;
use crate::parquet::look::ParquetHead;
use crate::parquet::reader::ParquetReader;

/// An open table.
pub(crate) enum TableReader {
    Csv(Box<CsvReader>),
    Parquet(Box<ParquetReader>),
}

/// Consecutive records as text.
pub(crate) struct TextBlock<'a> {
    cells: TextCells<'a>,
    /// The number of the first record, from 0.
    pub(crate) first: u64,
}

enum TextCells<'a> {
    Csv(&'a Block<'a>),
    Parquet(&'a BatchText),
}

impl TableReader {
    /// Opens a table for a job that needs all its records.
    pub(crate) fn open(input: TableInput<'_>, job: &Job<'_>) -> Result<Self, TableError> {
        TableReader::open_head(input.whole()?, job)
    }

    /// Opens a table for a job that needs only its first records.
    pub(crate) fn open_head(input: TableInput<'_>, job: &Job<'_>) -> Result<Self, TableError> {
        Ok(match input.codec {
            Codec::Csv => TableReader::Csv(CsvReader::open(input.file, input.cache, job)?.into()),
            Codec::Parquet => TableReader::Parquet(ParquetReader::open(input.file)?.into()),
        })
    }

    /// The names of the columns.
    pub(crate) fn names(&self) -> &[String] {
        match self {
            TableReader::Csv(reader) => &reader.0.names,
            TableReader::Parquet(reader) => &reader.names,
        }
    }

    /// Lets `examine` see the first records. It must come before they are read.
    pub(crate) fn with_head<T>(
        &mut self,
        job: &Job<'_>,
        examine: impl FnOnce(&mut dyn TableHead) -> T,
    ) -> T {
        match self {
            TableReader::Csv(reader) => examine(&mut reader.0),
            TableReader::Parquet(reader) => examine(&mut ParquetHead::new(&reader.source, job)),
        }
    }

    /// Lets `examine` see the first block; `None` if the table has no records.
    pub(crate) fn with_first_block<T>(
        &self,
        job: &Job<'_>,
        examine: impl FnOnce(&TextBlock<'_>) -> T,
    ) -> Result<Option<T>, TableError> {
        let examine = |cells: TextCells<'_>| examine(&TextBlock { cells, first: 0 });
        Ok(match self {
            TableReader::Csv(reader) => {
                reader.first_block()?.map(|block| examine(TextCells::Csv(&block)))
            }
            TableReader::Parquet(reader) => {
                reader.first_batch(job)?.map(|batch| examine(TextCells::Parquet(&batch)))
            }
        })
    }

    /// Runs `work` on every block, on all threads. `each` gets the results in order, with the bytes
    /// of each block. If `columns` names any, the others may seem empty.
    pub(crate) fn read<T: Send>(
        &mut self,
        columns: &[usize],
        job: &Job<'_>,
        work: impl Fn(&TextBlock<'_>) -> Result<T, TableError> + Sync,
        mut each: impl FnMut(T, u64) -> Result<(), TableError>,
    ) -> Result<(), TableError> {
        let each = &mut |(result, bytes)| each(result, bytes);
        match self {
            TableReader::Csv(reader) => {
                let work = |block: &Block<'_>, first: u64| {
                    work(&TextBlock { cells: TextCells::Csv(block), first })
                };
                reader.read(job, &work, each)
            }
            TableReader::Parquet(reader) => {
                let work = |batch: &BatchText, first: u64| {
                    work(&TextBlock { cells: TextCells::Parquet(batch), first })
                };
                reader.read(columns, job, &work, each)
            }
        }
    }

    /// Like [`read`](Self::read), with all columns encoded and the leaves under `leaf_key`.
    pub(crate) fn encode<T: Send>(
        &mut self,
        extent: ReadExtent,
        leaf_key: &Prf,
        job: &Job<'_>,
        work: &(dyn Fn(ColumnBlock) -> Result<T, TableError> + Sync),
        each: &mut dyn FnMut(T) -> Result<(), TableError>,
    ) -> Result<(), TableError> {
        match self {
            TableReader::Csv(reader) => reader.encode(extent, leaf_key, job, work, each),
            TableReader::Parquet(reader) => reader.encode(extent, leaf_key, job, work, each),
        }
    }

    /// Numbers the encoded records from `first`. Only Parquet can be a partition of a table.
    pub(crate) fn count_from(&mut self, first: u64) {
        if let TableReader::Parquet(reader) = self {
            reader.first = first;
        }
    }

    /// Fails for a column whose type has no text.
    pub(crate) fn check_readable(&self, column: usize) -> Result<(), TableError> {
        match self {
            TableReader::Csv(_) => Ok(()),
            TableReader::Parquet(reader) => reader.check_readable(column),
        }
    }

    /// Whether a record without any value is no record. Spreadsheets write such lines for rows
    /// that were cleared, whereas a typed format has only the records that its writer meant.
    pub(crate) fn drops_empty(&self) -> bool {
        matches!(self, TableReader::Csv(_))
    }

    /// The counts of the rows that are no records, once the whole table has been read.
    pub(crate) fn other_rows(&self) -> Around {
        match self {
            TableReader::Csv(reader) => reader.0.other_rows(),
            TableReader::Parquet(_) => Around::default(),
        }
    }

    /// How the table is written, if the format leaves a choice. It follows the reading.
    pub(crate) fn describe(&self) -> String {
        match self {
            TableReader::Csv(reader) => reader.0.describe(),
            TableReader::Parquet(_) => String::new(),
        }
    }
}

impl TextBlock<'_> {
    /// The row that a person sees in the file, for a record of this block.
    pub(crate) fn row_in_file(&self, record: usize) -> u64 {
        match self.cells {
            TextCells::Csv(block) => block.row(block.first_record + 1 + record as u64),
            TextCells::Parquet(_) => self.first + 1 + record as u64,
        }
    }

    /// Passes all cells to a detector.
    pub(crate) fn scan(&self, scanner: &mut TableScanner) {
        match self.cells {
            TextCells::Csv(block) => crate::csv::look::scan_block(block, scanner),
            TextCells::Parquet(batch) => batch.scan(scanner),
        }
    }
}

impl TextRows for TextBlock<'_> {
    fn rows(&self) -> usize {
        match self.cells {
            TextCells::Csv(block) => block.records(),
            TextCells::Parquet(batch) => batch.rows(),
        }
    }

    #[inline(always)]
    fn text(&self, row: usize, column: usize) -> &str {
        match self.cells {
            TextCells::Csv(block) => block.text(row, column),
            TextCells::Parquet(batch) => batch.text(row, column),
        }
    }

    fn repeated(&self, column: usize) -> Vec<bool> {
        match self.cells {
            TextCells::Csv(block) => block.repeated(column),
            TextCells::Parquet(batch) => batch.repeated(column),
        }
    }
}
