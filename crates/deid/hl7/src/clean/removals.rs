//! Counts what recoding removes, by matching the rules against the text before and after it.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use super::Executor;
use crate::message::{Message, find_lines, is_header};
use crate::people::pieces;
use crate::relabel::{MASKED, NO_DATE, NULL};
use crate::rules::{Decision, Fate, NO_RULE};

/// The number of values that each rule releases.
type ValueCounts = BTreeMap<u16, u64>;

impl Executor {
    /// Counts the values that recoding removes from now on, by the place of their rule in the plan.
    #[doc(hidden)]
    pub fn count_removals(&mut self, removals: Arc<[AtomicU64]>) {
        self.removals = Some(removals);
    }

    /// Compares cleaned segments of `message` with their recoded form.
    pub(super) fn count_removed(&self, message: &Message<'_>, before: &[u8], after: &[u8]) {
        let Some(removals) = self.removals.as_ref().filter(|_| before != after) else { return };
        let left = self.count_segments(&message.with_bytes(after));
        for (rule, count) in self.count_segments(&message.with_bytes(before)) {
            let removed = count.saturating_sub(left.get(&rule).copied().unwrap_or(0));
            removals[usize::from(rule)].fetch_add(removed, Ordering::Relaxed);
        }
    }

    /// Counts a cleaned field of `message` that goes as a whole.
    pub(super) fn count_removed_field(&self, message: &Message<'_>, field: u16, bytes: &[u8]) {
        let Some(removals) = &self.removals else { return };
        let mut counts = ValueCounts::new();
        self.count_field(&message.with_bytes(bytes), field, 0..bytes.len(), &mut counts);
        for (rule, count) in counts {
            removals[usize::from(rule)].fetch_add(count, Ordering::Relaxed);
        }
    }

    fn count_segments(&self, text: &Message<'_>) -> ValueCounts {
        let (mut lines, mut counts) = (Vec::new(), ValueCounts::new());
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
                self.count_field(text, field, range, &mut counts);
            }
        }
        counts
    }

    /// `field` is the index of the field's rule.
    fn count_field(
        &self,
        text: &Message<'_>,
        field: u16,
        range: Range<usize>,
        counts: &mut ValueCounts,
    ) {
        let (field, separators) = (&self.rules.fields[usize::from(field)], text.separators);
        let is_blank = |range: Range<usize>| {
            ["", NULL, NO_DATE].map(str::as_bytes).contains(&&text.bytes[range])
        };
        let components = text.bytes[range.clone()].split(|byte| *byte == separators.component);
        if is_blank(range.clone()) || components.eq(MASKED) {
            return;
        }
        let mut count = |Decision { fate, rule }: Decision| {
            if rule != NO_RULE && fate != Fate::Remove {
                *counts.entry(rule).or_default() += 1;
            }
        };
        if let Some(whole) = field.whole.filter(|_| !field.watched) {
            count(whole);
            return;
        }
        for repetition in pieces(text, range, separators.repetition) {
            let mut is_alone = true;
            for (range, parts) in pieces(text, repetition, separators.component).zip(&field.parts) {
                let values = pieces(text, range.clone(), separators.subcomponent).zip(parts);
                for (_, part) in values.filter(|(value, _)| !is_blank(value.clone())) {
                    count(if is_alone { part.alone } else { part.decision });
                }
                is_alone = range.is_empty();
            }
        }
    }
}
