//! A dataset's source dictionary, `schemas/LABEL.toml` in the folder of plans.
//!
//! Each registration binds it. So it may also release a column that inference would protect, and an
//! auditor still knows that it was not made up after a challenge.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use medveil_deid_core::confirmation::Unconfirmed;
use medveil_deid_core::input::{MAX_TEXT_BYTES, read_text};
use medveil_deid_core::plan::Plan;
use medveil_ledger::Slug;
use medveil_schema::{Column, Schema, SchemaError, Table};
use serde_json::{Map, Value, json};

use crate::layout::{Layout, SchemaFile};
use crate::placed;
use crate::reason::Reason;

/// The code under which a release waits for a confirmed dictionary.
pub(crate) const UNCONFIRMED: &str = "custodian.unconfirmed";

/// The code under which it waits for the answer to evidence against the dictionary.
pub(crate) const DISPUTED: &str = "custodian.disputed";

/// The dictionary, and a text that changes with the layouts of the live source.
#[derive(Default)]
pub(crate) struct ConfirmedSchema(Schema, String);

impl ConfirmedSchema {
    /// The entries describe the registered copy. Its files keep the names that the ledger binds.
    pub(crate) fn read(plans: &Path, label: Slug) -> Result<Self, Reason> {
        let dictionary = read_dictionary(plans, label)?;
        let of_copy = |table: Table| Table { name: None, layout: table.layout.of_copy(), ..table };
        let tables = dictionary.described_tables().into_iter().map(of_copy).collect();
        let layouts = dictionary.tables().iter().filter(|table| !table.layout.is_empty());
        let layouts = layouts.map(|table| json!([table.file, table.layout]).to_string()).collect();
        Ok(Self(dictionary.with_tables(tables), layouts))
    }

    /// Text that changes with the schema; empty if there is none.
    pub(crate) fn stamp(&self) -> String {
        let tables = self.0.tables().iter().map(|table| json!(table).to_string());
        let tables = tables.chain([self.1.clone()]);
        tables.chain(self.0.losses().iter().map(|loss| json!(loss).to_string())).collect()
    }

    pub(crate) fn accepts(&self, loss: &medveil_run::Loss) -> bool {
        loss.accepted_by(&self.0).is_some()
    }

    /// A registration's schema with these tables in place of its confirmed ones. If they agree, it
    /// is unchanged.
    pub(crate) fn bind(&self, schema: &str) -> Result<String, Reason> {
        let files = SchemaFile::parse(schema).unwrap_or_default();
        let mut tables = self.0.tables().iter();
        if let Some(fault) = tables.find_map(|table| placed::obstacle(table, &self.0)) {
            return Err(Reason::Source { fault: fault.to_string() });
        }
        self.check(&files).map_err(invalid)?;
        if files.iter().all(|file| file.confirmed.as_ref() == self.entry(file)) {
            return Ok(schema.to_owned());
        }
        let mut objects: Vec<Map<String, Value>> = serde_json::from_str(schema).map_err(invalid)?;
        for (object, file) in objects.iter_mut().zip(&files) {
            object.insert("confirmed".to_owned(), json!(self.entry(file)));
        }
        Ok(json!(objects).to_string())
    }

    /// A dictionary of mapped tables replaces all that they inherit from their source's.
    fn entry<'a>(&'a self, file: &'a SchemaFile) -> Option<&'a Table> {
        if self.0.tables().is_empty() { file.inherited.as_ref() } else { self.0.table(&file.path) }
    }

    /// As in a run, a schema may cover more than the data, unless it omits one of their tables.
    fn check(&self, files: &[SchemaFile]) -> Result<(), SchemaError> {
        let mut tables = files.iter().filter(|file| file.layout().is_some_and(Layout::is_table));
        let omits_a_table = tables.any(|file| self.0.table(&file.path).is_none());
        for table in self.0.tables() {
            let Some(file) = files.iter().find(|file| file.path == table.file) else {
                if omits_a_table {
                    return Err(SchemaError::UnknownTable(table.file.clone()));
                }
                continue;
            };
            // A later export may lack a confirmed column. Under another name it is withheld as new.
            let is_required =
                |column: &&Column| column.place.is_none() && !lists_all_columns(table);
            let own = table.columns.iter().filter(is_required).map(|column| &column.name);
            let columns = own.chain(table.columns.iter().flat_map(Column::needed_columns));
            let mut names = columns.chain(&table.patient).chain(&table.through);
            if let Some(name) = names.find(|name| !file.has_column(name)) {
                return Err(SchemaError::UnknownColumn(table.file.clone(), name.clone()));
            }
        }
        Ok(())
    }
}

