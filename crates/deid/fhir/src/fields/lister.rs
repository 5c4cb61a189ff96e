//! Turns the JSON of one record into fields. Both sides take this way, so they are split alike.

use std::fmt::Write as _;
use std::ops::Range;

use medveil_decisions::fields::{Duty, Field, Fields, Role};

use super::duties::{Governor, Losses, Step};
use super::notes::{Derivation, SourceNotes};
use super::places::{Holds, PathId, Places};
use crate::automaton::{Edge, RuleId};
use crate::criteria::members;
use crate::model::{Model, TypeId};
use crate::resources::NONE;
use crate::rules::FhirRules;
use crate::scan::{self, Fault, FaultKind, MAX_DEPTH, Skimmer, Token, fault, space};

/// Reads one text of JSON.
pub(super) struct Lister<'a> {
    pub(super) text: &'a str,
    side: Side<'a>,
    pub(super) rules: &'a FhirRules,
    pub(super) places: &'a mut Places,
    pub(super) notes: &'a mut SourceNotes,
    fields: &'a mut Fields,
    /// The resource that is read, among those of the notes.
    pub(super) resource: u32,
    pub(super) is_contained: bool,
    /// Whether a Patient here is one of the release, as the record or an entry of a Bundle is.
    holds_patients: bool,
    /// The unknown properties on the way here, each after its length.
    properties: String,
    depth: u32,
}

/// What a text of JSON is.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Side<'a> {
    Source,
    Released,
    /// The object that a rule puts in the place of this one of the source.
    Substitute(&'a str),
}

/// A JSON value that is about to be read.
#[derive(Clone, Copy)]
pub(super) struct Slot {
    pub(super) path: PathId,
    pub(super) governor: Governor,
    /// The offset of its first byte.
    pub(super) at: usize,
    /// The offset of the object or list that holds it.
    pub(super) holder: usize,
    /// The group of the object around it.
    pub(super) group: usize,
    pub(super) is_item: bool,
}

/// A JSON value that has been read.
#[derive(Clone, Copy)]
struct Read {
    end: usize,
    /// Whether the rules leave nothing of it.
    is_gone: bool,
}

impl<'a> Lister<'a> {
    pub(super) fn new(
        text: &'a str,
        side: Side<'a>,
        rules: &'a FhirRules,
        places: &'a mut Places,
        notes: &'a mut SourceNotes,
        fields: &'a mut Fields,
    ) -> Self {
        Lister {
            text,
            side,
            rules,
            places,
            notes,
            fields,
            resource: NONE,
            is_contained: false,
            holds_patients: true,
            properties: String::new(),
            depth: 0,
        }
    }

    /// Reads the whole text, which must be one object.
    pub(super) fn record(&mut self) -> Result<(), Fault> {
        if !self.text.starts_with('{') {
            return fault(0, FaultKind::Expected("`{`"));
        }
        let governor = match self.side {
            Side::Source => Governor::Plan,
            _ => Governor::Whole { duty: Duty::Keep, rule: None },
        };
        let slot =
            Slot { path: Places::RECORD, governor, at: 0, holder: 0, group: 0, is_item: true };
        match self.resource(slot)?.end {
            end if end == self.text.len() => Ok(()),
            end => fault(end, FaultKind::Trailing),
        }
    }

    /// Reads a value, unless it is one of the fixed texts that a run writes.
    #[inline]
    fn value(&mut self, slot: Slot) -> Result<Read, Fault> {
        let path = self.places.get(slot.path);
        let length =
            path.constant.and_then(|constant| constant.length_at_start(self.text.get(slot.at..)?));
        let Some(length) = length else {
            return self.any_value(slot);
        };

        // The mask of a status tells that there is one, such as a death.
        if self.side != Side::Source {
            return match path.status & !self.notes.statuses {
                0 => Ok(Read { end: slot.at + length, is_gone: false }),
                _ => self.any_value(slot),
            };
        }

        // A source has such texts if it is a release. They count only if a rule changes them.
        let first = self.fields.len();
        let read = self.any_value(slot)?;
        let mut duties = (first..self.fields.len()).map(|at| self.fields.field(at).duty);
        if duties.all(|duty| matches!(duty, Duty::Keep | Duty::Group | Duty::Sequence)) {
            self.fields.truncate(first);
        }
        Ok(read)
    }

