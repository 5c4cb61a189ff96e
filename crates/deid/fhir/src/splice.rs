//! The second step: decides the fate of each entry of the tape, and writes the output accordingly.
//!
//! The output is the input with ranges removed or replaced. So bytes that no rule touches are
//! copied unchanged. The remaining record is valid FHIR if the input was:
//! - A list or object that loses its last member is removed too, and so on upwards, because FHIR
//!   has no empty ones. An object is also removed if only an id is left in it, or if it is an
//!   extension with only its URL.
//! - A required part is masked, and its object stays. Only if it cannot be masked does the object
//!   go too.
//! - Lists of primitives and their `_` siblings are kept aligned with `null`. A position that is
//!   removed on both sides disappears.
//! - A resource keeps its `resourceType`, whatever else is removed.
//! - A value that is not valid for its FHIR type is removed.

use std::hash::BuildHasher;

use foldhash::quality::FixedState;
use medveil_deid_core::action::Effect;
use medveil_deid_core::study::Record;

use crate::actions::{ActionMemory, Actions, Operand, Position, Refused};
use crate::automaton::{Automaton, Role, RuleId, StateId, Verdict};
use crate::content::{Content, Review};
use crate::model::Model;
use crate::rules::{FhirRules, Prepared};
use crate::scan::{self, Token};
use crate::security::Labels;
use crate::walk::{ABSENT, Area, Entry, Fate, NONE, Tape, What};

/// Memory for the second step, apart from the tape. It is kept between records to save allocations.
pub struct Workspace {
    pub(super) replacements: Vec<u8>,
    labels: Vec<Labels>,
    pub(super) memory: ActionMemory,
    occurrences: Vec<u32>,
    /// Recent replacements. The same patient, encounter and day recur in line after line.
    replaced: Vec<Replaced>,
    inserts: Vec<(u32, u32, u32)>,
    pub(super) review: Review,
    /// The number of bytes of the last written record up to the end of the first labels, if nothing
    /// else changes before them.
    pub opening: usize,
}

/// A value as it is written in the record, and its replacement.
#[derive(Default)]
struct Replaced {
    /// Determines rule, type and form.
    state: StateId,
    before: Vec<u8>,
    after: Vec<u8>,
}

/// The number of remembered replacements; a power of two.
const REPLACED: usize = 512;

impl Workspace {
    pub(super) fn new(rules: &FhirRules, review: Review) -> Workspace {
        Workspace {
            replacements: Vec::new(),
            labels: Vec::new(),
            memory: ActionMemory::new(rules),
            occurrences: Vec::new(),
            replaced: Vec::new(),
            inserts: Vec::new(),
            review,
            opening: 0,
        }
    }

    /// The number of values of the current record that each rule was applied to.
    pub fn values(&self) -> &[u32] {
        &self.occurrences
    }

    /// The place where a value would be remembered.
    #[inline]
    fn place(state: StateId, token: &[u8]) -> usize {
        // A collision costs a computation, but never gives a wrong result.
        (FixedState::default().hash_one(token) ^ u64::from(state)) as usize % REPLACED
    }

    /// Appends the earlier replacement of the token, if it is remembered at `place`.
    #[inline]
    fn recall(&mut self, place: usize, state: StateId, token: &[u8]) -> bool {
        let Some(found) = self.replaced.get(place) else { return false };
        let known = found.state == state && found.before == token && !found.after.is_empty();
        if known {
            self.replacements.extend_from_slice(&found.after);
        }
        known
    }

    /// Remembers the replacement of the token, which stands in `replacements` from `from` on.
    fn remember(&mut self, place: usize, state: StateId, token: &[u8], from: usize) {
        if self.replaced.is_empty() {
            self.replaced.resize_with(REPLACED, Replaced::default);
        }
        let found = &mut self.replaced[place];
        found.state = state;
        found.before.clear();
        found.before.extend_from_slice(token);
        found.after.clear();
        found.after.extend_from_slice(&self.replacements[from..]);
    }
}

