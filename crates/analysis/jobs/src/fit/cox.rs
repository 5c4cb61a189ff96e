//! Cox's partial likelihood, with weights and Efron's handling of ties.
//!
//! With a common baseline, a risk set spans all hospitals. A step of Newton's method then takes two
//! rounds: [`RiskSets::sums`] for each event time, from which the combiner gets the [`Baseline`],
//! and the [`RiskSets::products`] of the terms with it. So a message grows with the number of
//! terms, and not with its square. With a baseline of its own, a hospital does all three.

use borsh::{BorshDeserialize, BorshSerialize};

use super::newton::Likelihood;
use super::sample::{HIGHEST, Sample};
use crate::observations::Observations;

/// The risk sets that a hospital's patients belong to.
#[derive(Clone)]
pub(crate) struct RiskSets {
    times: usize,
    /// The last event time at which each patient is at risk.
    last: Vec<Option<u32>>,
}

/// The baseline hazard at each event time.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct Baseline {
    /// The cumulative hazard, and the part of it that those with an event at that time are spared.
    hazards: Vec<(f64, f64)>,
    /// For each time and term: both hazards weighted by the risk set's mean, and that mean. It is
    /// empty unless score residuals are needed.
    means: Vec<[f64; 3]>,
    /// The mean of each term over the events, from which leverage is measured.
    pub(super) center: Vec<f64>,
}

/// The length of [`RiskSets::sums`].
pub(super) fn length(width: usize, times: usize) -> usize {
    2 + width + times * stride(width)
}

/// The sums of one time.
fn stride(width: usize) -> usize {
    2 + 2 * (width + 1)
}

impl RiskSets {
    /// The risk sets of these increasing event times.
    pub(super) fn new(data: &Observations, times: &[f64]) -> RiskSets {
        let last = |own: &f64| (times.partition_point(|time| time <= own) as u32).checked_sub(1);
        RiskSets { times: times.len(), last: data.times.iter().map(last).collect() }
    }

    /// The risk sets of a hospital's own event times.
    pub(super) fn own(data: &Observations) -> &RiskSets {
        data.risk_sets.get_or_init(|| {
            let events = data.times.iter().zip(&data.outcomes).filter(|(_, event)| **event == 1.0);
            let mut times: Vec<f64> = events.map(|(time, _)| *time).collect();
            times.sort_unstable_by(f64::total_cmp);
            times.dedup();
            RiskSets::new(data, &times)
        })
    }

    /// The sums of the scores and terms of those with an event. Then, for each time, the number and
    /// weight of its events, and the sums of risks and of terms times risks: of those who are
    /// censored before the next time, and of those with an event.
    pub(super) fn sums(&self, sample: &Sample<'_>) -> Vec<f64> {
        let width = sample.matrix.columns.len();
        let mut sums = vec![0.0; length(width, self.times)];
        let (all, by_time) = sums.split_at_mut(2 + width);
        for (at, last) in self.last.iter().enumerate() {
            let Some(last) = last else { continue };
            let (score, weight) = (sample.scores[at], sample.weights[at]);
            let sums = &mut by_time[*last as usize * stride(width)..];
            let is_event = sample.outcomes[at] == 1.0;
            all[1] += f64::from(score > HIGHEST);
            if is_event {
                all[0] += weight * score;
                for (sum, x) in all[2..].iter_mut().zip(sample.matrix.row(at)) {
                    *sum += weight * x;
                }
                sums[0] += 1.0;
                sums[1] += weight;
            }
            let (sums, risk) =
                (&mut sums[2 + usize::from(is_event) * (width + 1)..], risk(sample, at));
            sums[0] += risk;
            sums[1..].iter_mut().zip(sample.matrix.row(at)).for_each(|(sum, x)| *sum += risk * x);
        }
        sums
    }

    /// Each patient's expected number of events, times their weight.
    pub(super) fn expected(&self, sample: &Sample<'_>, baseline: &Baseline) -> Vec<f64> {
        let expected = |(at, last): (usize, &Option<u32>)| {
            let (hazard, spared) = last.map_or((0.0, 0.0), |last| baseline.hazards[last as usize]);
            risk(sample, at) * (hazard - sample.outcomes[at] * spared)
        };
        self.last.iter().enumerate().map(expected).collect()
    }

