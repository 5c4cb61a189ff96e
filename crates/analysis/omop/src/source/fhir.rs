//! Lays out FHIR R4 resources as tables, one for each type, so that a mapping can read them.
//!
//! A resource that [states no fact](Entry::is_fact) gets no row. Such are drafts, proposals and
//! differential diagnoses, and whatever was entered in error, refuted, cancelled or not done.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead as _, BufReader, Read as _};

use medveil_clinical_record::{ClinicalTime, Coding, Concept, Entry, ResultValue, Warning};
use medveil_clinical_record::{Section, State, fhir, json};
use medveil_deid_core::job::Job;
use medveil_errors::{Coded as _, Message, message};
use medveil_identifiers::code::resident_id::ResidentId;
use medveil_run::{Format, Source};
use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

use super::database::{Database, check_interrupt};
use super::typing::Type;
use crate::balance::{Accounts, Fate};
use crate::model::Domain;
use crate::systems::{SYSTEMS, System};
use crate::units::ucum;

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
const EVENT: [&str; 19] = [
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
    "value_code",
    "range_low",
    "range_high",
    "days",
    "quantity",
    "refills",
];
const DATES: [&str; 5] = ["birth", "death", "start", "stop", "recorded"];
/// Elements that say nothing about the patient.
const BOOKKEEPING: [&str; 3] = ["resourceType", "id", "meta"];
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

/// The ids of a Bundle's resources, by their full URLs.
pub(super) type Ids = BTreeMap<String, String>;

pub(super) struct Loader<'a> {
    database: &'a Database,
    accounts: &'a mut Accounts,
    /// The statement that inserts a row, by resource type.
    inserts: BTreeMap<&'static str, String>,
    /// The id and code of each Medication. Bundles repeat them, and a join would repeat the orders.
    medications: BTreeSet<[String; 2]>,
    /// The entries that are left out because their status or a modifier is not understood.
    pub(super) unclear: BTreeMap<Domain, u64>,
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

