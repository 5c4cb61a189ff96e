//! The exact search for an image's own names, numbers and dates. It guesses nothing, so a check can
//! use it too.

use dicom_core::dictionary::{DataDictionary, DataDictionaryEntry};
use dicom_core::{Tag, VR};
use dicom_dictionary_std::{StandardDataDictionary, tags};
use medveil_deid_core::kind::Kind;

use crate::dates;
use crate::element::representation;
use crate::facts::DataSet;
use crate::rules::Rules;

/// The values of an image that none of its texts may repeat.
pub(crate) struct OwnValues {
    /// The words of its people's identifiers, in lower case.
    words: Vec<String>,
    /// The hospital and the device in lower case, unless the plan keeps them.
    origin: Vec<String>,
    /// The serial number of the device, unless the plan keeps it.
    serial: Option<String>,
    hides_uids: bool,
    /// The dates that the plan does not keep.
    dates: Vec<String>,
}

impl OwnValues {
    pub fn new(set: &DataSet<'_>, rules: &Rules, people: &[(Kind, String)]) -> OwnValues {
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
        let hides_uids = !rules.keeps(tags::STUDY_INSTANCE_UID);
        OwnValues { words, origin, serial, hides_uids, dates }
    }

    /// Whether a text repeats one of them, or has a UID.
    pub fn are_in(&self, text: &str) -> bool {
        self.has_person(text)
            || has_word(text, &self.origin)
            || self.has_date(text, 6)
            || self.hides_uids && has_uid(text)
    }

    /// Whether a text has a name or a number of one of the image's people.
    pub fn has_person(&self, text: &str) -> bool {
        has_word(text, &self.words)
    }

    pub fn has_serial(&self, text: &str) -> bool {
        has_word(text, self.serial.as_slice())
    }

    /// Whether a text spells one of the dates with at least `shortest` characters.
    pub fn has_date(&self, text: &str, shortest: usize) -> bool {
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

pub(crate) fn keyword(tag: Tag) -> &'static str {
    static DICTIONARY: StandardDataDictionary = StandardDataDictionary;
    DICTIONARY.by_tag(tag).map_or("", |entry| entry.alias())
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

/// Whether values of a kind belong to a person, and not to a device.
pub(crate) fn is_personal(kind: Kind) -> bool {
    !matches!(kind, Kind::DeviceId | Kind::Url)
}

/// Shorter words also occur inside other words, and may mean anything.
fn is_telling(word: &str) -> bool {
    match word.is_ascii() {
        true => word.len() >= 4,
        false => word.chars().count() >= 2,
    }
}
