//! A Kaplan-Meier curve with its confidence intervals and median, under disclosure control.
//!
//! A curve drops on the very days of patients' events. So it is shown at round times only, with
//! enough events between two points, and only while enough patients remain at risk. Times
//! that suit all groups are chosen first, so that the groups can be compared.

use medveil_deid_core::utility::Lifetime;
use serde::Serialize;

use crate::cell_key::model::curve_inflation;
use crate::census::Census;
use crate::inference::NORMAL_95;
use crate::rules::Rules;
use crate::survival::{Curve, Point};

/// The most points of a curve.
const POINTS: f64 = 40.0;

/// The median and the 95 % intervals of a curve. A time is `None` if it is not reached while enough
/// patients are at risk.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct CurveIntervals {
    #[serde(skip_serializing_if = "Option::is_none")]
    group: Option<String>,
    pub(crate) median: Option<f64>,
    pub(crate) median_lower: Option<f64>,
    pub(crate) median_upper: Option<f64>,
    pub(crate) points: Vec<PointInterval>,
}

#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct PointInterval {
    time: f64,
    pub(crate) lower: f64,
    pub(crate) upper: f64,
}

/// The estimate after an event time.
#[derive(Clone, Copy)]
struct Step {
    time: f64,
    /// The survival, and its lower and upper confidence limits.
    shares: [f64; 3],
    /// The events so far.
    events: u64,
}

/// The exact curve of a group.
pub(crate) struct Estimate<'a> {
    lives: &'a [Lifetime],
    steps: Vec<Step>,
    rules: Rules,
}

