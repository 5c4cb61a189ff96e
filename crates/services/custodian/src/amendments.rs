//! Protection that a release needs beyond the registered schema.
//!
//! A registration knows no plan, so it cannot tell which kept column discloses a protected one.
//! Before each release, the custodian runs the first stages of `medveil deid` on the whole dataset.
//! What their check changes is kept with the release and shown to its auditor, who accepts only
//! changes that lower no column's protection. So the registration still binds the owner.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use medveil_deid_core::action::Change;
use medveil_deid_core::detect::Language;
use medveil_deid_core::extract::{Extract, Recalled};
use medveil_deid_core::identity::Precedent;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::plan::{Plan, Unmatched};
use medveil_deid_core::study::{MasterKey, Study};
use medveil_ledger::{DatasetId, ReleaseId, RequestId};
use medveil_run::{DatasetError, Request, check_dataset, index_dataset, recall_file};
use medveil_schema::{Column, Identifiers, Index, Schema, Table, ValueType};
use serde::{Deserialize, Serialize};

use crate::changes::file_at;
use crate::confirmed_schema::dictionary_file;
use crate::credential_records::this_year;
use crate::custodian::Custodian;
use crate::error::JobError;
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::layout::SchemaFile;
use crate::ledger::Ledger;
use crate::models::Models;
use crate::placed::is_compound;
use crate::plans;
use crate::project::continuation::first_request;
use crate::project::precedent::KeyForm;
use crate::project::removals::Removals;
use crate::reason::Reason;
use crate::record_patients::RecordPatients;
use crate::selection::Selection;
use crate::selection::needs::with_needs;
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
    /// The year of the last date of each patient whose birth is pooled by the age then.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    last_years: BTreeMap<String, i16>,
    /// The period at whose ends shifted dates are truncated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    period: Option<medveil_schema::Period>,
    /// What the project's earlier deliveries have settled. One file has it for all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    precedent: Option<Precedent>,
    /// The columns whose pseudonyms would differ from those of the earlier deliveries.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    key_forms: BTreeMap<String, KeyForm>,
}

/// The result of checking a dataset under a plan.
#[derive(Default)]
pub(crate) struct Checked {
    pub(crate) amendments: Amendments,
    /// `None` if the dataset has no tables.
    pub(crate) open_questions: Option<usize>,
    /// Those of all patients, consenting or not, for the residual check.
    pub(crate) identifiers: Option<Arc<Identifiers>>,
    /// The names of the columns that were emptied as durations to or from a common day.
    pub(crate) emptied_durations: BTreeSet<String>,
}

impl Amendments {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether all changes fit the registered schema, and lower no protection under the plan.
    pub(crate) fn are_allowed(&self, files: &[SchemaFile], plan: &Plan) -> bool {
        self.0.iter().all(|(path, table)| {
            let Some(file) = file_at(files, path) else { return false };
            let Some(model) = file.model() else {
                return *table
                    == TableAmendments { precedent: table.precedent, ..Default::default() };
            };
            table.columns.iter().all(|(new, _)| {
                let old = model.columns.iter().find(|old| old.name == new.name);
                match old {
                    Some(old) => protects_as_well(plan, model, old, new),
                    None => may_add(plan, model, new),
                }
            })
        })
    }

    /// Whether they make a delivery follow earlier ones.
    pub(crate) fn has_precedent(&self) -> bool {
        self.0.values().any(|table| table.precedent.is_some() || !table.key_forms.is_empty())
    }

    pub(crate) fn apply(&self, files: &mut [SchemaFile]) {
        for file in files {
            let Some(table) = self.0.get(&file.path) else { continue };
            table.columns.iter().for_each(|(model, common_dates)| file.amend(model, common_dates));
            file.outliving.clone_from(&table.outliving);
            file.last_years.clone_from(&table.last_years);
            file.period = table.period;
            file.precedent = table.precedent;
            file.key_forms.clone_from(&table.key_forms);
        }
    }

    pub(crate) fn set_precedent(&mut self, file: &str, precedent: Precedent) {
        self.0.entry(file.to_owned()).or_default().precedent = Some(precedent);
    }

    pub(crate) fn set_key_form(&mut self, file: &str, column: &str, form: KeyForm) {
        self.0.entry(file.to_owned()).or_default().key_forms.insert(column.to_owned(), form);
    }

