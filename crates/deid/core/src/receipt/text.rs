//! The JSON text of a receipt: one line for each field, and one for each file.
//!
//! A file that is [`like`](super::FileReceipt::like) another has no empty checkpoints. A member of
//! [`SHARED`] that equals that of an earlier file is written as the index of that file. Version 1
//! did both in receipts with more than 1,000 files, so one reader serves both versions.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{FORMAT, FORMAT_V1, Receipt, ReceiptError};
use crate::merkle::Checkpoints;

impl Receipt {
    /// Reads the JSON text of a receipt.
    pub fn parse(text: &str) -> Result<Receipt, ReceiptError> {
        // Only a direct reading can tell the line of an error.
        let receipt: Receipt = serde_json::from_str(text).or_else(|error| expand(text, &error))?;

        match receipt.format.as_str() {
            FORMAT if receipt.decisions_root.is_none() => {
                Err(ReceiptError::Incomplete { field: "decisions_root" })
            }
            FORMAT if receipt.file_sha256.is_empty() => {
                Err(ReceiptError::Incomplete { field: "file_sha256" })
            }
            FORMAT | FORMAT_V1 => Ok(receipt),
            _ => Err(ReceiptError::Format),
        }
    }

    /// The JSON text.
    pub fn to_text(&self) -> String {
        let Ok(Value::Object(fields)) = serde_json::to_value(self) else {
            unreachable!("a receipt is an object with string keys");
        };
        let lines = fields.into_iter().map(|(name, value)| match value {
            Value::Array(files) if name == "files" => {
                format!("  \"files\": [\n{}\n  ]", file_lines(files).join(",\n"))
            }
            _ => format!("  \"{name}\": {value}"),
        });
        format!("{{\n{}\n}}\n", Vec::from_iter(lines).join(",\n"))
    }
}

fn file_lines(files: Vec<Value>) -> Vec<String> {
    let no_checkpoints = json!(Checkpoints::default());
    let mut firsts = BTreeMap::new();
    let mut lines = Vec::with_capacity(files.len());
    for (index, mut file) in files.into_iter().enumerate() {
        let is_short = file.get("like").is_some();
        for name in SHARED {
            let Some(text) = file.get(name).and_then(shareable) else { continue };
            let first = *firsts.entry((name, text)).or_insert(index);
            if is_short && first != index {
                file[name] = first.into();
            }
        }
        for side in ["input", "output"] {
            if is_short && let Some(side) = file[side].as_object_mut() {
                side.retain(|_, member| *member != no_checkpoints);
            }
        }
        lines.push(format!("    {file}"));
    }
    lines
}

/// Reads a text whose files refer to earlier ones. `error` is that of the direct reading.
fn expand(text: &str, error: &serde_json::Error) -> Result<Receipt, ReceiptError> {
    let json: Value = serde_json::from_str(text).map_err(|error| shape_error(&error))?;

    // A later format has fields that this program does not know.
    if json["format"].as_str().is_some_and(|format| ![FORMAT, FORMAT_V1].contains(&format)) {
        return Err(ReceiptError::Format);
    }
    resolve_indexes(json).ok_or_else(|| shape_error(error))
}

fn resolve_indexes(mut json: Value) -> Option<Receipt> {
    let files = json.get_mut("files")?.as_array_mut()?;
    for index in 0..files.len() {
        for name in SHARED {
            let Some(first) = files[index][name].as_u64() else { continue };
            let member = files[..index].get(usize::try_from(first).ok()?)?.get(name)?.clone();
            shareable(&member)?;
            files[index][name] = member;
        }
    }
    serde_json::from_value(json).ok()
}

fn shareable(member: &Value) -> Option<String> {
    Some(member.to_string()).filter(|text| text.len() <= MAX_SHARED)
}

fn shape_error(error: &serde_json::Error) -> ReceiptError {
    let message = error.to_string();
    let message = message.split(" at line").next().unwrap_or_default().to_owned();
    ReceiptError::Shape { line: error.line(), column: error.column(), message }
}

const SHARED: [&str; 2] = ["patients", "search"];

/// The longest text of a shared member. It bounds the memory that a forged receipt can claim.
const MAX_SHARED: usize = 4_096;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::receipt::tests::receipt;

    #[test]
    fn only_version_1_may_lack_decisions_and_dictionary() {
        let undecided = Receipt { decisions_root: None, ..receipt() };
        let error = Receipt::parse(&undecided.to_text()).unwrap_err();
        assert_eq!(error, ReceiptError::Incomplete { field: "decisions_root" });

        let unbound = Receipt { file_sha256: BTreeMap::new(), ..receipt() };
        let error = Receipt::parse(&unbound.to_text()).unwrap_err();
        assert_eq!(error, ReceiptError::Incomplete { field: "file_sha256" });

        let old = Receipt { format: FORMAT_V1.to_owned(), decisions_root: None, ..unbound };
        assert_eq!(Receipt::parse(&old.to_text()).unwrap(), old);
    }

    #[test]
    fn a_later_format_is_named_although_it_has_unknown_fields() {
        let text = receipt().to_text().replace(FORMAT, "medveil-receipt-v9");
        let text = text.replace("\"study\":", "\"cohort\":");
        assert_eq!(Receipt::parse(&text).unwrap_err(), ReceiptError::Format);
    }
}
