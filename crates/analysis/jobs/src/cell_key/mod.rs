//! Cell-key noise: a keyed function of the patients behind a figure, so that asking again gives
//! the same answer. It is a heuristic, not differential privacy.
//!
//! The noise has two layers, as in Diffix Elm (arXiv:2201.04351):
//!
//! - One depends on the set of patients alone. Rewording a query does not average it away.
//! - The other also depends on the query's [`Meaning`]. Without it, two equal answers would show
//!   that two sets are equal, and so whether a known patient meets a condition.
//!
//! The first layer is the smaller one, because it cancels in the difference of equal sets, and the
//! size of that difference must say little. Both are drawn afresh for each
//! [version](crate::version) of the data. The [history](crate::told) limits the number of draws.

pub(crate) mod flatten;
pub(crate) mod levels;
pub(crate) mod model;
pub(crate) mod table;
mod tail;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::Serialize;
use sha2::{Digest, Sha256};

use crate::query::Query;
use crate::question::Condition;
use crate::rules::Rules;

/// The standard deviation of the noise, in patients. One patient then improves the best guess from
/// one count by 5 points, and from the difference of two counts by 3.5.
pub(crate) const SD: f64 = 4.0;

/// The share of the variance that depends on the set of patients alone.
const SET_LAYER: f64 = 0.125;

/// A noisy count must exceed the minimum by this much, so that it is rarely the true count that
/// decides whether a cell is shown.
pub(crate) const MARGIN: u64 = 6;

/// A digest of what a figure asks for. Titles and the order of conditions do not count.
#[derive(Clone, Copy)]
pub(crate) struct Meaning(pub(crate) [u8; 32]);

impl Meaning {
    /// The meaning of a whole query.
    pub(crate) fn whole(query: &Query) -> Meaning {
        let mut query = query.clone();
        let question = &mut query.question;
        question.title.clear();
        normalize(&mut question.conditions);
        for cohorts in [&mut question.patients_with, &mut question.patients_without] {
            cohorts.iter_mut().for_each(|cohort| normalize(&mut cohort.conditions));
            sort_distinct(cohorts);
        }
        Meaning(query.digest())
    }

    /// The meaning of the analysis set alone.
    pub(crate) fn analysis_set(query: &Query) -> Meaning {
        Meaning([0; 32]).narrowed(&query.analysis_set)
    }

    /// The meaning of a table's grand total, which its groups and measures do not change.
    pub(crate) fn total(query: &Query) -> Meaning {
        let mut query = query.clone();
        query.question.by.clear();
        query.question.measure.clear();
        Meaning::whole(&query)
    }

    pub(crate) fn narrowed(&self, part: &impl Serialize) -> Meaning {
        Meaning(Sha256::new().chain_update(self.0).chain_update(json(part)).finalize().into())
    }
}

/// The secret from which the noise of one figure is drawn.
#[derive(Clone, Copy, BorshSerialize, BorshDeserialize)]
pub(crate) struct Seed {
    set: u64,
    query: [u8; 32],
}

impl Seed {
    /// `keys` are the [cell keys](crate::people::People::keys) of the figure's patients.
    pub(crate) fn new(keys: [u64; 2], meaning: &Meaning) -> Seed {
        let hash = Sha256::new().chain_update(keys.map(u64::to_be_bytes).as_flattened());
        Seed { set: keys[0], query: hash.chain_update(meaning.0).finalize().into() }
    }

    /// A count with noise.
    pub(crate) fn count(&self, label: &str, count: u64) -> u64 {
        (count as f64 + SD * self.normal(label)).round() as u64
    }

    /// The number of patients with noise, if it may be shown.
    pub(crate) fn patients(&self, patients: u64, rules: Rules) -> Option<u64> {
        let noisy = self.count("patients", patients);
        (patients >= rules.fewest && noisy >= rules.fewest + MARGIN).then_some(noisy)
    }

    /// Identifies the noise in the history, without revealing it.
    pub(crate) fn id(&self) -> u64 {
        self.bits("id")
    }

    /// Both layers, with mean 0 and variance 1.
    fn normal(&self, label: &str) -> f64 {
        // A sum of 12 uniform numbers is nearly normal, and the same on every platform.
        let layer = |secret: &[u8]| {
            let bytes = draw(secret, label);
            let uniform = |pair: &[u8; 2]| f64::from(u16::from_be_bytes(*pair)) / 65_535.0;
            bytes.as_chunks().0[..12].iter().map(uniform).sum::<f64>() - 6.0
        };
        SET_LAYER.sqrt() * layer(&self.set.to_be_bytes())
            + (1.0 - SET_LAYER).sqrt() * layer(&self.query)
    }

    fn bits(&self, label: &str) -> u64 {
        u64::from_be_bytes(draw(&self.query, label).as_chunks().0[0])
    }
}

/// Rounds to the largest power of ten that is at most `precision`.
fn round_to(value: f64, precision: f64) -> f64 {
    if !precision.is_normal() {
        return value;
    }
    let power = precision.log10().floor() as i32;
    // Adding 0 turns -0 into 0.
    crate::quantiles::shifted(crate::quantiles::shifted(value, -power).round(), power) + 0.0
}

fn draw(secret: &[u8], label: &str) -> [u8; 32] {
    Sha256::new().chain_update(secret).chain_update(label).finalize().into()
}

fn normalize(conditions: &mut Vec<Condition>) {
    for Condition { is, is_not, starts_with, .. } in conditions.iter_mut() {
        [is, is_not, starts_with].into_iter().for_each(sort_distinct);
    }
    sort_distinct(conditions);
}

fn sort_distinct<T: Serialize + PartialEq>(parts: &mut Vec<T>) {
    parts.sort_by_cached_key(json);
    parts.dedup();
}

fn json<T: Serialize>(part: &T) -> String {
    serde_json::to_string(part).expect("the parts of a query have string keys only")
}