/// The second step over one record.
pub struct Splicer<'a> {
    /// The record.
    pub text: &'a str,
    /// The tape that the first step made.
    pub tape: &'a mut Tape,
    /// The automaton of the first step.
    pub automaton: &'a Automaton,
    pub rules: &'a FhirRules,
    /// The sorted offsets of the resources that `drop-row` rules leave out.
    pub unselected: &'a [u32],
    /// The identity of the record, for random choices.
    pub record: &'a Record<'a>,
    /// Memory that is used again for each record.
    pub work: &'a mut Workspace,
}

impl Splicer<'_> {
    /// Writes the output; `false` if the whole record is dropped.
    pub(crate) fn run(mut self, out: &mut Vec<u8>) -> Result<bool, Refused> {
        self.start();
        let unselected = self.unselected_entries();
        if unselected.contains(&0) {
            return Ok(false);
        }
        for at in 0..self.tape.entries.len() {
            let entry = self.tape.entries[at];
            match entry.what {
                What::Remove => self.remove(at),
                What::Apply(rule, state) => match self.replace(at, rule, state)? {
                    Effect::Kept => {}
                    Effect::Replaced => self.label(entry.resource, self.rules.action(rule).labels),
                    Effect::Removed => self.remove(at),
                    Effect::DropRecord => {
                        let resource = self.tape.resources[entry.resource as usize].entry;
                        if resource == 0 {
                            return Ok(false);
                        }
                        self.remove(resource as usize);
                    }
                },
                What::Null | What::Container { .. } => {}
            }
        }
        for entry in self.unlisted()?.into_iter().chain(self.held_back()).chain(unselected) {
            if entry == 0 {
                return Ok(false);
            }
            self.remove(entry);
        }
        if !self.account() {
            return Ok(false);
        }
        self.flatten();
        self.align_pairs();
        self.mask_required();
        self.find_leading();
        self.insert_labels();
        self.work.opening = self.opening();
        let (entries, work) = (&self.tape.entries, &*self.work);
        let whole = Range { from: 0, to: self.text.len(), first: 0, last: entries.len() };
        emit(self.text.as_bytes(), entries, whole, &work.inserts, &work.replacements, out);
        Ok(true)
    }

    fn unselected_entries(&self) -> Vec<usize> {
        let entries = self.tape.resources.iter().map(|resource| resource.entry as usize);
        let offset = |at: &usize| &self.tape.entries[*at].value;
        entries.filter(|at| self.unselected.binary_search(offset(at)).is_ok()).collect()
    }

    fn start(&mut self) {
        let work = &mut *self.work;
        work.replacements.clear();
        work.inserts.clear();
        work.labels.clear();
        work.labels.resize(self.tape.resources.len(), Labels::default());
        work.occurrences.clear();
        work.occurrences.resize(self.rules.actions.len(), 0);
        work.memory.patients.begin_record();
    }

    /// Applies a rule to an entry's value, and notes the replacement if there is one.
    fn replace(&mut self, at: usize, rule: RuleId, state: StateId) -> Result<Effect, Refused> {
        let (entry, content) = (self.tape.entries[at], self.automaton.content(state));
        if content.is_screened() && self.automaton.verdict(state) == Verdict::Value {
            return Ok(self.screen(&entry, content));
        }
        if content == Content::Text && self.rules.withholds_comments {
            return Ok(Effect::Removed);
        }

        // A value counts even if a detector removes it, so the noise of the others stays the same.
        let occurrence = self.work.occurrences[rule as usize];
        self.work.occurrences[rule as usize] += 1;
        if content == Content::Result
            && Model::r4().instance_name(self.automaton.ty(state)) == "string"
            && self.answers_with_identifier(&entry)
        {
            return Ok(Effect::Removed);
        }
        let token = &self.text.as_bytes()[entry.value as usize..entry.end as usize];
        let Prepared { by_value, identity, .. } = *self.rules.action(rule);
        // With a patient index, a pseudonym also depends on the resource around it.
        let by_value = by_value && !(identity && self.rules.patients.is_some());
        // The id of a resource does not recur, and would only displace others.
        let by_value = by_value && self.automaton.role(state) != Role::Id;
        let place = if by_value { Workspace::place(state, token) } else { 0 };
        let from = self.work.replacements.len();
        if !(by_value && self.work.recall(place, state, token)) {
            let effect = self.apply(&entry, rule, state, occurrence)?;
            if effect != Effect::Replaced {
                return Ok(effect);
            }
            let Workspace { replacements, memory: ActionMemory { value, .. }, .. } =
                &mut *self.work;
            match token.first() {
                Some(b'"') => write_string(value, replacements),
                _ => replacements.extend_from_slice(value.as_bytes()),
            }
            if by_value {
                self.work.remember(place, state, token, from);
            }
        }
        self.tape.entries[at].fate =
            Fate::Replace(offset(from), offset(self.work.replacements.len()));
        if content == Content::Document && self.rules.action(rule).cleans() {
            self.declare_plain_text(&entry);
        }
        Ok(Effect::Replaced)
    }

    /// Replaces the value of an entry by this JSON.
    pub(super) fn set_replacement(&mut self, at: usize, json: &str) {
        let replacements = &mut self.work.replacements;
        let from = offset(replacements.len());
        replacements.extend_from_slice(json.as_bytes());
        self.tape.entries[at].fate = Fate::Replace(from, offset(replacements.len()));
    }

    /// The entry of the member with this key, in the object with the entry `object`.
    pub(super) fn member_entry(&self, object: u32, key: &str) -> Option<usize> {
        self.members(object as usize).find(|at| self.key(&self.tape.entries[*at]) == key)
    }

    /// The entries directly inside an object or a list.
    pub(super) fn members(&self, container: usize) -> impl Iterator<Item = usize> {
        let entries = &self.tape.entries;
        let next = move |at: &usize| entries.get(*at).map(|entry| entry.after as usize);
        let end = entries[container].after as usize;
        std::iter::successors(Some(container + 1), next).take_while(move |at| *at < end)
    }

    /// Applies a rule to a value. If it is replaced, the new text is in the memory of the actions.
    fn apply(
        &mut self,
        entry: &Entry,
        rule: RuleId,
        state: StateId,
        occurrence: u32,
    ) -> Result<Effect, Refused> {
        let (start, end) = (entry.value as usize, entry.end as usize);
        let token = match self.text.as_bytes()[start] {
            b'"' => Token { start: start + 1, end: end - 1, escaped: entry.escaped },
            _ => Token { start, end, escaped: false },
        };
        let text = token.of(self.text);
        let holder = self.node(entry.parent).at;
        let position = Position { at: start, holder, resource: entry.resource, occurrence };
        let operand = Operand::new(self.automaton, rule, state, position);
        if !self.rules.action(rule).cleans() {
            return self.actions().apply(&operand, &text);
        }

        let at = Place { operand, entry };
        let effect = match self.automaton.content(state) {
            label @ (Content::Display | Content::ConceptText) => {
                self.clean_label(&at, label, &text)?
            }
            // A media type with a tag in it is none.
            Content::MediaType => match self.clean_plain(&at, &text)? {
                Effect::Replaced => Effect::Removed,
                effect => effect,
            },
            _ => self.clean(&at, &text)?,
        };
        Ok(self.actions().if_valid(&operand, effect))
    }

    pub(super) fn actions(&mut self) -> Actions<'_> {
        Actions {
            text: self.text,
            resources: &self.tape.index,
            rules: self.rules,
            record: self.record,
            memory: &mut self.work.memory,
        }
    }

    /// Whether a resource is about a patient, whose id the memory of the actions then has.
    pub(super) fn find_patient(&mut self, resource: u32) -> bool {
        self.work.memory.patients.find_patient(self.text, &self.tape.index, resource)
    }

    /// Removes an entry, and everything that would be empty or invalid without it.
    pub(super) fn remove(&mut self, at: usize) {
        self.label(self.tape.entries[at].resource, Labels::REDACTED);
        let mut at = at;
        loop {
            let entry = self.tape.entries[at];
            self.tape.entries[at].fate = Fate::Cut;
            if entry.fate == Fate::Cut || entry.parent == NONE {
                return;
            }
            let (inert, parent) = (entry.inert, entry.parent as usize);
            let required = entry.required && !self.can_mask(&entry);
            let What::Container { left, content, resource } = &mut self.tape.entries[parent].what
            else {
                return;
            };
            *left = left.saturating_sub(1);
            *content = content.saturating_sub(u32::from(!inert));
            let goes = *left == 0 || required || (!inert && *content == 0);
            if !goes || *resource {
                return;
            }
            at = parent;
        }
    }

    /// Notes the change of a resource, for it and for all resources around it.
    fn label(&mut self, resource: u32, labels: Labels) {
        let mut at = resource;
        while at != NONE {
            self.work.labels[at as usize] = self.work.labels[at as usize].and(labels);
            at = self.tape.index.get(at).parent;
        }
    }

    /// Keeps lists of primitives and of their siblings aligned.
    fn align_pairs(&mut self) {
        for pair in std::mem::take(&mut self.tape.pairs) {
            let sides = [pair.0, pair.1].map(|list| self.items(list));
            let length =
                sides.iter().flatten().flatten().map(|(ordinal, _)| ordinal + 1).max().unwrap_or(0);
            for ordinal in 0..length {
                let absent = sides.each_ref().map(|side| match side {
                    // There is no list on this side.
                    None => Some(None),
                    Some(absent) => absent
                        .iter()
                        .find(|(other, _)| *other == ordinal)
                        .map(|(_, entry)| Some(*entry)),
                });
                let fate = if absent.iter().all(Option::is_some) { Fate::Cut } else { Fate::Null };
                for entry in absent.into_iter().flatten().flatten() {
                    self.tape.entries[entry as usize].fate = fate;
                }
            }
        }
    }

    /// The items of a list that are `null` or removed, by position. `None` if there is no list or
    /// it is removed.
    fn items(&self, list: u32) -> Option<Vec<(u32, u32)>> {
        match list {
            NONE => return Some(Vec::new()),
            ABSENT => return None,
            _ => {}
        }
        let entry = &self.tape.entries[list as usize];
        if entry.fate == Fate::Cut {
            return None;
        }
        let inside = list + 1..entry.after;
        let absent = inside.filter(|at| {
            let item = &self.tape.entries[*at as usize];
            item.parent == list && (item.fate == Fate::Cut || item.what == What::Null)
        });
        Some(absent.map(|at| (self.tape.entries[at as usize].ordinal, at)).collect())
    }

    /// Marks removed members that have no remaining member before them. They are removed with the
    /// comma after them.
    fn find_leading(&mut self) {
        // `left` is no longer needed, so it now counts the removed members.
        for at in 0..self.tape.entries.len() {
            if let What::Container { left, .. } = &mut self.tape.entries[at].what {
                *left = 0;
            }
            let Entry { fate: Fate::Cut, parent, ordinal, .. } = self.tape.entries[at] else {
                continue;
            };
            if parent == NONE {
                continue;
            }
            let What::Container { left, .. } = &mut self.tape.entries[parent as usize].what else {
                continue;
            };
            let leading = *left == ordinal;
            *left += 1;
            if leading {
                self.tape.entries[at].fate = Fate::CutLeading;
            }
        }
    }

    /// Adds labels to `meta.security` of every resource that was changed.
    fn insert_labels(&mut self) {
        let stays = |tape: &Tape, area: &Area| {
            area.entry == NONE
                || !matches!(tape.entries[area.entry as usize].fate, Fate::Cut | Fate::CutLeading)
        };
        for (at, resource) in self.tape.resources.iter().enumerate() {
            let labels = self.work.labels[at];
            if labels.is_empty() {
                continue;
            }
            let meta = resource.meta.filter(|area| stays(self.tape, area));
            let security =
                resource.security.filter(|area| meta.is_some() && stays(self.tape, area));
            let labels = security.map_or(labels, |area| labels.missing_in(&self.written(area)));
            if labels.is_empty() {
                continue;
            }
            let (position, before, after, area) = match (meta, security) {
                (_, Some(area)) => (area.open, "", "", Some(area)),
                (Some(area), None) => (area.open, "\"security\":[", "]", Some(area)),
                (None, _) => (resource.type_end, ",\"meta\":{\"security\":[", "]}", None),
            };
            let replacements = &mut self.work.replacements;
            let from = offset(replacements.len());
            replacements.extend_from_slice(before.as_bytes());
            labels.write(replacements);
            replacements.extend_from_slice(after.as_bytes());
            if area.is_some_and(|area| !area.empty) {
                replacements.push(b',');
            }
            self.work.inserts.push((position, from, offset(replacements.len())));
        }
        self.work.inserts.sort_unstable();
    }

    fn opening(&self) -> usize {
        let Some((position, from, to)) = self.work.inserts.first() else { return 0 };
        let mut before = self.tape.entries.iter().take_while(|entry| entry.start < *position);
        match before.all(|entry| entry.fate == Fate::Stay) {
            true => (position + to - from) as usize,
            false => 0,
        }
    }

    /// The list as it will be written.
    fn written(&self, area: Area) -> Vec<u8> {
        let (from, to) = (area.open as usize - 1, area.end as usize);
        let (first, last) = match area.entry {
            NONE => (0, 0),
            entry => (entry as usize + 1, self.tape.entries[entry as usize].after as usize),
        };
        let mut out = Vec::new();
        let range = Range { from, to, first, last };
        emit(
            self.text.as_bytes(),
            &self.tape.entries,
            range,
            &[],
            &self.work.replacements,
            &mut out,
        );
        out
    }
}

