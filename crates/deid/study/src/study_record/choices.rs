//! What one release has chosen.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::action::{self, Change};
use medveil_deid_core::identity::{Origin, Precedent};
use medveil_deid_core::kind::Class;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::receipt::Receipt;
use medveil_deid_core::study::Suite;
use medveil_drafting::source_dictionary;
use medveil_intake::format::Format;
use medveil_intake::layouts;
use medveil_intake::statements::RecordedInputs;
use medveil_schema::{Column, Table};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::digits::DigitFormat;
use super::folder::hex;
use super::matching::plain;

/// The key for [`ReleaseChoices::digits`], in the first file's part of a receipt's `utility`.
pub(super) const DIGITS_KEY: &str = "key_digits";

/// The choices of one release.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct ReleaseChoices {
    /// The start of its receipt's authentication code.
    pub(super) release: String,
    pub(super) plan: UsedPlan,
    #[serde(default)]
    pub(super) precedent: Precedent,
    /// Whether it took its export for complete, although nobody had said so.
    #[serde(default)]
    pub(super) assumes_complete_exports: bool,
    /// Whether `tables` is a schema, and so has keys with spaces of their own.
    #[serde(default)]
    pub(super) has_schema: bool,
    /// The formats that name patients, in the order in which they supplied canonical ids.
    pub(super) formats: Vec<Origin>,
    /// Whether record numbers in tables got their patient's pseudonym; `None` without tables.
    pub(super) links_record_numbers: Option<bool>,
    pub(super) has_patient_list: bool,
    /// Its schema. Without one, a nameless table for each column that named patients.
    pub(super) tables: Vec<Table>,
    /// The steward's declarations, by the files' names in the release.
    pub(super) declared: Vec<Table>,
    /// The source dictionary, if a person has confirmed any of it.
    #[serde(default)]
    pub(super) dictionary: Vec<Table>,
    /// By key.
    pub(super) digits: BTreeMap<String, DigitFormat>,
    #[serde(default)]
    pub(super) common_days: BTreeSet<String>,
    /// Whether the steward has chosen its patient key, which then replaces that of the record.
    pub(super) names_patient: bool,
    #[serde(default)]
    pub(super) inputs: RecordedInputs,
}

/// The parts of a plan on which pseudonyms and date shifts depend.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct UsedPlan {
    pub(super) name: String,
    pub(super) version: u32,
    pub(super) suite: Suite,
    /// Whether a patient's numbers were linked; `None` if there were only tables.
    pub(super) links_numbers: Option<bool>,
    pub(super) has_tables: bool,
    /// The actions of the rules that were applied, by what they match.
    pub(super) pseudonyms: BTreeMap<String, Value>,
    pub(super) shifts: BTreeMap<String, Value>,
}

impl ReleaseChoices {
    pub(super) fn new(receipt: &Receipt, plan: &Plan) -> Self {
        let precedent = receipt.precedent();
        let links_numbers = !precedent.unlinked && !plan.links();
        let entries =
            receipt.files.first().map_or(&Value::Null, |file| &receipt.utility[&file.path]);
        let tables = tables(receipt);
        let has_patients = tables.iter().any(|table| table.link().is_some());
        let found =
            receipt.files.iter().filter_map(|file| origin(Format::described(&file.format)?));
        let found: BTreeSet<Origin> = found.collect();
        let has_records = found.iter().any(|format| *format != Origin::Table);
        let mut formats = precedent.formats.unwrap_or(FORMATS).to_vec();
        formats
            .retain(|format| found.contains(format) && (has_patients || *format != Origin::Table));
        let has_patient_list = entries.get("patients_commitment").is_some();
        let is_linked = links_numbers && (has_records || has_patient_list);
        let (pseudonyms, shifts) = actions(receipt, plan);
        let reviewed = |table: &Table| {
            let mut declared = Table::default();
            declared.file.clone_from(&table.file);
            declared.columns.extend(table.columns.iter().filter(|column| column.reviewed).cloned());
            (!declared.columns.is_empty()).then_some(declared)
        };
        ReleaseChoices {
            release: hex(&receipt.mac[..8]),
            plan: UsedPlan {
                name: plan.head.name.clone(),
                version: plan.head.version,
                suite: receipt.suite,
                links_numbers: has_records.then_some(links_numbers),
                has_tables: found.contains(&Origin::Table),
                pseudonyms,
                shifts,
            },
            precedent,
            assumes_complete_exports: receipt.assumes_complete_exports(),
            has_schema: receipt.schema().is_some(),
            formats,
            links_record_numbers: has_patients
                .then_some(is_linked && !precedent.record_numbers_apart),
            has_patient_list,
            declared: tables.iter().filter_map(reviewed).collect(),
            dictionary: source_dictionary::recover(&tables),
            tables,
            digits: BTreeMap::deserialize(&entries[DIGITS_KEY]).unwrap_or_default(),
            common_days: receipt.common_days(),
            names_patient: false,
            inputs: layouts::recorded_in(receipt).unwrap_or_default(),
        }
    }
}

