//! Lists the value of one element on both sides.
//!
//! Most values are only kept or removed. Their bytes are compared here, and their fields have a
//! mark in place of a text. No text begins as a mark does, since that is padding.

use std::borrow::Cow;
use std::ops::Range;

use dicom_core::{Tag, VR};
use dicom_dictionary_std::tags;
use medveil_decisions::fields::{Duty, Field, Role};

use super::listing::{Listing, Member};
use crate::element::{Element, is_text};
use crate::letters::Letters;
use crate::own::is_searched;
use crate::part10::text_of;
use crate::pixels::{PIXEL_TAGS, PIXELS};
use crate::recode::needs_dummy;
use crate::rules::{Fate, Form};
use crate::spelling::dummy;

/// The bytes of the source.
pub(super) const AS_READ: &str = "\0as read";
/// Other bytes, which the reader has found to be the required ones.
pub(super) const REWRITTEN: &str = "\0rewritten";
/// Bytes that may not be released.
pub(super) const ALTERED: &str = "\0altered";

/// How the released value of a source field comes about.
pub(super) enum Derivation {
    /// It does not change. All fields with the note zero share this one.
    Same,
    /// It is [`REWRITTEN`].
    Rewritten,
    /// It does not change, but local recoding writes it anew.
    Trait { tag: Tag, text: String },
    /// A `set` rule writes this text.
    Constant(String),
    /// The UIDs in these bytes of the source are replaced.
    Uids(Range<usize>),
    /// An action changes this text.
    Action { action: u16, tag: Tag, vr: VR, text: String, occurrence: u32 },
    /// This action cleans the text. `is_labelled` if a label may stand for it.
    Cleaner { action: u16, is_labelled: bool },
}

impl Listing<'_, '_> {
    pub(super) fn value(&mut self, member: &Member, field: Field, letters: &Letters) {
        let source = self.context.source;
        let (old, mut new) = (&source[member.value()], self.released_value(member));

        // A dummy stands for no value, unless the source has the same one and it may stay.
        let is_dummy = is_padded(new, dummy(member.element.vr));
        let is_kept = new == old && member.decision.fate != Fate::Remove;
        if is_dummy && !is_kept && may_get_dummy(member, field) {
            new = &[];
        }

        let Element { tag, vr, .. } = member.element;
        match member.decision.fate {
            Fate::Keep | Fate::Clean if self.is_pixels(member) => {
                // Pixels that fail their proof are contradicted already.
                self.judged(field, [old, new], self.treatment.is_covered() && tag == PIXELS, true);
            }
            Fate::Keep | Fate::Clean => {
                let is_screened = member.decision.fate == Fate::Clean && !is_dummy;
                if is_screened && self.own.is_some() && is_searched(tag, vr) {
                    self.screen(field, new, letters);
                }
                // Only a value that may get a label is needed as a text.
                let is_labelled = matches!(field.role, Role::Trait | Role::Fact);
                match is_labelled.then(|| text_of_both([old, new], vr, letters)).flatten() {
                    Some(texts) => self.parts(member, field, None, texts),
                    None => self.judged(field, [old, new], false, old == new),
                }
            }
            Fate::Rebuild(header) => {
                let is_right = self.own.as_ref().is_none_or(|own| {
                    let rebuilt = header.rebuild(old, &|text| !own.are_in(text));
                    rebuilt.is_some_and(|rebuilt| is_padded(new, &rebuilt))
                });
                self.judged(field, [old, new], old != new, is_right);
            }
            Fate::Renumber => {
                let note = self.note(Derivation::Uids(member.value()));
                self.fields.source.push(Field { duty: Duty::Derive, note, ..field }, &text_of(old));
                self.fields.released.push(field, &text_of(new));
            }
            Fate::Apply(action) => {
                if self.context.rules.action(action).cleans_text && !is_dummy {
                    self.screen(field, new, letters);
                }
                match text_of_both([old, new], vr, letters) {
                    Some(texts) => self.parts(member, field, Some(action), texts),
                    None => self.removed(field, [old, new]),
                }
            }
            Fate::Remove | Fate::Enter => self.removed(field, [old, new]),
        }
    }

    pub(super) fn is_pixels(&self, member: &Member) -> bool {
        PIXEL_TAGS.contains(&member.element.tag) && !self.context.is_nested()
    }

    /// Lists bytes that the reader has compared with the required ones.
    pub(super) fn judged(
        &mut self,
        field: Field,
        [old, new]: [&[u8]; 2],
        is_changed: bool,
        is_right: bool,
    ) {
        let note = if is_changed { self.note(Derivation::Rewritten) } else { 0 };
        if !old.is_empty() || is_changed {
            self.fields.source.push(Field { duty: Duty::Keep, note, ..field }, AS_READ);
        }
        match (is_right, is_changed) {
            _ if new.is_empty() => {}
            (false, _) => self.contradict(field.place),
            (true, true) => self.fields.released.push(field, REWRITTEN),
            (true, false) => self.fields.released.push(field, AS_READ),
        }
    }

    pub(super) fn removed(&mut self, field: Field, [old, new]: [&[u8]; 2]) {
        if !old.is_empty() {
            self.fields.source.push(field, AS_READ);
        }
        if !new.is_empty() && new == old {
            self.fields.released.push(field, AS_READ);
        } else if !new.is_empty() {
            self.contradict(field.place);
        }
    }

