//! The improved method of Farrington: the whole past counts, with its seasons.
//!
//! Noufaily, Enki, Farrington, Garthwaite, Andrews and Charlett, An improved algorithm for outbreak
//! detection in multiple surveillance systems, Statistics in Medicine 32, 2013.

use statrs::distribution::{DiscreteCDF, NegativeBinomial, Poisson};

use crate::Verdict;
use crate::threshold::{Past, TREND, YEAR, YEARS_OF_TREND, enough_cases};

/// The settings.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Noufaily {
    /// The earlier years that are compared.
    pub years: usize,
    /// The weeks before and after the same week of each year.
    pub half_window: usize,
    /// The seasons of a year, that of the week in question among them.
    pub seasons: usize,
    /// The last weeks, which are left out because an outbreak may have begun in them.
    pub recent: usize,
    /// The probability of a higher count without an outbreak.
    pub alpha: f64,
}

impl Default for Noufaily {
    /// As in the paper, but a signal is a count that one week in a hundred has by chance.
    fn default() -> Self {
        Noufaily { years: 5, half_window: 3, seasons: 10, recent: 26, alpha: 0.01 }
    }
}

/// The method's verdicts on weekly counts. `None` for weeks without enough years before them, and
/// where the past cannot be fitted.
pub fn noufaily(counts: &[f64], settings: Noufaily) -> Vec<Option<Verdict>> {
    (0..counts.len()).map(|at| judge(counts, at, settings)).collect()
}

/// Residuals above this are outbreaks of the past.
const OUTBREAK: f64 = 2.58;

fn judge(counts: &[f64], at: usize, settings: Noufaily) -> Option<Verdict> {
    let first = at.checked_sub(settings.years * YEAR + settings.half_window)?;
    let past = past(counts, at, first, settings)?;
    let now = |trend: bool| past.row(at as f64 + 1.0, 0, trend);
    let mut model = past.model(true, OUTBREAK)?;
    if model.trend {
        // The reference takes the weights of outbreaks here, not those of the regression.
        let dispersion = model.fit.dispersion(&past.counts, Some(&model.weights));
        let trend = settings.years >= YEARS_OF_TREND
            && model.fit.probability(1, dispersion) < TREND
            && model.fit.predict(&now(true), 1.0).0 <= past.highest();
        if !trend {
            model = past.model(false, OUTBREAK)?;
        }
    }
    let (expected, _) = model.fit.predict(&now(model.trend), model.dispersion);
    let upper = highest(expected, model.dispersion, 1.0 - settings.alpha)?;
    let judged = enough_cases(counts, at);
    Some(Verdict { expected, upper: judged.then_some(upper), signal: judged && counts[at] > upper })
}

/// The weeks of the past with their seasons. The weeks around the same week of each year are season
/// 0; those between them are divided evenly.
fn past(counts: &[f64], at: usize, first: usize, settings: Noufaily) -> Option<Past> {
    let Noufaily { half_window, seasons, recent, .. } = settings;
    let others = seasons.checked_sub(1)?;
    let between = YEAR.checked_sub(2 * half_window + 1)?;
    if others > between {
        return None;
    }
    let mut past = Past { counts: Vec::new(), times: Vec::new(), seasons: Vec::new(), others };
    let last = at.checked_sub(recent + 1)?;
    for (week, count) in counts.iter().enumerate().take(last + 1).skip(first) {
        let of_year = (week - first) % YEAR;
        let season = match of_year.checked_sub(2 * half_window + 1) {
            None => 0,
            // The weeks between are not compared if there is one season only.
            Some(_) if others == 0 => continue,
            Some(after) => 1 + block(after, between, others),
        };
        past.counts.push(*count);
        past.times.push(week as f64 + 1.0);
        past.seasons.push(season);
    }
    Some(past)
}

/// The number of the block in which `at` lies, if `length` is divided into `blocks`. The first ones
/// have one more where it does not divide.
fn block(at: usize, length: usize, blocks: usize) -> usize {
    let (short, longer) = (length / blocks, length % blocks);
    let in_longer = longer * (short + 1);
    if at < in_longer { at / (short + 1) } else { longer + (at - in_longer) / short }
}

/// The count that is exceeded with a probability of 1 - `share`.
fn highest(mean: f64, dispersion: f64, share: f64) -> Option<f64> {
    if !(mean.is_finite() && mean > 0.0) {
        return None;
    }
    let count = if dispersion > 1.0 {
        NegativeBinomial::new(mean / (dispersion - 1.0), 1.0 / dispersion).ok()?.inverse_cdf(share)
    } else {
        Poisson::new(mean).ok()?.inverse_cdf(share)
    };
    Some(count as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn weeks_between_are_divided_evenly() {
        let blocks: Vec<usize> = (0..45).map(|at| block(at, 45, 9)).collect();
        assert!((0..9).all(|of| blocks.iter().filter(|block| **block == of).count() == 5));
        let blocks: Vec<usize> = (0..11).map(|at| block(at, 11, 4)).collect();
        assert_eq!(blocks, [0, 0, 0, 1, 1, 1, 2, 2, 2, 3, 3]);
    }

    #[test]
    fn the_past_is_as_long_as_it_must_be() {
        let counts = vec![6.0; 300];
        let said = noufaily(&counts, Noufaily::default());
        assert_eq!(said.iter().position(Option::is_some), Some(5 * 52 + 3));
        assert!(said.iter().flatten().all(|said| !said.signal));
    }
}
