//! Lists a CDA document and its release for the visitor and the checker. Each element is a group,
//! and each attribute and text a field.

use std::collections::HashMap;

use medveil_decisions::fields::{
    Derived, Duty, Field, FieldPair, FieldReader, Fields, Malformed, Place, RecordPair, Role,
    SourceField,
};
use medveil_decisions::{ContentKind, Withheld};
use medveil_deid_core::action::{Cell, Effect, Secret, Transform};
use medveil_deid_core::csv::encoding::Encoding;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::relabel::Fact;
use medveil_deid_core::study::Record;
use medveil_documents::Container;
use medveil_documents::cda::{self, Cda, Part, People, Side, Spelling, Value};
use medveil_intake::formats::documents;
use medveil_intake::source::Source;

use super::kind_rules::{BoundRule, DocumentRules};
use super::text_patients::TextPatients;

/// The reader of one document.
pub(crate) struct CdaReader<'a> {
    rules: &'a DocumentRules,
    patients: &'a TextPatients,
    document: &'a Source,
    encoding: Option<Encoding>,
    places: Places,
    /// The values of the source that rules decide about. [`Field::note`] is an index plus one.
    values: Vec<SourceValue<'a>>,
    /// The indexes of those with a kind, by their positions.
    by_position: HashMap<u32, usize>,
    /// Those whom the source names.
    people: People,
}

/// A value with all that its action needs.
struct SourceValue<'a> {
    text: String,
    kind: Option<Kind>,
    rule: Option<&'a BoundRule>,
    /// That of its own rule.
    duty: Duty,
    occurrence: u32,
    spelling: Spelling,
    /// The index of a value that must be unchanged if this one is released.
    repeats: Option<usize>,
}

/// The names of places, such as `patient/birthTime/@value`.
#[derive(Default)]
struct Places {
    names: Vec<String>,
    numbers: HashMap<String, Place>,
}

/// An element that has begun.
struct OpenElement {
    /// The index of its group.
    group: usize,
    /// Its name after that of its parent.
    path: String,
}

impl<'a> CdaReader<'a> {
    pub(super) fn new(
        rules: &'a DocumentRules,
        patients: &'a TextPatients,
        document: &'a Source,
        encoding: Option<Encoding>,
    ) -> Self {
        let (places, values, by_position, people) = Default::default();
        CdaReader { rules, patients, document, encoding, places, values, by_position, people }
    }

    fn list(&mut self, document: &Cda<'_>, side: Side, fields: &mut Fields) {
        let patient = self.patients.id(self.document).map(|id| fields.add_patient(id));
        let (mut open, mut name) = (Vec::<OpenElement>::new(), String::new());
        document.read(side, &mut |part| {
            let path = open.last().map_or("", |element| element.path.as_str());
            match part {
                Part::Start([prefix, own]) => {
                    let parent = path.rsplit('/').next().unwrap_or_default();
                    let path = [parent, "/", prefix, own].concat();
                    let (place, role) = (self.places.number(&path), role_of_element(&path));
                    let duty = Duty::Sequence;
                    let group =
                        fields.open(Field { place, duty, role, patient, ..Field::default() });
                    open.push(OpenElement { group, path });
                }
                Part::Value(key, value) => {
                    name.clear();
                    name.extend([path, if key == cda::TEXT { "/" } else { "/@" }, key]);
                    let (field, text) = self.field(value, side);
                    let first = fields.len();
                    fields.push(Field { place: self.places.number(&name), patient, ..field }, text);
                    if let Some(kind) = field.kind.and_then(content_kind) {
                        fields.add_content(kind, first);
                    }
                }
                // Closing would drop an empty element, and a release must not add even that.
                Part::End => match open.pop() {
                    Some(element) if element.group + 1 < fields.len() => {
                        fields.close(element.group)
                    }
                    _ => {}
                },
            }
        });
    }

