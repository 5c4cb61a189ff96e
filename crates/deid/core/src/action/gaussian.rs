//! The action `gaussian`: discrete Gaussian noise with a stated epsilon.
//!
//! Values are clamped to declared bounds, so the sensitivity is `upper - lower`. The noise is drawn
//! exactly, without floats, on the value's own decimal grid. The result is clamped again.
//! [medveil_privacy] describes the mechanism, its proof, and what the key holder learns.

use medveil_errors::Coded;
use medveil_privacy::GaussianMechanism;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Action, Method, Output, Site, Takes, Transform, noise};
use crate::effect::Change;
use crate::kind::Text;
use crate::parameter::{Parameter, ParameterError, Shape};

/// Adds discrete Gaussian noise.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Gaussian {
    epsilon: f64,
    delta: f64,
    lower: f64,
    upper: f64,
    #[serde(default)]
    decimals: u8,
}

pub(super) const METHOD: Method = Method {
    name: "gaussian",
    title: None,
    summary: Text { en: "adds discrete Gaussian noise", zh: "加入离散高斯噪声" },
    parameters: &[
        noise::EPSILON,
        Parameter {
            name: "delta",
            shape: Shape::Number(1e-12, 0.1),
            default: None,
            doc: Text {
                en: "the probability that the epsilon guarantee fails; well below 1 / records",
                zh: "epsilon 保证可能失效的概率；应远小于 1/记录数",
            },
        },
        noise::LOWER,
        noise::UPPER,
        noise::DECIMALS,
    ],
    guarantee: Text {
        en: "(epsilon, delta)-differential privacy of each released value, against everyone who \
            lacks the key",
        zh: "对无密钥者，每个发布值满足 (epsilon, delta)-差分隐私",
    },
    citation: "Canonne, Kamath, Steinke, NeurIPS 2020, Algorithm 3; Bun and Steinke, TCC 2016, \
        Proposition 1.3",
    output: Output::Same,
    change: Change::Noised,
    takes: Takes::Numbers,
    first: super::by_default,
    parse: |value| {
        let action: Gaussian = crate::parameter::parameters(value)?;
        action.mechanism()?;
        Ok(Box::new(action))
    },
};

impl Gaussian {
    fn mechanism(&self) -> Result<GaussianMechanism, ParameterError> {
        GaussianMechanism::new(self.epsilon, self.delta, self.lower, self.upper, self.decimals)
            .map_err(|error| ParameterError(error.to_message()))
    }
}

impl Action for Gaussian {
    fn method(&self) -> &'static Method {
        &METHOD
    }

    fn parameters(&self) -> Value {
        crate::parameter::all_parameters(self)
    }

    fn prepare(&self, place: &Site<'_>) -> Result<Box<dyn Transform>, ParameterError> {
        let mechanism = self.mechanism()?;
        Ok(noise::transform(place, move |rng, cell, out| {
            mechanism.release_text(rng, &cell.value.text(), out)
        }))
    }

    fn epsilon(&self) -> Option<(f64, f64)> {
        // The actual epsilon, rounded down to the precision of the mechanism.
        let mechanism = self.mechanism().ok()?;
        Some((mechanism.epsilon().to_f64(), mechanism.delta()?.to_f64()))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::tests::run;
    use super::*;
    use crate::refusal::Refusal;

    #[test]
    fn noise_repeats_and_stays_within_bounds() {
        let parameters = json!({ "epsilon": 1.0, "delta": 1e-6, "lower": 0.0, "upper": 300.0 });
        let once = run("gaussian", parameters.clone(), None, "120").unwrap().unwrap();
        assert_eq!(run("gaussian", parameters.clone(), None, "120").unwrap().unwrap(), once);
        assert!((0..=300).contains(&once.parse::<i32>().unwrap()));
        assert_eq!(run("gaussian", parameters, None, "high"), Err(Refusal::NotANumber));
    }

    #[test]
    fn delta_is_required_and_bounded() {
        assert!((METHOD.parse)(json!({ "epsilon": 1.0, "lower": 0.0, "upper": 1.0 })).is_err());
        assert!(
            (METHOD.parse)(json!({ "epsilon": 1.0, "delta": 1.5, "lower": 0.0, "upper": 1.0 }))
                .is_err()
        );
    }
}