/// The times at which every group can have a point.
pub(crate) fn shared_times(groups: &[Estimate<'_>]) -> Vec<f64> {
    let shortest = groups.iter().min_by(|one, other| one.end().total_cmp(&other.end()));
    let mut times = Vec::new();
    for time in shortest.into_iter().flat_map(Estimate::grid) {
        if groups.iter().all(|group| group.allows(time, &times)) {
            times.push(time);
        }
    }
    times
}

impl<'a> Estimate<'a> {
    /// `lives` must be sorted by time.
    pub(crate) fn new(lives: &'a [Lifetime], rules: Rules) -> Self {
        Estimate { lives, steps: steps(lives, rules), rules }
    }

    /// The [`shared_times`], and any others for which this curve's events suffice.
    pub(crate) fn times(&self, shared: &[f64]) -> Vec<f64> {
        let mut times = shared.to_vec();
        for time in self.grid() {
            if self.allows(time, &times) {
                times.push(time);
            }
        }
        times.sort_by(f64::total_cmp);
        if self.rules.is_noisy() {
            return times;
        }

        // A single step gives the patients at risk, and so those who have left since the last one.
        let mut previous = f64::NEG_INFINITY;
        times.retain(|time| {
            let before = self.until(previous).map_or(0, |step| self.censored_before(step.time));
            let left = self
                .single_step(previous, *time)
                .map_or(0, |step| self.censored_before(step) - before);
            let is_safe = !(1..self.rules.fewest).contains(&left);
            if is_safe {
                previous = *time;
            }
            is_safe
        });
        times
    }

    /// The time of the events between two points, if they all happen at once.
    pub(crate) fn single_step(&self, previous: f64, time: f64) -> Option<f64> {
        let [first, end] =
            [previous, time].map(|limit| self.steps.partition_point(|step| step.time <= limit));
        (end == first + 1).then(|| self.steps[first].time)
    }

    /// The curve at some of its [`times`](Estimate::times).
    pub(crate) fn publish(
        &self,
        group: Option<String>,
        times: Vec<f64>,
        census: &Census,
    ) -> (Curve, CurveIntervals) {
        let Estimate { lives, rules, .. } = *self;
        let (mut points, mut intervals) = (Vec::new(), Vec::new());
        for time in times {
            let [survival, lower, upper] = self.shares(time, census);
            points.push(Point { time, survival, at_risk: self.at_risk(time) });
            intervals.push(PointInterval { time, lower, upper });
        }
        let [median, median_lower, median_upper] = [0, 1, 2].map(|at| self.median(at, census));
        let patients = rules.rounded(lives.len() as u64);
        let events = rules.rounded(self.events(self.end()));
        (
            Curve { group: group.clone(), patients, events, points },
            CurveIntervals { group, median, median_lower, median_upper, points: intervals },
        )
    }

    /// About how many are followed beyond a time. It is the same whether a few have left or none.
    fn at_risk(&self, time: f64) -> u64 {
        let (gone, fewest) =
            (self.lives.partition_point(|life| life.time <= time), self.rules.fewest);
        let censored = gone as u64 - self.events(time);
        let uncounted = if self.rules.is_noisy() { 0 } else { censored % fewest };
        ((self.lives.len() - gone) as u64 + uncounted) / fewest * fewest
    }

    fn censored_before(&self, time: f64) -> u64 {
        let earlier = self.lives.iter().take_while(|life| life.time < time);
        earlier.filter(|life| !life.event).count() as u64
    }

    /// Whether a point may be shown beside those at the `others` times.
    fn allows(&self, time: f64, others: &[f64]) -> bool {
        let (events, fewest) = (self.events(time), self.rules.fewest);
        // The total is published too, so the events after a point follow from it.
        let later = self.events(self.end()) - events;
        events >= fewest
            && !(1..fewest).contains(&later)
            && others.iter().all(|other| self.events(*other).abs_diff(events) >= fewest)
            && self.enough_survive(time)
    }

    /// When one of the shares reaches a half. That is one patient's time, so the rules of quantiles
    /// apply to it.
    fn median(&self, share: usize, census: &Census) -> Option<f64> {
        let step = self.steps.iter().find(|step| step.shares[share] <= 0.5 + 1e-12)?;
        let is_safe = step.events >= self.rules.fewest && self.enough_survive(step.time);
        let mut time = step.time;
        if self.rules.is_noisy() {
            // Interpolated between two round times, it is nobody's time.
            let spacing = self.spacing();
            let after = (time / spacing).ceil() * spacing;
            let [high, low] = [after - spacing, after].map(|time| self.shares(time, census)[share]);
            time = (after - spacing * (0.5 - low).max(0.0) / (high - low).max(0.01)).max(0.0);
        }
        format!("{time:.2e}").parse().ok().filter(|_| is_safe)
    }

    fn enough_survive(&self, time: f64) -> bool {
        let later = &self.lives[self.lives.partition_point(|life| life.time < time)..];
        let mut survivors = later.iter().filter(|life| life.time > time || !life.event);
        survivors.nth(self.rules.fewest.saturating_sub(1) as usize).is_some()
    }

    fn shares(&self, time: f64, census: &Census) -> [f64; 3] {
        self.until(time).map_or([1.0; 3], |step| census.shares(step.shares))
    }

    fn events(&self, time: f64) -> u64 {
        self.until(time).map_or(0, |step| step.events)
    }

    fn until(&self, time: f64) -> Option<&Step> {
        self.steps[..self.steps.partition_point(|step| step.time <= time)].last()
    }

    fn grid(&self) -> Vec<f64> {
        let spacing = self.spacing();
        (1..=(self.end() / spacing).floor() as u32).map(|at| f64::from(at) * spacing).collect()
    }

    fn spacing(&self) -> f64 {
        round_step(self.end() / POINTS)
    }

    fn end(&self) -> f64 {
        self.lives.last().map_or(0.0, |life| life.time)
    }
}

/// The estimate, with Greenwood's variance and that of any noise on the log-log scale.
fn steps(lives: &[Lifetime], rules: Rules) -> Vec<Step> {
    let all_events = lives.iter().filter(|life| life.event).count() as f64;
    let sizes = [all_events, lives.len() as f64 - all_events];
    let (mut at_risk, mut survival, mut variance) = (lives.len() as f64, 1.0_f64, 0.0_f64);
    let (mut steps, mut events) = (Vec::new(), 0);
    for tied in lives.chunk_by(|one, other| one.time == other.time) {
        let deaths = tied.iter().filter(|life| life.event).count() as f64;
        if deaths > 0.0 {
            events += deaths as u64;
            survival *= 1.0 - deaths / at_risk;
            variance += deaths / at_risk / (at_risk - deaths).max(1.0);
            let later_events = (all_events - events as f64) / (at_risk - deaths).max(1.0);
            let inflation =
                if rules.is_noisy() { curve_inflation(sizes, survival, later_events) } else { 1.0 };
            let power = (-NORMAL_95 * (inflation * variance).sqrt() / survival.ln()).exp();
            let shares = [survival, survival.powf(power), survival.powf(power.recip())];
            steps.push(Step { time: tied[0].time, shares, events });
        }
        at_risk -= tied.len() as f64;
    }
    steps
}

/// The next 1, 2 or 5 with zeros.
pub(crate) fn round_step(least: f64) -> f64 {
    if least <= 0.0 {
        return 1.0;
    }
    let unit = 10_f64.powf(least.log10().floor());
    let factor = [1.0, 2.0, 5.0].into_iter().find(|factor| factor * unit >= least * 0.999_999);
    factor.unwrap_or(10.0) * unit
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_curve_is_shown_at_round_times_with_enough_events_in_between() {
        let mut lives: Vec<Lifetime> = (0..400)
            .map(|n| Lifetime { time: f64::from(n % 97) + 0.5, event: n % 3 == 0, group: 0 })
            .collect();
        Lifetime::sort(&mut lives);
        let estimate = Estimate::new(&lives, Rules::named("cms").unwrap());
        let (curve, _) = estimate.publish(None, estimate.times(&[35.0]), &Census::default());
        assert_eq!((curve.patients, curve.events), (400, 134));
        let mut told = 0;
        for point in &curve.points {
            let events = lives.iter().filter(|life| life.event && life.time <= point.time).count();
            assert!(events - told >= 11 && point.time.fract() == 0.0 && point.at_risk % 11 == 0);
            told = events;
        }
        assert!(curve.points.len() > 5);
    }

    #[test]
    fn steps_are_round() {
        for (least, step) in [(9.1, 10.0), (0.3, 0.5), (1.0, 1.0), (36.5, 50.0), (0.0, 1.0)] {
            assert!((round_step(least) - step).abs() < 1e-9, "{least}: {}", round_step(least));
        }
    }
}
