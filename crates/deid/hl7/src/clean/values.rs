//! Applies a rule to a single value, and counts the result.

use std::hash::BuildHasher;
use std::ops::Range;

use foldhash::quality::FixedState;
use medveil_deid_core::action::{Cell, Effect, Refusal, Secret};
use medveil_deid_core::detect::hidden_identifier;
use medveil_deid_core::identity::NumberColumn;
use medveil_deid_core::job::Counts;
use medveil_deid_core::plan::Invalid;

use super::cache::Counter;
use super::{Left, SEEN, SHORTEST, Stop, Walk};
use crate::escape;
use crate::fault::Fault;
use crate::identity::identifier_at;
use crate::rules::{Decision, Fate, Form, NO_RULE, PartRule};
use crate::tally::Tally;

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
                self.count(decision, Counter::Removed);
                self.copy(value.start);
                self.copied = value.end;
                return Ok(left);
            }
        }
        let effect = match decision.fate {
            Fate::Keep => Effect::Kept,
            Fate::Remove => Effect::Removed,
            // Two quotes state that a value was deleted.
            Fate::Apply(_) if raw == b"\"\"" => Effect::Kept,
            Fate::Apply(action) => match self.apply(action, part.form, value.clone()) {
                Ok(effect) => effect,
                Err(refusal) if self.executor.invalid == Invalid::Fail || refusal.stops() => {
                    return Err(Stop::Fault(value.start, Fault::Refused(refusal)));
                }
                Err(_) => {
                    self.count(decision, Counter::Invalid);
                    self.copy(value.start);
                    self.copied = value.end;
                    return Ok(Left::Nothing);
                }
            },
        };
        match effect {
            Effect::Kept => self.count(decision, Counter::Kept),
            Effect::Replaced => {
                self.copy(value.start);
                let first = self.out.len();
                let write = match decision.fate {
                    Fate::Apply(action) if self.executor.cleans_text(action) => escape::write_lines,
                    _ => escape::write,
                };
                if !write(&self.scratch.value, &self.separators, self.message.letters, self.out) {
                    self.count(decision, Counter::Removed);
                    self.copied = value.end;
                    return Ok(Left::Nothing);
                }
                if let Fate::Apply(action) = decision.fate
                    && self.executor.rules.actions[usize::from(action)].is_token
                {
                    self.scratch.replaced.add(
                        self.message.bytes,
                        value.clone(),
                        &self.out[first..],
                    );
                }
                self.count(decision, Counter::Changed);
                self.copied = value.end;
            }
            Effect::Removed => {
                self.count(decision, Counter::Removed);
                self.copy(value.start);
                self.copied = value.end;
            }
            Effect::DropRecord => return Err(Stop::Dropped),
        }
        Ok(if effect == Effect::Removed { Left::Nothing } else { Left::Something })
    }

    /// Drops the message if a rule selects it by this value.
    fn select(&mut self, filters: u16, raw: &[u8]) -> Result<(), Stop> {
        let text = escape::read(raw, &self.separators, self.message.letters);
        let text = text.unwrap_or_else(|| String::from_utf8_lossy(raw));
        for (rule, filter) in &self.executor.rules.filters[usize::from(filters)] {
            // Two quotes state that a value was deleted.
            if raw != b"\"\"" && filter.drops(text.trim()) {
                self.scratch.tally.met[*rule] = true;
                return Err(Stop::Dropped);
            }
        }
        Ok(())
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
        let prepared = &self.executor.rules.actions[usize::from(action)];
        let effects = &mut self.scratch.cache.effects;
        effects.reads_patient |= prepared.is_token;
        effects.reads_record |=
            !prepared.by_value || prepared.cost != (0, 0) || self.executor.cleans_text(action);
        if let Some(effect) = self.line_of_report(action, at.start)? {
            return Ok(effect);
        }
        let Walk { executor, message, record, scratch, subject, separators, .. } = self;
        let raw = &message.bytes[at.clone()];
        let read = if executor.cleans_text(action) { escape::read_lines } else { escape::read };
        let Some(mut text) = read(raw, separators, message.letters) else {
            return Ok(Effect::Removed);
        };
        if text.trim().is_empty() {
            return Ok(Effect::Kept);
        }
        if form == Form::Date && matches!(text.len(), 4 | 6) {
            if prepared.shifts && prepared.hides_shift {
                // A year or month has no day that could be moved. If it stayed, it would hint at
                // the true date.
                return Ok(Effect::Removed);
            }
            if let Some((year, month)) =
                text.split_at_checked(4).filter(|(_, month)| !month.is_empty())
            {
                text = format!("{year}-{month}").into();
            }
        }
        let occurrence = scratch.occurrences[usize::from(action)];
        scratch.occurrences[usize::from(action)] += 1;
        let patient = subject.as_str();
        let subject = (!prepared.by_value && !patient.is_empty()).then_some(Secret(patient));
        let cell = Cell { value: Secret(&text), subject, record, occurrence };
        scratch.value.clear();
        let (transform, out) = (&*prepared.transform, &mut scratch.value);
        let identified =
            executor.patients.as_ref().filter(|_| prepared.is_token).and_then(|index| {
                let is_number = NumberColumn::accepts(prepared.kind);
                let may_be_own =
                    is_number || prepared.kind.is_none() || transform.for_others().is_some();
                let seen = scratch.people.iter().find(|seen| may_be_own && seen.id == patient);
                let own = seen.and_then(|seen| seen.mention.as_ref()?.find(&text)).cloned();
                Some((index, own.or_else(|| is_number.then(|| identifier_at(message, at.start)))?))
            });
        let effect = match identified {
            Some((index, id)) => {
                index.pseudonymize_in_record(transform, (&id, patient), &cell, out)
            }
            None => transform.for_others().unwrap_or(transform).apply(&cell, out),
        }?;
        Ok(match effect {
            Effect::Replaced if !fit(form, &mut scratch.value) => Effect::Removed,
            effect => effect,
        })
    }

    #[inline]
    pub(super) fn count(&mut self, decision: Decision, counter: Counter) {
        self.scratch.tally.count(decision.rule, counter, 1);
        self.scratch.cache.effects.count(decision.rule, counter);
    }
}

impl Tally {
    #[inline]
    pub(super) fn count(&mut self, rule: u16, counter: Counter, times: u64) {
        if rule == NO_RULE {
            self.unmatched += if counter == Counter::Removed { times } else { 0 };
            return;
        }
        let Counts { kept, changed, removed, invalid, .. } = &mut self.rules[usize::from(rule)];
        *[kept, changed, removed, invalid][counter as usize] += times;
        self.met[usize::from(rule)] = true;
    }
}

/// Converts a new value to the format of its type; `false` if that is impossible.
fn fit(form: Form, value: &mut String) -> bool {
    match form {
        Form::Any | Form::Code => !value.is_empty(),
        Form::Number => value.parse::<f64>().is_ok_and(f64::is_finite),
        Form::Date => {
            // HL7 writes `YYYY-MM` as `YYYYMM`.
            if matches!(value.len(), 7 | 10) && value.as_bytes()[4] == b'-' {
                value.retain(|c| c != '-');
            }
            let digits = value.bytes().take_while(u8::is_ascii_digit).count();
            let rest = &value.as_bytes()[digits..];
            matches!(digits, 4 | 6 | 8 | 10 | 12 | 14)
                && matches!(rest, [] | [b'.' | b'+' | b'-', ..])
        }
    }
}
