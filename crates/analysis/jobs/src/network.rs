//! A small neural network for a yes or no. Without hidden layers it is logistic regression.

use crate::design::dot;
use crate::learning::Step;

/// Layers of `tanh` units, and one logistic unit at the end.
///
/// The weights are in the order of the layers and of their units. Each unit has its bias, then one
/// weight for each unit of the layer before.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Network {
    /// The units of each hidden layer.
    pub hidden: Vec<usize>,
}

impl Network {
    /// The probability of a yes.
    pub fn predict(&self, weights: &[f64], inputs: &[f64]) -> f64 {
        logistic(self.forward(weights, inputs).1)
    }

    /// The inputs and the units of each layer.
    pub(crate) fn layers(&self, inputs: usize) -> impl Iterator<Item = (usize, usize)> {
        let hidden = self.hidden.iter().copied();
        std::iter::once(inputs).chain(hidden.clone()).zip(hidden.chain([1]))
    }

    /// The values that go into each layer, and the score at the end.
    fn forward(&self, mut weights: &[f64], inputs: &[f64]) -> (Vec<Vec<f64>>, f64) {
        let score = |unit: &[f64], values: &[f64]| unit[0] + dot(&unit[1..], values);
        let mut all = vec![inputs.to_vec()];
        for (at, units) in self.hidden.iter().enumerate() {
            let (own, rest) = weights.split_at(units * (all[at].len() + 1));
            let next = own.chunks(all[at].len() + 1).map(|unit| score(unit, &all[at]).tanh());
            all.push(next.collect());
            weights = rest;
        }
        let last = score(weights, &all[self.hidden.len()]);
        (all, last)
    }
}

impl Step for Network {
    /// Zeros for logistic regression. Otherwise uniform numbers of a size that keeps the variance
    /// from layer to layer (Glorot and Bengio, AISTATS 2010), the same in every job.
    fn start(&self, inputs: usize) -> Vec<f64> {
        // Knuth's linear congruential generator of MMIX.
        let mut state = 0_u64;
        let mut uniform = || {
            state = state.wrapping_mul(6_364_136_223_846_793_005);
            state = state.wrapping_add(1_442_695_040_888_963_407);
            (state >> 11) as f64 / (1_u64 << 52) as f64 - 1.0
        };
        let mut weights = Vec::new();
        for (inputs, units) in self.layers(inputs) {
            let size = (6.0 / (inputs + units) as f64).sqrt();
            for _ in 0..units {
                weights.push(0.0);
                let weight = |_| if self.hidden.is_empty() { 0.0 } else { size * uniform() };
                weights.extend((0..inputs).map(weight));
            }
        }
        weights
    }

    fn gradient(&self, weights: &[f64], inputs: &[f64], outcome: f64, sum: &mut [f64]) -> f64 {
        let (all, score) = self.forward(weights, inputs);
        let (mut errors, mut end) = (vec![logistic(score) - outcome], weights.len());
        for values in all.iter().rev() {
            let width = values.len() + 1;
            let layer = end - errors.len() * width..end;
            end = layer.start;
            let mut before = vec![0.0; values.len()];
            let units = weights[layer.clone()].chunks(width).zip(sum[layer].chunks_mut(width));
            for ((unit, sum), error) in units.zip(&errors) {
                sum[0] += error;
                sum[1..].iter_mut().zip(values).for_each(|(sum, value)| *sum += error * value);
                before.iter_mut().zip(&unit[1..]).for_each(|(sum, weight)| *sum += error * weight);
            }
            before.iter_mut().zip(values).for_each(|(error, value)| *error *= 1.0 - value * value);
            errors = before;
        }
        loss(score, outcome)
    }
}

pub(crate) fn logistic(score: f64) -> f64 {
    1.0 / (1.0 + (-score).exp())
}

/// The negative logarithm of the likelihood of an outcome of 0 or 1.
pub(crate) fn loss(score: f64, outcome: f64) -> f64 {
    score.max(0.0) - score * outcome + (-score.abs()).exp().ln_1p()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_gradient_is_the_slope_of_the_loss() {
        let (network, inputs) = (Network { hidden: vec![4, 3] }, [0.3, -0.8]);
        let weights = network.start(2);
        assert_eq!(weights.len(), 4 * 3 + 3 * 5 + 4);
        let mut gradient = vec![0.0; weights.len()];
        network.gradient(&weights, &inputs, 1.0, &mut gradient);
        for (at, found) in gradient.iter().enumerate() {
            let loss = |by: f64| {
                let mut moved = weights.clone();
                moved[at] += by;
                -network.predict(&moved, &inputs).ln()
            };
            assert!((found - (loss(1e-6) - loss(-1e-6)) / 2e-6).abs() < 1e-8, "{at}");
        }
    }
}
