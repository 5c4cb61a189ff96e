//! The choices of all releases of a study.
//!
//! Where releases differ, the record lists each choice. A run follows the first, and is compared
//! with all.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::delivery::Exports;
use medveil_deid_core::identity::{Origin, Precedent};
use medveil_drafting::source_dictionary::{headers, is_blank, updated};
use medveil_intake::layouts;
use medveil_intake::request::Request;
use medveil_intake::source::Source;
use medveil_intake::statements::RecordedInputs;
use medveil_schema::{Column, Table, match_headers, table_name};
use serde::{Deserialize, Serialize};

use super::choices::{
    FORMATS, ReleaseChoices, UsedPlan, conflict, is_protected, origin, patient_column,
};
use super::digits::DigitFormat;
use super::history::StoredHistory;
use super::matching::{NameSimilarity, TableMatch, TableMatches};

/// This crate's `README.md` describes the fields.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct StoredRecord {
    pub(super) releases: BTreeSet<String>,
    /// It is stored beside the choices.
    #[serde(skip)]
    pub(super) history: StoredHistory,
    pub(super) plans: Vec<UsedPlan>,
    /// What the study began with. The order of formats is derived for each run.
    #[serde(default)]
    pub(super) precedent: Precedent,
    pub(super) formats: Vec<Origin>,
    /// The formats that have supplied the canonical ids of a release.
    pub(super) leading_formats: BTreeSet<Origin>,
    pub(super) links_record_numbers: Option<bool>,
    pub(super) has_patient_list: bool,
    /// For each release, the keys that named its patients, the best first.
    pub(super) patient_keys: Vec<Vec<String>>,
    pub(super) keys: BTreeMap<String, JoinKey>,
    pub(super) tables: Vec<TableLayout>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) dictionary: Vec<Table>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) common_days: BTreeSet<String>,
    /// The stated layouts and lasting names.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) inputs: RecordedInputs,
    /// Those of the names of `tables` that only drafts have had.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) draft_names: BTreeSet<String>,
}

/// Columns that join, within a release and between releases.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct JoinKey {
    /// Empty if only releases without a schema have used it.
    pub(super) spaces: Vec<PseudonymSpace>,
    pub(super) digits: Option<DigitFormat>,
    /// The headers under which it has named patients.
    pub(super) patient_columns: BTreeSet<String>,
}

/// What, beside the plan, decides the pseudonyms of a column.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct PseudonymSpace {
    pub(super) namespace: Option<String>,
    pub(super) space: Option<String>,
    pub(super) integer: bool,
}

/// Tables with the same model.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct TableLayout {
    /// As in the receipt, so without names that could identify.
    pub(super) names: BTreeSet<String>,
    /// Its keys have their names in the record.
    pub(super) model: Table,
    pub(super) declared: Table,
}

impl StoredRecord {
    /// Adds the choices of a run, which has followed this record.
    pub(super) fn add(&mut self, choices: &ReleaseChoices) {
        // Nobody has received a draft, so its names bind no later release.
        if choices.dictionary.is_empty() {
            let delivered = self.delivered_names();
            self.merge(choices, choices.names_patient);
            self.draft_names = &self.table_names() - &delivered;
        } else {
            self.merge(choices, choices.names_patient);
        }
    }

    /// The names under which the recipient has tables, without folders and extensions.
    pub(super) fn delivered_names(&self) -> BTreeSet<String> {
        &self.table_names() - &self.draft_names
    }

    fn table_names(&self) -> BTreeSet<String> {
        self.tables.iter().flat_map(|layout| &layout.names).cloned().collect()
    }

    /// Adds the releases that the record does not know. The first is taken for the study's first.
    pub(super) fn add_earlier(&mut self, earlier: &[ReleaseChoices]) {
        let has_unknown = earlier.iter().any(|choices| !self.releases.contains(&choices.release));
        if let Some(last) = earlier.last().filter(|_| has_unknown) {
            self.precedent =
                Precedent { formats: None, record_numbers_apart: false, ..last.precedent };
        }
        for (at, choices) in earlier.iter().enumerate() {
            if self.releases.contains(&choices.release) {
                continue;
            }
            if let Some(first) = choices.formats.first().filter(|_| at == 0) {
                self.formats.retain(|format| format != first);
                self.formats.insert(0, *first);
            }
            self.merge(&self.without_outdated_answers(choices), at == 0);
        }
    }

    pub(super) fn has_choices_of(&self, other: &StoredRecord) -> bool {
        StoredRecord { releases: other.releases.clone(), ..self.clone() } == *other
    }

