//! Least squares, one term at a time, by modified Gram-Schmidt.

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
        is_new.then(|| rest.iter().map(|value| value / length).collect())
    }

    fn dot(&self, a: &[f64], b: &[f64]) -> f64 {
        a.iter().zip(b).zip(&self.weights).map(|((a, b), weight)| a * b * weight).sum()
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
    values.sort_unstable_by(f64::total_cmp);
    values.get(values.len() * percent / 100).copied().unwrap_or(0.0)
}

fn subtract(values: &mut [f64], factor: f64, direction: &[f64]) {
    values.iter_mut().zip(direction).for_each(|(value, step)| *value -= factor * step);
}
