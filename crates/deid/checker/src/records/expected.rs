//! The value that its rule and the recorded spans give a source field.

use std::ops::Range;

use medveil_decisions::fields::{CleanerInput, Derived, Duty, Exemption, SourceField};
use medveil_deid_core::action::{Cell, Secret};
use medveil_deid_core::kind::{Class, Kind};

use super::alignment::Alignment;
use crate::proof::{Fault, Standing};
use crate::text::{Text, is_tagged_form};

/// What a release may have for a source field.
#[derive(Clone)]
pub(super) enum Expected {
    /// The value of the source.
    Same,
    /// This part of the derived texts, and whether it has noise.
    New(Range<usize>, bool),
    Nothing,
}

/// A text that several fields share, so that it is proved once.
pub(super) struct Report {
    rule: Option<u16>,
    subject: Option<String>,
    text: String,
    cleaned: String,
}

impl<'a> Alignment<'a, '_> {
    /// Each is derived at most once, and only if it is needed.
    pub(super) fn expected(&mut self, at: usize) -> Expected {
        if let Some(known) = &self.memory.expected[at] {
            return known.clone();
        }
        let expected = match self.fields.source.field(at).duty {
            Duty::Keep | Duty::Derive | Duty::Clean => self.derive(at),
            Duty::Remove | Duty::Group | Duty::Sequence => Expected::Nothing,
        };
        self.memory.expected[at].insert(expected).clone()
    }

    /// The text of an expected value; empty if there is none.
    pub(super) fn text(&self, at: usize, expected: &Expected) -> &str {
        match expected {
            Expected::Same => self.fields.source.value(at),
            Expected::New(range, _) => &self.memory.derived[range.clone()],
            Expected::Nothing => "",
        }
    }

    fn derive(&mut self, at: usize) -> Expected {
        let (field, start) = (self.source_field(at), self.memory.derived.len());
        self.memory.scratch.clear();
        match self.reader.derive(field, &mut self.memory.scratch) {
            Derived::Same => Expected::Same,
            Derived::Nothing => Expected::Nothing,
            derived => {
                self.memory.derived.push_str(&self.memory.scratch);
                Expected::New(start..self.memory.derived.len(), derived == Derived::Noised)
            }
        }
    }

    /// Whether a released value is the text of a source field with its recorded spans replaced.
    pub(super) fn judge_text(&mut self, at: usize, released: &str) -> Result<Standing, Fault> {
        let field = self.source_field(at);
        if !self.terms.is_recorded() {
            return is_tagged_form(field.value, released)
                .then_some(Standing::Proved)
                .ok_or(Fault::Value);
        }
        let CleanerInput { text, subject, exemption } = self.reader.cleaner_input(field);
        let is_unchanged = released == field.value;
        if is_unchanged && exemption == Exemption::Catalogue {
            return Ok(Standing::Proved);
        }

        let rule = field.field.rule;
        let known = self.memory.report.take_if(|report| {
            report.rule == rule && report.subject == subject && report.text == text
        });
        let cleaned = match known {
            Some(report) => report.cleaned,
            None => {
                let own = self.own_identifiers(at);
                let subject = subject.as_deref().map(Secret);
                let has_spans = !(is_unchanged && exemption == Exemption::Concept);
                let text = Text {
                    action: self.reader.cleaner(field.field).ok_or(Fault::Value)?,
                    cell: Cell {
                        value: Secret(&text),
                        subject,
                        record: self.record,
                        occurrence: 0,
                    },
                    decisions: if has_spans { self.decisions } else { &[] },
                    own: &own,
                    study: self.terms.study,
                };
                if text.is_read_differently() {
                    return Ok(Standing::Unproved);
                }
                text.cleaned()?.into_owned()
            }
        };

        let cleaned = match self.reader.cleaned_part(field, &cleaned) {
            Some(part) => {
                self.memory.report = Some(Report { rule, subject, text, cleaned });
                part
            }
            None => cleaned,
        };
        match self.reader.shows(&cleaned, released) {
            true => Ok(Standing::Proved),
            false if is_unchanged => Err(Fault::Revealed),
            false => Err(Fault::Value),
        }
    }

    /// The identifiers that the record itself has of a field's patient.
    fn own_identifiers(&mut self, at: usize) -> Vec<(Kind, &'a str)> {
        let (record, reader) = (self.record, &mut *self.reader);
        let is_told = self.memory.is_told.get_or_insert_with(|| {
            reader.told(self.source).map(|told| record.tell(|| told)).is_some()
        });
        if *is_told {
            // The cleaner searches for none of them if there are more.
            let told = Some(record.told()).filter(|told| told.len() <= MOST_IDENTIFIERS);
            return told.into_iter().flatten().map(|(kind, value)| (*kind, &**value)).collect();
        }

        let fields = &self.fields.source;
        let is_identifier =
            |at: &usize| fields.field(*at).kind.map(Kind::class) == Some(Class::DirectIdentifier);
        let all = self
            .memory
            .identifiers
            .get_or_insert_with(|| fields.values().filter(is_identifier).collect());
        let own =
            all.iter().filter(|other| fields.field(**other).patient == fields.field(at).patient);
        own.take(MOST_IDENTIFIERS)
            .filter_map(|at| Some((fields.field(*at).kind?, fields.value(*at))))
            .collect()
    }

    fn source_field(&self, at: usize) -> SourceField<'a> {
        let fields = &self.fields.source;
        SourceField {
            field: fields.field(at),
            value: fields.value(at),
            patient: fields.patient_of(at),
            source: self.source,
            record: self.record,
            decisions: self.terms.is_recorded().then_some(self.decisions),
        }
    }
}

/// A Bundle has an id for each resource, and each text would be searched for all of them. The names
/// and numbers of a patient come first.
const MOST_IDENTIFIERS: usize = 64;
