//! Checks a receipt.

use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::receipt::Receipt;
use medveil_run::key_file;
use medveil_run::{self as dataset, RawData, Verification};
use medveil_table::ParquetDescription;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Reading, Run, seed, with_known};
use crate::cluster::Brief;
use crate::fault::Fault;
use crate::inputs::Inputs;

/// The inputs are the raw data, if the run is to be repeated.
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

impl Verify {
    fn receipt(&self) -> Result<Receipt, Fault> {
        let text = std::fs::read_to_string(&self.receipt).map_err(Fault::coded)?;
        Receipt::parse(&text).map_err(Fault::coded)
    }

    /// What Spark's tasks need to repeat the run.
    fn brief(receipt: &Receipt, raw: &RawData<'_>) -> Result<Brief, Fault> {
        let mut formats = receipt.files.iter().map(|file| ParquetDescription::parse(&file.format));
        if !formats.all(|format| format.by_value) {
            return Err(Fault::data(
                "Spark repeats only runs on Parquet or data frames; repeat this one with \
                 `medveil.verify`",
            ));
        }
        let RawData { key, seed, folder, .. } = *raw;
        let (plan, study) = (receipt.plan().map_err(Fault::coded)?, receipt.study_of(key, seed));
        Brief::new(&plan, key, &study, seed, folder, receipt.output_leaf_key)
    }
}

impl Run for Verify {
    fn run(&self, inputs: &Inputs, cancelled: &AtomicBool) -> Result<Value, Fault> {
        let key = self.key.as_deref().map(key_file::read_to_repeat).transpose()?;
        let key = key.map(|key| with_known(key, self.known.as_deref())).transpose()?;
        let patients = self.patients.as_deref();
        let key = key.map(|key| key_file::with_patients(key, patients)).transpose()?;
        let seed = self.seed.as_deref().map(seed).transpose()?;
        let raw = key.as_ref().map(|key| RawData {
            inputs: inputs.paths(),
            key,
            seed,
            folder: self.folder.as_deref(),
        });
        let job = self.reading.job(cancelled)?;
        if let Some((cluster, raw)) = inputs.cluster.as_ref().zip(raw.as_ref()) {
            let receipt = self.receipt()?;
            cluster.tell(Self::brief(&receipt, raw)?);
        }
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
