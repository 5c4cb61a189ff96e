//! Checks that `save` may replace a file or folder, by the rules of the command line.

use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use medveil_run::Stage;
use medveil_run::key_file;
use serde::Deserialize;
use serde_json::Value;

use super::Run;
use crate::fault::Fault;
use crate::inputs::Inputs;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct CheckOverwrite {
    path: PathBuf,
}

impl Run for CheckOverwrite {
    fn run(&self, _: &Inputs, _: &AtomicBool) -> Result<Value, Fault> {
        if self.path.is_dir() {
            Stage::new(&self.path, &[], true).map_err(Fault::coded)?;
        } else if key_file::holds_secret(&self.path) {
            return Err(Fault::data(format!(
                "{}: the file holds a key, so it is not replaced; choose another name",
                self.path.display()
            )));
        }
        Ok(Value::Null)
    }
}
