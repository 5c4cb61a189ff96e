//! The noise in each figure of a table, and the 95 % intervals that include it.

use std::collections::BTreeMap;

use medveil_words::{Words, words};
use serde::Serialize;

use crate::report::short;
use crate::rules::Rules;
use crate::sheet::{Sheet, plain};
use crate::table::Table;

/// Half the length of an interval, in standard deviations of the noise. It is that of Laplace
/// noise, which has the heaviest tails of those in use.
const NOISE_95: f64 = 2.12;

/// The precision of a shown cell.
#[derive(Clone)]
pub(crate) struct CellPrecision {
    /// It holds the exact number of patients.
    pub(crate) patients_interval: Interval,
    pub(crate) records_noise_sd: f64,
    pub(crate) measures: BTreeMap<String, MeanPrecision>,
}

/// The precision of a shown measure.
#[derive(Clone, Copy, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct MeanPrecision {
    /// It holds the mean of the population, so it includes the sampling error.
    pub(crate) mean_interval: Interval,
    /// The noise in the square of the standard deviation.
    pub(crate) variance_noise_sd: f64,
    pub(crate) sum_noise_sd: f64,
    /// The noise in the rank of a quantile, in patients.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) rank_noise_sd: Option<f64>,
}

#[derive(Clone, Copy, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct Interval {
    noise_sd: f64,
    lower: f64,
    upper: f64,
}

impl Interval {
    /// The interval of a count as it is shown.
    pub(crate) fn of_count(count: u64, noise_sd: f64, rules: Rules) -> Interval {
        let margin = (NOISE_95 * noise_sd).round() + (rules.round / 2) as f64;
        Interval { noise_sd, lower: (count as f64 - margin).max(0.0), upper: count as f64 + margin }
    }

    /// The interval of a mean. A patient's records count as one observation, which is cautious.
    pub(crate) fn of_mean(mean: f64, variance: f64, patients: f64, noise_sd: f64) -> Interval {
        let margin = NOISE_95 * noise_sd.hypot((variance / patients).sqrt());
        Interval { noise_sd, lower: mean - margin, upper: mean + margin }
    }

    /// Widens the interval of a capped mean by the size of its noise. That allows for four patients
    /// who are about twice as far out as the cap, as in ordinary skewed data.
    pub(crate) fn with_allowance(self) -> Interval {
        Interval { lower: self.lower - self.noise_sd, upper: self.upper + self.noise_sd, ..self }
    }

    fn in_words(self, format: fn(f64) -> String) -> Words {
        let (lower, upper) = (format(self.lower), format(self.upper));
        words!("{lower} to {upper}", "{lower}～{upper}")
    }
}

/// The intervals of a table, if it has any. `precision` is in the order of its cells.
pub(crate) fn sheet(table: &Table, precision: &[Option<CellPrecision>]) -> Option<Sheet> {
    let measures = table.measures();
    let mut header = vec![words("Group", "分组"), words("Patients", "患者数")];
    header.extend(measures.iter().map(|column| words!("Mean of {column}", "{column} 均值")));
    let mut sheet = Sheet::new(words("95 % intervals with noise", "计入噪声的 95 % 区间"), header);
    for (cell, precision) in table.cells.iter().zip(precision) {
        let Some(precision) = precision else { continue };
        let patients = precision.patients_interval.in_words(|count| count.to_string());
        let mut row = vec![label(&cell.by), patients];
        row.extend(measures.iter().map(|column| match precision.measures.get(*column) {
            Some(measure) => measure.mean_interval.in_words(short),
            None => plain("–"),
        }));
        sheet.rows.push(row);
    }
    sheet.notes.push(words(
        "The interval of a mean includes its sampling error. answer.json states the noise of the \
         other figures.",
        "均值的区间同时计入抽样误差。其他数字的噪声大小见 answer.json。",
    ));
    (!sheet.rows.is_empty()).then_some(sheet)
}

fn label(by: &[Option<String>]) -> Words {
    let groups = by.iter().map(|group| match group.as_deref() {
        None => words("all", "全部"),
        Some("") => words("missing", "缺失"),
        Some(name) => plain(name),
    });
    groups
        .reduce(|all, next| words(all.en + ", " + &next.en, all.zh + ", " + &next.zh))
        .unwrap_or_else(|| words("all", "全部"))
}
