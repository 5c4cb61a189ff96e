//! The schema of a run in its receipt: the model of each table is in `utility`, under its file.
//!
//! No model is written twice. That of a table which equals an earlier file's is given by that
//! file's name. A column that differs from an earlier one only by its name has that one's index
//! under [`LIKE`], so that a table of 20,000 genes needs little more than their names.

use std::collections::BTreeMap;

use medveil_schema::{Schema, Table};
use serde::Deserialize;
use serde_json::{Value, json};

use super::Receipt;
use crate::study::Study;

impl Receipt {
    /// The schema of the run, if it had one.
    pub fn schema(&self) -> Option<Schema> {
        self.schema_of(self.files.iter().map(|file| &file.path))
    }

    /// The same with the tables that the run has read, although the study lists nothing of them.
    pub fn input_schema(&self) -> Option<Schema> {
        let entries = self.utility.as_object().into_iter().flatten();
        let unlisted = entries.filter(|(_, entry)| entry[UNLISTED] == true).map(|(file, _)| file);
        self.schema_of(self.files.iter().map(|file| &file.path).chain(unlisted))
    }

    fn schema_of<'a>(&self, files: impl Iterator<Item = &'a String>) -> Option<Schema> {
        let tables: Vec<Table> = files.filter_map(|file| self.table(file)).collect();
        (!tables.is_empty()).then(|| Schema::new(tables))
    }

    fn table(&self, file: &str) -> Option<Table> {
        let model = &self.utility[file]["schema"];
        let model = model.as_str().map_or(model, |other| &self.utility[other]["schema"]);
        let mut table = Table::deserialize(with_whole_columns(model.clone())?).ok()?;
        file.clone_into(&mut table.file);
        Some(table)
    }
}

/// Adds the models of the tables, as [`Receipt::schema`] reads them.
pub(super) fn add_to(mut utility: Value, study: &Study) -> Value {
    let Some(extract) = study.extract() else { return utility };
    let mut firsts = BTreeMap::new();
    for table in extract.schema().tables() {
        let model = with_short_columns(json!(for_recipient(table)));
        let first = *firsts.entry(model.to_string()).or_insert(table.file.as_str());
        utility[&table.file]["schema"] = if first == table.file { model } else { first.into() };
        if !extract.selection().has_table(&table.file) {
            utility[&table.file][UNLISTED] = true.into();
        }
    }
    utility
}

fn for_recipient(table: &Table) -> Table {
    let mut bare = table.clone();
    bare.file.clear();
    bare.clear_entries();
    bare.columns.iter_mut().for_each(|column| column.label = None);

    // The name of the person who confirmed stays in the hospital, where a patient may share it.
    let confirmers = bare.columns.iter_mut().map(|column| &mut column.confirmed_by);
    for name in confirmers.chain([&mut bare.confirmed_by]).flatten() {
        if !name.trim().is_empty() && !name.starts_with("standard:") {
            "steward".clone_into(name);
        }
    }
    bare
}

fn with_short_columns(mut model: Value) -> Value {
    let mut firsts = BTreeMap::new();
    for (index, column) in model["columns"].as_array_mut().into_iter().flatten().enumerate() {
        let name = column["name"].take();
        let nameless = column.to_string();
        let is_shareable = nameless.len() <= MAX_SHARED;
        let first = *firsts.entry(nameless).or_insert(index);
        if first != index && is_shareable {
            *column = json!({ "name": name, LIKE: first });
        } else {
            column["name"] = name;
        }
    }
    model
}

/// `None` if a column is like none before it.
fn with_whole_columns(mut model: Value) -> Option<Value> {
    let Some(columns) = model.get_mut("columns").and_then(Value::as_array_mut) else {
        return Some(model);
    };
    for index in 0..columns.len() {
        let Some(first) = columns[index][LIKE].as_u64() else { continue };
        let mut whole = columns[..index].get(usize::try_from(first).ok()?)?.clone();
        whole.get_mut("name")?.take();
        if whole.to_string().len() > MAX_SHARED {
            return None;
        }
        whole["name"] = columns[index]["name"].take();
        columns[index] = whole;
    }
    Some(model)
}

/// The key that marks the model of a table that stayed in the hospital.
const UNLISTED: &str = "unlisted";

const LIKE: &str = "like";

/// The longest text of a column that others are like. It bounds the memory that a forged receipt
/// can claim.
const MAX_SHARED: usize = 1_024;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_columns_are_written_once_and_read_back() {
        let model = json!({ "columns": [
            { "name": "id", "type": "code" },
            { "name": "TP53", "type": "number" },
            { "name": "BRCA1", "type": "number" },
        ] });
        let short = with_short_columns(model.clone());
        assert_eq!(short["columns"][2], json!({ "name": "BRCA1", "like": 1 }));
        assert_eq!(with_whole_columns(short), Some(model));
    }

    #[test]
    fn a_column_is_only_like_an_earlier_one() {
        let model = json!({ "columns": [{ "name": "a", "like": 1 }, { "name": "b" }] });
        assert_eq!(with_whole_columns(model), None);
    }
}
