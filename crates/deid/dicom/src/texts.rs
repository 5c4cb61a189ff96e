//! Checks the texts that stay in an image for identifiers.
//!
//! Every text is searched for the names and numbers of the image's own people. Descriptions, into
//! which people type what they like, are also read as notes are.

use std::cell::OnceCell;

use dicom_core::{Tag, VR};
use dicom_dictionary_std::tags;
use medveil_deid_core::detect::{Strength, detect_value, find_spans, hidden_identifier};
use medveil_deid_core::kind::Kind;
use medveil_notes::{Cleaner, Finding, Known, Layer, Scope};

use crate::facts::DataSet;
use crate::own::{OwnValues, is_personal, keyword};
use crate::profile::attribute_of;
use crate::rules::Rules;
use crate::{dates, terms};

/// The identifiers of an image's people, ready for searching.
pub(crate) struct Identifiers<'a> {
    people: &'a [(Kind, String)],
    pub own: OwnValues,
    hides_dates: bool,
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
        Identifiers {
            people,
            own: OwnValues::new(set, rules, people),
            list,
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
        self.own.has_person(text)
            || hidden_identifier(text).is_some()
            || tag != tags::CODE_VALUE && (self.own.has_date(text, 8) || self.own.has_serial(text))
    }

    /// Whether a text still has an identifier that a reader of sentences overlooks, because no
    /// spaces set it apart.
    pub fn remain_in(&self, text: &str) -> bool {
        self.own.are_in(text) || self.has_joined(text)
    }

    fn has_joined(&self, text: &str) -> bool {
        let apart = separate(text);
        // Dates with spaces around them may be stand-ins.
        let has_day = |word: &str| {
            word.contains(|c: char| c.is_ascii_alphabetic()) && dates::has_day(&separate(word))
        };
        apart != text
            && (self.own.has_person(&apart)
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
