//! Lays out FHIR R4 resources as tables, one for each type, so that a mapping can read them.
//!
//! A resource that was entered in error, refuted, cancelled or not done states no fact, and gets no
//! row.

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Read as _};

use medveil_errors::{Coded as _, Message, message};
use medveil_identifiers::code::resident_id::ResidentId;
use medveil_run::{Format, Source};
use serde::Deserialize;
use serde_json::Number;
use serde_json::value::RawValue;

use super::database::Database;
use crate::systems::{SYSTEMS, System};

pub(super) const TABLES: [&str; 11] = [
    "Patient",
    "Encounter",
    "Condition",
    "Procedure",
    "Observation",
    "Immunization",
    "Medication",
    "MedicationRequest",
    "MedicationStatement",
    "MedicationDispense",
    "MedicationAdministration",
];
const PATIENT: [&str; 6] = ["id", "gender", "birth", "death", "name", "identity_number"];
const EVENT: [&str; 13] = [
    "id",
    "patient",
    "encounter",
    "start",
    "stop",
    "recorded",
    "category",
    "medication",
    "code",
    "system",
    "label",
    "value",
    "unit",
];
pub(super) const DATES: [&str; 5] = ["birth", "death", "start", "stop", "recorded"];
const NO_FACT: [&str; 5] = ["entered-in-error", "refuted", "cancelled", "not-done", "not-taken"];
/// The largest resource or Bundle, in bytes.
const MAX_RECORD: u64 = 256 << 20;

