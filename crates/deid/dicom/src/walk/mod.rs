//! One pass over the elements of a data set, which writes the new data set.

mod private;
mod relabel;
mod sequences;
mod values;

use std::ops::Range;

use dicom_core::{Tag, VR};
use dicom_dictionary_std::tags;
use medveil_deid_core::identity::Mention;
use medveil_deid_core::job::Counts;
use medveil_deid_core::relabel::{Fact, VisitLabels};
use medveil_deid_core::study::Record;

use self::private::{Blocks, is_creator};
use crate::added::Pending;
use crate::clean::{Executor, Output, Scratch};
use crate::content::Concept;
use crate::element::{Element, Encoding, ITEM, ITEM_END};
use crate::facts::{CHARACTER_SET, DataSet, INSTANCE, SERIES, STUDY};
use crate::fault::{Fault, ImageError};
use crate::letters::Letters;
use crate::overlays;
use crate::pixels;
use crate::recode;
use crate::rules::{Decision, Fate, Form, NO_RULE};
use crate::spelling::dummy;
use crate::stamp::Stamp;
use crate::texts::{Identifiers, is_searched};

/// The state during the cleaning of one image.
pub(crate) struct Walk<'a, 'b> {
    pub executor: &'a Executor,
    pub source: &'a [u8],
    pub record: &'a Record<'a>,
    pub scratch: &'b mut Scratch,
    pub identifiers: Identifiers<'a>,
    /// The patient of the image.
    pub subject: String,
    /// The patient's identifiers, if the run has a patient index.
    pub mention: Option<Mention>,
    pub labels: Option<VisitLabels<'a>>,
    /// The released values that describe the visit, before they were labelled.
    pub facts: Vec<(Tag, Fact, String)>,
    pub out: Output,
    /// The sequences that contain the current element.
    pub path: Vec<Tag>,
    /// Whether the current element belongs to the answers of a report, and they must not be kept.
    pub in_content: bool,
    /// Whether areas of the pixels were covered.
    pub covered: bool,
    /// The new UIDs of instance, study and series.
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

/// Larger values are not copied but taken from the source.
pub(crate) const LARGE: usize = 16 << 10;

impl Walk<'_, '_> {
    pub fn outermost(&mut self, set: &DataSet<'_>, mut stamp: Stamp) -> Result<(), Stop> {
        let gone = self.overlays_that_go(set);
        let additions = &self.executor.rules.additions;
        let mut pending = Pending::new(additions);
        for (at, (element, end)) in set.elements.iter().enumerate() {
            let is_set = pending.reserve(element.tag, &mut stamp, &mut self.out);
            stamp.before(element.tag, &mut self.out.bytes);
            if is_set || stamp.replaces(element.tag) {
                continue;
            }
            if is_creator(element.tag) {
                if self.block_stays(element, *end, &set.elements[at + 1..]) {
                    self.out.bytes.extend_from_slice(&self.source[element.start..*end]);
                }
                continue;
            }
            let decision = match element.tag.0 % 2 {
                0 if gone.contains(&element.tag.0) => {
                    Decision { fate: Fate::Remove, form: Form::Gone, ..self.decide(element) }
                }
                // The General Study module allows it to be absent, but not empty.
                0 if element.tag == tags::REFERENCED_STUDY_SEQUENCE => {
                    Decision { form: Form::Gone, ..self.decide(element) }
                }
                0 => self.decide(element),
                _ => {
                    let slot = Tag(element.tag.0, element.tag.1 >> 8);
                    let creator = set.text(slot);
                    self.executor.rules.decide_private(element.tag.0, &creator, element.tag.1 as u8)
                }
            };
            let start = self.out.bytes.len();
            self.element(element, *end, set.encoding, &set.letters, decision)?;
            let header = element.value - element.start;
            let written = self.out.bytes.get(start + header..).unwrap_or_default();
            pending.observe(set, element.tag, written);
            let uid = [INSTANCE, STUDY, SERIES].iter().position(|tag| *tag == element.tag);
            if let Some(uid) = uid {
                self.released[uid] = crate::part10::text_of(written);
            }
        }
        let last = Tag(u16::MAX, u16::MAX);
        pending.reserve(last, &mut stamp, &mut self.out);
        stamp.before(last, &mut self.out.bytes);
        for addition in additions {
            self.scratch.tally.count(addition.rule, |counts| &mut counts.changed);
        }
        Ok(pending.insert(set, &mut self.out)?)
    }