    fn any_value(&mut self, slot: Slot) -> Result<Read, Fault> {
        let Some(&first) = self.text.as_bytes().get(slot.at) else {
            return fault(slot.at, FaultKind::Truncated);
        };
        let holds_resource = self.places.get(slot.path).holds != Holds::Element;
        if holds_resource && first == b'{' {
            return self.resource(slot);
        }

        let slot = match self.step(slot, first, holds_resource)? {
            Step::Governed(governor) => Slot { governor, ..slot },
            Step::Replace(rule) => return self.substitute(slot, rule),
        };
        match first {
            b'{' => self.object(slot),
            b'[' => self.list(slot),
            _ => self.scalar(slot),
        }
    }

    fn resource(&mut self, slot: Slot) -> Result<Read, Fault> {
        let holds = self.places.get(slot.path).holds;
        let Some(ty) = resource_type(self.text, slot.at) else {
            let governor = self.removal(slot.governor);
            let path = self.places.unknown(slot.path);
            return self.object(Slot { path, governor, ..slot });
        };

        let name = Model::r4().get(ty).name;
        let is_contained = holds == Holds::Contained;
        let is_own = self.holds_patients && !is_contained;
        let role = if is_own && name == "Patient" { Role::Patient } else { Role::Entry };
        let group = self.fields.open(Field { role, ..Places::group(slot.path, Duty::Group) });
        let root = self.places.root(ty);
        self.fields.push(Places::group(root, Duty::Group), name);

        let outer = (self.resource, self.is_contained, self.holds_patients);
        self.is_contained = is_contained;
        self.holds_patients = name == "Bundle";
        let is_entry = holds == Holds::EntryResource && !slot.is_item;
        let governor = self.enter(slot, ty, if is_entry { slot.group } else { group });
        let read = self.members(Slot { path: root, governor, ..slot }, group)?;
        (self.resource, self.is_contained, self.holds_patients) = outer;

        // Only a contained resource goes with its last member.
        Ok(self.close(group, governor, Read { is_gone: read.is_gone && is_contained, ..read }))
    }

    fn object(&mut self, slot: Slot) -> Result<Read, Fault> {
        let group = self.fields.open(Places::group(slot.path, Duty::Group));
        let read = self.members(slot, group)?;
        Ok(self.close(group, slot.governor, read))
    }

    /// Reads the members of an object into its group.
    fn members(&mut self, object: Slot, group: usize) -> Result<Read, Fault> {
        let bytes = self.text.as_bytes();
        let mut at = self.descend(object.at)?;
        if bytes.get(at) == Some(&b'}') {
            return Ok(self.empty(object, "{}", at + 1));
        }

        let (mut losses, mut previous, mut has_type) = (Losses::default(), NONE, false);
        loop {
            let (path, key, value) = self.key(object.path, previous, at)?;
            let slot = Slot { at: value, holder: object.at, group, is_item: false, ..object };
            let end = match path {
                Some(path) if self.places.get(path).holds == Holds::ResourceType => {
                    if std::mem::replace(&mut has_type, true) {
                        return fault(at, FaultKind::Duplicate);
                    }
                    losses.add_inert();
                    scan::scalar(bytes, value)?
                }
                Some(path) => {
                    let first = self.fields.len();
                    let end = self.known_member(Slot { path, ..slot }, &mut losses)?;
                    if let Some(kind) = self.places.get(path).content {
                        self.fields.add_content(kind, first);
                    }
                    end
                }
                None => {
                    let read = self.unknown_member(slot, key)?;
                    losses.add(read.is_gone, false);
                    read.end
                }
            };
            previous = path.unwrap_or(previous);
            match scan::next(bytes, end, b'}', "`,` or `}`")? {
                Ok(next) => at = next,
                Err(end) => return Ok(self.ascend(end, losses)),
            }
        }
    }

