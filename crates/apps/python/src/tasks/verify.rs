//! Checks a receipt.

use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use medveil_run::key_file;
use medveil_run::with_patients;
use medveil_run::{self as dataset, RawData, Verification};
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Reading, Run, seed, with_known};
use crate::fault::Fault;
use crate::inputs::Inputs;

/// The inputs are the raw data, if the values are to be checked.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Verify {
    receipt: PathBuf,
    key: Option<PathBuf>,
    known: Option<PathBuf>,
    patients: Option<PathBuf>,
    seed: Option<String>,
    folder: Option<PathBuf>,
    reading: Reading,
}

impl Run for Verify {
    fn run(&self, inputs: &Inputs, cancelled: &AtomicBool) -> Result<Value, Fault> {
        let key = self.key.as_deref().map(key_file::read_to_look_up).transpose()?;
        let key = key.map(|key| with_known(key, self.known.as_deref())).transpose()?;
        let patients = self.patients.as_deref();
        let key = key.map(|key| with_patients(key, patients)).transpose()?;
        let seed = self.seed.as_deref().map(seed).transpose()?;
        let raw = key.as_ref().map(|key| RawData {
            inputs: inputs.paths(),
            key,
            seed,
            folder: self.folder.as_deref(),
        });
        let job = self.reading.job(cancelled)?;
        Ok(answer(&dataset::verify(&self.receipt, raw.as_ref(), &job)?))
    }
}

fn answer(result: &Verification) -> Value {
    json!({
        "holds": result.verdict(), "draft": result.draft, "checks": result.checks,
        "values": result.values(),
        "repeated_by": result.repeated_by(),
    })
}
