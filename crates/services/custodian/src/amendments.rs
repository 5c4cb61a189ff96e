//! Protection that a release needs beyond the registered schema.
//!
//! A registration knows no plan, so it cannot tell which kept column discloses a protected one.
//! Before each release, the custodian runs the check of `medveil deid` on the whole dataset. What
//! that changes is kept with the release and shown to its auditor, who accepts only changes that
//! lower no column's protection. So the registration still binds the owner.

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;

use medveil_deid_core::action::Change;
use medveil_deid_core::cell::same_header;
use medveil_deid_core::detect::Language;
use medveil_deid_core::extract::Extract;
use medveil_deid_core::input::{MAX_TEXT_BYTES, read_text};
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::plan::{Plan, Unmatched};
use medveil_deid_core::rules::Rules;
use medveil_deid_core::study::{MasterKey, Study};
use medveil_ledger::{DatasetId, Slug};
use medveil_run::{CheckedDataset, Request, check_dataset};
use medveil_schema::{Column, Schema, ValueType};
use serde::{Deserialize, Serialize};

use crate::custodian::Custodian;
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::layout::SchemaFile;
use crate::ledger::Ledger;
use crate::models::Models;
use crate::plans;
use crate::reason::Reason;
use crate::selection::Selection;
use crate::source::Dataset;
use crate::vault::Vault;
use crate::versions::{reading, unreadable};

/// The changes to a registered schema for one release, by file. They hold ids of patients.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Amendments(BTreeMap<String, TableAmendments>);

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct TableAmendments {
    /// The new model of each changed column, with its common dates.
    columns: Vec<(Column, Vec<String>)>,
    /// The patients whose ages go, because a later date shows them to be among the oldest.
    outliving: BTreeSet<String>,
}

/// The result of checking a dataset under a plan.
#[derive(Default)]
pub(crate) struct Checked {
    pub(crate) amendments: Amendments,
    /// `None` if the plan's rules have no check.
    pub(crate) open_questions: Option<usize>,
}

impl Amendments {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether all changes fit the registered schema, and lower no protection under the plan.
    pub(crate) fn are_allowed(&self, files: &[SchemaFile], plan: &Plan) -> bool {
        self.0.iter().all(|(path, table)| {
            let file = files.iter().find(|file| file.path == *path);
            let Some(model) = file.and_then(|file| file.model(plan)) else { return false };
            Rules::of_plan(plan).checks_release
                && table.columns.iter().all(|(new, _)| {
                    let old = model.columns.iter().find(|old| old.name == new.name);
                    old.is_some_and(|old| protects_as_well(plan, path, old, new))
                })
        })
    }

    pub(crate) fn apply(&self, files: &mut [SchemaFile]) {
        for file in files {
            let Some(table) = self.0.get(&file.path) else { continue };
            table.columns.iter().for_each(|(model, common_dates)| file.amend(model, common_dates));
            file.outliving.clone_from(&table.outliving);
        }
    }

    /// Whether any patient's ages are removed.
    pub(crate) fn names_patients(&self) -> bool {
        self.0.values().any(|table| !table.outliving.is_empty())
    }

