//! Applies a rule to a single value.

use std::hash::BuildHasher;
use std::ops::Range;

use foldhash::quality::FixedState;
use medveil_deid_core::action::{Effect, Refusal};
use medveil_deid_core::detect::hidden_identifier;
use medveil_deid_core::plan::Invalid;

use super::{Left, SEEN, Stop, Walk};
use crate::derivation::Context;
use crate::escape;
use crate::fault::Fault;
use crate::named::named;
use crate::required::NULL;
use crate::rules::{Decision, Fate, Form, PartRule, SHORTEST};

impl Walk<'_, '_> {
    /// Cleans one value, and returns its remainder.
    pub(super) fn value(
        &mut self,
        decision: Decision,
        part: &PartRule,
        value: Range<usize>,
    ) -> Result<Left, Stop> {
        let raw = &self.message.bytes[value.clone()];
        if let Some(filters) = part.filters {
            self.select(filters, raw)?;
        }
        if part.watched && decision.fate == Fate::Keep && raw.len() >= SHORTEST {
            let left = match part.form {
                // Some systems write names in the place of a code.
                Form::Code => Left::Nothing,
                _ if self.hides(raw) => Left::Identifier,
                _ => Left::Something,
            };
            if left != Left::Something {
                self.misplaced += 1;
                self.remove(value);
                return Ok(left);
            }
        }
        let action = match decision.fate {
            Fate::Keep => return Ok(Left::Something),
            // Two quotes state that a value was deleted.
            Fate::Apply(_) if raw == NULL.as_bytes() => return Ok(Left::Something),
            Fate::Apply(action) => action,
            Fate::Remove => {
                self.remove(value);
                return Ok(Left::Nothing);
            }
        };
        match self.apply(action, part.form, value.clone()) {
            Ok(Effect::Kept) => return Ok(Left::Something),
            Ok(Effect::Replaced) => return Ok(self.replace(action, value)),
            Ok(Effect::Removed) => {}
            Ok(Effect::DropRecord) => return Err(Stop::Dropped),
            Err(refusal) if self.executor.invalid == Invalid::Fail || refusal.stops() => {
                return Err(Stop::Fault(value.start, Fault::Refused(refusal)));
            }
            Err(_) => {
                *self.scratch.notices.unreadable.entry(decision.rule.into()).or_default() += 1;
                self.scratch.cache.effects.is_unrepeatable = true;
            }
        }
        self.remove(value);
        Ok(Left::Nothing)
    }

    /// Writes `scratch.value` in the place of a value, if the message can represent it.
    fn replace(&mut self, action: u16, value: Range<usize>) -> Left {
        self.remove(value.clone());
        let (prepared, first) = (self.executor.rules.action(action), self.out.len());
        let write = if prepared.cleans_text { escape::write_lines } else { escape::write };
        if !write(&self.scratch.value, &self.separators, self.message.letters, self.out) {
            return Left::Nothing;
        }
        if prepared.is_token {
            self.scratch.replaced.add(self.message.bytes, value, &self.out[first..]);
        }
        Left::Something
    }

    /// Drops the message if a rule selects it by this value.
    fn select(&mut self, filters: u16, raw: &[u8]) -> Result<(), Stop> {
        let (rules, letters) = (&self.executor.rules, self.message.letters);
        let Some(rule) = rules.dropping_rule(filters, raw, &self.separators, letters) else {
            return Ok(());
        };
        self.scratch.notices.used_rules.insert(rule);
        Err(Stop::Dropped)
    }

    /// Whether a kept value contains an identifier. Values recur in messages, so those that were
    /// found harmless are remembered.
    fn hides(&mut self, raw: &[u8]) -> bool {
        let seen = FixedState::with_seed(1).hash_one(raw);
        let place = seen as usize % SEEN;
        if self.scratch.harmless[place] == seen {
            return false;
        }
        let text = escape::read(raw, &self.separators, self.message.letters);
        let hides = text.is_none_or(|text| hidden_identifier(&text).is_some());
        if !hides {
            self.scratch.harmless[place] = seen;
        }
        hides
    }

    /// Applies an action. If the value is replaced, the new text is `scratch.value`.
    fn apply(&mut self, action: u16, form: Form, at: Range<usize>) -> Result<Effect, Refusal> {
        let prepared = self.executor.rules.action(action);
        let effects = &mut self.scratch.cache.effects;
        effects.reads_patient |= prepared.is_token;
        effects.is_unrepeatable |=
            !prepared.by_value || prepared.cost != (0, 0) || prepared.cleans_text;
        if prepared.cleans_text {
            // Many messages have no text, and need not name their people.
            self.record.tell(|| named(self.message, self.lines));
        }
        if let Some(effect) = self.line_of_report(action, at.start)? {
            return Ok(effect);
        }

        let (message, scratch) = (self.message, &mut *self.scratch);
        let raw = &message.bytes[at.clone()];
        let text = match prepared.input(raw, form, &self.separators, message.letters) {
            Ok(text) => text,
            Err(effect) => return Ok(effect),
        };
        let counter = &mut scratch.occurrences[usize::from(action)];
        let patient = scratch.people.iter().find(|seen| seen.id == self.subject);
        let context = Context {
            message,
            start: at.start,
            record: self.record,
            occurrence: std::mem::replace(counter, *counter + 1),
            subject: &self.subject,
            mention: patient.and_then(|seen| seen.mention.as_ref()),
            index: self.executor.rules.patients.as_deref(),
        };
        prepared.apply(&text, form, &context, &mut scratch.value)
    }
}
