//! The steward's corrections to the inferred schema. They become a partial `--schema` file.

use std::collections::BTreeMap;

use medveil_identifiers::kind::{Class, Kind};
use medveil_run::Answer;
use medveil_schema::{Column, Schema, Table, ValueType};

#[derive(Clone, Default, PartialEq)]
pub(crate) struct Corrections {
    /// By file and column name.
    pub(crate) columns: BTreeMap<(String, String), Column>,
    /// Each file's path to the patient. The entries have no columns.
    pub(crate) tables: BTreeMap<String, Table>,
}

/// A column with its table.
pub(crate) type Place<'a> = (&'a Table, &'a Column);

impl Corrections {
    pub(crate) fn is_empty(&self) -> bool {
        self.columns.is_empty() && self.tables.is_empty()
    }

    pub(crate) fn schema(&self) -> Schema {
        let mut tables = self.tables.clone();
        for ((file, _), column) in &self.columns {
            tables.entry(file.clone()).or_default().columns.push(column.clone());
        }
        for (file, table) in &mut tables {
            table.file.clone_from(file);
        }
        Schema::new(tables.into_values().collect())
    }

    /// Sets a column's kind; `None` makes it study content.
    pub(crate) fn set_kind(&mut self, (table, column): Place<'_>, kind: Option<Kind>) {
        let mut corrected = column.clone();
        (corrected.kind, corrected.value_type) = (kind, value_type(column, kind));
        (corrected.of, corrected.remove) = (None, false);
        if !is_identifier(kind) {
            (corrected.key, corrected.space, corrected.primary) = (None, None, false);
        } else if corrected.key.is_none() && is_record_number(kind) {
            // A declared column without a key would take no part in the search for links.
            corrected.key = Some(column.name.to_lowercase().replace([' ', '_', '-'], ""));
        }
        let others = self.columns.values_mut();
        for other in others.filter(|other| other.key.is_some() && other.key == corrected.key) {
            other.kind = kind;
        }
        self.insert(table, corrected);
    }

    /// Makes a column reference another, so that both get the same pseudonyms.
    pub(crate) fn link(&mut self, (table, column): Place<'_>, (parent, target): Place<'_>) {
        let mut target = target.clone();
        if target.key.is_none() {
            (target.key, target.primary) = (Some(parent.qualify(&target.name)), true);
            if !is_identifier(target.kind) {
                (target.kind, target.value_type) = (Some(Kind::UniqueId), ValueType::Code);
                target.space.clone_from(&target.key);
            }
        }
        // Inference finds no path to the patient through a column that it took for measurements.
        let is_unlinked = table.link().is_none() && !self.tables.contains_key(&table.file);
        if is_unlinked && !table.reference && target.primary && parent.link().is_some() {
            self.set_patient(table, &column.name, parent.patient.as_ref() != Some(&target.name));
        }
        let mut linked = column.clone();
        (linked.kind, linked.value_type) = (target.kind, ValueType::Code);
        (linked.key, linked.space) = (target.key.clone(), target.space.clone());
        (linked.primary, linked.integer, linked.of) = (false, target.integer, None);
        linked.remove = false;
        self.insert(table, linked);
        self.insert(parent, target);
    }

    /// Detaches a column from its key, and gives it pseudonyms of its own.
    pub(crate) fn unlink(&mut self, (table, column): Place<'_>) {
        if column.key.is_some() {
            let name = Some(&column.name);
            self.tables.retain(|file, it| *file != table.file || it.through.as_ref() != name);
            let mut detached = column.clone();
            (detached.key, detached.primary) = (None, false);
            detached.space = Some(table.qualify(&column.name));
            self.insert(table, detached);
        }
    }

    /// Names the column that identifies the patient, or by which the patient is looked up.
    pub(crate) fn set_patient(&mut self, table: &Table, column: &str, is_lookup: bool) {
        let mut corrected = Table::default();
        corrected.keep_types = table.keep_types;
        let setting = if is_lookup { &mut corrected.through } else { &mut corrected.patient };
        *setting = Some(column.to_owned());
        self.tables.insert(table.file.clone(), corrected);
    }

    pub(crate) fn answer(&mut self, answer: &Answer) {
        for table in answer.apply(&self.schema()).tables() {
            let entry =
                |column: &Column| ((table.file.clone(), column.name.clone()), column.clone());
            self.columns.extend(table.columns.iter().map(entry));
        }
    }

    fn insert(&mut self, table: &Table, mut column: Column) {
        column.reviewed = true;
        self.columns.insert((table.file.clone(), column.name.clone()), column);
    }
}

pub(crate) fn is_identifier(kind: Option<Kind>) -> bool {
    kind.map(Kind::class) == Some(Class::DirectIdentifier)
}

fn is_record_number(kind: Option<Kind>) -> bool {
    kind.map(Kind::namespace) == Some(Kind::UniqueId.namespace())
}

/// The inferred type of the values, unless it contradicts the new kind.
fn value_type(column: &Column, kind: Option<Kind>) -> ValueType {
    match (kind, column.value_type) {
        (Some(Kind::BirthDate | Kind::EventDate), inferred) if column.is_date() => inferred,
        (Some(Kind::BirthDate | Kind::EventDate), _) => ValueType::Date,
        (Some(Kind::FreeText), _) => ValueType::Text,
        _ if is_record_number(kind) => ValueType::Code,
        _ if is_identifier(kind) => ValueType::Mixed,
        (_, inferred @ (ValueType::Number | ValueType::Code)) => inferred,
        (Some(Kind::Age | Kind::Amount), _)
        | (_, ValueType::Year | ValueType::DayNumber | ValueType::DatePart) => ValueType::Number,
        _ => ValueType::Category,
    }
}
