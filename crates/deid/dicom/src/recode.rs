//! Local recoding: replaces a patient's attributes in a data set that the rules have cleaned.

use std::ops::Range;
use std::sync::Arc;

use dicom_core::{Tag, VR};
use medveil_deid_core::kind::Kind;

use crate::clean::Output;
use crate::element::{Encoding, representation};
use crate::facts::DataSet;
use crate::fault::ImageError;
use crate::people::patient_attributes;
use crate::spelling::{fit, spell};

/// Takes a patient's raw identifier, and changes the values of [`recoded_attributes`] in place. An
/// empty value is removed.
pub type Recoder = Arc<dyn Fn(&str, &mut [String]) + Send + Sync>;

/// The names and kinds of the values that a [`Recoder`] gets.
pub fn recoded_attributes() -> Vec<(&'static str, Kind)> {
    ATTRIBUTES.map(|(name, kind, _)| (name, kind)).into()
}

/// The name of the attribute with a tag.
pub(crate) fn attribute_at(tag: Tag) -> Option<&'static str> {
    ATTRIBUTES.iter().find(|(.., own)| *own == tag).map(|(name, ..)| *name)
}

/// Recodes `out`, the cleaned form of `set`. Returns each attribute that had a value, with that
/// and its label.
///
/// `dated` is the released date of the study, which becomes the label of the patient's first age.
pub(crate) fn patient(
    set: &DataSet<'_>,
    subject: &str,
    out: &mut Output,
    recoder: &Recoder,
    dated: &mut Option<String>,
) -> Result<Vec<(Tag, VR, [String; 2])>, ImageError> {
    let written: Vec<_> = patient_attributes(&out.bytes, set.encoding).collect();
    let read = |tag: Tag| {
        let text = set.letters.read(written.iter().find(|(found, _)| *found == tag)?.1)?;
        Some(spell(representation(tag), text.trim_matches([' ', '\0']))?.into_owned())
    };
    let labels = ATTRIBUTES.map(|(.., tag)| read(tag).unwrap_or_default());
    let (cleaned, mut labelled) = (labels.clone(), Vec::new());
    let mut labels = Vec::from_iter(labels.into_iter().chain(dated.take()));
    recoder(subject, &mut labels);
    *dated = labels.get(ATTRIBUTES.len()).cloned();
    for (((_, kind, tag), mut label), before) in ATTRIBUTES.into_iter().zip(labels).zip(cleaned) {
        let vr = representation(tag);
        let fits = fit(vr, &mut label, false) && (vr != VR::CS || label.is_ascii());
        let mut value = set.letters.write(&label).filter(|_| fits).unwrap_or_default().into_owned();
        value.resize(value.len().next_multiple_of(2), b' ');
        let after = if value.is_empty() { String::new() } else { label };
        labelled.extend((!before.is_empty()).then_some((tag, vr, [before, after])));
        let mut element = Vec::new();
        // Sex and birth date are of type 2: they must be present, even if empty.
        if !value.is_empty() || matches!(kind, Kind::Sex | Kind::BirthDate) {
            set.encoding.header(tag, vr, Some(value.len()), &mut element)?;
            element.extend(value);
        }
        replace(set, out, tag, element)?;
    }
    Ok(labelled)
}

/// Whether an element repeats an attribute, in another form or within a sequence.
pub(crate) fn repeats_attribute(tag: Tag, is_nested: bool) -> bool {
    OTHER_FORMS.contains(&tag) || is_nested && ATTRIBUTES.iter().any(|(.., known)| *known == tag)
}

/// Replaces, inserts or removes an element of the top level.
fn replace(
    set: &DataSet<'_>,
    out: &mut Output,
    tag: Tag,
    element: Vec<u8>,
) -> Result<(), ImageError> {
    let old = find(&out.bytes, set.encoding, tag)?;
    // Large elements are not in `out.bytes`, but have their place in it.
    let next = set.elements.iter().find(|(element, _)| element.tag > tag);
    let next = next.map_or(set.bytes.len(), |(element, _)| element.start);
    let own = set.element(tag).map_or(next, |(element, _)| element.start)..next;
    out.copied.retain(|(_, range)| !own.contains(&range.start));
    for (before, _) in out.copied.iter_mut().filter(|(_, range)| range.start >= next) {
        *before = *before + element.len() - old.len();
    }
    out.bytes.splice(old, element);
    Ok(())
}

/// The bytes of an element, or the empty range where it belongs.
fn find(bytes: &[u8], encoding: Encoding, tag: Tag) -> Result<Range<usize>, ImageError> {
    let mut at = 0;
    while at < bytes.len() {
        let element = encoding.element(bytes, at, bytes.len())?;
        if element.tag > tag {
            break;
        }
        at = encoding.end_of(bytes, &element, bytes.len())?;
        if element.tag == tag {
            return Ok(element.start..at);
        }
    }
    Ok(at..at)
}

pub(crate) const ATTRIBUTES: [(&str, Kind, Tag); 7] = [
    ("PatientBirthDate", Kind::BirthDate, Tag(0x0010, 0x0030)),
    ("PatientSex", Kind::Sex, Tag(0x0010, 0x0040)),
    ("PatientAge", Kind::Age, Tag(0x0010, 0x1010)),
    ("CountryOfResidence", Kind::Nationality, Tag(0x0010, 0x2150)),
    ("RegionOfResidence", Kind::Geography, Tag(0x0010, 0x2152)),
    ("EthnicGroup", Kind::Ethnicity, Tag(0x0010, 0x2160)),
    ("Occupation", Kind::Occupation, Tag(0x0010, 0x2180)),
];

/// The birth time, the birth date in another calendar, the address, and the ethnic groups as codes
/// and as a list.
const OTHER_FORMS: [Tag; 5] = [
    Tag(0x0010, 0x0032),
    Tag(0x0010, 0x0033),
    Tag(0x0010, 0x1040),
    Tag(0x0010, 0x2161),
    Tag(0x0010, 0x2162),
];
