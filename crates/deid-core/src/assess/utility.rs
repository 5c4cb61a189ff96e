//! Utility metrics of a released table: per column, and correlations of numeric columns.
//!
//! Every figure is relative (a share, a ratio, a distance in standard deviations), so no figure is
//! a value of the data. The figures are computed from a uniform sample of records. For a small
//! table, that is the whole table. Sums of `f64` run in source order.
//!
//! - *Entropy kept*: Shannon entropy of the released values over that of the raw values. Pseudonyms
//!   keep all of it, and noise may add some.
//! - *Kolmogorov-Smirnov*: the largest difference between the two distribution functions.
//! - *1-Wasserstein*: the mean distance by which values moved in distribution, in raw standard
//!   deviations.
//! - *Total variation*: half the sum of the differences of the relative frequencies, if the
//!   released values are raw values.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::Serialize;

use super::Spec;
use super::sample::{Row, SampledValue};
use crate::action::Change;
use crate::as_json;
use crate::kind::{Class, Kind, Text};

/// The utility figures of a table.
#[derive(Clone, Debug, Default, PartialEq, Serialize, BorshSerialize, BorshDeserialize)]
pub struct Utility {
    /// The number of records behind the figures.
    pub sampled: u64,
    /// Whether these are all records.
    pub complete: bool,
    /// One entry for each column, in order.
    pub columns: Vec<ColumnUtility>,
    /// The correlation between numeric columns; `None` if there are fewer than two.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub correlation: Option<Correlation>,
    /// The same figures with clipped numbers. Each column is clipped to the range of 98 % of its
    /// released numbers, so that no single value decides a figure. The [report in the
    /// release](super::Assessment::leaving) uses these.
    #[serde(skip)]
    pub robust: Option<Box<Utility>>,
}

/// The effect of the plan on a column, in the words of a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Treatment {
    /// The values are unchanged.
    Kept,
    /// The values are coarser.
    Generalised,
    /// Each value has random noise.
    Noised,
    /// Dates are moved, and the intervals between them are kept.
    Shifted,
    /// Each value is replaced by another one.
    Replaced,
    /// The values are not released.
    Removed,
}

/// The utility figures of a column.
#[derive(Clone, Debug, PartialEq, Serialize, BorshSerialize, BorshDeserialize)]
pub struct ColumnUtility {
    /// The name.
    pub column: String,
    /// The kind of its values.
    #[borsh(serialize_with = "as_json::write", deserialize_with = "as_json::read")]
    pub kind: Option<Kind>,
    /// The effect of the plan.
    pub treatment: Treatment,
    /// The share of present values that are released with another text.
    pub changed: f64,
    /// The share of present values that are removed.
    pub removed: f64,
    /// The number of distinct values in the sample, before.
    pub distinct_before: u64,
    /// The number of distinct values in the sample, after.
    pub distinct_after: u64,
    /// Entropy after over entropy before; `None` if the entropy before is zero.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub entropy_kept: Option<f64>,
    /// The distances between numeric values before and after.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub numeric: Option<Numeric>,
    /// The total variation distance, if the released values are raw values.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub total_variation: Option<f64>,
    /// Pearson's correlation between the noisy numbers and their raw values. It shows how much is
    /// left to correlate with anything else.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub self_correlation: Option<f64>,
}

/// Distances between the distributions of a numeric column before and after.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, BorshSerialize, BorshDeserialize)]
pub struct Numeric {
    /// The mean after minus the mean before, in standard deviations before.
    pub mean_shift: f64,
    /// The standard deviation after over that before.
    pub sd_ratio: f64,
    /// The Kolmogorov-Smirnov distance.
    pub kolmogorov_smirnov: f64,
    /// The 1-Wasserstein distance, in standard deviations before.
    pub wasserstein: f64,
}

