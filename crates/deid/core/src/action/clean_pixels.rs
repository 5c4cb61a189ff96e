//! The action `clean-pixels`: text in the pixels of a DICOM image is covered.
//!
//! The reader of images does the work, and asks for [`Action::covers`]. Any other value is removed,
//! since nothing has looked into it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Action, Cell, Method, Output, Reads, Site, Takes, Transform};
use crate::effect::{Change, Effect};
use crate::kind::Text;
use crate::parameter::{Parameter, ParameterError, Shape};
use crate::refusal::Refusal;

/// Covers text in pixels.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct CleanPixels {
    areas: Vec<[u16; 4]>,
    masks: Vec<PixelMask>,
}

/// Areas to cover in the images of one station or model.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PixelMask {
    /// The values that an image must have, by the keyword or tag of their attribute.
    pub when: BTreeMap<String, String>,
    /// Left, top, width and height of each area.
    pub areas: Vec<[u16; 4]>,
}

pub(super) const METHOD: Method = Method {
    name: "clean-pixels",
    title: None,
    summary: Text {
        en: "covers text in the `PixelData` of a DICOM image; removes any other value",
        zh: "遮盖 DICOM 图像 `PixelData` 中的文字；其他取值一律删除",
    },
    parameters: &[
        Parameter {
            name: "areas",
            shape: Shape::List(&Shape::List(&Shape::Integer(0, 65_535))),
            default: Some("[]"),
            doc: Text {
                en: "areas to cover in every image, each as left, top, width and height in pixels",
                zh: "每幅图像中都要遮盖的区域，各以左、上、宽、高（像素）给出",
            },
        },
        Parameter {
            name: "masks",
            shape: Shape::List(&Shape::Any),
            default: Some("[]"),
            doc: Text {
                en: "tables with `areas` to cover `when` attributes have the given values",
                zh: "遮罩列表：属性取值符合 `when` 时遮盖 `areas`",
            },
        },
    ],
    guarantee: Text {
        en: "the areas are covered, or the image is withheld; other text is found by a heuristic",
        zh: "所列区域必被遮盖，否则图像不予发布；其他文字由启发式方法查找",
    },
    citation: "DICOM PS3.15, E.3.1 (Clean Pixel Data Option)",
    output: Output::Same,
    change: Change::Removed,
    takes: Takes::Any,
    first: super::by_default,
    parse: |value| {
        let action: CleanPixels = crate::parameter::parameters(value)?;
        let mut areas = action.masks.iter().flat_map(|mask| &mask.areas).chain(&action.areas);
        if areas.any(|[.., width, height]| *width == 0 || *height == 0) {
            return Err(invalid_parameter!(
                "an area needs a width and a height above 0",
                "区域的宽和高须大于 0"
            ));
        }
        Ok(Box::new(action))
    },
};

impl Action for CleanPixels {
    fn method(&self) -> &'static Method {
        &METHOD
    }

    fn parameters(&self) -> Value {
        crate::parameter::beyond_default(self)
    }

    fn on_whole(&self) -> Option<Effect> {
        Some(Effect::Removed)
    }

    fn covers(&self) -> Option<&[[u16; 4]]> {
        Some(&self.areas)
    }

    fn masks(&self) -> &[PixelMask] {
        &self.masks
    }

    fn prepare(&self, _: &Site<'_>) -> Result<Box<dyn Transform>, ParameterError> {
        Ok(Box::new(NoPixels))
    }
}

pub(super) struct NoPixels;

impl Transform for NoPixels {
    fn apply(&self, _: &Cell<'_>, _: &mut String) -> Result<Effect, Refusal> {
        Ok(Effect::Removed)
    }

    fn reads(&self) -> Reads {
        Reads::Value
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::tests::run;
    use super::*;

    #[test]
    fn a_value_that_is_no_image_is_removed() {
        assert_eq!(run("clean-pixels", json!({}), None, "iVBORw0KGgo="), Ok(None));
    }

    #[test]
    fn an_area_has_four_numbers_and_is_not_empty() {
        let is_read = |area| (METHOD.parse)(json!({ "areas": [area] })).is_ok();
        assert!(is_read(json!([0, 0, 65_535, 40])));
        for area in
            [json!([0, 0, 9]), json!([0, 0, 9, 9, 9]), json!([5, 5, 0, 9]), json!([-1, 0, 9, 9])]
        {
            assert!(!is_read(area.clone()), "{area}");
        }
    }
}
