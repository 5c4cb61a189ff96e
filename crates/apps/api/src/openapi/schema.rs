//! Builds the JSON Schemas of URL parameters and of messages that other standards define.

use serde_json::{Map, Value, json};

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

/// Milliseconds since 1970, or an RFC 3339 time.
pub(super) fn time() -> Value {
    let date = json!({ "type": "string", "format": "date-time", "pattern": "^(19[7-9]|[2-9])" });
    either([matching("^[0-9]{1,15}$"), date])
}

/// A value of any form, for parts that belong to other documents.
pub(super) fn any() -> Value {
    json!(true)
}

pub(super) fn one_of(names: &[&str]) -> Value {
    json!({ "type": "string", "enum": names })
}

pub(super) fn either(schemas: impl IntoIterator<Item = Value>) -> Value {
    json!({ "anyOf": schemas.into_iter().collect::<Vec<_>>() })
}

pub(super) fn list(items: Value) -> Value {
    json!({ "type": "array", "items": items })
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
