//! Least squares, one term at a time, by modified Gram-Schmidt.

use super::hinges::Hinges;

/// A linear model with an intercept. It is fitted to some cases, and predicts all of them.
#[derive(Clone)]
pub(super) struct LinearFit {
    /// 1 for the cases to which it is fitted, and 0 for the others.
    weights: Vec<f64>,
    /// Orthonormal under `weights`.
    basis: Vec<Vec<f64>>,
    pub(super) residuals: Vec<f64>,
}

impl LinearFit {
    pub(super) fn new(target: &[f64], is_fitted: impl Fn(usize) -> bool) -> LinearFit {
        let weights = (0..target.len()).map(|at| f64::from(is_fitted(at))).collect();
        let mut fit = LinearFit { weights, basis: Vec::new(), residuals: target.to_vec() };
        fit.add(&vec![1.0; target.len()]);
        fit
    }

    pub(super) fn add(&mut self, term: &[f64]) {
        if let Some(direction) = self.new_direction(term) {
            let slope = self.dot(&direction, &self.residuals);
            subtract(&mut self.residuals, slope, &direction);
            self.basis.push(direction);
        }
    }

    /// By how much a further term would lower the squared error.
    pub(super) fn gain(&self, term: &[f64]) -> f64 {
        let slope = self.new_direction(term).map_or(0.0, |own| self.dot(&own, &self.residuals));
        slope * slope
    }

    /// The [gain](LinearFit::gain) of each hinge, in one sweep over the cases for each term so far.
    pub(super) fn hinge_gains(&self, hinges: &Hinges) -> Vec<f64> {
        let fitted = hinges.among(|case| self.weights[case] > 0.0);

        // The basis is orthonormal, so the length of a new direction follows from Pythagoras.
        let wholes = fitted.squared_lengths();
        let mut rests = wholes.clone();
        for direction in &self.basis {
            rests.iter_mut().zip(fitted.dots(direction)).for_each(|(rest, dot)| *rest -= dot * dot);
        }
        let gains = fitted.dots(&self.residuals).enumerate().map(|(at, dot)| {
            if rests[at] > 1e-6 * wholes[at] {
                dot * dot / rests[at]
            } else if wholes[at] > 0.0 {
                // The difference has lost too many digits.
                self.gain(&hinges.term(at, self.weights.len()))
            } else {
                0.0
            }
        });
        gains.collect()
    }

    pub(super) fn squared_error(&self) -> f64 {
        self.dot(&self.residuals, &self.residuals)
    }

    /// `None` if the term only repeats earlier ones.
    fn new_direction(&self, term: &[f64]) -> Option<Vec<f64>> {
        let mut rest = term.to_vec();
        for direction in &self.basis {
            let slope = self.dot(direction, &rest);
            subtract(&mut rest, slope, direction);
        }
        let length = self.dot(&rest, &rest).sqrt();
        let is_new = length > 1e-7 * self.dot(term, term).sqrt();
        rest.iter_mut().for_each(|value| *value /= length);
        is_new.then_some(rest)
    }

    fn dot(&self, a: &[f64], b: &[f64]) -> f64 {
        // Partial sums need not wait for each other. Their number is the same on all machines.
        const LANES: usize = 8;

        let [a, b, weights] = [a, b, &self.weights].map(<[f64]>::as_chunks::<LANES>);
        let mut sums = [0.0; LANES];
        for ((a, b), weights) in a.0.iter().zip(b.0).zip(weights.0) {
            sums = std::array::from_fn(|lane| sums[lane] + a[lane] * b[lane] * weights[lane]);
        }
        let rest = a.1.iter().zip(b.1).zip(weights.1);
        rest.map(|((a, b), weight)| a * b * weight).chain(sums).sum()
    }
}

/// Every third case is held out, to judge a fit.
pub(super) fn is_seen(case: usize) -> bool {
    !case.is_multiple_of(3)
}

/// Fits the two thirds of the seen cases that fit best. Returns the size of the slope of `last`,
/// and the median error of the unseen cases.
pub(super) fn trimmed_fit(target: &[f64], terms: &[Vec<f64>], last: &[f64]) -> (f64, f64) {
    let mut errors = vec![0.0; target.len()];
    let mut slope = 0.0;
    for _ in 0..8 {
        let largest =
            percentile((0..errors.len()).filter(|at| is_seen(*at)).map(|at| errors[at]), 66);
        let mut fit = LinearFit::new(target, |at| is_seen(at) && errors[at] <= largest);
        terms.iter().for_each(|term| fit.add(term));
        let direction = fit.new_direction(last);
        slope = direction.map_or(0.0, |own| fit.dot(&own, &fit.residuals) / fit.dot(&own, last));
        fit.add(last);
        errors = fit.residuals.iter().map(|error| error.abs()).collect();
    }
    (slope.abs(), percentile(errors.into_iter().step_by(3), 50))
}

/// The median, and the median distance from it.
pub(super) fn middle_and_spread(values: &[f64]) -> (f64, f64) {
    let middle = percentile(values.iter().copied(), 50);
    (middle, percentile(values.iter().map(|value| (value - middle).abs()), 50))
}

/// The value below which this percentage lies; 0 if there is none.
pub(super) fn percentile(values: impl Iterator<Item = f64>, percent: usize) -> f64 {
    let mut values: Vec<f64> = values.collect();
    let at = values.len() * percent / 100;
    if at < values.len() { *values.select_nth_unstable_by(at, f64::total_cmp).1 } else { 0.0 }
}

fn subtract(values: &mut [f64], factor: f64, direction: &[f64]) {
    values.iter_mut().zip(direction).for_each(|(value, step)| *value -= factor * step);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_gain_of_a_hinge_is_the_error_that_it_removes() {
        let series = |step: u32| Vec::from_iter((0..61).map(|at| f64::from(at * at * step % 53)));
        let mut fit = LinearFit::new(&series(7), is_seen);
        let points = series(5).into_iter().map(|value| value + 1e9).enumerate().step_by(2);
        let hinges = Hinges::new(points, [0.0, 20.0, 20.0, 40.0, 60.0].map(|it| it + 1e9).into());
        for at in 0..5 {
            let expected = fit.squared_error() - fit.hinge_gains(&hinges)[at];
            fit.add(&hinges.term(at, 61));
            assert!((fit.squared_error() - expected).abs() < 1e-6);
        }
    }
}
