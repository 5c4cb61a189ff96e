//! Reads the identity numbers, name, birth date, sex and further numbers under each record number.

use std::collections::BTreeMap;

use medveil_deid_core::cell::same_header;
use medveil_deid_core::kind::Kind;
use medveil_hl7::{Place, Reading};
use medveil_persons::{Demographics, Issuer, Roster, Trust, resident_id};
use medveil_run::Format;
use medveil_schema::Table;
use medveil_schema::clinical::ClinicalRole::{
    IdentityNumber, NamePart, OtherPerson, PatientName, PatientSex, SourceNumber,
};
use medveil_schema::variables::{AgeReading, Shape};
use serde::Deserialize;
use serde_json::Value;

use super::declaration::Declaration;
use crate::layout::SchemaFile;
use crate::reason::Reason;
use crate::record_patients::RecordPatients;
use crate::records::Records;
use crate::source::Dataset;
use crate::{completion, placed};

pub(super) type ByNumber<'a> = BTreeMap<&'a str, Demographics>;

/// The demographics of every patient of a dataset.
pub(super) fn read<'a>(
    dataset: &Dataset,
    patients: &'a RecordPatients,
    declaration: &Declaration,
) -> Result<Roster, Reason> {
    let mut seen = SeenColumns::default();
    let mut found: ByNumber<'a> = patients.ids().map(|id| (id, Demographics::default())).collect();
    for (file, (records, schema)) in dataset.files.iter().zip(&dataset.schema).enumerate() {
        let patient = |record| patients.get(file, record);
        let add = match records.layout.format() {
            Format::FhirJson | Format::FhirNdjson => add_fhir,
            Format::Hl7 => add_message,
            Format::Dicom | Format::Text => continue,
            Format::Csv | Format::Parquet => {
                let table = entries(schema);
                let columns = Columns::new(&table, schema.inferred_patient(), declaration);
                if patients.runs(file).any(|(_, patient)| patient.is_some()) {
                    columns.note_in(&mut seen);
                    if table.placed().next().is_some() && !columns.is_empty() {
                        columns.read_variables(records, &table, patient, &mut found)?;
                    } else {
                        columns.read(records, patient, &mut found)?;
                    }
                }
                continue;
            }
        };
        records.each(|record, bytes| {
            if let Some(number) = patient(record) {
                add(found.entry(number).or_default(), bytes);
            }
        })?;
    }
    seen.roster(found, declaration)
}

/// A table's entries. One that is not described keeps any kind that a registered model gave it.
fn entries(file: &SchemaFile) -> Table {
    let mut table = completion::stated(file);
    for column in &mut table.columns {
        column.kind = column.kind.or_else(|| file.content_kind(&column.name));
    }
    table
}

pub(super) fn add_message(known: &mut Demographics, record: &[u8]) {
    let Ok(message) = Reading::open(record, None) else { return };
    let pid = |field, component| {
        message.values(&Place { segment: *b"PID", field, component, subcomponent: 1 })
    };
    let listed = [2, 3, 4].into_iter().flat_map(|field| pid(field, 1));
    for number in listed.filter(|number| resident_id(number).is_some()).chain(pid(19, 1)) {
        known.add_identity(&number);
    }
    let first = |field, component| pid(field, component).into_iter().next().unwrap_or_default();
    known.add_name(&format!("{} {}", first(5, 1), first(5, 2)));
    known.add_birth(first(7, 1).get(..8).unwrap_or_default());
    known.add_sex(&first(8, 1));
}

fn add_fhir(known: &mut Demographics, record: &[u8]) {
    fhir_patients(record).iter().for_each(|patient| add_patient(known, patient));
}

pub(super) fn add_patient(known: &mut Demographics, resource: &Resource) {
    for identifier in items(&resource.identifier) {
        let number = text(&identifier["value"]);
        let code = text(&identifier["type"]["coding"][0]["code"]);
        if resident_id(number).is_some()
            || ["NI", "PPN", "SS"].contains(&code)
            || code.starts_with("NN")
            || text(&identifier["system"]).ends_with("/us-ssn")
        {
            known.add_identity(number);
        }
    }
    let official = items(&resource.name).find(|name| name["use"] == "official");
    let name = official.unwrap_or(&resource.name[0]);
    let parts = [&name["family"]].into_iter().chain(items(&name["given"]));
    known.add_name(text(&name["text"]));
    known.add_name(&Vec::from_iter(parts.map(text)).join(" "));
    known.add_birth(text(&resource.birth_date));
    known.add_sex(text(&resource.gender));
}

