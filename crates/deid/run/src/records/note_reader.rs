//! Lists a note file and its release for the visitor and the checker. Each is one field.

use medveil_decisions::Withheld;
use medveil_decisions::fields::{
    Derived, Duty, Field, FieldPair, FieldReader, Fields, Malformed, Place, RecordPair, SourceField,
};
use medveil_deid_core::action::{Cell, Effect, PlainText, Refusal, Secret, Transform};
use medveil_deid_core::csv::encoding::{Encoding, note_text};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::study::Record;
use medveil_intake::formats::documents;
use medveil_intake::formats::texts::COLUMN;
use medveil_intake::source::Source;

use super::kind_rules::NoteRules;
use super::text_patients::TextPatients;

const NOTE: Place = Place(0);
const TEXT: Place = Place(1);

/// The reader of one note.
pub(crate) struct NoteReader<'a> {
    rules: &'a NoteRules,
    patients: &'a TextPatients,
    note: &'a Source,
    encoding: Option<Encoding>,
    /// The text of the source, once it is read.
    text: Option<String>,
    is_extracted: bool,
}

impl<'a> NoteReader<'a> {
    pub(super) fn new(
        rules: &'a NoteRules,
        patients: &'a TextPatients,
        note: &'a Source,
        encoding: Option<Encoding>,
    ) -> Self {
        NoteReader { rules, patients, note, encoding, text: None, is_extracted: false }
    }

    /// Saves a run the second extraction of a text.
    pub(super) fn with_text(self, text: String) -> Self {
        NoteReader { text: Some(text), ..self }
    }

    /// Reads the text of the source, unless that is done.
    fn open(&mut self, bytes: &[u8]) {
        if self.text.is_some() {
            return;
        }
        self.text = match self.note.container {
            None => note_text(bytes, self.encoding).ok(),
            Some(container) => documents::extract(self.note, container, bytes, self.encoding)
                .ok()
                .map(|extracted| extracted.text),
        };
    }

    fn list(&self, text: &str, fields: &mut Fields) {
        let patient = self.patients.id(self.note).map(|id| fields.add_patient(id));
        let note = Field { place: NOTE, duty: Duty::Group, patient, ..Field::default() };
        let root = fields.open(note);
        let rule = self.rules.rule.as_ref().map(|rule| rule.index as u16);
        let (duty, kind) = (self.rules.duty(), Some(Kind::FreeText));
        fields.push(Field { place: TEXT, duty, kind, rule, ..note }, text);
        fields.close(root);
    }

    /// The effect of an action that needs no detector.
    fn apply(&self, record: &Record<'_>, out: &mut String) -> Option<Result<Effect, Refusal>> {
        let action = self.rules.action(self.note).filter(|_| self.rules.duty() == Duty::Derive)?;
        let (value, subject) = (Secret(self.text.as_ref()?), self.patients.id(self.note));
        Some(
            action.apply(&Cell { value, subject: subject.map(Secret), record, occurrence: 0 }, out),
        )
    }
}

impl FieldReader for NoteReader<'_> {
    fn read(&mut self, pair: RecordPair<'_>, fields: &mut FieldPair) -> Result<(), Malformed> {
        self.open(pair.source);
        let text = self.text.as_deref().ok_or(Malformed::Source)?;
        // An encoding other than UTF-8 is a guess too.
        self.is_extracted =
            !pair.source.ends_with(text.as_bytes()) || self.note.container.is_some();
        self.list(text, &mut fields.source);

        // Only a plain text that is released unchanged keeps its encoding.
        let released = match pair.released {
            None => return Ok(()),
            Some(bytes) if bytes == pair.source && self.note.container.is_none() => text,
            Some(bytes) => str::from_utf8(bytes).map_err(|_| Malformed::Released)?,
        };
        self.list(released, &mut fields.released);
        Ok(())
    }

    fn name(&self, place: Place) -> &str {
        if place == TEXT { COLUMN } else { "note" }
    }

    fn derive(&mut self, field: SourceField<'_>, out: &mut String) -> Derived {
        let mut new = String::new();
        match (self.apply(field.record, &mut new), &self.rules.rule) {
            (Some(Ok(Effect::Kept)), _) => Derived::Same,
            (Some(Ok(Effect::Replaced)), Some(rule)) => {
                out.push_str(&new);
                rule.replaced()
            }
            _ => Derived::Nothing,
        }
    }

    fn cleaner(&self, _: &Field) -> Option<&dyn Transform> {
        self.rules.action(self.note)
    }

    fn told(&mut self, _: &[u8]) -> Option<Vec<(Kind, String)>> {
        Some(self.patients.identifiers(self.note))
    }

    fn is_extracted(&self) -> bool {
        self.is_extracted
    }

    fn must_withhold(&mut self, source: &[u8], _: &Record<'_>) -> Option<Withheld> {
        self.open(source);
        self.rules.drops(self.note, self.text.as_ref()?).then_some(Withheld::Rule)
    }

    fn may_withhold(&mut self, _: &[u8], record: &Record<'_>, reason: Withheld) -> bool {
        let (text, duty) = (self.text.as_deref().unwrap_or_default(), self.rules.duty());
        let mut new = String::new();
        let effect = self.apply(record, &mut new);
        match reason {
            Withheld::Rule => {
                let leaves_nothing = matches!(effect, Some(Ok(done)) if done != Effect::Kept);
                duty == Duty::Remove
                    || leaves_nothing && (new.is_empty() || effect != Some(Ok(Effect::Replaced)))
                    || self.rules.drops(self.note, text)
            }
            Withheld::Unusable if duty == Duty::Clean => PlainText::read(text).is_none(),
            Withheld::Unusable => matches!(effect, Some(Err(_))),
            Withheld::Empty => text.is_empty(),
            Withheld::Omitted => self.rules.may_omit,
            _ => false,
        }
    }
}
