//! Lists the values of a field on both sides, those of the source with their duties.

use std::ops::Range;

use medveil_decisions::fields::{Duty, Field, Fields, Role};
use memchr::memmem;

use super::labels;
use super::origins::Origin;
use super::places::FOREIGN_ESCAPE;
use super::segments::{Lister, PairedField};
use super::values::{Value, Values, is_written_plainly};
use crate::escape;
use crate::people::pieces;
use crate::required::NULL;
use crate::rules::{Decision, Fate, FieldRule, NO_RULE, PartRule, Parts, SHORTEST};

/// How the rules treat a field.
#[derive(Default)]
pub(super) struct Course {
    /// The index of its rule.
    pub rule: u16,
    /// The other rules that its content may have chosen.
    pub alternatives: Vec<u16>,
    /// Whether no action or filter reads it.
    pub is_unread: bool,
    /// Whether that may be so.
    pub may_be_unread: bool,
    /// Whether it must be removed, whatever its rule says.
    pub is_removed: bool,
    /// Whether the values of the message's structure are listed, since they differ.
    pub lists_structure: bool,
}

/// A component or a repetition. If its value is removed, so are the descriptions of that value.
struct Group {
    /// The index of its first field.
    first: usize,
    has_removed: bool,
    has_content: bool,
}

impl Course {
    #[inline]
    pub fn new(rule: u16) -> Course {
        Course { rule, ..Course::default() }
    }

    pub fn removed(rule: u16) -> Course {
        Course { is_unread: true, is_removed: true, ..Course::new(rule) }
    }
}

