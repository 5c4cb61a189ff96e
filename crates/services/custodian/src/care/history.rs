//! One patient's history from all files of their datasets, within the permitted classes.

use std::collections::BTreeSet;

use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::input::value::DateFormat;
use medveil_deid_core::kind::{Class, Kind};
use medveil_ledger::vocabulary::{DataClass, DataClasses};
use medveil_notes::{Cleaner, Known, Tags};
use medveil_protocol::care::{CareEntry, CarePatient, CareSection};
use medveil_run::formats::Structure;
use medveil_schema::screen::{announced, can_be};
use medveil_schema::table_name;
use serde_json::Value;

use super::index::ExtractedFile;
use super::person::Person;
use super::roles::{self, Column, Roles};
use super::rows::Table;
use super::{CareError, resources, restricted};
use crate::classes::records::classify;
use crate::layout::{Layout, SchemaFile};

/// Contact details and identity numbers, which no view shows.
const MASKED: [Kind; 9] = [
    Kind::Phone,
    Kind::Email,
    Kind::Address,
    Kind::CnResidentId,
    Kind::Passport,
    Kind::HmtPermit,
    Kind::SocialSecurityNumber,
    Kind::InsuranceNumber,
    Kind::BankCard,
];

pub(super) struct History {
    classes: DataClasses,
    person: Person,
    entries: Vec<CareEntry>,
    /// The headers of the columns with free text.
    narratives: BTreeSet<String>,
    /// The headers of the columns of drugs, whose codes can look like telephone numbers.
    drugs: BTreeSet<String>,
    has_records: bool,
    pub(super) unclassified: BTreeSet<String>,
    pub(super) unshown: u64,
}

impl History {
    pub(super) fn new(classes: DataClasses) -> Self {
        Self {
            classes,
            person: Person::default(),
            entries: Vec::new(),
            narratives: BTreeSet::new(),
            drugs: BTreeSet::new(),
            has_records: false,
            unclassified: BTreeSet::new(),
            unshown: 0,
        }
    }

    /// Adds the patient's records of one file. In a table, the column `patient` names them.
    pub(super) fn add(&mut self, file: &SchemaFile, found: &ExtractedFile, patient: &str) {
        self.has_records |= !found.records.is_empty();
        match file.layout() {
            Some(_) if file.is_reference(patient) => {}
            Some(layout) if layout.is_table() => self.add_rows(file, layout, found, patient),
            Some(layout) if layout.format().facts().structure == Structure::Resources => {
                for record in &found.records {
                    let text = record.strip_prefix(b"\xef\xbb\xbf").unwrap_or(record);
                    self.add_resource(file, &serde_json::from_slice(text).unwrap_or_default());
                }
            }
            Some(layout) if layout.format().is_folder() => {
                let is_permitted = self.classes.contains(&DataClass::Imaging);
                self.unshown += if is_permitted { found.records.len() as u64 } else { 0 };
            }
            _ => {
                let may_count = |record: &&Vec<u8>| self.may_count(classify(file, record).as_ref());
                self.unshown += found.records.iter().filter(may_count).count() as u64;
            }
        }
    }

    fn add_rows(
        &mut self,
        file: &SchemaFile,
        layout: Layout,
        found: &ExtractedFile,
        patient: &str,
    ) {
        let names =
            found.header.as_deref().and_then(|header| layout.access().names(layout, header));
        let names = names.unwrap_or_else(|| file.column_names().map(str::to_owned).collect());
        let columns =
            Vec::from_iter(names.into_iter().map(|name| Column::new(file, name, patient)));
        let (name, mut visible) = (table_name(&file.path), Vec::new());
        for (index, column) in columns.iter().enumerate().filter(|(_, column)| column.is_clinical) {
            if self.permits(column.classes.as_ref()) {
                visible.push((index, column));
            } else if column.classes.is_none() {
                self.unclassified.insert(format!("{name}.{}", column.name));
            }
            if column.kind == Some(Kind::FreeText) {
                self.narratives.insert(column.name.clone());
            } else if column.kind == Some(Kind::Drug) {
                self.drugs.insert(column.name.clone());
            }
        }
        let order = file.latest_model().and_then(|model| model.date_order);
        let dates = order.map_or_else(DateFormat::default, DateFormat::declared);
        let section = roles::section(file, &columns);
        let roles = Roles::assign(section, visible, &file.path);
        let table = Table { name, section, columns: &columns, roles, dates };
        for record in &found.records {
            let Some(cells) = layout.access().cells(layout, record) else {
                self.unshown += 1;
                continue;
            };
            let filled = |cell: Option<String>| {
                cell.map(|cell| cell.trim().to_owned()).filter(|cell| !cell.is_empty())
            };
            let row: Vec<_> = cells.into_iter().map(filled).collect();
            self.person.add_row(name, &columns, &row, dates);
            self.entries.extend(table.entries(&row));
        }
    }

