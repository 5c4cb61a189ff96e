//! Text that is burnt into pixels: finds the images that may contain it, locates it and covers it
//! if possible.
//!
//! This is a heuristic, and the documentation says so. An image is checked if its class, its type
//! or the image itself suggests that somebody may have drawn into it. An image that cannot be
//! checked is withheld.

use std::fmt;

use dicom_core::Tag;

use crate::element::{ITEM, SEQUENCE_END};
use crate::facts::{CLASS, DataSet};
use crate::packed::{self, Failure};
use crate::part10::Frame;
use crate::picture::{Area, Picture, Shape};
use crate::{devices, overlays};

pub(crate) const PIXELS: Tag = Tag(0x7fe0, 0x0010);
/// The class of directories, and the attribute with their records (PS3.3, F.3).
const DIRECTORY: &str = "1.2.840.10008.1.3.10";
const RECORDS: Tag = Tag(0x0004, 0x1220);
const BURNED_IN: Tag = Tag(0x0028, 0x0301);
const IMAGE_TYPE: Tag = Tag(0x0008, 0x0008);
pub(crate) const MODALITY: Tag = Tag(0x0008, 0x0060);
const CONVERSION: Tag = Tag(0x0008, 0x0064);
const REGIONS: Tag = Tag(0x0018, 0x6011);

/// The demands of a plan on pixels.
pub(crate) struct Search {
    /// Whether text that is found is covered. Otherwise the image is withheld.
    pub covers: bool,
    /// Areas to cover in every image.
    pub areas: Vec<Area>,
}

impl Search {
    /// Covers the text that is found, and these areas: left, top, width and height.
    pub fn covering(areas: &[[u16; 4]]) -> Search {
        let area = |area: &[u16; 4]| {
            let [left, top, width, height] = area.map(usize::from);
            (left..left + width, top..top + height)
        };
        Search { covers: true, areas: areas.iter().map(area).collect() }
    }
}

/// The treatment of an image's pixels.
pub(crate) enum Verdict {
    /// They stay unchanged.
    Clear,
    /// Some areas must be covered.
    Covered(Cover),
    Withheld(Withheld),
}

/// The areas of a picture that must be covered.
pub(crate) struct Cover {
    picture: Picture,
    areas: Vec<Area>,
    /// The data set with plain pixels, if those of the image are packed.
    unpacked: Option<Vec<u8>>,
}

impl Cover {
    /// Covers the areas in the bytes of the file. Returns whether the file is now a data set with
    /// plain pixels, in [`Frame::plain`].
    pub fn apply(self, file: &mut Vec<u8>) -> bool {
        let is_new = self.unpacked.is_some();
        if let Some(unpacked) = self.unpacked {
            *file = unpacked;
        }
        self.areas.iter().for_each(|area| self.picture.cover(file, area));
        is_new
    }
}

/// The reasons why an image is withheld.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Withheld {
    /// The image declares that it has text in its pixels.
    Annotated,
    /// Its pixels contain something that looks like text.
    Text,
    /// Devices of its kind write the patient's name or number into known areas of the image.
    Device,
    /// Images of its class often contain text, and its pixels are compressed by a codec that is not
    /// read.
    Compressed,
    /// The pixels do not match their description.
    Unreadable,
    /// It is not an image but a directory. The release changes the file names that it lists.
    Directory,
    /// An overlay lies in unused bits of its pixels, and cannot be removed as an attribute.
    Overlay,
    /// The image declares that its patient can be recognised in it.
    Recognizable,
    /// It is a photograph.
    Photograph,
    /// It may show the head, from which a face can be rendered.
    Head,
}

impl Withheld {
    /// Whether the image may show a face.
    pub fn is_face(self) -> bool {
        matches!(self, Withheld::Recognizable | Withheld::Photograph | Withheld::Head)
    }
}

impl fmt::Display for Withheld {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Withheld::Annotated => "the image says that text is burnt into it",
            Withheld::Text => "text seems to be burnt into the image",
            Withheld::Device => "devices of this kind write who the patient is into the image",
            Withheld::Compressed => {
                "images of this kind often have burnt-in text, and this one is compressed in a way \
                 that is not read"
            }
            Withheld::Unreadable => "the pixels are not those that the image describes",
            Withheld::Overlay => "an overlay is stored within the pixels",
            Withheld::Recognizable => "the image says that the patient can be recognised in it",
            Withheld::Photograph => "a photograph may show a face",
            Withheld::Head => "it may show a face: nothing says that it lies below the neck",
            Withheld::Directory => {
                "a directory of files (DICOMDIR), which have new names in the release"
            }
        })
    }
}

