//! The schema of a registered version: its files, their formats, and the kinds of their columns.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path};
use std::sync::Arc;

use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::rules::Rules;
use medveil_ledger::vocabulary::DataClass;
pub(crate) use medveil_run::formats::Layout;
use medveil_schema::{Classifier, Column, Table};
use serde::Deserialize;

/// A file in the registered schema.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(crate) struct SchemaFile {
    pub(crate) path: String,
    pub(crate) format: String,
    columns: Vec<SchemaColumn>,
    /// Absent from other formats than tables, and from registrations by earlier versions.
    model: Option<Table>,
    /// The model for plans with rules 4, if it differs. Whatever holds under any plan follows
    /// `model`, so that auditors of earlier versions agree.
    #[serde(rename = "model-4")]
    newer_model: Option<Table>,
    /// The patients whose ages the plan must remove. It is set by an amendment.
    #[serde(skip)]
    pub(crate) outliving: BTreeSet<String>,
    /// The steward's corrections of data classes.
    #[serde(default)]
    pub(crate) classes: BTreeMap<String, BTreeSet<DataClass>>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
struct SchemaColumn {
    name: String,
    kind: Option<String>,
    #[serde(default, rename = "common-dates")]
    common_dates: Vec<String>,
}

impl SchemaFile {
    /// Reads the text of a schema; `None` if it is invalid. The paths must lie within the source,
    /// in order.
    pub(crate) fn parse(text: &str) -> Option<Vec<SchemaFile>> {
        let files: Vec<SchemaFile> = serde_json::from_str(text).ok()?;
        let inside = |path: &str| {
            !path.is_empty()
                && Path::new(path).components().all(|part| matches!(part, Component::Normal(_)))
        };
        let fit = files.iter().all(|file| inside(&file.path))
            && files.windows(2).all(|pair| pair[0].path < pair[1].path);
        fit.then_some(files)
    }

    /// The table's model, if the plan uses one.
    pub(crate) fn model(&self, plan: &Plan) -> Option<&Table> {
        let is_newer = || Rules::of_plan(plan).classifier != Classifier::Version3;
        let newer = self.newer_model.as_ref().filter(|_| is_newer());
        newer.or(self.model.as_ref()).filter(|_| plan.infers_schema())
    }

    /// Replaces the model of a column for plans with rules 4. A column that was not registered with
    /// common dates gets these.
    pub(crate) fn amend(&mut self, model: &Column, common_dates: &[String]) {
        self.newer_model = self.newer_model.take().or_else(|| self.model.clone());
        let columns = self.newer_model.iter_mut().flat_map(|table| &mut table.columns);
        columns.filter(|old| old.name == model.name).for_each(|old| old.clone_from(model));
        for column in &mut self.columns {
            if column.name == model.name && column.common_dates.is_empty() {
                column.common_dates = common_dates.to_vec();
            }
        }
    }

    /// The column that identifies the patient: `named`, or in a table without it, the model's.
    pub(crate) fn patient_column<'a>(&'a self, named: &'a str) -> &'a str {
        let model = self.model.as_ref().filter(|model| model.position(named).is_none());
        model.and_then(|model| model.patient.as_deref()).unwrap_or(named)
    }

    /// The patient column according to the model alone.
    pub(crate) fn inferred_patient(&self) -> Option<&str> {
        self.model.as_ref()?.patient.as_deref()
    }

    /// Whether this is a reference table, such as a vocabulary or the care sites of a known schema,
    /// that lacks the patient column.
    pub(crate) fn is_reference(&self, patient: &str) -> bool {
        let column = self.patient_column(patient);
        self.model.as_ref().is_some_and(|model| {
            let is_unlinked = model.standard.is_some() && model.through.is_none();
            (model.reference || is_unlinked) && model.position(column).is_none()
        })
    }

    /// The columns with dates that many patients share, and those dates.
    pub(crate) fn common_dates(&self) -> impl Iterator<Item = (String, Vec<Date>)> {
        self.columns.iter().filter(|column| !column.common_dates.is_empty()).map(|column| {
            let dates = column.common_dates.iter().filter_map(|day| Some(Date::parse(day)?.date));
            (column.name.clone(), dates.collect())
        })
    }

    /// The kinds of the columns, as the plan sees them.
    pub(crate) fn kinds(&self, plan: &Plan) -> Arc<BTreeMap<String, Option<Kind>>> {
        if let Some(model) = self.model(plan) {
            let kinds = model.columns.iter().map(|column| (column.name.clone(), column.kind));
            return Arc::new(kinds.collect());
        }
        let kind = |column: &SchemaColumn| {
            (column.name.clone(), column.kind.as_deref().and_then(Kind::from_name))
        };
        Arc::new(self.columns.iter().map(kind).collect())
    }

    pub(crate) fn column_names(&self) -> impl Iterator<Item = &str> {
        self.columns.iter().map(|column| column.name.as_str())
    }

    /// The kind of a column under any plan: by the model, if one was registered.
    pub(crate) fn content_kind(&self, name: &str) -> Option<Kind> {
        if let Some(model) = &self.model {
            return model.columns[model.position(name)?].kind;
        }
        Kind::from_name(self.columns.iter().find(|column| column.name == name)?.kind.as_deref()?)
    }

    /// The key by which the model joins a column to others.
    pub(crate) fn join_key(&self, name: &str) -> Option<&str> {
        let model = self.model.as_ref()?;
        model.columns[model.position(name)?].key.as_deref()
    }

    pub(crate) fn columns_with_key(&self, key: &str) -> impl Iterator<Item = &Column> {
        let columns = self.model.iter().flat_map(|model| &model.columns);
        columns.filter(move |column| column.key.as_deref() == Some(key))
    }

    /// The name of the first column of a kind.
    pub(crate) fn first(&self, kind: Kind) -> Option<&str> {
        let found = self.columns.iter().find(|column| column.kind.as_deref() == Some(kind.name()));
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
