//! Reads the data sets of a source and its release side by side, and lists their elements.

use std::ops::Range;

use dicom_core::{Tag, VR};
use medveil_decisions::fields::{Duty, Field, FieldPair, Malformed, Place, Role};
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::relabel::Fact;

use super::outline::Treatment;
use super::places::Places;
use super::values::{ALTERED, AS_READ, Derivation};
use crate::context::{Context, Item, SequenceFate};
use crate::element::{Element, Encoding, ITEM, ITEM_END, SEQUENCE_END, representation};
use crate::fault::{Fault, ImageError};
use crate::letters::Letters;
use crate::own::OwnValues;
use crate::profile::attribute_of;
use crate::recode::{self, ATTRIBUTES};
use crate::rules::{Decision, Fate, Form};
use crate::stamp::dummy_code;

/// The state while one pair is read.
pub(super) struct Listing<'a, 'b> {
    pub context: Context<'a>,
    /// The bytes of the release; empty if there is none.
    pub released: &'a [u8],
    pub treatment: Treatment,
    /// Only a check has them. It also compares what a count takes for granted.
    pub own: Option<OwnValues>,
    pub patient: Option<u32>,
    /// The number of values that each action has had so far.
    pub occurrences: Vec<u32>,
    pub fields: &'b mut FieldPair,
    pub places: &'b mut Places,
    /// By the note of a source field.
    pub derivations: &'b mut Vec<Derivation>,
}

/// An element with the offset of its end.
pub(super) type Located = (Element, usize);

/// An element of the source with its treatment.
#[derive(Clone, Copy)]
pub(super) struct Member {
    pub element: Element,
    pub end: usize,
    pub decision: Decision,
    /// Whether the character sets of its own item apply to it.
    pub has_own_letters: bool,
    /// What was released for it.
    pub released: Option<Located>,
}

/// What the members of a data set or an item have in common.
#[derive(Clone, Copy)]
pub(super) struct Surroundings<'a> {
    pub place: Place,
    pub encoding: Encoding,
    pub letters: &'a Letters,
    /// Whether local recoding may remove a sequence around them.
    pub is_detail: bool,
}

/// The elements of one item.
struct ItemElements {
    elements: Vec<Located>,
    /// The offset that none of them passes.
    limit: usize,
    /// Whether its delimiter, if it has one, has the length zero.
    is_regular: bool,
}

impl Member {
    pub fn value(&self) -> Range<usize> {
        self.element.value..self.end
    }

    fn is_gone(&self) -> bool {
        self.decision.fate == Fate::Remove && self.decision.form == Form::Gone
    }
}

