//! One patient's history from all files of their datasets, within the permitted classes.
//!
//! ```text
//! FHIR, HL7 v2 --> FHIR resources --> withheld or masked --> typed entries --> sections
//! tables --> withheld or masked --+--> FHIR resources, if confirmed --^
//!                                 '--> plain tables
//! ```

use std::collections::{BTreeMap, BTreeSet};

use medveil_clinical_record::fhir::vocabulary::{COMMA, join};
use medveil_clinical_record::json::{self, items, resource_type};
use medveil_clinical_record::resources::{LinkedResource, ResourceSet, drug_targets, target};
use medveil_clinical_record::{ClinicalTime, fhir, hl7};
use medveil_ledger::vocabulary::{DataClass, DataClasses};
use medveil_protocol::care::{CareDetail, CareEntry, CarePatient, CareTable, DetailRole};
use medveil_run::formats::Structure;
use medveil_words::{Words, words};
use serde_json::Value;

use super::classes::{needed, needed_by_name, permits};
use super::index::{Extract, ExtractedFile};
use super::masking::{Masker, PARTIES, is_listed};
use super::person::Person;
use super::table::{Row, Table};
use super::tables::Tables;
use super::variables::Variables;
use super::{CareError, entries, restricted};
use crate::layout::{Layout, SchemaFile};
use crate::variables::PublicNames;

/// Resources that are shown as a part of others.
const PARTS: &str = "Medication Substance Binary";

/// Resources about the keeping of records.
const BOOKKEEPING: &str = "Provenance AuditEvent OperationOutcome MessageHeader";

pub(super) struct History {
    classes: DataClasses,
    person: Person,
    /// Each with whether it may be shown.
    resources: ResourceSet<bool>,
    tables: Tables,
    /// The number of the dataset that is being read.
    dataset: usize,
    has_records: bool,
    /// The records that cannot be shown, by their type. It is empty for unreadable ones.
    unshown: BTreeMap<String, u64>,
    /// The names of the tables that lead to no patient.
    unlinked: Vec<String>,
    is_mapped: bool,
    has_unattributed: bool,
    /// Whether the patient has further record numbers, which this consent does not cover.
    pub(super) has_other_numbers: bool,
}

/// What a view shows of a history.
pub(super) struct Content {
    pub(super) patient: CarePatient,
    pub(super) entries: Vec<CareEntry>,
    pub(super) tables: Vec<CareTable>,
    pub(super) withheld_tables: u64,
    pub(super) unclassified: Vec<String>,
    pub(super) unshown: u64,
    pub(super) notices: Vec<CareDetail>,
    /// Masked, or null if they are not shown.
    pub(super) resources: Vec<Value>,
}

impl History {
    pub(super) fn new(classes: DataClasses) -> Self {
        Self {
            classes,
            person: Person::default(),
            resources: ResourceSet::default(),
            tables: Tables::default(),
            dataset: 0,
            has_records: false,
            unshown: BTreeMap::new(),
            unlinked: Vec::new(),
            is_mapped: false,
            has_unattributed: false,
            has_other_numbers: false,
        }
    }

    /// Adds the patient's records of a dataset. In a table, the column `patient` names them.
    pub(super) fn add_dataset(&mut self, schema: &[SchemaFile], extract: &Extract, patient: &str) {
        self.dataset += 1;
        self.is_mapped |= schema.iter().any(|file| file.mapping.is_some());
        self.has_unattributed |= extract.has_unattributed;
        let (mut messages, mut tables) = (Vec::new(), Vec::new());
        for (at, (file, found)) in schema.iter().zip(&extract.files).enumerate() {
            self.has_records |= !found.records.is_empty();
            let records = found.records.iter().map(Vec::as_slice);
            match file.layout() {
                Some(layout)
                    if layout.is_table()
                        && !found.is_code_list
                        && !reaches_patients(file, patient) =>
                {
                    self.unlinked.push(PublicNames::new(&[]).table(file, &[]));
                }
                Some(layout) if layout.is_table() => {
                    tables.push((at, self.read_table(file, layout, found, patient)));
                }
                Some(layout) if layout.format().facts().structure == Structure::Resources => {
                    records.for_each(|record| self.add_fhir(file, record));
                }
                Some(layout) if layout.format().is_folder() => {
                    records.for_each(|_| self.count_unshown(file, "Media"));
                }
                _ => messages.extend(records.map(|record| (file, record))),
            }
        }
        self.add_messages(&messages);
        self.tables.add_dataset(schema, tables, patient);
    }

