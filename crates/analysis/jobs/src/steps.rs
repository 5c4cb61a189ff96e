//! The models that a query can name. **Add a step of your own here**: implement [`Step`] as
//! [`Hinge`] does, and give it a line in [`OWN`]. Every command and custodian of that build knows
//! it.

use std::sync::Arc;

use crate::design::dot;
use crate::learning::{Learning, Step};

/// Makes a step for the settings of a question.
type Make = fn(&Learning) -> Arc<dyn Step>;

/// The models besides `logistic` and `network`.
const OWN: &[(&str, Make)] = &[("hinge", |_| Arc::new(Hinge))];

/// The step for the model of a question, if this build has it.
pub(crate) fn named(learning: &Learning) -> Option<Arc<dyn Step>> {
    match learning.network() {
        Some(network) => Some(Arc::new(network)),
        None => OWN.iter().find(|(name, _)| *name == learning.model).map(|of| of.1(learning)),
    }
}

/// The names of all models.
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    ["logistic", "network"].into_iter().chain(OWN.iter().map(|(name, _)| *name))
}

/// A linear support vector machine. Its first weight is the constant.
struct Hinge;

impl Step for Hinge {
    fn start(&self, inputs: usize) -> Vec<f64> {
        vec![0.0; 1 + inputs]
    }

    fn gradient(&self, weights: &[f64], inputs: &[f64], outcome: f64, sum: &mut [f64]) -> f64 {
        let sign = 2.0 * outcome - 1.0;
        let loss = (1.0 - sign * (weights[0] + dot(&weights[1..], inputs))).max(0.0);
        if loss > 0.0 {
            let inputs = std::iter::once(&1.0).chain(inputs);
            sum.iter_mut().zip(inputs).for_each(|(sum, input)| *sum -= sign * input);
        }
        loss
    }
}
