//! Examines a CSV file: the kinds of its columns and its Merkle root.

use std::io::Read;

use medveil_deid_core::code::calendar::Order;
use medveil_deid_core::csv::block::Block;
use medveil_deid_core::csv::blocks::{Blocks, RawBlock};
use medveil_deid_core::csv::dialect::Dialect;
use medveil_deid_core::detect::{ColumnFinding, TableScanner};
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::merkle::Builder;
use medveil_deid_core::study::{Prf, Suite};
use medveil_deid_core::{detect, pipeline};
use medveil_treatment::{SUBJECT_KINDS, TableSpelling, find_subject};

use super::open::{OpenCsv, open};
use super::reader::leaves_of;
use crate::head::TableHead;
use crate::memo::memoised;

/// The number of records from which kinds are detected before a run starts.
const DETECTION_RECORDS: usize = 4096;

/// The Merkle root of a CSV file over header and records, with leaves under `key`.
pub(crate) fn hash(
    key: &Prf,
    mut input: impl Read + Send,
    dialect: Dialect,
    suite: Suite,
    job: &Job<'_>,
) -> Result<Side, TableError> {
    let mut tree = Builder::new(suite);
    if dialect != dialect.released() {
        let mut opened = open(input, &Job { hints: dialect.hints(), ..*job })?;
        let dialect = opened.dialect;
        let mut bytes = dialect.mark_len() as u64;
        if let Some(header) = &opened.header {
            let raw = RawBlock::of_record(header);
            tree.extend(&leaves_of(&Block::parse(&raw, &dialect, None)?, key));
            bytes += header.len() as u64;
        }
        return grow(|| opened.next_block(job), dialect, (tree, bytes), key, job);
    }
    let mut head = vec![0; dialect.mark_len()];
    input.read_exact(&mut head)?;
    let mut blocks = Blocks::new(input, &head, dialect, job.block_size(), job.max_record);
    let next = || {
        job.check()?;
        blocks.next_block()
    };
    grow(next, dialect, (tree, head.len() as u64), key, job)
}

/// Adds the leaves of all blocks to a tree, and sums their bytes.
fn grow(
    next: impl FnMut() -> Result<Option<RawBlock>, TableError> + Send,
    dialect: Dialect,
    (mut tree, mut bytes): (Builder, u64),
    key: &Prf,
    job: &Job<'_>,
) -> Result<Side, TableError> {
    pipeline::run(
        job.width(),
        next,
        |raw| {
            let block = Block::parse(&raw, &dialect, None)?;
            let leaves = leaves_of(&block, key);
            let size: usize = (0..block.records()).map(|r| block.record(r).len()).sum();
            Ok((leaves, size as u64))
        },
        |(leaves, size)| {
            tree.extend(&leaves);
            bytes += size;
            (job.progress)(size);
            Ok(())
        },
    )?;
    let records = tree.count().saturating_sub(u64::from(dialect.header));
    Ok(Side::new(&tree, records, bytes))
}

pub(crate) fn scan_block(block: &Block<'_>, scanner: &mut TableScanner) {
    // Column by column, because the cells of a column are alike. Only a few records at once, so
    // that they stay in the fastest cache.
    const RECORDS: usize = 64;
    for first in (0..block.records()).step_by(RECORDS) {
        let records = first..block.records().min(first + RECORDS);
        for column in 0..block.columns() {
            scanner.cells(column, block.cell_bytes(records.clone(), column));
        }
    }
}

/// Detects the column that names the patients, from the first records.
fn detect_subject<R: Read>(opened: &OpenCsv<R>) -> Result<Option<usize>, TableError> {
    let names: Vec<&str> = opened.names.iter().map(String::as_str).collect();
    let mut scanner = TableScanner::new(&names, detect::Options::default());
    if let Some(raw) = &opened.first {
        let block = Block::parse(raw, &opened.dialect, Some(names.len()))?;
        let records = block.records().min(DETECTION_RECORDS);
        for column in 0..names.len() {
            scanner.cells(column, block.cell_bytes(0..records, column));
            // No later column comes before the first of the best kind.
            if scanner.finding(column).kind == Some(SUBJECT_KINDS[0]) {
                return Ok(Some(column));
            }
        }
    }
    Ok(find_subject(&scanner.finish()))
}

fn detect_columns<R: Read>(opened: &OpenCsv<R>) -> Result<Vec<ColumnFinding>, TableError> {
    memoised(opened.learnt.as_ref().map(|learnt| &learnt.findings), || {
        let parse = |raw| Block::parse(raw, &opened.dialect, Some(opened.names.len()));
        let block = opened.first.as_ref().map(parse).transpose()?;
        // One column after the other, so that a wide table needs only one scanner at a time.
        let findings = opened.names.iter().enumerate().map(|(column, name)| {
            let mut scanner = TableScanner::new(&[name], detect::Options::default());
            if let Some(block) = &block {
                let records = block.records().min(DETECTION_RECORDS);
                scanner.cells(0, block.cell_bytes(0..records, column));
            }
            scanner.finding(0)
        });
        Ok(findings.collect())
    })
}

impl<R: Read> TableHead for OpenCsv<R> {
    fn headers(&self) -> Result<Vec<String>, TableError> {
        Ok(self.names.clone())
    }

    fn detect_first(&self) -> Result<Vec<ColumnFinding>, TableError> {
        detect_columns(self)
    }

    fn subject(&self) -> Result<Option<usize>, TableError> {
        detect_subject(self)
    }

    fn rounded(&mut self) -> Result<Vec<usize>, TableError> {
        Ok(self.reading()?.rounded().collect())
    }

    fn spelling(&mut self, _: usize, _: Order) -> Result<(TableSpelling, u8), TableError> {
        Ok((self.reading()?, self.dialect.delimiter))
    }
}
