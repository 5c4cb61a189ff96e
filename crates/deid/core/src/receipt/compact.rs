//! The short text of a receipt with many files. It reads back to the same [`Receipt`].
//!
//! It has no indentation and no empty checkpoints. A member of [`SHARED`] that equals that of an
//! earlier file is written as the index of that file.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::Receipt;
use crate::merkle::Checkpoints;

const SHARED: [&str; 2] = ["patients", "search"];
const SIDES: [&str; 2] = ["input", "output"];
/// The longest text of a shared member. It bounds the memory that a forged receipt can claim.
const MAX_SHARED: usize = 4_096;

pub(super) fn write(receipt: &Receipt) -> serde_json::Result<String> {
    let (mut json, empty) = (serde_json::to_value(receipt)?, json!(Checkpoints::default()));
    let mut firsts = BTreeMap::new();
    for (index, file) in json["files"].as_array_mut().into_iter().flatten().enumerate() {
        for side in SIDES {
            if let Some(side) = file[side].as_object_mut() {
                side.retain(|_, member| *member != empty);
            }
        }
        for name in SHARED {
            let Some(text) = file.get(name).and_then(shareable) else { continue };
            let first = *firsts.entry((name, text)).or_insert(index);
            if first != index {
                file[name] = first.into();
            }
        }
    }
    serde_json::to_string(&json)
}

/// `None` if the text is no valid receipt in this form.
pub(super) fn read(text: &str) -> Option<Receipt> {
    let mut json: Value = serde_json::from_str(text).ok()?;
    let files = json
        .get_mut("files")?
        .as_array_mut()
        .filter(|files| files.len() > super::MAX_DETAILED_FILES)?;
    for index in 0..files.len() {
        for side in SIDES {
            files[index]
                .get_mut(side)?
                .as_object_mut()?
                .entry("checkpoints")
                .or_insert_with(|| json!(Checkpoints::default()));
        }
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
