//! Prepares results, narratives and attachments for `clean-text`.

use std::borrow::Cow;

use medveil_deid_core::action::Effect;
use medveil_deid_core::detect::header_kind;
use medveil_deid_core::kind::Kind;
use medveil_documents::Extracted;

use crate::actions::Refused;
use crate::node::Node;
use crate::plain_text::{PLAIN_MEDIA_TYPE, Wrapping, without_id};
use crate::splice::{Place, Splicer};
use crate::walk::{Entry, Fate};

impl<'a> Splicer<'a> {
    /// Cleans a value. If it is replaced, the new one is in the memory of the actions.
    pub(crate) fn clean(&mut self, at: &Place<'_>, text: &str) -> Result<Effect, Refused> {
        let Some(wrapping) = Wrapping::of_type(at.operand.ty) else {
            return self.clean_plain(at, text);
        };
        let holder = self.node(at.entry.parent);
        let review = &mut self.work.review;
        let Some(Extracted { text, omitted, has_hidden }) =
            wrapping.extract(text, holder, review.reads_hidden)
        else {
            return Ok(Effect::Removed);
        };
        review.counts.hidden_texts += u64::from(has_hidden && wrapping == Wrapping::Attachment);
        if text.trim().is_empty() {
            return Ok(Effect::Removed);
        }

        self.work.memory.value = match self.clean_plain(at, &text)? {
            Effect::Kept => wrapping.wrap(&text),
            Effect::Replaced => wrapping.wrap(&self.work.memory.value),
            effect => return Ok(effect),
        };
        self.work.review.counts.omitted_objects += omitted as u64;
        Ok(Effect::Replaced)
    }

    /// Gives the attachment around cleaned `data` the media type of what it now holds.
    pub(crate) fn declare_plain_text(&mut self, data: &Entry) {
        let media_type = self.member_entry(data.parent, "contentType");
        if let Some(at) = media_type.filter(|at| self.tape.entries[*at].fate != Fate::Cut) {
            self.set_replacement(at, &format!("\"{PLAIN_MEDIA_TYPE}\""));
        }
    }

    /// Whether a textual result answers a question for an identifier, such as "Emergency contact
    /// name". The text model would see the bare answer.
    pub(crate) fn answers_with_identifier(&self, result: &Entry) -> bool {
        let hidden = &self.work.review.hidden_kinds;
        let mut labels = Vec::new();
        for code in self.node(result.parent).children("code") {
            labels.extend(code.member_text("text"));
            let codings = code.children("coding").into_iter();
            labels.extend(codings.filter_map(|coding| coding.member_text("display")));
        }
        let entries = &self.tape.entries;
        if let Some(list) = entries.get(entries[result.parent as usize].parent as usize)
            && self.key(list) == "answer"
        {
            labels.extend(self.node(list.parent).member_text("text"));
        }
        labels.iter().any(|label| {
            header_kind(label).is_some_and(|kind| {
                hidden.contains(&kind) && (kind != Kind::Age || is_patients_age(label))
            })
        })
    }

    /// Cleans words, after the id of their patient has been replaced.
    pub(crate) fn clean_plain(&mut self, at: &Place<'_>, text: &str) -> Result<Effect, Refused> {
        let text = match self.find_patient(at.entry.resource) {
            true => without_id(text, self.work.memory.patients.raw()),
            false => Cow::Borrowed(text),
        };
        match (self.actions().transform(&at.operand, &text)?, text) {
            (Effect::Kept, Cow::Owned(tagged)) => {
                self.work.memory.value = tagged;
                Ok(Effect::Replaced)
            }
            (effect, _) => Ok(effect),
        }
    }

    /// The key of a member. It is empty, or the value itself, for an item of a list.
    pub(crate) fn key(&self, member: &Entry) -> Cow<'a, str> {
        Node { bytes: self.text.as_bytes(), at: member.start as usize }.text().unwrap_or_default()
    }

    pub(crate) fn node(&self, entry: u32) -> Node<'a> {
        Node { bytes: self.text.as_bytes(), at: self.tape.entries[entry as usize].value as usize }
    }
}

/// Gestational age and bone age are measurements.
fn is_patients_age(label: &str) -> bool {
    let label = label.to_lowercase();
    ["age", "patient", "current", "年龄", "患者"].iter().any(|word| label.starts_with(word))
}