/// Judges whether the pixels of an image may name somebody. Packed pixels are unpacked up to
/// `limit` bytes.
pub(crate) fn judge(set: &DataSet<'_>, frame: &Frame, search: &Search, limit: usize) -> Verdict {
    let Some((pixels, end)) = set.element(PIXELS).copied() else {
        // Pixels in floating point (PS3.3, C.7.6.24) cannot be covered.
        let is_float = [8, 9].into_iter().any(|it| set.element(Tag(PIXELS.0, it)).is_some());
        let fails = is_float && !search.areas.is_empty();
        return if fails { Verdict::Withheld(Withheld::Unreadable) } else { Verdict::Clear };
    };
    if overlays::is_in_pixels(set) {
        return Verdict::Withheld(Withheld::Overlay);
    }
    let (said, mut written) = (set.text(BURNED_IN), devices::areas(set));
    let may_have_text = said == "YES" || !written.is_empty() || is_suspicious(set);
    written.extend(search.areas.iter().cloned());
    if !may_have_text && written.is_empty() {
        return Verdict::Clear;
    }
    let verdict = |picture: Picture, bytes: &[u8]| {
        let text = if may_have_text { picture.text(bytes) } else { Vec::new() };
        let written = written.iter().filter(|area| !picture.is_blank(bytes, area)).cloned();
        let written = written.collect();
        decide(set, &said, text, written, picture, search.covers)
    };
    if frame.is_native() && pixels.end.is_some() {
        let shape = Shape::of(set);
        let picture = shape.and_then(|it| Picture::new(it, pixels.value..end, set.encoding.big));
        return match picture {
            Some(picture) => verdict(picture, set.bytes),
            None => Verdict::Withheld(Withheld::Unreadable),
        };
    }
    match packed::unpack(set, &frame.syntax, limit) {
        Ok((file, picture)) => match verdict(picture, &file) {
            Verdict::Covered(cover) => Verdict::Covered(Cover { unpacked: Some(file), ..cover }),
            other => other,
        },
        Err(Failure::Damaged) => Verdict::Withheld(Withheld::Unreadable),
        Err(Failure::Unread) => match said.as_str() {
            "NO" if written.is_empty() => Verdict::Clear,
            "YES" => Verdict::Withheld(Withheld::Annotated),
            _ => Verdict::Withheld(Withheld::Compressed),
        },
    }
}

/// Decides about a picture. `said` is what the image says about text in its pixels, `areas` look
/// like text, and `written` are the areas of its device and of the plan that are not blank.
fn decide(
    set: &DataSet<'_>,
    said: &str,
    mut areas: Vec<Area>,
    mut written: Vec<Area>,
    picture: Picture,
    covers: bool,
) -> Verdict {
    if !covers {
        return match (said, areas.is_empty(), written.is_empty()) {
            ("YES", ..) => Verdict::Withheld(Withheld::Annotated),
            (_, false, _) => Verdict::Withheld(Withheld::Text),
            (_, _, false) => Verdict::Withheld(Withheld::Device),
            _ => Verdict::Clear,
        };
    }
    areas.append(&mut written);
    areas.extend(picture.outside(&ultrasound(set)));
    match (said, areas.is_empty()) {
        // There is text, but its place is unknown.
        ("YES", true) => Verdict::Withheld(Withheld::Annotated),
        (_, true) => Verdict::Clear,
        _ => Verdict::Covered(Cover { picture, areas, unpacked: None }),
    }
}

/// Whether the file is a directory. It lists other files by names that the release changes.
pub(crate) fn is_directory(set: &DataSet<'_>) -> bool {
    set.text(CLASS) == DIRECTORY || set.element(RECORDS).is_some()
}

/// Whether people often draw into images of this kind: scans, photographs, screen captures and
/// ultrasound.
fn is_suspicious(set: &DataSet<'_>) -> bool {
    const CLASSES: [&str; 5] = [
        "1.2.840.10008.5.1.4.1.1.3",
        "1.2.840.10008.5.1.4.1.1.6",
        "1.2.840.10008.5.1.4.1.1.7",
        "1.2.840.10008.5.1.4.1.1.77",
        "1.2.840.10008.5.1.4.1.1.12.77",
    ];
    const MODALITIES: [&str; 13] =
        ["US", "SC", "OT", "ES", "XC", "GM", "SM", "IVUS", "EC", "ECG", "HC", "DOC", "BDUS"];
    let class = set.text(CLASS);
    let of_class = |wanted: &&str| {
        class.strip_prefix(*wanted).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
    };
    let kind = set.text(IMAGE_TYPE).to_uppercase();
    CLASSES.iter().any(of_class)
        || MODALITIES.contains(&set.text(MODALITY).as_str())
        || !set.text(CONVERSION).is_empty()
        || ["SCREEN", "CAPTURE", "REPORT", "DOSE_INFO", "TEXT"]
            .iter()
            .any(|word| kind.contains(word))
}

/// The regions of an image that show ultrasound. The device writes text beside them (PS3.3,
/// C.8.5.5).
fn ultrasound(set: &DataSet<'_>) -> Vec<Area> {
    let Some((sequence, end)) = set.element(REGIONS).copied() else { return Vec::new() };
    let (inner, mut at, mut areas) = (sequence.inner, sequence.value, Vec::new());
    while at < end {
        let Ok(item) = inner.element(set.bytes, at, end) else { break };
        if item.tag == SEQUENCE_END || item.tag != ITEM {
            break;
        }
        let mut corners = [None; 4];
        at = item.value;
        while item.end.is_none_or(|end| at < end) {
            let Ok(element) = inner.element(set.bytes, at, end) else { return Vec::new() };
            let Ok(next) = inner.end_of(set.bytes, &element, end) else { return Vec::new() };
            at = next;
            match element.tag {
                Tag(0xfffe, _) => break,
                Tag(0x0018, corner @ (0x6018 | 0x601a | 0x601c | 0x601e)) => {
                    let value = inner.number(&set.bytes[element.value..next]);
                    corners[usize::from(corner - 0x6018) / 2] = value.map(usize::from);
                }
                _ => {}
            }
        }
        if let [Some(left), Some(top), Some(right), Some(bottom)] = corners
            && left <= right
            && top <= bottom
        {
            areas.push((left..right + 1, top..bottom + 1));
        }
    }
    areas
}