    /// Gives a column a new model, and further common dates.
    pub(crate) fn add(&mut self, file: &str, model: Column, mut common_dates: Vec<String>) {
        let columns = &mut self.0.entry(file.to_owned()).or_default().columns;
        if let Some(at) = columns.iter().position(|(old, _)| old.name == model.name) {
            common_dates.extend(columns.remove(at).1);
        }
        common_dates.sort_unstable();
        common_dates.dedup();
        columns.push((model, common_dates));
    }

    /// Adds the common dates that the registration lacks, since it knows no plan.
    fn add_common_dates(&mut self, file: &SchemaFile, index: &Index) {
        let registered: BTreeMap<_, _> = file.common_dates().collect();
        for column in file.model().into_iter().flat_map(|model| &model.columns) {
            let known = registered.get(&column.name).map_or(&[][..], Vec::as_slice);
            let new = index.common_dates(column).iter().filter(|day| !known.contains(day));
            let dates: Vec<_> = new.map(|day| day.to_iso()).collect();
            if column.is_date() && !dates.is_empty() {
                self.add(&file.path, column.clone(), dates);
            }
        }
    }

    /// The names of a file's changed columns of which the plan releases nothing.
    pub(crate) fn removed<'a>(
        &'a self,
        plan: &'a Plan,
        file: &'a SchemaFile,
    ) -> impl Iterator<Item = &'a str> {
        let columns = self.0.get(&file.path).into_iter().flat_map(|table| &table.columns);
        let removed = columns.filter(move |(model, _)| {
            file.model().is_some_and(|table| change(plan, table, model) == Change::Removed)
        });
        removed.map(|(model, _)| model.name.as_str())
    }

    /// Whether the ages or the birth of any patient depend on other records.
    pub(crate) fn names_patients(&self) -> bool {
        self.0.values().any(|table| !table.outliving.is_empty() || !table.last_years.is_empty())
    }

    /// Forgets all other patients, about whom an auditor must learn nothing.
    pub(crate) fn keep_patients(&mut self, patients: &BTreeSet<String>) {
        for table in self.0.values_mut() {
            table.outliving.retain(|id| patients.contains(id));
            table.last_years.retain(|id, _| patients.contains(id));
        }
    }
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Checks a version of a dataset under a plan, and amends its schema. What the request's
    /// deliveries before this `number` have [removed](crate::project::removals) stays removed, and
    /// their [pseudonyms](crate::project::precedent) stay too.
    pub(crate) fn amend(
        &self,
        (asked_in, number): (RequestId, u64),
        (id, version): (DatasetId, u64),
        dataset: &mut Dataset,
        plan: &Plan,
    ) -> Result<Checked, JobError> {
        let settings = self.dataset(id)?.0;
        let (inputs, patient) = ([self.copy(settings, version)], &settings.patient);
        let job = reading(&inputs[0], &self.settings)?;
        let mut tables = dataset.schema.iter().filter_map(|file| file.model()).peekable();
        let has_tables = tables.peek().is_some();
        let has_patient = tables.any(|table| table.position(patient).is_some());
        let mut agreed = plans::without_case(plan).requiring_confirmed(false);
        agreed.head.subject = agreed.head.subject.or(has_patient.then(|| patient.clone()));
        let first = first_request(&self.ledger, asked_in, id)?.unwrap_or(asked_in);
        let earlier = self.store.removals_before(ReleaseId::derive(first, id), version)?;
        let confirmed = dataset.schema.iter().filter_map(|file| file.confirmed.clone());
        let recalled = Removals::recall(&earlier, &dataset.schema);
        let precedent = self.precedent((asked_in, number), id, plan)?;
        let now = chrono::Utc::now().timestamp().unsigned_abs();
        // Nothing is released under this key.
        let key = MasterKey::from_bytes([0; 32]);
        let study = Study::new(&key, "check", plan.head.suite, None)
            .in_year_of(now)
            .following(precedent.study)
            .with_extract(
                Extract::declared(Schema::new(confirmed.collect())).with_recalled(recalled),
            );
        let request = Request {
            inputs: &inputs,
            plan: &agreed,
            key: &key,
            study: &study,
            folder: None,
            output_leaf_key: [0; 32],
            earlier: &[],
            time: "",
            language: Language::En,
            settled: &BTreeMap::new(),
            trial: None,
        };
        let found = has_tables.then(|| check_dataset(&request, &job));
        let dictionary = dictionary_file(&self.settings.plans, settings.label);
        let found = found.transpose().map_err(|error| failed_check(error, &study, &dictionary))?;
        let mut amendments = Amendments::default();
        if let Some(found) = &found {
            for file in &dataset.schema {
                let columns = changed_columns(plan, file, &found.schema);
                let table = TableAmendments { columns, ..TableAmendments::default() };
                amendments.0.insert(file.path.clone(), table);
            }
            for question in &found.questions {
                let (columns, now) = (question.columns.join(", "), &question.meanwhile.en);
                tracing::info!(dataset = %id, "{columns}: {}; for now {now}", question.evidence.en);
            }
        }
        amendments.apply(&mut dataset.schema);

        precedent.impose(&mut dataset.schema, &mut amendments, plan, patient);
        let models = Models::new(&dataset.schema, plan, patient);
        let index = index_dataset(&request, &models.schema(), &job).map_err(unreadable)?;
        for (at, file) in dataset.schema.iter().enumerate() {
            amendments.add_common_dates(file, &index);
            let table = amendments.0.entry(file.path.clone()).or_default();
            table.period = index.period().filter(|_| file.model().is_some());
            add_oldest(table, plan, (dataset, at), patient, &models, &index)?;
        }
        amendments.0.retain(|_, table| *table != TableAmendments::default());
        amendments.apply(&mut dataset.schema);
        Removals::repeat(&earlier, &mut dataset.schema, &mut amendments);
        Ok(Checked {
            amendments,
            open_questions: found.as_ref().map(|found| found.questions.len()),
            emptied_durations: found.map(|found| found.emptied_durations).unwrap_or_default(),
            identifiers: Some(Arc::new(index.into_identifiers().for_selected_records())),
        })
    }

    /// Amends the schema if a selection will read the dataset. Its criteria see only what the
    /// release would show.
    pub(crate) fn amend_for_selection(
        &self,
        delivery: (RequestId, u64),
        version: (DatasetId, u64),
        dataset: &mut Dataset,
        grant: &Grant,
        selection: Option<&Selection>,
    ) -> Result<(), JobError> {
        // A refused need is explained when the members are selected.
        if selection.is_some()
            && let Ok(plan) = with_needs(self.agreed_plan(grant)?, selection)
        {
            self.amend(delivery, version, dataset, &plan)?;
        }
        Ok(())
    }
}

