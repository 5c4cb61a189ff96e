//! Delimited text. A record is its exact bytes, with its line end.

use std::io::Read;
use std::path::{Path, PathBuf};

use medveil_deid_core::cell::same_header;
use medveil_deid_core::csv::block::Block;
use medveil_deid_core::csv::blocks::{Blocks, RawBlock};
use medveil_deid_core::csv::dialect::Dialect;
use medveil_deid_core::csv::encoding::UTF8_MARK;
use medveil_deid_core::detect::{self, ColumnFinding};
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::study::{Prf, Suite};
use medveil_scratch::{Content, Storage};
use medveil_table::{Codec, Written, clean_csv};

use super::FormatError;
use super::contract::{Facts, FileFormat};
use super::layout::{Layout, MAX_RECORD, RecordAccess, RecordIndex, write_chosen};
use super::recognise::UnknownFile;
use crate::source::Source;
use crate::source_error::SourceError;

/// Delimited text. It takes every file that no other format claims.
#[derive(Debug)]
pub(super) struct CsvFiles;

impl FileFormat for CsvFiles {
    fn facts(&self) -> &'static Facts {
        const FACTS: Facts = Facts {
            name: "CSV",
            endings: &["csv", "tsv"],
            is_delimited: true,
            is_doubtful: true,
            ..Facts::USUAL
        };
        &FACTS
    }

    fn recognises(&self, _: &UnknownFile<'_>) -> Result<bool, SourceError> {
        Ok(true)
    }

    fn is_described(&self, description: &str) -> bool {
        description.starts_with("csv")
    }

    fn scan(
        &self,
        source: &Source,
        options: detect::Options,
        job: &Job<'_>,
    ) -> Result<(String, Vec<ColumnFinding>), FormatError> {
        Ok(medveil_table::scan(source.open_table(Codec::Csv)?, options, job)?)
    }

    fn hash(
        &self,
        source: &Source,
        written: Written<'_>,
        leaves: &Prf,
        suite: Suite,
        job: &Job<'_>,
    ) -> Result<Option<Side>, FormatError> {
        Ok(medveil_table::hash(source.open_table(Codec::Csv)?, written, leaves, suite, job)?)
    }

    fn table(&self) -> Option<Codec> {
        Some(Codec::Csv)
    }

    fn access(&'static self) -> Option<&'static dyn RecordAccess> {
        Some(self)
    }
}

impl RecordAccess for CsvFiles {
    fn index(&self, layout: Layout, path: &Path) -> Result<Box<dyn RecordIndex>, String> {
        let source = layout.dialect.ok_or(NO_DIALECT)?;
        Ok(Box::new(CountedCsv::open(path, source)?))
    }

    fn patient(
        &self,
        layout: Layout,
        header: Option<&[u8]>,
        record: &[u8],
        column: &str,
    ) -> Option<String> {
        let bytes = [header.unwrap_or_default(), record].concat();
        let dialect = Dialect { mark: false, ..layout.dialect? };
        let mut first = None;
        let mut keep = |patient: Option<&str>| {
            first.get_or_insert_with(|| patient.map(str::to_owned));
        };
        patients(&bytes[..], &dialect, column, &mut keep).ok()?;
        first?
    }

    fn names(&self, layout: Layout, header: &[u8]) -> Option<Vec<String>> {
        cells(header, &layout.dialect?)
    }

    fn cells(&self, layout: Layout, record: &[u8]) -> Option<Vec<Option<String>>> {
        Some(cells(record, &layout.dialect?)?.into_iter().map(Some).collect())
    }
}

const NO_DIALECT: &str = "its dialect is not known";
const CHANGED: &str = "it was changed while it was read";

/// The number of bytes that are split into records at once.
const BLOCK: usize = 1 << 20;

/// A file whose records have been counted. They are read from disk, a block at a time.
struct CountedCsv {
    path: PathBuf,
    /// The records in memory, if the file has another encoding or rows that are no records.
    cleaned: Option<Vec<u8>>,
    dialect: Dialect,
    header: Option<Vec<u8>>,
    count: u64,
}