    /// The part of the information that is a sum over patients.
    pub(super) fn products(&self, sample: &Sample<'_>, baseline: &Baseline) -> Likelihood {
        let expected = self.expected(sample, baseline);
        let (_, information) = sample.matrix.sums(&expected, &expected);
        Likelihood { information, ..Likelihood::zero(sample.matrix.columns.len()) }
    }

    /// Adds a patient's weighted score residual to `sum`. The baseline must have its means.
    pub(super) fn add_score(
        &self,
        sample: &Sample<'_>,
        baseline: &Baseline,
        at: usize,
        sum: &mut [f64],
    ) {
        let Some(last) = self.last[at].map(|last| last as usize) else { return };
        let (event, risk) = (sample.outcomes[at], risk(sample, at));
        let hazard = baseline.hazards[last].0 - event * baseline.hazards[last].1;
        let terms = sample.matrix.row(at).zip(&baseline.means[last * sum.len()..]);
        for (sum, (x, [cumulative, spared, mean])) in sum.iter_mut().zip(terms) {
            let expected = risk * (x * hazard - (cumulative - event * spared));
            *sum += sample.weights[at] * event * (x - mean) - expected;
        }
    }
}

impl Baseline {
    /// The baseline from the [sums](RiskSets::sums) of all risk sets, and the likelihood without
    /// the [products](RiskSets::products).
    pub(super) fn new(sums: &[f64], width: usize, with_means: bool) -> (Baseline, Likelihood) {
        let mut found = Likelihood::zero(width).with(&sums[..2 + width]);
        let by_time = sums[2 + width..].chunks(stride(width));
        let total = by_time.clone().map(|sums| sums[1]).sum::<f64>().max(f64::MIN_POSITIVE);
        let center = found.slope.iter().map(|sum| sum / total).collect();
        let kept = if with_means { width } else { 0 };
        let mut hazards = vec![(0.0, 0.0); by_time.len()];
        let mut means = vec![[0.0; 3]; by_time.len() * kept];
        let (mut at_risk, mut mean) = (vec![0.0; width + 1], vec![0.0; width]);
        for (time, sums) in by_time.enumerate().rev() {
            let (events, weight) = (sums[0], sums[1] / sums[0]);
            let (censored, tied) = sums[2..].split_at(width + 1);
            at_risk.iter_mut().zip(censored).zip(tied).for_each(|((all, a), b)| *all += a + b);
            for before in 0..events as u64 {
                // Those who had their event at the same time are at risk in part.
                let part = before as f64 / events;
                let risk = at_risk[0] - part * tied[0];
                if risk < 1e-15 {
                    found.beyond += 1.0;
                    continue;
                }
                let hazard = weight / risk;
                found.value -= weight * risk.ln();
                hazards[time].0 += hazard;
                hazards[time].1 += part * hazard;
                let mut information = found.information.iter_mut();
                for (term, slope) in found.slope.iter_mut().enumerate() {
                    mean[term] = (at_risk[1 + term] - part * tied[1 + term]) / risk;
                    let weighted = weight * mean[term];
                    *slope -= weighted;
                    let products = mean[..=term].iter().zip(&mut information);
                    products.for_each(|(other, cell)| *cell -= weighted * other);
                }
                for (sums, mean) in means[time * kept..][..kept].iter_mut().zip(&mean) {
                    sums[0] += hazard * mean;
                    sums[1] += part * hazard * mean;
                    sums[2] += mean / events;
                }
            }
        }
        (1..hazards.len()).for_each(|time| hazards[time].0 += hazards[time - 1].0);
        (kept..means.len()).for_each(|at| means[at][0] += means[at - kept][0]);
        (Baseline { hazards, means, center }, found)
    }

    /// The number of events in the [sums](RiskSets::sums) of all risk sets.
    pub(super) fn events(sums: &[f64], width: usize) -> f64 {
        sums[2 + width..].iter().step_by(stride(width)).map(|events| events.abs()).sum()
    }

    pub(super) fn without_means(&self) -> Baseline {
        Baseline { hazards: self.hazards.clone(), ..Baseline::default() }
    }

    /// Whether it has this many times, with this many means each.
    pub(super) fn has_shape(&self, times: usize, means: usize) -> bool {
        self.hazards.len() == times && self.means.len() == times * means
    }
}

fn risk(sample: &Sample<'_>, at: usize) -> f64 {
    sample.weights[at] * sample.scores[at].min(HIGHEST).exp()
}