/// The Patient resources in a record.
pub(super) fn fhir_patients(record: &[u8]) -> Vec<Resource> {
    let text = std::str::from_utf8(record).unwrap_or_default().trim_start_matches('\u{feff}');
    let (mut pending, mut patients) = (Vec::<Resource>::new(), Vec::new());
    if text.contains("\"Patient\"") {
        pending.extend(serde_json::from_str::<Resource>(text).ok());
    }
    while let Some(resource) = pending.pop() {
        if resource.resource_type == "Patient" {
            patients.push(resource);
        } else {
            pending.extend(resource.entry.into_iter().rev().map(|entry| entry.resource));
        }
    }
    patients
}

/// A FHIR Patient, or a Bundle with one.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Resource {
    resource_type: String,
    pub(super) id: Value,
    identifier: Value,
    name: Value,
    birth_date: Value,
    gender: Value,
    entry: Vec<Entry>,
}

#[derive(Deserialize)]
struct Entry {
    #[serde(default)]
    resource: Resource,
}

/// The columns of a table that describe the patient, and not a relative or a doctor.
#[derive(Default)]
pub(super) struct Columns<'a> {
    identities: Vec<&'a str>,
    /// The name, or its parts.
    name: Vec<&'a str>,
    birth: Option<&'a str>,
    sex: Option<&'a str>,
    numbers: Vec<NumberColumn<'a>>,
    /// Undeclared columns that seem to hold a number of the patient.
    candidates: Vec<&'a str>,
}

/// A column with a further number of the patient.
struct NumberColumn<'a> {
    name: &'a str,
    /// Its name as the declaration or the standard writes it.
    declared_name: &'a str,
    issuer: Issuer,
    trust: Trust,
}

impl<'a> Columns<'a> {
    pub(super) fn new(
        table: &'a Table,
        patient: Option<&str>,
        declaration: &'a Declaration,
    ) -> Self {
        let (mut found, mut record_numbers) = (Self::default(), Vec::new());
        let mut other_names = Vec::new();
        for (entry, roles) in table.columns.iter().zip(completion::roles_in_index(table)) {
            let (column, kind) = (entry.name.as_str(), entry.kind);
            let has = |role| roles.contains(&role);
            if let Some(number) = NumberColumn::new(column, has(SourceNumber), declaration) {
                found.candidates.extend((number.trust != Trust::Declared).then_some(column));
                found.numbers.push(number);
            } else if kind == Some(Kind::MedicalRecordNumber) && patient != Some(column) {
                found.candidates.push(column);
            }
            match kind {
                _ if has(OtherPerson) || table.date_with_part(entry).is_some() => {}
                Some(Kind::CnResidentId | Kind::SocialSecurityNumber | Kind::Passport) => {
                    found.identities.push(column);
                }
                Some(Kind::MedicalRecordNumber) if patient != Some(column) => {
                    record_numbers.push(column);
                }
                Some(Kind::PersonName) if has(PatientName) || has(NamePart) => {
                    found.name.push(column)
                }
                Some(Kind::PersonName) => other_names.push(column),
                Some(Kind::BirthDate) => found.birth = found.birth.or(Some(column)),
                _ if kind == Some(Kind::Sex) || has(PatientSex) => {
                    found.sex = found.sex.or(Some(column));
                }
                _ if has(IdentityNumber) => {
                    found.identities.push(column);
                }
                _ => {}
            }
        }
        // Under any header, the only name beside a birth date or identity number is the patient's.
        let describes_patients = found.birth.is_some() || !found.identities.is_empty();
        if found.name.is_empty() && other_names.len() == 1 && describes_patients {
            found.name = other_names;
        }
        // Without a name beside it, a match could never be decided.
        found.identities.extend(record_numbers.into_iter().filter(|_| !found.name.is_empty()));
        found
    }

    pub(super) fn is_empty(&self) -> bool {
        self.identities.is_empty()
            && self.name.is_empty()
            && self.numbers.is_empty()
            && self.birth.or(self.sex).is_none()
    }

    pub(super) fn note_in(&self, seen: &mut SeenColumns) {
        seen.declared.extend(self.numbers.iter().map(|column| column.declared_name.to_owned()));
        seen.candidates.extend(self.candidates.iter().map(|name| (*name).to_owned()));
    }

