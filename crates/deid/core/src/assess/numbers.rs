//! Utility metrics of numeric columns: distances between distributions, and correlations.

use super::ColumnSpec;
use super::sample::{Cells, SampledValue};
use super::utility::{Correlation, MOST, Numeric, Treatment};
use crate::kind::{Class, Kind};

/// The highest number of numeric columns whose correlation is shown.
const MATRIX: usize = 12;
/// The lowest number of values for a distribution. Fewer values describe persons.
const FEWEST: usize = 20;

const BEFORE: usize = 0;
const AFTER: usize = 1;

/// The sampled numbers of a column, before and after its release.
pub(super) struct Numbers<'a> {
    name: &'a str,
    is_numeric: bool,
    is_noised: bool,
    /// One value for each released record; NaN if it is not a number. Dropped records are left out
    /// on both sides, because they would look like lost correlation.
    paired: [Vec<f64>; 2],
    /// All numbers, in source order.
    present: [Vec<f64>; 2],
    sorted: [Vec<f64>; 2],
}

impl<'a> Numbers<'a> {
    /// The numbers of a column; `None` if no figure uses them.
    pub(super) fn of(column: &'a ColumnSpec, treatment: Treatment, cells: &Cells) -> Option<Self> {
        let identifies = column.kind.is_some_and(|kind| {
            kind.class() == Class::DirectIdentifier
                || matches!(kind, Kind::DivisionCode | Kind::Postcode)
        });
        let raw = || cells.raw.iter().copied();
        let is_numeric =
            column.released && !identifies && are_numbers(raw()) && are_numbers(cells.released());
        let is_noised = treatment == Treatment::Noised;
        (is_numeric || is_noised).then(|| {
            let pairs = cells.pairs.iter().map(|(raw, new)| (raw.number, new.number));
            let (before, after) = pairs.unzip();
            let present = [numbers(raw()), numbers(cells.released())];
            let mut sorted = present.clone();
            sorted.iter_mut().for_each(|side| side.sort_unstable_by(f64::total_cmp));
            let paired = [before, after];
            Numbers { name: &column.name, is_numeric, is_noised, paired, present, sorted }
        })
    }

    /// Limits all numbers to the range between the first and last percentile of the released ones.
    pub(super) fn clip(&mut self) {
        let released = &self.sorted[AFTER];
        let outer = released.len() / 100;
        let Some((&low, &high)) = released.get(outer).zip(released.iter().nth_back(outer)) else {
            return;
        };
        // NaN stays NaN, and sorted numbers stay sorted.
        for side in [&mut self.paired, &mut self.present, &mut self.sorted].into_iter().flatten() {
            side.iter_mut().for_each(|number| *number = number.clamp(low, high));
        }
    }

    pub(super) fn self_correlation(&self) -> Option<f64> {
        self.is_noised.then(|| pearson(zip(&self.paired[BEFORE], &self.paired[AFTER]))).flatten()
    }

    pub(super) fn distances(&self) -> Option<Numeric> {
        let (mean, sd) = mean_and_sd(&self.present[BEFORE])?;
        let (new_mean, new_sd) = mean_and_sd(&self.present[AFTER])?;
        if !self.is_numeric || sd <= 0.0 || !sd.is_finite() || !new_sd.is_finite() {
            return None;
        }
        let (kolmogorov_smirnov, area) = between(&self.sorted[BEFORE], &self.sorted[AFTER]);
        Some(Numeric {
            mean_shift: (new_mean - mean) / sd,
            sd_ratio: new_sd / sd,
            kolmogorov_smirnov,
            wasserstein: area / sd,
        })
    }
}

/// The correlation between the first numeric columns; `None` if there are fewer than two.
pub(super) fn correlation<'a>(all: impl Iterator<Item = &'a Numbers<'a>>) -> Option<Correlation> {
    let columns: Vec<_> = all.filter(|column| column.is_numeric).take(MATRIX).collect();
    if columns.len() < 2 {
        return None;
    }
    let (before, after) = (matrix(&columns, BEFORE), matrix(&columns, AFTER));
    let pairs = before.iter().flatten().zip(after.iter().flatten());
    let max_difference =
        pairs.filter_map(|(a, b)| Some((a.as_ref()? - b.as_ref()?).abs())).fold(0.0, f64::max);
    let columns = columns.iter().map(|column| column.name.to_owned()).collect();
    Some(Correlation { columns, before, after, max_difference })
}

