//! Applies the plan's actions to single values, for a release and for its check.

use std::borrow::Cow;

use dicom_core::{Tag, VR};
use medveil_deid_core::action::{Cell, Effect, Refusal, Secret};
use medveil_deid_core::identity::Mention;
use medveil_deid_core::study::Record;

use crate::dates;
use crate::facts::DataSet;
use crate::identity::{self, holds_patient_id};
use crate::part10::text_of;
use crate::rules::Rules;
use crate::spelling::{fit, spell};

/// The patient of an image.
#[derive(Default)]
pub(crate) struct Patient {
    /// The canonical id.
    pub subject: String,
    /// The patient's identifiers, if the run has a patient index.
    pub mention: Option<Mention>,
}

/// One value of an attribute, on its way to an action.
pub(crate) struct Operand<'a> {
    pub action: u16,
    pub tag: Tag,
    pub vr: VR,
    /// As [`Rules::spell_for`] gives it.
    pub text: &'a str,
    /// The number of values that the action has had before in this image.
    pub occurrence: u32,
}

impl Rules {
    pub fn patient(&self, set: &DataSet<'_>) -> Patient {
        let mention = self.patients.as_ref().and_then(|_| identity::mention(set));
        let subject = match self.patients.as_ref().zip(mention.as_ref()) {
            Some((index, mention)) => index.subject(mention).to_owned(),
            None => set.subject(),
        };
        Patient { subject, mention }
    }

    /// A value as an action reads it; `None` if it is removed instead.
    pub fn spell_for<'a>(&self, action: u16, vr: VR, value: &'a str) -> Option<Cow<'a, str>> {
        spell(vr, value).filter(|text| !(self.action(action).shifts && dates::is_placeholder(text)))
    }

    /// Applies an action to one value. If it is replaced, `out` is the new text.
    pub fn apply(
        &self,
        Operand { action, tag, vr, text, occurrence }: Operand<'_>,
        patient: &Patient,
        record: &Record<'_>,
        out: &mut String,
    ) -> Result<Effect, Refusal> {
        let prepared = self.action(action);
        let (transform, id) = (&*prepared.transform, patient.subject.as_str());
        let subject = (!prepared.by_value && !id.is_empty()).then_some(Secret(id));
        let cell = Cell { value: Secret(text), subject, record, occurrence };
        let own = patient.mention.as_ref().filter(|_| prepared.is_token).and_then(|mention| {
            if holds_patient_id(tag) {
                mention.find(text)
            } else {
                // `lookup` writes the subject number into any attribute, such as the name.
                transform.for_others().map(|_| mention.primary())
            }
        });

        out.clear();
        let effect = match self.patients.as_ref().zip(own) {
            Some((index, own)) => index.pseudonymize_in_record(transform, (own, id), &cell, out),
            None => transform.apply(&cell, out),
        };
        Ok(match effect? {
            // A code string cannot hold a stand-in.
            Effect::Replaced if prepared.cleans_text && vr == VR::CS => Effect::Removed,
            Effect::Replaced if !fit(vr, out, prepared.is_token) => Effect::Removed,
            effect => effect,
        })
    }

    /// Replaces the UIDs of a value. An old UID always gets the same new one within the study.
    pub fn new_uids(&self, value: &[u8], record: &Record<'_>) -> Result<String, Refusal> {
        let mut new = String::with_capacity(value.len() + 16);
        for (at, uid) in value.split(|byte| *byte == b'\\').enumerate() {
            if at > 0 {
                new.push('\\');
            }
            let uid = text_of(uid);
            if uid.is_empty() {
                continue;
            }
            match self.new_uid(&uid, record, &mut new) {
                Ok(Effect::Kept) => new.push_str(&uid),
                Ok(_) => {}
                // Some systems write values that are not UIDs. They are replaced all the same.
                Err(_) => {
                    let numbers: Vec<String> = uid.bytes().map(|byte| byte.to_string()).collect();
                    self.new_uid(&format!("0.{}", numbers.join(".")), record, &mut new)?;
                }
            }
        }
        Ok(new)
    }

    fn new_uid(&self, uid: &str, record: &Record<'_>, out: &mut String) -> Result<Effect, Refusal> {
        self.renumber.apply(&Cell { value: Secret(uid), subject: None, record, occurrence: 0 }, out)
    }
}
