//! The action `square-wave`: a number is replaced by one that is probably near it, with a stated
//! epsilon. Sometimes it is any other number.
//!
//! [medveil_privacy] describes the mechanism, its proof, and what the key holder learns.

use medveil_errors::Coded;
use medveil_privacy::SquareWaveMechanism;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Action, Method, Output, Site, Takes, Transform, noise};
use crate::effect::Change;
use crate::kind::Text;
use crate::parameter::{Parameter, ParameterError, Shape};

/// Replaces a number by one that is probably near it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct SquareWave {
    epsilon: f64,
    lower: f64,
    upper: f64,
    window: f64,
    #[serde(default)]
    decimals: u8,
}

pub(super) const METHOD: Method = Method {
    name: "square-wave",
    title: None,
    summary: Text {
        en: "replaces a number by a nearby one, or occasionally by any in the range",
        zh: "以邻近的数值代替，偶尔代之以范围内任一数值",
    },
    parameters: &[
        noise::EPSILON,
        noise::LOWER,
        noise::UPPER,
        Parameter {
            name: "window",
            shape: Shape::Number(0.0, 1e9),
            default: None,
            doc: Text {
                en: "the width of what counts as near: numbers there are e^epsilon times as likely \
                    as others",
                zh: "“邻近”区间的宽度：其中数值的概率为其余数值的 e^epsilon 倍",
            },
        },
        noise::DECIMALS,
    ],
    guarantee: Text {
        en: "epsilon-differential privacy of each released value, against everyone who lacks the \
            key",
        zh: "对无密钥者，每个发布值满足 epsilon-差分隐私",
    },
    citation: "Li, Wang, Lopuhaä-Zwakenberg, Škorić, Li, Estimating Numerical Distributions under \
        Local Differential Privacy, SIGMOD 2020",
    output: Output::Same,
    change: Change::Noised,
    takes: Takes::Numbers,
    first: super::by_default,
    parse: |value| {
        let action: SquareWave = crate::parameter::parameters(value)?;
        action.mechanism()?;
        Ok(Box::new(action))
    },
};

impl SquareWave {
    fn mechanism(&self) -> Result<SquareWaveMechanism, ParameterError> {
        SquareWaveMechanism::new(self.epsilon, self.lower, self.upper, self.decimals, self.window)
            .map_err(|error| ParameterError(error.to_message()))
    }
}

impl Action for SquareWave {
    fn method(&self) -> &'static Method {
        &METHOD
    }

    fn parameters(&self) -> Value {
        crate::parameter::all_parameters(self)
    }

    fn prepare(&self, place: &Site<'_>) -> Result<Box<dyn Transform>, ParameterError> {
        let mechanism = self.mechanism()?;
        Ok(noise::transform(place, move |rng, cell, out| {
            mechanism.release_text(rng, cell.value.0.trim(), out)
        }))
    }

    fn epsilon(&self) -> Option<(f64, f64)> {
        // The actual epsilon, rounded down to the precision of the mechanism.
        Some((self.mechanism().ok()?.epsilon().to_f64(), 0.0))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::tests::{apply_at, run};
    use super::*;
    use crate::refusal::Refusal;

    #[test]
    fn most_numbers_stay_near_and_none_pile_up_at_the_bounds() {
        let parameters =
            json!({ "epsilon": 4.0, "lower": 3.5, "upper": 13.0, "decimals": 1, "window": 2.4 });
        let released: Vec<f64> = (0..2000)
            .map(|record| {
                apply_at("square-wave", &parameters, (record, "glucose", 0), "7.34")
                    .unwrap()
                    .unwrap()
            })
            .map(|text| text.parse().unwrap())
            .collect();
        let near = released.iter().filter(|x| (6.1..=8.5).contains(*x)).count();
        assert!((1850..2000).contains(&near), "{near}");
        assert!(released.iter().all(|x| (3.5..=13.0).contains(x)));
        assert!(released.iter().filter(|x| [3.5, 13.0].contains(*x)).count() < 10);
    }

    #[test]
    fn what_is_no_number_is_refused() {
        let parameters =
            json!({ "epsilon": 1.0, "lower": 0.0, "upper": 40.0, "decimals": 1, "window": 4.0 });
        assert_eq!(run("square-wave", parameters, None, "<0.5"), Err(Refusal::NotANumber));
        assert!(
            (METHOD.parse)(json!({ "epsilon": 1.0, "lower": 0.0, "upper": 1.0, "window": 2.0 }))
                .is_err()
        );
    }
}
