//! The number of records behind a model, as it is published.
//!
//! Under cell-key rules one patient with many records must not show. So each counts up to a cap
//! that several patients come near, and the noise grows with that cap.

use crate::census::Census;
use crate::observations::Observations;
use crate::rules::Rules;

/// The caps are 2, 4, 8 and so on.
const CAPS: usize = 20;

/// The length of [`sums`].
pub(super) const LENGTH: usize = 2 * CAPS;

/// For each cap: a hospital's patients with more than half as many records, and their records in
/// the upper half.
pub(super) fn sums(data: &Observations) -> Vec<f64> {
    let mut sums = [[0.0; 2]; CAPS];
    for records in data.selection.by_patient().map(<[_]>::len) {
        for (sums, half) in sums.iter_mut().zip(halves().take_while(|half| *half < records)) {
            *sums = [sums[0] + 1.0, sums[1] + (records - half).min(half) as f64];
        }
    }
    sums.concat()
}

/// The published number, from all hospitals' [`sums`].
pub(super) fn published(sums: &[f64], census: &Census, rules: Rules) -> u64 {
    let Some(seed) = census.seed else { return rules.rounded(census.records) };
    let mut records = census.count("patients", census.patients, rules);
    for (sums, half) in sums.chunks(2).zip(halves()) {
        if seed.patients(sums[0].min(census.patients as f64) as u64, rules).is_none() {
            break;
        }
        let units = (sums[1].min(census.records as f64) / half as f64).round() as u64;
        records += seed.count(&format!("records above {half}"), units) * half as u64;
    }
    records
}

fn halves() -> impl Iterator<Item = usize> {
    (0..CAPS).map(|power| 1 << power)
}