    fn add_resource(&mut self, file: &SchemaFile, resource: &Value) {
        match resource["resourceType"].as_str() {
            Some("Patient") => self.person.add_resource(&file.path, resource),
            Some("Bundle") => {
                for entry in resource["entry"].as_array().into_iter().flatten() {
                    self.add_resource(file, &entry["resource"]);
                }
            }
            _ => {
                let classes = classify(file, resource.to_string().as_bytes());
                match resources::entries(resource).filter(|_| self.permits(classes.as_ref())) {
                    Some(entries) => self.entries.extend(entries),
                    None => self.unshown += u64::from(self.may_count(classes.as_ref())),
                }
            }
        }
    }

    /// Unclassified data count as every class.
    fn permits(&self, needed: Option<&BTreeSet<DataClass>>) -> bool {
        match needed {
            Some(needed) => needed.is_subset(&self.classes),
            None => self.classes.len() == DataClass::ALL.len(),
        }
    }

    /// Even the number of records in a withheld class would tell something.
    fn may_count(&self, needed: Option<&BTreeSet<DataClass>>) -> bool {
        needed.is_none() || self.permits(needed)
    }

    /// Refuses a number without records, or with those of several people.
    pub(super) fn check(&self) -> Result<(), CareError> {
        match (self.has_records, self.person.is_ambiguous()) {
            (false, _) => Err(CareError::NoRecords),
            (true, true) => Err(CareError::Ambiguous),
            (true, false) => Ok(()),
        }
    }

    pub(super) fn born(&self) -> Option<i32> {
        self.person.born()
    }

    /// The patient and their entries, the newest first, with identifiers masked.
    pub(super) fn finish(self, is_identified: bool, now_ms: u64) -> (CarePatient, Vec<CareEntry>) {
        let Self { classes, person, mut entries, narratives, drugs, .. } = self;
        let has_demographics = classes.contains(&DataClass::Demographics);
        let is_identified = is_identified && has_demographics;
        let is_masked = |kind: Kind| match is_identified {
            true => MASKED.contains(&kind),
            false => kind.class() == Class::DirectIdentifier || kind == Kind::BirthDate,
        };
        // A table of items and values may hold a telephone number as one more item.
        let is_identifier = |entry: &CareEntry| {
            let announcement = entry.value.as_ref().zip(announced(&entry.title));
            announcement.is_some_and(|(value, kind)| is_masked(kind) && can_be(kind, value))
        };
        entries.retain(|entry| !is_identifier(entry));
        if !classes.contains(&DataClass::Restricted) {
            restricted::withhold(&mut entries);
        }

        let identifiers = person.identifiers.iter().filter(|(kind, _)| is_masked(*kind));
        let known = Known::new(identifiers.map(|(kind, value)| (*kind, value.as_str())));
        let kept: Vec<_> = Kind::ALL.iter().copied().filter(|kind| !is_masked(*kind)).collect();
        let mask = |text: &mut String, is_narrative: bool| {
            let digits = text.bytes().filter(u8::is_ascii_digit).count();
            let is_short_number = digits < 11 && text.parse::<f64>().is_ok();
            let is_suspect = digits >= 7 || text.contains('@') || known.occurs_in(text);
            if !is_short_number && (is_narrative || is_suspect) {
                let mut masked = String::new();
                let cleaner = Cleaner::default().with_corrections(true).except_kinds(&kept);
                if !cleaner.clean(text, &[&known], &Tags, &mut masked).is_empty() {
                    *text = masked;
                }
            }
        };
        for entry in &mut entries {
            mask(&mut entry.title, false);
            if let Some(value) = &mut entry.value {
                let is_sentence = value.chars().count() > 12;
                mask(value, is_sentence);
            }
            for detail in &mut entry.details {
                let is_narrative =
                    narratives.contains(&detail.label) || detail.label == "conclusion";
                let is_drug_code = drugs.contains(&detail.label)
                    && detail.value.bytes().all(|byte| byte.is_ascii_digit());
                if !is_drug_code || known.occurs_in(&detail.value) {
                    mask(&mut detail.value, is_narrative);
                }
            }
        }
        drop_repeated_diagnoses(&mut entries);
        // Within one day and time, the later row counts as the newer.
        entries.sort_by(|one, other| (&one.date, &one.time).cmp(&(&other.date, &other.time)));
        entries.reverse();
        let today = Date::from_day_number((now_ms / 86_400_000) as i32);
        let patient = has_demographics.then(|| person.describe(is_identified, today));
        (patient.unwrap_or_default(), entries)
    }
}

/// A visit often repeats a row of the table of diagnoses, without its details.
fn drop_repeated_diagnoses(entries: &mut Vec<CareEntry>) {
    let key = |entry: &CareEntry| (entry.date.clone(), entry.title.clone(), entry.code.clone());
    let is_diagnosis = |entry: &CareEntry| entry.section == CareSection::Diagnoses;
    let detailed = entries.iter().filter(|entry| is_diagnosis(entry) && !entry.details.is_empty());
    let mut seen: BTreeSet<_> = detailed.map(key).collect();
    entries.retain(|entry| {
        !is_diagnosis(entry) || !entry.details.is_empty() || seen.insert(key(entry))
    });
}
