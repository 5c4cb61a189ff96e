//! The steward's review of images: a run collects those that it covers or withholds, and the next
//! run applies the decisions about them.
//!
//! Decisions become a rule of the plan. So the receipt commits to them, and `verify` repeats them.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Mutex, MutexGuard, PoisonError};

use medveil_errors::Coded;
use medveil_words::Words;
use serde::{Deserialize, Serialize};

/// A keyed digest of an image's file, or of a series that may show a face. It differs between keys
/// and studies.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct ImageId(String);

impl ImageId {
    const BYTES: usize = 12;

    /// Shortens a keyed digest.
    pub fn new(digest: &[u8; 32]) -> ImageId {
        ImageId(hex::encode(&digest[..Self::BYTES]))
    }
}

impl TryFrom<String> for ImageId {
    type Error = &'static str;

    fn try_from(text: String) -> Result<ImageId, Self::Error> {
        hex::decode_to_slice(&text, &mut [0; Self::BYTES])
            .map(|()| ImageId(text.to_ascii_lowercase()))
            .map_err(|_| "an image id has 24 hexadecimal digits")
    }
}

impl fmt::Display for ImageId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// The steward's decision about an image. Later variants are stricter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ImageDecision {
    /// It shows no identifier. Only the plan's own masks are applied.
    Keep,
    /// It is released with the findings covered.
    Cover,
    /// It is not released.
    Reject,
}

impl fmt::Display for ImageDecision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

/// Decisions by image.
pub type ImageDecisions = BTreeMap<ImageId, ImageDecision>;

/// The reasons why a file of decisions is refused.
#[derive(Debug, PartialEq, Eq, thiserror::Error, Coded)]
pub enum ImageDecisionsError {
    /// A line is not a decision.
    #[error("line {0}: expected `keep`, `cover` or `reject`, and an image id from the sheet")]
    #[coded(
        "dicom.decisions",
        "第 {_0} 行：应为 `keep`、`cover` 或 `reject`，后接审核页中的图像编号"
    )]
    Syntax(usize),
    /// Two lines disagree.
    #[error("line {0}: an earlier line has another decision about this image")]
    #[coded("dicom.decisions", "第 {_0} 行：与前面对同一图像的决定不一致")]
    Conflict(usize),
}

/// Collects the images of a run that await a decision. They show patient data.
#[derive(Default)]
pub struct ImageReview(Mutex<PendingImages>);

impl ImageReview {
    /// Whether further images are only counted.
    pub fn is_full(&self) -> bool {
        self.lock().is_full()
    }

    /// Whether an image with this id would be added, and so needs a preview.
    pub fn lacks(&self, id: &ImageId) -> bool {
        let pending = self.lock();
        !pending.is_full() && pending.images.iter().all(|other| other.id != *id)
    }

    /// Adds an image.
    pub fn add(&self, image: PendingImage) {
        let mut pending = self.lock();
        if pending.is_full() {
            pending.omitted += 1;
        } else if pending.images.iter().all(|other| other.id != image.id) {
            pending.bytes += image.preview.as_ref().map_or(0, |preview| preview.png.len());
            pending.images.push(image);
        }
    }

    /// Removes and returns what has been collected.
    pub fn take(&self) -> PendingImages {
        std::mem::take(&mut self.lock())
    }

    fn lock(&self) -> MutexGuard<'_, PendingImages> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The content of a contact sheet.
#[derive(Default)]
pub struct PendingImages {
    /// The first images, in the order of the input.
    pub images: Vec<PendingImage>,
    /// The number of images for which the sheet has no room.
    pub omitted: u64,
    bytes: usize,
}

impl PendingImages {
    fn is_full(&self) -> bool {
        self.images.len() >= 1_000 || self.bytes >= 32 << 20
    }
}

/// An image that was covered or withheld.
pub struct PendingImage {
    pub id: ImageId,
    /// Its path in the inputs.
    pub name: String,
    /// The reason why it was withheld; `None` if it was covered and released.
    pub withheld: Option<Words>,
    /// `None` if its pixels cannot be decoded.
    pub preview: Option<Preview>,
}

/// One frame before covering.
pub struct Preview {
    pub png: Vec<u8>,
    /// The columns and rows of the frame. The picture may have fewer.
    pub size: [usize; 2],
    /// The number of the frame from 1, and the number of frames.
    pub frame: [usize; 2],
    /// Left, top, width and height of the areas to cover.
    pub areas: Vec<[usize; 4]>,
}
