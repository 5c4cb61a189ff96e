//! One pass over the elements of a data set, which writes the new data set.

mod relabel;
mod sequences;
mod values;

use std::ops::Range;

use dicom_core::{Tag, VR};
use medveil_deid_core::relabel::{Fact, VisitLabels};
use medveil_deid_core::study::Record;

use crate::actions::Patient;
use crate::added::Pending;
use crate::clean::{Executor, Output, Scratch};
use crate::context::{Context, Item};
use crate::element::{Element, Encoding, ITEM_END};
use crate::facts::DataSet;
use crate::fault::{Fault, ImageError};
use crate::letters::Letters;
use crate::own::is_searched;
use crate::part10::{NAMING_UIDS, text_of};
use crate::rules::{Decision, Fate, Form};
use crate::spelling::dummy;
use crate::stamp::Stamp;
use crate::stream::LARGE;
use crate::texts::Identifiers;
use crate::{overlays, recode};

/// The state during the cleaning of one image.
pub(crate) struct Walk<'a, 'b> {
    pub executor: &'a Executor,
    pub context: Context<'a>,
    pub record: &'a Record<'a>,
    pub scratch: &'b mut Scratch,
    pub identifiers: Identifiers<'a>,
    pub patient: &'a Patient,
    pub labels: Option<VisitLabels<'a>>,
    /// The released values that describe the visit, before they were labelled.
    pub facts: Vec<(Tag, Fact, String)>,
    pub out: Output,
    /// The new values of [`NAMING_UIDS`].
    pub released: [String; 3],
}

/// The reasons to stop the work on an image early.
pub(crate) enum Stop {
    /// A rule drops it.
    Dropped,
    Fault(ImageError),
}

impl From<ImageError> for Stop {
    fn from(error: ImageError) -> Stop {
        Stop::Fault(error)
    }
}

impl Walk<'_, '_> {
    pub fn outermost(&mut self, set: &DataSet<'_>, mut stamp: Stamp) -> Result<(), Stop> {
        let (rules, limit) = (self.context.rules, self.executor.limit);
        let gone = (self.context)
            .overlays_that_go(set, |group| !overlays::is_free_of_text(set, group, limit));
        let mut pending = Pending::new(&rules.additions);
        for (at, (element, end)) in set.elements.iter().enumerate() {
            let is_set = pending.reserve(element.tag, &mut stamp, &mut self.out);
            stamp.before(element.tag, &mut self.out.bytes);
            if is_set || stamp.replaces(element.tag) {
                continue;
            }
            let (element, decision) = self.context.outermost(set, at, &gone);
            let start = self.out.bytes.len();
            self.element(&element, *end, set.encoding, &set.letters, decision)?;
            let written = set.encoding.value_at(&self.out.bytes, start);
            pending.observe(set, element.tag, written);
            if let Some(uid) = NAMING_UIDS.iter().position(|tag| *tag == element.tag) {
                self.released[uid] = text_of(written);
            }
        }
        let last = Tag(u16::MAX, u16::MAX);
        pending.reserve(last, &mut stamp, &mut self.out);
        stamp.before(last, &mut self.out.bytes);
        Ok(pending.insert(set, &mut self.out)?)
    }

    /// Cleans the elements of an item up to its end, and returns the offset of the next item.
    fn item(
        &mut self,
        start: usize,
        end: Option<usize>,
        limit: usize,
        encoding: Encoding,
        letters: &Letters,
    ) -> Result<usize, Stop> {
        let (source, limit) = (self.context.source, end.unwrap_or(limit));
        let (mut at, mut item) = (start, Item::new(encoding, limit));
        while end.is_none_or(|end| at < end) {
            let element = encoding.element(source, at, limit)?;
            if element.tag == ITEM_END {
                if end.is_some() {
                    return Err(ImageError::at(element.tag, Fault::Structure).into());
                }
                self.delimit(ITEM_END, encoding)?;
                return Ok(element.value);
            }
            let next = encoding.end_of(source, &element, limit)?;
            let (element, decision) = self.context.in_item(&element, next, letters, &mut item)?;
            let letters = item.letters.as_ref().unwrap_or(letters);
            self.element(&element, next, encoding, letters, decision)?;
            at = next;
        }
        Ok(at)
    }

