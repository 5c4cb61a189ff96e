//! The action `keep`: the value leaves unchanged.

use serde_json::{Map, Value};

use super::{Action, Cell, Method, Output, Reads, Site, Takes, Transform};
use crate::effect::{Change, Effect};
use crate::kind::Text;
use crate::parameter::ParameterError;
use crate::refusal::Refusal;

/// Leaves the value byte for byte.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Keep;

pub(super) const METHOD: Method = Method {
    name: "keep",
    title: Some(Text { en: "Keep as it is", zh: "原样保留" }),
    summary: Text { en: "leaves the value byte for byte", zh: "原样保留" },
    parameters: &[],
    guarantee: Text { en: "none: what is kept is released", zh: "无：保留即公开" },
    citation: "-",
    output: Output::Same,
    change: Change::Kept,
    takes: Takes::Any,
    first: super::by_default,
    parse: |value| crate::parameter::parameters::<Map<String, Value>>(value).and_then(nothing),
};

fn nothing(map: Map<String, Value>) -> Result<Box<dyn Action>, ParameterError> {
    match map.keys().next() {
        Some(name) => Err(invalid_parameter!(
            "unknown field `{name}`: `keep` has no parameters",
            "未知字段 `{name}`：`keep` 没有参数"
        )),
        None => Ok(Box::new(Keep)),
    }
}

impl Action for Keep {
    fn method(&self) -> &'static Method {
        &METHOD
    }

    fn parameters(&self) -> Value {
        Value::Object(Map::new())
    }

    fn on_whole(&self) -> Option<Effect> {
        Some(Effect::Kept)
    }

    fn prepare(&self, _: &Site<'_>) -> Result<Box<dyn Transform>, ParameterError> {
        Ok(Box::new(Keep))
    }
}

impl Transform for Keep {
    fn apply(&self, _: &Cell<'_>, _: &mut String) -> Result<Effect, Refusal> {
        Ok(Effect::Kept)
    }

    fn reads(&self) -> Reads {
        Reads::Value
    }
}