    /// Adds one row to what is known of its patient. `cell` gives the text in a column.
    pub(super) fn add_row<'c>(&self, cell: impl Fn(&str) -> &'c str, known: &mut Demographics) {
        self.identities.iter().for_each(|column| known.add_identity(cell(column)));
        known.add_name(&Vec::from_iter(self.name.iter().map(|column| cell(column))).join(" "));
        known.add_birth(self.birth.map(&cell).unwrap_or_default());
        known.add_sex(self.sex.map(&cell).unwrap_or_default());
        self.numbers.iter().for_each(|column| column.add(cell(column.name), known));
    }

    /// Like [`Columns::read`], where some of these are no columns of the file.
    fn read_variables<'p>(
        &self,
        records: &Records,
        table: &Table,
        patient: impl Fn(u64) -> Option<&'p str>,
        found: &mut ByNumber<'p>,
    ) -> Result<(), Reason> {
        let (layout, shape) = (records.layout, Shape::new(table, "", AgeReading::AsWritten));
        records.each(|record, bytes| {
            let Some((number, shape)) = patient(record).zip(shape.as_ref()) else { return };
            let cells = layout.access().cells(layout, bytes).unwrap_or_default();
            let values = shape.read_row(&placed::texts(&cells));
            let value = |name: &str| {
                table.position(name).and_then(|at| values.get(at)).map_or("", String::as_str)
            };
            self.add_row(value, found.entry(number).or_default());
        })
    }

    fn read<'p>(
        &self,
        table: &Records,
        patient: impl Fn(u64) -> Option<&'p str>,
        found: &mut ByNumber<'p>,
    ) -> Result<(), Reason> {
        let each = |column: &str, add: &mut dyn FnMut(&'p str, &str)| {
            let mut rows = 0..;
            table.each_cell(column, |cell| {
                if let Some((number, cell)) = rows.next().and_then(&patient).zip(cell) {
                    add(number, cell);
                }
            })
        };
        for column in &self.identities {
            each(column, &mut |number, cell| found.entry(number).or_default().add_identity(cell))?;
        }
        if let Some(column) = self.birth {
            each(column, &mut |number, cell| found.entry(number).or_default().add_birth(cell))?;
        }
        if let Some(column) = self.sex {
            each(column, &mut |number, cell| found.entry(number).or_default().add_sex(cell))?;
        }
        for column in &self.numbers {
            each(column.name, &mut |number, cell| {
                column.add(cell, found.entry(number).or_default());
            })?;
        }
        let mut names = BTreeMap::<&str, Vec<String>>::new();
        for (at, column) in self.name.iter().enumerate() {
            each(column, &mut |number, cell| {
                let parts = names.entry(number).or_default();
                if parts.len() <= at {
                    parts.resize(at, String::new());
                    parts.push(cell.to_owned());
                }
            })?;
        }
        for (number, parts) in names {
            found.entry(number).or_default().add_name(&parts.join(" "));
        }
        Ok(())
    }
}

impl<'a> NumberColumn<'a> {
    fn new(name: &'a str, is_source_number: bool, declaration: &'a Declaration) -> Option<Self> {
        let declared = declaration.columns.iter().find(|(column, _)| same_header(column, name));
        let (declared_name, issuer, trust) = match declared {
            Some((column, issuer)) => (column.as_str(), *issuer, Trust::Declared),
            None if is_source_number => (SOURCE_VALUE, Issuer::default(), Trust::Standard),
            None => return None,
        };
        Some(Self { name, declared_name, issuer, trust })
    }

    fn add(&self, cell: &str, known: &mut Demographics) {
        known.add_number((self.declared_name, self.issuer, self.trust), cell);
    }
}

/// The columns of further numbers that the tables of a dataset have.
#[derive(Default)]
pub(super) struct SeenColumns {
    /// By their names in the declaration.
    declared: Vec<String>,
    candidates: Vec<String>,
}

impl SeenColumns {
    /// The roster of these patients. It refuses a declaration that names a column of no table.
    pub(super) fn roster(
        self,
        patients: ByNumber<'_>,
        declaration: &Declaration,
    ) -> Result<Roster, Reason> {
        if let Some(name) = declaration.columns.keys().find(|it| !self.declared.contains(it)) {
            let fault = format!("no table of patients has the declared column `{name}`");
            return Err(Reason::Source { fault });
        }
        let mut roster = Roster::new(patients, declaration.issuer);
        roster.candidates = self.candidates;
        roster.candidates.sort();
        roster.candidates.dedup();
        Ok(roster)
    }
}

fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// The index stores any column of source numbers under OMOP's name for it.
const SOURCE_VALUE: &str = "person_source_value";
