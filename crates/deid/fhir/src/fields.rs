//! Lists the values of a record with what the plan requires of each, and those of its release.
//!
//! It reads by itself, and shares with the executor only what follows from plan and key: the
//! [automaton](crate::automaton), the patients of resources and the result of an action.
//!
//! | JSON | fields |
//! |---|---|
//! | an object | a group |
//! | an element that may repeat | a sequence |
//! | `resourceType` | a group without members, whose place is the type |
//! | a string, a number, `true`, `false` | a value; strings have other places than the rest |
//! | a value under a property that FHIR R4 lacks | a value at `*` that begins with its properties |
//! | a mask, a security label | none: they are compared with their fixed texts |
//! | `null`, `""`, `{}`, `[]` under a known property | none |

use std::sync::Arc;

use foldhash::HashMap;
use medveil_decisions::fields::{
    CleanerInput, Derived, Duty, Exemption, Field, FieldPair, FieldReader, Fields, Malformed,
    Place, RecordPair, Role, SourceField,
};
use medveil_decisions::{Decision, Withheld};
use medveil_deid_core::action::{Effect, Transform};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::study::Record;

use self::lister::{Lister, Side, remove};
use self::notes::{Derivation, SourceNotes};
use self::places::Places;
use crate::actions::{ActionMemory, Actions, Operand};
use crate::concepts::{CLINICAL, codings_with_label, is_standard};
use crate::conditional::ConditionalReferences;
use crate::content::Content;
use crate::facts::{may_hold_patient, table};
use crate::named::named;
use crate::node::Node;
use crate::people::PatientFinder;
use crate::plain_text::{PLAIN_MEDIA_TYPE, Wrapping, without_id};
use crate::records::json_of;
use crate::rules::FhirRules;
use crate::scan::Token;
use crate::selection::{Filter, FilterScratch};

mod duties;
mod lister;
mod notes;
mod places;

/// The reader of FHIR records for one thread.
pub struct FhirFields<'a> {
    rules: &'a FhirRules,
    places: Places,
    notes: SourceNotes,
    filters: Vec<FilterScratch>,
    memory: ActionMemory,
    /// The numbers of the patients of a Bundle.
    patients: HashMap<String, u32>,
    /// The JSON of the last source record; empty until an action needs it.
    source: String,
    /// Whether a rule drops that record.
    is_dropped: bool,
    /// Whether the targets of searches are taken from the decisions.
    is_part: bool,
    /// Whether the run must have removed all that repeats the traits of patients.
    is_recoded: bool,
}

impl<'a> FhirFields<'a> {
    /// With `reads_hidden`, the text of an attachment includes what is covered or invisible.
    pub fn new(rules: &'a FhirRules, reads_hidden: bool) -> Self {
        FhirFields {
            rules,
            places: Places::new(),
            notes: SourceNotes::new(rules, reads_hidden),
            filters: rules.filters.iter().map(Filter::scratch).collect(),
            memory: ActionMemory::new(rules),
            patients: HashMap::default(),
            source: String::new(),
            is_dropped: false,
            is_part: false,
            is_recoded: false,
        }
    }

    /// States whether the records are a part of a dataset, whose searches may lead to others.
    #[must_use]
    pub fn of_part(self, is_part: bool) -> Self {
        FhirFields { is_part, ..self }
    }

    /// States whether the patients of the release are known to be recoded.
    #[must_use]
    pub fn recoded(self, is_recoded: bool) -> Self {
        FhirFields { is_recoded, ..self }
    }

    /// Whether the rules release a trait of a patient in a record, which local recoding then gets.
    pub fn has_traits(&mut self, record: &[u8]) -> bool {
        let mut fields = Fields::default();
        if !may_hold_patient(record) || self.read_source(record, &mut fields).is_none() {
            return false;
        }
        let patients = (0..fields.len()).filter(|at| fields.field(*at).role == Role::Patient);
        let mut values = patients.flat_map(|at| fields.values_in(at)).map(|at| fields.field(at));
        values.any(|field| field.role == Role::Trait && field.duty != Duty::Remove)
    }

