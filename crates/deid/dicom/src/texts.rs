//! Checks the texts that stay in an image for identifiers.
//!
//! Every text is searched for the names and numbers of the image's own people. Descriptions, into
//! which people type what they like, are also read as notes are.

use std::cell::OnceCell;

use dicom_core::dictionary::{DataDictionary, DataDictionaryEntry};
use dicom_core::{Tag, VR};
use dicom_dictionary_std::{StandardDataDictionary, tags};
use medveil_deid_core::detect::{Strength, detect_value, find_spans, hidden_identifier};
use medveil_deid_core::kind::Kind;
use medveil_notes::{Cleaner, Finding, Known, Layer, Scope};

use crate::element::representation;
use crate::facts::DataSet;
use crate::profile::attribute_of;
use crate::rules::Rules;
use crate::{dates, terms};

/// The identifiers of an image's people, ready for searching.
pub(crate) struct Identifiers<'a> {
    people: &'a [(Kind, String)],
    /// Their words, in lower case.
    words: Vec<String>,
    /// The hospital and the device in lower case, unless the plan keeps them.
    origin: Vec<String>,
    /// The serial number of the device, unless the plan keeps it.
    serial: Option<String>,
    hides_uids: bool,
    hides_dates: bool,
    /// The dates that the plan does not keep.
    dates: Vec<String>,
    /// Their spellings. Most images have no description that needs them.
    known: OnceCell<Known>,
    /// The people whom the organisation knows.
    list: Option<&'a Known>,
}

impl<'a> Identifiers<'a> {
    pub fn new(
        set: &DataSet<'_>,
        rules: &Rules,
        people: &'a [(Kind, String)],
        list: Option<&'a Known>,
    ) -> Identifiers<'a> {
        let values = people.iter().filter(|(kind, _)| is_personal(*kind));
        let mut words: Vec<String> = values
            .flat_map(|(kind, value)| {
                value.split(|c| "^= ,".contains(c) || c == '-' && *kind == Kind::PersonName)
            })
            .flat_map(|word| [word, significant_digits(word)])
            .filter(|word| is_telling(word))
            .map(str::to_lowercase)
            .collect();
        words.sort_unstable();
        words.dedup();
        let hidden = |tags: [Tag; 4]| {
            let values = tags.into_iter().filter(|tag| !rules.keeps(*tag)).map(|tag| set.text(tag));
            values.filter(|value| is_telling(value)).map(|value| value.to_lowercase()).collect()
        };
        let origin = hidden([
            tags::INSTITUTION_NAME,
            tags::INSTITUTION_ADDRESS,
            tags::STATION_NAME,
            tags::DEVICE_SERIAL_NUMBER,
        ]);
        let dates = hidden([
            tags::STUDY_DATE,
            tags::SERIES_DATE,
            tags::CONTENT_DATE,
            tags::PATIENT_BIRTH_DATE,
        ]);
        let serial = Some(set.text(tags::DEVICE_SERIAL_NUMBER).to_lowercase()).filter(|serial| {
            !rules.keeps(tags::DEVICE_SERIAL_NUMBER)
                && serial.bytes().filter(u8::is_ascii_digit).count() >= 5
        });
        Identifiers {
            people,
            words,
            origin,
            serial,
            dates,
            list,
            hides_uids: !rules.keeps(tags::STUDY_INSTANCE_UID),
            hides_dates: !rules.keeps(tags::STUDY_DATE),
            known: OnceCell::new(),
        }
    }

    /// Whether the text of an attribute identifies somebody.
    pub fn are_in(&self, tag: Tag, vr: VR, text: &str) -> bool {
        if text.len() < 2 {
            return false;
        }
        if is_description(tag, vr) {
            return self.remain_in(text)
                || hidden_identifier(text).is_some()
                || self.hides_dates && dates::has_day(text)
                || self.finds(&text.replace('^', " "), None);
        }
        // A code may equal a date or a serial number by chance: 121013.
        has_word(text, &self.words)
            || hidden_identifier(text).is_some()
            || tag != tags::CODE_VALUE
                && (self.has_date(text, 8) || has_word(text, self.serial.as_slice()))
    }

    /// Whether a text repeats one of the image's own names, numbers or dates, or has a UID.
    pub fn has_own(&self, text: &str) -> bool {
        has_word(text, &self.words)
            || has_word(text, &self.origin)
            || self.has_date(text, 6)
            || self.hides_uids && has_uid(text)
    }

    fn has_date(&self, text: &str, shortest: usize) -> bool {
        if text.len() < shortest || text.bytes().filter(u8::is_ascii_digit).count() < 3 {
            return false;
        }
        let compact: String = text
            .chars()
            .filter(char::is_ascii_alphanumeric)
            .map(|c| c.to_ascii_lowercase())
            .collect();
        self.dates.iter().any(|date| dates::spells(&compact, date, shortest))
    }

    /// Whether a text still has an identifier that a reader of sentences overlooks, because no
    /// spaces set it apart.
    pub fn remain_in(&self, text: &str) -> bool {
        self.has_own(text) || self.has_joined(text)
    }

    fn has_joined(&self, text: &str) -> bool {
        let apart = separate(text);
        // Dates with spaces around them may be stand-ins.
        let has_day = |word: &str| {
            word.contains(|c: char| c.is_ascii_alphabetic()) && dates::has_day(&separate(word))
        };
        apart != text
            && (has_word(&apart, &self.words)
                || self.known().occurs_in(&apart)
                || self.hides_dates && text.split(' ').any(has_day)
                || text.contains('_')
                    && self.finds(&text.replace('_', " "), Some(Kind::PersonName)))
    }

    fn known(&self) -> &Known {
        self.known.get_or_init(|| {
            let values = self.people.iter().filter(|(kind, _)| is_personal(*kind));
            Known::new(values.map(|(kind, value)| (*kind, value.as_str())))
        })
    }

    /// Whether the cleaner of notes is sure of an identifier, of one kind or of any.
    fn finds(&self, text: &str, kind: Option<Kind>) -> bool {
        let known: Vec<&Known> = [self.known()].into_iter().chain(self.list).collect();
        let text = terms::without_abbreviations(text);
        let is_term = |found: &Finding| {
            let piece = &text[found.start..found.end];
            found.layer() != Layer::Record
                && (terms::explain(&text, piece)
                    || found.kind == Kind::UniqueId && terms::are_settings(piece))
        };
        Cleaner::of(Scope::Value).find(&text, &known).iter().any(|found| {
            kind.is_none_or(|kind| kind == found.kind) && is_sure(&text, found) && !is_term(found)
        })
    }
}