/// The formats in the order in which a new study takes canonical ids from them.
pub(super) const FORMATS: [Origin; 4] = [Origin::Table, Origin::Hl7, Origin::Dicom, Origin::Fhir];

/// `None` for documents, which only follow the links of other formats.
pub(super) fn origin(format: Format) -> Option<Origin> {
    match format {
        Format::Csv | Format::Parquet => Some(Origin::Table),
        Format::Hl7 => Some(Origin::Hl7),
        Format::Dicom => Some(Origin::Dicom),
        Format::FhirJson | Format::FhirNdjson => Some(Origin::Fhir),
        Format::Text => None,
    }
}

/// The column of a table that holds the patient's own number.
pub(super) fn patient_column(table: &Table) -> Option<&Column> {
    table.link().filter(|_| table.through.is_none())
}

pub(super) fn is_protected(column: &Column) -> bool {
    column.remove
        || column.is_date()
        || column.kind.is_some_and(|kind| kind.class() == Class::DirectIdentifier)
}

/// Whether two sets of actions give one value different results.
pub(super) fn conflict(old: &BTreeMap<String, Value>, new: &BTreeMap<String, Value>) -> bool {
    let is_changed = |(matcher, action)| old.get(matcher).is_some_and(|other| other != action);
    let is_known = |action: &Value| old.values().any(|other| other == action);
    new.iter().any(is_changed) || !old.is_empty() && !new.is_empty() && !new.values().any(is_known)
}

fn tables(receipt: &Receipt) -> Vec<Table> {
    let mut tables = match receipt.schema() {
        Some(schema) => schema.tables().to_vec(),
        // Such a release kept the names of its files, which may be those of patients.
        None => {
            let subjects = receipt.files.iter().filter_map(|file| file.patients.as_ref());
            let names: BTreeSet<&String> = subjects.map(|found| &found.subject.column).collect();
            names.into_iter().map(|name| nameless_table(name)).collect()
        }
    };
    // That a draft has left a column out is no choice which later releases must follow.
    for column in
        tables.iter_mut().flat_map(|table| &mut table.columns).filter(|column| column.open)
    {
        column.open = false;
        column.remove = false;
    }

    // A patient's column that joins nothing has no key, but the record must name it.
    for table in tables.iter_mut().filter(|table| table.through.is_none()) {
        if let Some(at) = table.patient.as_ref().and_then(|name| table.position(name)) {
            let column = &mut table.columns[at];
            column.key.get_or_insert_with(|| plain(&column.name));
        }
    }
    tables
}

fn nameless_table(patient: &str) -> Table {
    let (mut table, mut column) = (Table::default(), Column::default());
    patient.clone_into(&mut column.name);
    table.columns.push(column);
    table.patient = Some(patient.to_owned());
    table
}

/// The applied actions that write pseudonyms, and those that shift dates.
fn actions(receipt: &Receipt, plan: &Plan) -> (BTreeMap<String, Value>, BTreeMap<String, Value>) {
    let applied = receipt.files.iter().flat_map(|file| &file.rules).filter_map(|rule| rule.rule);
    let applied: BTreeSet<usize> = applied.collect();
    let (mut pseudonyms, mut shifts) = (BTreeMap::new(), BTreeMap::new());
    for rule in applied.into_iter().filter_map(|number| plan.rules.get(number.checked_sub(1)?)) {
        let change = rule.action.method().change;
        if change.is_token() {
            pseudonyms.insert(rule.matcher.to_string(), action::to_json(&*rule.action));
        } else if change == Change::Shifted {
            let mut parameters = rule.action.parameters();
            // It does not affect the number of days.
            parameters.as_object_mut().and_then(|all| all.remove("keep-time"));
            shifts.insert(rule.matcher.to_string(), parameters);
        }
    }
    (pseudonyms, shifts)
}
