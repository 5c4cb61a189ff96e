//! Lays out FHIR R4 resources as tables, one for each type, so that a mapping can read them.
//!
//! A resource that [states no fact](Entry::is_fact) gets no row. Such are drafts, proposals and
//! differential diagnoses, and whatever was entered in error, refuted, cancelled or not done.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Read as _};

use medveil_clinical_record::{ClinicalTime, Coding, Concept, Entry, ResultValue, Warning};
use medveil_clinical_record::{Section, State, fhir, json};
use medveil_errors::{Coded as _, Message, message};
use medveil_identifiers::code::resident_id::ResidentId;
use medveil_run::{Format, Source};
use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

use super::database::Database;
use crate::model::Domain;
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
/// The largest resource or Bundle, in bytes.
const MAX_RECORD: u64 = 256 << 20;

/// What every resource has.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Head<'a> {
    resource_type: String,
    id: String,
    #[serde(borrow)]
    entry: Vec<BundleEntry<'a>>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct BundleEntry<'a> {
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

/// The ids of a Bundle's resources, by their full URLs.
type Ids = BTreeMap<String, String>;

struct Loader<'a> {
    database: &'a Database,
    /// The statement that inserts a row, by resource type.
    inserts: BTreeMap<&'static str, String>,
    unclear: RefCell<BTreeMap<Domain, u64>>,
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

/// Creates all [`TABLES`], and fills them from files of resources or Bundles. Returns how many
/// rows were left out because their status or a modifier is not understood.
pub(super) fn load(
    files: &[Source],
    database: &Database,
) -> Result<BTreeMap<Domain, u64>, Message> {
    let mut loader = Loader { database, inserts: BTreeMap::new(), unclear: RefCell::default() };
    for table in TABLES {
        let columns = if table == "Patient" { &PATIENT[..] } else { &EVENT };
        loader.inserts.insert(table, database.create(table, columns.iter().copied())?);
    }
    files
        .iter()
        .try_for_each(|file| loader.file(file).map_err(|error| error.located(&file.name)))?;
    Ok(loader.unclear.into_inner())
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
        for BundleEntry { full_url, resource } in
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
        let mut resource = json::parse(json.as_bytes()).ok_or(Fault::Invalid)?;
        let [patient, encounter, medication] =
            [&["subject", "patient"][..], &["encounter", "context"], &["medicationReference"]]
                .map(|names| referenced_id(&resource, names, ids));
        let mut contained = json::items(&resource["contained"]).iter();
        let drug = medication.strip_prefix('#').and_then(|id| contained.find(|it| it["id"] == id));
        let drug = drug.map(fhir::concept);
        for entry in &fhir::read_facts(&mut resource) {
            if entry.states.contains(&State::Unrecognised) {
                *self.unclear.borrow_mut().entry(domain(entry.section)).or_default() += 1;
            }
            if !entry.is_fact() {
                continue;
            }
            let [code, system, label] = best_coding(drug.as_ref().unwrap_or(&entry.concept));
            let [start, stop, recorded] = times(entry);
            let category = entry.categories.iter().find_map(Concept::coding);
            let unit = entry.quantity().map_or("", |it| first([&it.unit_code, &it.unit]));
            insert(&[
                &head.id,
                &patient,
                &encounter,
                &start,
                &stop,
                &recorded,
                category.map_or("", |coding| &coding.code),
                &medication,
                code,
                system,
                label,
                &value(entry),
                unit,
            ])?;
        }
        Ok(())
    }
}

fn domain(section: Section) -> Domain {
    match section {
        Section::Visits => Domain::Visit,
        Section::Diagnoses => Domain::Condition,
        Section::Procedures => Domain::Procedure,
        Section::Results => Domain::Measurement,
        _ => Domain::Drug,
    }
}

/// The start, the end and the time of recording. An unreadable time stands for a missing start, so
/// that the mapper counts it.
fn times(entry: &Entry) -> [String; 3] {
    let [start, stop, recorded] =
        [entry.start, entry.end, entry.recorded].map(|time| time.map(ClinicalTime::to_iso));
    let unreadable = entry.warnings.iter().find_map(|warning| match warning {
        Warning::UnreadableTime(text) => Some(text.clone()),
        _ => None,
    });
    [start.or(unreadable), stop, recorded].map(Option::unwrap_or_default)
}

fn value(entry: &Entry) -> String {
    match &entry.value {
        Some(ResultValue::Quantity(quantity)) => quantity.amount(),
        Some(ResultValue::Concept(concept)) => {
            let [code, _, label] = best_coding(concept);
            first([label, code]).to_owned()
        }
        Some(ResultValue::Boolean(truth)) => truth.to_string(),
        Some(ResultValue::Text(text)) => text.clone(),
        None => String::new(),
    }
}

/// The code, system and label of the coding in the most preferred system.
fn best_coding(concept: &Concept) -> [&str; 3] {
    let rank = |coding: &&Coding| {
        let id = System::find(&coding.system).map(|system| system.id);
        SYSTEMS.iter().position(|system| Some(system.id) == id).unwrap_or(SYSTEMS.len())
    };
    match concept.codings.iter().filter(|coding| !coding.code.is_empty()).min_by_key(rank) {
        Some(best) => [&best.code, &best.system, first([&best.display, &concept.text])],
        None => ["", "", &concept.text],
    }
}

/// The id to which the first of these elements refers.
fn referenced_id(resource: &Value, names: &[&str], ids: &Ids) -> String {
    let reference = names.iter().find_map(|name| resource[name]["reference"].as_str());
    let current = reference.and_then(|text| text.split("/_history/").next()).unwrap_or_default();
    let listed = ids.get(current).map(String::as_str);
    listed.or_else(|| current.rsplit(['/', ':']).next()).unwrap_or_default().to_owned()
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
