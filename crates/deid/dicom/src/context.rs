//! The treatment of an element where it stands: in its sequences, its private block, its overlay or
//! its item of a report. The walk follows it, and the reader of fields lists it.

use dicom_core::{Tag, VR};
use dicom_dictionary_std::tags;

use crate::blocks::{Blocks, is_creator};
use crate::content::Concept;
use crate::element::{Element, Encoding, ITEM};
use crate::facts::{CHARACTER_SET, DataSet};
use crate::fault::{Fault, ImageError, MAX_DEPTH};
use crate::letters::Letters;
use crate::overlays;
use crate::profile::attribute_of;
use crate::rules::{Decision, Fate, Form, GONE, NO_RULE, Rules};

/// A position in the source.
pub(crate) struct Context<'a> {
    pub rules: &'a Rules,
    pub source: &'a [u8],
    /// The sequences that contain the current element.
    path: Vec<Tag>,
    /// The depth from which on elements are answers of a report that must not be kept.
    answers_from: Option<usize>,
}

/// What the earlier elements of an item mean for its later ones.
pub(crate) struct Item {
    encoding: Encoding,
    /// The offset that none of its elements passes.
    limit: usize,
    /// Its own character sets, if it names any.
    pub letters: Option<Letters>,
    concept: Option<Concept>,
    blocks: Blocks,
}

/// The treatment of a sequence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SequenceFate {
    Gone,
    Empty,
    /// It gets one meaningless code.
    DummyCode,
    /// Each attribute inside has its own treatment.
    Enter,
}

impl Item {
    pub fn new(encoding: Encoding, limit: usize) -> Item {
        Item { encoding, limit, letters: None, concept: None, blocks: Blocks::default() }
    }
}

