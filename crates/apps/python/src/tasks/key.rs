//! Makes a key file.

use std::fs::OpenOptions;
use std::io::Write as _;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::study::MasterKey;
use medveil_errors::Coded;
use serde::Deserialize;
use serde_json::Value;

use super::{Run, random};
use crate::fault::Fault;
use crate::inputs::Inputs;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct NewKey {
    out: PathBuf,
}

impl Run for NewKey {
    fn run(&self, _: &Inputs, _: &AtomicBool) -> Result<Value, Fault> {
        let mut options = OpenOptions::new();
        options.write(true).create_new(true);
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        let key = MasterKey::from_bytes(*random()?);
        let written = options.open(&self.out).and_then(|mut file| {
            file.write_all(key.to_text().as_bytes())?;
            file.sync_all()
        });
        match written {
            Ok(()) => Ok(Value::Null),
            Err(error) => Err(Fault::coded(Coded::located(&error, self.out.display()))),
        }
    }
}
