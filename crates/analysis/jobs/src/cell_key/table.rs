//! Noise for the counts, means and quantiles of a table.

use super::flatten::{HIGH, LOW, Limits, Moments, RANKS, RECORDS, SIDES};
use super::tail::{MATERIAL_IN_TABLE, Tail};
use super::{Meaning, SD, Seed, round_to, sort_distinct};
use crate::counts::{Amounts, Counts, Figure, Tally};
use crate::precision::{Interval, MeanPrecision};
use crate::query::Query;
use crate::rules::Rules;

/// The figures of a table that pass the noisy threshold, by their index among all figures.
pub(crate) struct TableNoise(Vec<Option<Passed>>);

struct Passed {
    figure: Figure,
    seed: Seed,
    /// The seed of the counts of the figure's cell.
    cell_seed: Seed,
    patients: u64,
    noisy_patients: u64,
    records: u64,
    has_quantiles: bool,
    has_range: bool,
}

/// Turns a rank among the noisy number of patients into a noisy rank among the true ones.
#[derive(Clone, Copy)]
pub(crate) struct RankNoise {
    patients: u64,
    factor: f64,
    shift: f64,
}

impl RankNoise {
    pub(crate) fn apply(self, rank: u64, rules: Rules) -> u64 {
        let (noisy, margin) = ((rank as f64 * self.factor + self.shift).round(), rules.fewest / 2);
        (noisy as u64).min(self.patients - margin).max(margin.max(1))
    }
}

impl TableNoise {
    pub(crate) fn new(query: &Query, counts: &Counts, rules: Rules) -> TableNoise {
        let (total, question) = (Meaning::total(query), &query.question);
        let pass = |figure: Figure| {
            let (tally, people) = (counts.cells.get(&figure.0)?, counts.people(&figure).1?);
            let mut groups = Vec::new();
            for ((group, by), (_, names)) in figure.0.iter().zip(&question.by).zip(&counts.groups) {
                // A band's name has its limits, so the other bands do not matter.
                let how = (&by.column, by.first, by.period, &by.values);
                groups.extend(group.map(|group| (how, &names[group as usize])));
            }
            sort_distinct(&mut groups);
            let measure = figure.1.map(|index| &question.measure[index]);
            let has_quantiles = measure.is_some_and(|measure| !measure.quantiles.is_empty());
            let has_range = measure.is_some_and(|measure| measure.range.is_some());
            let measure = measure.map(|measure| (&measure.column, measure.range));
            let seed = Seed::new(people.keys(), &total.narrowed(&(&groups, measure)));
            let cell_seed = Seed::new(tally.people.keys(), &total.narrowed(&(&groups, None::<()>)));
            let noisy_patients = seed.patients(people.count, rules)?;
            let records = figure.1.map_or(tally.records, |index| tally.measures[index].values);
            Some(Passed {
                figure,
                seed,
                cell_seed,
                patients: people.count,
                noisy_patients,
                records,
                has_quantiles,
                has_range,
            })
        };
        TableNoise(counts.figures().into_iter().map(pass).collect())
    }

    /// Identifies the noise of a figure.
    pub(crate) fn id(&self, index: usize) -> Option<u64> {
        self.0[index].as_ref().map(|passed| passed.seed.id())
    }

    /// The lists of extremes, and the ranks in them, that set the limits of the shown figures.
    pub(crate) fn ranks(&self, shown: &[usize]) -> Vec<(u32, u64)> {
        let mut ranks = Vec::new();
        for (index, passed) in self.passed(shown) {
            ranks.extend(passed.sides().map(|side| ((index * SIDES + side) as u32, passed.rank())));
        }
        ranks
    }

    /// The limits of each figure, from the values `found` at the [`ranks`](Self::ranks).
    pub(crate) fn limits(
        &self,
        shown: &[usize],
        mut found: impl Iterator<Item = f64>,
    ) -> Vec<Option<Limits>> {
        let mut limits = vec![None; self.0.len()];
        for (index, passed) in self.passed(shown) {
            let mut values = [0.0, 0.0, -1.0];
            passed.sides().zip(&mut found).for_each(|(side, value)| values[side] = value);
            let (low, high) = (values[LOW], -values[HIGH]);
            // The sign of a zero goes into the call, and `max` leaves it to the optimiser.
            let width = if high < low { 0.0 } else { high - low };
            let radius = width / 2.0 * passed.widening();
            let center = low.midpoint(high);
            limits[index] = Some(Limits { center, radius, records: -values[RECORDS] });
        }
        limits
    }

    /// The counts with noise. A figure below the threshold has no patients. Until a figure is
    /// `flattened`, each patient counts as one record and there are no amounts.
    pub(crate) fn apply(&self, exact: &Counts, flattened: &[(Option<Limits>, Moments)]) -> Counts {
        let mut counts = Counts {
            groups: exact.groups.clone(),
            joined: exact.joined.clone(),
            measures: exact.measures.clone(),
            headers: exact.headers.clone(),
            ..Counts::default()
        };
        if let Some(total) = self.0[0].as_ref().filter(|_| exact.nobody > 0) {
            counts.nobody = total.seed.count("nobody", exact.nobody);
        }
        for (index, passed) in self.0.iter().enumerate() {
            let Some(passed) = passed else { continue };
            let flat = flattened.get(index).and_then(|(limits, sums)| Some(((*limits)?, *sums)));
            let mut amounts = passed.amounts(flat);
            amounts.people.count = passed.noisy_patients;
            let (key, measure) = &passed.figure;
            if measure.is_none() {
                let measures = vec![Amounts::default(); exact.measures.len()];
                let tally = Tally {
                    people: amounts.people,
                    records: amounts.values,
                    records_noise_sd: amounts.values_noise_sd,
                    measures,
                };
                counts.cells.insert(key.clone(), tally);
            } else if let Some((tally, measure)) = counts.cells.get_mut(key).zip(*measure) {
                tally.measures[measure] = amounts;
            }
        }
        counts
    }

