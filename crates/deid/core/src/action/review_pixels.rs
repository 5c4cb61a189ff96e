//! The action `review-pixels`: the steward's decisions about single DICOM images.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::clean_pixels::NoPixels;
use super::{Action, Method, Output, Site, Takes, Transform};
use crate::effect::{Change, Effect};
use crate::image_review::ImageDecisions;
use crate::kind::Text;
use crate::parameter::{Parameter, ParameterError, Shape};

/// Overrides the search for text in some images.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct ReviewPixels {
    pub images: ImageDecisions,
}

pub(super) const METHOD: Method = Method {
    name: "review-pixels",
    title: None,
    summary: Text {
        en: "applies decisions from a contact sheet to `PixelData`; removes any other value",
        zh: "对 `PixelData` 执行图像审核页中的决定；其他取值一律删除",
    },
    parameters: &[Parameter {
        name: "images",
        shape: Shape::Any,
        default: Some("{}"),
        doc: Text {
            en: "`keep`, `cover` or `reject` by image id; `deid --image-decisions` fills it in",
            zh: "各图像编号对应的 `keep`、`cover` 或 `reject`；由 `deid --image-decisions` 填入",
        },
    }],
    guarantee: Text {
        en: "a rejected image is not released", zh: "被拒绝的图像不予发布"
    },
    citation: "DICOM PS3.15, E.3.1 (Clean Pixel Data Option)",
    output: Output::Same,
    change: Change::Removed,
    takes: Takes::Any,
    first: super::by_default,
    parse: |value| Ok(Box::new(crate::parameter::parameters::<ReviewPixels>(value)?)),
};

impl Action for ReviewPixels {
    fn method(&self) -> &'static Method {
        &METHOD
    }

    fn parameters(&self) -> Value {
        crate::parameter::beyond_default(self)
    }

    fn on_whole(&self) -> Option<Effect> {
        Some(Effect::Removed)
    }

    fn reviews(&self) -> Option<&ImageDecisions> {
        Some(&self.images)
    }

    fn prepare(&self, _: &Site<'_>) -> Result<Box<dyn Transform>, ParameterError> {
        Ok(Box::new(NoPixels))
    }
}
