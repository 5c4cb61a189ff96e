//! The action `truncate`: only the first characters of a value stay, or the first decimals of a
//! number.
//!
//! Use `generalize` for dates, because it knows their spellings.

use medveil_identifiers::decimal::Decimal;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Action, Cell, Method, Output, Reads, Site, Takes, Transform};
use crate::effect::{Change, Effect};
use crate::kind::Text;
use crate::parameter::{Parameter, ParameterError, Shape};
use crate::refusal::Refusal;

/// Shortens a value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Truncate {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    length: Option<usize>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    decimals: Option<u32>,
}

pub(super) const METHOD: Method = Method {
    name: "truncate",
    title: None,
    summary: Text { en: "keeps the first characters of a value", zh: "只保留前若干字符" },
    parameters: &[
        Parameter {
            name: "length",
            shape: Shape::Integer(1, 1000),
            default: None,
            doc: Text { en: "letters that stay", zh: "保留的字符数" },
        },
        Parameter {
            name: "decimals",
            shape: Shape::Integer(0, 18),
            default: None,
            doc: Text {
                en: "instead of `length`: decimals of a number that stay; the others are cut, not \
                    rounded",
                zh: "代替 `length`：数值保留的小数位数，其余截去而不舍入",
            },
        },
    ],
    guarantee: Text {
        en: "values with the same prefix are indistinguishable",
        zh: "开头相同的值不可区分",
    },
    citation: "ISO/IEC 20889:2018, 9.3 (generalization)",
    output: Output::Text,
    change: Change::Coarser,
    takes: Takes::Any,
    first: |_| serde_json::json!({ "length": 3 }),
    parse: |value| {
        let action: Truncate = crate::parameter::parameters(value)?;
        match (action.length, action.decimals) {
            (Some(1..=1000), None) | (None, Some(0..=18)) => Ok(Box::new(action)),
            (Some(_), None) => Err(invalid_parameter!(
                "`length` must be from 1 to 1000",
                "`length` 须在 1 到 1000 之间"
            )),
            (None, Some(_)) => Err(invalid_parameter!(
                "`decimals` must be from 0 to 18",
                "`decimals` 须在 0 到 18 之间"
            )),
            _ => Err(invalid_parameter!(
                "set either `length` or `decimals`",
                "请设置 `length` 或 `decimals` 其中之一"
            )),
        }
    },
};

impl Action for Truncate {
    fn method(&self) -> &'static Method {
        &METHOD
    }

    fn parameters(&self) -> Value {
        crate::parameter::all_parameters(self)
    }

    fn prepare(&self, _: &Site<'_>) -> Result<Box<dyn Transform>, ParameterError> {
        Ok(Box::new(self.clone()))
    }
}

impl Transform for Truncate {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        let text = cell.value.text();
        if let Some(decimals) = self.decimals {
            let number = Decimal::parse(&text)?;
            if number.scale <= decimals {
                return Ok(Effect::Kept);
            }
            number.cut(decimals).write(out);
            return Ok(Effect::Replaced);
        }
        match self.length.and_then(|length| text.char_indices().nth(length)) {
            None => Ok(Effect::Kept),
            Some((end, _)) => {
                out.push_str(&text[..end]);
                Ok(Effect::Replaced)
            }
        }
    }

    fn reads(&self) -> Reads {
        Reads::Value
    }

    fn takes(&self) -> Takes {
        if self.decimals.is_some() { Takes::Numbers } else { Takes::Any }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::tests::run;
    use crate::refusal::Refusal;

    #[test]
    fn the_first_letters_stay() {
        let cut = |value| run("truncate", json!({ "length": 2 }), None, value).unwrap().unwrap();
        assert_eq!((cut("欧阳修").as_str(), cut("ab").as_str()), ("欧阳", "ab"));
    }

    #[test]
    fn decimals_are_cut_towards_zero() {
        let cut =
            |value| run("truncate", json!({ "decimals": 1 }), None, value).map(Option::unwrap);
        for (value, expected) in
            [("7.39", "7.3"), ("-7.39", "-7.3"), ("-0.04", "0.0"), ("7", "7"), ("7.3", "7.3")]
        {
            assert_eq!(cut(value).unwrap(), expected, "{value}");
        }
        assert_eq!(cut("high"), Err(Refusal::NotANumber));
    }

    #[test]
    fn exactly_one_way_is_said() {
        for value in [
            json!({}),
            json!({ "length": 1, "decimals": 1 }),
            json!({ "length": 0 }),
            json!({ "decimals": 19 }),
        ] {
            assert!((super::METHOD.parse)(value.clone()).is_err(), "{value}");
        }
    }
}
