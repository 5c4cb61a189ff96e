//! Cleans the displays and texts of concepts.
//!
//! A label has no sentence around it, and the text model takes many an unknown word in it for a
//! name: a brand, an abbreviation, a diagnosis in German. The display of a diagnosis, a test or a
//! drug comes from a catalogue. So a guess counts there only if a list of names supports it, or
//! English words stand beside it.

use std::collections::HashSet;
use std::sync::{Arc, LazyLock};

use medveil_deid_core::action::Effect;
use medveil_deid_core::known_list::KnownList;
use medveil_identifiers::name::{is_eastern, is_western_name};
use medveil_notes::{COMMON_WORDS, Cleaner, Finding, Known, Layer, Scope};

use crate::actions::Refused;
use crate::concepts::{CLINICAL, codings_with_label, is_standard};
use crate::content::Content;
use crate::node::Node;
use crate::screen::KeptValue;
use crate::splice::{Place, Splicer};
use crate::walk::Entry;

impl Splicer<'_> {
    /// Cleans a label. One that has no word left is removed, so that its loss is counted.
    pub(crate) fn clean_label(
        &mut self,
        at: &Place<'_>,
        content: Content,
        text: &str,
    ) -> Result<Effect, Refused> {
        let codings = codings_with_label(self.node(at.entry.parent), content, text);
        let as_display =
            |coding: &Node<'_>| KeptValue::new(Content::Display, text, coding.bytes, coding.at);
        // A text that repeats a standard display stays like it, with any eponym in it.
        if content == Content::ConceptText
            && let Some(coding) = codings.iter().find(|node| is_standard(node.bytes, node.at))
            && !self.identifies(as_display(coding), at.entry.resource)
        {
            return Ok(Effect::Kept);
        }
        let effect = self.clean_plain(at, text)?;
        if effect != Effect::Replaced {
            return Ok(effect);
        }
        if let Some(coding) = codings.iter().find(|coding| coding.member_text("code").is_some())
            && self.is_in_clinical_concept(at.entry.parent)
            && self.has_only_weak_guesses(text)
            && !self.identifies(as_display(coding).into_local(), at.entry.resource)
        {
            return Ok(Effect::Kept);
        }
        Ok(if has_word_outside_tags(&self.work.memory.value) { effect } else { Effect::Removed })
    }

    /// Whether the concept or coding with this entry is one of [`CLINICAL`].
    fn is_in_clinical_concept(&self, object: u32) -> bool {
        let entries = &self.tape.entries;
        let around = |entry: &&Entry| entries.get(entry.parent as usize);
        let mut keys = std::iter::successors(entries.get(object as usize), around)
            .map(|entry| self.key(entry));
        let element = keys.find(|key| !key.is_empty() && key != "coding");
        element.is_some_and(|key| CLINICAL.contains(&&*key))
    }

    fn has_only_weak_guesses(&mut self, text: &str) -> bool {
        static ENGLISH: LazyLock<HashSet<&str>> =
            LazyLock::new(|| COMMON_WORDS[1].split_whitespace().collect());
        // German and Dutch have many short words that are English too.
        let is_english = |word: &str| word.len() >= 4 && ENGLISH.contains(word);
        if text.split(|c: char| !c.is_alphabetic()).any(is_english) {
            return false;
        }
        let told = self.record.told();
        let review = &mut self.work.review;
        if !review.restores_labels {
            return false;
        }
        let people = &**review.people.get_or_insert_with(|| {
            Arc::new(Known::new(told.iter().map(|(kind, text)| (*kind, text.as_str()))))
        });
        let known: Vec<&Known> =
            [people].into_iter().chain(review.list.as_deref().map(KnownList::known)).collect();
        let findings = Cleaner::of(Scope::Passage).find(text, &known);
        !findings.is_empty() && findings.iter().all(|finding| is_weak_guess(finding, text))
    }
}

fn is_weak_guess(finding: &Finding, text: &str) -> bool {
    let piece = &text[finding.start..finding.end];
    let mut words = piece.split(|c: char| !c.is_alphabetic());
    finding.layer() == Layer::Model
        && !piece.contains(|c: char| is_eastern(c) || c.is_ascii_digit())
        && !words.any(|word| word.starts_with(char::is_uppercase) && is_western_name(word))
}

fn has_word_outside_tags(text: &str) -> bool {
    let mut parts = text.split('[');
    let first = parts.next();
    let after_tags = parts.map(|part| part.split_once(']').map_or(part, |(_, after)| after));
    first.into_iter().chain(after_tags).any(|part| part.contains(char::is_alphanumeric))
}
