//! Reads facts from a data set: its patient, its kind of image, and the words that name somebody.

use dicom_core::{Tag, VR};
use medveil_deid::detect::hidden_identifier;
use medveil_deid::kind::{Class, Kind};

use crate::element::{Element, Encoding, is_text};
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
    while at < bytes.len() {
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
        for (element, end) in self.elements {
            let kind = attribute_of(element.tag).and_then(|known| known.kind);
            let kind = kind
                .filter(|kind| kind.class() == Class::DirectIdentifier || *kind == Kind::BirthDate);
            let Some(kind) = kind.filter(|_| is_text(element.vr)) else { continue };
            let Some(text) = self.letters.read(&self.bytes[element.value..*end]) else { continue };
            let values = text.split('\\').map(|value| value.trim_matches([' ', '\0']));
            match element.vr {
                VR::PN => found
                    .extend(values.flat_map(|name| name.split('=')).map(|name| (kind, full(name)))),
                _ => found.extend(values.map(|value| (kind, value.to_owned()))),
            }
        }
        found.retain(|(_, text)| !text.is_empty());
        found
    }
}

/// A name of the standard's form as people write it: `Novak^Ann` is Ann Novak, `张^建国` 张建国.
fn full(name: &str) -> String {
    let mut parts = name.split('^').map(str::trim);
    let (family, given) = (parts.next().unwrap_or_default(), parts.next().unwrap_or_default());
    match !name.chars().any(|c| c >= '\u{2e80}') {
        true => format!("{given} {family}").trim().to_owned(),
        false => [family, given].concat(),
    }
}

/// The words of a data set that name somebody.
#[derive(Default)]
pub(crate) struct Names(Vec<String>);

/// Shorter words also occur inside other words, and may mean anything.
const SHORTEST: usize = 4;

impl Names {
    /// Collects the words of the attributes that the profile removes because they name a person.
    pub fn of(set: &DataSet<'_>) -> Names {
        let mut words: Vec<String> = Vec::new();
        for (element, end) in set.elements {
            let kind = attribute_of(element.tag).and_then(|known| known.kind);
            let names = kind.is_some_and(|kind| {
                kind.class() == Class::DirectIdentifier
                    && !matches!(kind, Kind::DeviceId | Kind::Url)
            });
            if !names || !is_text(element.vr) || element.vr == VR::AE {
                continue;
            }
            let Some(text) = set.letters.read(&set.bytes[element.value..*end]) else { continue };
            let all = text.split(['\\', '^', '=', ' ', ',', '\0']);
            words.extend(all.filter(|word| is_telling(word)).map(str::to_lowercase));
        }
        words.sort_unstable();
        words.dedup();
        Names(words)
    }

    /// Whether a text names somebody: by one of these words, or by an identifier of its own.
    pub fn are_in(&self, text: &str) -> bool {
        if text.len() < 2 {
            return false;
        }
        let lower = text.to_lowercase();
        let is_there = |word: &String| {
            lower.match_indices(word.as_str()).any(|(at, _)| {
                let before = lower[..at].chars().next_back();
                let after = lower[at + word.len()..].chars().next();
                // Chinese has no spaces between words.
                let ends = |c: Option<char>| c.is_none_or(|c| !c.is_ascii_alphanumeric());
                !word.is_ascii() || ends(before) && ends(after)
            })
        };
        self.0.iter().any(is_there) || hidden_identifier(text).is_some()
    }
}

fn is_telling(word: &str) -> bool {
    match word.is_ascii() {
        true => word.len() >= SHORTEST,
        false => word.chars().count() >= 2,
    }
}
