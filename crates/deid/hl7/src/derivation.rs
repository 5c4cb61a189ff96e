//! Applies an action to one value. The executor writes the result, and the checker compares it.

use std::borrow::Cow;

use medveil_deid_core::action::{Cell, Effect, Refusal, Secret};
use medveil_deid_core::identity::{Mention, NumberColumn, PatientIndex};
use medveil_deid_core::study::Record;

use crate::escape;
use crate::identity::identifier_at;
use crate::letters::Letters;
use crate::message::Message;
use crate::rules::{Form, Prepared};
use crate::separators::Separators;

/// All that an action may read apart from its value.
pub(crate) struct Context<'a> {
    pub message: &'a Message<'a>,
    /// The offset of the value.
    pub start: usize,
    pub record: &'a Record<'a>,
    /// The number of the message's values that the action has read before.
    pub occurrence: u32,
    /// The canonical id of the patient, or the control id of a message without one.
    pub subject: &'a str,
    /// The identifiers of that patient.
    pub mention: Option<&'a Mention>,
    pub index: Option<&'a PatientIndex>,
}

impl Prepared {
    /// The text that the action reads.
    ///
    /// # Errors
    /// The effect on a value that it does not get to read.
    pub fn input<'a>(
        &self,
        raw: &'a [u8],
        form: Form,
        separators: &Separators,
        letters: Letters,
    ) -> Result<Cow<'a, str>, Effect> {
        let read = if self.cleans_text { escape::read_lines } else { escape::read };
        let text = read(raw, separators, letters).ok_or(Effect::Removed)?;
        if text.trim().is_empty() {
            return Err(Effect::Kept);
        }
        if form != Form::Date || !matches!(text.len(), 4 | 6) {
            return Ok(text);
        }

        // A year or month has no day that could be moved. If it stayed, it would hint at the true
        // date.
        if self.shifts && self.hides_shift {
            return Err(Effect::Removed);
        }
        if let Some((year, month)) = text.split_at_checked(4).filter(|_| text.len() == 6) {
            return Ok(format!("{year}-{month}").into());
        }
        Ok(text)
    }

    /// Applies the action to its [input](Prepared::input). If the value is replaced, the new text
    /// is `out`.
    pub fn apply(
        &self,
        text: &str,
        form: Form,
        context: &Context<'_>,
        out: &mut String,
    ) -> Result<Effect, Refusal> {
        let Context { record, occurrence, subject: patient, .. } = *context;
        let subject = (!self.by_value && !patient.is_empty()).then_some(Secret(patient));
        let cell = Cell { value: Secret(text), subject, record, occurrence };
        let transform = &*self.transform;

        // All numbers of a patient give the same pseudonym.
        let identified = context.index.filter(|_| self.is_token).and_then(|index| {
            let is_number = NumberColumn::accepts(self.kind);
            let may_be_own = is_number || self.kind.is_none() || transform.for_others().is_some();
            let own = context.mention.filter(|_| may_be_own).and_then(|all| all.find(text));
            match own {
                Some(own) => Some((index, own.clone())),
                None => is_number.then(|| (index, identifier_at(context.message, context.start))),
            }
        });

        out.clear();
        let effect = match identified {
            Some((index, id)) => {
                index.pseudonymize_in_record(transform, (&id, patient), &cell, out)
            }
            None => transform.for_others().unwrap_or(transform).apply(&cell, out),
        }?;
        Ok(match effect {
            Effect::Replaced if !fit(form, out) => Effect::Removed,
            effect => effect,
        })
    }
}

/// Whether an identifier gets its pseudonym in kept fields too.
pub(crate) fn is_distinctive(identifier: &[u8]) -> bool {
    /// Shorter identifiers equal a code or a postcode by chance.
    const MIN_LENGTH: usize = 6;
    identifier.len() >= MIN_LENGTH && identifier.iter().any(u8::is_ascii_digit)
}

/// Converts a new value to the format of its type; `false` if that is impossible.
fn fit(form: Form, value: &mut String) -> bool {
    match form {
        Form::Any | Form::Code => !value.is_empty(),
        Form::Number => value.parse::<f64>().is_ok_and(f64::is_finite),
        Form::Date => {
            // HL7 writes `YYYY-MM` as `YYYYMM`.
            if matches!(value.len(), 7 | 10) && value.as_bytes()[4] == b'-' {
                value.retain(|c| c != '-');
            }
            let digits = value.bytes().take_while(u8::is_ascii_digit).count();
            let rest = &value.as_bytes()[digits..];
            matches!(digits, 4 | 6 | 8 | 10 | 12 | 14)
                && matches!(rest, [] | [b'.' | b'+' | b'-', ..])
        }
    }
}
