//! Reads the identity numbers, name, birth date, sex and further numbers under each record number.

use std::collections::BTreeMap;

use medveil_deid_core::cell::{identity, is_missing, same_header};
use medveil_deid_core::kind::Kind;
use medveil_hl7::{Place, Reading};
use medveil_identifiers::code::resident_id::Sex;
use medveil_ledger::Digest;
use medveil_linkage::identity::{birth_day, plain_name, resident_id};
use medveil_run::Format;
use medveil_schema::Table;
use medveil_schema::clinical::ClinicalRole::{
    IdentityNumber, NamePart, OtherPerson, PatientName, PatientSex, SourceNumber,
};
use medveil_schema::variables::{AgeReading, Shape};
use serde::Deserialize;
use serde_json::Value;

use super::issuer::{Declaration, Issuer};
use super::roster::{Roster, SeenColumns};
use crate::layout::SchemaFile;
use crate::reason::Reason;
use crate::record_patients::RecordPatients;
use crate::records::Records;
use crate::source::Dataset;
use crate::{completion, placed};

/// Hashes of what the records under one number say. The first name and birth date count.
#[derive(Default)]
pub(super) struct Demographics {
    /// Each identity number, with whether it is a valid resident number. Two other numbers may
    /// differ by a typing error, or be of different kinds.
    pub(super) identities: Vec<(i64, bool)>,
    pub(super) name: Option<i64>,
    pub(super) birth: Option<i64>,
    pub(super) sex: Option<Sex>,
    pub(super) others: Vec<OtherNumber>,
}

/// A further number of a patient, from a column beside the patient column.
#[derive(PartialEq, Eq)]
pub(super) struct OtherNumber {
    pub(super) id: String,
    pub(super) column: String,
    pub(super) trust: Trust,
}

/// What a further number may be used for. The index stores these values.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Trust {
    /// A standard says that it is the patient's. It carries refusals.
    Standard = 0,
    /// The steward has named its issuer. It carries consents too.
    Declared = 1,
    /// It is also the id of another patient of the dataset, and carries nothing.
    Ambiguous = 2,
}

/// How the records of two datasets under one id compare.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Likeness {
    /// They share an identity number, or all facts that both have agree.
    Same,
    /// Some facts agree, and others do not.
    Partly,
    /// All the facts that both have differ.
    Strangers {
        facts: usize,
    },
    Unknown,
}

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
            Format::FhirJson | Format::FhirNdjson => Demographics::add_fhir,
            Format::Hl7 => Demographics::add_message,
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
    Roster::new(found, declaration).with_columns(seen, declaration)
}

/// A table's entries. One that is not described keeps any kind that a registered model gave it.
fn entries(file: &SchemaFile) -> Table {
    let mut table = completion::stated(file);
    for column in &mut table.columns {
        column.kind = column.kind.or_else(|| file.content_kind(&column.name));
    }
    table
}

impl Demographics {
    pub(super) fn compare(&self, other: &Self) -> Likeness {
        if self.identities.iter().any(|own| other.identities.contains(own)) {
            return Likeness::Same;
        }
        let is_resident = |records: &Self| records.identities.iter().any(|(_, is_valid)| *is_valid);
        let compared = [
            self.name.zip(other.name).map(|(own, theirs)| own == theirs),
            self.birth.zip(other.birth).map(|(own, theirs)| own == theirs),
            (is_resident(self) && is_resident(other)).then_some(false),
        ];
        let facts = compared.iter().filter(|is_equal| **is_equal == Some(false)).count();
        match (compared.contains(&Some(true)), facts) {
            (true, 0) => Likeness::Same,
            (true, _) => Likeness::Partly,
            (false, 0) => Likeness::Unknown,
            (false, _) => Likeness::Strangers { facts },
        }
    }

    /// Whether a column has further numbers in both, and none of them is the same.
    pub(super) fn contradicts(&self, other: &Self) -> bool {
        let shares_column =
            |own: &OtherNumber| other.others.iter().any(|it| it.column == own.column);
        // The steward may have given the column another issuer.
        let number = |id: &'_ str| id.rsplit(':').next().map(str::to_owned);
        let is_kept =
            |own: &OtherNumber| other.others.iter().any(|it| number(&it.id) == number(&own.id));
        self.others.iter().any(shares_column) && !self.others.iter().any(is_kept)
    }

    fn add_sex(&mut self, text: &str) {
        // Other digits than OMOP's mean nothing without their list.
        self.sex = self.sex.or_else(|| match text.trim().to_lowercase().as_str() {
            "m" | "male" | "男" | "男性" | "8507" => Some(Sex::Male),
            "f" | "female" | "女" | "女性" | "8532" => Some(Sex::Female),
            _ => None,
        });
    }

    fn add_number(&mut self, column: &NumberColumn<'_>, text: &str) {
        let number = identity(text);
        if number.is_empty() || is_missing(&number) || self.others.len() >= MAX_IDENTITIES {
            return;
        }
        let id = column.issuer.id(&number);
        if self.others.iter().all(|known| known.id != id) {
            let (id, trust) = (id.into_owned(), column.trust);
            self.others.push(OtherNumber { id, column: column.declared_name.to_owned(), trust });
        }
    }