impl CountedCsv {
    fn open(path: &Path, source: Dialect) -> Result<CountedCsv, String> {
        let dialect = source.released();
        let clean = || {
            let bytes = medveil_scratch::read(path).map_err(|error| error.to_string())?;
            clean_csv(bytes, &source, MAX_RECORD).map_err(|error| error.to_string())
        };
        let cleaned = (source != dialect).then(clean).transpose()?;
        let table = CountedCsv { path: path.to_owned(), cleaned, dialect, header: None, count: 0 };
        let (mut header, mut count) = (None, 0);
        blocks(table.reader()?, &dialect, |block, first| {
            if first > 0 {
                header = Some(block.record(0).to_vec());
            }
            count += (block.records() - first) as u64;
            Ok(1)
        })?;
        Ok(CountedCsv { header, count, ..table })
    }

    fn reader(&self) -> Result<Box<dyn Read + '_>, String> {
        Ok(match &self.cleaned {
            Some(bytes) => Box::new(&bytes[..]),
            None => Box::new(Content::open(&self.path).map_err(|error| error.to_string())?),
        })
    }
}

impl RecordIndex for CountedCsv {
    fn count(&self) -> u64 {
        self.count
    }

    fn each(&self, each: &mut dyn FnMut(u64, &[u8])) -> Result<(), String> {
        let mut number = 0;
        blocks(self.reader()?, &self.dialect, |block, first| {
            if number + (block.records() - first) as u64 > self.count {
                return Err(CHANGED.to_owned());
            }
            for record in first..block.records() {
                each(number, block.record(record));
                number += 1;
            }
            Ok(1)
        })?;
        if number == self.count { Ok(()) } else { Err(CHANGED.to_owned()) }
    }

    fn write_part(&self, chosen: &[u64], to: &Path, storage: &Storage) -> Result<(), String> {
        let head = [&UTF8_MARK[..self.dialect.mark_len()], self.header().unwrap_or_default()];
        write_chosen(self, &head.concat(), chosen, to, storage)
    }

    fn patients(&self, column: &str) -> Result<Vec<Option<String>>, String> {
        let mut all = Vec::new();
        self.each_patient(column, &mut |patient| all.push(patient.map(str::to_owned)))?;
        Ok(all)
    }

    fn each_patient(&self, column: &str, each: &mut dyn FnMut(Option<&str>)) -> Result<(), String> {
        patients(self.reader()?, &self.dialect, column, each)
    }

    fn header(&self) -> Option<&[u8]> {
        self.header.as_deref()
    }
}

/// Passes the value of a column in each record to `each`.
fn patients(
    input: impl Read,
    dialect: &Dialect,
    column: &str,
    each: &mut dyn FnMut(Option<&str>),
) -> Result<(), String> {
    let mut position = None;
    blocks(input, dialect, |block, first| {
        let is_named = |at: &usize| match dialect.header {
            true => same_header(block.text(0, *at), column),
            false => format!("column{}", at + 1) == column,
        };
        position = position.or_else(|| (0..block.columns()).find(is_named));
        let at = position.ok_or_else(|| format!("there is no column `{column}`"))?;
        for record in first..block.records() {
            each(Some(block.text(record, at).trim()).filter(|patient| !patient.is_empty()));
        }
        Ok(at + 1)
    })
}

/// Passes each block to `each`, with the index of its first record after the header. `each` returns
/// how many leading columns it reads, and later blocks may leave the others uncut.
fn blocks(
    mut input: impl Read,
    dialect: &Dialect,
    mut each: impl FnMut(&Block<'_>, usize) -> Result<usize, String>,
) -> Result<(), String> {
    let mut mark = vec![0; dialect.mark_len()];
    input.read_exact(&mut mark).map_err(|_| "shorter than its byte-order mark")?;
    let mut blocks = Blocks::new(input, &mark, *dialect, BLOCK, MAX_RECORD);
    let (mut columns, mut front) = (None, 0);
    while let Some(raw) = blocks.next_block().map_err(|error| error.to_string())? {
        let block = match columns {
            Some(columns) => Block::parse_front(&raw, dialect, columns, front),
            None => Block::parse(&raw, dialect, None),
        };
        let block = block.map_err(|error| error.to_string())?;
        front = each(&block, usize::from(dialect.header && columns.is_none()))?;
        columns.get_or_insert(block.columns());
    }
    Ok(())
}

fn cells(record: &[u8], dialect: &Dialect) -> Option<Vec<String>> {
    let raw = RawBlock::of_record(record);
    let block = Block::parse(&raw, dialect, None).ok()?;
    (block.records() == 1)
        .then(|| (0..block.columns()).map(|column| block.text(0, column).to_owned()).collect())
}