impl<'a> Listing<'a, '_> {
    /// Gives each released element to its member. A run keeps their order, and adds none.
    pub fn pair(&mut self, members: &mut [Member], released: &[Located], parent: Place) {
        let mut next = 0;
        for located in released {
            // An item may have a tag twice.
            let (rest, tag) = (&members[next..], located.0.tag);
            let found = (rest.iter().position(|own| own.element.tag == tag && !own.is_gone()))
                .or_else(|| rest.iter().position(|own| own.element.tag == tag));
            match found {
                Some(at) => {
                    members[next + at].released = Some(*located);
                    next += at + 1;
                }
                None => {
                    let place = self.places.within(parent, tag);
                    self.contradict(place);
                }
            }
        }
    }

    /// Lists a released value that follows from no source.
    pub fn contradict(&mut self, place: Place) {
        self.fields.released.push(Field { place, ..Field::default() }, ALTERED);
    }

    pub fn member(&mut self, member: &Member, around: Surroundings<'_>) -> Result<(), Malformed> {
        let field = self.field(&member.element, member.decision, around);
        // An empty element is no field, so it is judged here.
        let is_left = member.released.is_some() && self.released_value(member).is_empty();
        if is_left && member.is_gone() || !self.has_same_vr(member, field, around) {
            self.contradict(field.place);
        }
        if member.element.vr == VR::SQ {
            return self.sequence(member, field, around);
        }
        self.value(member, field, around.letters);
        Ok(())
    }

    /// The field of an element. Its duty is still open.
    pub fn field(
        &mut self,
        element: &Element,
        decision: Decision,
        around: Surroundings<'_>,
    ) -> Field {
        let (tag, is_nested) = (element.tag, self.context.is_nested());
        let attribute = ATTRIBUTES.iter().find(|(.., own)| *own == tag);
        let (role, kind) = match (attribute, recode::fact(element)) {
            _ if recode::repeats_attribute(tag, is_nested) => (Role::Detail, None),
            (Some((_, kind, _)), _) => (Role::Trait, Some(*kind)),
            (_, Some(Fact::Date)) => {
                let known = attribute_of(tag).and_then(|known| known.kind);
                (Role::Fact, known.or(Some(Kind::EventDate)))
            }
            (_, Some(Fact::Department)) => (Role::Fact, Some(Kind::Department)),
            (_, Some(Fact::Diagnosis)) => (Role::Fact, Some(Kind::Diagnosis)),
            // The other facts stay or go as a whole.
            (_, Some(_)) => (Role::Detail, None),
            (_, None) => (if around.is_detail { Role::Detail } else { Role::None }, None),
        };
        let kind = kind.or_else(|| identifier_of_patient(tag));
        Field {
            place: self.places.within(around.place, tag),
            role,
            kind,
            rule: decision.rule(),
            patient: self.patient,
            ..Field::default()
        }
    }

    /// The value of a released element.
    pub fn released_value(&self, member: &Member) -> &'a [u8] {
        let bytes = self.released;
        member.released.map_or(&[][..], |(element, end)| &bytes[element.value..end])
    }

    /// Whether a released element states the VR of its source. Another would change its meaning.
    pub fn has_same_vr(&self, member: &Member, field: Field, around: Surroundings<'_>) -> bool {
        let Some((released, _)) = member.released.filter(|_| around.encoding.explicit) else {
            return true;
        };
        let (old, new) =
            (stated(self.context.source, &member.element), stated(self.released, &released));
        let is_rewritten = field.role == Role::Trait
            || self.treatment == Treatment::Decoded
                && self.is_rewritten_by_cover(member.element.tag);
        let is_allowed = new[..2] == old[..2]
            || new[..2] == member.element.vr.to_bytes()
            || is_rewritten && new[..2] == representation(member.element.tag).to_bytes();
        self.is_pixels(member) || new == old || is_allowed && new[2..].iter().all(|byte| *byte == 0)
    }

    fn sequence(
        &mut self,
        member: &Member,
        field: Field,
        around: Surroundings<'_>,
    ) -> Result<(), Malformed> {
        let fate = self.context.sequence_fate(member.element.tag, member.decision);
        let is_empty = self.released_value(member).is_empty();
        if fate != SequenceFate::Enter {
            if !member.value().is_empty() {
                self.fields.source.push(field, AS_READ);
            }
            let is_dummy = fate == SequenceFate::DummyCode
                && self.released_value(member) == dummy_code(member.element.inner);
            if !is_empty && !is_dummy {
                self.contradict(field.place);
            }
            return Ok(());
        }

        // Items are never dropped, since their numbers are those of frames and references.
        let (old, _) = items(self.context.source, &member.element, member.end)
            .map_err(|_| Malformed::Source)?;
        let mut new = Vec::new();
        if let Some((element, end)) = member.released.filter(|_| !is_empty) {
            let is_regular;
            (new, is_regular) =
                items(self.released, &element, end).map_err(|_| Malformed::Released)?;
            if !is_regular || new.len() != old.len() {
                self.contradict(field.place);
            }
        }

        let (encoding, is_detail) = (member.element.inner, field.role != Role::None);
        let inside = Surroundings { place: field.place, encoding, is_detail, ..around };
        self.context.enter(member.element.tag, member.decision).map_err(|_| Malformed::Source)?;
        let groups = self.open(field.place, Duty::Sequence, Role::None);
        for (at, item) in old.iter().enumerate() {
            self.item(item, new.get(at).map_or(&[][..], |item| &item.elements), inside)?;
        }
        self.close(groups);
        self.context.leave();
        Ok(())
    }

    fn item(
        &mut self,
        source: &ItemElements,
        released: &[Located],
        around: Surroundings<'_>,
    ) -> Result<(), Malformed> {
        let mut item = Item::new(around.encoding, source.limit);
        let mut members = Vec::with_capacity(source.elements.len());
        for (element, end) in &source.elements {
            let decided = self.context.in_item(element, *end, around.letters, &mut item);
            let (element, decision) = decided.map_err(|_| Malformed::Source)?;
            let has_own_letters = item.letters.is_some();
            members.push(Member { element, end: *end, decision, has_own_letters, released: None });
        }

        let groups = self.open(around.place, Duty::Group, Role::None);
        self.pair(&mut members, released, around.place);
        for member in &members {
            let own = item.letters.as_ref().filter(|_| member.has_own_letters);
            self.member(member, Surroundings { letters: own.unwrap_or(around.letters), ..around })?;
        }
        self.close(groups);
        Ok(())
    }

    /// Begins a group on both sides. A withheld image has none on the second.
    pub fn open(&mut self, place: Place, duty: Duty, role: Role) -> (usize, Option<usize>) {
        let group = Field { place, duty, role, patient: self.patient, ..Field::default() };
        let released = (!self.released.is_empty()).then(|| self.fields.released.open(group));
        (self.fields.source.open(group), released)
    }

    pub fn close(&mut self, (source, released): (usize, Option<usize>)) {
        self.fields.source.close(source);
        if let Some(released) = released {
            self.fields.released.close(released);
        }
    }
}

