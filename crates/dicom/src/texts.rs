//! Checks the texts that stay in an image for identifiers.
//!
//! Every text is searched for the names and numbers of the image's own people. Descriptions, into
//! which people type what they like, are also read as notes are.

use std::cell::OnceCell;

use dicom_core::dictionary::{DataDictionary, DataDictionaryEntry};
use dicom_core::{Tag, VR};
use dicom_dictionary_std::StandardDataDictionary;
use medveil_deid_core::detect::{Strength, detect_value, find_spans, hidden_identifier};
use medveil_deid_core::kind::Kind;
use medveil_notes::{Cleaner, Finding, Known, Layer, Model};

use crate::element::representation;
use crate::profile::attribute_of;

/// The identifiers of an image's people, ready for searching.
pub(crate) struct Identifiers<'a> {
    people: &'a [(Kind, String)],
    /// Their words, in lower case.
    words: Vec<String>,
    /// Their spellings. Most images have no description that needs them.
    known: OnceCell<Known>,
    /// The people whom the organisation knows.
    list: Option<&'a Known>,
}

impl<'a> Identifiers<'a> {
    pub fn new(people: &'a [(Kind, String)], list: Option<&'a Known>) -> Identifiers<'a> {
        let values = people.iter().filter(|(kind, _)| is_personal(*kind));
        let mut words: Vec<String> = values
            .flat_map(|(_, value)| value.split(['^', '=', ' ', ',']))
            .filter(|word| is_telling(word))
            .map(str::to_lowercase)
            .collect();
        words.sort_unstable();
        words.dedup();
        Identifiers { people, words, known: OnceCell::new(), list }
    }

    /// Whether the text of an attribute identifies somebody.
    pub fn are_in(&self, tag: Tag, vr: VR, text: &str) -> bool {
        text.len() >= 2
            && (self.has_word(text)
                || hidden_identifier(text).is_some()
                || is_description(tag, vr) && self.names_somebody(text))
    }

    fn has_word(&self, text: &str) -> bool {
        let lower = text.to_lowercase();
        self.words.iter().any(|word| {
            lower.match_indices(word.as_str()).any(|(at, _)| {
                let before = lower[..at].chars().next_back();
                let after = lower[at + word.len()..].chars().next();
                // Chinese has no spaces between words.
                let ends = |c: Option<char>| c.is_none_or(|c| !c.is_ascii_alphanumeric());
                !word.is_ascii() || ends(before) && ends(after)
            })
        })
    }

    fn names_somebody(&self, text: &str) -> bool {
        let known = self.known.get_or_init(|| {
            let values = self.people.iter().filter(|(kind, _)| is_personal(*kind));
            Known::new(values.map(|(kind, value)| (*kind, value.as_str())))
        });
        let text = text.replace('^', " ");
        let known: Vec<&Known> = [known].into_iter().chain(self.list).collect();
        // Model 1 decided this in earlier releases, which must stay repeatable.
        Cleaner::new(Model::first(), Cleaner::CAUTION)
            .find(&text, &known)
            .iter()
            .any(|found| is_sure(&text, found))
    }
}

/// Whether a finding counts. The model has learnt from sentences, and takes many terms of devices
/// for names: `Topogram`, `Cor STIR`. So its guess must also be a whole name by the lists of names,
/// or be one by a pattern too: `Dr. Hall`.
fn is_sure(text: &str, found: &Finding) -> bool {
    let piece = &text[found.start..found.end];
    let is_name =
        |(kind, sure): (Kind, Strength)| kind == Kind::PersonName && sure >= Strength::Pattern;
    let by_pattern = || {
        let mut names = find_spans(text).filter(|span| span.kind == Kind::PersonName);
        names.any(|span| (found.start..found.end).contains(&span.start))
    };
    found.layer() != Layer::Model
        || by_pattern()
        || found.kind == Kind::PersonName
            && (piece.contains(' ') || !piece.is_ascii())
            && detect_value(piece).into_iter().any(is_name)
}

/// Whether a value is searched. Codes and numbers are not, unless the standard says that the
/// attribute is a text, or a label that people choose.
pub(crate) fn is_searched(tag: Tag, vr: VR) -> bool {
    let has_words =
        |vr| matches!(vr, VR::LO | VR::SH | VR::ST | VR::LT | VR::UT | VR::UC | VR::UR | VR::PN);
    has_words(vr)
        || vr == VR::AE
        || vr == VR::CS && keyword(tag).ends_with("Label")
        || matches!(vr, VR::OB | VR::OW) && has_words(representation(tag))
}

/// Whether people type into an attribute what they like.
fn is_description(tag: Tag, vr: VR) -> bool {
    const ENDS: [&str; 7] =
        ["Description", "Comment", "Comments", "Label", "Text", "Title", "Notes"];
    const OTHERS: [&str; 7] = [
        "AcquisitionProtocolName",
        "BeamName",
        "DataSetName",
        "ImageID",
        "ProtocolElementName",
        "RTImageName",
        "TrackingID",
    ];
    let keyword = keyword(tag);
    vr != VR::AE
        && (matches!(vr, VR::ST | VR::LT | VR::UT)
            || attribute_of(tag).is_some()
            || ENDS.iter().any(|end| keyword.ends_with(end))
            || OTHERS.contains(&keyword))
}

fn keyword(tag: Tag) -> &'static str {
    static DICTIONARY: StandardDataDictionary = StandardDataDictionary;
    DICTIONARY.by_tag(tag).map_or("", |entry| entry.alias())
}

/// Whether values of a kind belong to a person, and not to a device.
fn is_personal(kind: Kind) -> bool {
    !matches!(kind, Kind::DeviceId | Kind::Url)
}

/// Shorter words also occur inside other words, and may mean anything.
fn is_telling(word: &str) -> bool {
    match word.is_ascii() {
        true => word.len() >= 4,
        false => word.chars().count() >= 2,
    }
}