/// Pearson's correlation between numeric columns.
#[derive(Clone, Debug, PartialEq, Serialize, BorshSerialize, BorshDeserialize)]
pub struct Correlation {
    /// The names of the columns.
    pub columns: Vec<String>,
    /// The matrix before, row by row; `None` if a column does not vary.
    pub before: Vec<Vec<Option<f64>>>,
    /// The matrix after.
    pub after: Vec<Vec<Option<f64>>>,
    /// The largest absolute difference.
    pub max_difference: f64,
}

/// The highest number of numeric columns whose correlation is shown.
const MATRIX: usize = 12;
/// The lowest number of values for a distribution. Fewer values describe persons.
const FEWEST: usize = 20;
/// The share of values that must be numbers in a numeric column. In a column that keeps its domain,
/// the same share must be raw values.
const MOST: f64 = 0.95;

/// Computes the utility figures.
pub(crate) fn measure(spec: &Spec, rows: &[Row], records: u64) -> Utility {
    let exact = figures(spec, rows, records);
    Utility { robust: Some(Box::new(robust(spec, rows, &exact))), ..exact }
}

/// The same figures with clipped numbers. The figures for distinct values stay exact.
fn robust(spec: &Spec, rows: &[Row], exact: &Utility) -> Utility {
    let rows = clipped(spec, rows);
    let columns = exact.columns.iter().enumerate().map(|(c, column)| ColumnUtility {
        numeric: distances(spec, &rows, c),
        self_correlation: self_correlation(&rows, c, column.treatment),
        ..column.clone()
    });
    Utility { columns: columns.collect(), correlation: correlation(spec, &rows), ..exact.clone() }
}

fn figures(spec: &Spec, rows: &[Row], records: u64) -> Utility {
    let columns = (0..spec.columns.len()).map(|c| column(spec, rows, c)).collect();
    Utility {
        sampled: rows.len() as u64,
        complete: rows.len() as u64 == records,
        columns,
        correlation: correlation(spec, rows),
        robust: None,
    }
}

/// The rows with clipped numbers. In each column, numbers are limited to the range between the
/// first and the last percent of the released ones.
fn clipped(spec: &Spec, rows: &[Row]) -> Vec<Row> {
    let mut rows = rows.to_vec();
    for c in 0..spec.columns.len() {
        let released = rows.iter().filter_map(|row| Some(row.released.as_ref()?[c].number));
        let mut numbers: Vec<f64> = released.filter(|x| !x.is_nan()).collect();
        numbers.sort_unstable_by(f64::total_cmp);
        let outer = numbers.len() / 100;
        let (Some(low), Some(high)) = (numbers.get(outer), numbers.iter().nth_back(outer)) else {
            continue;
        };
        for row in &mut rows {
            let values = [Some(&mut row.raw), row.released.as_mut()];
            // A value that is no number stays as it is.
            values
                .into_iter()
                .flatten()
                .for_each(|values| values[c].number = values[c].number.clamp(*low, *high));
        }
    }
    rows
}

impl ColumnUtility {
    /// Whether the column consists almost only of noise: at least nine tenths of its variance.
    pub fn is_lost(&self) -> bool {
        self.self_correlation.is_some_and(|kept| kept < 0.3)
    }
}

impl Treatment {
    /// The effect of the action with this name.
    pub fn of(action: &str) -> Treatment {
        match Change::of(action) {
            Change::Kept => Treatment::Kept,
            Change::Removed => Treatment::Removed,
            Change::Noised => Treatment::Noised,
            Change::Shifted => Treatment::Shifted,
            Change::Coarser | Change::Masked => Treatment::Generalised,
            Change::Pseudonym | Change::Hashed | Change::Encrypted | Change::Substituted => {
                Treatment::Replaced
            }
        }
    }

    /// The word for users.
    pub fn title(self) -> Text {
        match self {
            Treatment::Kept => Text { en: "kept", zh: "保留" },
            Treatment::Generalised => Text { en: "generalised", zh: "泛化" },
            Treatment::Noised => Text { en: "noise added", zh: "加噪" },
            Treatment::Shifted => Text { en: "dates shifted", zh: "日期平移" },
            Treatment::Replaced => Text { en: "replaced", zh: "替换" },
            Treatment::Removed => Text { en: "removed", zh: "删除" },
        }
    }
}