    /// Forgets all other patients, about whom an auditor must learn nothing.
    pub(crate) fn keep_patients(&mut self, patients: &BTreeSet<String>) {
        self.0.values_mut().for_each(|table| table.outliving.retain(|id| patients.contains(id)));
    }
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Checks a version of a dataset under a plan, and amends its schema.
    pub(crate) fn amend(
        &self,
        (id, version): (DatasetId, u64),
        dataset: &mut Dataset,
        plan: &Plan,
    ) -> Result<Checked, Reason> {
        let models = dataset.schema.iter().filter_map(|file| file.model(plan).cloned());
        let registered = Schema::new(models.collect());
        if !Rules::of_plan(plan).checks_release || registered.tables().is_empty() {
            return Ok(Checked::default());
        }
        let found = self.check_copy((id, version), &registered, plan)?;
        let models = Models::new(&dataset.schema, plan, &self.dataset(id)?.0.patient);
        let mut amendments = Amendments::default();
        for (records, file) in dataset.files.iter().zip(&dataset.schema) {
            let mut table = TableAmendments {
                columns: changed_columns(plan, file, &found),
                outliving: BTreeSet::new(),
            };
            let mut columns =
                found.schema.table(&file.path).into_iter().flat_map(|table| &table.columns);
            if let Some((top, link)) = plan.top_implied_age().zip(models.link(&file.path))
                && columns.any(|column| column.kind == Some(Kind::Age))
            {
                let patients = records.patients(&link.name)?.into_iter().flatten();
                let outlives = |id: &String| found.index.outlives(&link.identity(id), top);
                table.outliving = patients.filter(outlives).collect();
            }
            if table != TableAmendments::default() {
                amendments.0.insert(file.path.clone(), table);
            }
        }
        amendments.apply(&mut dataset.schema);
        for question in &found.questions {
            let (columns, now) = (question.columns.join(", "), &question.meanwhile.en);
            tracing::info!(dataset = %id, "{columns}: {}; for now {now}", question.evidence.en);
        }
        Ok(Checked { amendments, open_questions: Some(found.questions.len()) })
    }

    /// Amends the schema if a selection will read the dataset. Its criteria see only what the
    /// release would show.
    pub(crate) fn amend_for_selection(
        &self,
        version: (DatasetId, u64),
        dataset: &mut Dataset,
        grant: &Grant,
        selection: Option<&Selection>,
    ) -> Result<(), Reason> {
        if selection.is_some() {
            self.amend(version, dataset, &self.agreed_plan(grant)?)?;
        }
        Ok(())
    }

    fn check_copy(
        &self,
        (id, version): (DatasetId, u64),
        registered: &Schema,
        plan: &Plan,
    ) -> Result<CheckedDataset, Reason> {
        let settings = self.dataset(id)?.0;
        let mut plan = plans::agreed(plan);
        let mut columns = registered.tables().iter().flat_map(|table| &table.columns);
        let has_patient = columns.any(|column| same_header(&column.name, &settings.patient));
        plan.head.subject = plan.head.subject.or(has_patient.then(|| settings.patient.clone()));
        // Nothing is released under this key.
        let key = MasterKey::from_bytes([0; 32]);
        let study = Study::new(&key, "check", plan.head.suite, None)
            .with_extract(Extract::declared(self.answers(settings.label)?));
        let inputs = [self.copy(settings, version)];
        let request = Request {
            inputs: &inputs,
            plan: &plan,
            key: &key,
            study: &study,
            folder: None,
            output_leaf_key: [0; 32],
            earlier: &[],
            time: "",
            language: Language::En,
            settled: &BTreeMap::new(),
        };
        let job = reading(&inputs[0], &self.settings)?;
        check_dataset(&request, registered, &job).map_err(unreadable)
    }

    /// The steward's answers, `schemas/LABEL.toml` in the folder of plans.
    fn answers(&self, label: Slug) -> Result<Schema, Reason> {
        let file = format!("schemas/{label}.toml");
        let invalid = |fault: String| Reason::Source { fault: format!("{file}: {fault}") };
        match read_text(&self.settings.plans.join(&file), MAX_TEXT_BYTES) {
            Ok(text) => Schema::from_toml(&text).map_err(|error| invalid(error.to_string())),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Schema::default()),
            Err(error) => Err(invalid(error.to_string())),
        }
    }
}