    fn read_table(
        &mut self,
        file: &SchemaFile,
        layout: Layout,
        found: &ExtractedFile,
        patient: &str,
    ) -> Table {
        let names =
            found.header.as_deref().and_then(|header| layout.access().names(layout, header));
        let names = names.unwrap_or_else(|| file.column_names().map(str::to_owned).collect());
        let mut table = Table::new(file, names, patient, &self.classes);
        table.is_shared = found.is_shared || found.is_code_list;
        table.model.reference = found.is_code_list;
        let variables = Variables::new(file, patient, &self.classes);
        for record in &found.records {
            let Some(cells) = layout.access().cells(layout, record) else {
                self.count_unshown(file, "");
                continue;
            };
            let trimmed = cells.into_iter().map(|cell| Some(cell?.trim().to_owned()));
            let mut row: Row = trimmed.map(|cell| cell.filter(|cell| !cell.is_empty())).collect();
            row.resize(table.columns.len(), None);
            if !found.is_code_list {
                self.person.add_row(&table.name, &table.columns, &row, table.dates);
            }
            if variables.as_ref().is_none_or(|it| it.apply(&table, &mut row, &mut self.person)) {
                table.rows.push(row);
            } else if variables.as_ref().is_some_and(|it| it.has_new_item(&row))
                && !table.shown.is_empty()
            {
                // The doctor must not take the table for complete.
                self.count_unshown(file, "");
            }
        }
        table
    }

    fn add_fhir(&mut self, file: &SchemaFile, record: &[u8]) {
        let mut unshown = Vec::new();
        let record = json::parse(record).unwrap_or_default();
        self.resources.add(record, self.dataset, |resource, is_contained| {
            let kind = resource_type(resource);
            self.person.add_identifiers(resource);
            if kind == "Patient" && !is_contained {
                self.person.add_patient(&file.path, resource);
            }
            let is_readable = fhir::is_readable(kind) || is_listed(PARTS, kind);
            if !is_readable && !is_listed(PARTIES, kind) && !is_listed(BOOKKEEPING, kind) {
                unshown.push(kind.to_owned());
            }
            is_readable && permits(&self.classes, needed(file, resource, &BTreeSet::new()).as_ref())
        });
        unshown.iter().for_each(|kind| self.count_unshown(file, kind));
    }

    fn add_messages(&mut self, messages: &[(&SchemaFile, &[u8])]) {
        let conversion = hl7::convert(&Vec::from_iter(messages.iter().map(|(_, bytes)| *bytes)));
        for (message, segment) in conversion.skipped {
            self.count_unshown(messages[message].0, &segment);
        }
        for hl7::ConvertedResource { resource, message, segments, .. } in conversion.resources {
            self.person.add_identifiers(&resource);
            match resource_type(&resource) {
                // A later message may change the name.
                "Patient" => self.person.add_patient(&format!("message {message}"), &resource),
                "RelatedPerson" => {}
                _ => {
                    let needed = needed(messages[message].0, &resource, &segments);
                    let is_shown = permits(&self.classes, needed.as_ref());
                    self.resources.add(resource, self.dataset, |_, _| is_shown);
                }
            }
        }
    }

