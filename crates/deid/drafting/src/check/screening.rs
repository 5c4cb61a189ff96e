//! Rules out relations between two columns from what is known of each alone.
//!
//! A wide table has very many pairs of columns, and nearly all are unrelated. Each condition here
//! is necessary for its test, so it changes no finding.

use std::collections::HashMap;

use super::dependence::{EARLY_ERRORS, FIRST_POINTS};
use super::sample::ColumnSample;

/// The protected columns that have each text.
pub(super) struct LabelIndex<'a> {
    holders: HashMap<&'a str, Vec<usize>>,
    columns: usize,
}

impl<'a> LabelIndex<'a> {
    pub(super) fn new(samples: impl ExactSizeIterator<Item = &'a ColumnSample>) -> Self {
        let mut index = LabelIndex { holders: HashMap::new(), columns: samples.len() };
        for (at, sample) in samples.enumerate() {
            sample.labels.iter().for_each(|text| index.holders.entry(text).or_default().push(at));
        }
        index
    }

    /// For each protected column, the number of texts that it shares with this one.
    pub(super) fn shared_with(&self, sample: &ColumnSample) -> Vec<usize> {
        let mut counts = vec![0; self.columns];
        for at in sample.labels.iter().filter_map(|text| self.holders.get(text)).flatten() {
            counts[*at] += 1;
        }
        counts
    }
}

/// The numbers of a protected column, sorted once for all comparisons.
#[derive(Default)]
pub(super) struct SortedNumbers {
    /// Those of the first rows, each with its row.
    first: Vec<(f64, usize)>,
    count: usize,
    /// The most rows whose numbers are within the tolerance of one value.
    densest: usize,
}

impl SortedNumbers {
    /// `points` has the numbers with their rows, in the order in which tests read them.
    pub(super) fn new(mut points: Vec<(f64, usize)>, tolerance: impl Fn(f64) -> f64) -> Self {
        let mut first = Vec::from_iter(points.iter().copied().take(FIRST_POINTS));
        first.sort_by(|a, b| a.0.total_cmp(&b.0));
        points.sort_unstable_by(|a, b| a.0.total_cmp(&b.0));

        // The margin covers rounding.
        let range = points.first().zip(points.last()).map_or(0.0, |(low, high)| high.0 - low.0);
        let width = 2.01 * tolerance(range);
        let windows = (0..points.len())
            .map(|at| points[at..].partition_point(|point| point.0 - points[at].0 <= width));
        SortedNumbers { first, count: points.len(), densest: windows.max().unwrap_or(0) }
    }

    /// Whether so many different numbers could put four in five rows on a line, if they leave
    /// `gaps` rows empty.
    pub(super) fn may_be_linear(&self, distinct: usize, gaps: usize) -> bool {
        distinct > 1 && 5 * distinct * self.densest >= 4 * self.count.saturating_sub(gaps)
    }

    /// The points to which a line is fitted, already sorted. `None` if a row lacks its `other`.
    pub(super) fn beside(&self, other: &[Option<f64>]) -> Option<Vec<(f64, f64)>> {
        let mut points = Vec::with_capacity(self.first.len());
        for &(number, row) in &self.first {
            points.push((number, other[row]?));
        }
        Some(points)
    }

    /// Whether few labels come back after another one. Further rows could only add to those.
    pub(super) fn may_form_bands(&self, labels: &[Option<u16>]) -> bool {
        let mut runs = Vec::with_capacity(FIRST_POINTS);
        let (mut previous, mut returns) = (None, 0);
        for &(number, row) in &self.first {
            // Equal numbers have no order among themselves.
            let is_tie = previous.replace(number.to_bits()) == Some(number.to_bits());
            if let Some(label) = labels[row].filter(|label| !is_tie && runs.last() != Some(label)) {
                returns += usize::from(runs.contains(&label));
                runs.push(label);
            }
            if returns > EARLY_ERRORS {
                return false;
            }
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::super::dependence::forms_bands;
    use super::*;

    #[test]
    fn no_bands_are_ruled_out_that_the_full_test_finds() {
        let (mut found, mut ruled_out) = (0, 0);
        for noise in 1..60_u16 {
            let ages = Vec::from_iter((0..200_u16).map(|row| row * 37 % 83));
            let labels = Vec::from_iter((0..).zip(&ages).map(|(row, age): (u16, _)| {
                (row % 11 != 3).then(|| if row % noise == 0 { row % 7 } else { age / 10 })
            }));
            let numbers = ages.iter().map(|age| f64::from(*age));
            let sorted = SortedNumbers::new(numbers.clone().zip(0..).collect(), |_| 0.0);
            let points = numbers.zip(&labels).filter_map(|(age, label)| Some((age, (*label)?)));
            let (forms, may) = (forms_bands(points).is_some(), sorted.may_form_bands(&labels));
            assert!(may || !forms);
            found += usize::from(forms);
            ruled_out += usize::from(!may);
        }
        assert!(found > 0 && ruled_out > 0);
    }
}
