//! Samples the values of whole columns.
//!
//! A sample holds the values whose record numbers have the lowest hashes. So it does not depend on
//! blocks, threads or partitions, and the samples of parts merge into that of the whole.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::cell;
use medveil_deid_core::detect::{ColumnFinding, Options, TableScanner};
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_schema::Cells;
use smol_str::SmolStr;

use crate::block::TextRows;
use crate::input::TableInput;
use crate::reader::TableReader;

/// The number of values in a column's sample.
const VALUES: usize = 1024;
/// So many values are displaced from a sample at once.
const SURPLUS: usize = 256;
/// The number of bytes that are kept of a value.
const LONGEST: usize = 512;

/// Samples of some columns of a table. Missing values are left out.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub struct ColumnSamples {
    records: u64,
    columns: BTreeMap<usize, Candidates>,
}

/// The values of a column's sample, and up to [`SURPLUS`] that no longer belong to it.
#[derive(BorshSerialize, BorshDeserialize)]
struct Candidates {
    /// Record numbers and values.
    values: Vec<(u64, SmolStr)>,
    /// The rank above which no value can enter the sample any more.
    bound: u64,
}

impl ColumnSamples {
    /// The number of records that were read.
    pub fn records(&self) -> u64 {
        self.records
    }

    /// What the sample of a column shows; `None` if it has no value.
    pub fn finding(&self, column: usize, name: &str) -> Option<ColumnFinding> {
        let candidates = self.columns.get(&column).filter(|it| !it.values.is_empty())?;
        let mut values = Vec::from_iter(&candidates.values);
        values.sort_unstable_by_key(|(record, _)| rank(*record));
        values.truncate(VALUES);
        values.sort_unstable();
        let mut scanner = TableScanner::new(&[name], Options::default());
        scanner.cells(0, values.iter().map(|(_, text)| text.as_bytes()));
        scanner.finish().pop()
    }

    /// Samples some columns of the table's next block, in a pass that reads it for another purpose.
    pub fn add(&mut self, block: &dyn Cells, columns: &[usize]) {
        /// Below this rank, so few rows qualify that they are best read one by one.
        const RARE: u64 = u64::MAX / 64;

        let first = self.records;
        let rare = (0..block.rows()).filter(|row| rank(first + *row as u64) <= RARE);
        let rare = if columns.is_empty() { Vec::new() } else { Vec::from_iter(rare) };
        for &at in columns {
            let sample = self.columns.entry(at).or_default();
            if sample.bound > RARE {
                let (texts, codes) = block.dictionary(at);
                sample.offer_column(first, &texts, &codes);
            } else {
                rare.iter()
                    .for_each(|&row| sample.offer(first + row as u64, || block.text(row, at)));
            }
        }
        self.records += block.rows() as u64;
    }

    /// Adds the samples of other records.
    pub(crate) fn merge(&mut self, other: ColumnSamples) {
        self.records += other.records;
        for (column, more) in other.columns {
            let all = self.columns.entry(column).or_default();
            for (record, text) in more.values {
                if rank(record) <= all.bound {
                    all.push(record, text);
                }
            }
        }
    }
}

impl Candidates {
    /// Offers the [dictionary](Cells::dictionary) of a block that begins with record `first`.
    fn offer_column(&mut self, first: u64, texts: &[&str], codes: &[u32]) {
        const GROUP: usize = 16;

        // A variable of a long table is empty in most rows.
        let is_zero_empty = texts.first().is_some_and(|text| text.is_empty());
        let (groups, rest) = codes.as_chunks::<GROUP>();
        let is_filled = |codes: &[u32; GROUP]| codes.iter().fold(0, |all, code| all | code) != 0;
        let filled = groups.iter().enumerate().filter(|(_, it)| !is_zero_empty || is_filled(it));
        for (group, codes) in filled.map(|(at, it)| (at, &it[..])).chain([(groups.len(), rest)]) {
            for (record, code) in (first + (GROUP * group) as u64..).zip(codes) {
                if *code != 0 || !is_zero_empty {
                    self.offer(record, || texts[*code as usize]);
                }
            }
        }
    }

