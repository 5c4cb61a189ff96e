//! Federated quantiles, by an iterative search over a grid.
//!
//! The number of patients below a place is a sum over hospitals. Each round cuts the range of every
//! quantile into 36 parts, so three rounds leave one place: that of the pooled records. Only
//! quantiles that the rules allow are looked for, since all hospitals see the ranges.

use borsh::{BorshDeserialize, BorshSerialize};

use super::numbers::{Sums, impossible_sum};
use crate::error::JobError;
use crate::quantiles::{GRID, Ranked, amount};

/// The parts of a range, and the width of one in the first round.
const PARTS: u32 = 36;
const FIRST: u32 = PARTS * PARTS;
const _: () = assert!(FIRST * PARTS >= GRID);

/// The ranges in which the quantiles lie.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub(super) struct Ranges {
    /// The width of a part. It is 0 when all are found.
    width: u32,
    /// For each quantile, the index of its list of amounts and the start of its range.
    starts: Vec<(u32, u32)>,
}

impl Ranges {
    pub(super) fn length(&self) -> usize {
        self.starts.len() * (PARTS as usize - 1)
    }

    /// A hospital's patients below each cut. `None` if a list does not exist.
    pub(super) fn write(&self, lists: &[Option<&Ranked>]) -> Option<Vec<i128>> {
        let mut numbers = Vec::with_capacity(self.length());
        for (list, start) in &self.starts {
            let ranked = lists.get(*list as usize)?;
            let cuts = (1..PARTS).map(|part| start.saturating_add(self.width.saturating_mul(part)));
            numbers.extend(cuts.map(|cut| i128::from(ranked.map_or(0, |of| of.below(cut)))));
        }
        Some(numbers)
    }
}

/// The combiner's side.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub(super) struct Search {
    ranges: Ranges,
    /// The rank of each quantile.
    ranks: Vec<u64>,
}

impl Search {
    /// The search for some ranks, each in a figure.
    pub(super) fn new(wanted: Vec<(u32, u64)>) -> Search {
        let (starts, ranks) = wanted.into_iter().map(|(figure, rank)| ((figure, 0), rank)).unzip();
        Search { ranges: Ranges { width: FIRST, starts }, ranks }
    }

    /// The ranges of the next round, if one is needed.
    pub(super) fn open(&self) -> Option<&Ranges> {
        Some(&self.ranges).filter(|ranges| ranges.width > 0 && !ranges.starts.is_empty())
    }

    /// Takes in the sum of a round.
    pub(super) fn narrow(&mut self, sum: &[i128]) -> Result<(), JobError> {
        let (mut sums, width) = (Sums(sum), self.ranges.width);
        for ((_, start), rank) in self.ranges.starts.iter_mut().zip(&self.ranks) {
            let below = sums.take(PARTS as usize - 1);
            *start += width * below.partition_point(|count| *count < i128::from(*rank)) as u32;
            if !below.is_sorted() || *start >= GRID {
                return Err(impossible_sum());
            }
        }
        self.ranges.width /= PARTS;
        Ok(())
    }

    /// The amounts, in the order in which they were wanted.
    pub(super) fn found(&self) -> impl Iterator<Item = f64> {
        self.ranges.starts.iter().map(|(_, start)| amount(*start))
    }
}
