//! Makes actions read a patient's canonical id in place of the number in a cell.

use std::sync::Arc;

use crate::action::{Cell, Merged, Reads, Secret, Transform};
use crate::cell::identity;
use crate::effect::Effect;
use crate::identity::{Identifier, NumberColumn, PatientIndex};
use crate::kind::Kind;
use crate::refusal::Refusal;

impl PatientIndex {
    /// Applies an action to a patient's canonical id in place of the cell's value, and notes the
    /// result for the crosswalk.
    pub fn pseudonymize(
        &self,
        transform: &dyn Transform,
        patient: &str,
        cell: &Cell<'_>,
        out: &mut String,
    ) -> Result<Effect, Refusal> {
        let start = out.len();
        let number = self.released_number(patient).unwrap_or(patient);
        let effect = transform.apply(&with_value(cell, number), out)?;
        if let Some(crosswalk) = self.crosswalk.as_ref().filter(|_| effect == Effect::Replaced) {
            crosswalk.add(&identity(patient), &out[start..]);
        }
        Ok(effect)
    }

    /// Applies an action to an identifier in a record of `subject`. It may be somebody else's,
    /// such as the mother's, who need not be in the roster.
    pub fn pseudonymize_in_record(
        &self,
        transform: &dyn Transform,
        (id, subject): (&Identifier, &str),
        cell: &Cell<'_>,
        out: &mut String,
    ) -> Result<Effect, Refusal> {
        let patient = self.patient(id).unwrap_or(&id.value);
        if patient == subject {
            return self.pseudonymize(transform, patient, cell, out);
        }
        let number = self.released_number(patient).unwrap_or(patient);
        let result = transform.apply(&with_value(cell, number), out);
        match transform.for_others() {
            Some(other) if result != Ok(Effect::Replaced) => other.apply(cell, out),
            _ => result,
        }
    }

    /// Makes an action that writes pseudonyms read canonical ids.
    pub fn bind(
        index: Option<&Arc<PatientIndex>>,
        column: Option<NumberColumn>,
        inner: Box<dyn Transform>,
    ) -> Box<dyn Transform> {
        match index.zip(column) {
            Some((index, column)) => {
                Box::new(Resolving { index: Arc::clone(index), column, inner })
            }
            None => inner,
        }
    }
}

fn with_value<'a>(cell: &Cell<'a>, patient: &'a str) -> Cell<'a> {
    // Format-preserving actions read the spelling, too.
    let value = if cell.value.identity() == patient { cell.value } else { Secret(patient) };
    Cell { value, ..*cell }
}

struct Resolving {
    index: Arc<PatientIndex>,
    column: NumberColumn,
    inner: Box<dyn Transform>,
}

impl Transform for Resolving {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        let number = cell.value.0;
        let in_table = |kind| self.index.patient(&Identifier::in_table(number, kind));
        let patient = match self.column {
            NumberColumn::Subject(kind) => in_table(kind).or(Some(number)),
            NumberColumn::Other(Some(Kind::MedicalRecordNumber))
                if self.index.precedent.record_numbers_apart =>
            {
                None
            }
            // A number under which no record is filed keeps the pseudonym that it has alone.
            NumberColumn::Other(kind) => in_table(kind).filter(|_| {
                let mut equal = self.index.equal(&identity(number)).iter();
                self.inner.for_others().is_some() || equal.any(|entry| entry.is_primary)
            }),
            NumberColumn::Surrogate => Some(number),
            NumberColumn::Document => Some(self.index.resolve(number)),
        };
        let result = match patient {
            Some(patient) => self.index.pseudonymize(&*self.inner, patient, cell, out),
            None => self.inner.apply(cell, out),
        };
        // An unlisted number, such as the mother's, does not cost a listed patient the record.
        let is_listed = |subject: Secret<'_>| {
            self.inner.apply(&Cell { value: subject, ..*cell }, &mut String::new())
                == Ok(Effect::Replaced)
        };
        match self.inner.for_others().filter(|_| result != Ok(Effect::Replaced)) {
            Some(other) if cell.subject.is_some_and(is_listed) => other.apply(cell, out),
            _ => result,
        }
    }

    fn reads(&self) -> Reads {
        self.inner.for_others().map_or(self.inner.reads(), |_| Reads::Subject)
    }

    fn given(&self) -> Option<&Merged> {
        self.inner.given()
    }
}