    #[inline]
    fn offer<'a>(&mut self, record: u64, text: impl FnOnce() -> &'a str) {
        if rank(record) > self.bound {
            return;
        }
        let text = text();
        let text = &text[..text.floor_char_boundary(LONGEST)];
        if !text.is_empty() && !cell::is_missing(&cell::text(text)) {
            self.push(record, text.into());
        }
    }

    fn push(&mut self, record: u64, text: SmolStr) {
        if self.values.len() == self.values.capacity() {
            // Doubling would go far beyond the most that a sample holds, in every column.
            let size = (4 * self.values.len()).clamp(16, VALUES + SURPLUS);
            self.values.reserve_exact(size.saturating_sub(self.values.len()));
        }
        self.values.push((record, text));
        if self.values.len() == VALUES + SURPLUS {
            self.values.select_nth_unstable_by_key(VALUES - 1, |(record, _)| rank(*record));
            self.values.truncate(VALUES);
            self.bound = rank(self.values[VALUES - 1].0);
        }
    }
}

impl Default for Candidates {
    fn default() -> Self {
        Candidates { values: Vec::new(), bound: u64::MAX }
    }
}

/// Samples some columns of records that follow `before` others in their table.
///
/// # Errors
/// The first fault in the order of the file.
pub fn sample(
    input: TableInput<'_>,
    columns: &[usize],
    before: u64,
    job: &Job<'_>,
) -> Result<ColumnSamples, TableError> {
    let bounds: Vec<_> = columns.iter().map(|at| (*at, AtomicU64::new(u64::MAX))).collect();
    let mut all = ColumnSamples::default();
    TableReader::open(input, job)?.read(
        columns,
        job,
        |rows| {
            let bounds = bounds.iter().map(|(at, bound)| (*at, bound.load(Ordering::Relaxed)));
            let records = (before + rows.first, rows.rows());
            Ok(sample_block(records, |row, at| rows.text(row, at), bounds))
        },
        |part, _| {
            all.merge(part);
            for (column, bound) in &bounds {
                bound.store(all.columns[column].bound, Ordering::Relaxed);
            }
            Ok(())
        },
    )?;
    Ok(all)
}

/// Samples a block of `rows` records from number `first` on. `bounds` has the columns, each with
/// the highest rank that is still of use.
fn sample_block<'a>(
    (first, rows): (u64, usize),
    text: impl Fn(usize, usize) -> &'a str,
    bounds: impl Iterator<Item = (usize, u64)>,
) -> ColumnSamples {
    let bounds: Vec<_> = bounds.collect();
    let highest = bounds.iter().map(|(_, bound)| *bound).max();
    let useful = Vec::from_iter((0..rows).filter(|row| Some(rank(first + *row as u64)) <= highest));
    let mut part = ColumnSamples { records: rows as u64, ..ColumnSamples::default() };
    for (column, bound) in bounds {
        let mut sample = Candidates { values: Vec::new(), bound };
        useful.iter().for_each(|&row| sample.offer(first + row as u64, || text(row, column)));
        part.columns.insert(column, sample);
    }
    part
}

/// Fibonacci hashing: a bijection whose lowest values are spread evenly over the records.
fn rank(record: u64) -> u64 {
    record.wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One column.
    struct Block<'a>(&'a [&'a str]);

    impl Cells for Block<'_> {
        fn rows(&self) -> usize {
            self.0.len()
        }

        fn columns(&self) -> usize {
            1
        }

        fn text(&self, row: usize, _: usize) -> &str {
            self.0[row]
        }
    }

    #[test]
    fn the_values_with_the_lowest_ranks_stay_among_the_candidates() {
        for gap in [1, 40] {
            let cells =
                Vec::from_iter((0..99_999).map(|row| if row % gap == 39 % gap { "a" } else { "" }));
            let mut samples = ColumnSamples::default();
            cells.chunks(1000).for_each(|block| samples.add(&Block(block), &[0]));

            let filled = (0..).zip(&cells).filter(|(_, cell)| !cell.is_empty());
            let mut expected = Vec::from_iter(filled.map(|(record, _)| rank(record)));
            let mut found = Vec::from_iter(samples.columns[&0].values.iter().map(|it| rank(it.0)));
            expected.sort_unstable();
            found.sort_unstable();
            assert_eq!(found[..VALUES], expected[..VALUES]);
        }
    }
}
