//! Describes how a column's whole numbers are distributed.
//!
//! `4830217` may be a record number or a count of reads, and no single value tells which. A
//! measurement clusters around its mean and repeats by chance. Serial numbers avoid each other, and
//! the codes of places have frequencies that leap from one number to the next.

use std::collections::BTreeMap;

use medveil_schema::text;

use crate::profile::ColumnProfile;

/// The sampled whole numbers of a column that has nearly nothing else.
#[derive(Clone, Copy)]
pub(crate) struct Distribution {
    /// The 5th and the 95th percentile. Codes for "unknown" lie outside.
    pub(super) usual: (u64, u64),
    /// Whether any has a leading zero.
    pub(super) is_padded: bool,
    /// Whether they rise or fall with the rows.
    pub(super) is_sorted: bool,
    /// Whether they thin out on both sides of their median, and leave no wide gap around it.
    pub(super) is_peaked: bool,
    /// Whether none recurs, although a measurement in their range would.
    pub(super) avoids_repeats: bool,
    /// Whether neighbouring numbers differ in frequency far beyond chance.
    pub(super) is_jagged: bool,
}

impl Distribution {
    /// `None` if the column has other values, or too few.
    pub(crate) fn new(profile: &ColumnProfile) -> Option<Distribution> {
        let filled = || profile.cells.iter().filter(|cell| !cell.is_empty());
        let digits = || filled().filter_map(|cell| text::integer(cell));
        let mut numbers = Vec::from_iter(digits().filter_map(|digits| digits.parse::<u64>().ok()));
        if numbers.len() < FEWEST || numbers.len() * 10 < filled().count() * 9 {
            return None;
        }

        let rises = numbers.windows(2).filter(|pair| pair[0] <= pair[1]).count();
        let falls = numbers.windows(2).filter(|pair| pair[0] >= pair[1]).count();
        let is_sorted = rises.max(falls) * 100 >= (numbers.len() - 1) * 95;
        numbers.sort_unstable();
        Some(Distribution {
            usual: (percentile(&numbers, 5), percentile(&numbers, 95)),
            is_padded: digits().any(|digits| digits.len() > 1 && digits.starts_with('0')),
            is_sorted,
            is_peaked: is_peaked(&numbers),
            avoids_repeats: avoids_repeats(&numbers),
            is_jagged: is_jagged(&numbers),
        })
    }

    /// Whether it shows that somebody has assigned the numbers.
    pub(super) fn is_assigned(&self) -> bool {
        self.is_padded || self.avoids_repeats
    }
}

fn percentile(sorted: &[u64], percent: usize) -> u64 {
    sorted[(sorted.len() - 1) * percent / 100]
}

fn is_peaked(sorted: &[u64]) -> bool {
    let span = |from, to| u128::from(percentile(sorted, to) - percentile(sorted, from));
    let middle = &sorted[sorted.len() / 4..sorted.len() * 3 / 4];
    let widest_gap = middle.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or(0);

    // The middle half takes up 50 % of an even spread, and about 30 % of a normal one.
    span(25, 75) * 100 < span(0, 100) * 42 && u128::from(widest_gap) * 4 < span(25, 75)
}

/// The `n` numbers of the middle half would have `n * n / (2 * span)` equal pairs by chance.
fn avoids_repeats(sorted: &[u64]) -> bool {
    let middle = &sorted[sorted.len() / 4..sorted.len() * 3 / 4];
    let span = u128::from(middle[middle.len() - 1] - middle[0]) + 1;
    let expected = (middle.len() as u128).pow(2) / (2 * span);
    let repeats = middle.windows(2).filter(|pair| pair[0] == pair[1]).count() as u128;
    expected >= 4 && repeats * 10 <= expected
}

fn is_jagged(sorted: &[u64]) -> bool {
    let runs = sorted.chunk_by(u64::eq);
    let counts = BTreeMap::from_iter(runs.map(|run| (run[0], run.len())));

    // Two counts with one mean differ by more than twice their deviation in 5 % of cases.
    let leaps = counts.iter().filter(|(number, count)| {
        let next = counts.get(&number.saturating_add(1)).copied().unwrap_or(0);
        count.abs_diff(next).pow(2) > 4 * (*count + next)
    });
    leaps.count() * 100 >= counts.len() * 35
}

const FEWEST: usize = 10;