/// What every resource has.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Head<'a> {
    resource_type: String,
    id: String,
    #[serde(borrow)]
    entry: Vec<Entry<'a>>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Entry<'a> {
    full_url: String,
    #[serde(borrow)]
    resource: Option<&'a RawValue>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Patient {
    gender: String,
    birth_date: String,
    deceased_date_time: String,
    name: Vec<Name>,
    identifier: Vec<Identifier>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Name {
    text: String,
    family: String,
    given: Vec<Option<String>>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Identifier {
    value: String,
}

/// A clinical resource, or a component of one. Aliases join the names that the types use.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Event<'a> {
    #[serde(alias = "patient")]
    subject: Reference,
    #[serde(alias = "context")]
    encounter: Reference,
    status: String,
    verification_status: Concept,
    do_not_perform: bool,
    #[serde(alias = "effectiveInstant", alias = "performedDateTime", alias = "onsetDateTime")]
    #[serde(alias = "occurrenceDateTime", alias = "authoredOn", alias = "whenHandedOver")]
    effective_date_time: String,
    #[serde(alias = "effectivePeriod", alias = "performedPeriod", alias = "onsetPeriod")]
    period: Period,
    #[serde(alias = "issued", alias = "dateAsserted")]
    recorded_date: String,
    abatement_date_time: String,
    class: Coding,
    /// A list in some types, and a single concept in others.
    #[serde(borrow)]
    category: Option<&'a RawValue>,
    #[serde(alias = "medicationCodeableConcept", alias = "vaccineCode")]
    code: Concept,
    medication_reference: Reference,
    value_quantity: Quantity,
    value_codeable_concept: Concept,
    value_string: String,
    value_integer: Option<i64>,
    value_boolean: Option<bool>,
    #[serde(borrow)]
    component: Vec<Event<'a>>,
    #[serde(borrow)]
    contained: Vec<&'a RawValue>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Reference {
    reference: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Period {
    start: String,
    end: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Concept {
    coding: Vec<Coding>,
    text: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Coding {
    system: String,
    code: String,
    display: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Quantity {
    value: Option<Number>,
    comparator: String,
    unit: String,
    code: String,
}

/// The ids of a Bundle's resources, by their full URLs.
type Ids = BTreeMap<String, String>;

struct Loader<'a> {
    database: &'a Database,
    /// The statement that inserts a row, by resource type.
    inserts: BTreeMap<&'static str, String>,
}

/// Why a record cannot be loaded.
enum Fault {
    /// The parser's own message would quote a value.
    Invalid,
    Database(Message),
}

impl From<serde_json::Error> for Fault {
    fn from(_: serde_json::Error) -> Fault {
        Fault::Invalid
    }
}

/// Creates all [`TABLES`], and fills them from files of resources or Bundles.
pub(super) fn load(files: &[Source], database: &Database) -> Result<(), Message> {
    let mut loader = Loader { database, inserts: BTreeMap::new() };
    for table in TABLES {
        let columns = if table == "Patient" { &PATIENT[..] } else { &EVENT };
        loader.inserts.insert(table, database.create(table, columns.iter().copied())?);
    }
    files.iter().try_for_each(|file| loader.file(file).map_err(|error| error.located(&file.name)))
}

impl Loader<'_> {
    fn file(&self, file: &Source) -> Result<(), Message> {
        let mut reader = BufReader::new(file.open().map_err(|error| error.to_message())?);
        let mut text = String::new();
        for record in 1.. {
            text.clear();
            let mut limited = reader.by_ref().take(MAX_RECORD);
            let read = match file.format {
                Format::FhirNdjson => limited.read_line(&mut text),
                _ => limited.read_to_string(&mut text),
            };
            if read.map_err(|error| error.to_message())? == 0 {
                break;
            }
            let json = text.trim_start_matches('\u{feff}').trim();
            let loaded = if json.is_empty() { Ok(()) } else { self.record(json) };
            loaded.map_err(|fault| match fault {
                Fault::Database(error) => error,
                Fault::Invalid => message!(
                    "mapping.source",
                    "record {record} is not valid FHIR R4, or has more than 256 MiB",
                    "第 {record} 条记录不是有效的 FHIR R4，或超过 256 MiB"
                ),
            })?;
        }
        Ok(())
    }

    fn record(&self, json: &str) -> Result<(), Fault> {
        let head: Head<'_> = serde_json::from_str(json)?;
        let (mut ids, mut resources) = (Ids::new(), Vec::new());
        for Entry { full_url, resource } in
            head.entry.iter().filter(|_| head.resource_type == "Bundle")
        {
            let Some(json) = resource.map(RawValue::get) else { continue };
            let mut inner: Head<'_> = serde_json::from_str(json)?;
            if inner.id.is_empty() {
                inner.id.clone_from(full_url);
            }
            ids.insert(full_url.clone(), inner.id.clone());
            resources.push((inner, json));
        }
        resources.push((head, json));
        ids.remove("");
        resources.iter().try_for_each(|(head, json)| self.resource(head, json, &ids))
    }

    fn resource(&self, head: &Head<'_>, json: &str, ids: &Ids) -> Result<(), Fault> {
        let Some(insert) = self.inserts.get(head.resource_type.as_str()) else { return Ok(()) };
        let insert = |cells: &[&str]| self.database.insert(insert, cells).map_err(Fault::Database);
        if head.resource_type == "Patient" {
            let patient: Patient = serde_json::from_str(json)?;
            let Patient { gender, birth_date, deceased_date_time: death, .. } = &patient;
            let name = patient.name.first().map(Name::whole).unwrap_or_default();
            let mut numbers = patient.identifier.iter().map(|identifier| &*identifier.value);
            let number = numbers.find(|number| ResidentId::parse(number.as_bytes()).is_ok());
            return insert(&[&head.id, gender, birth_date, death, &name, number.unwrap_or("")]);
        }
        let mut event: Event<'_> = serde_json::from_str(json)?;
        if !event.is_fact() {
            return Ok(());
        }
        event.take_contained_medication()?;
        let (patient, encounter) = (event.subject.id(ids), event.encounter.id(ids));
        let start = first([&event.effective_date_time, &event.period.start]);
        let (stop, category) =
            (first([&event.period.end, &event.abatement_date_time]), event.category());
        let medication = event.medication_reference.id(ids);
        // A panel has no result of its own.
        let own = Some(&event).filter(|_| event.component.is_empty() || !event.value().is_empty());
        for part in own.into_iter().chain(&event.component) {
            let ([code, system, label], value) = (part.code.best(), part.value());
            let unit = first([&part.value_quantity.code, &part.value_quantity.unit]);
            insert(&[
                &head.id,
                patient,
                encounter,
                start,
                stop,
                &event.recorded_date,
                &category,
                medication,
                code,
                system,
                label,
                &value,
                unit,
            ])?;
        }
        Ok(())
    }
}

impl Event<'_> {
    fn is_fact(&self) -> bool {
        let verified = self.verification_status.coding.iter().map(|coding| &coding.code);
        let mut states = verified.chain([&self.status]);
        !self.do_not_perform && !states.any(|state| NO_FACT.contains(&state.as_str()))
    }

    fn take_contained_medication(&mut self) -> Result<(), Fault> {
        let Some(id) = self.medication_reference.reference.strip_prefix('#') else { return Ok(()) };
        for json in self.contained.iter().map(|resource| resource.get()) {
            if serde_json::from_str::<Head<'_>>(json)?.id == id {
                self.code = serde_json::from_str::<Event<'_>>(json)?.code;
            }
        }
        Ok(())
    }

    /// The class of an encounter, or the first category of an observation.
    fn category(&self) -> String {
        let listed = self.category.and_then(|json| serde_json::from_str(json.get()).ok());
        let listed: Vec<Concept> = listed.unwrap_or_default();
        listed.iter().flat_map(|concept| &concept.coding).next().unwrap_or(&self.class).code.clone()
    }

    fn value(&self) -> String {
        let Quantity { value, comparator, .. } = &self.value_quantity;
        let [code, _, label] = self.value_codeable_concept.best();
        (value.as_ref().map(|number| format!("{comparator}{number}")))
            .or(self.value_integer.map(|number| number.to_string()))
            .or(self.value_boolean.map(|truth| truth.to_string()))
            .unwrap_or_else(|| first([&self.value_string, label, code]).to_owned())
    }
}

impl Concept {
    /// The code, system and label of the coding in the most preferred system.
    fn best(&self) -> [&str; 3] {
        let rank = |coding: &&Coding| {
            let id = System::find(&coding.system).map(|system| system.id);
            SYSTEMS.iter().position(|system| Some(system.id) == id).unwrap_or(SYSTEMS.len())
        };
        match self.coding.iter().filter(|coding| !coding.code.is_empty()).min_by_key(rank) {
            Some(best) => [&best.code, &best.system, first([&best.display, &self.text])],
            None => ["", "", &self.text],
        }
    }
}

impl Reference {
    fn id<'a>(&'a self, ids: &'a Ids) -> &'a str {
        let current = self.reference.split("/_history/").next().unwrap_or_default();
        let listed = ids.get(current).map(|id| &**id);
        listed.or_else(|| current.rsplit(['/', ':']).next()).unwrap_or("")
    }
}

impl Name {
    fn whole(&self) -> String {
        let given = self.given.iter().flatten().map(String::as_str);
        let parts = Vec::from_iter([self.family.as_str()].into_iter().chain(given)).join(" ");
        first([&self.text, &parts]).to_owned()
    }
}

fn first<const N: usize>(texts: [&str; N]) -> &str {
    texts.into_iter().find(|text| !text.is_empty()).unwrap_or_default()
}
