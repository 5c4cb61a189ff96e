//! The schema of a registered version: its files, their formats, and the kinds of their columns.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path};
use std::sync::{Arc, OnceLock};

use medveil_deid_core::cell::same_header;
use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::identity::Precedent;
use medveil_deid_core::kind::Kind;
use medveil_ledger::vocabulary::DataClass;
pub(crate) use medveil_run::formats::Layout;
use medveil_run::formats::Structure;
use medveil_schema::clinical::ClinicalRole;
use medveil_schema::variables::Place;
use medveil_schema::{Column, Table};
use serde::Deserialize;

use crate::completion::Completed;
use crate::confirmed_schema::{names_link, overlay};
use crate::persons::Issuer;
use crate::project::precedent::KeyForm;
use crate::reason::Reason;

/// A file in the registered schema.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct SchemaFile {
    pub(crate) path: String,
    pub(crate) format: String,
    columns: Vec<SchemaColumn>,
    /// Absent from other formats than tables, and from registrations by Medveil 0.1 and 0.2.
    model: Option<Table>,
    /// A better model, which registrations by Medveil 0.3 and 0.4 have beside the first. Their
    /// consents and data classes follow `model`, and their releases this one.
    #[serde(rename = "model-4")]
    newer_model: Option<Table>,
    /// The steward's entry. Parsing lays it over `newer_model`.
    pub(crate) confirmed: Option<Table>,
    /// The entry that follows from the confirmed source of a mapped table.
    pub(crate) inherited: Option<Table>,
    /// `newer_model` with the amendments for one release. Consents never follow it.
    #[serde(skip)]
    amended: Option<Table>,
    /// The patients whose ages the plan must remove. It is set by an amendment.
    #[serde(skip)]
    pub(crate) outliving: BTreeSet<String>,
    /// The year of the last date of each old patient. It is set by an amendment.
    #[serde(skip)]
    pub(crate) last_years: BTreeMap<String, i16>,
    /// The period at whose ends dates are truncated. It is set by an amendment.
    #[serde(skip)]
    pub(crate) period: Option<medveil_schema::Period>,
    /// What the project's earlier deliveries have settled. It is set by an amendment.
    #[serde(skip)]
    pub(crate) precedent: Option<Precedent>,
    /// The columns whose pseudonyms must stay those of earlier deliveries. It is set by an
    /// amendment.
    #[serde(skip)]
    pub(crate) key_forms: BTreeMap<String, KeyForm>,
    /// How the dataset was mapped to the common model. One of its files has it.
    pub(crate) mapping: Option<String>,
    /// The steward's corrections of data classes.
    #[serde(default)]
    pub(crate) classes: BTreeMap<String, BTreeSet<DataClass>>,
    /// The issuer of the patients' numbers. All files of a dataset have the same.
    #[serde(default)]
    pub(crate) issuer: Issuer,
    #[serde(skip)]
    completed: OnceLock<Completed>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
struct SchemaColumn {
    name: String,
    kind: Option<String>,
    #[serde(default, rename = "common-dates")]
    common_dates: Vec<String>,
}

impl SchemaFile {
    /// Whether it has the FHIR resources that list a visit's diagnoses or procedures.
    pub(crate) fn has_listed_resources(&self) -> bool {
        let mut types = self.columns.iter().filter_map(|column| column.name.split_once('.'));
        types.any(|(resource, _)| matches!(resource, "Condition" | "Procedure"))
    }

    /// Reads the text of a schema; `None` if it is invalid. The paths must lie within the source,
    /// in order.
    pub(crate) fn parse(text: &str) -> Option<Vec<SchemaFile>> {
        let mut files: Vec<SchemaFile> = serde_json::from_str(text).ok()?;
        for file in &mut files {
            if let Some((model, confirmed)) = file.latest_model().zip(file.confirmed.as_ref()) {
                file.newer_model = Some(overlay(model.clone(), confirmed));
            }
        }
        let inside = |path: &str| {
            !path.is_empty()
                && Path::new(path).components().all(|part| matches!(part, Component::Normal(_)))
        };
        let fit = files.iter().all(|file| inside(&file.path))
            && files.windows(2).all(|pair| pair[0].path < pair[1].path);
        fit.then_some(files)
    }

    /// The classes and clinical roles of the table. No amendment changes them.
    pub(crate) fn completed(&self) -> &Completed {
        self.completed.get_or_init(|| Completed::new(self))
    }

    /// The steward's entry for a column, if it replaces the inferred ones.
    pub(crate) fn described(&self, name: &str) -> Option<&Column> {
        let model = self.confirmed.as_ref().and(self.latest_model())?;
        model
            .columns
            .get(model.position(name)?)
            .filter(|it| it.is_described() || it.place.is_some())
    }

    /// The variables that the registered dictionary places within its columns.
    pub(crate) fn placed(&self) -> impl Iterator<Item = (&Column, &Place)> {
        self.latest_model().into_iter().flat_map(Table::placed)
    }