/// The reason for a failed check. The evidence of a dispute may lie in earlier deliveries, so it
/// is left beside the dictionary for the steward's review.
fn failed_check(error: DatasetError, study: &Study, dictionary: &Path) -> Reason {
    match error {
        // No export mends a plan whose `subject` the tables lack.
        DatasetError::Subject { .. } => Reason::PlanFailed { fault: error.to_string() },
        DatasetError::Refused { .. } => {
            if let Some(extract) = study.extract()
                && extract.recalled().values().any(|table| *table != Recalled::default())
                && let Err(error) = recall_file::write(dictionary, extract.recalled())
            {
                tracing::warn!(%error, "a review will not show what earlier deliveries dispute");
            }
            let dictionary = dictionary.display().to_string();
            Reason::Disputed { dictionary, fault: error.to_string() }
        }
        _ => unreadable(error),
    }
}

/// Adds what the dates of all tables tell of the oldest patients in one with ages or births.
fn add_oldest(
    table: &mut TableAmendments,
    plan: &Plan,
    (dataset, at): (&Dataset, usize),
    patient: &str,
    models: &Models,
    index: &Index,
) -> Result<(), Reason> {
    let file = &dataset.schema[at];
    let mut columns = file.model().into_iter().flat_map(|model| &model.columns);
    let has_ages = columns.any(|column| matches!(column.kind, Some(Kind::Age | Kind::BirthDate)));
    let top = plan.top_implied_age();
    let pools = has_ages && (top.is_some() || plan.top_age_at_last_date().is_some());
    let Some(key) = models.patient_key(&file.path).filter(|_| pools) else { return Ok(()) };
    let year = this_year();
    let mut add = |cell: Option<&str>| {
        let Some(cell) = cell else { return };
        let id = key.identity(cell);
        if top.is_some_and(|top| index.outlives(&id, top) || index.outlives_birth(&id, top, year)) {
            table.outliving.insert(cell.to_owned());
        }
        table.last_years.extend(index.last_year(&id).map(|last| (cell.to_owned(), last)));
    };
    if models.through(&file.path).is_some() {
        RecordPatients::read(dataset, patient)?.runs(at).for_each(|(_, id)| add(id));
    } else {
        dataset.files[at].each_patient(&key.name, add)?;
    }
    Ok(())
}

