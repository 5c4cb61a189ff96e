//! A message and its release as trees of fields, for the visitor and the checker.
//!
//! ```text
//!  message --> segment --> the values of each field's first repetition
//!                     `--> each further repetition --> its values
//! ```
//!
//! A value is a component or subcomponent, without escapes. The reader itself compares what is no
//! value: the names and order of segments, the separators, the structure of a message such as its
//! type and set ids, and the constants in required fields.
//!
//! | module | job |
//! |---|---|
//! | `segments`, `listing`, `values` | pairs the segments; lists their fields; splits a field |
//! | `results`, `labels` | the rules that OBX-5 may have had; what local recoding may write |
//! | `content` | the fields that hold medicine |
//! | `places`, `origins` | the numbers of places; what the action on a value reads |

use std::borrow::Cow;

use medveil_decisions::Withheld;
use medveil_decisions::fields::{
    CleanerInput, Derived, Exemption, Field, FieldPair, FieldReader, Malformed, Place, RecordPair,
    SourceField,
};
use medveil_deid_core::action::Transform;
use medveil_deid_core::identity::Mention;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::study::Record;

use self::origins::{Evaluation, Origins};
use self::places::Places;
use self::segments::Lister;
use self::values::Side;
use crate::letters::Letters;
use crate::message::{Line, Message, find_lines};
use crate::named::named;
use crate::report::Report;
use crate::rules::Rules;
use crate::separators::Separators;
use crate::{identity, people};

mod content;
mod labels;
mod listing;
mod origins;
mod places;
mod results;
mod segments;
mod values;

/// Reads messages under a plan.
pub struct MessageFields<'a> {
    rules: &'a Rules,
    /// The encoding that the user names.
    letters: Option<Letters>,
    places: Places,
    last: LastPair,
    origins: Origins,
    /// The report that was asked about last, and a cleaned form of it with its lines.
    report: Report,
    cleaned_report: Option<(String, Vec<String>)>,
}

/// What the questions about the pair that was read last need.
#[derive(Default)]
struct LastPair {
    notation: Option<(Separators, Letters)>,
    /// That of the source, unless it equals its bytes.
    shape: Option<Vec<u8>>,
    lines: Vec<Line>,
    released: Vec<u8>,
    released_lines: Vec<Line>,
    /// The canonical id and the identifiers of each patient.
    patients: Vec<(String, Option<Mention>)>,
    /// The segment that they were read from, if it was only one.
    patient_segment: Vec<u8>,
}

impl<'a> MessageFields<'a> {
    /// `letters` is the encoding of messages that do not name theirs.
    pub fn new(rules: &'a Rules, letters: Option<Letters>) -> Self {
        MessageFields {
            rules,
            letters,
            places: Places::new(),
            last: LastPair::default(),
            origins: Origins::default(),
            report: Report::default(),
            cleaned_report: None,
        }
    }

    fn evaluation<'b>(
        &'b self,
        source: &'b [u8],
        record: &'b Record<'b>,
    ) -> Option<Evaluation<'b>> {
        let (rules, last, origins) = (self.rules, &self.last, &self.origins);
        Some(Evaluation { rules, last, origins, message: last.message(source)?, record })
    }

    /// The number of a value among the lines of its report, which becomes the current one.
    fn line_of_report(&mut self, field: SourceField<'_>) -> Option<usize> {
        let start = self.origins.get(field.field)?.value.start;
        if !self.report.extent.contains(&start) {
            let message = self.last.message(field.source)?;
            self.report = Report::around(&message, &self.last.lines, start)?;
            self.cleaned_report = None;
        }
        self.report.line_at(start)
    }
}