    /// Reads the key at `at`. Returns its path if the model has it, and the start of its value.
    #[inline]
    fn key(
        &mut self,
        owner: PathId,
        previous: PathId,
        at: usize,
    ) -> Result<(Option<PathId>, Token, usize), Fault> {
        let bytes = self.text.as_bytes();
        if let Some((path, length)) = self.places.expected(owner, previous, &bytes[at..]) {
            let key = Token { start: at + 1, end: at + length - 2, escaped: false };
            return Ok((Some(path), key, space(bytes, at + length)));
        }
        let (key, value) = scan::key(bytes, at)?;
        Ok((self.places.member(owner, previous, &key.of(self.text)), key, value))
    }

    /// `slot` still has the governor of the object. Returns the end of the value.
    #[inline]
    fn known_member(&mut self, slot: Slot, losses: &mut Losses) -> Result<usize, Fault> {
        if self.side != Side::Released {
            self.notes.statuses |= self.places.get(slot.path).status;
        }
        let Some(edge) = self.edge(slot) else { return Ok(self.element(slot)?.end) };
        let Edge { child, inert, required, .. } = edge;
        let read = self.element(Slot { governor: Governor::State(child), ..slot })?;
        losses.add(read.is_gone, inert);
        if read.is_gone && required {
            losses
                .add_required(self.places.get(slot.path).property(), self.text.as_bytes()[slot.at]);
        }
        Ok(read.end)
    }

    /// `slot` still has the path and the governor of the object.
    #[cold]
    fn unknown_member(&mut self, slot: Slot, key: Token) -> Result<Read, Fault> {
        let property = key.of(self.text);
        let governor = self.unknown_governor(slot, &property);
        let path = self.places.unknown(slot.path);

        let length = self.properties.len();
        _ = write!(self.properties, "{}:{property}", property.len());
        let read = self.element(Slot { path, governor, ..slot })?;
        self.properties.truncate(length);
        Ok(read)
    }

    /// Reads the value of a member. The model says whether it is a sequence, since local recoding
    /// writes a list even where the source has a lone value.
    #[inline]
    fn element(&mut self, slot: Slot) -> Result<Read, Fault> {
        if !self.places.get(slot.path).is_list {
            return self.value(slot);
        }
        let sequence = self.fields.open(Places::group(slot.path, Duty::Sequence));
        let read = self.value(slot)?;
        self.fields.close(sequence);
        Ok(read)
    }

    fn list(&mut self, list: Slot) -> Result<Read, Fault> {
        if !list.is_item {
            return self.items(list);
        }
        let sequence = self.fields.open(Places::group(list.path, Duty::Sequence));
        let read = self.items(list)?;
        self.fields.close(sequence);
        Ok(read)
    }

    fn items(&mut self, list: Slot) -> Result<Read, Fault> {
        let bytes = self.text.as_bytes();
        let mut at = self.descend(list.at)?;
        if bytes.get(at) == Some(&b']') {
            return Ok(self.empty(list, "[]", at + 1));
        }

        let mut losses = Losses::default();
        loop {
            let read = self.value(Slot { at, holder: list.at, is_item: true, ..list })?;
            losses.add(read.is_gone, bytes[at] == b'n');
            match scan::next(bytes, read.end, b']', "`,` or `]`")? {
                Ok(next) => at = next,
                Err(end) => {
                    let is_gone = self.ascend(end, losses).is_gone || list.governor.removes();
                    return Ok(Read { end, is_gone });
                }
            }
        }
    }

    #[inline]
    fn scalar(&mut self, slot: Slot) -> Result<Read, Fault> {
        let bytes = self.text.as_bytes();
        let is_bare = bytes[slot.at] != b'"';
        let token = match is_bare {
            true => Token { start: slot.at, end: scan::scalar(bytes, slot.at)?, escaped: false },
            false => scan::string(bytes, slot.at)?,
        };
        let end = token.end + usize::from(!is_bare);
        if bytes[slot.at] == b'n' && self.properties.is_empty() {
            return Ok(Read { end, is_gone: slot.governor.removes() });
        }

        let mut field = self.places.value(slot.path, is_bare);
        let value = token.of(self.text);
        let words = self.assign_duty(slot, token, &value, &mut field);
        match (words, self.places.get(slot.path).wrapping) {
            (Some(words), _) => self.push(field, &words),
            (None, Some(wrapping)) if field.duty != Duty::Remove => {
                self.push(field, &wrapping.unwrapped(&value));
            }
            (None, _) => self.push(field, &value),
        }
        Ok(Read { end, is_gone: field.duty == Duty::Remove })
    }

