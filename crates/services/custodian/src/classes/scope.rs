//! The part of a dataset that a grant's classes and selection cover.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::cell::same_header;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::{Plan, Privacy};

use medveil_ledger::vocabulary::{DataClass, DataClasses};
use medveil_schema::variables::Place;
use medveil_schema::{Column, KnownAs, Table, ValueType};

use super::{columns, records};
use crate::layout::{Layout, SchemaFile};
use crate::reason::Reason;
use crate::records::Records;
use crate::selection::Selection;

/// A grant's classes and selected columns, applied to a registered schema.
#[derive(Clone, Copy)]
pub(crate) struct Scope<'a> {
    pub(crate) granted: &'a DataClasses,
    pub(crate) schema: &'a [SchemaFile],
    /// The column that identifies the patient.
    pub(crate) patient: &'a str,
    pub(crate) selection: Option<&'a Selection>,
}

impl Scope<'_> {
    pub(crate) fn covers_column(&self, file: &SchemaFile, column: &str) -> bool {
        if let Some((variable, place)) = file.placed().find(|(it, _)| it.name == column) {
            // The rows of plain items keep their codes if only the values are withheld.
            return self.grants(file, column)
                && self.lists(file, variable)
                && (variable.follows_host() || self.covers_hosts(file, place));
        }
        self.selects(file, column) && self.grants(file, column)
    }

    /// Whether the classes of a column or variable are granted.
    pub(crate) fn grants(&self, file: &SchemaFile, name: &str) -> bool {
        self.covers(columns::classify(file, name, self.patient))
    }

    /// Removes the variables that are not covered, and so must not leave in the columns that are.
    pub(crate) fn remove_variables(&self, model: &mut Table) {
        let Some(file) = self.schema.iter().find(|file| file.path == model.file) else { return };
        for variable in &mut model.columns {
            let Some(place) = &variable.place else { continue };
            // One that an amendment has added has the classes of its columns.
            let is_registered = file.completed().entry(&variable.name).is_some();
            if is_registered && !self.grants(file, &variable.name) || !self.lists(file, variable) {
                variable.remove = true;
                // The code of an item tells something too. A run hides that of removed content.
                if place.item_column().is_some() {
                    (variable.kind, variable.known_as) = (None, Some(KnownAs::Chart));
                    (variable.value_type, variable.key) = (ValueType::Mixed, None);
                }
            }
        }
    }

    /// Whether the selection allows records without a patient, which no criterion can judge.
    pub(crate) fn covers_unattributed(&self, file: &SchemaFile) -> bool {
        !self.selection.is_some_and(Selection::has_criteria) || file.is_reference(self.patient)
    }

    /// Whether free text is granted. Without it, a FHIR record is released without its comments.
    pub(crate) fn covers_notes(&self) -> bool {
        self.granted.contains(&DataClass::Notes)
    }

    pub(crate) fn covers_record(&self, file: &SchemaFile, record: &[u8]) -> bool {
        self.covers_file(file).unwrap_or_else(|| self.covers(records::classify(file, record)))
    }

    /// For each record of a file, whether it is covered.
    pub(crate) fn records(&self, file: &SchemaFile, all: &Records) -> Result<Vec<bool>, Reason> {
        if let Some(covered) = self.covers_file(file) {
            return Ok(vec![covered; all.len() as usize]);
        }
        let mut covered = Vec::new();
        all.each(|_, record| covered.push(self.covers_record(file, record)))?;
        Ok(covered)
    }

    /// The columns that are not covered, by table.
    pub(crate) fn withheld(&self) -> BTreeMap<String, BTreeSet<String>> {
        let names = |file| self.uncovered(file).map(str::to_owned).collect();
        self.tables().map(|file| (file.path.clone(), names(file))).collect()
    }

    /// The plan's needed columns that are withheld in every table that has them. A name that no
    /// table has stays needed, so that a typing error in the plan is still reported.
    pub(crate) fn waived(&self, plan: &Plan) -> BTreeSet<String> {
        let is_waived = |need: &&str| {
            let mut covered = Vec::new();
            for file in self.tables() {
                let kinds = file.kinds();
                for name in file.entry_names() {
                    let kind = kinds.get(name).copied().flatten();
                    if same_header(name, need) || kind.map(Kind::name) == Some(*need) {
                        covered.push(self.covers_column(file, name));
                    }
                }
            }
            !covered.is_empty() && !covered.contains(&true)
        };
        plan.privacy.iter().flat_map(Privacy::need).filter(is_waived).map(str::to_owned).collect()
    }

    /// Refuses a plan that filters rows by a withheld column. Applying the filter would reveal the
    /// column, and skipping it would release rows that the contract excludes.
    pub(crate) fn check_filters(&self, plan: &Plan) -> Result<(), Reason> {
        let is_selected = |file: &&SchemaFile| self.selection.is_none_or(|s| s.has_file(file));
        for file in self.tables().filter(is_selected) {
            let (path, kinds) = (&file.path, file.kinds());
            for name in self.uncovered(file) {
                if plan.drops_rows_by(path, name, kinds.get(name).copied().flatten()) {
                    let fault = format!("{path}: `{name}` filters rows, but is not granted");
                    return Err(Reason::PlanRefused { fault });
                }
            }
        }
        Ok(())
    }

    fn selects(&self, file: &SchemaFile, column: &str) -> bool {
        self.selection.is_none_or(|it| it.has_column(file, column) || self.is_link(file, column))
    }

    fn lists(&self, file: &SchemaFile, variable: &Column) -> bool {
        self.selection.is_none_or(|selection| selection.lists_variable(file, variable))
    }

    fn covers_hosts(&self, file: &SchemaFile, place: &Place) -> bool {
        place.hosts().iter().any(|host| self.selects(file, host) && self.grants(file, host))
    }

    /// Whether a column names the patient or the visit, or joins tables of patients' records.
    fn is_link(&self, file: &SchemaFile, column: &str) -> bool {
        let joins = |key: &str| {
            let tables = self.tables().filter(|table| !table.is_reference(self.patient));
            let uses: Vec<_> = tables.flat_map(|table| table.columns_with_key(key)).collect();
            uses.len() > 1 && uses.iter().any(|column| column.primary)
        };
        same_header(column, file.patient_column(self.patient))
            || matches!(file.content_kind(column), Some(Kind::VisitNumber | Kind::InpatientNumber))
            || columns::is_key(file, column, self.patient)
                && file.join_key(column).is_some_and(joins)
    }

    fn tables(&self) -> impl Iterator<Item = &SchemaFile> {
        self.schema.iter().filter(|file| file.layout().is_some_and(Layout::is_table))
    }

    fn uncovered<'f>(&self, file: &'f SchemaFile) -> impl Iterator<Item = &'f str> {
        file.entry_names().filter(move |name| !self.covers_column(file, name))
    }

    /// Whether the records of a file are covered; `None` if that differs between them.
    pub(crate) fn covers_file(&self, file: &SchemaFile) -> Option<bool> {
        if file.is_side_file() || self.selection.is_some_and(|selection| !selection.has_file(file))
        {
            return Some(false);
        }
        if self.covers(None) {
            return Some(true);
        }
        let layout = file.layout()?;
        if layout.format().is_folder() {
            // An image's header has the patient's sex and age.
            let built_in = [DataClass::Imaging, DataClass::Demographics].into();
            return Some(self.covers(file.classes.get("*").cloned().or(Some(built_in))));
        }
        let mut content =
            file.column_names().filter(|name| !columns::is_key(file, name, self.patient));
        layout.is_table().then(|| content.any(|name| self.covers_column(file, name)))
    }

    fn covers(&self, classes: Option<BTreeSet<DataClass>>) -> bool {
        match classes {
            Some(classes) => classes.iter().all(|class| self.granted.contains(class)),
            None => self.granted.len() == DataClass::ALL.len(),
        }
    }
}