    /// The groups of the overlays whose pictures do not stay. The rest of such a group goes too.
    fn overlays_that_go(&self, set: &DataSet<'_>) -> Vec<u16> {
        let is_picture = |tag: Tag| overlays::is_overlay(tag.0) && tag.1 == overlays::DATA;
        let goes = |picture: &&Element| match self.decide(picture).fate {
            Fate::Keep => false,
            Fate::Clean => !overlays::is_free_of_text(set, picture.tag.0, self.executor.limit),
            _ => true,
        };
        let pictures = set.elements.iter().map(|(it, _)| it).filter(|it| is_picture(it.tag));
        pictures.filter(goes).map(|picture| picture.tag.0).collect()
    }

    fn decide(&self, element: &Element) -> Decision {
        self.executor.rules.decide(element.tag, element.vr, &self.path)
    }

    /// Decides an element of an item, which has a concept name if it is part of a report.
    fn decide_in_item(&self, element: &Element, concept: Option<&Concept>) -> Decision {
        let (rules, decision) = (&self.executor.rules, self.decide(element));
        let identifies = || {
            let equivalent = concept.and_then(|concept| concept.equivalent(element.tag));
            equivalent.is_some_and(|tag| !rules.keeps(tag))
        };
        let hides_numbers = || {
            let path = [&self.path[..], &[tags::MEASURED_VALUE_SEQUENCE]].concat();
            let has_rule = decision.rule != NO_RULE
                || rules.decide(tags::NUMERIC_VALUE, VR::DS, &path).rule != NO_RULE;
            self.in_content && !rules.keeps_numbers && !has_rule || identifies()
        };
        let form = match element.tag {
            tags::TEXT_VALUE | tags::DATE if identifies() => Form::Dummy,
            // No number is a dummy: a reader would take it for the measurement.
            tags::MEASURED_VALUE_SEQUENCE if hides_numbers() => Form::Empty,
            tags::NUMERIC_VALUE | tags::FLOATING_POINT_VALUE if hides_numbers() => Form::Gone,
            _ => return decision,
        };
        Decision { fate: Fate::Remove, form, ..decision }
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
        let (mut at, mut own, mut blocks) = (start, None, Blocks::default());
        let mut concept = None;
        while end.is_none_or(|end| at < end) {
            let element = encoding.element(self.source, at, end.unwrap_or(limit))?;
            if element.tag == ITEM_END {
                if end.is_some() {
                    return Err(ImageError::at(element.tag, Fault::Structure).into());
                }
                self.out.bytes.extend_from_slice(&self.source[at..element.value]);
                return Ok(element.value);
            }
            let next = encoding.end_of(self.source, &element, end.unwrap_or(limit))?;
            if element.tag == CHARACTER_SET {
                let named = Letters::of(&self.source[element.value..next]);
                own = Some(named.ok_or(ImageError::at(element.tag, Fault::Letters))?);
            }
            if element.tag == tags::CONCEPT_NAME_CODE_SEQUENCE {
                let letters = own.as_ref().unwrap_or(letters);
                concept = Some(Concept::read(self.source, &element, next, letters));
            }
            let decision = match element.tag {
                Tag(group, _) if group % 2 == 0 => self.decide_in_item(&element, concept.as_ref()),
                tag if is_creator(tag) => {
                    let rest = at..end.unwrap_or(limit);
                    if self.opens_block(&element, next, rest, encoding, &mut blocks)? {
                        self.copy(at..next);
                        at = next;
                        continue;
                    }
                    self.executor.rules.decide_private(tag.0, "", 0)
                }
                Tag(group, number) => {
                    let creator = blocks.creator(element.tag);
                    self.executor.rules.decide_private(group, creator, number as u8)
                }
            };
            self.element(&element, next, encoding, own.as_ref().unwrap_or(letters), decision)?;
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
            && recode::repeats_attribute(element.tag, !self.path.is_empty())
        {
            let kept = self.out.copied.get(copied).map(|(_, range)| range.len());
            if kept.unwrap_or(self.out.bytes.len() - start) > element.value - element.start {
                self.executor.amend(decision.rule, "", "");
            }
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
        // Group lengths are retired, and would be wrong after the changes (PS3.5, 7.2).
        if element.tag.1 == 0 {
            return Ok(());
        }
        let element = &Element { vr: self.representation(element, end, decision), ..*element };
        if element.vr == VR::SQ {
            return self.sequence(element, end, encoding, letters, decision);
        }
        let value = &self.source[element.value..end];
        let is_answer =
            self.in_content && matches!(element.vr, VR::PN | VR::DA | VR::DT | VR::TM | VR::UT);
        let decision = match decision.rule {
            NO_RULE if is_answer => {
                Decision { fate: Fate::Remove, form: Form::Dummy, rule: NO_RULE }
            }
            _ => decision,
        };
        match decision.fate {
            _ if value.is_empty() => {
                if !(decision.fate == Fate::Remove && decision.form == Form::Gone) {
                    self.copy(element.start..end);
                }
                Ok(())
            }
            Fate::Keep => {
                let changed = self.covered && element.tag == pixels::PIXELS;
                self.count(decision, |it| if changed { &mut it.changed } else { &mut it.kept });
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
                        self.count(decision, |counts| &mut counts.kept);
                        self.copy(element.start..end);
                        Ok(())
                    }
                    true => self.remove(element, encoding, decision),
                }
            }
            Fate::Remove | Fate::Enter => self.remove(element, encoding, decision),
            Fate::Rebuild(header) => {
                let is_safe = |text: &str| !self.identifiers.has_own(text);
                let Some(value) = header.rebuild(value, &is_safe) else {
                    return self.remove(element, encoding, decision);
                };
                self.count(decision, |counts| &mut counts.changed);
                self.write(element, encoding, &value)
            }
            Fate::Renumber => self.renumber(element, value, encoding, decision),
            Fate::Apply(action) => self.apply(action, element, value, encoding, letters, decision),
        }
    }