    /// Those whose values stand in one column.
    pub(crate) fn placed_in(&self, host: &str) -> impl Iterator<Item = (&Column, &Place)> {
        self.latest_model().into_iter().flat_map(move |model| model.placed_in(host))
    }

    /// The model that a release follows.
    pub(crate) fn model(&self) -> Option<&Table> {
        self.amended.as_ref().or(self.latest_model())
    }

    /// The first of the registered models, without the steward's entry.
    pub(crate) fn first_model(&self) -> Option<&Table> {
        self.model.as_ref()
    }

    /// Replaces the model of a column. The common dates are added to the registered ones.
    pub(crate) fn amend(&mut self, model: &Column, common_dates: &[String]) {
        self.amended = self.amended.take().or_else(|| self.latest_model().cloned());
        let columns = self.amended.iter_mut().flat_map(|table| &mut table.columns);
        columns.filter(|old| old.name == model.name).for_each(|old| old.clone_from(model));
        if let Some(table) = self.amended.as_mut().filter(|_| model.place.is_some())
            && table.position(&model.name).is_none()
        {
            table.columns.push(model.clone());
        }
        for column in self.columns.iter_mut().filter(|column| column.name == model.name) {
            column.common_dates.extend_from_slice(common_dates);
            column.common_dates.sort_unstable();
            column.common_dates.dedup();
        }
    }

    /// The column that identifies the patient: `named`, or in a table without it, the model's.
    pub(crate) fn patient_column<'a>(&'a self, named: &'a str) -> &'a str {
        let model = self.consent_model().filter(|model| model.position(named).is_none());
        model.and_then(|model| model.patient.as_deref()).unwrap_or(named)
    }

    /// The key by which a table without a patient column reaches its patients, such as a visit's.
    pub(crate) fn through(&self, named: &str) -> Option<&Column> {
        let model = self.consent_model().filter(|model| model.through.is_some())?;
        let lacks_patient = model.position(self.patient_column(named)).is_none();
        model.link().filter(|link| lacks_patient && link.key.is_some())
    }

    /// Refuses a modelled table that has no patient column.
    pub(crate) fn check_patient_column(&self, named: &str) -> Result<(), Reason> {
        let (path, column) = (&self.path, self.patient_column(named));
        if self.model.is_none() || self.has_column(column) {
            return Ok(());
        }
        let fault = format!(
            "{path}: there is no column `{column}`; give the table its `patient`, `through` or \
             `reference = true` in the dataset's schema file"
        );
        Err(Reason::Source { fault })
    }

    /// The model that ties rows to consents: the first wherever that has an answer, unless the
    /// steward has given another. So every auditor ties a registration's rows alike.
    fn consent_model(&self) -> Option<&Table> {
        let is_overruled = self.confirmed.as_ref().is_some_and(names_link) || self.is_confirmed();
        let has_answer = |model: &&Table| model.patient.is_some() || is_unlinked(model);
        self.model
            .as_ref()
            .filter(|model| !is_overruled && has_answer(model))
            .or(self.latest_model())
    }

    /// Whether the steward's entry has all columns of the table.
    fn is_confirmed(&self) -> bool {
        let both = self.confirmed.as_ref().zip(self.latest_model());
        both.is_some_and(|(confirmed, model)| confirmed.columns.len() == model.columns.len())
    }

    pub(crate) fn latest_model(&self) -> Option<&Table> {
        self.newer_model.as_ref().or(self.model.as_ref())
    }

    /// The patient column according to the model and the steward's entry, whatever a dataset names.
    pub(crate) fn inferred_patient(&self) -> Option<&str> {
        self.consent_model()?.patient.as_deref()
    }

    /// Whether this is a reference table, such as a vocabulary or the care sites of a known schema,
    /// that lacks the patient column. So is a confirmed table with no way to a patient.
    pub(crate) fn is_reference(&self, patient: &str) -> bool {
        let column = self.patient_column(patient);
        self.consent_model().is_some_and(|model| {
            (self.is_confirmed() && model.link().is_none() || is_unlinked(model))
                && model.position(column).is_none()
        })
    }

    /// The columns with dates that many patients share, and those dates.
    pub(crate) fn common_dates(&self) -> impl Iterator<Item = (String, Vec<Date>)> {
        self.columns.iter().filter(|column| !column.common_dates.is_empty()).map(|column| {
            let dates = column.common_dates.iter().filter_map(|day| Some(Date::parse(day)?.date));
            (column.name.clone(), dates.collect())
        })
    }

    /// The kinds of the columns, as a plan sees them.
    pub(crate) fn kinds(&self) -> Arc<BTreeMap<String, Option<Kind>>> {
        if let Some(model) = self.model() {
            let kinds = model.columns.iter().map(|column| (column.name.clone(), column.kind));
            return Arc::new(kinds.collect());
        }
        let kind = |column: &SchemaColumn| {
            (column.name.clone(), column.kind.as_deref().and_then(Kind::from_name))
        };
        Arc::new(self.columns.iter().map(kind).collect())
    }

