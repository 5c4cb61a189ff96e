//! Applies the action of a rule to one value. The result follows from plan, key and record, so the
//! executor and the [reader of fields](crate::FhirFields) both get it here.

use medveil_deid_core::action::{Cell, Effect, Refusal, Secret};
use medveil_deid_core::plan::Invalid;
use medveil_deid_core::study::Record;

use crate::automaton::{Automaton, Form, RuleId, StateId};
use crate::model::Model;
use crate::named::named;
use crate::pattern::Pattern;
use crate::people::PatientFinder;
use crate::reference::Search;
use crate::resources::ResourceIndex;
use crate::rules::FhirRules;
use crate::{primitive, scan};

/// The actions on the values of one record.
pub(crate) struct Actions<'a> {
    /// The record.
    pub(crate) text: &'a str,
    pub(crate) resources: &'a ResourceIndex,
    pub(crate) rules: &'a FhirRules,
    /// The identity of the record, for random choices.
    pub(crate) record: &'a Record<'a>,
    pub(crate) memory: &'a mut ActionMemory,
}

/// What one thread keeps between values.
pub(crate) struct ActionMemory {
    /// The replacement of the current value.
    pub(crate) value: String,
    pub(crate) patients: PatientFinder,
    /// The canonical id that the next action reads in place of its value.
    pub(crate) next_patient: Option<String>,
    /// The rule that has last replaced an id.
    pub(crate) id_rule: Option<RuleId>,
    /// For each rule, the values that were removed because its action could not read them.
    pub(crate) unreadable: Vec<u64>,
}

/// Where a value stands in its record.
#[derive(Clone, Copy)]
pub(crate) struct Position {
    /// The offset of its first byte.
    pub(crate) at: usize,
    /// The offset of the object or list that holds it.
    pub(crate) holder: usize,
    pub(crate) resource: u32,
    /// The number of values before it that have the same rule. Each gets its own noise.
    pub(crate) occurrence: u32,
}

/// A value that a rule is applied to.
#[derive(Clone, Copy)]
pub(crate) struct Operand {
    pub(crate) rule: RuleId,
    pub(crate) form: Form,
    /// The name of its FHIR type.
    pub(crate) ty: &'static str,
    pub(crate) position: Position,
}

/// A value that its action refuses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Refused {
    /// The offset of the value.
    pub offset: usize,
    /// The reason.
    pub refusal: Refusal,
}

impl ActionMemory {
    pub(crate) fn new(rules: &FhirRules) -> ActionMemory {
        ActionMemory {
            value: String::new(),
            patients: rules.patient_finder(),
            next_patient: None,
            id_rule: None,
            unreadable: vec![0; rules.actions.len()],
        }
    }
}

impl Operand {
    #[inline]
    pub(crate) fn new(
        automaton: &Automaton,
        rule: RuleId,
        state: StateId,
        position: Position,
    ) -> Operand {
        let ty = Model::r4().instance_name(automaton.ty(state));
        Operand { rule, form: automaton.form(state), ty, position }
    }
}

impl Actions<'_> {
    /// Applies a rule that cleans no text. If the value is replaced, the new one is `memory.value`.
    pub(crate) fn apply(&mut self, at: &Operand, text: &str) -> Result<Effect, Refused> {
        let prepared = self.rules.action(at.rule);
        if prepared.shifts && primitive::is_partial_date(text) {
            // A year or month has no day that could be moved. If it stayed, it would hint at the
            // true date.
            return Ok(Effect::Removed);
        }
        let effect = match (prepared.identity, at.form) {
            (true, Form::Reference | Form::FullUrl) => self.rename_reference(at, text)?,
            (true, Form::Search) => match Search::parse(text) {
                Some(search) => self.rename_search(at, search)?,
                None => Effect::Removed,
            },
            (true, _) if at.ty == "id" => {
                self.memory.id_rule = Some(at.rule);
                self.rename_value(at, text, Pattern::Id)?
            }
            (true, _) => self.rename_value(at, text, Pattern::Any)?,
            (false, _) => self.transform(at, text)?,
        };
        Ok(self.if_valid(at, effect))
    }

    /// Removes a replacement that its element cannot have.
    pub(crate) fn if_valid(&self, at: &Operand, effect: Effect) -> Effect {
        if effect != Effect::Replaced {
            return effect;
        }
        let value = &self.memory.value;
        let is_token = matches!(self.text.as_bytes()[at.position.at], b'{' | b'"')
            || scan::scalar(value.as_bytes(), 0) == Ok(value.len())
                && !value.starts_with(['"', 'n']);
        if is_token && primitive::fits(at.ty, value) { Effect::Replaced } else { Effect::Removed }
    }

    /// Applies an action to a text. If it is replaced, the new text is `memory.value`.
    pub(crate) fn transform(&mut self, at: &Operand, text: &str) -> Result<Effect, Refused> {
        let prepared = self.rules.action(at.rule);
        let Some(by_kind) = &prepared.transform else { return Ok(Effect::Removed) };
        let has_subject = !prepared.by_value && self.find_subject(at.position.resource);
        if prepared.cleans() {
            self.record.tell(|| named(self.text));
        }

        let ActionMemory { value, patients, next_patient, .. } = &mut *self.memory;
        let cell = Cell {
            value: Secret(text),
            subject: has_subject.then_some(Secret(patients.canonical())),
            record: self.record,
            occurrence: at.position.occurrence,
        };
        value.clear();
        let action = by_kind.of(at.form);
        let outcome = match self.rules.patients.as_ref().zip(next_patient.take()) {
            Some((index, patient)) => index.pseudonymize(action, &patient, &cell, value),
            None => action.for_others().unwrap_or(action).apply(&cell, value),
        };
        outcome.or_else(|refusal| self.refuse(at, refusal))
    }

    pub(crate) fn refuse(&mut self, at: &Operand, refusal: Refusal) -> Result<Effect, Refused> {
        match self.rules.invalid {
            Invalid::Redact if !refusal.is_unknown_patient() => {
                self.memory.unreadable[at.rule as usize] += 1;
                Ok(Effect::Removed)
            }
            _ => Err(Refused { offset: at.position.at, refusal }),
        }
    }

    pub(crate) fn find_subject(&mut self, resource: u32) -> bool {
        self.memory.patients.find_subject(self.text, self.resources, resource)
    }
}
