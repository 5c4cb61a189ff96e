//! Visits the values that the rules release, before and after recoding.

use std::ops::Range;
use std::sync::Arc;

use medveil_deid_core::account::Amendments;

use super::Executor;
use crate::message::{Message, find_lines, is_header};
use crate::people::pieces;
use crate::required::{MASKED, NO_DATE, NULL};
use crate::rules::{Decision, Fate, NO_RULE};

/// Each value with its rule.
type Values<'a> = Vec<(usize, &'a [u8])>;

impl Executor {
    /// Sets what compares the values of all later records before and after their labels.
    pub fn set_amendments(&mut self, amendments: Arc<Amendments>) {
        self.amendments = Some(amendments);
    }

    /// Compares cleaned segments of `message` with their recoded form.
    pub(super) fn amend(&self, message: &Message<'_>, before: &[u8], after: &[u8]) {
        if let Some(amendments) = self.amendments.as_ref().filter(|_| before != after) {
            let [before, after] = [before, after].map(|bytes| message.with_bytes(bytes));
            amendments.compare(self.values(&before), self.values(&after));
        }
    }

    /// Shows a cleaned field of `message` that goes as a whole.
    pub(super) fn amend_removed_field(&self, message: &Message<'_>, field: u16, bytes: &[u8]) {
        let Some(amendments) = &self.amendments else { return };
        let (text, mut found) = (message.with_bytes(bytes), Vec::new());
        self.visit_field(&text, field, 0..bytes.len(), &mut found);
        amendments.compare(found, []);
    }

    fn values<'a>(&self, text: &Message<'a>) -> Values<'a> {
        let (mut lines, mut found) = (Vec::new(), Vec::new());
        find_lines(text.bytes, &mut lines);
        for line in &lines {
            let Some(name) = text.name(line) else { continue };
            let (segment, mut typed) = (self.rules.segment(&name), None);
            let fields = pieces(text, line.start..line.end, text.separators.field).skip(1);
            for (number, range) in (1 + usize::from(is_header(&name))..).zip(fields) {
                if &name == b"OBX" && number == 2 {
                    typed = self.rules.value(&text.bytes[range.clone()]).map(|it| it.declared);
                }
                // A hidden class of patient is written as unknown.
                if &name == b"PV1" && number == 2 && text.bytes[range.clone()] == *b"U" {
                    continue;
                }
                let usual = segment.fields.get(number - 1).copied().unwrap_or(segment.beyond);
                let field = if number == 5 { typed.unwrap_or(usual) } else { usual };
                self.visit_field(text, field, range, &mut found);
            }
        }
        found
    }

    /// `field` is the index of the field's rule.
    fn visit_field<'a>(
        &self,
        text: &Message<'a>,
        field: u16,
        range: Range<usize>,
        found: &mut Values<'a>,
    ) {
        let (field, separators) = (&self.rules.fields[usize::from(field)], text.separators);
        let is_blank = |range: Range<usize>| {
            ["", NULL, NO_DATE].map(str::as_bytes).contains(&&text.bytes[range])
        };
        let components = text.bytes[range.clone()].split(|byte| *byte == separators.component);
        if is_blank(range.clone()) || components.eq(MASKED) {
            return;
        }
        let mut visit = |Decision { fate, rule }: Decision, range: Range<usize>| {
            if rule != NO_RULE && fate != Fate::Remove {
                found.push((rule.into(), &text.bytes[range]));
            }
        };
        if let Some(whole) = field.whole.filter(|_| !field.watched) {
            visit(whole, range);
            return;
        }
        for repetition in pieces(text, range, separators.repetition) {
            let mut is_alone = true;
            for (range, parts) in pieces(text, repetition, separators.component).zip(&field.parts) {
                let values = pieces(text, range.clone(), separators.subcomponent).zip(parts);
                for (value, part) in values.filter(|(value, _)| !is_blank(value.clone())) {
                    visit(if is_alone { part.alone } else { part.decision }, value);
                }
                is_alone = range.is_empty();
            }
        }
    }
}
