//! Counts what recoding removes, by matching the rules against the text before and after it.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use super::Executor;
use crate::message::{Message, find_lines, is_header};
use crate::people::pieces;
use crate::relabel::{NO_DATE, NULL};
use crate::rules::{Fate, NO_RULE};

/// The number of values that each rule transforms.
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
        if range.is_empty() || field.whole.is_some() {
            return;
        }
        let values = pieces(text, range, separators.repetition)
            .flat_map(|range| pieces(text, range, separators.component).zip(&field.parts))
            .flat_map(|(range, parts)| pieces(text, range, separators.subcomponent).zip(parts));
        for (range, part) in values {
            let is_blank = ["", NULL, NO_DATE].map(str::as_bytes).contains(&&text.bytes[range]);
            let decision = part.decision;
            if !is_blank && decision.rule != NO_RULE && matches!(decision.fate, Fate::Apply(_)) {
                *counts.entry(decision.rule).or_default() += 1;
            }
        }
    }
}
