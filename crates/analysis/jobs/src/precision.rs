//! The noise in each figure of a table, and the 95 % intervals that include it.

use std::collections::BTreeMap;

use medveil_words::{Words, words};
use serde::Serialize;

use crate::report::short;
use crate::rules::Rules;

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

#[derive(Clone, Copy, Debug, Serialize)]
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

    /// The text that stands beside a count.
    pub(crate) fn beside_count(self) -> String {
        format!(" [{}, {}]", self.lower, self.upper)
    }

    pub(crate) fn beside_mean(self) -> String {
        format!(" [{}, {}]", short(self.lower), short(self.upper))
    }
}

impl CellPrecision {
    pub(crate) fn of_mean(&self, column: &str) -> Option<Interval> {
        self.measures.get(column).map(|measure| measure.mean_interval)
    }
}

/// The note below a table with intervals.
pub(crate) fn legend() -> Words {
    words(
        "Brackets hold 95 % intervals with the noise: for the exact count, or for the mean \
         including its sampling error. answer.json states the noise of the other figures.",
        "方括号内为计入噪声的 95 % 区间：计数的区间针对真实人数，均值的区间同时计入抽样误差。\
         其他数字的噪声大小见 answer.json。",
    )
}

/// The limits of an interval as two fields of a CSV file.
pub(crate) fn fields(interval: Option<Interval>) -> [String; 2] {
    let text = |limit: f64| if limit.fract() == 0.0 { limit.to_string() } else { precise(limit) };
    interval.map(|own| [own.lower, own.upper].map(text)).unwrap_or_default()
}

/// A limit has no more than six digits that mean anything.
fn precise(limit: f64) -> String {
    format!("{limit:.5e}").parse().unwrap_or(limit).to_string()
}