/// A label with spaces between its words: `LeeFollowup_2` becomes `Lee Followup 2`.
fn separate(text: &str) -> String {
    let (mut out, mut last) = (String::with_capacity(2 * text.len()), ' ');
    for next in text.chars() {
        if last.is_lowercase() && next.is_uppercase()
            || last.is_alphabetic() && next.is_numeric()
            || last.is_numeric() && next.is_alphabetic()
        {
            out.push(' ');
        }
        out.push(if next == '_' { ' ' } else { next });
        last = next;
    }
    out
}

/// A long number without the prefix and the zeros that people leave out; otherwise nothing.
fn significant_digits(word: &str) -> &str {
    let digits = word.trim_start_matches(|c| !matches!(c, '1'..='9'));
    if digits.len() >= 6 && digits.bytes().all(|byte| byte.is_ascii_digit()) { digits } else { "" }
}

/// Whether a text has a UID that the standard does not define.
fn has_uid(text: &str) -> bool {
    text.split(|c: char| !c.is_ascii_digit() && c != '.').any(|run| {
        run.len() >= 24
            && ["1.2.", "1.3.", "2.16.", "2.25."].iter().any(|root| run.starts_with(root))
            && !run.starts_with("1.2.840.10008.")
    })
}

/// Whether one of `words` stands in a text. A change between letters and digits ends a word, as in
/// `MRN481139`. Long words count anywhere, and so does Chinese, which has no spaces.
fn has_word(text: &str, words: &[String]) -> bool {
    const LONG: usize = 8;
    if words.iter().all(|word| word.len() > text.len()) {
        return false;
    }
    let lower = text.to_lowercase();
    let is_boundary = |at: usize| match lower.as_bytes().get(at.wrapping_sub(1)..=at) {
        Some(pair) => {
            !pair.iter().all(u8::is_ascii_digit) && !pair.iter().all(u8::is_ascii_alphabetic)
        }
        None => true,
    };
    words.iter().any(|word| {
        lower.match_indices(word.as_str()).any(|(at, _)| {
            word.len() >= LONG
                || !word.is_ascii()
                || is_boundary(at) && is_boundary(at + word.len())
        })
    })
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
