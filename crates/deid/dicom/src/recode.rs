//! Local recoding: the attributes that take part, and the labels of a patient's attributes in a
//! data set that the rules have cleaned.

use std::ops::Range;
use std::sync::Arc;

use dicom_core::{Tag, VR};
use dicom_dictionary_std::tags;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::relabel::Fact;

use crate::clean::Output;
use crate::element::{Element, Encoding, representation};
use crate::facts::DataSet;
use crate::fault::ImageError;
use crate::people::patient_attributes;
use crate::rules::Form;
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

/// Recodes `out`, the cleaned form of `set`.
///
/// `dated` is the released date of the study, which becomes the label of the patient's first age.
pub(crate) fn patient(
    set: &DataSet<'_>,
    subject: &str,
    out: &mut Output,
    recoder: &Recoder,
    dated: &mut Option<String>,
) -> Result<(), ImageError> {
    let written: Vec<_> = patient_attributes(&out.bytes, set.encoding).collect();
    let read = |tag: Tag| {
        let text = set.letters.read(written.iter().find(|(found, _)| *found == tag)?.1)?;
        Some(spell(representation(tag), text.trim_matches([' ', '\0']))?.into_owned())
    };
    let labels = ATTRIBUTES.map(|(.., tag)| read(tag).unwrap_or_default());
    let mut labels = Vec::from_iter(labels.into_iter().chain(dated.take()));
    recoder(subject, &mut labels);
    *dated = labels.get(ATTRIBUTES.len()).cloned();
    for ((_, kind, tag), mut label) in ATTRIBUTES.into_iter().zip(labels) {
        let vr = representation(tag);
        let fits = fit(vr, &mut label, false) && (vr != VR::CS || label.is_ascii());
        let mut value = set.letters.write(&label).filter(|_| fits).unwrap_or_default().into_owned();
        value.resize(value.len().next_multiple_of(2), b' ');
        let mut element = Vec::new();
        // Sex and birth date are of type 2: they must be present, even if empty.
        if !value.is_empty() || matches!(kind, Kind::Sex | Kind::BirthDate) {
            set.encoding.header(tag, vr, Some(value.len()), &mut element)?;
            element.extend(value);
        }
        replace(set, out, tag, element)?;
    }
    Ok(())
}

/// Whether an element repeats an attribute, in another form or within a sequence.
pub(crate) fn repeats_attribute(tag: Tag, is_nested: bool) -> bool {
    OTHER_FORMS.contains(&tag) || is_nested && ATTRIBUTES.iter().any(|(.., known)| *known == tag)
}

/// What an element says of its visit.
pub(crate) fn fact(element: &Element) -> Option<Fact> {
    Some(match element.tag {
        tags::PATIENT_BIRTH_DATE => return None,
        tag if matches!(element.vr, VR::DA | VR::DT) && !crate::dates::is_public(tag) => Fact::Date,
        tags::INSTITUTIONAL_DEPARTMENT_NAME => Fact::Department,
        tags::ADMITTING_DIAGNOSES_DESCRIPTION => Fact::Diagnosis,
        tags::ADMITTING_DIAGNOSES_CODE_SEQUENCE
        | tags::INSTITUTIONAL_DEPARTMENT_TYPE_CODE_SEQUENCE
        | tags::REASON_FOR_REQUESTED_PROCEDURE_CODE_SEQUENCE
        | tags::REASON_FOR_THE_REQUESTED_PROCEDURE
        | tags::REASON_FOR_VISIT
        | tags::REASON_FOR_VISIT_CODE_SEQUENCE => Fact::Echo,
        tags::PERFORMED_PROCEDURE_STEP_DESCRIPTION
        | tags::PROCEDURE_CODE_SEQUENCE
        | tags::PROTOCOL_NAME
        | tags::REQUESTED_PROCEDURE_DESCRIPTION
        | tags::SERIES_DESCRIPTION
        | tags::STUDY_DESCRIPTION => Fact::Event,
        tags::ADDITIONAL_PATIENT_HISTORY
        | tags::IMAGE_COMMENTS
        | tags::PATIENT_COMMENTS
        | tags::TEXT_VALUE => Fact::Text,
        _ => return None,
    })
}

/// Whether a fact that is hidden leaves a dummy. An item of a report must have its value.
pub(crate) fn needs_dummy(tag: Tag, form: Form) -> bool {
    form == Form::Dummy || matches!(tag, tags::TEXT_VALUE | tags::DATE | tags::DATE_TIME)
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
