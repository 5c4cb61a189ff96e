//! The patient of a message, with the demographics that a neighbour may know.
//!
//! A segment PID names a patient. The segments up to the next PID belong to this patient, and so do
//! those before the first PID. PID-3 identifies the patient by the same numbers as in tables and
//! FHIR. A patient identifier goes before a medical record number, which goes before a resident
//! identity number.

use std::ops::Range;

use medveil_deid_core::assess::{ColumnSpec, Part, Spec, Whose};
use medveil_deid_core::identity::Mention;
use medveil_deid_core::kind::Kind;

use crate::attributes::ATTRIBUTES;
use crate::escape;
use crate::message::{Line, Message, find};
use crate::model::kind_of_number;

/// The kinds of numbers that identify a patient, the best first. A number without a type counts as
/// the first kind.
const TELLING: [Kind; 3] = [Kind::PatientId, Kind::MedicalRecordNumber, Kind::CnResidentId];

/// The fields of PID with numbers of the patient, the best first. PID-2, PID-4 and PID-18 are for
/// messages without PID-3.
const FIELDS: [usize; 4] = [3, 2, 4, 18];

/// The ranges of the first fields of PID, by number.
pub(crate) type Fields = [Range<usize>; 19];

/// The identifier of the patient in a PID segment; empty if there is none.
pub(crate) fn identity(message: &Message<'_>, fields: &Fields) -> String {
    let value = |field: usize| {
        let repetition = number(message, fields[field].clone())?;
        read(message, pieces(message, repetition, message.separators.component).next()?)
    };
    FIELDS.into_iter().find_map(value).unwrap_or_default()
}

/// The control id of a message. One without a patient is treated as a patient of its own, so this
/// determines the shift of its dates.
pub(crate) fn control_id(message: &Message<'_>, lines: &[Line]) -> String {
    let header = lines.iter().find(|line| message.is(line, b"MSH"));
    let control = header.map(|line| message.fields::<10>(line)[9].clone()).unwrap_or_default();
    String::from_utf8_lossy(&message.bytes[control]).into_owned()
}

/// The repetition of a field that has the best number.
pub(crate) fn number(message: &Message<'_>, field: Range<usize>) -> Option<Range<usize>> {
    let separators = &message.separators;
    let mut best: Option<(usize, Range<usize>)> = None;
    for repetition in pieces(message, field, separators.repetition) {
        let mut components = pieces(message, repetition.clone(), separators.component);
        let value = components
            .next()
            .filter(|value| !value.is_empty() && &message.bytes[value.clone()] != b"\"\"");
        if value.is_none() {
            continue;
        }
        let ty = components.nth(3).map(|ty| &message.bytes[ty]).unwrap_or_default();
        let rank = match kind_of_number(ty) {
            None => 0,
            Some(kind) => {
                TELLING.iter().position(|telling| *telling == kind).unwrap_or(TELLING.len())
            }
        };
        if best.as_ref().is_none_or(|(before, _)| rank < *before) {
            best = Some((rank, repetition));
        }
    }
    Some(best?.1)
}

/// The ranges of the parts between separators.
#[inline]
pub(crate) fn pieces<'a>(
    message: &'a Message<'_>,
    part: Range<usize>,
    separator: u8,
) -> Pieces<'a> {
    Pieces { shape: &message.shape, rest: part, separator }
}

pub(crate) struct Pieces<'a> {
    shape: &'a [u8],
    /// It starts behind its end after the last piece.
    rest: Range<usize>,
    separator: u8,
}

impl Iterator for Pieces<'_> {
    type Item = Range<usize>;

    #[inline(always)]
    fn next(&mut self) -> Option<Range<usize>> {
        if self.rest.start > self.rest.end {
            return None;
        }
        let end = find(self.shape, self.rest.clone(), self.separator);
        Some(std::mem::replace(&mut self.rest.start, end + 1)..end)
    }
}

/// The text of a value, without escapes; none where its letters cannot be read.
pub(crate) fn read(message: &Message<'_>, value: Range<usize>) -> Option<String> {
    escape::read(&message.bytes[value], &message.separators, message.letters)
        .map(|text| text.into_owned())
}

/// The demographics of patients as a table, to measure risk.
pub fn spec() -> Spec {
    let column = |(name, kind): (&str, Kind)| ColumnSpec {
        name: name.to_owned(),
        kind: Some(kind),
        action: "hl7".to_owned(),
        released: true,
    };
    Spec {
        columns: COLUMNS.map(|at| column((ATTRIBUTES[at].0, ATTRIBUTES[at].1))).into(),
        quasi_identifiers: (0..COLUMNS.len()).collect(),
        sensitive: Vec::new(),
        // The same patient may have several messages.
        whose: Whose::Given("PID-3"),
        is_release: false,
        max_classes: MAX_CLASSES,
        utility_stride: 1,
    }
}

/// The number of equivalence classes of patients that are counted exactly.
const MAX_CLASSES: usize = 1 << 19;

/// The columns of [`spec`] among the [`ATTRIBUTES`]: sex, birth date, postcode, city, state and
/// marital status.
const COLUMNS: [usize; 6] = [1, 0, 5, 3, 4, 9];

/// The values of a patient's [`ATTRIBUTES`].
pub(crate) type Person = [String; ATTRIBUTES.len()];

/// A patient of a message.
pub(crate) struct Seen {
    /// The canonical id; empty if the message has no identifier.
    pub id: String,
    /// All identifiers, if the run has a patient index.
    pub mention: Option<Mention>,
    /// The original demographics.
    pub raw: Person,
    /// The released demographics.
    pub released: Person,
    /// The fields that keep an identifier: see [`crate::kept::fields`].
    pub kept: u32,
    /// The PID segment after the rules, from which `kept` was read.
    pub cleaned_segment: Vec<u8>,
    /// The same after recoding, from which `released` was read; empty until that is done.
    pub released_segment: Vec<u8>,
}

/// Adds a patient to `part`. The patient's message may have been dropped.
pub(crate) fn observe(seen: &Seen, written: bool, index: u64, part: &mut Part) {
    let before = |column: usize| seen.raw[COLUMNS[column]].as_str();
    let after = written.then_some(|column: usize| seen.released[COLUMNS[column]].as_str());
    match seen.id.as_str() {
        // A patient without a number counts as a new person each time.
        "" => part.row_of(&format!(" {index}"), index, before, after),
        id => part.row_of(id, index, before, after),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn told(pid: &str) -> String {
        let bytes = format!("MSH|^~\\&|A\rPID|{pid}\r");
        let mut lines = Vec::new();
        let message = Message::open(bytes.as_bytes(), None, &mut lines).unwrap();
        identity(&message, &message.fields(&lines[1]))
    }

    #[test]
    fn the_patient_is_told_by_his_best_number() {
        for (pid, expected) in [
            ("1||P7", "P7"),
            ("1|X|P7^^^H^PI", "P7"),
            ("1||123^^^A^SS~456^^^H^MR~789^^^H^PI", "789"),
            ("1||123^^^A^SS~456^^^H^MR", "456"),
            ("1||^^^H^PI~456^^^H^SS", "456"),
            ("1|X||Y", "X"),
            ("1||A\\T\\B", "A&B"),
            ("1||\"\"", ""),
            ("", ""),
        ] {
            assert_eq!(told(pid), expected, "{pid}");
        }
    }
}
