//! A sample of records as fingerprints and numbers, from which the utility figures are computed.
//!
//! The number of a record alone decides whether it is in the sample. The choice is fixed and
//! pseudorandom, so that it matches no period in the data. When the sample exceeds its cap, each
//! record stays with probability one half, again by its number. So the sample does not depend on
//! threads, memory or how the input was cut. The figures are summed in source order, and are the
//! same to the last bit.

use std::io;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_anonymity::fingerprint::{SEED, push, spread};
use medveil_anonymity::utility::{number, plain};

/// The highest number of cells in the sample. Each takes 16 bytes, both before and after.
const CELLS: usize = 1 << 19;
/// The highest number of records in the sample. More would not visibly improve the figures.
const RECORDS: usize = 1 << 15;
const FEWEST: usize = 1 << 10;

/// The data that are kept of a value.
#[derive(Clone, Copy, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
pub(crate) struct SampledValue {
    /// The fingerprint of the value; [`EMPTY`](SampledValue::EMPTY) if it is missing.
    pub(crate) fingerprint: u64,
    /// The value as a number, or NaN.
    #[borsh(serialize_with = "write_bits", deserialize_with = "read_bits")]
    pub(crate) number: f64,
}

/// A record of the sample.
#[derive(Clone, Debug, BorshSerialize, BorshDeserialize)]
pub(crate) struct Row {
    rank: u64,
    /// The raw value of each column.
    pub(crate) raw: Box<[SampledValue]>,
    /// The released value of each column; `None` if the record was dropped.
    pub(crate) released: Option<Box<[SampledValue]>>,
}

/// One column of the sample, in source order.
#[derive(Default)]
pub(super) struct Cells {
    /// The raw value of each record.
    pub(super) raw: Vec<SampledValue>,
    /// The raw and the released value of each record that was not dropped.
    pub(super) pairs: Vec<(SampledValue, SampledValue)>,
}

impl Cells {
    /// Replaces the cells with those of a column.
    pub(super) fn gather(&mut self, rows: &[Row], column: usize) {
        self.raw.clear();
        self.pairs.clear();
        for row in rows {
            let raw = row.raw[column];
            self.raw.push(raw);
            self.pairs.extend(row.released.as_ref().map(|released| (raw, released[column])));
        }
    }

    pub(super) fn released(&self) -> impl Iterator<Item = SampledValue> {
        self.pairs.iter().map(|(_, released)| *released)
    }
}

/// The sample so far, in source order.
#[derive(Clone, Debug, BorshSerialize, BorshDeserialize)]
pub(crate) struct Sample {
    pub(crate) rows: Vec<Row>,
    cap: usize,
    limit: u64,
}

/// Decides which records a part takes into the sample.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Choice {
    limit: u64,
}

impl Choice {
    /// Takes about every `stride`-th record.
    pub(crate) fn every(stride: u64) -> Choice {
        Choice { limit: u64::MAX / stride.max(1) }
    }

    /// Leaves out the records that a sample at this [level](Sample::level) would discard.
    pub(super) fn within(self, level: u32) -> Choice {
        Choice { limit: self.limit.min(u64::MAX.unbounded_shr(level)) }
    }

    /// The record of number `index` for the sample, if it belongs there.
    pub(crate) fn take<'a>(
        self,
        index: u64,
        columns: usize,
        raw: impl Fn(usize) -> &'a str,
        released: Option<impl Fn(usize) -> &'a str>,
    ) -> Option<Row> {
        let rank = spread(index);
        (rank <= self.limit).then(|| {
            let before: Box<[_]> = (0..columns).map(|c| SampledValue::raw(raw(c))).collect();
            let released = released.map(|released| {
                before.iter().enumerate().map(|(c, raw)| raw.released_as(released(c))).collect()
            });
            Row { rank, raw: before, released }
        })
    }
}

impl Sample {
    /// An empty sample for records with this number of columns.
    pub(crate) fn new(columns: usize) -> Self {
        Sample {
            rows: Vec::new(),
            cap: (CELLS / columns.max(1)).clamp(FEWEST, RECORDS),
            limit: u64::MAX,
        }
    }

    /// How often the sample has been halved.
    pub(super) fn level(&self) -> u32 {
        self.limit.leading_zeros()
    }

    /// Adds the sample of the next part of the table.
    pub(crate) fn join(&mut self, part: Sample) {
        self.limit = self.limit.min(part.limit);
        self.rows.retain(|row| row.rank <= self.limit);
        self.extend(part.rows);
    }

    /// Adds the next records in source order.
    pub(crate) fn extend(&mut self, rows: Vec<Row>) {
        for row in rows {
            if row.rank > self.limit {
                continue;
            }
            self.rows.push(row);
            while self.rows.len() > self.cap {
                self.limit /= 2;
                let limit = self.limit;
                self.rows.retain(|row| row.rank <= limit);
            }
        }
    }
}

impl SampledValue {
    /// The fingerprint of a missing value. Only the empty text has it.
    pub(crate) const EMPTY: u64 = 0;

    fn raw(text: &str) -> SampledValue {
        SampledValue { fingerprint: mark(text), number: plain(text).unwrap_or(f64::NAN) }
    }

    fn released_as(self, text: &str) -> SampledValue {
        let fingerprint = mark(text);
        if fingerprint == self.fingerprint && !self.number.is_nan() {
            return self;
        }
        SampledValue { fingerprint, number: number(text).unwrap_or(f64::NAN) }
    }

    pub(crate) fn is_empty(self) -> bool {
        self.fingerprint == SampledValue::EMPTY
    }
}

/// Borsh refuses NaN as a number.
fn write_bits(number: &f64, out: &mut impl io::Write) -> io::Result<()> {
    number.to_bits().serialize(out)
}

fn read_bits(from: &mut impl io::Read) -> io::Result<f64> {
    u64::deserialize_reader(from).map(f64::from_bits)
}

fn mark(text: &str) -> u64 {
    if text.is_empty() { SampledValue::EMPTY } else { push(SEED, text) | 1 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sample_does_not_depend_on_how_the_input_was_cut() {
        let take = |from: u64, to: u64| -> Vec<Row> {
            (from..to).filter_map(|i| Choice::every(3).take(i, 1, |_| "x", Some(|_| "y"))).collect()
        };
        let ranks = |cuts: &[u64]| {
            let mut sample = Sample { cap: 100, ..Sample::new(1) };
            cuts.windows(2).for_each(|w| sample.extend(take(w[0], w[1])));
            sample.rows.iter().map(|row| row.rank).collect::<Vec<_>>()
        };
        let whole = ranks(&[0, 5000]);
        assert!((30..=100).contains(&whole.len()), "{}", whole.len());
        assert_eq!(whole, ranks(&[0, 7, 1000, 1001, 4999, 5000]));
    }
}
