//! Writes the values that an action changes.

use dicom_core::VR;
use medveil_deid_core::action::{Cell, Effect, PlainText, Refusal, Secret};

use super::{Stop, Walk};
use crate::actions::Operand;
use crate::element::{Element, Encoding, is_text};
use crate::fault::{Fault, ImageError};
use crate::letters::Letters;
use crate::rules::Decision;

impl Walk<'_, '_> {
    pub(super) fn apply(
        &mut self,
        action: u16,
        element: &Element,
        value: &[u8],
        encoding: Encoding,
        letters: &Letters,
        decision: Decision,
    ) -> Result<(), Stop> {
        let rules = self.context.rules;
        let text = letters.read(value).filter(|_| is_text(element.vr));
        let Some(text) = text else { return self.remove(element, encoding, decision) };
        let cleans_text = rules.action(action).cleans_text;
        // The model for notes takes the names of series and organs for those of people.
        let is_term = cleans_text
            && matches!(element.vr, VR::LO | VR::SH)
            && !self.identifiers.are_in(element.tag, element.vr, text.trim_matches([' ', '\0']))
            && !self.has_known_identifier(action, &text)
            && PlainText::read(&text).is_some_and(|plain| plain.text() == &*text);
        let mut new = String::new();
        let (mut changed, mut left) = (false, false);
        for (at, part) in text.split('\\').enumerate().filter(|_| !is_term) {
            if at > 0 {
                new.push('\\');
            }
            let part = part.trim_matches([' ', '\0']);
            if part.is_empty() {
                continue;
            }
            match self.value(action, element, part) {
                Ok(Effect::Kept) => {
                    new.push_str(part);
                    left = true;
                }
                Ok(Effect::Replaced) => {
                    new.push_str(&self.scratch.value);
                    (changed, left) = (true, true);
                }
                Ok(Effect::Removed) => changed = true,
                Ok(Effect::DropRecord) => return Err(Stop::Dropped),
                Err(refusal) if rules.fails_on(refusal) => {
                    return Err(ImageError::at(element.tag, Fault::Refused(refusal)).into());
                }
                Err(_) => {
                    self.scratch.effects.count_unreadable(decision.rule());
                    changed = true;
                }
            }
        }
        if cleans_text && !is_term && self.identifiers.remain_in(&new) {
            return self.remove(element, encoding, decision);
        }
        if !changed {
            self.copy(element.start..element.value + value.len());
            return Ok(());
        }
        match letters.write(&new).filter(|_| left) {
            Some(bytes) => self.write(element, encoding, &bytes),
            None => self.remove(element, encoding, decision),
        }
    }

    /// Whether a text has an identifier that the cleaner knows, also from other files.
    fn has_known_identifier(&self, action: u16, text: &str) -> bool {
        let Some(rules) = self.context.rules.action(action).transform.span_rules() else {
            return false;
        };
        let subject = Some(Secret(&self.patient.subject)).filter(|id| !id.0.is_empty());
        let cell = Cell { value: Secret(text), subject, record: self.record, occurrence: 0 };
        self.record.told().iter().any(|(kind, value)| rules.has_identifier(text, *kind, value))
            || rules.has_indexed_identifier(&cell, text)
    }

    /// Applies an action to one value. If it is replaced, the new text is `scratch.value`.
    fn value(&mut self, action: u16, element: &Element, text: &str) -> Result<Effect, Refusal> {
        let (rules, Element { tag, vr, .. }) = (self.context.rules, *element);
        let Some(text) = rules.spell_for(action, vr, text) else { return Ok(Effect::Removed) };
        let occurrence = self.scratch.occurrences[usize::from(action)];
        self.scratch.occurrences[usize::from(action)] += 1;
        let operand = Operand { action, tag, vr, text: &text, occurrence };
        rules.apply(operand, self.patient, self.record, &mut self.scratch.value)
    }
}
