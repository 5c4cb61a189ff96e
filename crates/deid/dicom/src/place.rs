//! The attribute paths that rules can match.

use std::fmt;
use std::str::FromStr;

use dicom_core::Tag;
use dicom_core::dictionary::{DataDictionary, DataDictionaryEntry};
use dicom_dictionary_std::StandardDataDictionary;
use medveil_errors::Coded;

/// An attribute: anywhere in the data set, or only inside certain sequences.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Place {
    /// `*`: every attribute that no earlier rule matches.
    All,
    /// Attributes of the standard: `PatientID` or `(0010,0020)`. Sequences may stand before it:
    /// `RequestAttributesSequence.ScheduledProcedureStepID`.
    Standard(Vec<Tag>),
    /// A private attribute of a manufacturer, by its creator: `(0019,"SIEMENS MR HEADER",0C)`.
    Private {
        group: u16,
        /// The creator that reserved the block.
        creator: String,
        /// The element in its block.
        element: u8,
    },
}

/// A text that names no attribute.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Coded)]
#[error(
    "`{0}`: a keyword, a tag such as (0010,0020), or (0019,\"CREATOR\",0C) for a private attribute \
     is expected"
)]
#[coded(
    "plan.dicom_tag",
    "`{_0}`：应为关键字、(0010,0020) 形式的标签，或表示私有属性的 (0019,\"CREATOR\",0C)"
)]
pub struct PlaceError(pub(crate) String);

impl FromStr for Place {
    type Err = PlaceError;

    fn from_str(text: &str) -> Result<Place, PlaceError> {
        if text == "*" {
            return Ok(Place::All);
        }
        if let Some(place) = private(text) {
            return Ok(place);
        }
        let tags: Option<Vec<Tag>> = text.split('.').map(tag).collect();
        tags.map(Place::Standard).ok_or_else(|| PlaceError(text.to_owned()))
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Place::All => f.write_str("*"),
            Place::Standard(tags) => {
                for (at, tag) in tags.iter().enumerate() {
                    write!(f, "{}{}", if at > 0 { "." } else { "" }, name(*tag))?;
                }
                Ok(())
            }
            Place::Private { group, creator, element } => {
                write!(f, "({group:04X},\"{creator}\",{element:02X})")
            }
        }
    }
}

/// The keyword of an attribute, or its tag if it has no keyword.
pub(crate) fn name(tag: Tag) -> String {
    StandardDataDictionary
        .by_tag(tag)
        .map_or_else(|| tag.to_string(), |entry| entry.alias().to_owned())
}

fn private(text: &str) -> Option<Place> {
    let (group, rest) = text.strip_prefix('(')?.strip_suffix(')')?.split_once(",\"")?;
    let (creator, element) = rest.split_once("\",")?;
    let group = u16::from_str_radix(group, 16).ok().filter(|group| group % 2 == 1)?;
    let element = u8::from_str_radix(element, 16).ok()?;
    Some(Place::Private { group, creator: creator.to_owned(), element })
}

/// The attribute with a keyword, or with a tag as text.
pub(crate) fn tag(text: &str) -> Option<Tag> {
    if let Some(entry) = StandardDataDictionary.by_name(text) {
        return Some(entry.tag.inner());
    }
    let (group, element) = text.strip_prefix('(')?.strip_suffix(')')?.split_once(',')?;
    let number = |text: &str| u16::from_str_radix(text, 16).ok().filter(|_| text.len() == 4);
    Some(Tag(number(group)?, number(element)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn places_are_keywords_tags_and_paths() {
        let place = |text: &str| text.parse::<Place>();
        assert_eq!(place("PatientID"), place("(0010,0020)"));
        for text in
            ["*", "PatientName", "RequestAttributesSequence.AccessionNumber", "(0019,\"A B\",0C)"]
        {
            assert_eq!(place(text).unwrap().to_string(), text);
        }
        for text in ["", "PatientNam", "(0010,20)", "(0010,\"X\",20)", "PatientID.", "(00100020)"] {
            assert!(place(text).is_err(), "{text}");
        }
    }
}
