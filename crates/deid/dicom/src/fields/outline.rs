//! Images without the bulk of their pixels.

use dicom_core::VR;
use medveil_deid_core::job::Job;

use crate::element::{Element, Encoding, is_text};
use crate::facts::{DataSet, index};
use crate::fault::{FilesError, ImageError};
use crate::files::Image;
use crate::input::Input;
use crate::letters::Letters;
use crate::packed::Frames;
use crate::part10::{Frame, NAMING_UIDS, inflate_with_rest, released_name, text_of};
use crate::pixels::PIXEL_TAGS;
use crate::stream::Detached;

/// An image and its release, as [`ImageFields`](super::ImageFields) reads them. Each is its file,
/// never deflated, with only the first bytes of its pixels. One byte before the released file tells
/// what became of them.
#[derive(Default)]
pub struct Outlines {
    source: Vec<u8>,
    released: Vec<u8>,
}

/// What became of the pixels of an image.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Treatment {
    /// They are equal. Only the remarks of compressed frames are blank.
    Unchanged,
    Covered,
    /// They are covered, and no longer compressed or subsampled.
    Decoded,
    /// They are not what plan and decisions require.
    Altered,
}

/// An outline with an index of its elements.
pub(super) struct Outline<'a> {
    pub bytes: &'a [u8],
    pub frame: Frame,
    pub elements: Vec<(Element, usize)>,
}

/// A file for a check. Large pixels stay in it.
pub(super) struct Unpacked<'a> {
    /// The header, and then the data set.
    pub bytes: Vec<u8>,
    pub frame: Frame,
    pub elements: Vec<(Element, usize)>,
    pub detached: Option<Detached<'a>>,
    /// Whether more than padding follows its deflated data set.
    pub has_surplus: bool,
}

impl Outlines {
    pub fn source(&self) -> &[u8] {
        &self.source
    }

    pub fn released(&self) -> &[u8] {
        &self.released
    }

    /// The path that the released image's own UIDs give it.
    pub fn released_name(&self) -> Option<String> {
        let (_, outline) = Outline::of_release(&self.released)?;
        let set = outline.set(Letters::default());
        let uids = NAMING_UIDS.map(|tag| text_of(set.value(tag).unwrap_or_default()));
        Some(released_name(&uids))
    }

    pub(crate) fn clear(&mut self) {
        self.source.clear();
        self.released.clear();
    }

    pub(crate) fn set_source(&mut self, head: &[u8], set: &[u8], encoding: Encoding) {
        self.source.extend_from_slice(head);
        if append_without_pixels(set, encoding, &mut self.source).is_err() {
            self.source.clear();
        }
    }

    /// Each of the data set's `parts` consists of whole elements.
    pub(crate) fn set_released<'a>(
        &mut self,
        head: &[u8],
        mut parts: impl Iterator<Item = &'a [u8]>,
        encoding: Encoding,
        treatment: Treatment,
    ) {
        let out = &mut self.released;
        out.push(treatment as u8);
        out.extend_from_slice(head);
        if parts.any(|part| append_without_pixels(part, encoding, out).is_err()) {
            out.clear();
        }
    }
}

impl Treatment {
    const ALL: [Treatment; 4] =
        [Treatment::Unchanged, Treatment::Covered, Treatment::Decoded, Treatment::Altered];

    /// That of an image, if these frames of it are covered.
    pub fn of(covered: Option<&Frames>) -> Treatment {
        match covered {
            None => Treatment::Unchanged,
            Some(frames) if frames.is_native() => Treatment::Covered,
            Some(_) => Treatment::Decoded,
        }
    }

    pub fn is_covered(self) -> bool {
        matches!(self, Treatment::Covered | Treatment::Decoded)
    }
}

impl<'a> Outline<'a> {
    pub fn of_source(bytes: &'a [u8]) -> Option<Outline<'a>> {
        let (frame, mut elements) = (Frame::of(bytes).ok()?, Vec::new());
        index(bytes, frame.start, frame.encoding, &mut elements).ok()?;
        Some(Outline { bytes, frame, elements })
    }

    pub fn of_release(bytes: &'a [u8]) -> Option<(Treatment, Outline<'a>)> {
        let (treatment, bytes) = bytes.split_first()?;
        Some((*Treatment::ALL.get(usize::from(*treatment))?, Outline::of_source(bytes)?))
    }

    /// Its data set in its own character sets.
    pub fn own_set(&self) -> Option<DataSet<'_>> {
        DataSet::new(self.bytes, self.frame.encoding, &self.elements).ok()
    }

    /// Its data set in these character sets. A release is written in those of its source, even if
    /// the plan removes their names.
    pub fn set(&self, letters: Letters) -> DataSet<'_> {
        let encoding = self.frame.encoding;
        DataSet { bytes: self.bytes, encoding, elements: &self.elements, letters }
    }
}

impl<'a> Unpacked<'a> {
    /// Reads a file; `None` if it is malformed.
    pub fn load(
        image: &Image,
        limit: usize,
        job: &Job<'a>,
    ) -> Result<Option<Unpacked<'a>>, FilesError> {
        Ok(Unpacked::new(image.load(Vec::new(), job)?, limit))
    }

    fn new(Input { mut bytes, detached }: Input<'a>, limit: usize) -> Option<Unpacked<'a>> {
        let (frame, mut has_surplus) = (Frame::of(&bytes).ok()?, false);
        if frame.is_deflated() {
            let (set, rest) = inflate_with_rest(&bytes[frame.start..], limit).ok()?;
            has_surplus = rest.iter().any(|byte| *byte != 0);
            bytes.splice(frame.start.., set);
        }
        let mut elements = Vec::new();
        index(&bytes, frame.start, frame.encoding, &mut elements).ok()?;
        Some(Unpacked { bytes, frame, elements, detached, has_surplus })
    }

    pub fn head(&self) -> &[u8] {
        &self.bytes[..self.frame.start]
    }

    pub fn body(&self) -> &[u8] {
        &self.bytes[self.frame.start..]
    }

    /// Its data set. The attributes that describe pixels need no character set.
    pub fn set(&self) -> DataSet<'_> {
        let (bytes, encoding, elements) =
            (&self.bytes[..], self.frame.encoding, &self.elements[..]);
        let plain = DataSet { bytes, encoding, elements, letters: Letters::default() };
        DataSet::new(bytes, encoding, elements).unwrap_or(plain)
    }
}

/// Copies elements, and of those with pixels only the beginning.
fn append_without_pixels(
    bytes: &[u8],
    encoding: Encoding,
    out: &mut Vec<u8>,
) -> Result<(), ImageError> {
    /// More than any dummy has.
    const KEPT: usize = 16;
    let (mut at, mut copied) = (0, 0);
    while bytes[at..].iter().any(|byte| *byte != 0) {
        let element = encoding.element(bytes, at, bytes.len())?;
        at = encoding.end_of(bytes, &element, bytes.len())?;
        let has_long_length = !encoding.explicit || element.value - element.start == 12;
        let is_binary = element.vr != VR::SQ && !is_text(element.vr);
        if PIXEL_TAGS.contains(&element.tag) && is_binary && has_long_length {
            let kept = &bytes[element.value..at.min(element.value + KEPT)];
            out.extend_from_slice(&bytes[copied..element.value - 4]);
            out.extend(encoding.long(kept.len() as u32));
            out.extend_from_slice(kept);
            copied = at;
        }
    }
    out.extend_from_slice(&bytes[copied..at]);
    Ok(())
}
