//! Rounds a figure whose digits would give a count that cannot enter the history.
//!
//! A sum divided by its mean is the number of values, and so is the denominator of the mean alone.
//! Hiding every mean with a few missing values would hide most laboratory results.

use crate::counts::Amounts;
use crate::kaplan_meier::round_step;
use crate::rules::Rules;

/// A step of a mean is at least the effect of this many values, each one standard deviation away.
const VALUES_PER_STEP: f64 = 4.0;
/// The step of the root of a test statistic. It divides 1.96, so that a difference between two
/// groups stays significant at 5 %.
const ROOT_STEP: f64 = 0.14;

/// The records that a figure lacks are subtracted in blocks of this size.
pub(crate) fn block(rules: Rules) -> u64 {
    rules.fewest.max(10)
}

/// The mean, standard deviation and sum of the amounts in a cell with so many `records`.
pub(crate) fn measure(amounts: &Amounts, records: u64, rules: Rules) -> [f64; 3] {
    let uncounted = records.saturating_sub(amounts.values) % block(rules);
    let values = rules.rounded(amounts.values + uncounted) as f64;
    let sd = (amounts.squares / (amounts.values as f64 - 1.0).max(1.0)).sqrt();
    let step = round_step((VALUES_PER_STEP * sd / values.max(10.0)).max(1e-9 * amounts.mean.abs()));
    let [mean, sd] = [amounts.mean, sd].map(|figure| (figure / step).round() * step);
    [mean, sd, mean * values].map(decimal)
}

/// A chi-square statistic, rounded down.
pub(crate) fn statistic(chi_square: f64) -> f64 {
    decimal(((chi_square.max(0.0).sqrt() / ROOT_STEP).floor() * ROOT_STEP).powi(2))
}

/// Drops the binary rounding error, and the sign of a zero.
fn decimal(number: f64) -> f64 {
    format!("{number:.12e}").parse().unwrap_or(number) + 0.0
}
