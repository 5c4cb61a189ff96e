//! Remembers what the actions and filters on each value read, and applies them when asked.

use std::ops::{Range, RangeInclusive};

use medveil_decisions::fields::{Derived, Duty, Field, SourceField};
use medveil_deid_core::action::{Effect, Transform};
use medveil_deid_core::study::Record;

use super::LastPair;
use super::values::{self, Values};
use crate::derivation::{Context, is_distinctive};
use crate::escape;
use crate::message::Message;
use crate::people::pieces;
use crate::rules::{Fate, Form, PartRule, Rules};
use crate::separators::Separators;

/// The values of a message that an action or a filter reads. A field's note is its number here,
/// counted from 1.
#[derive(Default)]
pub(super) struct Origins {
    all: Vec<Origin>,
    ways: Vec<Way>,
    /// For each action: the least and the most values that it has read so far. They differ after a
    /// result whose rule is not certain.
    occurrences: Vec<(u32, u32)>,
}

pub(super) struct Origin {
    pub value: Range<usize>,
    /// The released field. It tells which of several ways was taken.
    pub released: Range<usize>,
    pub separators: Separators,
    /// The number of its PID segment.
    pub patient: usize,
    /// Whether none of its ways may have been taken.
    pub may_be_unread: bool,
    pub ways: Range<usize>,
}

/// A treatment that a value may have had.
struct Way {
    fate: Fate,
    form: Form,
    filters: Option<u16>,
    occurrences: RangeInclusive<u32>,
}

/// Applies actions to the message that was read last.
pub(super) struct Evaluation<'a> {
    pub rules: &'a Rules,
    pub last: &'a LastPair,
    pub origins: &'a Origins,
    pub message: Message<'a>,
    pub record: &'a Record<'a>,
}

/// The text that a value may be released as, and how it has come about.
type Candidate = (String, Derived);

impl Origins {
    pub fn clear(&mut self, rules: &Rules) {
        self.all.clear();
        self.ways.clear();
        self.occurrences.clear();
        self.occurrences.resize(rules.actions.len(), (0, 0));
    }

    /// Adds a value with its possible treatments, and returns its note.
    #[inline]
    pub fn add<'r>(
        &mut self,
        mut origin: Origin,
        ways: impl Iterator<Item = (&'r PartRule, Fate)>,
        message: &Message<'_>,
        rules: &Rules,
    ) -> u32 {
        let first = self.ways.len();
        for (part, fate) in ways {
            self.ways.push(Way {
                fate,
                form: part.form,
                filters: part.filters,
                occurrences: 0..=0,
            });
        }
        origin.ways = first..self.ways.len();

        // Noise depends on the number of values that its action has read before.
        let is_certain = origin.ways.len() == 1 && !origin.may_be_unread;
        let raw = &message.bytes[origin.value.clone()];
        for way in &mut self.ways[first..] {
            let Fate::Apply(action) = way.fate else { continue };
            let own = rules.action(action);
            if own.draws && own.input(raw, way.form, &origin.separators, message.letters).is_ok() {
                let (least, most) = &mut self.occurrences[usize::from(action)];
                way.occurrences = *least..=*most;
                *least += u32::from(is_certain);
                *most += 1;
            }
        }
        self.all.push(origin);
        self.all.len() as u32
    }

    #[inline]
    pub fn get(&self, field: &Field) -> Option<&Origin> {
        self.all.get((field.note as usize).checked_sub(1)?)
    }

    /// The action that may have cleaned a value as a text.
    #[inline]
    pub fn cleaner<'r>(&self, field: &Field, rules: &'r Rules) -> Option<&'r dyn Transform> {
        self.ways(self.get(field)?).iter().find_map(|way| {
            let Fate::Apply(action) = way.fate else { return None };
            let action = rules.action(action);
            action.cleans_text.then_some(&*action.transform)
        })
    }

    #[inline]
    fn ways(&self, origin: &Origin) -> &[Way] {
        &self.ways[origin.ways.clone()]
    }
}