fn matrix(columns: &[&Numbers<'_>], side: usize) -> Vec<Vec<Option<f64>>> {
    let mut matrix = vec![vec![None; columns.len()]; columns.len()];
    for (i, x) in columns.iter().enumerate() {
        for (j, y) in columns.iter().enumerate().skip(i) {
            let coefficient = pearson(zip(&x.paired[side], &y.paired[side]));
            (matrix[i][j], matrix[j][i]) = (coefficient, coefficient);
        }
    }
    matrix
}

fn are_numbers(values: impl Iterator<Item = SampledValue>) -> bool {
    let (mut present, mut numeric) = (0_usize, 0_usize);
    for value in values {
        present += usize::from(!value.is_empty());
        numeric += usize::from(!value.number.is_nan());
    }
    present >= FEWEST && numeric as f64 >= MOST * present as f64
}

fn numbers(values: impl Iterator<Item = SampledValue>) -> Vec<f64> {
    values.map(|value| value.number).filter(|number| !number.is_nan()).collect()
}

fn zip(x: &[f64], y: &[f64]) -> impl Iterator<Item = (f64, f64)> + Clone {
    x.iter().copied().zip(y.iter().copied())
}

fn mean_and_sd(values: &[f64]) -> Option<(f64, f64)> {
    let n = values.len() as f64;
    let mean = values.iter().sum::<f64>() / n;
    let squares: f64 = values.iter().map(|x| (x - mean).powi(2)).sum();
    (!values.is_empty() && mean.is_finite()).then(|| (mean, (squares / n).sqrt()))
}

/// The largest difference of two distribution functions, and the area between them. Both samples
/// must be sorted and not empty.
fn between(a: &[f64], b: &[f64]) -> (f64, f64) {
    let (mut i, mut j) = (0, 0);
    let (mut largest, mut area) = (0.0_f64, 0.0);
    let mut last = a[0].min(b[0]);
    while i < a.len() || j < b.len() {
        let next = match (a.get(i), b.get(j)) {
            (Some(x), Some(y)) => x.min(*y),
            (Some(x), None) => *x,
            (_, y) => *y.expect("one of the samples has values left"),
        };
        let difference = (i as f64 / a.len() as f64 - j as f64 / b.len() as f64).abs();
        area += difference * (next - last);
        while a.get(i).is_some_and(|x| *x <= next) {
            i += 1;
        }
        while b.get(j).is_some_and(|y| *y <= next) {
            j += 1;
        }
        largest = largest.max((i as f64 / a.len() as f64 - j as f64 / b.len() as f64).abs());
        last = next;
    }
    (largest, area)
}

/// Pearson's coefficient, in two passes over the pairs in which both are numbers.
fn pearson(pairs: impl Iterator<Item = (f64, f64)> + Clone) -> Option<f64> {
    let pairs = pairs.filter(|(x, y)| !x.is_nan() && !y.is_nan());
    let (mut n, mut sum_x, mut sum_y) = (0.0, 0.0, 0.0);
    for (x, y) in pairs.clone() {
        n += 1.0;
        sum_x += x;
        sum_y += y;
    }
    let (mean_x, mean_y) = (sum_x / n, sum_y / n);
    let (mut xx, mut yy, mut xy) = (0.0, 0.0, 0.0);
    for (x, y) in pairs {
        xx += (x - mean_x).powi(2);
        yy += (y - mean_y).powi(2);
        xy += (x - mean_x) * (y - mean_y);
    }
    let scale = (xx * yy).sqrt();
    (n >= FEWEST as f64 && scale > 0.0 && scale.is_finite()).then(|| (xy / scale).clamp(-1.0, 1.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn distances_of_known_distributions() {
        // If all values move by one, the functions move by one everywhere.
        let a: Vec<f64> = (0..100).map(f64::from).collect();
        let b: Vec<f64> = (1..101).map(f64::from).collect();
        let (ks, area) = between(&a, &b);
        assert!((ks - 0.01).abs() < 1e-12 && (area - 1.0).abs() < 1e-12, "{ks} {area}");
        assert_eq!(between(&a, &a), (0.0, 0.0));
        assert_eq!(between(&[0.0, 0.0], &[1.0]), (1.0, 1.0));
        // Half of the values move by two.
        let (ks, area) = between(&[0.0, 0.0], &[0.0, 2.0]);
        assert_eq!((ks, area), (0.5, 1.0));
    }

    #[test]
    fn correlation_of_a_line_is_one_and_of_a_constant_nothing() {
        let line = (0..30).map(|i| (f64::from(i), 3.0 - 2.0 * f64::from(i)));
        assert!((pearson(line).unwrap() + 1.0).abs() < 1e-12);
        assert_eq!(pearson((0..30).map(|i| (f64::from(i), 1.0))), None);
        assert_eq!(pearson((0..10).map(|i| (f64::from(i), f64::from(i)))), None);
    }
}
