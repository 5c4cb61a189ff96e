//! Utility metrics of a released table: per column, and correlations of numeric columns.
//!
//! Every figure is relative (a share, a ratio, a distance in standard deviations), so no figure is
//! a value of the data. The figures are computed from a uniform sample of records. For a small
//! table, that is the whole table. Sums of `f64` run in source order.
//!
//! - *Entropy kept*: the mutual information of raw and released values over the Shannon entropy of
//!   the raw values, so a hidden value counts as lost. For shifted, noisy and replaced values, it
//!   is the ratio of the two entropies, less the share that is removed. Pseudonyms keep all of it,
//!   and noise may add some.
//! - *Kolmogorov-Smirnov*: the largest difference between the two distribution functions.
//! - *1-Wasserstein*: the mean distance by which values moved in distribution, in raw standard
//!   deviations.
//! - *Total variation*: half the sum of the differences of the relative frequencies, if the
//!   released values are raw values.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_math::PortableMath;
use serde::Serialize;

use super::numbers::{Numbers, correlation};
use super::sample::{Cells, Row, SampledValue};
use super::{ColumnSpec, Spec, Whose, both};
use crate::as_json;
use crate::effect::Change;
use crate::kind::{Kind, Text};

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
    /// The share of the entropy that is kept; `None` if the entropy before is zero.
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

/// The share of values that must be numbers in a numeric column. In a column that keeps its domain,
/// the same share must be raw values.
pub(super) const MOST: f64 = 0.95;

/// Computes the utility figures. Each column is gathered from the rows once.
pub(crate) fn measure(spec: &Spec, rows: &[Row], records: u64) -> Utility {
    let (mut columns, mut numbers) = (Vec::new(), Vec::new());
    let mut cells = Cells::default();
    let is_table = !matches!(spec.whose, Whose::Given(_));
    for (c, spec) in spec.columns.iter().enumerate() {
        cells.gather(rows, c);
        let mut column = column(spec, &cells);
        column.entropy_kept = information_kept(&column, &cells);
        if !is_table {
            column.treatment = observed_treatment(&column);
        }
        // The digits of a date such as 19700211 are no quantity to compare with its year.
        let is_date = spec.kind == Some(Kind::BirthDate)
            && cells.raw.iter().any(|value| value.number > 9999.0);
        numbers.push(Numbers::of(spec, column.treatment, &cells).filter(|_| !is_date));
        columns.push(column);
    }
    let sampled = rows.len() as u64;
    let counted = Utility { sampled, complete: sampled == records, columns, ..Utility::default() };
    let exact = with_numbers(counted.clone(), &numbers);
    numbers.iter_mut().flatten().for_each(Numbers::clip);
    Utility { robust: Some(Box::new(with_numbers(counted, &numbers))), ..exact }
}

/// Adds the figures that depend on the numbers of each column.
fn with_numbers(mut utility: Utility, numbers: &[Option<Numbers<'_>>]) -> Utility {
    for (column, numbers) in utility.columns.iter_mut().zip(numbers) {
        column.numeric = numbers.as_ref().and_then(Numbers::distances);
        column.self_correlation = numbers.as_ref().and_then(Numbers::self_correlation);
    }
    Utility { correlation: correlation(numbers.iter().flatten()), ..utility }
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

/// The figures of a column that depend only on which values are equal.
fn column(column: &ColumnSpec, cells: &Cells) -> ColumnUtility {
    let before = Frequencies::of(cells.raw.iter().copied());
    let is_unchanged = cells.pairs.len() == cells.raw.len()
        && cells.pairs.iter().all(|(raw, new)| raw.fingerprint == new.fingerprint);
    let after = (!is_unchanged).then(|| Frequencies::of(cells.released()));
    let after = after.as_ref().unwrap_or(&before);
    let (mut present, mut changed, mut removed) = (0_u64, 0_u64, 0_u64);
    for (raw, new) in &cells.pairs {
        if !raw.is_empty() {
            present += 1;
            removed += u64::from(new.is_empty());
            changed += u64::from(!new.is_empty() && new.fingerprint != raw.fingerprint);
        }
    }
    let share = |n: u64| if present == 0 { 0.0 } else { n as f64 / present as f64 };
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
        numeric: None,
        total_variation: before.total_variation(after),
        self_correlation: None,
    }
}

/// The share of a column's entropy that its released values still tell.
fn information_kept(column: &ColumnUtility, cells: &Cells) -> Option<f64> {
    let ratio = column.entropy_kept?;
    let is_untouched = column.changed + column.removed == 0.0;
    if is_untouched || !matches!(column.treatment, Treatment::Kept | Treatment::Generalised) {
        return Some(ratio * (1.0 - column.removed));
    }
    // An emptied cell is a value like any other here.
    let sides: [fn(u64, u64) -> u64; 3] =
        [|raw, _| raw, |_, new| new, |raw, new| both(raw.rotate_left(1), new)];
    let [raw, released, joint] = sides.map(|side| {
        let pairs = cells.pairs.iter().filter(|(raw, _)| !raw.is_empty());
        let values = pairs.map(|(raw, new)| side(raw.fingerprint, new.fingerprint));
        Frequencies::of_fingerprints(values.collect()).entropy()
    });
    let shared = if raw > 0.0 && released > 0.0 { (raw + released - joint) / raw } else { 0.0 };
    Some(shared.clamp(0.0, 1.0))
}

/// Outside tables, several rules may govern an attribute. So its values decide.
fn observed_treatment(column: &ColumnUtility) -> Treatment {
    let is_suppressed = column.treatment == Treatment::Generalised && column.removed > 0.0;
    if column.removed >= 1.0 {
        Treatment::Removed
    } else if column.changed > 0.0 || is_suppressed {
        column.treatment
    } else {
        Treatment::Kept
    }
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
        let present = values.filter(|value| !value.is_empty());
        Frequencies::of_fingerprints(present.map(|value| value.fingerprint).collect())
    }

    fn of_fingerprints(mut values: Vec<u64>) -> Frequencies {
        values.sort_unstable();
        let counts =
            values.chunk_by(|a, b| a == b).map(|equal| (equal[0], equal.len() as u64)).collect();
        Frequencies { counts, total: values.len() as u64 }
    }

    /// The count of each value here, with its count in `other`.
    fn beside(&self, other: &Frequencies) -> impl Iterator<Item = (u64, u64)> {
        let mut theirs = other.counts.iter().peekable();
        self.counts.iter().map(move |(value, count)| {
            while theirs.next_if(|(other, _)| other < value).is_some() {}
            (*count, theirs.next_if(|(other, _)| other == value).map_or(0, |(_, count)| *count))
        })
    }

    fn share(&self, count: u64) -> f64 {
        count as f64 / self.total as f64
    }

    /// Shannon entropy in bits.
    fn entropy(&self) -> f64 {
        let total = self.total as f64;
        let bits: f64 = self
            .counts
            .iter()
            .map(|(_, n)| *n as f64 / total)
            .map(|p| -p * p.portable_log2())
            .sum();
        // A single value gives -0.
        bits.max(0.0)
    }

    fn total_variation(&self, after: &Frequencies) -> Option<f64> {
        if self.total == 0 || after.total == 0 {
            return None;
        }
        let known: u64 = self.beside(after).map(|(_, new)| new).sum();
        if (known as f64) < MOST * after.total as f64 {
            return None;
        }
        let lost = |(old, new)| (self.share(old) - after.share(new)).max(0.0);
        Some(self.beside(after).map(lost).sum())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