impl<'a> Loader<'a> {
    /// Creates all [`TABLES`].
    pub(super) fn new(
        database: &'a mut Database,
        accounts: &'a mut Accounts,
    ) -> Result<Loader<'a>, Message> {
        let mut inserts = BTreeMap::new();
        for table in TABLES {
            inserts.insert(table, database.create(table, columns(table).iter().copied())?);
        }
        PATIENT.iter().chain(&EVENT).for_each(|name| database.declare(name, Type::TextCell));
        DATES.iter().for_each(|name| database.declare(name, Type::DateCell));
        let (medications, unclear) = Default::default();
        Ok(Loader { database, accounts, inserts, medications, unclear })
    }

    /// Loads files of resources or Bundles.
    pub(super) fn load(&mut self, files: &[Source], job: &Job<'_>) -> Result<(), Message> {
        files.iter().try_for_each(|it| self.file(it, job).map_err(|error| error.located(&it.name)))
    }

    /// Enters a record in the balance, and returns its number.
    pub(super) fn count(&mut self, kind: &str, fate: Fate) -> usize {
        let account = self.accounts.entry(kind.to_owned()).or_default();
        account.fates.raise(account.rows, fate);
        account.rows += 1;
        account.rows - 1
    }

    /// Lists a filled field that no table holds.
    pub(super) fn add_unread(&mut self, kind: &str, field: String) {
        self.accounts.entry(kind.to_owned()).or_default().filled.insert(field);
    }

    pub(super) fn resource(
        &mut self,
        kind: &str,
        id: &str,
        mut resource: Value,
        ids: &Ids,
    ) -> Result<(), Message> {
        match kind {
            "Patient" => self.patient(id, &mut resource)?,
            _ if TABLES.contains(&kind) => self.event(kind, id, &mut resource, ids)?,
            _ => drop(self.count(kind, Fate::Unread)),
        }
        // Reading has removed the elements that the tables hold.
        let account = self.accounts.entry(kind.to_owned()).or_default();
        for (name, element) in resource.as_object_mut().into_iter().flatten() {
            if !BOOKKEEPING.contains(&name.as_str()) && json::prune(element) {
                account.filled.insert(format!("{kind}.{name}"));
            }
        }
        Ok(())
    }

    fn file(&mut self, file: &Source, job: &Job<'_>) -> Result<(), Message> {
        let mut reader = BufReader::new(file.content().map_err(|error| error.to_message())?);
        let mut text = String::new();
        for record in 1.. {
            check_interrupt(job)?;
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

    fn record(&mut self, json: &str) -> Result<(), Fault> {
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
        if head.resource_type != "Bundle" {
            resources.push((head, json));
        }
        ids.remove("");
        for (Head { resource_type: kind, id, .. }, json) in resources {
            if TABLES.contains(&kind.as_str()) {
                let resource = json::parse(json.as_bytes()).ok_or(Fault::Invalid)?;
                self.resource(&kind, &id, resource, &ids).map_err(Fault::Database)?;
            } else {
                self.count(if kind.is_empty() { "JSON record" } else { &kind }, Fate::Unread);
            }
        }
        Ok(())
    }

    fn patient(&mut self, id: &str, resource: &mut Value) -> Result<(), Message> {
        let [gender, birth, death] =
            ["/gender", "/birthDate", "/deceasedDateTime"].map(|path| text(&take(resource, path)));
        let name = json::items(&take(resource, "/name")).first().map(whole_name);
        let mut numbers = json::items(&resource["identifier"]).iter().map(|it| text(&it["value"]));
        let number = numbers.find(|number| ResidentId::parse(number.as_bytes()).is_ok());
        let [name, number] = [name, number].map(Option::unwrap_or_default);
        let record = self.count("Patient", Fate::Unread);
        self.insert("Patient", (record, 0), &[id, &gender, &birth, &death, &name, &number])
    }

    fn event(
        &mut self,
        kind: &str,
        id: &str,
        resource: &mut Value,
        ids: &Ids,
    ) -> Result<(), Message> {
        let entries = fhir::read_facts(resource);
        let Some(whole) = entries.first() else { return Ok(()) };
        let prepared = text(&take(resource, "/whenPrepared"));
        let named = text(&resource["medicationReference"]["display"]);
        let [patient, encounter, medication] =
            [&["subject", "patient"][..], &["encounter", "context"], &["medicationReference"]]
                .map(|names| referenced_id(resource, names, ids));
        let mut contained = json::items(&resource["contained"]).iter();
        let drug = medication.strip_prefix('#').and_then(|id| contained.find(|it| it["id"] == id));
        let drug = drug.map(fhir::concept);
        let [days, quantity, refills] = match whole.section {
            Section::Medications => supply(resource),
            _ => Default::default(),
        };
        let mut range = whole
            .quantity()
            .filter(|_| whole.parent.is_none())
            .and_then(|result| normal_range(resource, first([&result.unit_code, &result.unit])));
        let fate = self.fate_on_loading(kind, id, whole);
        let record = self.count(kind, fate);
        for (component, entry) in entries.iter().enumerate().filter(|_| fate == Fate::Unread) {
            let [code, system, label] = best_coding(drug.as_ref().unwrap_or(&entry.concept));
            let ([start, stop, recorded], [value, value_code]) = (times(entry), value(entry));
            let category = entry.categories.iter().find_map(Concept::coding);
            let unit = entry.quantity().map_or("", |it| first([&it.unit_code, &it.unit]));
            let [low, high] = range.take().unwrap_or_default();
            let cells = [
                id,
                &patient,
                &encounter,
                &start,
                &stop,
                first([&recorded, &prepared]),
                category.map_or("", |coding| &coding.code),
                &medication,
                code,
                system,
                if medication.is_empty() { first([label, &named]) } else { label },
                &value,
                unit,
                &value_code,
                &low,
                &high,
                &days,
                &quantity,
                &refills,
            ];
            self.insert(kind, (record, component), &cells)?;
        }
        Ok(())
    }

    /// [`Fate::Unread`] if the rules get to see the resource.
    fn fate_on_loading(&mut self, kind: &str, id: &str, entry: &Entry) -> Fate {
        let key = || [id, best_coding(&entry.concept)[0]].map(str::to_owned);
        if entry.states.contains(&State::Unrecognised) {
            *self.unclear.entry(domain(entry.section)).or_default() += 1;
            Fate::UnclearState
        } else if !entry.is_fact() {
            Fate::NoFact
        } else if kind == "Medication" && !self.medications.insert(key()) {
            Fate::Context
        } else {
            Fate::Unread
        }
    }

    fn insert(&mut self, kind: &str, row: (usize, usize), cells: &[&str]) -> Result<(), Message> {
        let filled = &mut self.accounts.entry(kind.to_owned()).or_default().filled;
        // The first column is the id, which is bookkeeping.
        for (name, cell) in columns(kind).iter().zip(cells).skip(1) {
            if !cell.is_empty() && !filled.contains(*name) {
                filled.insert((*name).to_owned());
            }
        }
        self.database.insert(&self.inserts[kind], row, cells)
    }
}

fn columns(table: &str) -> &'static [&'static str] {
    if table == "Patient" { &PATIENT } else { &EVENT }
}