    /// A value's field, apart from its place and its patient.
    fn field<'v>(&mut self, value: Value<'v>, side: Side) -> (Field, &'v str) {
        let (found, spelling, repeats) = match value {
            Value::Unwanted(text) => return (Field::default(), text),
            Value::Structure(text) => {
                return (Field { duty: Duty::Keep, ..Field::default() }, text);
            }
            Value::Field { field, spelling, repeats } => (field, spelling, repeats),
        };
        let (kind, role) = (found.kind, role_of_value(&found, repeats.is_some()));
        if side == Side::Released {
            return (Field { kind, role, ..Field::default() }, found.value);
        }

        self.people.add(&found);
        let is_overruled = self.rules.overrules(&found);
        let rule = kind.and_then(|kind| self.rules.rule(kind, found.place[1]));
        let own = match kind {
            _ if is_overruled => Duty::Remove,
            Some(kind) => self.rules.duty(kind),
            None => Duty::Keep,
        };

        // The name of a code stays only beside that very code.
        let repeats = repeats.and_then(|position| self.by_position.get(&position).copied());
        let duty = match (own, repeats.map(|at| self.values[at].duty)) {
            (_, Some(Duty::Remove)) => Duty::Remove,
            (Duty::Keep, Some(Duty::Derive)) => Duty::Derive,
            _ => own,
        };

        if kind.is_some() {
            self.by_position.insert(found.position, self.values.len());
        }
        let (text, occurrence) = (found.value.to_owned(), found.occurrence());
        self.values.push(SourceValue {
            text,
            kind,
            rule,
            duty: own,
            occurrence,
            spelling,
            repeats,
        });
        let rule = rule.filter(|_| !is_overruled).map(|rule| rule.index as u16);
        let note = self.values.len() as u32;
        (Field { duty, role, kind, rule, note, ..Field::default() }, found.value)
    }

    fn value(&self, field: &Field) -> Option<&SourceValue<'a>> {
        self.values.get((field.note as usize).checked_sub(1)?)
    }

    /// The effect of a value's own rule, if it needs no detector.
    fn apply(&self, value: &SourceValue<'_>, record: &Record<'_>, out: &mut String) -> Effect {
        match (value.duty, value.rule.zip(value.kind)) {
            (Duty::Keep, _) => Effect::Kept,
            (Duty::Derive, Some((rule, kind))) => {
                let subject = self.patients.id(self.document).map(Secret);
                let occurrence = value.occurrence;
                let cell = Cell { value: Secret(&value.text), subject, record, occurrence };
                self.rules.apply(rule, kind, &cell, out).unwrap_or(Effect::Removed)
            }
            _ => Effect::Removed,
        }
    }

    /// Whether an action other than `clean-text` changes a value or removes it.
    fn is_changed(&self, value: &SourceValue<'_>, record: &Record<'_>) -> bool {
        let mut new = String::new();
        match self.apply(value, record, &mut new) {
            Effect::Kept => false,
            Effect::Replaced => new != value.text,
            Effect::Removed | Effect::DropRecord => value.duty != Duty::Clean,
        }
    }

    /// Whether a filter drops the document for this value, or its action does.
    fn drops(&self, value: &SourceValue<'_>, record: &Record<'_>) -> bool {
        value.kind.is_some_and(|kind| self.rules.filters.drops(kind, &value.text))
            || self.apply(value, record, &mut String::new()) == Effect::DropRecord
    }
}

