//! Chooses the rule for the value of an observation, OBX-5.

use std::ops::Range;

use medveil_deid_core::kind::Kind;

use super::cache::Counter;
use super::fields::OpenSegment;
use super::{Stop, Walk};
use crate::escape;
use crate::message::find;
use crate::named::{named, order_numbers};
use crate::observation::{Observation, OwnIdentifiers, is_published_date, is_years, kind_of_code};
use crate::people::pieces;
use crate::rules::{Fate, ValueRule};

/// Longer texts are left to the rule for free text, whatever their observation is.
const MAX_TEXT_BYTES: usize = 120;

impl Walk<'_, '_> {
    /// Cleans OBX-5, and returns its kind if that differs from what OBX-2 declares. `unknown` is
    /// the rule for an unknown type.
    pub(super) fn result(
        &mut self,
        segment: &OpenSegment<'_>,
        unknown: u16,
        value: Range<usize>,
    ) -> Result<Option<Kind>, Stop> {
        let (message, rules) = (self.message, &self.executor.rules);
        let (ty, code, end) = (segment.value_type.clone(), segment.code.clone(), segment.line.end);
        let next = end.min(value.end + 1);
        let unit = next..find(&message.shape, next..end, message.separators.field);
        let (mut asked, mut is_published) = (None, false);
        for part in pieces(message, code.clone(), self.separators.component) {
            let part = &message.bytes[part];
            asked = asked.or_else(|| kind_of_code(part));
            is_published |= is_published_date(part);
        }
        let field = |rule: u16| &rules.fields[usize::from(rule)];
        let Some(typed) = rules.value(&message.bytes[ty]) else {
            return self.field(field(unknown), value).map(|()| asked);
        };
        if let Some(kind @ (Kind::Age | Kind::BirthDate)) = asked {
            let rule = typed.for_kind(kind).unwrap_or(typed.declared);
            return self.field(field(rule), value).map(|()| asked);
        }
        let declared = field(typed.declared);
        if is_published {
            let rule = typed.for_kind(Kind::EventDate).map_or(declared, field);
            return self.published_date(rule, value).map(|()| None);
        }
        if !typed.is_judged || typed.is_text && value.len() > MAX_TEXT_BYTES {
            return self.field(declared, value).map(|()| None);
        }
        let kind = asked.or_else(|| self.judge(typed, code, value.clone(), unit));
        // The last line of a report may be half a telephone number.
        let is_result = typed.is_text && kind == Some(Kind::LaboratoryValue);
        let kind = kind.filter(|_| !(is_result && self.is_in_prose(value.start)));
        match (kind, kind.and_then(|kind| typed.for_kind(kind))) {
            (Some(Kind::LaboratoryValue), Some(rule)) => self.field(field(rule), value)?,
            (Some(kind), rule)
                if rules.hidden.contains(&kind) && declared.main().fate != Fate::Remove =>
            {
                if let Some(rule) = rule.filter(|_| self.is_single(value.clone())) {
                    self.field(field(rule), value)?;
                } else {
                    self.misplaced += 1;
                    self.count(declared.main(), Counter::Removed);
                    self.copy(value.start);
                    self.copied = value.end;
                }
            }
            _ => self.field(declared, value)?,
        }
        Ok(kind)
    }

    /// Whether a field is one number or date, which the action for its kind can read.
    fn is_single(&self, value: Range<usize>) -> bool {
        let raw = &self.message.bytes[value];
        let raw = raw.strip_prefix(&[self.separators.component]).unwrap_or(raw);
        raw.iter().all(|byte| byte.is_ascii_digit() || b"+-./".contains(byte))
    }

    /// The kind of a value by its content and by the name of its observation.
    fn judge(
        &self,
        typed: &ValueRule,
        code: Range<usize>,
        value: Range<usize>,
        unit: Range<usize>,
    ) -> Option<Kind> {
        let (message, rules) = (self.message, &self.executor.rules);
        let components = |range| pieces(message, range, self.separators.component);
        let unit = components(unit).find(|unit| !unit.is_empty()).unwrap_or_default();
        let (raw, raw_unit) = (&message.bytes[value.clone()], &message.bytes[unit.clone()]);
        let is_digits = |part: &[u8]| part.len() < 6 && part.iter().all(u8::is_ascii_digit);
        // Most values are short numbers with a unit.
        if !typed.is_text
            && raw.splitn(2, |byte| *byte == b'.').all(is_digits)
            && raw_unit.first().is_some_and(|byte| byte.is_ascii() && *byte != b'"')
            && !is_years(raw_unit)
        {
            return None;
        }
        let read = |range: Range<usize>| {
            let raw = &message.bytes[range];
            let text = escape::read(raw, &self.separators, message.letters);
            text.unwrap_or_else(|| String::from_utf8_lossy(raw)).into_owned()
        };
        let name = components(code).take(2).filter(|part| !part.is_empty()).last();
        let mut observation = Observation {
            name: name.map(read).unwrap_or_default(),
            parts: Vec::new(),
            unit: read(unit).trim_matches(['"', ' ']).to_owned(),
            is_coded: typed.is_coded,
        };
        let own = self.own.get_or_init(|| {
            let all =
                named(message, self.lines).into_iter().chain(order_numbers(message, self.lines));
            OwnIdentifiers::new(all.filter(|(kind, _)| rules.hidden.contains(kind)))
        });
        let as_result = typed.for_kind(Kind::LaboratoryValue).filter(|_| typed.is_text);
        let fate = as_result.map(|rule| rules.fields[usize::from(rule)].main().fate);
        let mut is_result = true;
        for repetition in pieces(message, value, self.separators.repetition) {
            observation.parts = components(repetition).map(read).collect();
            // Text that repeats an identifier is no result, but its own rule can clean it.
            let repeated = own.find(&observation);
            let found = repeated.filter(|_| !typed.is_text).or_else(|| observation.identifier());
            let is_sentence = typed.is_text && observation.value().split(' ').count() > 3;
            if found.is_some() {
                return found.filter(|_| !is_sentence);
            }
            is_result &= match fate {
                Some(Fate::Keep) => true,
                Some(Fate::Apply(_)) => observation.parts.join(" ").parse::<f64>().is_ok(),
                Some(Fate::Remove) | None => false,
            } && repeated.is_none()
                && observation.is_result();
        }
        is_result.then_some(Kind::LaboratoryValue)
    }
}