/// The kind of an attribute that identifies the patient directly.
fn identifier_of_patient(tag: Tag) -> Option<Kind> {
    let known = if tag.0 == 0x0010 { attribute_of(tag) } else { None };
    known?.kind.filter(|kind| kind.class() == Class::DirectIdentifier)
}

/// The bytes between the tag and the length of an explicit element: its VR, and those reserved.
fn stated<'a>(bytes: &'a [u8], element: &Element) -> &'a [u8] {
    let length = if element.value - element.start == 12 { 4 } else { 2 };
    &bytes[element.start + 4..element.value - length]
}

/// The items of a sequence, and whether all delimiters have the length zero.
fn items(
    bytes: &[u8],
    sequence: &Element,
    end: usize,
) -> Result<(Vec<ItemElements>, bool), ImageError> {
    let (mut items, mut at, mut is_regular) = (Vec::new(), sequence.value, true);
    while at < end {
        let item = sequence.inner.element(bytes, at, end)?;
        if item.tag == SEQUENCE_END && sequence.end.is_none() {
            is_regular &= item.end == Some(item.value);
            break;
        }
        let (elements, next) = item_elements(bytes, &item, end, sequence.inner)?;
        is_regular &= elements.is_regular;
        items.push(elements);
        at = next;
    }
    Ok((items, is_regular))
}

/// The elements of an item, and the offset after it.
fn item_elements(
    bytes: &[u8],
    item: &Element,
    limit: usize,
    encoding: Encoding,
) -> Result<(ItemElements, usize), ImageError> {
    if item.tag != ITEM {
        return Err(misplaced(item.tag));
    }
    let (mut at, limit) = (item.value, item.end.unwrap_or(limit));
    let mut found = ItemElements { elements: Vec::new(), limit, is_regular: true };
    while item.end.is_none_or(|end| at < end) {
        let element = encoding.element(bytes, at, limit)?;
        if element.tag == ITEM_END {
            found.is_regular = element.end == Some(element.value);
            return item.end.map_or(Ok((found, element.value)), |_| Err(misplaced(ITEM_END)));
        }
        at = encoding.end_of(bytes, &element, limit)?;
        found.elements.push((element, at));
    }
    Ok((found, at))
}

fn misplaced(tag: Tag) -> ImageError {
    ImageError::at(tag, Fault::Structure)
}