pub(crate) fn dictionary_file(plans: &Path, label: Slug) -> PathBuf {
    plans.join(format!("schemas/{label}.toml"))
}

/// The file as the steward has written it; an empty dictionary if there is none.
pub(crate) fn read_dictionary(plans: &Path, label: Slug) -> Result<Schema, Reason> {
    match read_text(&dictionary_file(plans, label), MAX_TEXT_BYTES) {
        Ok(text) => Schema::from_toml(&text).map_err(invalid),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Schema::default()),
        Err(error) => Err(invalid(error)),
    }
}

/// Replaces the inferred parts of a table's model by the confirmed ones. What follows from them for
/// other columns is left to the [check](crate::amendments).
pub(crate) fn overlay(mut model: Table, confirmed: &Table) -> Table {
    // A column that an export has gained since is withheld until somebody has seen it.
    if lists_all_columns(confirmed) {
        let is_new = |column: &&mut Column| confirmed.position(&column.name).is_none();
        model.columns.iter_mut().filter(is_new).for_each(|column| column.remove = true);
    }
    for entry in &confirmed.columns {
        let as_written = || entry.is_confirmed().then(|| entry.clone());
        if entry.place.is_some() {
            // No registration infers a variable, so one without a meaning is withheld.
            let declared = confirmed.declaration(entry);
            let mut variable = declared.clone().unwrap_or_else(|| entry.clone());
            variable.remove |= declared.is_none() && !entry.follows_host();
            model.columns.push(variable);
            continue;
        }
        let Some(at) = model.position(&entry.name) else { continue };
        let Some(mut column) = confirmed.declaration(entry).or_else(as_written) else {
            model.columns[at].notation.clone_from(&entry.notation);
            model.columns[at].data_class.clone_from(&entry.data_class);
            model.columns[at].clinical_role.clone_from(&entry.clinical_role);
            continue;
        };
        let inferred = &model.columns[at];
        column.name.clone_from(&inferred.name);
        let is_link = [&confirmed.patient, &confirmed.through].contains(&&Some(entry.name.clone()));
        if column.key.is_none()
            && (is_link || column.kind == inferred.kind && !column.is_confirmed())
        {
            (column.key, column.space) = (inferred.key.clone(), inferred.space.clone());
            (column.primary, column.integer) = (inferred.primary, inferred.integer);
        }
        model.columns[at] = column;
    }

    // A registration infers only these settings of a table. All others are the steward's.
    let mut table = confirmed.clone();
    (table.file, table.standard, table.columns) = (model.file, model.standard, model.columns);
    if !names_link(confirmed) {
        (table.patient, table.through) = (model.patient, model.through);
        table.reference = model.reference;
    }
    table.keep_types |= model.keep_types;
    table.date_order = table.date_order.or(model.date_order);
    table
}

/// Whether an entry has every column that its table had when it was confirmed.
fn lists_all_columns(confirmed: &Table) -> bool {
    confirmed.is_confirmed() && !confirmed.columns.is_empty()
}

/// Whether the dictionary of a registered version is confirmed for every plan.
pub(crate) fn is_confirmed(files: &[SchemaFile]) -> bool {
    registered_schema(files).is_some_and(|schema| schema.is_confirmed())
}

/// Lets a release wait while the plan would make a draft of a registered version.
pub(crate) fn require_confirmed(plan: &Plan, files: &[SchemaFile]) -> Result<(), Reason> {
    match registered_schema(files) {
        Some(schema) if Unconfirmed::new(plan, &schema).is_empty() => Ok(()),
        _ => Err(Reason::Held { name: UNCONFIRMED.to_owned() }),
    }
}

/// `None` if a table was registered without a model.
fn registered_schema(files: &[SchemaFile]) -> Option<Schema> {
    let tables = files.iter().filter(|file| file.layout().is_some_and(Layout::is_table));
    let models: Option<Vec<Table>> = tables.map(|file| file.latest_model().cloned()).collect();
    models.map(Schema::new)
}

/// Whether a confirmed table says how its rows reach their patients, or that they have none.
pub(crate) fn names_link(confirmed: &Table) -> bool {
    confirmed.patient.is_some() || confirmed.through.is_some() || confirmed.reference
}

fn invalid(fault: impl std::fmt::Display) -> Reason {
    Reason::Source { fault: format!("the confirmed schema: {fault}") }
}