impl FieldReader for MessageFields<'_> {
    fn read(&mut self, pair: RecordPair<'_>, fields: &mut FieldPair) -> Result<(), Malformed> {
        let MessageFields { rules, letters, places, last, origins, report, .. } = self;
        origins.clear(rules);
        report.extent = 0..0;
        let source = Message::open(pair.source, *letters, &mut last.lines);
        let source = source.map_err(|_| Malformed::Source)?;
        last.read_patients(&source, rules);

        // The release has the separators and the encoding of its source, which its few remaining
        // characters might not tell.
        let released = source.with_bytes(pair.released.unwrap_or_default());
        find_lines(released.bytes, &mut last.released_lines);
        released.bytes.clone_into(&mut last.released);

        let sides = [Side::new(&source, &last.lines), Side::new(&released, &last.released_lines)];
        let listed = Lister::new(rules, sides, places, origins, fields)
            .message(&last.patients, pair.released.is_some());
        last.shape = match source.shape {
            Cow::Owned(shape) => Some(shape),
            Cow::Borrowed(_) => None,
        };
        listed
    }

    fn name(&self, place: Place) -> &str {
        self.places.name(place)
    }

    fn derive(&mut self, field: SourceField<'_>, out: &mut String) -> Derived {
        let evaluation = self.evaluation(field.source, field.record);
        evaluation.map_or(Derived::Nothing, |evaluation| evaluation.derive(field, out))
    }

    fn cleaner(&self, field: &Field) -> Option<&dyn Transform> {
        self.origins.cleaner(field, self.rules)
    }

    fn cleaner_input(&mut self, field: SourceField<'_>) -> CleanerInput {
        let text = match self.line_of_report(field) {
            Some(_) => self.report.text(),
            None => field.value.to_owned(),
        };
        let origin = self.origins.get(field.field).zip(self.last.message(field.source));
        let subject = origin.map(|(origin, message)| self.last.subject(origin.patient, &message));
        let subject = subject.filter(|subject| !subject.is_empty()).map(Cow::into_owned);
        CleanerInput { text, subject, exemption: Exemption::None }
    }

    fn told(&mut self, source: &[u8]) -> Option<Vec<(Kind, String)>> {
        Some(named(&self.last.message(source)?, &self.last.lines))
    }

    fn cleaned_part(&mut self, field: SourceField<'_>, cleaned: &str) -> Option<String> {
        let line = self.line_of_report(field)?;
        self.cleaned_report.take_if(|(earlier, _)| earlier.as_str() != cleaned);
        let (_, lines) = (self.cleaned_report)
            .get_or_insert_with(|| (cleaned.to_owned(), self.report.split(cleaned)));
        Some(lines[line].clone())
    }

    fn must_withhold(&mut self, source: &[u8], record: &Record<'_>) -> Option<Withheld> {
        self.evaluation(source, record)?.must_drop().then_some(Withheld::Rule)
    }

    fn may_withhold(&mut self, source: &[u8], record: &Record<'_>, reason: Withheld) -> bool {
        let evaluation = self.evaluation(source, record);
        reason == Withheld::Rule && evaluation.is_some_and(|evaluation| evaluation.may_drop())
    }
}

impl LastPair {
    /// Reads the patients of a message, unless the message before it had the same one.
    fn read_patients(&mut self, message: &Message<'_>, rules: &Rules) {
        let notation = Some((message.separators, message.letters));
        let is_read_alike = std::mem::replace(&mut self.notation, notation) == notation;
        let all = self.lines.iter().filter(|line| message.is(line, b"PID"));
        let mut segments = all.clone().map(|line| line.of(message.bytes));
        let only = segments.next().filter(|_| segments.next().is_none());
        if is_read_alike && only == Some(self.patient_segment.as_slice()) {
            return;
        }

        only.unwrap_or_default().clone_into(&mut self.patient_segment);
        let index = rules.patients.as_deref();
        self.patients.clear();
        self.patients.extend(all.map(|line| identity::look_up(message, line, index)));
    }

    /// The source, given its bytes again.
    fn message<'b>(&'b self, bytes: &'b [u8]) -> Option<Message<'b>> {
        let (separators, letters) = self.notation?;
        let shape = Cow::Borrowed(self.shape.as_deref().unwrap_or(bytes));
        Some(Message { shape, bytes, separators, letters })
    }

    /// The id by which an action knows the patient with this number.
    fn subject(&self, patient: usize, message: &Message<'_>) -> Cow<'_, str> {
        match self.patients.get(patient) {
            Some((id, _)) => Cow::Borrowed(id),
            None => Cow::Owned(people::control_id(message, &self.lines)),
        }
    }
}
