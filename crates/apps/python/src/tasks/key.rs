//! Makes a key file.

use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use medveil_run::key_file;
use serde::Deserialize;
use serde_json::Value;

use super::Run;
use crate::fault::Fault;
use crate::inputs::Inputs;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct NewKey {
    out: PathBuf,
}

impl Run for NewKey {
    fn run(&self, _: &Inputs, _: &AtomicBool) -> Result<Value, Fault> {
        key_file::create(&self.out)?;
        Ok(Value::Null)
    }
}