    /// Even the number of records in a withheld class would tell something.
    fn count_unshown(&mut self, file: &SchemaFile, kind: &str) {
        if needed_by_name(file, kind).is_subset(&self.classes) {
            *self.unshown.entry(kind.to_owned()).or_default() += 1;
        }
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

    pub(super) fn finish(self, is_identified: bool, now_ms: u64) -> Content {
        let has_demographics = self.classes.contains(&DataClass::Demographics);
        let is_identified = is_identified && has_demographics;
        let mut notices = self.notices();
        let mut linked = self.resources.link();
        withhold(&mut linked, self.classes.contains(&DataClass::Restricted));
        let masker = Masker::new(&linked, &self.classes, &self.person, is_identified);
        let mask = |resource: &LinkedResource<bool>| {
            let is_shown = resource.origin && resource_type(&resource.value) != "Binary";
            if is_shown { masker.mask(&resource.value) } else { Value::Null }
        };
        let mut resources = Vec::from_iter(linked.iter().map(mask));
        let now = ClinicalTime::from_unix((now_ms / 1000) as i64)
            .expect("the ledger's time lies before the year 10000");
        let patient = has_demographics.then(|| self.person.describe(is_identified, now.day()));
        let tables = self.tables.show(&masker);
        notices.extend(tables.notices);
        resources.extend(tables.resources);
        let notices = notices
            .into_iter()
            .map(|text| CareDetail::new(DetailRole::Warning, Words::default(), text));
        Content {
            patient: patient.unwrap_or_default(),
            entries: entries::read(&resources, now).into_iter().chain(tables.rows).collect(),
            tables: tables.tables,
            withheld_tables: tables.withheld,
            unclassified: tables.unclassified.into_iter().collect(),
            unshown: self.unshown.values().sum(),
            notices: notices.collect(),
            resources,
        }
    }

    fn notices(&self) -> Vec<Words> {
        let mut notices = Vec::new();
        if self.person.is_deceased && self.classes.contains(&DataClass::Demographics) {
            notices.push(words(
                "The source has recorded this patient as deceased.",
                "来源医院的记录显示该患者已死亡。",
            ));
        }
        if !self.unshown.is_empty() {
            let counts = self.unshown.iter().map(|(kind, count)| {
                let Words { en, zh } = match kind.as_str() {
                    "" => words("Unreadable record", "无法读取的记录"),
                    kind => fhir::type_title(kind),
                };
                words!("{en} ({count})", "{zh}（{count}）")
            });
            let Words { en, zh } = join(counts, COMMA);
            notices.push(words!(
                "The source also has records that cannot be shown here: {en}.",
                "来源医院另有无法在此显示的记录：{zh}。"
            ));
        }
        if !self.unlinked.is_empty() {
            let count = self.unlinked.len();
            let (en, zh) = (self.unlinked.join(", "), self.unlinked.join("、"));
            notices.push(words!(
                "Tables not shown, because the source has not linked them to patients \
                 ({count}): {en}",
                "以下 {count} 张表格未与患者关联，无法显示：{zh}"
            ));
        }
        if self.has_other_numbers {
            notices.push(words(
                "The patient also has another record number at the source. Any records under it \
                 are not shown, and need a referral of their own.",
                "该患者在来源医院还有其他病案号，其下的记录未显示，须另行办理转诊调阅。",
            ));
        }
        if self.is_mapped {
            notices.push(words(
                "Some of these records were mapped to a research model, which has no allergies, \
                 doses, notes or times of day.",
                "部分记录已转换为科研数据模型，不含过敏史、剂量、文书和具体时刻。",
            ));
        }
        if self.has_unattributed {
            notices.push(words(
                "The source has records that could not be matched to any patient. Some may be \
                 this patient's.",
                "来源医院有部分记录无法对应到具体患者，其中可能有该患者的记录。",
            ));
        }
        notices
    }
}

/// Whether a table has a column for the patient, or a key that leads to one.
fn reaches_patients(file: &SchemaFile, patient: &str) -> bool {
    !file.is_reference(patient)
        && (file.has_column(file.patient_column(patient)) || file.through(patient).is_some())
}

/// Withholds restricted resources, and whatever would give a withheld one away.
fn withhold(resources: &mut [LinkedResource<bool>], shows_restricted: bool) {
    let is_restricted = |at: usize| {
        let names_it = |at: usize| restricted::is_about_restricted(&resources[at].value);
        names_it(at) || drug_targets(&resources[at].value).any(names_it)
    };
    let mut pending =
        Vec::from_iter((0..resources.len()).filter(|at| !shows_restricted && is_restricted(*at)));
    let mut seen = BTreeSet::new();
    while let Some(at) = pending.pop() {
        resources[at].origin = false;
        // The members of a panel may be called only "Interpretation" or "Viral load".
        let panel = &resources[at].value;
        let members = items(&panel["result"]).iter().chain(items(&panel["hasMember"]));
        let members = members.filter_map(|member| target(&member["reference"]));
        pending.extend(members.filter(|member| seen.insert(*member)));
    }
    for at in 0..resources.len() {
        resources[at].origin &= resources[at].container.is_none_or(|outer| resources[outer].origin);
    }
}