    pub(super) fn add_identity(&mut self, text: &str) {
        let found = match resident_id(text) {
            Some(id) => Some((hash(&id.to_eighteen()), true)),
            None => other_identity(text).map(|id| (hash(id.as_bytes()), false)),
        };
        if let Some(found) = found.filter(|found| !self.identities.contains(found))
            && self.identities.len() < MAX_IDENTITIES
        {
            self.identities.push(found);
        }
    }

    pub(super) fn add_name(&mut self, text: &str) {
        self.name = self.name.or_else(|| {
            // Clerks number namesakes to tell them apart.
            let mut name = plain_name(text)?;
            name.extend(text.chars().filter(char::is_ascii_digit));
            Some(hash(name.as_bytes()))
        });
    }

    pub(super) fn add_birth(&mut self, text: &str) {
        self.birth = self.birth.or_else(|| {
            let day = birth_day(text, None).filter(|day| day.year() > 1900)?;
            Some(hash(day.to_iso().as_bytes()))
        });
    }

    pub(super) fn add_message(&mut self, record: &[u8]) {
        let Ok(message) = Reading::open(record, None) else { return };
        let pid = |field, component| {
            message.values(&Place { segment: *b"PID", field, component, subcomponent: 1 })
        };
        let listed = [2, 3, 4].into_iter().flat_map(|field| pid(field, 1));
        for number in listed.filter(|number| resident_id(number).is_some()).chain(pid(19, 1)) {
            self.add_identity(&number);
        }
        let first = |field, component| pid(field, component).into_iter().next().unwrap_or_default();
        self.add_name(&format!("{} {}", first(5, 1), first(5, 2)));
        self.add_birth(first(7, 1).get(..8).unwrap_or_default());
        self.add_sex(&first(8, 1));
    }

    fn add_fhir(&mut self, record: &[u8]) {
        fhir_patients(record).iter().for_each(|patient| self.add_patient(patient));
    }

    pub(super) fn add_patient(&mut self, resource: &Resource) {
        for identifier in items(&resource.identifier) {
            let number = text(&identifier["value"]);
            let code = text(&identifier["type"]["coding"][0]["code"]);
            if resident_id(number).is_some()
                || ["NI", "PPN", "SS"].contains(&code)
                || code.starts_with("NN")
                || text(&identifier["system"]).ends_with("/us-ssn")
            {
                self.add_identity(number);
            }
        }
        let official = items(&resource.name).find(|name| name["use"] == "official");
        let name = official.unwrap_or(&resource.name[0]);
        let parts = [&name["family"]].into_iter().chain(items(&name["given"]));
        self.add_name(text(&name["text"]));
        self.add_name(&Vec::from_iter(parts.map(text)).join(" "));
        self.add_birth(text(&resource.birth_date));
        self.add_sex(text(&resource.gender));
    }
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
        self.numbers.iter().for_each(|column| known.add_number(column, cell(column.name)));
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
                found.entry(number).or_default().add_number(column, cell);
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
}

/// A number without separators; `None` if it is masked, rounded by a spreadsheet, or a filler.
fn other_identity(text: &str) -> Option<String> {
    let number = identity(text).replace([' ', '-', '.', '/', '(', ')'], "").to_uppercase();
    let digits = Vec::from_iter(number.bytes().filter(u8::is_ascii_digit));
    let is_whole = number.bytes().all(|byte| byte.is_ascii_alphanumeric())
        && !number.contains("XXX")
        && !(number.len() > 15 && number.ends_with("000"));
    let is_filler = digits.len() < 6 || digits.iter().all(|digit| *digit == digits[0]);
    (is_whole && !is_filler).then_some(number)
}

fn hash(bytes: &[u8]) -> i64 {
    let digest = Digest::of("medveil/patient-index/1", &[bytes]);
    i64::from_be_bytes(std::array::from_fn(|at| digest.0[at]))
}

fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Bounds the work on a record number that stands for many people, such as that of walk-ins.
const MAX_IDENTITIES: usize = 16;
/// The index stores any column of source numbers under OMOP's name for it.
const SOURCE_VALUE: &str = "person_source_value";

#[cfg(test)]
mod tests {
    use super::*;

    fn identities(cells: &[&str]) -> usize {
        let mut found = Demographics::default();
        cells.iter().for_each(|cell| found.add_identity(cell));
        found.identities.len()
    }

    #[test]
    fn spellings_of_an_identity_number_are_equal_and_damaged_ones_identify_nobody() {
        assert_eq!(identities(&["11010519491231002X", "110105491231002"]), 1);
        assert_eq!(identities(&["078-05-1120", "078051120"]), 1);
        let damaged = ["110105********002X", "1.10105E+17", "110105194912310000", "XXX-XX-1120"];
        assert_eq!((identities(&damaged), identities(&["", "不详", "999-99-9999"])), (0, 0));
    }
}