    fn read_source(&mut self, source: &[u8], fields: &mut Fields) -> Option<()> {
        self.notes.clear();
        self.source.clear();
        self.is_dropped = false;
        if self.is_part {
            self.memory.patients = self.rules.patient_finder();
        }
        self.memory.patients.begin_record();

        // A resource may name its patient after its first values, or by a later entry.
        let text = self.list(source, Side::Source, fields)?;
        self.assign_patients(text, fields);
        self.remove_dropped(text, fields);
        if self.is_recoded {
            self.remove_repeated_traits(fields);
        }
        Some(())
    }

    /// Returns the JSON of the record; `None` if it is malformed.
    fn list<'r>(
        &mut self,
        record: &'r [u8],
        side: Side<'_>,
        fields: &mut Fields,
    ) -> Option<&'r str> {
        let text = simdutf8::basic::from_utf8(json_of(record)).ok()?;
        let mut lister =
            Lister::new(text, side, self.rules, &mut self.places, &mut self.notes, fields);
        lister.record().ok()?;
        Some(text)
    }

    fn assign_patients(&mut self, text: &str, fields: &mut Fields) {
        let (finder, resources) = (&mut self.memory.patients, &self.notes.resources);
        self.patients.clear();
        for (resource, group) in (0..).zip(&self.notes.groups) {
            if !finder.find_patient(text, resources, resource) || finder.canonical().is_empty() {
                continue;
            }
            let id = finder.canonical();
            let patient = self.patients.get(id).copied().unwrap_or_else(|| fields.add_patient(id));
            if self.notes.groups.len() > 1 && !self.patients.contains_key(id) {
                self.patients.insert(id.to_owned(), patient);
            }
            for at in fields.extent(*group) {
                fields.field_mut(at).patient = Some(patient);
            }
        }
    }

    /// Removes the resources that a filter drops, or whose patients a roster leaves out.
    fn remove_dropped(&mut self, text: &str, fields: &mut Fields) {
        if self.rules.filters.is_empty() && self.rules.lookup().is_none() {
            return;
        }
        // Filters fail on a record of an unknown type, of which nothing may be released anyway.
        let unselected =
            Filter::unselected(&self.rules.filters, text, &mut self.filters).unwrap_or_default();

        let (resources, mut is_dropped) = (&self.notes.resources, Vec::new());
        for (resource, group) in (0..).zip(&self.notes.groups) {
            let patient = self.memory.patients.find_enrolled(text, resources, resource);
            let offset = resources.get(resource).at as u32;
            if unselected.binary_search(&offset).is_ok()
                || patient.is_some_and(|patient| self.rules.leaves_out(patient))
            {
                self.is_dropped |= resource == 0;
                remove(fields, fields.extent(*group));
                is_dropped.resize(fields.len(), false);
                is_dropped[fields.extent(*group)].fill(true);
            }
        }
        fields.forget_content(|at| is_dropped.get(at) == Some(&true));
    }

    fn remove_repeated_traits(&self, fields: &mut Fields) {
        for at in 0..fields.len() {
            if self.places.repeats_trait(fields.field(at).place) {
                remove(fields, at..at + 1);
            }
        }
    }

    /// Keeps what the actions on the last source record read.
    fn prepare_actions(&mut self, source: &[u8], decisions: Option<&[Decision]>) {
        if !self.source.is_empty() {
            return;
        }
        self.source.push_str(simdutf8::basic::from_utf8(json_of(source)).unwrap_or_default());
        if let Some(decisions) = decisions.filter(|_| self.is_part) {
            let references = Arc::new(ConditionalReferences::from_decisions(decisions));
            self.memory.patients = PatientFinder::new(references, self.rules.patients.clone());
        }
    }

    fn apply(
        &mut self,
        operand: &Operand,
        token: Token,
        record: &Record<'_>,
        out: &mut String,
    ) -> Derived {
        let mut actions = Actions {
            text: &self.source,
            resources: &self.notes.resources,
            rules: self.rules,
            record,
            memory: &mut self.memory,
        };
        match actions.apply(operand, &token.of(&self.source)) {
            Ok(Effect::Replaced) => {}
            Ok(Effect::Kept) => return Derived::Same,
            Ok(Effect::Removed | Effect::DropRecord) | Err(_) => return Derived::Nothing,
        }

        match Wrapping::of_type(operand.ty) {
            Some(wrapping) => out.push_str(&wrapping.unwrapped(&self.memory.value)),
            None => out.push_str(&self.memory.value),
        }
        if self.rules.action(operand.rule).is_noisy { Derived::Noised } else { Derived::New }
    }

    /// Why the label of a concept in the object at `holder` may stay as it is.
    fn exemption(&self, label: SourceField<'_>, content: Content, holder: usize) -> Exemption {
        if !matches!(content, Content::Display | Content::ConceptText) {
            return Exemption::None;
        }
        let object = Node { bytes: self.source.as_bytes(), at: holder };
        let codings = codings_with_label(object, content, label.value);
        let mut elements = self.name(label.field.place).rsplit('.').skip(1);
        let element = elements.find(|element| *element != "coding").unwrap_or_default();

        if content == Content::ConceptText
            && codings.iter().any(|coding| is_standard(coding.bytes, coding.at))
        {
            Exemption::Catalogue
        } else if CLINICAL.contains(&element)
            && codings.iter().any(|coding| coding.member_text("code").is_some())
        {
            Exemption::Concept
        } else {
            Exemption::None
        }
    }
}