impl FieldReader for CdaReader<'_> {
    fn read(&mut self, pair: RecordPair<'_>, fields: &mut FieldPair) -> Result<(), Malformed> {
        self.values.clear();
        self.by_position.clear();
        self.people = People::default();
        let xml = documents::extract(self.document, Container::Cda, pair.source, self.encoding);
        let xml = xml.map_err(|_| Malformed::Source)?.text;
        let source = Cda::parse(&xml).map_err(|_| Malformed::Source)?;
        let source = source.reading_hidden(self.document.reads_hidden_text());
        self.list(&source, Side::Source, &mut fields.source);

        if let Some(released) = pair.released {
            let xml = str::from_utf8(released).map_err(|_| Malformed::Released)?;
            let released = Cda::parse(xml).map_err(|_| Malformed::Released)?;
            self.list(&released, Side::Released, &mut fields.released);
        }
        Ok(())
    }

    fn name(&self, place: Place) -> &str {
        self.places.names[place.0 as usize].trim_start_matches('/')
    }

    fn derive(&mut self, field: SourceField<'_>, out: &mut String) -> Derived {
        let Some(value) = self.value(field.field) else { return Derived::Nothing };
        if value.repeats.is_some_and(|at| self.is_changed(&self.values[at], field.record)) {
            return Derived::Nothing;
        }
        let mut new = String::new();
        let (new, derived) = match (self.apply(value, field.record, &mut new), value.rule) {
            (Effect::Kept, _) => (value.text.as_str(), Derived::New),
            (Effect::Replaced, Some(rule)) => (new.trim(), rule.replaced()),
            _ => return Derived::Nothing,
        };
        match value.spelling.spell(&value.text, new) {
            None => Derived::Nothing,
            Some(spelt) if spelt == value.text && derived == Derived::New => Derived::Same,
            Some(spelt) => {
                out.push_str(&spelt);
                derived
            }
        }
    }

    fn cleaner(&self, field: &Field) -> Option<&dyn Transform> {
        Some(&*self.value(field)?.rule?.action)
    }

    fn told(&mut self, _: &[u8]) -> Option<Vec<(Kind, String)>> {
        let mut told = self.people.everybody.clone();
        told.sort();
        told.dedup();
        told.extend(self.patients.identifiers(self.document));
        Some(told)
    }

    fn shows(&self, cleaned: &str, released: &str) -> bool {
        cda::shows(cleaned, released)
    }

    /// Headings and questions tell the kinds of many values, and attachments are extracted.
    fn is_extracted(&self) -> bool {
        true
    }

    fn must_withhold(&mut self, _: &[u8], record: &Record<'_>) -> Option<Withheld> {
        // A run may never come to a value within one that it removes, but it reads all identifiers
        // of the patient.
        let mut values = self.values.iter();
        let is_dropped = values.any(|value| match value.kind {
            Some(kind) if cda::number_rank(kind).is_some() => self.drops(value, record),
            kind => kind.is_some_and(|kind| self.rules.filters.drops(kind, &value.text)),
        });
        is_dropped.then_some(Withheld::Rule)
    }

    fn may_withhold(&mut self, _: &[u8], record: &Record<'_>, reason: Withheld) -> bool {
        reason == Withheld::Rule && self.values.iter().any(|value| self.drops(value, record))
    }
}

impl Places {
    fn number(&mut self, name: &str) -> Place {
        if let Some(place) = self.numbers.get(name) {
            return *place;
        }
        let place = Place(self.names.len() as u32);
        self.names.push(name.to_owned());
        self.numbers.insert(name.to_owned(), place);
        place
    }
}

fn role_of_element(path: &str) -> Role {
    match path {
        "recordTarget/patientRole" => Role::Patient,
        "/ClinicalDocument" | "section/entry" => Role::Entry,
        _ => Role::None,
    }
}

fn role_of_value(field: &cda::Field<'_>, repeats: bool) -> Role {
    match field.kind.and_then(Fact::from_kind) {
        _ if field.attribute.is_some() => Role::Trait,
        Some(fact) if !fact.is_uniform() => Role::Fact,
        _ if repeats => Role::Detail,
        _ => Role::None,
    }
}

fn content_kind(kind: Kind) -> Option<ContentKind> {
    match kind {
        Kind::LaboratoryValue | Kind::Measure => Some(ContentKind::Result),
        Kind::DiagnosisCode | Kind::Drug | Kind::Procedure => Some(ContentKind::Concept),
        Kind::FreeText => Some(ContentKind::Text),
        _ => None,
    }
}