    fn passed(&self, shown: &[usize]) -> impl Iterator<Item = (usize, &Passed)> {
        shown.iter().filter_map(|index| Some((*index, self.0[*index].as_ref()?)))
    }
}

impl Passed {
    /// The rank that sets the limits. It is secret, so that known outliers cannot fill it exactly.
    fn rank(&self) -> u64 {
        RANKS[(self.seed.bits("rank") % RANKS.len() as u64) as usize]
    }

    fn sides(&self) -> impl Iterator<Item = usize> {
        let has_repeats = self.records.saturating_sub(self.patients) >= self.rank();
        let values = self.figure.1.map(|_| [LOW, HIGH]).into_iter().flatten();
        values.chain(has_repeats.then_some(RECORDS))
    }

    /// In a small cell the limiting ranks are well inside the distribution.
    fn widening(&self) -> f64 {
        1.0 + (16.0 / self.noisy_patients as f64).min(1.0)
    }

    /// The noisy number of values in a sum, which the recipient gets by dividing it by the mean.
    ///
    /// It repeats the noise of the cell's count, so that the sums of many columns do not average to
    /// the true count. Further noise hides how many values are missing, and whether any is.
    fn summands(&self, weight: f64, limits: Limits) -> f64 {
        let cell = &self.cell_seed;
        let shared = cell.normal("patients") + (limits.records - 1.0) * cell.normal("records");
        let own = limits.records * self.seed.normal("missing");
        (weight + SD * (shared + own)).round().max(1.0)
    }

    fn amounts(&self, flattened: Option<(Limits, Moments)>) -> Amounts {
        let noise = |label| SD * self.seed.normal(label);
        let factor = self.patients as f64 / self.noisy_patients as f64;
        let rank_noise = Some(RankNoise { patients: self.patients, factor, shift: noise("shift") });
        let mut amounts = Amounts {
            values: self.noisy_patients,
            values_noise_sd: SD,
            rank_noise,
            ..Amounts::default()
        };
        let Some((limits, [weight, sum, squares])) = flattened else { return amounts };
        let repeats = weight - self.patients as f64 + (limits.records - 1.0) * noise("records");
        amounts.values = amounts.values.saturating_add(repeats.round() as u64);
        amounts.values_noise_sd = coarse(SD * (limits.records - 1.0).hypot(1.0));

        let mean = sum / weight;
        let variance = (squares - sum * mean).max(0.0) / (weight - 1.0);
        // How far one patient can be from the others, and so move the mean and the variance.
        let reach = (1.0 / self.widening() + mean.abs()).max(2.0 * variance.sqrt());
        let on_mean = reach * limits.records / weight;
        let on_variance = reach * on_mean / 2.0;
        let variance = (variance + on_variance * noise("variance")).max(on_variance);
        let precision = limits.radius * on_mean;
        let mean = limits.center + limits.radius * (mean + on_mean * noise("mean"));
        let values = self.summands(weight, limits);
        let published = [
            round_to(mean, precision),
            round_to(limits.radius * variance.sqrt(), precision),
            round_to(mean * values, precision * values),
        ];
        amounts.noisy = Some(published);

        // Without a radius, the values of all but a few patients are equal, and get no noise.
        if limits.radius > 0.0 {
            let [mean, sd, _] = published;
            let reach = limits.radius / self.widening() + (mean - limits.center).abs();
            // Everything in the tail is published, or follows from the stated noise.
            let tail = Tail { reach: coarse(reach.max(2.0 * sd)), sd, values };
            let stated = self.precision(mean, &tail, coarse(limits.records));
            // Noise that happens to shrink the spread must not pass for a long tail.
            let tail = Tail { sd: (sd * sd + stated.variance_noise_sd).sqrt(), ..tail };
            let is_flag = tail.reach < 1.5 && mean.abs() <= 1.0;
            amounts.is_distorted = !is_flag && !self.has_range && tail.is_long(MATERIAL_IN_TABLE);
            amounts.precision = Some(stated);
        }
        amounts
    }

    /// The noise as it is stated. Its exact size would give away the exact mean and count, so it is
    /// worked out again from the published figures, and rounded up.
    fn precision(&self, mean: f64, tail: &Tail, records: f64) -> MeanPrecision {
        let Tail { reach, sd, values } = *tail;
        let on_mean = SD * reach * records / values;
        let on_values = SD * (records - 1.0).hypot(1.0).hypot(records);
        MeanPrecision {
            mean_interval: Interval::of_mean(mean, sd * sd, self.noisy_patients as f64, on_mean)
                .with_allowance(),
            variance_noise_sd: reach * on_mean / 2.0,
            sum_noise_sd: (values * on_mean).hypot(mean * on_values),
            rank_noise_sd: self.has_quantiles.then_some(SD),
        }
    }
}

/// Rounds up to a power of the root of 2.
fn coarse(size: f64) -> f64 {
    ((2.0 * size.log2() - 1e-9).ceil() / 2.0).exp2()
}
