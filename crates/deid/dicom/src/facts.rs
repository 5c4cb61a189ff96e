//! Reads a data set's patient, image type and identifying words.

use dicom_core::{Tag, VR};
use medveil_deid_core::kind::{Class, Kind};

use crate::element::{Element, Encoding, ITEM, is_text};
use crate::fault::{Fault, ImageError};
use crate::letters::Letters;
use crate::part10::text_of;
use crate::profile::attribute_of;

pub(crate) const CHARACTER_SET: Tag = Tag(0x0008, 0x0005);
pub(crate) const CLASS: Tag = Tag(0x0008, 0x0016);
pub(crate) const INSTANCE: Tag = Tag(0x0008, 0x0018);
pub(crate) const STUDY: Tag = Tag(0x0020, 0x000d);
pub(crate) const SERIES: Tag = Tag(0x0020, 0x000e);
pub(crate) const PATIENT_ID: Tag = Tag(0x0010, 0x0020);

/// A data set with an index of its elements.
pub(crate) struct DataSet<'a> {
    pub bytes: &'a [u8],
    pub encoding: Encoding,
    /// The elements of the top level, each with the offset of its end.
    pub elements: &'a [(Element, usize)],
    pub letters: Letters,
}

/// Lists the elements of the top level.
pub(crate) fn index(
    bytes: &[u8],
    start: usize,
    encoding: Encoding,
    elements: &mut Vec<(Element, usize)>,
) -> Result<(), ImageError> {
    elements.clear();
    let (mut at, mut last) = (start, Tag(0, 0));
    // Some devices pad a file with zeros.
    while bytes.iter().skip(at).any(|byte| *byte != 0) {
        let element = encoding.element(bytes, at, bytes.len())?;
        if element.tag.0 == 0xfffe {
            return Err(ImageError::at(element.tag, Fault::Structure));
        }
        // If a tag occurs twice, some readers take the first element and some the last.
        if element.tag <= last && !elements.is_empty() {
            return Err(ImageError::at(element.tag, Fault::Order));
        }
        last = element.tag;
        at = encoding.end_of(bytes, &element, bytes.len())?;
        elements.push((element, at));
    }
    if elements.is_empty() { Err(Fault::NotDicom.into()) } else { Ok(()) }
}

impl<'a> DataSet<'a> {
    pub fn new(
        bytes: &'a [u8],
        encoding: Encoding,
        elements: &'a [(Element, usize)],
    ) -> Result<DataSet<'a>, ImageError> {
        let mut set = DataSet { bytes, encoding, elements, letters: Letters::default() };
        if let Some(named) = set.value(CHARACTER_SET) {
            set.letters = Letters::of(named).ok_or(Fault::Letters)?;
        }
        Ok(set)
    }

    /// An element of the top level.
    pub fn element(&self, tag: Tag) -> Option<&(Element, usize)> {
        let at = self.elements.binary_search_by(|(element, _)| element.tag.cmp(&tag)).ok()?;
        Some(&self.elements[at])
    }

    pub fn value(&self, tag: Tag) -> Option<&'a [u8]> {
        let (element, end) = self.element(tag)?;
        Some(&self.bytes[element.value..*end])
    }

    /// The text of a value; empty if there is none.
    pub fn text(&self, tag: Tag) -> String {
        let value = self.value(tag).unwrap_or_default();
        let text = self.letters.read(value).map(|text| text.trim_matches([' ', '\0']).to_owned());
        text.unwrap_or_else(|| text_of(value))
    }

    /// Reads a 16-bit number.
    pub fn number(&self, tag: Tag) -> Option<usize> {
        self.encoding.number(self.value(tag)?).map(usize::from)
    }

    /// The patient of the image, with the same number as in tables and messages. Without one, the
    /// study stands for the patient.
    pub fn subject(&self) -> String {
        let tags = [PATIENT_ID, STUDY, INSTANCE];
        tags.into_iter().map(|tag| self.text(tag)).find(|text| !text.is_empty()).unwrap_or_default()
    }
}

impl DataSet<'_> {
    /// The names, numbers and addresses of people in a data set, for finding them in free texts.
    pub fn people(&self) -> Vec<(Kind, String)> {
        let mut found = Vec::new();
        self.elements.iter().for_each(|(element, end)| self.gather(element, *end, 0, &mut found));
        found.retain(|(_, text)| !text.is_empty());
        found
    }

    /// Adds the people of an element. Only the sequences of the profile are entered: the others
    /// describe frames and devices, and can be very long.
    fn gather(&self, element: &Element, end: usize, depth: usize, found: &mut Vec<(Kind, String)>) {
        const DEEPEST: usize = 8;
        let Some(known) = attribute_of(element.tag) else { return };
        if element.vr == VR::SQ && depth < DEEPEST {
            let (inner, mut at) = (element.inner, element.value);
            while let Ok(member) = inner.element(self.bytes, at, end) {
                at = member.value;
                if member.tag.0 != ITEM.0 {
                    let Ok(next) = inner.end_of(self.bytes, &member, end) else { return };
                    self.gather(&member, next, depth + 1, found);
                    at = next;
                }
            }
        }
        let names =
            |kind: &Kind| kind.class() == Class::DirectIdentifier || *kind == Kind::BirthDate;
        let Some(kind) = known.kind.filter(names).filter(|_| is_text(element.vr)) else { return };
        // Requests within sequences are often numbered by words: `CHEST`.
        if depth > 0 && kind == Kind::UniqueId {
            return;
        }
        let Some(text) = self.letters.read(&self.bytes[element.value..end]) else { return };
        let values = text.split('\\').map(|value| value.trim_matches([' ', '\0']));
        match element.vr {
            VR::PN => {
                let groups = values.flat_map(|name| name.split('='));
                found.extend(groups.flat_map(spellings).map(|name| (kind, name)));
            }
            _ => found.extend(values.map(|value| (kind, value.to_owned()))),
        }
    }
}

/// A name of the standard's form as people write it: `Novak^Ann` is Ann Novak, `张^建国` 张建国.
/// The middle name follows, and the parts of a name in ideographs.
fn spellings(name: &str) -> Vec<String> {
    let mut parts = name.split('^').map(str::trim);
    let [family, given, middle] = [(); 3].map(|()| parts.next().unwrap_or_default());
    match name.chars().any(|c| c >= '\u{2e80}') {
        false => vec![format!("{given} {family}").trim().to_owned(), middle.to_owned()],
        true => vec![[family, given].concat(), family.into(), given.into(), middle.into()],
    }
}
