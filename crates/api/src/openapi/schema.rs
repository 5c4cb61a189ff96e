//! Words for the forms of values, which give schemas (JSON Schema 2020-12).

use serde_json::{Map, Value, json};

/// Schemas with their names.
pub(super) type Named = Vec<(&'static str, Value)>;

/// One of the words of a vocabulary of the ledger.
macro_rules! names {
    ($vocabulary:ty) => {
        $crate::openapi::schema::one_of(
            &<$vocabulary>::ALL.iter().map(|word| word.name()).collect::<Vec<_>>(),
        )
    };
}

pub(super) use names;

/// A reference to a named schema.
pub(super) fn named(name: &str) -> Value {
    json!({ "$ref": format!("#/components/schemas/{name}") })
}

pub(super) fn text() -> Value {
    json!({ "type": "string" })
}

pub(super) fn matching(pattern: &str) -> Value {
    json!({ "type": "string", "pattern": pattern })
}

/// 32 bytes as digits.
pub(super) fn digest() -> Value {
    named("Digest")
}

/// The short name of an organisation, dataset or contract.
pub(super) fn name() -> Value {
    named("Name")
}

/// A number from 0 on.
pub(super) fn count() -> Value {
    json!({ "type": "integer", "minimum": 0 })
}

/// A time in milliseconds since 1970.
pub(super) fn time_ms() -> Value {
    named("TimeMs")
}

pub(super) fn flag() -> Value {
    json!({ "type": "boolean" })
}

/// A value of any form, for parts that belong to other documents.
pub(super) fn any() -> Value {
    json!(true)
}

pub(super) fn one_of(names: &[&str]) -> Value {
    json!({ "type": "string", "enum": names })
}

pub(super) fn nullable(schema: Value) -> Value {
    json!({ "anyOf": [schema, { "type": "null" }] })
}

pub(super) fn either(schemas: impl IntoIterator<Item = Value>) -> Value {
    json!({ "anyOf": schemas.into_iter().collect::<Vec<_>>() })
}

pub(super) fn list(items: Value) -> Value {
    json!({ "type": "array", "items": items })
}

/// An object with arbitrary names.
pub(super) fn map(values: Value) -> Value {
    json!({ "type": "object", "additionalProperties": values })
}

/// An object. A name that ends with `?` may be missing.
pub(super) fn object<const N: usize>(members: [(&str, Value); N]) -> Value {
    let (mut properties, mut required) = (Map::new(), Vec::new());
    for (name, schema) in members {
        match name.strip_suffix('?') {
            Some(name) => properties.insert(name.to_owned(), schema),
            None => {
                required.push(name.to_owned());
                properties.insert(name.to_owned(), schema)
            }
        };
    }
    let mut object = json!({ "type": "object", "properties": properties });
    if !required.is_empty() {
        object["required"] = json!(required);
    }
    object
}

/// An object with the members of two.
pub(super) fn with(base: Value, more: Value) -> Value {
    json!({ "allOf": [base, more] })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_required_unless_they_are_marked() {
        let object = object([("a", count()), ("b?", text())]);
        assert_eq!(object["required"], json!(["a"]));
        assert_eq!(object["properties"]["b"], json!({ "type": "string" }));
    }
}