/// A text that is cleaned, with its entry.
pub(super) struct Place<'a> {
    pub(super) operand: Operand,
    pub(super) entry: &'a Entry,
}

/// A part of the record: bytes, and the entries in them.
#[derive(Clone, Copy)]
struct Range {
    from: usize,
    to: usize,
    first: usize,
    last: usize,
}

/// Copies a range of the record, with the fates of its entries and the insertions applied.
fn emit(
    bytes: &[u8],
    entries: &[Entry],
    range: Range,
    inserts: &[(u32, u32, u32)],
    replacements: &[u8],
    out: &mut Vec<u8>,
) {
    let mut inserts = inserts.iter();
    let mut cursor = range.from;
    let mut copy = |to: usize, from_next: usize, out: &mut Vec<u8>| {
        while let Some((position, from, end)) = inserts.as_slice().first().copied() {
            let position = position as usize;
            if position > to {
                break;
            }
            // The resource to be labelled was removed as a whole.
            if position < cursor {
                inserts.next();
                continue;
            }
            out.extend_from_slice(&bytes[cursor..position]);
            out.extend_from_slice(&replacements[from as usize..end as usize]);
            cursor = position;
            inserts.next();
        }
        out.extend_from_slice(&bytes[cursor..to]);
        cursor = from_next;
    };
    let mut at = range.first;
    while at < range.last {
        let entry = &entries[at];
        let after = entry.after as usize;
        at = match entry.fate {
            Fate::Stay => at + 1,
            Fate::Cut => {
                // The comma before it is removed as well.
                copy(back_over_comma(bytes, entry.start as usize), entry.end as usize, out);
                after
            }
            Fate::CutLeading => {
                copy(entry.start as usize, forward_over_comma(bytes, entry.end as usize), out);
                after
            }
            Fate::Null => {
                copy(entry.value as usize, entry.end as usize, out);
                out.extend_from_slice(b"null");
                after
            }
            Fate::Replace(from, to) => {
                copy(entry.value as usize, entry.end as usize, out);
                out.extend_from_slice(&replacements[from as usize..to as usize]);
                after
            }
        };
    }
    copy(range.to, range.to, out);
}

/// The end of the member before the one that starts at `at`.
fn back_over_comma(bytes: &[u8], at: usize) -> usize {
    let is_between = |b: &&u8| matches!(**b, b' ' | b'\n' | b'\r' | b'\t' | b',');
    at - bytes[..at].iter().rev().take_while(is_between).count()
}

/// The start of the member after the one that ends at `at`.
fn forward_over_comma(bytes: &[u8], at: usize) -> usize {
    let at = scan::space(bytes, at);
    match bytes.get(at) {
        Some(b',') => scan::space(bytes, at + 1),
        _ => at,
    }
}

/// Writes a JSON string.
fn write_string(text: &str, out: &mut Vec<u8>) {
    if scan::plain(text.as_bytes(), 0) < text.len() {
        // Writing a string to a vector cannot fail.
        out.extend_from_slice(serde_json::Value::from(text).to_string().as_bytes());
        return;
    }
    out.push(b'"');
    out.extend_from_slice(text.as_bytes());
    out.push(b'"');
}

fn offset(value: usize) -> u32 {
    u32::try_from(value).expect("replacements of one record stay far below 4 GiB")
}