/// The columns of a table whose checked model differs from the registered one, and may replace it.
fn changed_columns(
    plan: &Plan,
    file: &SchemaFile,
    found: &CheckedDataset,
) -> Vec<(Column, Vec<String>)> {
    let path = file.path.as_str();
    let Some((registered, checked)) = file.model(plan).zip(found.schema.table(path)) else {
        return Vec::new();
    };
    let amendment = |(old, new): (&Column, &Column)| {
        if protects_as_well(plan, path, old, new) {
            let dates = found.index.common_dates(new).iter().map(|date| date.to_iso());
            return Some((new.clone(), dates.collect()));
        }
        if change(plan, path, old) == Change::Kept && change(plan, path, new) != Change::Kept {
            let mut emptied = old.clone();
            emptied.remove = true;
            return Some((emptied, Vec::new()));
        }
        if new.reviewed {
            let column = registered.qualify(&new.name);
            tracing::warn!(?column, "an answer cannot lower a column's registered protection");
        }
        None
    };
    let pairs = registered.columns.iter().zip(&checked.columns);
    pairs.filter(|(old, new)| old.name == new.name && old != new).filter_map(amendment).collect()
}

/// Whether a plan protects a column under its `new` model at least as well as under its `old` one.
fn protects_as_well(plan: &Plan, file: &str, old: &Column, new: &Column) -> bool {
    let (before, after) = (change(plan, file, old), change(plan, file, new));
    // A privacy model may still generalise a quasi-identifier that the rules keep.
    let was_unprotected = before == Change::Kept
        && old.kind.is_none_or(|kind| kind.class() != Class::QuasiIdentifier);
    let is_still_screened = (new.value_type != ValueType::Public
        || old.value_type == new.value_type)
        && old.items.iter().all(|(code, kind)| new.items.get(code) == Some(kind));
    new.remove
        || before.is_token() && after.is_token()
        || is_still_screened && (was_unprotected || new.kind == old.kind)
        || after == Change::Removed && new.key.is_none() && new.kind.is_some()
}

/// What the plan's rules do to a column.
fn change(plan: &Plan, file: &str, column: &Column) -> Change {
    let is_content = column.kind.is_none() && plan.content_rule(&column.name).is_some();
    match plan.rule_in_table(file, &column.name, column.kind) {
        _ if column.remove => Change::Removed,
        Some(rule) => plan.rules[rule].action.method().change,
        None if is_content || plan.head.unmatched == Unmatched::Keep => Change::Kept,
        None => Change::Removed,
    }
}

#[cfg(test)]
mod tests {
    use medveil_deid_core::plan::builtin;
    use serde_json::{Value, json};

    use super::*;

    fn is_allowed(plan: &str, column: &Value) -> bool {
        let columns = json!([
            { "name": "name", "kind": "person-name" },
            { "name": "born", "type": "date", "kind": "birth-date" },
            { "name": "score", "type": "number" },
        ]);
        let files = json!([{
            "path": "a.csv", "format": "csv (utf-8, comma, header)", "columns": [],
            "model": { "file": "a.csv", "columns": columns },
        }]);
        let amendments = json!({ "a.csv": { "columns": [[column, []]], "outliving": [] } });
        let plan = Plan::from_toml(builtin::text(plan).unwrap()).unwrap();
        let files = SchemaFile::parse(&files.to_string()).unwrap();
        serde_json::from_value::<Amendments>(amendments).unwrap().are_allowed(&files, &plan)
    }

    #[test]
    fn an_auditor_accepts_more_protection_and_never_less() {
        for (column, is_more) in [
            (json!({ "name": "score", "type": "number", "kind": "age" }), true),
            (json!({ "name": "born", "remove": true }), true),
            (json!({ "name": "name" }), false),
            (json!({ "name": "name", "kind": "sex" }), false),
            (json!({ "name": "born", "type": "number" }), false),
            (json!({ "name": "score", "type": "public" }), false),
            (json!({ "name": "unknown", "remove": true }), false),
        ] {
            assert_eq!(is_allowed("hipaa-safe-harbor", &column), is_more, "{column}");
            assert!(!is_allowed("hipaa-safe-harbor@3", &column), "{column}");
        }
    }
}
