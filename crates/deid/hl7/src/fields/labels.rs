//! What local recoding may write into a message: labels, constants and new set ids.

use std::ops::Range;

use medveil_decisions::fields::Role;
use medveil_deid_core::kind::Kind;

use super::segments::{Lister, PairedField};
use super::values::{Side, Value};
use crate::attributes::{ADDRESS, ATTRIBUTES};
use crate::flat::Segment;
use crate::message::Line;
use crate::model::Name;
use crate::people::{pieces, read};
use crate::required::{DESCRIPTION, MASKED, UNKNOWN_CLASS, neutral_trigger, renumbered};
use crate::rules::FieldRule;
use crate::separators::Separators;

/// Whether a segment is an entry of a visit's list, which may be omitted.
pub(super) fn is_listed(segment: &Name) -> bool {
    matches!(segment, b"DG1" | b"PRB" | b"PR1")
}

/// The part that a value plays.
pub(super) fn role(
    field: &PairedField<'_>,
    rule: &FieldRule,
    kind: Option<Kind>,
    repetition: usize,
    value: &Value,
) -> Role {
    if has_attributes(field) {
        let is_first = repetition == 0 && value.subcomponent == 0;
        return if is_first && is_attribute(field, value) { Role::Trait } else { Role::Detail };
    }

    // The label takes the place of the first value that the rules have left, which may be any.
    let own = rule.parts.first().and_then(|parts| parts.first()).and_then(|part| part.kind);
    let is_class = field.number == 2 && field.segment == b"PV1";
    if is_class || kind == Some(Kind::EventDate) || is_coded_fact(own) {
        return Role::Fact;
    }
    Role::None
}

/// Whether a value stands in the field of an attribute, where recoding leaves only that attribute
/// with the text and the system of its code.
pub(super) fn is_surplus(field: &PairedField<'_>, repetition: usize, value: &Value) -> bool {
    has_attributes(field)
        && (repetition > 0 || field.number == ADDRESS && !is_attribute(field, value))
}

/// Whether a released field says that the subject of its segment is hidden.
#[inline]
pub(super) fn is_hidden(field: &PairedField<'_>, released: &[u8], marks: &Separators) -> bool {
    if released == UNKNOWN_CLASS {
        return field.number == 2 && field.segment == b"PV1";
    }
    released.starts_with(MASKED[0])
        && released.split(|byte| *byte == marks.component).eq(MASKED)
        && (Segment::main_field(field.segment).is_some_and(|(main, _)| main == field.number)
            || field.number == DESCRIPTION && has_set_id(field.segment))
}

impl Lister<'_> {
    /// Whether a field of the message's structure differs just so that it reveals no label.
    pub fn is_adjusted(&self, field: &PairedField<'_>, line: &Line) -> bool {
        match (field.segment, field.number) {
            (b"MSH", 9) | (b"EVN", 1) => self.has_neutral_trigger(field),
            (segment, 1) if has_set_id(segment) => self.is_renumbered(field, line),
            _ => false,
        }
    }

    fn has_neutral_trigger(&self, field: &PairedField<'_>) -> bool {
        let old = self.components(self.source, &field.source).into_iter().map(neutral_trigger);
        let mut visits = segments(self.released, b"PV1");
        let class = visits.next().map(|line| self.released.message.fields::<3>(line)[2].clone());

        // With several patients, the label is not that of the first visit's own patient.
        let may_be_hidden = class.is_some_and(|class| {
            self.released.bytes(&class) == UNKNOWN_CLASS
                || segments(self.source, b"PID").count() > 1
        });
        may_be_hidden && old.eq(self.components(self.released, &field.released))
    }

    /// Omitted entries leave no trace, so the source of a released one may be any later entry.
    fn is_renumbered(&self, field: &PairedField<'_>, line: &Line) -> bool {
        let all = segments(self.source, field.segment);
        let released = segments(self.released, field.segment).count();
        let omitted = all.clone().count().saturating_sub(released);
        let new = self.released.bytes(&field.released);
        omitted > 0
            && all.filter(|later| later.start >= line.start).take(omitted + 1).any(|later| {
                let old = self.source.message.fields::<2>(later)[1].clone();
                let text = read(self.source.message, old.clone()).unwrap_or_default();
                let mut numbers = (1..=omitted).map(|before| renumbered(&text, before).to_string());
                self.source.bytes(&old) == new || numbers.any(|number| number.as_bytes() == new)
            })
    }

    /// The components of a field, without the empty ones at its end.
    fn components<'s>(&self, side: Side<'s>, field: &Range<usize>) -> Vec<&'s [u8]> {
        let all = pieces(side.message, field.clone(), self.separators.component);
        let mut all = Vec::from_iter(all.map(|part| side.bytes(&part)));
        while all.pop_if(|last| last.is_empty()).is_some() {}
        all
    }
}

fn segments<'s>(side: Side<'s>, name: &'s Name) -> impl Iterator<Item = &'s Line> + Clone {
    side.lines.iter().filter(move |line| side.message.is(line, name))
}

fn has_set_id(segment: &Name) -> bool {
    matches!(segment, b"DG1" | b"PR1")
}

fn is_coded_fact(kind: Option<Kind>) -> bool {
    matches!(kind, Some(Kind::Department | Kind::Diagnosis | Kind::DiagnosisCode | Kind::Procedure))
}

fn has_attributes(field: &PairedField<'_>) -> bool {
    field.segment == b"PID" && ATTRIBUTES.iter().any(|(_, _, number, _)| *number == field.number)
}

fn is_attribute(field: &PairedField<'_>, value: &Value) -> bool {
    let place = (field.number, value.component + 1);
    ATTRIBUTES.iter().any(|(_, _, number, component)| (*number, *component) == place)
}