    fn element(
        &mut self,
        element: &Element,
        end: usize,
        encoding: Encoding,
        letters: &Letters,
        decision: Decision,
    ) -> Result<(), Stop> {
        let (start, copied) = (self.out.bytes.len(), self.out.copied.len());
        // The rule comes first, because a roster may drop the image.
        self.follow_rule(element, end, encoding, letters, decision)?;
        if self.executor.recoder.is_some()
            && recode::repeats_attribute(element.tag, self.context.is_nested())
        {
            self.out.bytes.truncate(start);
            self.out.copied.truncate(copied);
            if decision.form != Form::Gone {
                self.write(element, encoding, b"")?;
            }
        }
        self.relabel(element, (start, copied), (encoding, letters), decision)
    }

    fn follow_rule(
        &mut self,
        element: &Element,
        end: usize,
        encoding: Encoding,
        letters: &Letters,
        decision: Decision,
    ) -> Result<(), Stop> {
        if element.vr == VR::SQ {
            return self.sequence(element, end, encoding, letters, decision);
        }
        let value = &self.context.source[element.value..end];
        match decision.fate {
            _ if value.is_empty() => {
                if !(decision.fate == Fate::Remove && decision.form == Form::Gone) {
                    self.copy(element.start..end);
                }
                Ok(())
            }
            Fate::Keep => {
                self.copy(element.start..end);
                Ok(())
            }
            Fate::Clean => {
                let Element { tag, vr, .. } = *element;
                let names = is_searched(tag, vr)
                    && letters.read(value).is_none_or(|text| {
                        self.identifiers.are_in(tag, vr, text.trim_matches([' ', '\0']))
                    });
                match names {
                    false => {
                        self.copy(element.start..end);
                        Ok(())
                    }
                    true => self.remove(element, encoding, decision),
                }
            }
            Fate::Remove | Fate::Enter => self.remove(element, encoding, decision),
            Fate::Rebuild(header) => {
                let is_safe = |text: &str| !self.identifiers.own.are_in(text);
                let Some(value) = header.rebuild(value, &is_safe) else {
                    return self.remove(element, encoding, decision);
                };
                self.write(element, encoding, &value)
            }
            Fate::Renumber => {
                let new = (self.context.rules.new_uids(value, self.record))
                    .map_err(|refusal| ImageError::at(element.tag, Fault::Refused(refusal)))?;
                self.write(element, encoding, new.as_bytes())
            }
            Fate::Apply(action) => self.apply(action, element, value, encoding, letters, decision),
        }
    }

    /// Copies a range of the source. A large range is not copied but remembered.
    fn copy(&mut self, range: Range<usize>) {
        // The lengths of sequences are computed from the written bytes, so everything inside them
        // is copied.
        if range.len() < LARGE || self.context.is_nested() {
            self.out.bytes.extend_from_slice(&self.context.source[range]);
        } else {
            self.out.copied.push((self.out.bytes.len(), range));
        }
    }

    /// Removes a value, and writes what the object may require in its place.
    fn remove(
        &mut self,
        element: &Element,
        encoding: Encoding,
        decision: Decision,
    ) -> Result<(), Stop> {
        match decision.form {
            Form::Gone => Ok(()),
            Form::Empty => self.write(element, encoding, b""),
            Form::Dummy => self.write(element, encoding, dummy(element.vr)),
        }
    }

    /// Writes an element with another value.
    fn write(&mut self, element: &Element, encoding: Encoding, value: &[u8]) -> Result<(), Stop> {
        let out = &mut self.out.bytes;
        let fail = |fault| ImageError::at(element.tag, fault);
        // Values that were written as UN stay UN.
        let written = encoding.explicit.then(|| {
            VR::from_binary([
                self.context.source[element.start + 4],
                self.context.source[element.start + 5],
            ])
        });
        let vr = written.flatten().unwrap_or(element.vr);
        encoding
            .header(element.tag, vr, Some(value.len().next_multiple_of(2)), out)
            .map_err(fail)?;
        out.extend_from_slice(value);
        if value.len() % 2 == 1 {
            out.push(if matches!(element.vr, VR::UI | VR::OB) { 0 } else { b' ' });
        }
        Ok(())
    }

    /// Ends an item or a sequence. The delimiter of the source may have any bytes for its length.
    fn delimit(&mut self, tag: Tag, encoding: Encoding) -> Result<(), ImageError> {
        Ok(encoding.header(tag, VR::UN, Some(0), &mut self.out.bytes)?)
    }
}
