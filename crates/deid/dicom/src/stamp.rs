//! The attributes in which a released image declares its de-identification (DICOM PS3.15, E.1.1;
//! PS3.3, C.7.1.1).

use dicom_core::{Tag, VR};

use crate::element::{Encoding, ITEM};
use crate::faces::FEATURES;
use crate::facts::DataSet;
use crate::pixels::PIXELS;
use crate::rules::Claims;

const REMOVED: Tag = Tag(0x0012, 0x0062);
const METHOD: Tag = Tag(0x0012, 0x0063);
const METHOD_CODES: Tag = Tag(0x0012, 0x0064);
const BURNED_IN: Tag = Tag(0x0028, 0x0301);
const DATES: Tag = Tag(0x0028, 0x0303);
/// The code of the Clean Pixel Data Option.
pub(crate) const CLEAN_PIXELS: &str = "113101";

/// Elements to insert into the output, each before the first element with a higher tag.
pub(crate) struct Stamp {
    /// The elements in the order of their tags.
    elements: Vec<(Tag, Vec<u8>)>,
    next: usize,
}

/// What was done with the pixels of an image.
#[derive(Clone, Copy)]
pub(crate) struct PixelWork {
    /// Whether it has pixels in which no text was searched.
    pub is_skipped: bool,
    pub is_covered: bool,
}

impl Stamp {
    /// The statements that are true for an image under these claims.
    pub fn new(claims: &Claims, pixels: PixelWork, set: &DataSet<'_>) -> Stamp {
        let encoding = set.encoding;
        let mut elements = Vec::new();
        let mut add = |tag, vr, value: &[u8]| {
            let mut bytes = Vec::with_capacity(value.len() + 12);
            put(encoding, tag, vr, value, &mut bytes);
            elements.push((tag, bytes));
        };
        add(REMOVED, VR::CS, if claims.removed { b"YES" } else { b"NO" });
        if claims.removed {
            add(METHOD, VR::LO, b"Medveil, by a plan named in the receipt");
            let mut codes = Vec::new();
            for (value, means) in &claims.codes {
                if !(pixels.is_skipped && *value == CLEAN_PIXELS) {
                    code(encoding, (value, "DCM", means), &mut codes);
                }
            }
            if !codes.is_empty() {
                add(METHOD_CODES, VR::SQ, &codes);
            }
        }
        if pixels.is_covered {
            add(BURNED_IN, VR::CS, b"NO");
        }
        if claims.no_faces && set.element(PIXELS).is_some() {
            add(FEATURES, VR::CS, b"NO");
        }
        // This attribute belongs to images and reports, but not to directories of media.
        if set.value(crate::facts::STUDY).is_some() {
            add(DATES, VR::CS, claims.dates.as_bytes());
        }
        Stamp { elements, next: 0 }
    }

    /// Its elements with their tags.
    pub fn elements(&self) -> &[(Tag, Vec<u8>)] {
        &self.elements
    }

    /// Writes the elements that belong before an element.
    pub fn before(&mut self, tag: Tag, out: &mut Vec<u8>) {
        while let Some((_, bytes)) = self.elements.get(self.next).filter(|(own, _)| *own < tag) {
            out.extend_from_slice(bytes);
            self.next += 1;
        }
    }

    /// Whether the stamp replaces this element of the source.
    pub fn replaces(&self, tag: Tag) -> bool {
        matches!(tag, REMOVED | METHOD | METHOD_CODES)
            || self.elements.iter().any(|(own, _)| *own == tag)
    }
}

/// Whether an attribute is part of the declaration, which no rule may write.
pub(crate) fn declares(tag: Tag) -> bool {
    matches!(tag, REMOVED | METHOD | METHOD_CODES | BURNED_IN | FEATURES | DATES)
}

/// An item with a meaningless code.
pub(crate) fn dummy_code(encoding: Encoding) -> Vec<u8> {
    let mut item = Vec::new();
    code(encoding, ("ANON", "99MEDVEIL", "Anonymized"), &mut item);
    item
}

/// An item with a code: its value, its scheme and its meaning.
fn code(encoding: Encoding, (value, scheme, means): (&str, &str, &str), out: &mut Vec<u8>) {
    let mut item = Vec::with_capacity(128);
    put(encoding, Tag(0x0008, 0x0100), VR::SH, value.as_bytes(), &mut item);
    put(encoding, Tag(0x0008, 0x0102), VR::SH, scheme.as_bytes(), &mut item);
    put(encoding, Tag(0x0008, 0x0104), VR::LO, means.as_bytes(), &mut item);
    put(encoding, ITEM, VR::UN, &item, out);
}

/// Writes an element with a short value.
pub(crate) fn put(encoding: Encoding, tag: Tag, vr: VR, value: &[u8], out: &mut Vec<u8>) {
    if encoding.header(tag, vr, Some(value.len().next_multiple_of(2)), out).is_ok() {
        out.extend_from_slice(value);
        if value.len() % 2 == 1 {
            out.push(b' ');
        }
    }
}
