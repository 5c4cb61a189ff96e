//! Walks the fields, repetitions and components of a segment, and finds the rule of each.

use std::ops::Range;

use super::{Left, Stop, Walk};
use crate::flat::Segment;
use crate::message::{FRAME, FRAME_END, Line, find, is_header, is_one_short_value};
use crate::model::{Name, has_published_date};
use crate::place::Place;
use crate::rules::{Decision, Fate, FieldRule, PartRule, Parts, SHORTEST};
use crate::separators::Separators;
use crate::{attributes, recode, required};

/// The last field that is counted by its own number, so that the counts stay small.
const LAST_FIELD: usize = 99;

/// The segment whose fields are being cleaned.
pub(super) struct OpenSegment<'a> {
    name: &'a Name,
    pub line: &'a Line,
    has_row: bool,
    /// OBX-2 and OBX-3, once they have been passed.
    pub value_type: Range<usize>,
    pub code: Range<usize>,
}

impl Walk<'_, '_> {
    /// Copies the message up to an offset.
    pub(super) fn copy(&mut self, to: usize) {
        self.out.extend_from_slice(&self.message.bytes[self.copied..to]);
        self.copied = to;
    }

    /// Leaves out a part of the message.
    #[inline]
    pub(super) fn remove(&mut self, part: Range<usize>) {
        self.copy(part.start);
        self.copied = part.end;
    }

    /// Leaves out a line with its line end.
    pub(super) fn skip(&mut self, line: &Line, next: usize) {
        self.copy(line.start);
        let end = &self.message.bytes[line.end..next];
        // The end of a frame stays.
        let frame = memchr::memchr2(FRAME_END, FRAME, end);
        self.copied = line.end + frame.unwrap_or(end.len());
    }

    /// Cleans a segment that follows so many PID segments.
    pub(super) fn segment(
        &mut self,
        name: &Name,
        line: &Line,
        patients: usize,
    ) -> Result<(), (usize, Stop)> {
        let rules = self.executor.rules.segment(name);
        let row = self.executor.sink.as_ref().and_then(|_| Segment::new(name, patients));
        let mut segment =
            OpenSegment { name, line, has_row: row.is_some(), value_type: 0..0, code: 0..0 };
        self.scratch.flat.segments.extend(row);
        let special = if self.executor.recoder.is_some() { u64::MAX } else { rules.special };
        let (shape, separator) = (&*self.message.shape, self.separators.field);

        // MSH-1 is the separator itself, and MSH-2 contains the others.
        let (mut at, mut number) = (line.start + 4, if is_header(name) { 2 } else { 1 });
        while at < line.end {
            if shape[at] != separator {
                let end = find(shape, at..line.end, separator);
                let rule = rules.field(number);
                let first = self.output_offset(at);
                let done = match special >> number.min(63) & 1 {
                    0 => self.cached_field(rule, at..end),
                    _ => self.special_field(&mut segment, number, rule, at..end),
                };
                done.map_err(|stop| (number, stop))?;
                if number == 2 {
                    segment.value_type = at..end;
                }
                if self.output_offset(end) == first {
                    self.fill_if_required(name, number);
                }
                if self.misplaced > 0 {
                    self.count_misplaced(name, number);
                }
                at = end;
            }
            at += 1;
            number += 1;
        }
        if let Some(row) = self.row(&segment)
            && matches!(&shape[segment.value_type], b"TX" | b"FT")
        {
            row.set_text();
        }
        Ok(())
    }

    /// Cleans a [special](crate::rules::SegmentRule::special) field, or one that recoding removes.
    fn special_field(
        &mut self,
        segment: &mut OpenSegment<'_>,
        number: usize,
        rule: u16,
        field: Range<usize>,
    ) -> Result<(), Stop> {
        let (name, rules) = (segment.name, &self.executor.rules);
        let first = self.output_offset(field.start);
        let is_result = (name, number) == (b"OBX", 5);
        let mut kind = None;
        if is_result {
            kind = self.result(segment, rule, field.clone())?;
        } else if has_published_date(name, number) {
            self.published_date(rules.field(rule), field.clone())?;
        } else {
            self.cached_field(rule, field.clone())?;
        }

        if self.executor.recoder.is_some()
            && (attributes::repeats_attribute(name, number, kind)
                || is_result && recode::answers_demographic(self.message, segment.line))
        {
            self.copy(field.end);
            self.out.truncate(first);
        }

        let cleaned = first..self.output_offset(field.end);
        if number == 3 {
            segment.code = field.clone();
        }
        if let Some(row) = self.row(segment) {
            row.add_field(number, [field, cleaned]);
        }
        Ok(())
    }

    #[inline]
    fn row(&mut self, segment: &OpenSegment<'_>) -> Option<&mut Segment> {
        self.scratch.flat.segments.last_mut().filter(|_| segment.has_row)
    }

    /// Where an offset of the message is in the output, once everything before it has been copied.
    #[inline]
    pub(super) fn output_offset(&self, at: usize) -> usize {
        self.out.len() + (at - self.copied)
    }

    #[cold]
    fn count_misplaced(&mut self, name: &Name, number: usize) {
        let field = if number <= LAST_FIELD { number } else { 0 };
        let place = Place { segment: *name, field, component: 0, subcomponent: 0 };
        *self.scratch.notices.misplaced.entry(place).or_default() +=
            std::mem::take(&mut self.misplaced);
    }