impl Evaluation<'_> {
    /// Of all that a value may be released as, it gives what the released field has, or else the
    /// first.
    pub fn derive(&self, field: SourceField<'_>, out: &mut String) -> Derived {
        let found = match self.origins.get(field.field) {
            Some(origin) => self.released_candidate(origin, field),
            None if field.field.duty == Duty::Keep => {
                self.without_repeats(field.value).or(Some((String::new(), Derived::Same)))
            }
            None => None,
        };
        let (text, derived) = found.unwrap_or((String::new(), Derived::Nothing));
        if derived != Derived::Same {
            out.push_str(&text);
        }
        derived
    }

    /// Whether a rule drops the message, whichever way its values have taken.
    pub fn must_drop(&self) -> bool {
        let mut read = self.origins.all.iter().filter(|origin| !origin.may_be_unread);
        self.rules.drops
            && read
                .any(|origin| self.origins.ways(origin).iter().all(|way| self.drops(origin, way)))
    }

    pub fn may_drop(&self) -> bool {
        let mut all = self.origins.all.iter();
        all.any(|origin| self.origins.ways(origin).iter().any(|way| self.drops(origin, way)))
    }

    fn released_candidate(&self, origin: &Origin, field: SourceField<'_>) -> Option<Candidate> {
        let mut all = Vec::new();
        for candidate in self.candidates(origin, field.value) {
            if self.is_released(origin, &candidate.0) {
                return Some(candidate);
            }
            all.push(candidate);
        }

        // A value that its treatment leaves may still repeat an identifier.
        let unchanged = (field.field.duty == Duty::Clean).then_some(field.value);
        let texts = all.iter().map(|(text, _)| text.as_str()).chain(unchanged);
        let repeat = texts
            .filter_map(|text| self.without_repeats(text))
            .find(|(text, _)| self.is_released(origin, text));
        repeat.or_else(|| all.into_iter().next())
    }

    /// The result of each way of a value, apart from cleaning.
    fn candidates(&self, origin: &Origin, value: &str) -> impl Iterator<Item = Candidate> {
        let ways = self.origins.ways(origin).iter();
        let draws = ways.flat_map(|way| way.occurrences.clone().map(move |number| (way, number)));
        draws.filter_map(move |(way, occurrence)| {
            let mut text = String::new();
            let is_noised = matches!(way.fate, Fate::Apply(at) if self.rules.action(at).draws);
            match (self.apply(origin, way, occurrence, &mut text), is_noised) {
                (Effect::Kept, false) => Some((value.to_owned(), Derived::Same)),
                (Effect::Kept, true) => Some((value.to_owned(), Derived::Noised)),
                (Effect::Replaced, false) => Some((self.as_written(origin, &text)?, Derived::New)),
                (Effect::Replaced, true) => {
                    Some((self.as_written(origin, &text)?, Derived::Noised))
                }
                (Effect::Removed | Effect::DropRecord, _) => None,
            }
        })
    }

    /// A text with the pseudonyms of the identifiers that it repeats, if there are any.
    fn without_repeats(&self, text: &str) -> Option<Candidate> {
        let (mut new, mut has_repeats) = (String::new(), false);
        if self.rules.links_numbers {
            // A tab ends an identifier too.
            for piece in text.split_inclusive(|letter: char| letter < ' ') {
                let number = piece.trim_end_matches(|letter: char| letter < ' ');
                let pseudonym = self.pseudonym(number);
                has_repeats |= pseudonym.is_some();
                new.extend([pseudonym.as_deref().unwrap_or(number), &piece[number.len()..]]);
            }
        }
        has_repeats.then_some((new, Derived::New))
    }

    /// The first pseudonym that the message has for an identifier.
    fn pseudonym(&self, identifier: &str) -> Option<String> {
        let Message { bytes, letters, .. } = self.message;
        self.origins.all.iter().find_map(|origin| {
            let raw = Some(&bytes[origin.value.clone()]).filter(|raw| is_distinctive(raw))?;
            if values::text(raw, &origin.separators, letters) != identifier {
                return None;
            }
            self.origins.ways(origin).iter().find_map(|way| {
                let is_token =
                    matches!(way.fate, Fate::Apply(at) if self.rules.action(at).is_token);
                let (occurrence, mut text) = (*way.occurrences.start(), String::new());
                let is_replaced =
                    is_token && self.apply(origin, way, occurrence, &mut text) == Effect::Replaced;
                is_replaced.then(|| self.as_written(origin, &text))?
            })
        })
    }

    fn drops(&self, origin: &Origin, way: &Way) -> bool {
        let (raw, letters) = (&self.message.bytes[origin.value.clone()], self.message.letters);
        let filters = way.filters.iter();
        let mut dropping = filters.filter_map(|filters| {
            self.rules.dropping_rule(*filters, raw, &origin.separators, letters)
        });
        let may_drop = matches!(way.fate, Fate::Apply(at) if self.rules.action(at).drops);
        dropping.next().is_some()
            || may_drop && self.apply(origin, way, 0, &mut String::new()) == Effect::DropRecord
    }

    /// The effect of a way. A text that is cleaned has none here, since only its spans prove it.
    fn apply(&self, origin: &Origin, way: &Way, occurrence: u32, out: &mut String) -> Effect {
        let action = match way.fate {
            Fate::Keep => return Effect::Kept,
            Fate::Remove => return Effect::Removed,
            Fate::Apply(action) => self.rules.action(action),
        };
        let (message, start) = (&self.message, origin.value.start);
        let raw = &message.bytes[origin.value.clone()];
        let text = match action.input(raw, way.form, &origin.separators, message.letters) {
            Ok(_) if action.cleans_text => return Effect::Removed,
            Ok(text) => text,
            Err(effect) => return effect,
        };

        let subject = &*self.last.subject(origin.patient, message);
        let patient = self.last.patients.iter().find(|(id, _)| id == subject);
        let mention = patient.and_then(|(_, mention)| mention.as_ref());
        let (record, index) = (self.record, self.rules.patients.as_deref());
        let context = Context { message, start, record, occurrence, subject, mention, index };
        action.apply(&text, way.form, &context, out).unwrap_or(Effect::Removed)
    }

    /// A new text as it is read back from the message; `None` if that cannot represent it.
    fn as_written(&self, origin: &Origin, text: &str) -> Option<String> {
        let (mut raw, letters) = (Vec::new(), self.message.letters);
        escape::write(text, &origin.separators, letters, &mut raw)
            .then(|| values::text(&raw, &origin.separators, letters).into_owned())
    }

    /// Whether the released field of a value has this text.
    fn is_released(&self, origin: &Origin, text: &str) -> bool {
        let field = &self.message.with_bytes(&self.last.released[origin.released.clone()]);
        let (marks, letters) = (origin.separators, field.letters);
        pieces(field, 0..field.bytes.len(), marks.repetition)
            .flat_map(|repetition| Values::new(field, repetition, marks))
            .any(|value| values::text(&field.bytes[value.range], &marks, letters) == text)
    }
}
