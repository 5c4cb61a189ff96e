//! Attributes that `set` rules write at the top level of a data set.
//!
//! A value may come from a later element: Patient's Name precedes Patient ID. So the walk only
//! reserves positions, and the elements are inserted after it.

use dicom_core::{Tag, VR};
use medveil_deid_core::action::{Assignment, ParameterError};
use medveil_deid_core::kind::Class;
use medveil_errors::message;

use crate::clean::Output;
use crate::element::{is_text, representation};
use crate::facts::{CHARACTER_SET, DataSet};
use crate::fault::{Fault, ImageError};
use crate::place::{self, Place};
use crate::profile::attribute_of;
use crate::spelling::fit;
use crate::stamp::{self, Stamp};

/// A valid `set` rule.
pub(crate) struct Addition {
    pub tag: Tag,
    pub rule: u16,
    source: Source,
}

#[derive(PartialEq, Eq)]
enum Source {
    Text(String),
    Attribute(Tag),
}

impl Addition {
    pub fn new(
        rule: u16,
        place: Option<&Place>,
        assignment: &Assignment,
    ) -> Result<Addition, ParameterError> {
        let tag = match place {
            Some(Place::Standard(tags)) if tags.len() == 1 && is_writable(tags[0]) => tags[0],
            _ => {
                let text = message!(
                    "plan.parameter",
                    "`set` needs `match.dicom` with a standard text attribute outside sequences, \
                     other than a UID, the character set or the record of de-identification",
                    "`set` 要求 `match.dicom` 指定序列之外的标准文本属性，\
                     且不能是 UID、字符集或去标识化记录"
                );
                return Err(ParameterError(text));
            }
        };
        let vr = representation(tag);
        let source = match &assignment.from {
            Some(from) => place::tag(from)
                .filter(|from| *from != tag && is_identifier(*from) && holds_words(vr))
                .map(Source::Attribute)
                .ok_or_else(|| {
                    message!(
                        "plan.parameter",
                        "`from` copies another identifier, such as `PatientID`, to a name or text",
                        "`from` 只能把另一个标识符（如 `PatientID`）复制到姓名或文本属性"
                    )
                }),
            None => (assignment.value.clone())
                .filter(|value| is_valid(vr, value))
                .map(Source::Text)
                .ok_or_else(|| {
                    message!(
                        "plan.parameter",
                        "`value` is invalid or too long for the value representation {}",
                        "`value` 不符合值表示 {} 的格式或长度",
                        vr
                    )
                }),
        };
        Ok(Addition { tag, rule, source: source.map_err(ParameterError)? })
    }

    /// Its text in an image. `all` are the plan's additions, and `released` gives the released
    /// value of any other attribute.
    pub fn text(&self, all: &[Addition], released: impl Fn(Tag) -> Option<String>) -> String {
        let mut text = self.follow(all, released).unwrap_or_default();
        let is_copy = matches!(self.source, Source::Attribute(_));
        if is_copy && !fit(representation(self.tag), &mut text, true) {
            text.clear();
        }
        text
    }

    /// Its element with this text.
    pub fn element(&self, text: &str, set: &DataSet<'_>) -> Result<Vec<u8>, ImageError> {
        let is_declared = text.is_ascii() || !set.text(CHARACTER_SET).is_empty();
        let value = set.letters.write(text).filter(|_| is_declared);
        let value = value.ok_or(ImageError::at(self.tag, Fault::Letters))?;
        let mut element = Vec::new();
        stamp::put(set.encoding, self.tag, representation(self.tag), &value, &mut element);
        Ok(element)
    }

    /// Follows `from`, also through other additions. A cycle has no value.
    fn follow(&self, all: &[Addition], released: impl Fn(Tag) -> Option<String>) -> Option<String> {
        let mut addition = self;
        for _ in all {
            let from = match &addition.source {
                Source::Text(text) => return Some(text.clone()),
                Source::Attribute(from) => *from,
            };
            match all.iter().find(|other| other.tag == from) {
                Some(other) => addition = other,
                None => return released(from),
            }
        }
        None
    }
}

/// The additions to one image.
pub(crate) struct Pending<'a> {
    /// Sorted by tag.
    additions: &'a [Addition],
    /// For each addition so far, the number of bytes and of copied ranges before it.
    positions: Vec<(usize, usize)>,
    /// The released values that additions copy.
    released: Vec<(Tag, String)>,
}

impl<'a> Pending<'a> {
    pub fn new(additions: &'a [Addition]) -> Pending<'a> {
        Pending { additions, positions: Vec::new(), released: Vec::new() }
    }

    /// Reserves the positions up to an element, and returns whether an addition replaces it.
    pub fn reserve(&mut self, tag: Tag, stamp: &mut Stamp, out: &mut Output) -> bool {
        let mut replaces = false;
        for next in self.additions[self.positions.len()..].iter().take_while(|a| a.tag <= tag) {
            stamp.before(next.tag, &mut out.bytes);
            self.positions.push((out.bytes.len(), out.copied.len()));
            replaces = next.tag == tag;
        }
        replaces
    }

    /// Notes the released value of an element.
    pub fn observe(&mut self, set: &DataSet<'_>, tag: Tag, value: &[u8]) {
        if self.additions.iter().any(|addition| addition.source == Source::Attribute(tag)) {
            let text = set.letters.read(value).unwrap_or_default();
            self.released.push((tag, text.trim_matches([' ', '\0']).to_owned()));
        }
    }

    pub fn insert(self, set: &DataSet<'_>, out: &mut Output) -> Result<(), ImageError> {
        for (addition, &(at, ranges)) in self.additions.iter().zip(&self.positions).rev() {
            let text = addition.text(self.additions, |from| {
                self.released.iter().find(|(tag, _)| *tag == from).map(|(_, text)| text.clone())
            });
            let element = addition.element(&text, set)?;
            out.copied[ranges..].iter_mut().for_each(|(before, _)| *before += element.len());
            out.bytes.splice(at..at, element);
        }
        Ok(())
    }
}

fn is_writable(tag: Tag) -> bool {
    let vr = representation(tag);
    tag > CHARACTER_SET
        && tag.0.is_multiple_of(2)
        && is_text(vr)
        && vr != VR::UI
        && !stamp::declares(tag)
}

/// Other attributes may still be recoded after the walk, and a copy would reveal their old values.
fn is_identifier(tag: Tag) -> bool {
    let kind = attribute_of(tag).and_then(|known| known.kind);
    kind.is_some_and(|kind| kind.class() == Class::DirectIdentifier)
        && holds_words(representation(tag))
}

fn holds_words(vr: VR) -> bool {
    matches!(vr, VR::PN | VR::SH | VR::LO | VR::ST | VR::LT | VR::UC | VR::UT)
}

fn is_valid(vr: VR, value: &str) -> bool {
    let mut fitted = value.to_owned();
    let is_code = |c: char| c.is_ascii_alphanumeric() || c == ' ' || c == '_';
    value.is_empty()
        || vr == VR::TM && value.len() == 6 && value.bytes().all(|byte| byte.is_ascii_digit())
        || fit(vr, &mut fitted, false)
            && fitted == value
            && !value.contains(char::is_control)
            && (vr != VR::CS || value.chars().all(is_code))
}