impl Lister<'_> {
    /// `is_same` says that the released field equals its source.
    #[inline]
    pub fn list(&mut self, field: &PairedField<'_>, course: &Course, is_same: bool) {
        let first = self.fields.source.len();
        let separator = self.separators.repetition;
        let mut is_repeated = false;
        let all = pieces(self.source.message, field.source.clone(), separator);
        for (number, repetition) in all.enumerate() {
            is_repeated = number > 0;
            let group = is_repeated.then(|| self.repetition_group(field));
            let group = group.map(|group| self.fields.source.open(group));
            self.source_repetition(field, course, number, repetition);
            if let Some(group) = group {
                self.fields.source.close(group);
            }
        }

        // Most fields are unchanged, and need not be split again.
        if is_same && !is_repeated {
            let (source, released) = (&self.fields.source, &mut self.fields.released);
            for at in first..source.len() {
                released.push(*source.field(at), source.value(at));
            }
        } else if !field.released.is_empty() {
            let all = pieces(self.released.message, field.released.clone(), separator);
            for (number, repetition) in all.enumerate() {
                let group = (number > 0).then(|| self.repetition_group(field));
                let group = group.map(|group| self.fields.released.open(group));
                self.released_repetition(field, course, number, repetition);
                if let Some(group) = group {
                    self.fields.released.close(group);
                }
            }
        }
    }

    fn repetition_group(&mut self, field: &PairedField<'_>) -> Field {
        let place = self.places.repetition(field.place);
        Field { place, duty: Duty::Sequence, patient: self.known_patient, ..Field::default() }
    }

    #[inline]
    fn source_repetition(
        &mut self,
        field: &PairedField<'_>,
        course: &Course,
        number: usize,
        repetition: Range<usize>,
    ) {
        let (side, separators) = (self.source, self.separators);
        let rule = self.rules.field(course.rule);
        let parts = rule.parts_of(side.message, repetition.clone(), separators.component);
        let mut whole = Group::new(&self.fields.source);
        let (mut inner, mut component) = (Group::new(&self.fields.source), 0);
        for value in Values::new(side.message, repetition, separators) {
            let Some(part) = part_rule(rule, parts, &value) else { continue };
            if part.is_structure && !course.lists_structure {
                // It is no field, but a filter may read it, and the values beside it stay.
                self.duty(field, course, part, &value);
                (whole.has_content, inner.has_content) = (true, true);
                continue;
            }
            if value.component != component {
                inner.close(&mut self.fields.source);
                (inner, component) = (Group::new(&self.fields.source), value.component);
            }

            let mut listed = self.describe(field, rule, part, number, &value);
            (listed.duty, listed.note) = self.duty(field, course, part, &value);
            inner.add(listed.duty, part.minor);
            whole.add(listed.duty, part.beside);

            // Local recoding removes after the rules, and so takes no description with it.
            let is_surplus = self.is_recoded && labels::is_surplus(field, number, &value);
            if course.is_removed || is_surplus {
                listed.duty = Duty::Remove;
            }
            self.is_recoded |= listed.role == Role::Trait
                && listed.duty == Duty::Keep
                && value.range.len() < SHORTEST;
            self.fields.source.push(listed, &side.text(&value, &separators));
        }
        inner.close(&mut self.fields.source);
        whole.close(&mut self.fields.source);
    }

    fn released_repetition(
        &mut self,
        field: &PairedField<'_>,
        course: &Course,
        number: usize,
        repetition: Range<usize>,
    ) {
        let (side, separators) = (self.released, self.separators);
        let rule = self.rules.field(course.rule);
        let parts = rule.parts_of(side.message, repetition.clone(), separators.component);
        for value in Values::new(side.message, repetition, separators) {
            let Some(part) = part_rule(rule, parts, &value) else { continue };
            if part.is_structure && !course.lists_structure {
                continue;
            }
            let mut listed = self.describe(field, rule, part, number, &value);
            let text = side.text(&value, &separators);
            if value.has_escape && !self.has_known_escapes(field, &value, &text) {
                listed.place = FOREIGN_ESCAPE;
            }
            self.is_recoded |= listed.role == Role::Trait;
            self.fields.released.push(listed, &text);
        }
    }

    /// All that both sides say about a value.
    #[inline]
    fn describe(
        &mut self,
        field: &PairedField<'_>,
        rule: &FieldRule,
        part: &PartRule,
        repetition: usize,
        value: &Value,
    ) -> Field {
        let kind = if value.is_alone { part.kind_alone } else { part.kind };
        let role = match self.rules.recodes {
            true => labels::role(field, rule, kind, repetition, value),
            false => Role::None,
        };
        Field {
            place: self.places.value(field.place, value.component, value.subcomponent),
            duty: Duty::Keep,
            role,
            kind,
            rule: Some(decision(part, value).rule).filter(|rule| *rule != NO_RULE),
            patient: self.known_patient,
            note: 0,
        }
    }

    /// The duty of a source value, and the note by which its [`Origin`] is found.
    #[inline]
    fn duty(
        &mut self,
        field: &PairedField<'_>,
        course: &Course,
        part: &PartRule,
        value: &Value,
    ) -> (Duty, u32) {
        let duty = match decision(part, value).fate {
            Fate::Keep => Duty::Keep,
            Fate::Remove => Duty::Remove,
            Fate::Apply(_) => Duty::Derive,
        };
        let is_plain = duty != Duty::Derive && part.filters.is_none();
        if is_plain && course.alternatives.is_empty() || course.is_unread {
            return (duty, 0);
        }

        // Two quotes state that a value was deleted, and no action reads them.
        let (raw, letters) = (self.source.bytes(&value.range), self.source.message.letters);
        if raw == NULL.as_bytes() {
            return (if duty == Duty::Derive { Duty::Keep } else { duty }, 0);
        }
        let others = course.alternatives.iter().filter_map(|other| {
            let other = self.rules.field(*other);
            part_rule(other, &other.parts, value)
        });
        let origin = Origin {
            value: value.range.clone(),
            released: field.released.clone(),
            separators: self.separators,
            patient: self.patient,
            may_be_unread: course.may_be_unread,
            ways: 0..0,
        };
        let ways = [part].into_iter().chain(others).map(|part| (part, decision(part, value).fate));
        let note = self.origins.add(origin, ways, self.source.message, self.rules);

        let cleaner = self.origins.cleaner(&Field { note, ..Field::default() }, self.rules);
        if duty != Duty::Derive || cleaner.is_none() {
            return (duty, note);
        }
        // Mere formatting has no text to clean, and invalid bytes cannot be cleaned.
        let has_no_text = value.has_escape
            && escape::read_lines(raw, &self.separators, letters)
                .is_none_or(|text| text.is_empty());
        (if has_no_text { Duty::Derive } else { Duty::Clean }, note)
    }

    /// Whether the escapes of a released value are needed for its text, or come from the source.
    #[cold]
    fn has_known_escapes(&self, field: &PairedField<'_>, value: &Value, text: &str) -> bool {
        let (raw, source) = (self.released.bytes(&value.range), self.source.message);
        memmem::find(self.source.bytes(&field.source), raw).is_some()
            || is_written_plainly(raw, text, &self.separators, source.letters)
            // After an omitted entry, the source of a segment is a later one.
            || labels::is_listed(field.segment) && memmem::find(source.bytes, raw).is_some()
    }
}

impl Group {
    #[inline]
    fn new(fields: &Fields) -> Group {
        Group { first: fields.len(), has_removed: false, has_content: false }
    }

    #[inline]
    fn add(&mut self, duty: Duty, describes: bool) {
        self.has_removed |= duty == Duty::Remove;
        self.has_content |= duty != Duty::Remove && !describes;
    }

    #[inline]
    fn close(&self, fields: &mut Fields) {
        if self.has_removed && !self.has_content {
            for at in self.first..fields.len() {
                fields.field_mut(at).duty = Duty::Remove;
            }
        }
    }
}

#[inline]
fn part_rule<'r>(rule: &'r FieldRule, parts: &'r Parts, value: &Value) -> Option<&'r PartRule> {
    let known = parts.get(value.component).and_then(|parts| parts.get(value.subcomponent));
    known.or(rule.beyond.as_ref())
}

#[inline]
fn decision(part: &PartRule, value: &Value) -> Decision {
    if value.is_alone { part.alone } else { part.decision }
}
