//! The review of images that a run covered or withheld.

use std::{collections::BTreeMap, path::PathBuf, sync::Arc};

use maud::{Html, html};
use medveil_deid_core::image_review::{ImageDecision, ImageId, PendingImage};
use medveil_report::image_preview;
use medveil_web::Look;
use serde::{Deserialize, Serialize};

use crate::{
    draft::Draft,
    form::{self, Fields},
    parts::{Tone, mark},
    run::Run,
};

/// What an image id depends on.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct IdScope {
    pub(crate) key: PathBuf,
    pub(crate) study: String,
    /// The state of the input files.
    pub(crate) stamp: u64,
}

/// An image with what happens to it.
#[derive(Clone)]
pub(crate) struct ImageChoice {
    pub(crate) image: Arc<PendingImage>,
    pub(crate) scope: IdScope,
    decision: ImageDecision,
}

/// A choice without its picture, which is patient data.
#[derive(Serialize, Deserialize)]
pub(crate) struct SavedChoice {
    id: ImageId,
    name: String,
    scope: IdScope,
    decision: ImageDecision,
}

impl SavedChoice {
    pub(crate) fn new(ImageChoice { image, scope, decision }: &ImageChoice) -> Self {
        let (id, name) = (image.id.clone(), image.name.clone());
        Self { id, name, scope: scope.clone(), decision: *decision }
    }

    /// The image's name, and the choice.
    pub(crate) fn restore(self) -> (String, ImageChoice) {
        let Self { id, name, scope, decision } = self;
        let image = PendingImage { id, name: name.clone(), withheld: None, preview: None };
        (name, ImageChoice { image: Arc::new(image), scope, decision })
    }
}

impl ImageChoice {
    /// The line of an `--image-decisions` file.
    pub(crate) fn line(&self) -> String {
        format!("{} {}\n", self.decision, self.image.id)
    }

    /// Whether the steward saw the same picture.
    pub(crate) fn shows(&self, other: &PendingImage) -> bool {
        self.image.preview.as_ref().map(|it| &it.png) == other.preview.as_ref().map(|it| &it.png)
    }
}

impl PartialEq for ImageChoice {
    fn eq(&self, other: &Self) -> bool {
        self.decision == other.decision && self.image.name == other.image.name
    }
}

/// The decided and undecided images, ordered by name.
pub(crate) fn all(run: &Run, pending: &[Arc<PendingImage>]) -> Vec<ImageChoice> {
    let mut all = run.draft.images.clone();
    for image in pending {
        let decision =
            if image.withheld.is_some() { ImageDecision::Reject } else { ImageDecision::Cover };
        let choice = ImageChoice { image: Arc::clone(image), scope: run.scope.clone(), decision };
        all.entry(image.name.clone()).or_insert(choice);
    }
    all.into_values().collect()
}

pub(crate) fn card(look: &Look, draft: &Draft, choice: &ImageChoice) -> Html {
    let image = &choice.image;
    let can_cover = choice.decision == ImageDecision::Cover
        || image.preview.as_ref().is_some_and(|preview| !preview.areas.is_empty());
    let options = [
        (ImageDecision::Cover, look.say("Release with the text covered", "遮盖后纳入")),
        (ImageDecision::Keep, look.say("Release uncovered", "不遮盖，直接纳入")),
        (ImageDecision::Reject, look.say("Leave out", "不纳入发布包")),
    ];
    html! {
        fieldset .panel.card {
            legend .name { bdi { (image.name) } }
            @if let Some(preview) = &image.preview {
                a href={ "review/" (image.id) } target="_blank" {
                    (image_preview(preview, &image.name))
                }
                @if let [frame, frames @ (2..)] = preview.frame {
                    small { (look.say("Frame ", "当前帧：")) (frame) " / " (frames) }
                }
            } @else {
                p { (look.say("No preview: use a DICOM viewer.", "无法预览，请用阅片软件查看。")) }
            }
            @if draft.images.contains_key(&image.name) {
                p { (mark(Tone::Good, look.say("Reviewed", "已审核"))) }
            } @else if let Some(reason) = &image.withheld {
                small { (look.text(reason)) }
            }
            (form::was(&image.id.to_string(), &choice.decision.to_string()))
            @for (decision, label) in &options[usize::from(!can_cover)..] {
                label .check {
                    input type="radio" name=(image.id) value=(decision)
                        checked[*decision == choice.decision];
                    (label)
                }
            }
        }
    }
}

/// Records the decisions of a form. `shown` has the images that pages have shown, by id.
pub(crate) fn apply(draft: &mut Draft, fields: &Fields, shown: &BTreeMap<String, ImageChoice>) {
    if fields.get("images") == "clear" {
        return draft.images.clear();
    }
    for (id, choice) in shown {
        let confirms = fields.get("images") == "confirm";
        let value = if confirms { fields.find(id) } else { fields.changed(id) };
        if let Ok(decision) = serde_json::from_value(value.into()) {
            let name = choice.image.name.clone();
            draft.images.insert(name, ImageChoice { decision, ..choice.clone() });
        }
    }
}