    /// The kind that a column's header and values suggest, whatever the models say.
    pub(crate) fn detected_kind(&self, name: &str) -> Option<Kind> {
        Kind::from_name(self.columns.iter().find(|column| column.name == name)?.kind.as_deref()?)
    }

    pub(crate) fn column_names(&self) -> impl Iterator<Item = &str> {
        self.columns.iter().map(|column| column.name.as_str())
    }

    /// The names of its columns, and then of the variables within them.
    pub(crate) fn entry_names(&self) -> impl Iterator<Item = &str> {
        self.column_names().chain(self.placed().map(|(variable, _)| variable.name.as_str()))
    }

    /// Whether this is JSON without any FHIR resource, such as the log of a bulk export. The paths
    /// of a resource begin with its type.
    pub(crate) fn is_side_file(&self) -> bool {
        let is_json = |layout: Layout| layout.format().facts().structure == Structure::Resources;
        self.layout().is_some_and(is_json)
            && !self.columns.is_empty()
            && self.column_names().all(|path| path.starts_with('.'))
    }

    pub(crate) fn has_column(&self, name: &str) -> bool {
        self.column_names().any(|column| same_header(column, name))
    }

    /// The kind from which a column's classes follow: as described, or by the first model.
    pub(crate) fn content_kind(&self, name: &str) -> Option<Kind> {
        if let Some(column) = self.described(name) {
            return column.kind;
        }
        if let Some(model) = &self.model {
            return model.columns[model.position(name)?].kind;
        }
        self.detected_kind(name)
    }

    /// The key by which the model joins a column to others.
    pub(crate) fn join_key(&self, name: &str) -> Option<&str> {
        let model = self.join_model()?;
        model.columns[model.position(name)?].key.as_deref()
    }

    pub(crate) fn columns_with_key(&self, key: &str) -> impl Iterator<Item = &Column> {
        let columns = self.join_model().into_iter().flat_map(|model| &model.columns);
        columns.filter(move |column| column.key.as_deref() == Some(key))
    }

    fn join_model(&self) -> Option<&Table> {
        let is_described = |model: &&Table| model.link().is_some_and(Column::is_described);
        self.latest_model().filter(is_described).or(self.model.as_ref())
    }

    /// The name of the first column of a kind, unless it is known to be about somebody else.
    pub(crate) fn first(&self, kind: Kind) -> Option<&str> {
        let found = self.columns.iter().find(|column| match self.described(&column.name) {
            Some(entry) => entry.kind == Some(kind) && !entry.states(ClinicalRole::OtherPerson),
            None => column.kind.as_deref() == Some(kind.name()),
        });
        found.map(|column| column.name.as_str())
    }

    /// The layout of the original file. [`SchemaFile::layout`] is the layout without the parts that
    /// are no records.
    pub(crate) fn source(&self) -> Option<Layout> {
        Layout::of_source(&self.format)
    }

    /// The layout of the records, both opened and released ones; `None` if this version cannot read
    /// it.
    pub(crate) fn layout(&self) -> Option<Layout> {
        self.source().map(Layout::released)
    }
}

/// The tables in which the values of a [link](SchemaFile::through) are looked up, each with its
/// column. If some have the key as their primary one, only these count.
pub(crate) fn parents<'a>(
    files: &'a [SchemaFile],
    link: &Column,
    named: &str,
) -> Vec<(usize, &'a Column)> {
    let mut found = Vec::new();
    for (at, file) in files.iter().enumerate() {
        let is_sibling = file.through(named).is_some_and(|own| own.key == link.key);
        let model = file.latest_model().filter(|_| !is_sibling && !file.is_reference(named));
        let columns = model.into_iter().flat_map(|model| &model.columns);
        let columns = columns.filter(|column| column.key == link.key);
        found.extend(columns.min_by_key(|column| !column.primary).map(|column| (at, column)));
    }
    let has_primary = found.iter().any(|(_, column)| column.primary);
    found.retain(|(_, column)| column.primary || !has_primary);
    found
}

fn is_unlinked(model: &Table) -> bool {
    model.reference || model.standard.is_some() && model.through.is_none()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_schema_names_files_of_the_source_and_no_others() {
        let schema = |paths: &[&str]| {
            let files = paths.iter().map(|path| {
                serde_json::json!({ "path": path, "format": "fhir r4 (ndjson)",
                    "columns": [] })
            });
            SchemaFile::parse(&serde_json::to_string(&files.collect::<Vec<_>>()).unwrap())
                .map(|files| files.len())
        };
        assert_eq!((schema(&[]), schema(&["a.csv", "b/c.csv"])), (Some(0), Some(2)));
        for paths in [
            &["/etc/passwd"][..],
            &["../a.csv"],
            &["a/../../b.csv"],
            &[""],
            &["a", "a"],
            &["b", "a"],
        ] {
            assert_eq!(schema(paths), None, "{paths:?}");
        }
    }
}
