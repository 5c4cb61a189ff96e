//! Measures a release's utility with three analyses of a diabetes study.

use std::collections::BTreeMap;

use medveil_deid_core::code::calendar::Date;
use medveil_steward::console::Console;
use serde::Serialize;

use super::tables::Table;

/// The answers from a release.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(super) struct ReleaseAnswers {
    /// The degree to which age and sex explain glucose: the multiple correlation of the linear
    /// regression.
    regression: f64,
    /// The correlation of glucose and HbA1c.
    correlation: f64,
    /// The share of the intervals between consecutive visits of a patient that are still exact.
    intervals: f64,
}

impl ReleaseAnswers {
    pub(super) fn new(raw: &Table, released: &Table, origins: &[usize]) -> ReleaseAnswers {
        let numbers = |name| released.column(name).map(number).collect::<Vec<f64>>();
        let sex: Vec<f64> = released.column("sex").map(female).collect();
        let intervals = intervals(raw, released, origins);
        ReleaseAnswers::from_columns(
            &numbers("age"),
            &sex,
            &numbers("glucose"),
            &numbers("hba1c"),
            intervals,
        )
    }

    fn from_columns(
        age: &[f64],
        sex: &[f64],
        glucose: &[f64],
        hba1c: &[f64],
        intervals: f64,
    ) -> ReleaseAnswers {
        let by_age = correlation(glucose, age);
        let by_sex = correlation(glucose, sex);
        let between = correlation(age, sex);
        // The multiple correlation for two explaining variables, computed from the three single
        // correlations. If one variable is missing, it is the correlation with the other.
        let regression = match 1.0 - between * between {
            rest if rest < 1e-9 => by_age.abs().max(by_sex.abs()),
            rest => {
                let explained = by_age * by_age + by_sex * by_sex - 2.0 * by_age * by_sex * between;
                (explained / rest).clamp(0.0, 1.0).sqrt()
            }
        };
        ReleaseAnswers { regression, correlation: correlation(glucose, hba1c), intervals }
    }

    pub(super) fn text(&self, console: &Console) -> String {
        format!(
            "{} {:.3}, {} {:.3}, {} {:.1} %",
            console.text("glucose by age and sex: R", "血糖对年龄与性别的复相关系数"),
            self.regression,
            console.text("with HbA1c: r", "与糖化血红蛋白的相关系数"),
            self.correlation,
            console.text("times to the next visit:", "可得的就诊间隔："),
            self.intervals * 100.0
        )
    }
}

/// A number, or the middle of a range such as `40-44`. `90+` is 90.
pub(super) fn number(text: &str) -> f64 {
    let text = text.trim().trim_end_matches('+');
    let plain = |text: &str| text.trim().parse::<f64>().ok();
    let middle = || {
        let inner = text.trim_matches(['[', ']', '(', ')']);
        let at = inner.char_indices().skip(1).find(|(_, c)| matches!(c, '-' | ','))?.0;
        Some(f64::midpoint(plain(&inner[..at])?, plain(&inner[at + 1..])?))
    };
    plain(text).or_else(middle).unwrap_or(f64::NAN)
}

pub(super) fn female(text: &str) -> f64 {
    match text {
        "男" => 0.0,
        "女" => 1.0,
        _ => f64::NAN,
    }
}

/// Pearson's correlation over the records with both values; 0 if there are none.
fn correlation(a: &[f64], b: &[f64]) -> f64 {
    let both: Vec<(f64, f64)> =
        a.iter().copied().zip(b.iter().copied()).filter(|(a, b)| !(a + b).is_nan()).collect();
    let n = both.len().max(1) as f64;
    let (mean_a, mean_b) =
        (both.iter().map(|p| p.0).sum::<f64>() / n, both.iter().map(|p| p.1).sum::<f64>() / n);
    let sum =
        |f: fn(f64, f64) -> f64| both.iter().map(|(a, b)| f(a - mean_a, b - mean_b)).sum::<f64>();
    let spread = (sum(|a, _| a * a) * sum(|_, b| b * b)).sqrt();
    if spread > 0.0 { sum(|a, b| a * b) / spread } else { 0.0 }
}

/// The days of each patient's visits, with the numbers of the visits.
fn days<'a>(
    patients: impl Iterator<Item = &'a str>,
    dates: impl Iterator<Item = &'a str>,
    visits: impl Iterator<Item = usize>,
) -> BTreeMap<&'a str, Vec<(i32, usize)>> {
    let mut found: BTreeMap<&str, Vec<(i32, usize)>> = BTreeMap::new();
    for ((patient, date), visit) in patients.zip(dates).zip(visits) {
        let day = Date::parse(date)
            .filter(|date| date.precision == medveil_deid_core::code::calendar::Precision::Day);
        if let Some(day) = day.filter(|_| !patient.is_empty() && patient != "*") {
            found.entry(patient).or_default().push((day.date.day_number(), visit));
        }
    }
    found.values_mut().for_each(|visits| visits.sort_unstable());
    found
}

/// The number of days from each visit to the patient's next visit.
fn steps(days: &BTreeMap<&str, Vec<(i32, usize)>>) -> BTreeMap<usize, i32> {
    days.values()
        .flat_map(|visits| visits.windows(2).map(|two| (two[0].1, two[1].0 - two[0].0)))
        .collect()
}

fn intervals(visits: &Table, released: &Table, origins: &[usize]) -> f64 {
    let truth = steps(&days(visits.column("patient_id"), visits.column("admit_date"), 0..));
    let (patients, dates) = (released.column("patient_id"), released.column("admit_date"));
    let found = steps(&days(patients, dates, origins.iter().copied()));
    let same = found.iter().filter(|(visit, days)| truth.get(visit) == Some(days)).count();
    same as f64 / truth.len().max(1) as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_fully_explained_and_ranges_stand_for_their_middle() {
        let ages = ["20", "30-39", "[40, 50)", "90+", "*"].map(number);
        assert_eq!(ages[..4], [20.0, 34.5, 45.0, 90.0]);
        assert!(ages[4].is_nan());
        let glucose: Vec<f64> = ages.iter().map(|age| age * 2.0 + 1.0).collect();
        let kept = ReleaseAnswers::from_columns(&ages, &[f64::NAN; 5], &glucose, &glucose, 1.0);
        assert!((kept.regression - 1.0).abs() < 1e-9 && (kept.correlation - 1.0).abs() < 1e-9);
    }
}
