//! The combiner's side of a private table. It reads only noisy sums, so all of it is private.

use std::collections::BTreeMap;

use super::{BINS, GRID, Layout, middle, with_totals};
use crate::counts::Amounts;
use crate::error::JobError;
use crate::joint::clipping::BEYOND_NOISE;
use crate::notes::Note;
use crate::precision::{CellPrecision, Interval, MeanPrecision};
use crate::quantiles::rounded;
use crate::question::Measure;
use crate::rules::Rules;
use crate::table::{Cell, Figures, Hidden, Measured, Shown, Table};
use crate::tabulation::Tabulated;
use crate::totals::Key;

/// A count must exceed this many standard deviations of its noise, so an empty group is shown in at
/// most 1.5 % of answers.
const DISTINCT_FROM_ZERO: f64 = 2.5;
/// A table is distorted if the bounds affect more than this share of its patients.
const MATERIAL: f64 = 0.2;

/// A noisy sum.
#[derive(Clone, Copy, Default)]
struct Sum {
    value: f64,
    /// The variance of its noise.
    variance: f64,
}

impl Layout<'_> {
    /// The table from the sum of the hospitals' numbers, whose noise has `draws` times the variance
    /// of one hospital's.
    pub(in crate::joint) fn read(
        &self,
        sum: &[i128],
        draws: f64,
        rules: Rules,
    ) -> Result<Tabulated, JobError> {
        let samplers = self.samplers()?;
        let variances = Vec::from_iter(samplers.cell.iter().map(|noise| draws * noise.variance()));
        let all = self.with_margins(sum, &variances);

        let (mut notes, mut is_distorted) = (vec![Note::bounded(self.records)], false);
        if let (Some(noise), Some(total)) = (samplers.affected, all.values().next()) {
            let affected = sum[self.length() - 1] as f64;
            let at_least = affected - BEYOND_NOISE * (draws * noise.variance()).sqrt();
            if at_least >= rules.fewest as f64 {
                notes.push(Note::bounds_reached(affected / total[0].value.max(affected)));
                is_distorted = at_least > MATERIAL * total[0].value;
            }
        }

        let (cells, precision) = all.iter().map(|(key, sums)| self.cell(key, sums, rules)).unzip();
        let table = Table {
            groups: self.question.by.iter().map(|by| by.column.clone()).collect(),
            cells,
            unnamed: vec![0; self.names.len()],
            nobody: 0,
        };
        Ok(Tabulated { table, precision, notes, is_distorted })
    }

    /// The sums of every cell and total.
    fn with_margins(&self, sum: &[i128], variances: &[f64]) -> BTreeMap<Key, Vec<Sum>> {
        let mut all = BTreeMap::new();
        for (cell, numbers) in self.cells.iter().zip(sum.chunks(self.stride())) {
            for key in with_totals(cell) {
                let sums = all.entry(key).or_insert_with(|| vec![Sum::default(); numbers.len()]);
                for ((sum, number), variance) in sums.iter_mut().zip(numbers).zip(variances) {
                    sum.value += *number as f64;
                    sum.variance += variance;
                }
            }
        }
        for (key, sums) in &mut all {
            if let Some(index) = self.total(key) {
                sums[0] = Sum { value: sum[index] as f64, variance: variances[0] };
            }
        }
        all
    }

    fn cell(&self, key: &Key, sums: &[Sum], rules: Rules) -> (Cell, Option<CellPrecision>) {
        let by =
            key.iter().zip(&self.names).map(|(group, names)| names[(*group)? as usize].clone());
        let (by, patients, records) = (by.collect(), sums[0], sums[self.sums(0) - 1]);
        if patients.is_few(rules) {
            return (Cell { by, figures: Figures::Hidden { hidden: Hidden::Few } }, None);
        }
        let mut shown = Shown {
            patients: rules.rounded(count(patients.value)),
            records: rules.rounded(count(patients.value.max(records.value))),
            ..Shown::default()
        };
        let mut precision = CellPrecision {
            patients_interval: Interval::of_count(shown.patients, patients.variance.sqrt(), rules),
            records_noise_sd: records.variance.sqrt(),
            measures: BTreeMap::new(),
        };
        for (index, measure) in self.question.measure.iter().enumerate() {
            let (own, column) = (&sums[self.sums(index)..], measure.column.clone());
            if own[0].is_few(rules) {
                shown.measures.insert(column, Measured::Hidden { hidden: Hidden::Few });
                continue;
            }
            let (amounts, mut noise) = amounts(measure, [own[0], own[1], own[2]], patients.value);
            if let Some(bins) = self.bins(index).map(|first| &sums[first..][..BINS]) {
                let patients = count(bins.iter().map(|bin| bin.value).sum());
                shown.add_quantiles(measure, patients, rules, |rank| quantile(bins, rank, measure));
                // Each bin moves a rank by the share on the quantile's other side.
                let side = measure
                    .quantiles
                    .iter()
                    .fold(0.5, |most, share| share.max(1.0 - share).max(most));
                noise.rank_noise_sd = Some(side * (BINS as f64 * bins[0].variance).sqrt());
            }
            shown.measures.insert(column.clone(), Measured::of(&amounts, rules));
            precision.measures.insert(column, noise);
        }
        (Cell { by, figures: Figures::Shown(shown) }, Some(precision))
    }
}

impl Sum {
    fn is_few(self, rules: Rules) -> bool {
        self.value < (DISTINCT_FROM_ZERO * self.variance.sqrt()).max(rules.fewest.max(1) as f64)
    }
}

/// The figures of a measure, and their noise by the delta method.
fn amounts(
    measure: &Measure,
    [values, sum, squares]: [Sum; 3],
    patients: f64,
) -> (Amounts, MeanPrecision) {
    let (middle, half) = middle(measure);
    let place = (sum.value / values.value / GRID as f64).clamp(-1.0, 1.0);
    let spread = (squares.value / values.value / GRID as f64 - place * place).clamp(0.0, 1.0);
    let (mean, variance) = (middle + half * place, spread * half * half);

    // In units of the grid, all three sums have the same noise.
    let noise = sum.variance.sqrt() / GRID as f64;
    let on_mean = half * noise / values.value * place.hypot(1.0);
    let on_variance =
        half * half * noise / values.value * (2.0 * place).hypot(1.0).hypot(place * place - spread);
    // The noisy variance may be far too low, or even 0.
    let cautious = (variance + on_variance).min(half * half);
    let precision = MeanPrecision {
        mean_interval: Interval::of_mean(mean, cautious, patients.min(values.value), on_mean),
        variance_noise_sd: on_variance,
        sum_noise_sd: noise * middle.hypot(half),
        rank_noise_sd: None,
    };
    let squares = variance * values.value;
    (Amounts { values: count(values.value), mean, squares, ..Amounts::default() }, precision)
}

/// The amount with a rank in a histogram, whose patients are spread evenly in each bin.
fn quantile(bins: &[Sum], rank: u64, measure: &Measure) -> f64 {
    let (mut rest, mut place) = (rank as f64 - 0.5, 0.0);
    for patients in bins.iter().map(|bin| bin.value) {
        // Bins below 0 stay so, or the noise of empty bins would add up.
        if patients >= rest {
            place += rest / patients;
            break;
        }
        (rest, place) = (rest - patients, place + 1.0);
    }
    let (middle, half) = middle(measure);
    rounded(middle + half * (2.0 * place / BINS as f64 - 1.0))
}

fn count(noisy: f64) -> u64 {
    noisy.min(1e15) as u64
}
