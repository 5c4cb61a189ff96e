//! FHIR's JSON. Trailing zeros state a decimal's precision, and `serde_json` would drop them. So
//! decimals are strings in memory, and the model of R4 makes them numbers again.

use medveil_fhir::model::{Model, TypeId};
use serde::{Serialize, Serializer};
use serde_json::Value;
use serde_json::value::RawValue;

/// Reads a record; `None` if it is not JSON.
pub fn parse(record: &[u8]) -> Option<Value> {
    let mut rest = record.strip_prefix(b"\xef\xbb\xbf").unwrap_or(record);
    let mut quoted = Vec::with_capacity(rest.len() + 16);
    while let Some(start) = rest.iter().position(|byte| matches!(byte, b'"' | b'-' | b'0'..=b'9')) {
        let is_string = rest[start] == b'"';
        let mut end = start + 1;
        if is_string {
            while *rest.get(end)? != b'"' {
                end += 1 + usize::from(rest[end] == b'\\');
            }
            end += 1;
        } else {
            end += rest[end..].iter().take_while(|byte| b"0123456789.eE+-".contains(byte)).count();
        }
        if !is_string && rest[start..end].contains(&b'.') {
            quoted.extend([&rest[..start], b"\"", &rest[start..end], b"\""].concat());
        } else {
            quoted.extend_from_slice(&rest[..end]);
        }
        rest = &rest[end..];
    }
    quoted.extend_from_slice(rest);
    serde_json::from_slice(&quoted).ok()
}

/// Writes a resource, with indentation.
pub fn write(resource: &Value) -> String {
    serde_json::to_string_pretty(&TypedJson(resource, TypeId::UNKNOWN))
        .expect("a JSON value can be written")
}

/// The `resourceType`, or an empty string.
pub fn resource_type(resource: &Value) -> &str {
    resource["resourceType"].as_str().unwrap_or_default()
}

/// The type of a resource in the model of R4.
pub fn model_type(resource: &Value) -> TypeId {
    Model::r4().find_resource(resource_type(resource)).unwrap_or(TypeId::UNKNOWN)
}

/// The type of an object's member. `_status` holds the extensions of `status`.
pub fn member_type(parent: TypeId, property: &str) -> TypeId {
    let (model, primitive) = (Model::r4(), property.strip_prefix('_'));
    match model.element(parent, primitive.unwrap_or(property)) {
        Some(_) if primitive.is_some() => model.base_element(),
        Some(element) => element.ty,
        None => TypeId::UNKNOWN,
    }
}

/// The name of a type, or an empty string for an unknown one.
pub fn type_name(ty: TypeId) -> &'static str {
    if ty == TypeId::UNKNOWN { "" } else { Model::r4().get(ty).name }
}

/// The items of a list. A single value is a list of one.
pub fn items(value: &Value) -> &[Value] {
    match value {
        Value::Null => &[],
        Value::Array(items) => items,
        single => std::slice::from_ref(single),
    }
}

/// Removes nulls and empty values, which FHIR forbids. Returns whether anything is left.
pub fn prune(value: &mut Value) -> bool {
    match value {
        Value::Null => false,
        Value::String(text) => !text.trim().is_empty(),
        Value::Array(items) => {
            items.retain_mut(prune);
            !items.is_empty()
        }
        Value::Object(members) => {
            members.retain(|_, member| prune(member));
            !members.is_empty()
        }
        Value::Bool(_) | Value::Number(_) => true,
    }
}

/// Whether JSON allows this text as a number.
pub(crate) fn is_number(text: &str) -> bool {
    text.parse::<serde_json::Number>().is_ok()
}

struct TypedJson<'a>(&'a Value, TypeId);

impl Serialize for TypedJson<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self(value, ty) = *self;
        match value {
            Value::Array(items) => serializer.collect_seq(items.iter().map(|item| Self(item, ty))),
            Value::Object(members) => {
                let ty = if members.contains_key("resourceType") { model_type(value) } else { ty };
                let typed = members.iter().map(|(key, it)| (key, Self(it, member_type(ty, key))));
                serializer.collect_map(typed)
            }
            Value::String(text) if type_name(ty) == "decimal" && is_number(text) => {
                let number = RawValue::from_string(text.clone());
                number.map_err(serde::ser::Error::custom)?.serialize(serializer)
            }
            _ => value.serialize(serializer),
        }
    }
}