    /// Keeps a derivation for a check, and returns its number.
    pub(super) fn note(&mut self, derivation: Derivation) -> u32 {
        if self.own.is_none() {
            return 0;
        }
        self.derivations.push(derivation);
        self.derivations.len() as u32 - 1
    }

    /// A text that the plan searches may not name one of the image's own people.
    fn screen(&mut self, field: Field, released: &[u8], letters: &Letters) {
        let Some(own) = &self.own else { return };
        if letters.read(released).is_none_or(|text| own.has_person(&text)) {
            self.contradict(field.place);
        }
    }

    /// Lists each value of an attribute, since an action or a label takes them one by one.
    fn parts(
        &mut self,
        member: &Member,
        field: Field,
        action: Option<u16>,
        [old, new]: [Cow<'_, str>; 2],
    ) {
        // A removed value leaves its place empty. Only hidden dates close up.
        let [old_count, new_count] = [&old, &new].map(|text| text.split('\\').count());
        let is_aligned = old_count == new_count || trimmed(&new).is_empty();
        if !is_aligned && !matches!(field.role, Role::Fact | Role::Trait) {
            self.contradict(field.place);
        }

        let groups = (old_count > 1).then(|| self.open(field.place, Duty::Sequence, Role::None));
        let mut counterparts = new.split('\\').map(trimmed);
        for part in old.split('\\').map(trimmed) {
            let counterpart = counterparts.next().unwrap_or_default();
            if !part.is_empty() {
                self.source_part(member, field, action, [part, counterpart]);
            } else if is_aligned && !counterpart.is_empty() && field.role != Role::Trait {
                self.contradict(field.place);
            }
        }
        for part in new.split('\\').map(trimmed) {
            self.fields.released.push(field, listed(member.element.tag, part));
        }
        if let Some(groups) = groups {
            self.close(groups);
        }
    }

    fn source_part(
        &mut self,
        member: &Member,
        field: Field,
        action: Option<u16>,
        [part, counterpart]: [&str; 2],
    ) {
        let (rules, Element { tag, vr, .. }) = (self.context.rules, member.element);
        let Some(action) = action else {
            let note = match field.role {
                Role::Trait => self.note(Derivation::Trait { tag, text: part.to_owned() }),
                _ => 0,
            };
            self.fields.source.push(Field { duty: Duty::Keep, note, ..field }, listed(tag, part));
            return;
        };

        let text = rules.spell_for(action, vr, part);
        let (duty, value) = match &text {
            // Spans lie in the text as the action has read it.
            Some(text) if rules.action(action).cleans_text && part != counterpart => {
                (Duty::Clean, &**text)
            }
            _ if rules.action(action).cleans_text => (Duty::Clean, listed(tag, part)),
            Some(_) => (Duty::Derive, listed(tag, part)),
            None => (Duty::Remove, part),
        };
        let note = match duty {
            Duty::Clean => {
                let is_labelled = field.role == Role::Fact && part != counterpart;
                self.note(Derivation::Cleaner { action, is_labelled })
            }
            Duty::Derive if self.own.is_some() => {
                let occurrence = self.occurrences[usize::from(action)];
                self.occurrences[usize::from(action)] += 1;
                self.note(Derivation::Action { action, tag, vr, text: part.to_owned(), occurrence })
            }
            _ => 0,
        };
        self.fields.source.push(Field { duty, note, ..field }, value);
    }
}

/// A value as its field has it. An age in years is a plain number, as the labels of ages are.
pub(super) fn listed(tag: Tag, value: &str) -> &str {
    let value = trimmed(value);
    match value.strip_suffix('Y').filter(|_| tag == tags::PATIENT_AGE) {
        Some(years) if years.len() == 3 && years.bytes().all(|byte| byte.is_ascii_digit()) => {
            &years[years.bytes().take(2).take_while(|digit| *digit == b'0').count()..]
        }
        _ => value,
    }
}

/// Whether `value` is `wanted`, with the byte that makes its length even.
pub(super) fn is_padded(value: &[u8], wanted: &[u8]) -> bool {
    let rest = value.strip_prefix(wanted);
    value.len().is_multiple_of(2) && matches!(rest, Some([] | [b' ' | 0]))
}

fn trimmed(text: &str) -> &str {
    text.trim_matches([' ', '\0'])
}

fn text_of_both<'a>(
    [old, new]: [&'a [u8]; 2],
    vr: VR,
    letters: &Letters,
) -> Option<[Cow<'a, str>; 2]> {
    if !is_text(vr) {
        return None;
    }
    Some([letters.read(old)?, letters.read(new)?])
}

/// Whether a run may have put a dummy in the place of a value.
fn may_get_dummy(member: &Member, field: Field) -> bool {
    let (Element { tag, vr, .. }, form) = (member.element, member.decision.form);
    let may_go = match member.decision.fate {
        Fate::Keep | Fate::Renumber => false,
        Fate::Clean => is_searched(tag, vr),
        _ => true,
    };
    may_go && form == Form::Dummy || field.role != Role::None && needs_dummy(tag, form)
}
