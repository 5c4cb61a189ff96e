//! The cells of histograms. Their bounds are fixed here, and never come from the data.

use crate::histogram::Random;
use crate::{Table, Values};

/// What is counted of a value.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Cell {
    /// A category, a pseudonym that patients share, or the empty text for a missing value.
    Exact(String),
    /// A pseudonym, a date or a free text.
    Present,
    /// A whole number of one digit, which is often a code.
    Digit(i8),
    /// A number from `EDGES[step]` to the next edge, times ten to the `exponent`.
    Range { is_negative: bool, is_whole: bool, exponent: i32, step: usize },
    /// A year, or the first year of a span of years.
    Year(i32),
    /// The filled date columns of a row, earliest first.
    Order(Vec<usize>),
    /// A cell among the rows of one item.
    OfItem(String, Box<Cell>),
}

impl Cell {
    pub(crate) fn of(table: &Table, column: usize, text: &str) -> Self {
        let cell = match table.columns[column].values {
            _ if text.is_empty() => None,
            Values::Category | Values::Qualifier | Values::Removed => None,
            Values::Pseudonym | Values::IntegerPseudonym | Values::Serial => {
                (!may_be_shared(table, column)).then_some(Self::Present)
            }
            Values::Text | Values::Date | Values::BirthDate | Values::DeathDate => {
                Some(Self::Present)
            }
            Values::Year => text.parse().ok().map(|year: f64| Self::Year(year as i32 / 5 * 5)),
            // A code such as `038.9` is no amount.
            Values::Mixed if matches!(text.as_bytes(), [b'0', b'0'..=b'9', ..]) => None,
            Values::Number | Values::Mixed => {
                text.trim().parse().ok().filter(|it: &f64| it.is_finite()).map(Self::of_number)
            }
        };
        cell.unwrap_or_else(|| Self::Exact(text.to_owned()))
    }

    pub(crate) fn of_number(number: f64) -> Self {
        let (size, is_whole) = (number.abs(), number.fract() == 0.0);
        if is_whole && size < 10.0 {
            return Self::Digit(number as i8);
        }
        let exponent = size.log10().floor() as i32;
        let leading = size / 10_f64.powi(exponent);
        let step = EDGES[1..EDGES.len() - 1].partition_point(|edge| *edge <= leading);
        Self::Range { is_negative: number < 0.0, is_whole, exponent, step }
    }

    /// The ranges of one sign and form from 0.001 to a million, in order of size.
    pub(crate) fn axis(is_negative: bool, is_whole: bool) -> Vec<Self> {
        let smallest = if is_whole { 1 } else { -3 };
        let ranges = (smallest..6).flat_map(|exponent| {
            (0..EDGES.len() - 1).map(move |step| Self::Range {
                is_negative,
                is_whole,
                exponent,
                step,
            })
        });
        ranges.collect()
    }

    /// A random value of a cell that has values of its own.
    pub(crate) fn value(&self, random: &mut Random) -> Option<String> {
        match *self {
            Self::Exact(ref text) => Some(text.clone()),
            Self::Year(first) => Some(first.saturating_add(random.below(5) as i32).to_string()),
            Self::Digit(digit) => Some(digit.to_string()),
            Self::Range { is_negative, is_whole, exponent, step } => {
                let leading = EDGES[step] + (EDGES[step + 1] - EDGES[step]) * random.fraction();
                let size = leading * 10_f64.powi(exponent);
                let decimals = if is_whole { 0 } else { (2 - exponent).max(1) as usize };
                Some(format!("{}{size:.decimals$}", if is_negative { "-" } else { "" }))
            }
            _ => None,
        }
    }

    pub(crate) fn is_number(&self) -> bool {
        matches!(self, Self::Digit(_) | Self::Range { .. })
    }
}

/// Whether a column of pseudonyms may name something that patients share, such as their site.
pub(crate) fn may_be_shared(table: &Table, column: usize) -> bool {
    !table.columns[column].is_primary && table.link.column() != Some(column)
}

/// Whether a text is a usual spelling of the missing value.
pub fn is_missing(text: &str) -> bool {
    matches!(text, "" | "NA" | "<NA>" | "NaN" | "nan" | "NULL" | "null" | "\\N" | "*")
}

/// Ages fall into bands of twenty years, which end at 100.
const EDGES: [f64; 6] = [1.0, 2.0, 4.0, 6.0, 8.0, 10.0];
