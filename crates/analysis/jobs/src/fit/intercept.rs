//! A hospital's own intercept, for a regression with `baseline = "hospital"`.
//!
//! The hospital maximises its likelihood over the intercept, and centres the terms by their
//! working weights. The usual sums are then those of the profile likelihood. So the estimates equal
//! those with an indicator for each hospital, and nobody else learns a hospital's mean outcome.

use super::sample::Sample;
use crate::design::dot;
use crate::model_options::Family;
use crate::network::logistic;

/// Terms have a spread of about 1, so a smaller distance from their mean is rounding error.
const ROUNDING: f64 = 1e-9;

impl Sample<'_> {
    pub(super) fn absorb_intercept(&mut self) {
        let intercept = self.intercept();
        if !intercept.is_finite() {
            // Nobody here has the outcome, or everybody. That says nothing about any predictor.
            self.weights.fill(0.0);
            self.scores.fill(0.0);
            return;
        }
        self.scores.iter_mut().for_each(|score| *score += intercept);

        let (_, variances) = self.residuals();
        let total = variances.iter().sum::<f64>().max(f64::MIN_POSITIVE);
        for (values, codes) in &mut self.matrix.columns {
            let weighted =
                codes.iter().zip(&variances).map(|(code, weight)| weight * values[*code as usize]);
            let mean = weighted.sum::<f64>() / total;
            for value in values {
                *value = if (*value - mean).abs() < ROUNDING { 0.0 } else { *value - mean };
            }
        }
    }

    /// The intercept at which the weighted residuals add up to 0.
    fn intercept(&self) -> f64 {
        let (total, observed) =
            (self.weights.iter().sum::<f64>(), dot(&self.weights, &self.outcomes));
        let mean_score = dot(&self.weights, &self.scores) / total;
        match self.family {
            Family::Linear | Family::Cox => observed / total - mean_score,
            Family::Poisson => {
                let top = self.scores.iter().copied().fold(f64::MIN, f64::max);
                let rates = Vec::from_iter(self.scores.iter().map(|score| (score - top).exp()));
                (observed / dot(&self.weights, &rates)).ln() - top
            }
            Family::Logistic if self.outcomes.windows(2).all(|pair| pair[0] == pair[1]) => f64::NAN,
            Family::Logistic => {
                self.log_odds(observed, (observed / (total - observed)).ln() - mean_score)
            }
        }
    }

    /// Newton's method. Its longest step is halved at each turn, so that it cannot oscillate.
    fn log_odds(&self, observed: f64, mut intercept: f64) -> f64 {
        let (mut longest, mut last) = (4.0, 0.0);
        for _ in 0..100 {
            let (mut expected, mut variance) = (0.0, f64::MIN_POSITIVE);
            for (score, weight) in self.scores.iter().zip(&self.weights) {
                let risk = logistic(score + intercept);
                expected += weight * risk;
                variance += weight * risk * (1.0 - risk);
            }
            let step = (observed - expected) / variance;
            if step * last < 0.0 {
                longest /= 2.0;
            }
            last = step.clamp(-longest, longest);
            intercept += last;
            // The remaining error is about the square of the step.
            if last.abs() < 1e-7 {
                break;
            }
        }
        intercept
    }
}
