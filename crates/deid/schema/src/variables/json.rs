//! The fields of cells that hold JSON. Only the fields that the dictionary lists are written.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde_json::Value;

use super::Place;
use super::shape::Row;
use crate::model::Table;

/// The fields of one column. A cell that is no JSON stays in the column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct JsonFields {
    pub(super) host: usize,
    /// The entry of each pointer.
    fields: BTreeMap<String, usize>,
}

impl JsonFields {
    pub(super) fn new(table: &Table, host: &str) -> Option<JsonFields> {
        let fields =
            table.columns.iter().enumerate().filter_map(|(at, entry)| match &entry.place {
                Some(Place::Json { column, pointer }) if column == host => {
                    Some((pointer.clone(), at))
                }
                _ => None,
            });
        Some(JsonFields { host: table.position(host)?, fields: fields.collect() })
    }

    pub(super) fn read(&self, row: &mut Row<'_>) {
        let Some(document) = parse(&row.cells[self.host]) else { return };
        for (pointer, at) in &self.fields {
            row.set(*at, document.pointer(pointer).map(text).unwrap_or_default());
        }
        row.set(self.host, "");
    }

    pub(super) fn write(&self, source: &[Cow<'_, str>], out: &mut [Cow<'_, str>]) {
        let Some(document) = parse(&source[self.host]) else { return };
        let released = self.released(&document, "", out);
        out[self.host] = released.map(|it| it.to_string()).unwrap_or_default().into();
    }

    /// `None` if nothing of a value leaves. Keys are sorted, because their order could identify.
    fn released(&self, value: &Value, pointer: &str, out: &[Cow<'_, str>]) -> Option<Value> {
        match value {
            Value::Object(members) => {
                let kept = members.iter().filter_map(|(key, member)| {
                    Some((key.clone(), self.released(member, &child(pointer, key), out)?))
                });
                let kept: BTreeMap<String, Value> = kept.collect();
                (!kept.is_empty()).then(|| Value::Object(kept.into_iter().collect()))
            }
            Value::Array(elements) => {
                let kept = elements.iter().enumerate().map(|(index, element)| {
                    self.released(element, &format!("{pointer}/{index}"), out).unwrap_or_default()
                });
                let kept: Vec<Value> = kept.collect();
                kept.iter().any(|element| !element.is_null()).then_some(Value::Array(kept))
            }
            _ => {
                let new = Some(&*out[*self.fields.get(pointer)?]).filter(|new| !new.is_empty())?;
                let typed = if value.is_string() { None } else { serde_json::from_str(new).ok() };
                Some(typed.unwrap_or_else(|| new.into()))
            }
        }
    }
}

/// The object or array in a cell.
pub fn parse(cell: &str) -> Option<Value> {
    cell.trim_start().starts_with(['{', '[']).then(|| serde_json::from_str(cell).ok())?
}

/// Calls `each` with the pointer of every string, number and boolean.
pub fn pointers(value: &Value, pointer: &str, each: &mut dyn FnMut(&str)) {
    match value {
        Value::Object(members) => {
            members.iter().for_each(|(key, member)| pointers(member, &child(pointer, key), each));
        }
        Value::Array(elements) => {
            for (index, element) in elements.iter().enumerate() {
                pointers(element, &format!("{pointer}/{index}"), each);
            }
        }
        Value::Null => {}
        _ => each(pointer),
    }
}

fn child(pointer: &str, key: &str) -> String {
    format!("{pointer}/{}", key.replace('~', "~0").replace('/', "~1"))
}

fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Number(_) | Value::Bool(_) => value.to_string(),
        _ => String::new(),
    }
}