impl FieldReader for FhirFields<'_> {
    fn read(&mut self, pair: RecordPair<'_>, fields: &mut FieldPair) -> Result<(), Malformed> {
        self.read_source(pair.source, &mut fields.source).ok_or(Malformed::Source)?;
        if let Some(released) = pair.released {
            self.list(released, Side::Released, &mut fields.released).ok_or(Malformed::Released)?;
        }
        Ok(())
    }

    fn name(&self, place: Place) -> &str {
        self.places.name(place)
    }

    fn derive(&mut self, field: SourceField<'_>, out: &mut String) -> Derived {
        self.prepare_actions(field.source, field.decisions);
        match self.notes.derivation(field.field) {
            Some(&Derivation::Action { operand, token }) => {
                self.apply(&operand, token, field.record, out)
            }
            Some(Derivation::Substitute(value)) => {
                out.push_str(value);
                Derived::New
            }
            Some(Derivation::MediaType { holder }) if self.notes.documents.contains(holder) => {
                out.push_str(PLAIN_MEDIA_TYPE);
                Derived::New
            }
            Some(Derivation::Text { .. }) => Derived::Nothing,
            Some(Derivation::MediaType { .. }) | None => Derived::Same,
        }
    }

    fn cleaner(&self, field: &Field) -> Option<&dyn Transform> {
        let Derivation::Text { operand, .. } = self.notes.derivation(field)? else { return None };
        Some(self.rules.action(operand.rule).transform.as_ref()?.of(operand.form))
    }

    fn cleaner_input(&mut self, field: SourceField<'_>) -> CleanerInput {
        self.prepare_actions(field.source, field.decisions);
        let mut input = CleanerInput {
            text: field.value.to_owned(),
            subject: None,
            exemption: Exemption::None,
        };
        let Some(&Derivation::Text { operand, content }) = self.notes.derivation(field.field)
        else {
            return input;
        };

        let (finder, resources) = (&mut self.memory.patients, &self.notes.resources);
        if finder.find_patient(&self.source, resources, operand.position.resource) {
            input.text = without_id(field.value, finder.raw()).into_owned();
        }
        if finder.find_subject(&self.source, resources, operand.position.resource) {
            input.subject = Some(finder.canonical().to_owned());
        }
        input.exemption = self.exemption(field, content, operand.position.holder);
        input
    }

    fn told(&mut self, source: &[u8]) -> Option<Vec<(Kind, String)>> {
        simdutf8::basic::from_utf8(json_of(source)).ok().map(named)
    }

    fn must_withhold(&mut self, _: &[u8], _: &Record<'_>) -> Option<Withheld> {
        self.is_dropped.then_some(Withheld::Rule)
    }

    fn may_withhold(&mut self, _: &[u8], _: &Record<'_>, reason: Withheld) -> bool {
        let ty = self.notes.resources.type_name(0);
        match reason {
            Withheld::Rule => self.is_dropped,
            Withheld::Omitted => {
                self.rules.recodes_visits && ty.is_some_and(|ty| table(ty).is_list())
            }
            Withheld::Unusable => ty.is_none() || self.notes.may_lose_meaning,
            _ => false,
        }
    }
}