fn column(spec: &Spec, rows: &[Row], c: usize) -> ColumnUtility {
    let before = Frequencies::of(rows.iter().map(|row| row.raw[c]));
    let after = Frequencies::of(rows.iter().filter_map(|row| Some(row.released.as_ref()?[c])));
    let (mut present, mut changed, mut removed) = (0_u64, 0_u64, 0_u64);
    for row in rows {
        let raw = row.raw[c];
        let Some(new) = row.released.as_ref().map(|released| released[c]) else { continue };
        if !raw.is_empty() {
            present += 1;
            removed += u64::from(new.is_empty());
            changed += u64::from(!new.is_empty() && new.fingerprint != raw.fingerprint);
        }
    }
    let share = |n: u64| if present == 0 { 0.0 } else { n as f64 / present as f64 };
    let column = &spec.columns[c];
    let treatment =
        if column.released { Treatment::of(&column.action) } else { Treatment::Removed };
    let entropy = before.entropy();
    ColumnUtility {
        column: column.name.clone(),
        kind: column.kind,
        treatment,
        changed: share(changed),
        removed: share(removed),
        distinct_before: before.counts.len() as u64,
        distinct_after: after.counts.len() as u64,
        entropy_kept: (entropy > 0.0).then(|| after.entropy() / entropy),
        numeric: distances(spec, rows, c),
        total_variation: before.total_variation(&after),
        self_correlation: self_correlation(rows, c, treatment),
    }
}

fn self_correlation(rows: &[Row], c: usize, treatment: Treatment) -> Option<f64> {
    if treatment != Treatment::Noised {
        return None;
    }
    pearson(
        rows.iter().filter_map(|row| Some((row.raw[c].number, row.released.as_ref()?[c].number))),
    )
}

/// The frequency of each value.
#[derive(Debug)]
struct Frequencies {
    /// The fingerprints in order, each with its number of values.
    counts: Vec<(u64, u64)>,
    total: u64,
}

impl Frequencies {
    /// The frequencies of all values that are not missing.
    fn of(values: impl Iterator<Item = SampledValue>) -> Frequencies {
        let mut values: Vec<u64> =
            values.filter(|value| !value.is_empty()).map(|value| value.fingerprint).collect();
        values.sort_unstable();
        let counts =
            values.chunk_by(|a, b| a == b).map(|equal| (equal[0], equal.len() as u64)).collect();
        Frequencies { counts, total: values.len() as u64 }
    }

    fn count(&self, fingerprint: u64) -> Option<u64> {
        let at = self.counts.binary_search_by_key(&fingerprint, |(value, _)| *value).ok()?;
        Some(self.counts[at].1)
    }

    fn share(&self, fingerprint: u64) -> f64 {
        self.count(fingerprint).map_or(0.0, |n| n as f64 / self.total as f64)
    }

    /// Shannon entropy in bits.
    fn entropy(&self) -> f64 {
        let total = self.total as f64;
        let bits: f64 =
            self.counts.iter().map(|(_, n)| *n as f64 / total).map(|p| -p * p.log2()).sum();
        // A single value gives -0.
        bits.max(0.0)
    }

    fn total_variation(&self, after: &Frequencies) -> Option<f64> {
        if self.total == 0 || after.total == 0 {
            return None;
        }
        let known: u64 =
            after.counts.iter().filter(|(v, _)| self.count(*v).is_some()).map(|(_, n)| *n).sum();
        if (known as f64) < MOST * after.total as f64 {
            return None;
        }
        let lost: f64 =
            self.counts.iter().map(|(v, _)| (self.share(*v) - after.share(*v)).max(0.0)).sum();
        Some(lost)
    }
}

