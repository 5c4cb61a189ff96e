//! The action `recode`: a table of cases maps values. Each case has a condition and a result in a
//! subset of FHIRPath.
//!
//! `{ when = "$this >= 0 and $this < 20", value = "20" }` writes 20 for numbers from 0 up to 20.
//! The first case whose condition is true decides. A value that matches no case is removed, or kept
//! with `otherwise = "keep"`. A condition that cannot be decided for a value counts as false. An
//! example is a comparison of dates with different precision.

use medveil_errors::message;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::expression::Expression;
use super::{Action, Cell, Method, Output, Reads, Site, Takes, Transform};
use crate::effect::{Change, Effect};
use crate::kind::Text;
use crate::parameter::{Parameter, ParameterError, Shape};
use crate::refusal::Refusal;

/// Maps values by cases.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Recode {
    cases: Vec<Case>,
    #[serde(default)]
    otherwise: Otherwise,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Case {
    when: String,
    value: String,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Otherwise {
    #[default]
    Redact,
    Keep,
}

pub(super) const METHOD: Method = Method {
    name: "recode",
    title: None,
    summary: Text {
        en: "maps values by a table of conditions and results",
        zh: "按“条件—结果”表映射取值",
    },
    parameters: &[
        Parameter {
            name: "cases",
            shape: Shape::Any,
            default: Some("[]"),
            doc: Text {
                en: "a list of `{ when = CONDITION, value = RESULT }` in FHIRPath over `$this`; \
                    the first condition that holds decides",
                zh: "`{ when = 条件, value = 结果 }` 列表，用 FHIRPath 书写，`$this` 为原值；\
                    首个成立的条件生效",
            },
        },
        Parameter {
            name: "otherwise",
            shape: Shape::Choice(&["redact", "keep"]),
            default: Some("\"redact\""),
            doc: Text {
                en: "the treatment of a value that matches no case",
                zh: "不符合任何条件的值如何处理",
            },
        },
    ],
    guarantee: Text {
        en: "only the value's case is released, unless the result quotes the value",
        zh: "只要结果表达式不引用原值，则只泄露该值落入哪一情形",
    },
    citation: "ISO/IEC 20889:2018, 9.4 (generalization); FHIRPath Normative Release (ANSI/HL7 NMN \
        R1-2020) for the expressions",
    output: Output::Text,
    change: Change::Coarser,
    takes: Takes::Figures,
    first: super::by_default,
    parse: |value| {
        let action: Recode = crate::parameter::parameters(value)?;
        action.compile()?;
        Ok(Box::new(action))
    },
};

impl Recode {
    fn compile(&self) -> Result<Vec<(Expression, Expression)>, ParameterError> {
        let parse = |i: usize, name: &str, text: &str| {
            Expression::parse(text).map_err(|error| {
                ParameterError(message!(
                    error,
                    "case {}, `{name}`: {error}",
                    "第 {} 个分支的 `{name}`：{error}",
                    i + 1
                ))
            })
        };
        let case = |(i, case): (usize, &Case)| {
            Ok((parse(i, "when", &case.when)?, parse(i, "value", &case.value)?))
        };
        self.cases.iter().enumerate().map(case).collect()
    }
}

impl Action for Recode {
    fn method(&self) -> &'static Method {
        &METHOD
    }

    fn parameters(&self) -> Value {
        let mut parameters = serde_json::json!({ "cases": self.cases });
        if self.otherwise != Otherwise::default() {
            parameters["otherwise"] = serde_json::json!(self.otherwise);
        }
        parameters
    }

    fn prepare(&self, site: &Site<'_>) -> Result<Box<dyn Transform>, ParameterError> {
        let compared = self.cases.iter().flat_map(|case| case.when.split("$this").skip(1));
        let compared = compared.filter_map(|rest| rest.trim_start().strip_prefix('='));
        super::listed_values::check(site, compared.map(|rest| rest.trim_matches([' ', '\''])))?;
        Ok(Box::new(Recoder { cases: self.compile()?, otherwise: self.otherwise }))
    }
}

struct Recoder {
    cases: Vec<(Expression, Expression)>,
    otherwise: Otherwise,
}

impl Recoder {
    fn recode(&self, text: &str, out: &mut String) -> Result<Effect, Refusal> {
        for (when, value) in &self.cases {
            if when.holds(text)? {
                let is_replaced = value.write(text, out)?;
                return Ok(if is_replaced { Effect::Replaced } else { Effect::Removed });
            }
        }
        Ok(match self.otherwise {
            Otherwise::Redact => Effect::Removed,
            Otherwise::Keep => Effect::Kept,
        })
    }
}

impl Transform for Recoder {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        self.recode(&cell.value.text(), out)
    }

    fn reads(&self) -> Reads {
        Reads::Value
    }

    fn takes(&self) -> Takes {
        // Expressions have no declared types. Their first conversion of a plain text decides.
        match self.recode("?", &mut String::new()) {
            Err(Refusal::NotADate) => Takes::Dates,
            Err(Refusal::NotANumber) => Takes::Numbers,
            _ => Takes::Any,
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::method;
    use super::super::tests::run;
    use crate::refusal::Refusal;

    fn recode(cases: &[(&str, &str)], value: &str) -> Result<Option<String>, Refusal> {
        let cases: Vec<_> =
            cases.iter().map(|(when, value)| json!({ "when": when, "value": value })).collect();
        run("recode", json!({ "cases": cases }), None, value)
    }

    #[test]
    fn first_case_that_holds_decides_and_the_rest_is_removed() {
        let bands =
            [("$this>=0 and $this<20", "20"), ("$this>=20 and $this<40", "40"), ("$this<30", "0")];
        for (value, expected) in [
            ("18", Some("20")),
            ("19.99", Some("20")),
            ("20", Some("40")),
            ("-3", Some("0")),
            ("40", None),
        ] {
            assert_eq!(recode(&bands, value), Ok(expected.map(str::to_owned)), "{value}");
        }
        assert_eq!(recode(&bands, "high"), Err(Refusal::NotANumber));
        let keep =
            json!({ "cases": [{ "when": "$this = 'a'", "value": "'b'" }], "otherwise": "keep" });
        assert_eq!(run("recode", keep, None, "z"), Ok(Some("z".into())));
    }

    #[test]
    fn an_empty_result_removes_the_value() {
        assert_eq!(recode(&[("true", "{}")], "x"), Ok(None));
    }

    #[test]
    fn faults_name_the_case_and_the_column() {
        let error = (method("recode").unwrap().parse)(
            json!({ "cases": [{ "when": "true", "value": "1" }, { "when": "$this >", "value":
                "1" }] }),
        )
        .unwrap_err();
        assert_eq!(
            error.to_string(),
            "case 2, `when`: column 8: expected a name or a value, found the end"
        );
    }

    #[test]
    fn parameters_round_trip() {
        let value =
            json!({ "cases": [{ "when": "$this = 'a'", "value": "'b'" }], "otherwise": "keep" });
        assert_eq!((method("recode").unwrap().parse)(value.clone()).unwrap().parameters(), value);
    }
}