impl<'a> Context<'a> {
    pub fn new(rules: &'a Rules, source: &'a [u8]) -> Context<'a> {
        Context { rules, source, path: Vec::new(), answers_from: None }
    }

    pub fn is_nested(&self) -> bool {
        !self.path.is_empty()
    }

    /// The groups of the overlays whose pictures do not stay. The rest of such a group goes too.
    pub fn overlays_that_go(&self, set: &DataSet<'_>, has_text: impl Fn(u16) -> bool) -> Vec<u16> {
        let mut groups = Vec::new();
        for (element, _) in set.elements {
            let Tag(group, number) = element.tag;
            if !overlays::is_overlay(group) || number != overlays::DATA {
                continue;
            }
            match self.decide(element).fate {
                Fate::Keep => {}
                Fate::Clean if !has_text(group) => {}
                _ => groups.push(group),
            }
        }
        groups
    }

    /// Decides the element of the top level that has this index. Its VR may become known.
    pub fn outermost(&self, set: &DataSet<'_>, at: usize, overlays: &[u16]) -> (Element, Decision) {
        let (element, end) = &set.elements[at];
        let decision = match element.tag {
            tag if is_creator(tag) => {
                match self.block_stays(element, *end, &set.elements[at + 1..]) {
                    true => CREATOR,
                    false => GONE,
                }
            }
            Tag(group, number) if group % 2 == 1 => {
                self.rules.decide_private(group, &set.text(Tag(group, number >> 8)), number as u8)
            }
            Tag(group, _) if overlays.contains(&group) => {
                Decision { fate: Fate::Remove, form: Form::Gone, ..self.decide(element) }
            }
            // The General Study module allows it to be absent, but not empty.
            tags::REFERENCED_STUDY_SEQUENCE => {
                Decision { form: Form::Gone, ..self.decide(element) }
            }
            _ => self.decide(element),
        };
        self.settle(element, *end, decision)
    }

    /// Decides the next element of an item, whose sequence has these `letters`.
    pub fn in_item(
        &self,
        element: &Element,
        end: usize,
        letters: &Letters,
        item: &mut Item,
    ) -> Result<(Element, Decision), ImageError> {
        if element.tag == CHARACTER_SET {
            let named = Letters::of(&self.source[element.value..end]);
            item.letters = Some(named.ok_or(ImageError::at(element.tag, Fault::Letters))?);
        }
        if element.tag == tags::CONCEPT_NAME_CODE_SEQUENCE {
            let letters = item.letters.as_ref().unwrap_or(letters);
            item.concept = Some(Concept::read(self.source, element, end, letters));
        }
        let decision = match element.tag {
            Tag(group, _) if group % 2 == 0 => self.under_concept(element, item.concept.as_ref()),
            tag if is_creator(tag) => {
                let rest = element.start..item.limit;
                match self.opens_block(element, end, rest, item.encoding, &mut item.blocks)? {
                    true => CREATOR,
                    false => self.rules.decide_private(tag.0, "", 0),
                }
            }
            tag => self.rules.decide_private(tag.0, item.blocks.creator(tag), tag.1 as u8),
        };
        Ok(self.settle(element, end, decision))
    }

    pub fn sequence_fate(&self, tag: Tag, decision: Decision) -> SequenceFate {
        let is_code = tag == tags::CONCEPT_CODE_SEQUENCE && self.is_in_answers()
            || attribute_of(tag).is_some_and(|known| known.keyword.ends_with("CodeSequence"));
        match (decision.fate, decision.form) {
            (Fate::Remove, Form::Gone) => SequenceFate::Gone,
            (Fate::Remove, Form::Empty) => SequenceFate::Empty,
            (Fate::Remove, Form::Dummy) if is_code => SequenceFate::DummyCode,
            _ if is_code && self.is_in_answers() => SequenceFate::DummyCode,
            // The dummy of a sequence is the sequence after the rules have cleaned its items.
            _ => SequenceFate::Enter,
        }
    }

    /// Moves into the items of a sequence.
    pub fn enter(&mut self, tag: Tag, decision: Decision) -> Result<(), ImageError> {
        if self.path.len() == MAX_DEPTH {
            return Err(ImageError::at(tag, Fault::TooDeep));
        }
        self.path.push(tag);
        let hides_answers = decision.fate == Fate::Remove && !self.rules.keeps_content;
        if tag == tags::CONTENT_SEQUENCE && hides_answers {
            self.answers_from.get_or_insert(self.path.len());
        }
        Ok(())
    }

    pub fn leave(&mut self) {
        self.answers_from.take_if(|depth| *depth == self.path.len());
        self.path.pop();
    }

    fn is_in_answers(&self) -> bool {
        self.answers_from.is_some()
    }

    fn decide(&self, element: &Element) -> Decision {
        self.rules.decide(element.tag, element.vr, &self.path)
    }

    /// Decides an element of an item, which has a concept name if it is part of a report.
    fn under_concept(&self, element: &Element, concept: Option<&Concept>) -> Decision {
        let decision = self.decide(element);
        let hides_numbers = matches!(
            element.tag,
            tags::MEASURED_VALUE_SEQUENCE | tags::NUMERIC_VALUE | tags::FLOATING_POINT_VALUE
        ) && (self.hides_numbers(decision)
            || self.identifies(element, concept));
        let form = match element.tag {
            tags::TEXT_VALUE | tags::DATE if self.identifies(element, concept) => Form::Dummy,
            // No number is a dummy: a reader would take it for the measurement.
            tags::MEASURED_VALUE_SEQUENCE if hides_numbers => Form::Empty,
            _ if hides_numbers => Form::Gone,
            _ => return decision,
        };
        Decision { fate: Fate::Remove, form, ..decision }
    }

    /// Whether the concept means an attribute that the plan does not keep.
    fn identifies(&self, element: &Element, concept: Option<&Concept>) -> bool {
        let equivalent = concept.and_then(|concept| concept.equivalent(element.tag));
        equivalent.is_some_and(|tag| !self.rules.keeps(tag))
    }

    fn hides_numbers(&self, decision: Decision) -> bool {
        let path = [&self.path[..], &[tags::MEASURED_VALUE_SEQUENCE]].concat();
        let has_rule = decision.rule != NO_RULE
            || self.rules.decide(tags::NUMERIC_VALUE, VR::DS, &path).rule != NO_RULE;
        self.is_in_answers() && !self.rules.keeps_numbers && !has_rule
    }

    /// Applies what holds for every element.
    fn settle(&self, element: &Element, end: usize, decision: Decision) -> (Element, Decision) {
        let vr = self.representation(element, end, decision);
        let is_answer =
            self.is_in_answers() && matches!(vr, VR::PN | VR::DA | VR::DT | VR::TM | VR::UT);
        let decision = match decision.rule {
            // Group lengths are retired, and would be wrong after the changes (PS3.5, 7.2).
            _ if element.tag.1 == 0 => GONE,
            NO_RULE if is_answer => Decision { form: Form::Dummy, ..GONE },
            _ => decision,
        };
        (Element { vr, ..*element }, decision)
    }

    /// The VR of an element. Files in implicit VR do not state it for private attributes.
    fn representation(&self, element: &Element, end: usize, decision: Decision) -> VR {
        if element.vr != VR::UN {
            return element.vr;
        }
        match decision.fate {
            Fate::Enter => match element.inner.element(self.source, element.value, end) {
                Ok(first) if first.tag == ITEM => VR::SQ,
                _ => VR::UN,
            },
            Fate::Apply(action) if self.rules.action(action).shifts => VR::DT,
            Fate::Clean if has_words(&self.source[element.value..end]) => VR::LO,
            _ => VR::UN,
        }
    }
}

fn has_words(value: &[u8]) -> bool {
    value.iter().all(|byte| matches!(byte, b' '..=b'~'))
        && value.windows(3).any(|run| run.iter().all(u8::is_ascii_alphabetic))
}

/// The treatment of a creator whose block stays.
const CREATOR: Decision = Decision { fate: Fate::Keep, ..GONE };
