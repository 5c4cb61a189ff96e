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
use std::sync::Arc;

use foldhash::quality::FixedState;
use medveil_deid_core::action::{Cell, Effect, Reads, Refusal, Secret, Transform};
use medveil_deid_core::identity::PatientIndex;
use medveil_deid_core::plan::Invalid;
use medveil_deid_core::study::Record;

use crate::automaton::{Automaton, Form, Role, RuleId, StateId};
use crate::conditional::ConditionalReferences;
use crate::content::{Content, Review};
use crate::model::Model;
use crate::named::named;
use crate::pattern::Pattern;
use crate::people::People;
use crate::reference::Search;
use crate::scan::Token;
use crate::security::Labels;
use crate::walk::{ABSENT, Area, Entry, Fate, NONE, Tape, What};
use crate::{primitive, scan};

/// A rule's action, bound to its study.
pub struct Prepared {
    /// The transformation of one value; `None` for a rule that keeps or removes every value.
    pub transform: Option<ByKind>,
    /// Whether the outcome depends on the value alone, so that equal values stay equal everywhere.
    pub by_value: bool,
    /// The label that resources get.
    pub labels: Labels,
    /// Whether the action replaces identities. It then replaces only the id in a reference.
    pub identity: bool,
    /// Whether the key holder can restore the replaced values.
    pub restorable: bool,
    /// Whether the action moves dates by a shift that the plan relies on, which requires a day.
    pub shifts: bool,
    /// The privacy loss that its noise causes for one value: in millionths of epsilon, and delta in
    /// units of `10^-12`.
    pub cost: (u64, u64),
}

/// An action bound to the kinds of values that its elements can have.
pub struct ByKind {
    /// For values of no particular kind.
    pub plain: Box<dyn Transform>,
    /// For values of each of [`Form::KINDS`].
    pub kinds: [Box<dyn Transform>; Form::KINDS.len()],
}

impl ByKind {
    /// Whether the outcome depends on the value alone.
    pub fn is_by_value(&self) -> bool {
        [&self.plain]
            .into_iter()
            .chain(&self.kinds)
            .all(|transform| transform.reads() == Reads::Value)
    }

    fn of(&self, form: Form) -> &dyn Transform {
        let at = form.kind().and_then(|kind| Form::KINDS.iter().position(|k| *k == kind));
        at.map_or(&*self.plain, |at| &*self.kinds[at])
    }
}

/// A value that its action refuses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Refused {
    /// The offset of the value.
    pub offset: usize,
    /// The reason.
    pub refusal: Refusal,
}

/// Memory for the second step, apart from the tape. It is kept between records to save allocations.
pub struct Workspace {
    pub(super) replacements: Vec<u8>,
    labels: Vec<Labels>,
    /// The id of the patient of the resource that was looked up last.
    pub(super) subject: String,
    /// That id as the record has it, before the patient index is asked.
    pub(super) raw_subject: String,
    pub(super) has_subject: bool,
    pub(super) subject_of: Option<u32>,
    /// The patients behind the references of the record; made at the first reference that needs it.
    pub(super) people: Option<People>,
    /// The targets of searches in all files of the run.
    pub(super) references: Arc<ConditionalReferences>,
    pub(super) patients: Option<Arc<PatientIndex>>,
    /// The canonical id that the next action reads in place of its value.
    pub(super) patient: Option<String>,
    occurrences: Vec<u32>,
    /// The rule that has last replaced an id.
    pub(super) id_rule: Option<RuleId>,
    /// The replacement of the current value.
    pub(super) value: String,
    /// Recent replacements. The same patient, encounter and day recur in line after line.
    replaced: Vec<Replaced>,
    inserts: Vec<(u32, u32, u32)>,
    pub(super) review: Review,
    /// The number of bytes of the last written record up to the end of the first labels, if nothing
    /// else changes before them.
    pub opening: usize,
    /// Values that were removed because their action could not read them.
    pub invalid: u64,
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
    pub(super) fn new(
        references: Arc<ConditionalReferences>,
        patients: Option<Arc<PatientIndex>>,
        review: Review,
    ) -> Workspace {
        Workspace {
            replacements: Vec::new(),
            labels: Vec::new(),
            subject: String::new(),
            raw_subject: String::new(),
            has_subject: false,
            subject_of: None,
            people: None,
            references,
            patients,
            patient: None,
            occurrences: Vec::new(),
            id_rule: None,
            value: String::new(),
            replaced: Vec::new(),
            inserts: Vec::new(),
            review,
            opening: 0,
            invalid: 0,
        }
    }

    /// The number of values of the current record that each rule was applied to, without remembered
    /// ones.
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
    pub rules: &'a [Prepared],
    /// The sorted offsets of the resources that `drop-row` rules leave out.
    pub unselected: &'a [u32],
    /// The identity of the record, for random choices.
    pub record: &'a Record<'a>,
    /// The treatment of values that their action refuses.
    pub invalid: Invalid,
    /// Memory that is used again for each record.
    pub work: &'a mut Workspace,
}

