//! Chooses the rule for the value of an observation, OBX-5, as far as its type and code decide.

use std::ops::Range;

use medveil_deid_core::kind::Kind;

use crate::escape;
use crate::message::Message;
use crate::observation::{Observation, is_published_date, is_years, kind_of_code};
use crate::people::{Pieces, pieces};
use crate::rules::{Fate, Rules, ValueRule};

/// Longer texts are left to the rule for free text, whatever their observation is.
const MAX_TEXT_BYTES: usize = 120;

/// The fields OBX-2, OBX-3, OBX-5 and OBX-6 of a segment.
pub(crate) struct ResultFields<'a> {
    pub message: &'a Message<'a>,
    pub value_type: Range<usize>,
    pub code: Range<usize>,
    pub value: Range<usize>,
    pub unit: Range<usize>,
}

/// What decides about a result.
pub(crate) enum Choice<'r> {
    /// Its type and code do. It has its kind, if that differs from what OBX-2 declares.
    Settled(Treatment, Option<Kind>),
    /// Its content may overrule this type.
    ByContent(&'r ValueRule),
}

/// What happens to a field, with the index of its rule in [`Rules::fields`].
#[derive(Clone, Copy)]
pub(crate) enum Treatment {
    Usual(u16),
    /// It is a date that others can know.
    Published(u16),
    /// It is an identifier that does not belong there, and is removed.
    Misplaced(u16),
}

impl ResultFields<'_> {
    /// `unknown` is the rule for an unknown type.
    pub fn choose<'r>(&self, rules: &'r Rules, unknown: u16) -> Choice<'r> {
        let (mut asked, mut is_published) = (None, false);
        for part in self.components(&self.code) {
            let part = &self.message.bytes[part];
            asked = asked.or_else(|| kind_of_code(part));
            is_published |= is_published_date(part);
        }
        let Some(typed) = rules.value(&self.message.bytes[self.value_type.clone()]) else {
            return Choice::Settled(Treatment::Usual(unknown), asked);
        };

        let declared = Choice::Settled(Treatment::Usual(typed.declared), None);
        match asked {
            Some(kind @ (Kind::Age | Kind::BirthDate)) => {
                Choice::Settled(Treatment::Usual(typed.rule_for(kind)), asked)
            }
            _ if is_published => {
                Choice::Settled(Treatment::Published(typed.rule_for(Kind::EventDate)), None)
            }
            _ if !typed.is_judged || typed.is_text && self.value.len() > MAX_TEXT_BYTES => declared,
            Some(kind) => Choice::Settled(self.treatment_as(kind, typed, rules), asked),
            None if !typed.is_text && self.is_measurement() => declared,
            None => Choice::ByContent(typed),
        }
    }

    /// The treatment of a value of this type that turns out to be of another kind.
    pub fn treatment_as(&self, kind: Kind, typed: &ValueRule, rules: &Rules) -> Treatment {
        let is_removed = rules.field(typed.declared).main().fate == Fate::Remove;
        match typed.for_kind(kind) {
            Some(rule) if kind == Kind::LaboratoryValue => Treatment::Usual(rule),
            _ if is_removed || !rules.hidden.contains(&kind) => Treatment::Usual(typed.declared),
            Some(rule) if is_single(self.message, &self.value) => Treatment::Usual(rule),
            _ => Treatment::Misplaced(typed.declared),
        }
    }

    /// The decoded fields, once for each repetition of the value.
    pub fn observations(&self, typed: &ValueRule) -> impl Iterator<Item = Observation> {
        let name = self.components(&self.code).take(2).filter(|part| !part.is_empty()).last();
        let name = name.map(|name| self.text(name)).unwrap_or_default();
        let unit = self.text(self.first_unit()).trim_matches(['"', ' ']).to_owned();
        let separator = self.message.separators.repetition;
        pieces(self.message, self.value.clone(), separator).map(move |repetition| Observation {
            name: name.clone(),
            parts: self.components(&repetition).map(|part| self.text(part)).collect(),
            unit: unit.clone(),
            is_coded: typed.is_coded,
        })
    }

    /// Whether it is a short number with a unit, as most values are.
    fn is_measurement(&self) -> bool {
        let bytes = self.message.bytes;
        let unit = &bytes[self.first_unit()];
        let mut halves = bytes[self.value.clone()].splitn(2, |byte| *byte == b'.');
        halves.all(|half| half.len() < 6 && half.iter().all(u8::is_ascii_digit))
            && unit.first().is_some_and(|byte| byte.is_ascii() && *byte != b'"')
            && !is_years(unit)
    }

    fn first_unit(&self) -> Range<usize> {
        self.components(&self.unit).find(|unit| !unit.is_empty()).unwrap_or_default()
    }

    fn components(&self, range: &Range<usize>) -> Pieces<'_> {
        pieces(self.message, range.clone(), self.message.separators.component)
    }

    fn text(&self, range: Range<usize>) -> String {
        let raw = &self.message.bytes[range];
        let text = escape::read(raw, &self.message.separators, self.message.letters);
        text.unwrap_or_else(|| String::from_utf8_lossy(raw)).into_owned()
    }
}

impl ValueRule {
    fn rule_for(&self, kind: Kind) -> u16 {
        self.for_kind(kind).unwrap_or(self.declared)
    }

    /// Whether the rule for laboratory values can treat this text as one.
    pub fn takes_result(&self, observation: &Observation, rules: &Rules) -> bool {
        let rule = self.for_kind(Kind::LaboratoryValue).filter(|_| self.is_text);
        match rule.map(|rule| rules.field(rule).main().fate) {
            Some(Fate::Keep) => true,
            Some(Fate::Apply(_)) => observation.parts.join(" ").parse::<f64>().is_ok(),
            Some(Fate::Remove) | None => false,
        }
    }
}

/// Whether a field is one number or date, which the action for its kind can read.
pub(crate) fn is_single(message: &Message<'_>, field: &Range<usize>) -> bool {
    let raw = &message.bytes[field.clone()];
    let raw = raw.strip_prefix(&[message.separators.component]).unwrap_or(raw);
    raw.iter().all(|byte| byte.is_ascii_digit() || b"+-./".contains(byte))
}
