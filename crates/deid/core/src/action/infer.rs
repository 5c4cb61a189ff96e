//! The action `infer`: the run infers the schema of its tables, and judges unknown columns by their
//! values.
//!
//! Its rule comes last, wherever it stands. Outside a run there is no schema, and it releases
//! nothing.

use medveil_errors::message;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{
    Action, Change, Effect, Method, Output, Parameter, ParameterError, Shape, Site, Takes,
    Transform,
};
use crate::kind::Text;
use crate::needs::{Calendar, Needs};
use crate::plan::Unmatched;
use crate::rules::{self, NEWEST, OLDEST, UNSTATED};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
struct Infer {
    content: Unmatched,
    rules: u32,
    confirmed: bool,
    finest_calendar: Option<Calendar>,
    needs: Option<Needs>,
}

impl Default for Infer {
    fn default() -> Self {
        Infer {
            content: Unmatched::Drop,
            rules: UNSTATED,
            confirmed: false,
            finest_calendar: None,
            needs: None,
        }
    }
}

pub(crate) const METHOD: Method = Method {
    name: "infer",
    title: None,
    summary: Text {
        en: "infers the schema of all tables, and decides about columns that no other rule names",
        zh: "推断所有表的结构，并处理其他规则未涉及的列",
    },
    parameters: &[
        Parameter {
            name: "content",
            shape: Shape::Choice(&["drop", "keep"]),
            default: Some("\"drop\""),
            doc: Text {
                en: "what happens to unknown columns of measurements, scores, flags and codes",
                zh: "如何处理取值为测量值、评分、标志或编码的未知列",
            },
        },
        Parameter {
            name: "rules",
            shape: Shape::Integer(OLDEST as i64, NEWEST as i64),
            default: Some("3"),
            doc: Text {
                en: "the version of the rules; new plans should state 6, and 2 infers nothing",
                zh: "规则版本；新方案应写 6，写 2 则不做推断",
            },
        },
        Parameter {
            name: "confirmed",
            shape: Shape::Boolean,
            default: Some("false"),
            doc: Text {
                en: "whether a release needs a confirmed source dictionary",
                zh: "是否须先确认源数据字典才能发布",
            },
        },
        Parameter {
            name: "finest-calendar",
            shape: Shape::Choice(&["interval", "season", "month", "day"]),
            default: None,
            doc: Text {
                en: "the most of the true calendar that a study may ask for; without it, only \
                     the steward can lift a shift",
                zh: "研究可要求的真实日期的最高精度；未设置时，只有数据管理员能取消平移",
            },
        },
        Parameter {
            name: "needs",
            shape: Shape::Any,
            default: None,
            doc: Text {
                en: "the variables that the study needs, as `--needs` sets them",
                zh: "研究所需的变量，由 `--needs` 设置",
            },
        },
    ],
    guarantee: Text {
        en: "a heuristic: review the columns that the run lists",
        zh: "启发式方法：请复核运行结果列出的列",
    },
    citation: "-",
    output: Output::Same,
    change: Change::Removed,
    takes: Takes::Any,
    first: super::by_default,
    parse,
};

fn parse(value: Value) -> Result<Box<dyn Action>, ParameterError> {
    let infer: Infer = super::parameters(value)?;
    if !rules::is_known(infer.rules) {
        let message = message!(
            "plan.parameter",
            "`rules` must be from {OLDEST} to {NEWEST} in this version of Medveil",
            "在当前版本的 Medveil 中，`rules` 须在 {OLDEST} 到 {NEWEST} 之间"
        );
        return Err(ParameterError(message.into()));
    }
    if infer.confirmed && !rules::can_confirm(infer.rules) {
        let message = message!(
            "plan.parameter",
            "`confirmed` needs newer rules; state `rules = {NEWEST}`",
            "`confirmed` 需要较新的规则版本；请写明 `rules = {NEWEST}`"
        );
        return Err(ParameterError(message.into()));
    }
    Ok(Box::new(infer))
}

/// An `infer` action with this value of `confirmed`; `None` if its rules do not allow that.
pub(crate) fn with_confirmed(infer: &dyn Action, confirmed: bool) -> Option<Box<dyn Action>> {
    let mut parameters = infer.parameters();
    parameters["confirmed"] = confirmed.into();
    parse(parameters).ok()
}

/// An `infer` action that carries these needs.
pub(crate) fn with_needs(infer: &dyn Action, needs: Needs) -> Box<dyn Action> {
    let infer: Infer = super::parameters(infer.parameters()).expect("its own parameters are valid");
    Box::new(Infer { needs: Some(needs).filter(|needs| !needs.is_empty()), ..infer })
}

impl Action for Infer {
    fn method(&self) -> &'static Method {
        &METHOD
    }

    fn parameters(&self) -> Value {
        super::beyond_default(self)
    }

    fn rules_version(&self) -> Option<u32> {
        Some(self.rules)
    }

    fn needs(&self) -> Option<&Needs> {
        self.needs.as_ref()
    }

    fn on_whole(&self) -> Option<Effect> {
        Some(Effect::Removed)
    }

    fn prepare(&self, site: &Site<'_>) -> Result<Box<dyn Transform>, ParameterError> {
        super::redact::Redact::default().prepare(site)
    }
}