    fn fill_if_required(&mut self, name: &Name, number: usize) {
        // The labels of visits would take the constant for a code, so they write it themselves.
        let is_labelled = self.executor.labeller.is_some()
            && Segment::main_field(name).is_some_and(|(main, _)| main == number);
        if let Some(constant) = required::placeholder(name, number).filter(|_| !is_labelled) {
            self.out.extend_from_slice(constant.as_bytes());
        }
    }

    #[inline]
    pub(super) fn field(&mut self, rule: &FieldRule, field: Range<usize>) -> Result<(), Stop> {
        match self.decision_on_whole(rule, &field) {
            Some(decision) => self.whole_field(decision, field),
            None => self.repetitions(rule, field)?,
        }
        Ok(())
    }

    /// The treatment of a field that is not empty, unless its parts must be looked at.
    #[inline]
    pub(super) fn decision_on_whole(
        &self,
        rule: &FieldRule,
        field: &Range<usize>,
    ) -> Option<Decision> {
        // Shorter values contain no identifier.
        if field.len() >= SHORTEST {
            return rule.whole.filter(|_| !rule.watched);
        }
        rule.whole.or_else(|| {
            rule.kept_alone
                .filter(|_| is_one_short_value(&self.message.shape, field, self.separators))
        })
    }

    #[inline]
    pub(super) fn whole_field(&mut self, decision: Decision, field: Range<usize>) {
        if decision.fate != Fate::Keep {
            self.remove(field);
        }
    }

    pub(super) fn repetitions(
        &mut self,
        rule: &FieldRule,
        field: Range<usize>,
    ) -> Result<(), Stop> {
        let Some(beyond) = &rule.beyond else { return Ok(()) };
        let first = self.output_offset(field.start);
        let separator = self.separators.repetition;
        let (mut at, mut removed) = (field.start, false);
        loop {
            let end = find(&self.message.shape, at..field.end, separator);
            let parts = rule.parts_of(self.message, at..end, self.separators.component);
            removed |= self.repetition(parts, beyond, at..end)?;
            if end == field.end {
                break;
            }
            at = end + 1;
        }
        if removed {
            self.copy(field.end);
            self.trim(first, separator);
        }
        Ok(())
    }

    /// Cleans a date that others can know. Shifted, it would reveal the patient's shift.
    pub(super) fn published_date(
        &mut self,
        rule: &FieldRule,
        field: Range<usize>,
    ) -> Result<(), Stop> {
        if !self.executor.rules.shifts(rule) {
            return self.field(rule, field);
        }
        self.remove(field);
        Ok(())
    }

    /// Cleans one repetition of a field, and returns whether something was removed.
    fn repetition(
        &mut self,
        parts: &Parts,
        beyond: &PartRule,
        all: Range<usize>,
    ) -> Result<bool, Stop> {
        let Separators { component, subcomponent, .. } = self.separators;
        let mut whole = Group::new(self, all.start);
        let mut inner = Group::new(self, all.start);
        let (mut at, mut number, mut sub) = (all.start, 0, 0);
        let (mut is_empty, mut before_is_empty, mut hides) = (true, true, false);
        loop {
            let rest = &self.message.shape[at..all.end];
            let found = rest.iter().position(|byte| *byte == component || *byte == subcomponent);
            let end = found.map_or(all.end, |found| at + found);
            if at < end {
                is_empty = false;
                let part = parts
                    .get(number)
                    .and_then(|subs: &Vec<PartRule>| subs.get(sub))
                    .unwrap_or(beyond);
                let decision = if before_is_empty { part.alone } else { part.decision };
                let left = self.value(decision, part, at..end)?;
                hides |= left == Left::Identifier;
                inner.add(left, part.minor);
                whole.add(left, part.beside);
            }
            let next = found.map(|found| rest[found]);
            if next != Some(subcomponent) {
                inner.close(self, end, subcomponent);
            }
            at = end + 1;
            match next {
                None => break,
                Some(next) if next == component => {
                    (number, sub) = (number + 1, 0);
                    before_is_empty = std::mem::replace(&mut is_empty, true);
                    inner = Group::new(self, at);
                }
                Some(_) => sub += 1,
            }
        }
        // The parts beside a misplaced identifier may contain the name of its owner, so they are
        // removed too.
        whole.content &= !hides;
        whole.close(self, all.end, component);
        Ok(whole.removed)
    }

    /// Removes separators from the end of the output, back to an offset.
    fn trim(&mut self, first: usize, separator: u8) {
        while self.out.len() > first && self.out.last() == Some(&separator) {
            self.out.pop();
        }
    }
}

/// The state of a component or a repetition while its parts are cleaned.
struct Group {
    /// The start in the output, once everything before it has been copied.
    first: usize,
    removed: bool,
    /// Whether parts remain that do more than describe others.
    content: bool,
}

impl Group {
    fn new(walk: &Walk<'_, '_>, start: usize) -> Group {
        Group { first: walk.output_offset(start), removed: false, content: false }
    }

    fn add(&mut self, left: Left, describes: bool) {
        self.removed |= left != Left::Something;
        self.content |= left == Left::Something && !describes;
    }

    /// Ends the group in the output. If its value was removed, the descriptions of that value are
    /// removed too, and so are separators at the end.
    fn close(&self, walk: &mut Walk<'_, '_>, end: usize, separator: u8) {
        if self.removed {
            walk.copy(end);
            match self.content {
                true => walk.trim(self.first, separator),
                false => walk.out.truncate(self.first),
            }
        }
    }
}
