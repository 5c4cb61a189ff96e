//! Marks a required element as masked if the rules have emptied it, so that FHIR stays valid.

use std::collections::BTreeSet;

use crate::criteria::members;
use crate::model::Model;
use crate::scan;
use crate::splice::Splicer;
use crate::walk::{Entry, Fate};

/// An element that has nothing but the reason for its absence.
pub(crate) const MASKED: &str = concat!(
    r#"{"extension":[{"url":"http://hl7.org/fhir/StructureDefinition/data-absent-reason","#,
    r#""valueCode":"masked"}]}"#
);

/// Elements that are masked although they are optional. Without them, a patient would seem alive,
/// or a refuted diagnosis true.
pub(crate) const STATUS_ELEMENTS: [&str; 4] =
    ["abatement", "clinicalStatus", "deceased", "verificationStatus"];

/// Whether the object around a required member can stay without it. `first` is the first byte of
/// its value. An extension without its URL, a narrative without its text and an entry without its
/// resource mean nothing. Some validators reject a choice of a primitive that has only its `_`
/// sibling.
pub(crate) fn can_mask(key: &str, first: u8) -> bool {
    !matches!(key, "url" | "div" | "resource")
        && (first == b'{' || Model::r4().choice(key).is_none())
}

impl Splicer<'_> {
    pub(crate) fn can_mask(&self, member: &Entry) -> bool {
        can_mask(&self.key(member), self.text.as_bytes()[member.value as usize])
    }

    /// Masks the removed members that their objects require.
    pub(crate) fn mask_required(&mut self) {
        for at in 0..self.tape.entries.len() {
            let entry = &self.tape.entries[at];
            if entry.required
                && entry.fate == Fate::Cut
                && self.tape.entries[entry.parent as usize].fate == Fate::Stay
                && let Some(member) = self.masked(at)
            {
                // The key is replaced too.
                self.tape.entries[at].value = self.tape.entries[at].start;
                self.set_replacement(at, &member);
            }
        }
    }

    /// The key and value that stand for a removed member. A primitive is masked in its `_` sibling,
    /// and needs no mask while one of the two stays.
    fn masked(&self, at: usize) -> Option<String> {
        let member = &self.tape.entries[at];
        let (bytes, key) = (self.text.as_bytes(), self.key(member));
        let is_list = bytes[member.value as usize] == b'[';
        let first = bytes[scan::space(bytes, member.value as usize + usize::from(is_list))];
        let (name, counterpart) = match key.strip_prefix('_') {
            _ if first == b']' => return None,
            Some(value) => (key.to_string(), Some(value.to_owned())),
            None if !member.primitive => (key.to_string(), None),
            None => (format!("_{key}"), Some(format!("_{key}"))),
        };
        if counterpart.is_some_and(|other| self.has_member(member.parent, &other)) {
            return None;
        }
        if let Some(text) = self.choice_as_text(member).filter(|_| name != key) {
            return Some(format!("\"{text}\":\"masked\",\"_{text}\":{MASKED}"));
        }
        let value = self.masked_object(if is_list { self.members(at).next() } else { Some(at) });
        Some(if is_list { format!("\"{name}\":[{value}]") } else { format!("\"{name}\":{value}") })
    }

    /// What stands for an emptied object. One with required members is valid only with their masks.
    fn masked_object(&self, object: Option<usize>) -> String {
        let is_required = |at: &usize| {
            let member = &self.tape.entries[*at];
            member.required && member.fate == Fate::Cut && self.can_mask(member)
        };
        let required = object.into_iter().flat_map(|at| self.members(at)).filter(is_required);
        // A primitive and its `_` sibling have the same mask.
        let masks: BTreeSet<String> = required.filter_map(|at| self.masked(at)).collect();
        if masks.is_empty() {
            return MASKED.to_owned();
        }
        format!("{{{}}}", Vec::from_iter(masks).join(","))
    }

    /// The property of type `string` of a resource's required choice, such as `occurrenceString`
    /// for `Immunization.occurrenceDateTime`.
    fn choice_as_text(&self, member: &Entry) -> Option<String> {
        let (model, resource) = (Model::r4(), &self.tape.resources[member.resource as usize]);
        let property = format!("{}String", model.choice(&self.key(member))?);
        let element = model.element(self.tape.index.get(member.resource).ty, &property)?;
        (element.required && member.parent == resource.entry).then_some(property)
    }

    /// Whether the object with this entry is released with such a member.
    fn has_member(&self, object: u32, name: &str) -> bool {
        if let Some(member) = self.member_entry(object, name) {
            return self.tape.entries[member].fate != Fate::Cut;
        }
        let (bytes, at) = (self.text.as_bytes(), self.tape.entries[object as usize].value);
        members(bytes, at as usize).any(|(key, _)| key.text(bytes) == name)
    }
}
