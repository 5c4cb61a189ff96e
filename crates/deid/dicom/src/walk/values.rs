//! Replaces values: UIDs, and those that an action changes.

use dicom_core::VR;
use medveil_deid_core::action::{Cell, Effect, Refusal, Secret};
use medveil_deid_core::plan::Invalid;

use super::{Stop, Walk};
use crate::dates;
use crate::element::{Element, Encoding, is_text};
use crate::fault::{Fault, ImageError};
use crate::identity::holds_patient_id;
use crate::letters::Letters;
use crate::rules::Decision;
use crate::spelling::{fit, spell};

impl Walk<'_, '_> {
    /// Replaces UIDs. An old UID always gets the same new one within the study.
    pub(super) fn renumber(
        &mut self,
        element: &Element,
        value: &[u8],
        encoding: Encoding,
        decision: Decision,
    ) -> Result<(), Stop> {
        let mut new = String::with_capacity(value.len() + 16);
        for (at, uid) in value.split(|byte| *byte == b'\\').enumerate() {
            if at > 0 {
                new.push('\\');
            }
            let uid = crate::part10::text_of(uid);
            if uid.is_empty() {
                continue;
            }
            let of = |uid: &str, new: &mut String| {
                let cell =
                    Cell { value: Secret(uid), subject: None, record: self.record, occurrence: 0 };
                self.executor.rules.renumber.apply(&cell, new)
            };
            match of(&uid, &mut new) {
                Ok(Effect::Kept) => new.push_str(&uid),
                Ok(_) => {}
                // Some systems write values that are not UIDs. They are replaced all the same.
                Err(_) => {
                    let numbers: Vec<String> = uid.bytes().map(|byte| byte.to_string()).collect();
                    let as_uid = format!("0.{}", numbers.join("."));
                    of(&as_uid, &mut new)
                        .map_err(|refusal| ImageError::at(element.tag, Fault::Refused(refusal)))?;
                }
            }
        }
        self.count(decision, |counts| &mut counts.changed);
        self.write(element, encoding, new.as_bytes())
    }

    pub(super) fn apply(
        &mut self,
        action: u16,
        element: &Element,
        value: &[u8],
        encoding: Encoding,
        letters: &Letters,
        decision: Decision,
    ) -> Result<(), Stop> {
        let text = letters.read(value).filter(|_| is_text(element.vr));
        let Some(text) = text else { return self.remove(element, encoding, decision) };
        let cleans_text = self.executor.rules.actions[usize::from(action)].cleans_text;
        // The model for notes takes the names of series and organs for those of people.
        let is_term = cleans_text
            && matches!(element.vr, VR::LO | VR::SH)
            && !self.identifiers.are_in(element.tag, element.vr, text.trim_matches([' ', '\0']));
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
                Err(refusal) if self.executor.invalid == Invalid::Fail || refusal.stops() => {
                    return Err(ImageError::at(element.tag, Fault::Refused(refusal)).into());
                }
                Err(_) => {
                    self.count(decision, |counts| &mut counts.invalid);
                    changed = true;
                }
            }
        }
        if cleans_text && !is_term && self.identifiers.remain_in(&new) {
            return self.remove(element, encoding, decision);
        }
        if !changed {
            self.count(decision, |counts| &mut counts.kept);
            self.copy(element.start..element.value + value.len());
            return Ok(());
        }
        match letters.write(&new).filter(|_| left) {
            Some(bytes) => {
                self.count(decision, |counts| &mut counts.changed);
                self.write(element, encoding, &bytes)
            }
            None => self.remove(element, encoding, decision),
        }
    }

    /// Applies an action to one value. If it is replaced, the new text is `scratch.value`.
    fn value(&mut self, action: u16, element: &Element, text: &str) -> Result<Effect, Refusal> {
        let Walk { executor, record, scratch, subject, mention, .. } = self;
        let (vr, patient) = (element.vr, subject.as_str());
        let prepared = &executor.rules.actions[usize::from(action)];
        let Some(text) = spell(vr, text) else {
            return Ok(Effect::Removed);
        };
        if prepared.shifts && dates::is_placeholder(&text) {
            return Ok(Effect::Removed);
        }
        let occurrence = scratch.occurrences[usize::from(action)];
        scratch.occurrences[usize::from(action)] += 1;
        let subject =
            (!prepared.by_value && !subject.is_empty()).then_some(Secret(subject.as_str()));
        let cell = Cell { value: Secret(&text), subject, record, occurrence };
        scratch.value.clear();
        let (transform, out) = (&*prepared.transform, &mut scratch.value);
        let own = mention.as_ref().filter(|_| prepared.is_token).and_then(|mention| {
            if holds_patient_id(element.tag) {
                mention.find(&text)
            } else {
                // `lookup` writes the subject number into any attribute, such as the name.
                transform.for_others().map(|_| mention.primary())
            }
        });
        let effect = match executor.patients.as_ref().zip(own) {
            Some((index, id)) => index.pseudonymize_in_record(transform, (id, patient), &cell, out),
            None => transform.apply(&cell, out),
        };
        Ok(match effect? {
            Effect::Replaced if !fit(vr, &mut scratch.value, prepared.is_token) => Effect::Removed,
            effect => effect,
        })
    }
}