    /// Ends an object or list without members. Under an unknown property, that name still counts.
    fn empty(&mut self, slot: Slot, json: &str, end: usize) -> Read {
        self.depth -= 1;
        if !self.properties.is_empty() {
            let (duty, rule) = self.whole(slot.governor);
            self.push(Field { duty, rule, ..self.places.value(slot.path, true) }, json);
        }
        Read { end, is_gone: slot.governor.removes() }
    }

    /// Lists the values of the object that a rule writes in the place of the source's.
    #[cold]
    fn substitute(&mut self, slot: Slot, rule: RuleId) -> Result<Read, Fault> {
        let end = Skimmer::default().value(self.text.as_bytes(), slot.at, 0)?;
        let text = self.rules.action(rule).substitute.as_deref().unwrap_or_default();
        let side = Side::Substitute(&self.text[slot.at..end]);
        let governor = Governor::Whole { duty: Duty::Derive, rule: self.number(Some(rule)) };

        let mut lister = Lister::new(text, side, self.rules, self.places, self.notes, self.fields);
        lister.properties.clone_from(&self.properties);
        lister.value(Slot { governor, at: 0, ..slot })?;
        Ok(Read { end, is_gone: false })
    }

    #[inline]
    fn push(&mut self, field: Field, value: &str) {
        if self.properties.is_empty() && !matches!(self.side, Side::Substitute(_)) {
            return self.fields.push(field, value);
        }
        let value = format!("{}={value}", self.properties);
        let value = value.strip_prefix('=').unwrap_or(&value);
        match self.side {
            Side::Substitute(original) => {
                let note = self.notes.add(Derivation::Substitute(value.to_owned()));
                self.fields.push(Field { note, ..field }, original);
            }
            Side::Source | Side::Released => self.fields.push(field, value),
        }
    }

    /// Ends a group. An object that the rules leave invalid goes with all that is still in it.
    #[inline]
    fn close(&mut self, group: usize, governor: Governor, read: Read) -> Read {
        if read.is_gone && matches!(governor, Governor::State(_)) {
            remove(self.fields, group..self.fields.len());
        }
        self.fields.close(group);
        Read { is_gone: read.is_gone || governor.removes(), ..read }
    }

    /// Enters the object or list at `at`, and returns the start of its content.
    #[inline]
    fn descend(&mut self, at: usize) -> Result<usize, Fault> {
        self.depth += 1;
        if self.depth > MAX_DEPTH + ADDED_DEPTH {
            return fault(at, FaultKind::Depth);
        }
        Ok(space(self.text.as_bytes(), at + 1))
    }

    #[inline]
    fn ascend(&mut self, end: usize, losses: Losses) -> Read {
        self.depth -= 1;
        Read { end, is_gone: losses.leave_nothing() }
    }
}

/// States that none of these values may be released.
pub(super) fn remove(fields: &mut Fields, range: Range<usize>) {
    for at in range {
        let field = fields.field_mut(at);
        if !field.is_group() {
            field.duty = Duty::Remove;
        }
    }
}

/// `None` if the object at `at` is no resource of FHIR R4.
fn resource_type(text: &str, at: usize) -> Option<TypeId> {
    let bytes = text.as_bytes();
    let (_, value) = members(bytes, at).find(|(key, _)| key.is(bytes, "resourceType"))?;
    if bytes.get(value) != Some(&b'"') {
        return None;
    }
    Model::r4().find_resource(&scan::string(bytes, value).ok()?.of(text))
}

/// Masks, labels and substitutes make a release deeper than its source.
const ADDED_DEPTH: u32 = 32;
