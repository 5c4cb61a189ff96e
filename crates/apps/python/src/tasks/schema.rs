//! Reads a schema file.

use std::sync::atomic::AtomicBool;

use medveil_schema::Schema;
use serde::Deserialize;
use serde_json::{Value, json};

use super::Run;
use crate::fault::Fault;
use crate::inputs::Inputs;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ReadSchema {
    text: String,
}

impl Run for ReadSchema {
    fn run(&self, _: &Inputs, _: &AtomicBool) -> Result<Value, Fault> {
        Ok(json!(declared(Some(&self.text))?.tables()))
    }
}

/// The caller's declarations, if there are any.
pub(super) fn declared(text: Option<&str>) -> Result<Schema, Fault> {
    Ok(text.map(Schema::from_toml).transpose().map_err(Fault::coded)?.unwrap_or_default())
}