/// The columns of a table whose checked model differs from the registered one, and may replace it.
fn changed_columns(plan: &Plan, file: &SchemaFile, found: &Schema) -> Vec<(Column, Vec<String>)> {
    let path = file.path.as_str();
    let Some((registered, checked)) = file.model().zip(found.table(path)) else {
        return Vec::new();
    };
    let amendment = |(old, new): (&Column, &Column)| {
        if protects_as_well(plan, registered, old, new) {
            return Some((new.clone(), Vec::new()));
        }
        let before = change(plan, registered, old);
        let after = change(plan, registered, new);
        if before == Change::Kept && after != Change::Kept {
            let mut emptied = old.clone();
            emptied.remove = true;
            return Some((emptied, Vec::new()));
        }
        None
    };
    let pairs = registered.columns.iter().zip(&checked.columns);
    let pairs =
        pairs.filter(|(old, new)| old.place.is_none() && old.name == new.name && old != new);
    let mut changed = Vec::from_iter(pairs.filter_map(amendment));

    // The check also finds variables, such as the new items of a long table.
    for (new, _) in checked.placed() {
        if let Some(old) = registered.columns.iter().find(|old| old.name == new.name) {
            changed.extend((old != new).then_some((old, new)).and_then(amendment));
        } else if !new.follows_host() {
            let mut emptied = new.clone();
            (emptied.remove, emptied.key) = (true, None);

            // Beside a confirmed dictionary, what nobody has seen would make the release a draft.
            let is_unseen =
                |column: &Column| registered.is_confirmed() && column.awaits_confirmation();
            let mut forms = [new.clone(), emptied].into_iter().filter(|form| !is_unseen(form));
            let added = forms.find(|form| may_add(plan, registered, form));
            changed.extend(added.map(|variable| (variable, Vec::new())));
        }
    }
    changed
}

/// Whether a further variable protects its cells at least as well as the registered model does.
fn may_add(plan: &Plan, model: &Table, new: &Column) -> bool {
    let Some(place) = new.place.as_ref().filter(|_| !model.is_appended(new)) else { return false };
    let is_safe_in = |host: &String| {
        let Some(old) = model.position(host).map(|at| &model.columns[at]) else { return false };
        let mut as_column = new.clone();
        (as_column.place, as_column.notation) = (None, old.notation.clone());
        // It must not take cells from a variable that is registered.
        new.remove
            || model.placed_in(host).next().is_none()
                && protects_as_well(plan, model, old, &as_column)
    };
    model.position(&new.name).is_none() && new.key.is_none() && place.hosts().iter().all(is_safe_in)
}

/// Whether a new model reads the same cells, and leaves in force what the steward has said.
fn is_same_variable(old: &Column, new: &Column) -> bool {
    let is_as_confirmed = (old.notation.is_none() || new.notation == old.notation)
        && (old.stability.is_none() || new.stability == old.stability)
        && (old.derived_from.is_none() || new.derived_from == old.derived_from);
    is_compound(new) == is_compound(old)
        && (new.remove || !old.remove && (is_as_confirmed || !old.is_confirmed()))
}

/// Whether a plan protects a column under its `new` model at least as well as under its `old` one.
fn protects_as_well(plan: &Plan, table: &Table, old: &Column, new: &Column) -> bool {
    if new.place != old.place || !is_same_variable(old, new) {
        return false;
    }
    // Only a registration says who could know a confirmed column.
    if old.is_confirmed() && old.known_as.is_some() && new.known_as != old.known_as {
        return new.remove;
    }
    let before = change(plan, table, old);
    let after = change(plan, table, new);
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
pub(crate) fn change(plan: &Plan, table: &Table, column: &Column) -> Change {
    Change::of(action(plan, table, column))
}

/// The name of the action that the plan's rules apply to a column.
pub(crate) fn action(plan: &Plan, table: &Table, column: &Column) -> &'static str {
    let is_content = column.kind.is_none() && plan.content_rule(&column.name).is_some();
    match plan.rule_for_entry(table, column) {
        _ if column.remove => "redact",
        Some(rule) => plan.rules[rule].action.method().name,
        None if is_content || plan.head.unmatched == Unmatched::Keep => "keep",
        None => "drop",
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
    fn the_column_of_the_patient_gets_pseudonyms_whatever_its_kind() {
        let plan = Plan::from_toml(builtin::text("hipaa-safe-harbor").unwrap()).unwrap();
        let email = Column { name: "email".into(), kind: Some(Kind::Email), ..Column::default() };
        let mut table = Table { columns: vec![email.clone()], ..Table::default() };
        assert_eq!(change(&plan, &table, &email), Change::Removed);

        table.patient = Some("email".into());
        assert!(change(&plan, &table, &email).is_token());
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
        }
    }
}
