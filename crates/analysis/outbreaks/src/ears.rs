//! C1, C2 and C3 of the Early Aberration Reporting System.
//!
//! Hutwagner, Thompson, Seeman and Treadwell, The bioterrorism preparedness and response Early
//! Aberration Reporting System (EARS), Journal of Urban Health 80, 2003.

use statrs::distribution::{ContinuousCDF, Normal};

use crate::Verdict;

/// The settings of C1, C2 and C3.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Ears {
    /// The days of the baseline.
    pub baseline: usize,
    /// The probability of a signal without an outbreak, if the counts were normal.
    pub alpha: f64,
    /// The least standard deviation. Above 0, a single case after quiet days is no signal.
    pub least_deviation: f64,
}

impl Ears {
    /// The usual settings of C1 and C2: three standard deviations above seven days.
    pub const C1: Ears = Ears { baseline: 7, alpha: 0.001, least_deviation: 0.0 };
    /// The usual settings of C3.
    pub const C3: Ears = Ears { alpha: 0.025, ..Ears::C1 };

    fn z(&self) -> f64 {
        Normal::standard().inverse_cdf(1.0 - self.alpha)
    }

    /// Mean and standard deviation of the baseline that ends `lag` days before the day `at`.
    fn baseline(&self, counts: &[f64], at: usize, lag: usize) -> Option<(f64, f64)> {
        let end = at.checked_sub(lag)?;
        let days = &counts[end.checked_sub(self.baseline)?..end];
        let n = days.len() as f64;
        let mean = days.iter().sum::<f64>() / n;
        let squares = days.iter().map(|count| (count - mean).powi(2)).sum::<f64>();
        Some((mean, (squares / (n - 1.0)).sqrt().max(self.least_deviation)))
    }
}

/// C1: the baseline ends the day before. `None` for days without a baseline.
pub fn c1(counts: &[f64], settings: Ears) -> Vec<Option<Verdict>> {
    above_baseline(counts, settings, 0)
}

/// C2: the baseline ends three days before, so that a slow rise does not hide itself.
pub fn c2(counts: &[f64], settings: Ears) -> Vec<Option<Verdict>> {
    above_baseline(counts, settings, LAG)
}

/// C3: whether the two days before exceeded their baselines by more than chance, together.
///
/// This is what `surveillance` 1.26 computes. Its manual, as EARS, also adds the day itself; so C3
/// begins a day later here, and C1 and C2 judge the day itself.
pub fn c3(counts: &[f64], settings: Ears) -> Vec<Option<Verdict>> {
    let z = settings.z();
    // The standard deviations above the mean. After a baseline without any spread, a higher count
    // exceeds it without limit.
    let excess = |at: usize| {
        let (mean, deviation) = settings.baseline(counts, at, LAG)?;
        let above = counts[at] - mean;
        let above = if above == 0.0 { 0.0 } else { above / deviation };
        Some((above - 1.0).max(0.0))
    };
    let judge = |at: usize| {
        let before = excess(at.checked_sub(2)?)? + excess(at - 1)?;
        let (expected, deviation) = settings.baseline(counts, at, LAG)?;
        let upper = match before.is_infinite() {
            true => 0.0,
            false => (counts[at] + deviation * (z - before)).max(0.0),
        };
        Some(Verdict { expected, upper: Some(upper), signal: counts[at] > upper })
    };
    (0..counts.len()).map(judge).collect()
}

/// The days between the baseline and the day in question.
const LAG: usize = 2;

fn above_baseline(counts: &[f64], settings: Ears, lag: usize) -> Vec<Option<Verdict>> {
    let z = settings.z();
    let judge = |at: usize| {
        let (expected, deviation) = settings.baseline(counts, at, lag)?;
        let upper = expected + z * deviation;
        Some(Verdict { expected, upper: Some(upper), signal: counts[at] > upper })
    };
    (0..counts.len()).map(judge).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_days_have_no_baseline() {
        let counts = [3.0; 14];
        let begin = |said: Vec<Option<Verdict>>| said.iter().position(Option::is_some);
        assert_eq!(begin(c1(&counts, Ears::C1)), Some(7));
        assert_eq!(begin(c2(&counts, Ears::C1)), Some(9));
        assert_eq!(begin(c3(&counts, Ears::C3)), Some(11));
        assert!(c1(&[], Ears::C1).is_empty());
    }

    #[test]
    fn a_single_case_after_quiet_days_is_a_signal_only_without_a_least_deviation() {
        let counts = [0.0, 0.0, 0.0, 0.0, 0.0, 0.0, 0.0, 0.0, 0.0, 0.0, 0.0, 1.0];
        let last = |settings| c2(&counts, settings)[11].unwrap().signal;
        assert!(last(Ears::C1));
        assert!(!last(Ears { least_deviation: 0.5, ..Ears::C1 }));
    }

    #[test]
    fn c3_adds_what_exceeded_the_baseline_on_the_days_before() {
        // Each day alone is within C2.
        let counts = [3.0, 7.0, 4.0, 6.0, 3.0, 7.0, 5.0, 4.0, 6.0, 9.0, 9.0, 9.0];
        assert!(c2(&counts, Ears::C1).iter().flatten().all(|said| !said.signal));
        assert!(c3(&counts, Ears::C3)[11].unwrap().signal);
    }
}