    /// A receipt may be older than the record, so its answers lift no protection.
    fn without_outdated_answers(&self, choices: &ReleaseChoices) -> ReleaseChoices {
        let mut choices = choices.clone();
        choices.dictionary = updated(&choices.dictionary, &self.dictionary);
        let found = choices.tables.iter().zip(TableMatches::new(self, &choices.tables).tables);
        let recorded: BTreeMap<String, &Table> = found
            .filter_map(|(table, found)| Some((table.file.clone(), &found?.layout.declared)))
            .collect();
        for table in &mut choices.declared {
            let Some(old) = recorded.get(&table.file) else { continue };
            let is_open = |at: usize| !is_protected(&old.columns[at]);
            table.columns.retain(|column| old.position(&column.name).is_none_or(is_open));
        }
        choices
    }

    /// With `leads`, later runs follow the patient key of this release.
    fn merge(&mut self, choices: &ReleaseChoices, leads: bool) {
        self.releases.insert(choices.release.clone());
        let matches = TableMatches::new(self, &choices.tables);
        let (layouts, replaced) = new_layouts(choices, &matches);
        let names = matches.keys;
        self.add_keys(choices, &names);
        self.add_patient_keys(choices, &names, leads);
        self.add_layouts(layouts, replaced);
        self.dictionary = updated(&self.dictionary, &choices.dictionary);
        layouts::update(&mut self.inputs, &choices.inputs);
        for table in &choices.tables {
            self.draft_names.remove(table_name(&table.file));
        }
        self.add_plan(&choices.plan);
        let is_new = |format: &Origin| !self.formats.contains(format);
        let new: Vec<Origin> = choices.formats.iter().copied().filter(is_new).collect();
        self.formats.extend(new);
        self.leading_formats.extend(choices.formats.first());
        self.links_record_numbers = self.links_record_numbers.or(choices.links_record_numbers);
        if choices.assumes_complete_exports {
            self.history.exports.get_or_insert(Exports::Complete);
        }
        self.has_patient_list |= choices.has_patient_list;
        self.common_days.extend(choices.common_days.iter().cloned());
    }

    /// What a run must keep, so that its patients have the same pseudonyms and date shifts.
    pub(super) fn precedent(&self, request: &Request<'_>, sources: &[Source]) -> Precedent {
        let mut precedent = self.precedent;
        // The steward's tables of patients are requests to link.
        let has_list = request.study.roster().is_some();
        precedent.unlinked &= !has_list && request.study.crosswalk().is_none();

        let found: BTreeSet<Origin> =
            sources.iter().filter_map(|source| origin(source.format)).collect();
        let has_records = found.iter().any(|format| *format != Origin::Table);
        if !has_records || precedent.unlinked || request.plan.links() {
            return precedent;
        }
        let mut formats = FORMATS;
        formats.sort_by_key(|format| self.formats.iter().take_while(|own| *own != format).count());
        let order: Vec<Origin> = formats.into_iter().filter(|own| found.contains(own)).collect();
        precedent.formats = (!order.is_sorted()).then_some(formats);
        precedent.record_numbers_apart =
            self.links_record_numbers == Some(false) && order[0] == Origin::Table && !has_list;
        precedent
    }

    fn add_plan(&mut self, plan: &UsedPlan) {
        let is_same = |old: &&mut UsedPlan| {
            (&old.name, old.version, old.suite) == (&plan.name, plan.version, plan.suite)
                && old.links_numbers.zip(plan.links_numbers).is_none_or(|(old, new)| old == new)
                && !conflict(&old.pseudonyms, &plan.pseudonyms)
                && !conflict(&old.shifts, &plan.shifts)
        };
        let Some(old) = self.plans.iter_mut().find(is_same) else {
            return self.plans.push(plan.clone());
        };
        old.links_numbers = old.links_numbers.or(plan.links_numbers);
        old.has_tables |= plan.has_tables;
        old.pseudonyms.extend(plan.pseudonyms.clone());
        old.shifts.extend(plan.shifts.clone());
    }

    fn add_keys(&mut self, choices: &ReleaseChoices, names: &BTreeMap<String, String>) {
        for table in &choices.tables {
            for column in &table.columns {
                let Some(name) = &column.key else { continue };
                let key = self.keys.entry(names[name].clone()).or_default();
                if table.through.is_none() && table.patient.as_ref() == Some(&column.name) {
                    key.patient_columns.insert(column.name.clone());
                }
                if choices.has_schema {
                    // The run has followed the first space, unless the steward chose another.
                    let space = PseudonymSpace::new(column);
                    key.spaces.retain(|other| *other != space);
                    key.spaces.insert(0, space);
                }
                if let Some(new) = choices.digits.get(name) {
                    key.digits = Some(key.digits.map_or(*new, |old| old.and(*new)));
                }
            }
        }
    }