    /// The VR of an element. Files in implicit VR do not state it for private attributes.
    fn representation(&self, element: &Element, end: usize, decision: Decision) -> VR {
        if element.vr != VR::UN {
            return element.vr;
        }
        let value = &self.source[element.value..end];
        let first = || element.inner.element(self.source, element.value, end);
        let has_words = || {
            value.iter().all(|byte| matches!(byte, b' '..=b'~'))
                && value.windows(3).any(|run| run.iter().all(u8::is_ascii_alphabetic))
        };
        match decision.fate {
            Fate::Enter if first().is_ok_and(|first| first.tag == ITEM) => VR::SQ,
            Fate::Apply(action) if self.executor.rules.actions[usize::from(action)].shifts => {
                VR::DT
            }
            Fate::Clean if has_words() => VR::LO,
            _ => VR::UN,
        }
    }

    /// Copies a range of the source. A large range is not copied but remembered.
    fn copy(&mut self, range: Range<usize>) {
        // The lengths of sequences are computed from the written bytes, so everything inside them
        // is copied.
        if range.len() < LARGE || !self.path.is_empty() {
            self.out.bytes.extend_from_slice(&self.source[range]);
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
        self.count(decision, |counts| &mut counts.removed);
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
            VR::from_binary([self.source[element.start + 4], self.source[element.start + 5]])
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

    fn count(&mut self, decision: Decision, which: impl Fn(&mut Counts) -> &mut u64) {
        self.scratch.tally.count(decision.rule, which);
    }
}
