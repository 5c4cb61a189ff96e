//! The ranges in which numbers are counted. They never depend on the data, since an edge at a
//! minimum or a quantile would be one patient's value.

use std::fmt;

/// A way to divide the numbers.
#[derive(Clone, Copy)]
pub(super) enum Grid {
    /// Two significant digits.
    Digits,
    /// The same edges within each power of ten, from 10 to 100.
    Edges(&'static [u8]),
    /// Decades of age, with everybody from 90 together.
    Ages,
}

/// The grids for measurements, from the finest to the coarsest.
pub(super) const MEASUREMENTS: [Grid; 4] = [
    Grid::Digits,
    Grid::Edges(&[10, 12, 14, 16, 18, 20, 25, 30, 40, 50, 60, 70, 80, 90, 100]),
    Grid::Edges(&[10, 20, 50, 100]),
    Grid::Edges(&[10, 100]),
];

/// A range of numbers. Those of one grid are ordered like their numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Range {
    NotPositive,
    /// From `start` up to `end`, each times ten to the power of `exponent`.
    Between {
        exponent: i32,
        start: u8,
        end: u8,
    },
    OldestAges,
}

impl Grid {
    pub(super) fn range(self, value: f64) -> Range {
        if let Grid::Ages = self {
            let start = (value / 10.0) as u8;
            return match start {
                9.. => Range::OldestAges,
                _ => Range::Between { exponent: 0, start: start * 10, end: start * 10 + 10 },
            };
        }
        if value <= 0.0 {
            return Range::NotPositive;
        }
        // In binary, 5.7 lies just below the edge of its own range.
        let value = value * (1.0 + 1e-12);
        let exponent = value.log10().floor() as i32 - 1;
        let digits = ((value / 10_f64.powi(exponent)) as u8).clamp(10, 99);
        let (start, end) = match self {
            Grid::Edges(edges) => {
                let above = edges.partition_point(|edge| *edge <= digits);
                (edges[above - 1], edges[above])
            }
            _ => (digits, digits + 1),
        };
        Range::Between { exponent, start, end }
    }
}

impl fmt::Display for Range {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Range::NotPositive => f.write_str("≤ 0"),
            Range::OldestAges => f.write_str("≥ 90"),
            Range::Between { exponent, start, end } => {
                let edge = |digits: u8| format!("{digits}e{exponent}").parse().unwrap_or(f64::NAN);
                write!(f, "{}–{}", edge(start), edge(end))
            }
        }
    }
}