    fn add_patient_keys(
        &mut self,
        choices: &ReleaseChoices,
        names: &BTreeMap<String, String>,
        leads: bool,
    ) {
        let (mut keys, mut outranked) = (Vec::new(), BTreeSet::new());
        for table in &choices.tables {
            let Some(own) = patient_column(table).and_then(|link| link.key.as_ref()) else {
                continue;
            };
            let others = table.columns.iter().flat_map(|column| &column.key);
            outranked.extend(others.filter(|key| *key != own).map(|key| &names[key]));
            if !keys.contains(&names[own]) {
                keys.push(names[own].clone());
            }
        }
        if keys.is_empty() {
            return;
        }
        keys.sort_by_key(|key| outranked.contains(key));
        let covers = |known: &Vec<String>| keys.iter().all(|key| known.contains(key));
        let at = self.patient_keys.iter().position(covers).unwrap_or(self.patient_keys.len());
        if at == self.patient_keys.len() {
            self.patient_keys.push(keys);
        }
        if leads {
            self.patient_keys[..=at].rotate_right(1);
        }
    }

    fn add_layouts(&mut self, new: Vec<TableLayout>, replaced: Vec<(usize, &str)>) {
        for (at, name) in replaced {
            self.tables[at].names.remove(name);
        }
        let mut distinct: BTreeMap<String, TableLayout> = BTreeMap::new();
        for layout in self.tables.drain(..).chain(new).filter(|layout| !layout.names.is_empty()) {
            let text = serde_json::json!([layout.model, layout.declared]).to_string();
            match distinct.get_mut(&text) {
                Some(same) => same.names.extend(layout.names),
                None => _ = distinct.insert(text, layout),
            }
        }
        self.tables = distinct.into_values().collect();
    }
}

impl PseudonymSpace {
    pub(super) fn new(column: &Column) -> PseudonymSpace {
        PseudonymSpace {
            namespace: column.kind.map(|kind| kind.namespace().to_owned()),
            space: column.space.clone(),
            integer: column.integer,
        }
    }
}

/// The layouts of a release, and the index and name of each one that they replace.
fn new_layouts<'a>(
    choices: &'a ReleaseChoices,
    matches: &TableMatches<'_>,
) -> (Vec<TableLayout>, Vec<(usize, &'a str)>) {
    let declarations: BTreeMap<&str, &Table> =
        choices.declared.iter().map(|table| (table.file.as_str(), table)).collect();
    let (mut layouts, mut replaced) = (Vec::new(), Vec::new());
    let tables = choices.tables.iter().zip(&matches.tables);
    for (table, found) in tables.filter(|_| choices.has_schema) {
        let name = table_name(&table.file);
        let mut model = table.clone();
        let mut declared = declarations.get(&*table.file).copied().cloned().unwrap_or_default();
        for key in model.columns.iter_mut().flat_map(|column| &mut column.key) {
            *key = matches.keys[key.as_str()].clone();
        }
        let same = found.as_ref().filter(|found| found.naming == NameSimilarity::Same);
        if let Some(TableMatch { layout, index, .. }) = same {
            // A column that is missing from one release may return in the next.
            add_missing(&mut model, &layout.model);
            if !declarations.contains_key(&*table.file) {
                declared.clone_from(&layout.declared);
            }
            add_missing(&mut declared, &layout.declared);
            replaced.push((*index, name));
        }
        // An entry with only a name has withdrawn a declaration. What is confirmed or withheld is
        // left to the record's dictionary.
        let is_confirmed = declared.confirmed_by.take().is_some();
        declared
            .columns
            .retain(|it| !is_blank(it) && !it.is_confirmed() && (it.remove || !is_confirmed));
        (declared.patient, declared.through) = (None, None);
        model.file.clear();
        declared.file.clear();
        let names = BTreeSet::from([name.to_owned()]);
        layouts.push(TableLayout { names, model, declared });
    }
    (layouts, replaced)
}

fn add_missing(table: &mut Table, old: &Table) {
    let found = old.columns.iter().zip(match_headers(&headers(old), &headers(table)));
    table.columns.extend(found.filter(|(_, at)| at.is_none()).map(|(column, _)| column.clone()));
}