impl Splicer<'_> {
    /// Writes the output; `false` if the whole record is dropped.
    pub fn run(mut self, out: &mut Vec<u8>) -> Result<bool, Refused> {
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
                    Effect::Replaced => {
                        self.label(entry.resource, self.rules[rule as usize].labels)
                    }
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
        work.occurrences.resize(self.rules.len(), 0);
        work.subject_of = None;
        work.people = None;
    }

    /// Applies a rule to an entry's value, and notes the replacement if there is one.
    fn replace(&mut self, at: usize, rule: RuleId, state: StateId) -> Result<Effect, Refused> {
        let (entry, content) = (self.tape.entries[at], self.automaton.content(state));
        if content.is_screened() && self.rules[rule as usize].transform.is_none() {
            return Ok(self.screen(&entry, content));
        }
        if content == Content::Text && self.work.review.withholds_comments {
            return Ok(Effect::Removed);
        }
        if content == Content::Result
            && Model::r4().instance_name(self.automaton.ty(state)) == "string"
            && self.answers_with_identifier(&entry)
        {
            return Ok(Effect::Removed);
        }
        let token = &self.text.as_bytes()[entry.value as usize..entry.end as usize];
        let Prepared { by_value, identity, .. } = self.rules[rule as usize];
        // With a patient index, a pseudonym also depends on the resource around it.
        let by_value = by_value && !(identity && self.work.patients.is_some());
        // The id of a resource does not recur, and would only displace others.
        let by_value = by_value && self.automaton.role(state) != Role::Id;
        let place = if by_value { Workspace::place(state, token) } else { 0 };
        let from = self.work.replacements.len();
        if !(by_value && self.work.recall(place, state, token)) {
            let effect = self.apply(&entry, rule, state)?;
            if effect != Effect::Replaced {
                return Ok(effect);
            }
            let Workspace { replacements, value, .. } = &mut *self.work;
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
        if content == Content::Document && self.asks_who(rule) {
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

    /// Applies a rule to a value. If it is replaced, the new text is `work.value`.
    fn apply(&mut self, entry: &Entry, rule: RuleId, state: StateId) -> Result<Effect, Refused> {
        let prepared = &self.rules[rule as usize];
        let (start, end) = (entry.value as usize, entry.end as usize);
        let quoted = self.text.as_bytes()[start] == b'"';
        let token = match quoted {
            true => Token { start: start + 1, end: end - 1, escaped: entry.escaped },
            false => Token { start, end, escaped: false },
        };
        let text = token.of(self.text);
        if prepared.shifts && primitive::is_partial_date(&text) {
            // A year or month has no day that could be moved. If it stayed, it would hint at the
            // true date.
            return Ok(Effect::Removed);
        }
        let ty = Model::r4().instance_name(self.automaton.ty(state));
        let form = self.automaton.form(state);
        let at = Place { rule, form, entry };
        let effect = match (prepared.identity, form) {
            (true, Form::Reference | Form::FullUrl) => self.rename_reference(&at, &text)?,
            (true, Form::Search) => match Search::parse(&text) {
                Some(search) => self.rename_search(&at, search)?,
                None => Effect::Removed,
            },
            (true, _) if ty == "id" => {
                self.work.id_rule = Some(rule);
                self.rename_value(&at, &text, Pattern::Id)?
            }
            (true, _) => self.rename_value(&at, &text, Pattern::Any)?,
            (false, _) if self.asks_who(rule) => match self.automaton.content(state) {
                label @ (Content::Display | Content::ConceptText) => {
                    self.clean_label(&at, label, &text)?
                }
                _ => self.clean(&at, ty, &text)?,
            },
            (false, _) => self.transform(&at, &text)?,
        };
        if effect != Effect::Replaced {
            return Ok(effect);
        }
        let value = &self.work.value;
        let is_object = self.text.as_bytes()[start] == b'{';
        let is_token = is_object
            || quoted
            || scan::scalar(value.as_bytes(), 0) == Ok(value.len())
                && !value.starts_with(['"', 'n']);
        Ok(if is_token && primitive::fits(ty, value) { Effect::Replaced } else { Effect::Removed })
    }

    /// Whether a rule looks for whom the record names.
    fn asks_who(&self, rule: RuleId) -> bool {
        self.rules[rule as usize].transform.as_ref().is_some_and(|by_kind| by_kind.plain.asks_who())
    }

    /// Applies an action to a text. If it is replaced, the new text is `work.value`.
    pub(super) fn transform(&mut self, at: &Place<'_>, text: &str) -> Result<Effect, Refused> {
        let prepared = &self.rules[at.rule as usize];
        let Some(by_kind) = &prepared.transform else { return Ok(Effect::Removed) };
        let occurrence = self.work.occurrences[at.rule as usize];
        self.work.occurrences[at.rule as usize] += 1;
        if !prepared.by_value {
            self.find_subject(at.entry.resource);
        }
        if by_kind.plain.asks_who() {
            self.record.tell(|| named(self.text));
        }
        let work = &mut *self.work;
        let subject = (!prepared.by_value && work.has_subject).then_some(Secret(&work.subject));
        let cell = Cell { value: Secret(text), subject, record: self.record, occurrence };
        work.value.clear();
        let action = by_kind.of(at.form);
        let outcome = match work.patients.as_ref().zip(work.patient.take()) {
            Some((index, patient)) => index.pseudonymize(action, &patient, &cell, &mut work.value),
            None => action.for_others().unwrap_or(action).apply(&cell, &mut work.value),
        };
        outcome.or_else(|refusal| self.refuse(at, refusal))
    }

    pub(super) fn refuse(&mut self, at: &Place<'_>, refusal: Refusal) -> Result<Effect, Refused> {
        match self.invalid {
            Invalid::Redact if !refusal.is_unknown_patient() => {
                self.work.invalid += 1;
                Ok(Effect::Removed)
            }
            _ => Err(Refused { offset: at.entry.value as usize, refusal }),
        }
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
            at = self.tape.resources[at as usize].parent;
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

/// A value that a rule is applied to.
pub(super) struct Place<'a> {
    pub(super) rule: RuleId,
    pub(super) form: Form,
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
