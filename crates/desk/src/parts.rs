//! Page components, and accessors for the JSON reports of commands.

pub(crate) use medveil_web::parts::*;
use serde_json::Value;

/// A text of a JSON value: a string without quotes, nothing for `null`.
pub(crate) fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

/// The items of a list or of an array.
pub(crate) fn items(value: &Value) -> &[Value] {
    value["items"].as_array().or_else(|| value.as_array()).map_or(&[], Vec::as_slice)
}

/// A number of a JSON value.
pub(crate) fn count(value: &Value) -> String {
    value.as_u64().map(number).unwrap_or_else(|| "–".to_owned())
}
