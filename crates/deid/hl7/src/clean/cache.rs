//! Remembers cleaned fields. The same codes, units, days and patient recur in message after
//! message. This saves time, and changes no result.

use std::hash::BuildHasher;
use std::ops::Range;

use foldhash::quality::FixedState;

use super::{Stop, Walk};
use crate::letters::Letters;
use crate::separators::Separators;

#[derive(Default)]
pub(super) struct FieldCache {
    slots: Vec<Slot>,
    /// It grows whenever another PID segment is read.
    pub patient: u64,
    /// What the cleaning of the current field has done so far.
    pub effects: Effects,
}

#[derive(Clone, Copy, Default)]
pub(super) struct Effects {
    /// Whether it has depended on the patient's other numbers.
    pub reads_patient: bool,
    /// Whether it has depended on still more, or left a notice.
    pub is_unrepeatable: bool,
}

#[derive(Default)]
struct Slot {
    /// The field's rule, and the way in which it was read.
    context: Option<(u16, Separators, Letters)>,
    patient: u64,
    raw: Vec<u8>,
    /// The output for its first `changed` bytes. The rest stays as it is.
    cleaned: Vec<u8>,
    changed: usize,
    /// Ranges of `raw`, each with its pseudonym.
    pseudonyms: Vec<(Range<usize>, Vec<u8>)>,
    reads_patient: bool,
}

impl Walk<'_, '_> {
    /// Cleans a field under the rule with this number, or repeats what was done to an equal one.
    #[inline(always)]
    pub(super) fn cached_field(&mut self, number: u16, field: Range<usize>) -> Result<(), Stop> {
        let rule = &self.executor.rules.fields[usize::from(number)];
        match self.decision_on_whole(rule, &field) {
            Some(decision) => {
                self.whole_field(decision, field);
                Ok(())
            }
            None if field.len() > LONGEST => self.repetitions(rule, field),
            None => self.recall_or_clean(number, field),
        }
    }

    #[inline(never)]
    fn recall_or_clean(&mut self, number: u16, field: Range<usize>) -> Result<(), Stop> {
        let (bytes, context) =
            (self.message.bytes, (number, self.separators, self.message.letters));
        let raw = &bytes[field.clone()];
        // A number recurs at once or not at all, so all those of a rule share a slot.
        let is_number = self.executor.rules.fields[usize::from(number)].is_number;
        let hash = if is_number { 0 } else { FixedState::default().hash_one(raw) };
        let at = (hash ^ u64::from(number)) as usize % SLOTS;
        let cache = &self.scratch.cache;
        let known = cache.slots.get(at).filter(|slot| {
            slot.context == Some(context)
                && slot.raw == raw
                && (!slot.reads_patient || slot.patient == cache.patient)
        });
        let Some(slot) = known else { return self.clean_and_remember(at, context, field) };
        for (value, pseudonym) in &slot.pseudonyms {
            let value = field.start + value.start..field.start + value.end;
            self.scratch.replaced.add(bytes, value, pseudonym);
        }
        if slot.changed > 0 {
            self.out.extend_from_slice(&bytes[self.copied..field.start]);
            self.out.extend_from_slice(&slot.cleaned);
            self.copied = field.start + slot.changed;
        }
        Ok(())
    }

    #[inline(never)]
    fn clean_and_remember(
        &mut self,
        at: usize,
        context: (u16, Separators, Letters),
        field: Range<usize>,
    ) -> Result<(), Stop> {
        let first = self.output_offset(field.start);
        let replaced = self.scratch.replaced.count();
        self.scratch.cache.effects = Effects::default();
        self.repetitions(&self.executor.rules.fields[usize::from(context.0)], field.clone())?;
        let FieldCache { slots, patient, effects } = &mut self.scratch.cache;
        let is_ambiguous = effects.reads_patient && self.scratch.people.len() != 1;
        if effects.is_unrepeatable || is_ambiguous || self.misplaced > 0 {
            return Ok(());
        }
        slots.resize_with(SLOTS, Slot::default);
        let slot = &mut slots[at];
        (slot.context, slot.patient) = (Some(context), *patient);
        slot.changed = self.copied.saturating_sub(field.start);
        self.message.bytes[field.clone()].clone_into(&mut slot.raw);
        self.out.get(first..).unwrap_or_default().clone_into(&mut slot.cleaned);
        slot.pseudonyms.clear();
        slot.pseudonyms.extend(self.scratch.replaced.since(replaced).map(|(value, pseudonym)| {
            (value.start - field.start..value.end - field.start, pseudonym.to_vec())
        }));
        slot.reads_patient = effects.reads_patient;
        Ok(())
    }
}

const SLOTS: usize = 1024;

/// In bytes. Longer fields seldom recur.
const LONGEST: usize = 256;
