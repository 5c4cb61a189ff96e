//! Turns the settings of the other tool's methods into those of actions.

use serde_json::{Value, json};

use super::json::{JsonError, JsonNode, Object};
use crate::action;

pub(super) fn hash(
    object: &Object<'_>,
    number: usize,
    notes: &mut Vec<String>,
) -> Result<Value, JsonError> {
    let Some(node) = object.get("truncateToMaxLength").filter(|node| !node.is_null()) else {
        return Ok(json!("hash"));
    };
    let length = node.integer("`truncateToMaxLength`")?;
    // With fewer digits, different people could get the same hash.
    let least = length.clamp(16, 64);
    if least != length {
        notes.push(format!(
            "rule {number}: hashes have 16 to 64 digits here, so {least} in place of {length}"
        ));
    }
    Ok(if least == 64 { json!("hash") } else { json!({ "hash": { "length": least } }) })
}

/// A domain of pseudonyms becomes an identity space.
pub(super) fn pseudonymize(object: &Object<'_>) -> Result<Value, JsonError> {
    let node =
        object.get("domain").or_else(|| object.get("namespace")).filter(|node| !node.is_null());
    Ok(match node {
        None => json!("pseudonymize"),
        Some(node) => json!({ "pseudonymize": { "namespace": node.text("`domain`")? } }),
    })
}

pub(super) fn substitute(with: JsonNode<'_>) -> Value {
    let value: Value = match with.to_json() {
        // The other tool reads the text as JSON if it replaces an object.
        Value::String(text) => match serde_json::from_str(&text) {
            Ok(object @ Value::Object(_)) => object,
            _ => Value::String(text),
        },
        other => other,
    };
    json!({ "substitute": { "with": value } })
}

pub(super) fn perturb(span: JsonNode<'_>, object: &Object<'_>) -> Result<Value, JsonError> {
    let width = span.number("`span`")?;
    if width < 0.0 {
        return Err(span.fault("`span` must not be negative"));
    }
    let mut settings = json!({ "span": width });
    if let Some(node) = object.get("rangeType").filter(|node| !node.is_null())
        && node.choice("`rangeType`", &["fixed", "proportional"])? == "proportional"
    {
        settings["range"] = json!("proportional");
    }
    let decimals = match object.get("roundTo").filter(|node| !node.is_null()) {
        None => 2,
        Some(node) => match node.integer("`roundTo`")? {
            places @ 0..=28 => places,
            _ => return Err(node.fault("`roundTo` must be from 0 to 28")),
        },
    };
    settings["decimals"] = json!(decimals);
    Ok(json!({ "perturb": settings }))
}

pub(super) fn generalize(cases: JsonNode<'_>, object: &Object<'_>) -> Result<Value, JsonError> {
    let recode = action::method("recode").expect("`recode` is registered");
    let mut listed = Vec::new();
    for (when, node) in cases.object("`cases`")?.entries() {
        let value = match node.to_json() {
            Value::String(text) => text,
            Value::Number(number) => number.to_string(),
            Value::Bool(truth) => truth.to_string(),
            _ => return Err(node.fault("the result of a case is written as a text")),
        };
        let case = json!({ "when": when, "value": value });
        (recode.parse)(json!({ "cases": [case] })).map_err(|error| {
            // Each case is checked alone, so that an error has the right place.
            let message =
                error.to_string().replacen("case 1", &format!("case {}", listed.len() + 1), 1);
            node.fault(message).help("conditions and results are FHIRPath over `$this`")
        })?;
        listed.push(case);
    }
    let mut settings = json!({ "cases": listed });
    if let Some(node) = object.get("otherValues").filter(|node| !node.is_null())
        && node.choice("`otherValues`", &["redact", "keep"])? == "keep"
    {
        settings["otherwise"] = json!("keep");
    }
    Ok(json!({ "recode": settings }))
}
