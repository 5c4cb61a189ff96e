//! The action `set`: writes a DICOM attribute, whether or not the image has it.
//!
//! The reader of images does the work, and asks for [`Action::assignment`].

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Action, Cell, Method, Output, Reads, Site, Takes, Transform};
use crate::effect::{Change, Effect};
use crate::kind::Text;
use crate::parameter::{Parameter, ParameterError, Shape};
use crate::refusal::Refusal;

/// What `set` writes. Exactly one field has a value.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Assignment {
    /// A fixed text.
    pub value: Option<String>,
    /// The attribute whose released value is copied.
    pub from: Option<String>,
}

pub(super) const METHOD: Method = Method {
    name: "set",
    title: None,
    summary: Text {
        en: "writes a DICOM attribute, and adds it if the image lacks it",
        zh: "写入 DICOM 属性；图像中没有该属性时予以添加",
    },
    parameters: &[
        Parameter {
            name: "value",
            shape: Shape::Text,
            default: Some("null"),
            doc: Text { en: "a fixed text, which may be empty", zh: "固定文本，可以为空" },
        },
        Parameter {
            name: "from",
            shape: Shape::Text,
            default: Some("null"),
            doc: Text {
                en: "the identifier whose released value is copied, such as `PatientID`",
                zh: "复制该标识符处理后的值，如 `PatientID`",
            },
        },
    ],
    guarantee: Text { en: "nothing of the old value is released", zh: "不泄露原值" },
    citation: "DICOM PS3.3, C.7.1.3 (Clinical Trial Subject Module)",
    output: Output::Text,
    change: Change::Substituted,
    takes: Takes::Any,
    first: super::by_default,
    parse: |value| {
        let action: Assignment = crate::parameter::parameters(value)?;
        if action.value.is_some() == action.from.is_some() {
            return Err(invalid_parameter!(
                "set either `value` or `from`",
                "请设置 `value` 或 `from` 其中之一"
            ));
        }
        Ok(Box::new(action))
    },
};

impl Action for Assignment {
    fn method(&self) -> &'static Method {
        &METHOD
    }

    fn parameters(&self) -> Value {
        crate::parameter::beyond_default(self)
    }

    fn assignment(&self) -> Option<&Assignment> {
        Some(self)
    }

    fn prepare(&self, _: &Site<'_>) -> Result<Box<dyn Transform>, ParameterError> {
        Ok(Box::new(self.clone()))
    }
}

/// For copies of the attribute within sequences.
impl Transform for Assignment {
    fn apply(&self, _: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        let Some(value) = &self.value else { return Ok(Effect::Removed) };
        out.push_str(value);
        Ok(Effect::Replaced)
    }

    fn reads(&self) -> Reads {
        Reads::Value
    }
}
