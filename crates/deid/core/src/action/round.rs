//! The action `round`: a number is rounded to the nearest step.

use medveil_identifiers::decimal::{Decimal, nearest};
use serde::{Deserialize, Serialize};
use serde_json::{Number, Value};

use super::{Action, Cell, Method, Output, Reads, Site, Takes, Transform};
use crate::effect::{Change, Effect};
use crate::kind::Text;
use crate::parameter::{Parameter, ParameterError, Shape, decimal_setting};
use crate::refusal::Refusal;

/// Rounds a number.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Round {
    to: Number,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    digits: Option<u32>,
}

pub(super) const METHOD: Method = Method {
    name: "round",
    title: None,
    summary: Text { en: "rounds a number to the nearest step", zh: "数值按步长取整" },
    parameters: &[
        Parameter {
            name: "to",
            shape: Shape::Number(1e-9, 1e9),
            default: None,
            doc: Text {
                en: "the step, such as 0.5 or 100; halves go away from zero",
                zh: "步长，如 0.5 或 100；半数远离零",
            },
        },
        Parameter {
            name: "digits",
            shape: Shape::Integer(1, 18),
            default: None,
            doc: Text {
                en: "the most significant digits; larger numbers get wider steps",
                zh: "最多保留的有效数字位数；数值越大，步长越大",
            },
        },
    ],
    guarantee: Text {
        en: "values of one step cannot be told apart", zh: "同一步长内的值不可区分"
    },
    citation: "ISO/IEC 20889:2018, 9.3.2 (rounding)",
    output: Output::Same,
    change: Change::Coarser,
    takes: Takes::Numbers,
    first: |_| serde_json::json!({ "to": 1 }),
    parse: |value| {
        let action: Round = crate::parameter::parameters(value)?;
        if action.digits.is_some_and(|digits| !(1..=18).contains(&digits)) {
            return Err(invalid_parameter!(
                "`digits` must be from 1 to 18",
                "`digits` 须在 1 到 18 之间"
            ));
        }
        match decimal_setting("to", &action.to)?.mantissa {
            1.. => Ok(Box::new(action)),
            _ => Err(invalid_parameter!("`to` must be above 0", "`to` 须大于 0")),
        }
    },
};

impl Action for Round {
    fn method(&self) -> &'static Method {
        &METHOD
    }

    fn parameters(&self) -> Value {
        crate::parameter::all_parameters(self)
    }

    fn prepare(&self, _: &Site<'_>) -> Result<Box<dyn Transform>, ParameterError> {
        Ok(Box::new(Rounder { step: decimal_setting("to", &self.to)?, digits: self.digits }))
    }
}

struct Rounder {
    step: Decimal,
    digits: Option<u32>,
}

impl Transform for Rounder {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        let (value, step, _) = Decimal::parse(&cell.value.text())?.align(self.step)?;
        let length = (value / step).unsigned_abs().checked_ilog10().map_or(0, |log| log + 1);
        let wider = 10_i128.pow(self.digits.map_or(0, |digits| length.saturating_sub(digits)));
        let steps = nearest(value, step * wider) * wider;
        // The result has as many decimals as the step.
        let mantissa = steps.checked_mul(self.step.mantissa).ok_or(Refusal::NumberOverflow)?;
        Decimal { mantissa, ..self.step }.write(out);
        Ok(Effect::Replaced)
    }

    fn reads(&self) -> Reads {
        Reads::Value
    }

    fn takes(&self) -> Takes {
        Takes::Numbers
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::tests::run;
    use crate::refusal::Refusal;

    #[test]
    fn numbers_go_to_the_nearest_step() {
        let round =
            |to: f64, value| run("round", json!({ "to": to }), None, value).map(Option::unwrap);
        assert_eq!(round(0.5, "7.35").unwrap(), "7.5");
        assert_eq!(round(0.5, "7.25").unwrap(), "7.5");
        assert_eq!(round(100.0, "-149").unwrap(), "-100");
        assert_eq!(round(1.0, "-0.2").unwrap(), "0");
        assert_eq!(round(1.0, "0.49999999999999").unwrap(), "0", "rounded once, not twice");
        assert_eq!(round(0.1, "-0.25").unwrap(), "-0.3");
        assert_eq!(round(0.01, "12345678901234.565").unwrap(), "12345678901234.57");
        assert_eq!(round(1e9, "999999999999999999").unwrap(), "1000000000000000000");
        assert_eq!(round(1.0, "inf"), Err(Refusal::NotANumber));
        assert_eq!(round(1.0, "1000000000000000000"), Err(Refusal::NumberOverflow));
    }

    #[test]
    fn larger_numbers_keep_as_many_digits() {
        for (value, rounded) in
            [("3.20", "0"), ("86.85", "90"), ("-315.92", "-320"), ("18449.99", "18000")]
        {
            assert_eq!(
                run("round", json!({ "to": 10, "digits": 2 }), None, value),
                Ok(Some(rounded.into()))
            );
        }
    }

    #[test]
    fn steps_that_are_none_are_refused() {
        for to in [json!(0), json!(-1), json!(1e300), json!("1")] {
            assert!((super::METHOD.parse)(json!({ "to": to })).is_err(), "{to}");
        }
    }
}