/// Whether the column has numbers that measure something.
fn is_numeric(spec: &Spec, rows: &[Row], c: usize) -> bool {
    let column = &spec.columns[c];
    let identifies = column.kind.is_some_and(|kind| {
        kind.class() == Class::DirectIdentifier
            || matches!(kind, Kind::DivisionCode | Kind::Postcode)
    });
    if identifies || !column.released {
        return false;
    }
    let numbers = |values: &mut dyn Iterator<Item = SampledValue>| {
        let (mut present, mut numeric) = (0_usize, 0_usize);
        for value in values {
            present += usize::from(!value.is_empty());
            numeric += usize::from(!value.number.is_nan());
        }
        present >= FEWEST && numeric as f64 >= MOST * present as f64
    };
    numbers(&mut rows.iter().map(|row| row.raw[c]))
        && numbers(
            &mut rows.iter().filter_map(|row| row.released.as_ref().map(|released| released[c])),
        )
}

fn distances(spec: &Spec, rows: &[Row], c: usize) -> Option<Numeric> {
    if !is_numeric(spec, rows, c) {
        return None;
    }
    let mut before: Vec<f64> =
        rows.iter().map(|row| row.raw[c].number).filter(|x| !x.is_nan()).collect();
    let mut after: Vec<f64> = rows
        .iter()
        .filter_map(|row| Some(row.released.as_ref()?[c].number))
        .filter(|x| !x.is_nan())
        .collect();
    let (mean, sd) = mean_and_sd(&before)?;
    let (new_mean, new_sd) = mean_and_sd(&after)?;
    if sd <= 0.0 || !sd.is_finite() || !new_sd.is_finite() {
        return None;
    }
    before.sort_by(f64::total_cmp);
    after.sort_by(f64::total_cmp);
    let (kolmogorov_smirnov, area) = between(&before, &after);
    Some(Numeric {
        mean_shift: (new_mean - mean) / sd,
        sd_ratio: new_sd / sd,
        kolmogorov_smirnov,
        wasserstein: area / sd,
    })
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

fn correlation(spec: &Spec, rows: &[Row]) -> Option<Correlation> {
    let columns: Vec<usize> =
        (0..spec.columns.len()).filter(|c| is_numeric(spec, rows, *c)).take(MATRIX).collect();
    if columns.len() < 2 {
        return None;
    }
    // The same records before and after. Otherwise, dropped records would look like lost
    // correlation.
    let (mut raw, mut released) = (Vec::new(), Vec::new());
    for row in rows {
        if let Some(new) = row.released.as_deref() {
            raw.push(row.raw.as_ref());
            released.push(new);
        }
    }
    let (before, after) = (matrix(&raw, &columns), matrix(&released, &columns));
    let pairs = before.iter().flatten().zip(after.iter().flatten());
    let max_difference =
        pairs.filter_map(|(a, b)| Some((a.as_ref()? - b.as_ref()?).abs())).fold(0.0, f64::max);
    let columns = columns.iter().map(|c| spec.columns[*c].name.clone()).collect();
    Some(Correlation { columns, before, after, max_difference })
}

fn matrix(rows: &[&[SampledValue]], columns: &[usize]) -> Vec<Vec<Option<f64>>> {
    let entry = |x: usize, y: usize| pearson(rows.iter().map(|row| (row[x].number, row[y].number)));
    columns.iter().map(|x| columns.iter().map(|y| entry(*x, *y)).collect()).collect()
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

    #[test]
    fn entropy_and_total_variation_of_small_examples() {
        let of = |values: &[u64]| {
            Frequencies::of(
                values.iter().map(|v| SampledValue { fingerprint: *v, number: f64::NAN }),
            )
        };
        assert_eq!(of(&[1, 2, 3, 4]).entropy(), 2.0);
        assert_eq!(of(&[1, 1]).entropy(), 0.0);
        assert_eq!(of(&[1, 1, 2, 2]).total_variation(&of(&[1, 2, 2, 2])), Some(0.25));
        assert_eq!(of(&[1, 2]).total_variation(&of(&[3, 4])), None);
        assert_eq!(of(&[]).total_variation(&of(&[])), None);
    }
}