/// The days, the quantity and the refills that were ordered or dispensed.
fn supply(resource: &mut Value) -> [String; 3] {
    // The steps of a taper have a duration each.
    let course = match json::items(&resource["dosageInstruction"]) {
        [only] => only["timing"]["repeat"]["boundsDuration"].clone(),
        _ => Value::Null,
    };
    let mut first = |paths: &[&str]| {
        paths.iter().map(|path| take(resource, path)).find(|element| !element.is_null())
    };
    let duration = first(&["/daysSupply", "/dispenseRequest/expectedSupplyDuration"]);
    let quantity = first(&["/quantity", "/dispenseRequest/quantity"]).unwrap_or_default();
    let refills = first(&["/dispenseRequest/numberOfRepeatsAllowed"]).unwrap_or_default();
    [days(&duration.unwrap_or(course)), text(&quantity["value"]), text(&refills)]
}

/// A duration in whole days. One that is not understood keeps its unit, so the mapper counts it.
fn days(duration: &Value) -> String {
    let [amount, code, unit] = ["value", "code", "unit"].map(|name| text(&duration[name]));
    let unit = first([&code, &unit, "d"]);
    let hours = [("h", 1.0), ("d", 24.0), ("wk", 168.0), ("mo", 720.0), ("a", 8760.0)];
    let hours = hours.iter().find(|(known, _)| ucum(unit).as_deref() == Some(*known));
    match amount.parse::<f64>().ok().zip(hours) {
        Some((amount, (_, hours))) => (amount * hours / 24.0).ceil().to_string(),
        None if amount.is_empty() => amount,
        None => format!("{amount} {unit}"),
    }
}

/// The limits of an observation's range, if it has a single plain one in the unit of its result.
fn normal_range(resource: &mut Value, unit: &str) -> Option<[String; 2]> {
    let [range] = json::items(&resource["referenceRange"]) else { return None };
    let has_unit = |limit: &str| {
        let own = ["code", "unit"].map(|name| &range[limit][name]);
        own.iter().all(|own| own.is_null()) || own.iter().any(|own| **own == unit)
    };
    (range["type"].is_null() && has_unit("low") && has_unit("high")).then(|| {
        ["/referenceRange/0/low", "/referenceRange/0/high"]
            .map(|path| text(&take(resource, path)["value"]))
    })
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

/// The result, and its code with its system if it is a concept.
fn value(entry: &Entry) -> [String; 2] {
    let text = match &entry.value {
        Some(ResultValue::Quantity(quantity)) => quantity.amount(),
        Some(ResultValue::Concept(concept)) => {
            let [code, system, label] = best_coding(concept);
            let coded = System::find(system).map(|system| format!("{}:{code}", system.id));
            return [first([label, code]).to_owned(), coded.unwrap_or_default()];
        }
        Some(ResultValue::Boolean(truth)) => truth.to_string(),
        Some(ResultValue::Text(text)) => text.clone(),
        None => String::new(),
    };
    [text, String::new()]
}

/// The code, system and label of the coding in the most preferred system.
fn best_coding(concept: &Concept) -> [&str; 3] {
    let rank = |coding: &&Coding| {
        let id = System::find(&coding.system).map(|system| system.id);
        SYSTEMS.iter().position(|system| Some(system.id) == id).unwrap_or(SYSTEMS.len())
    };
    match concept.codings.iter().filter(|coding| !coding.code.is_empty()).min_by_key(rank) {
        Some(best) => [&best.code, &best.system, first([&best.display, &concept.text])],
        None => ["", "", concept.name()],
    }
}

/// The id to which the first of these elements refers.
fn referenced_id(resource: &mut Value, names: &[&str], ids: &Ids) -> String {
    let name = names.iter().find(|name| resource[**name]["reference"].is_string());
    let element = name.map(|name| resource[*name].take()).unwrap_or_default();
    let reference = element["reference"].as_str();
    let current = reference.and_then(|text| text.split("/_history/").next()).unwrap_or_default();
    let listed = ids.get(current).map(String::as_str);
    listed.or_else(|| current.rsplit(['/', ':']).next()).unwrap_or_default().to_owned()
}

fn whole_name(name: &Value) -> String {
    let parts = [&name["family"]].into_iter().chain(json::items(&name["given"])).map(text);
    first([&text(&name["text"]), &Vec::from_iter(parts).join(" ")]).to_owned()
}

/// Removes the element at a JSON pointer, so that it does not count as unread.
fn take(resource: &mut Value, path: &str) -> Value {
    resource.pointer_mut(path).map(Value::take).unwrap_or_default()
}

fn text(primitive: &Value) -> String {
    match primitive {
        Value::String(text) => text.clone(),
        Value::Number(number) => number.to_string(),
        _ => String::new(),
    }
}

fn first<const N: usize>(texts: [&str; N]) -> &str {
    texts.into_iter().find(|text| !text.is_empty()).unwrap_or_default()
}
