//! The settings of a run that a worker needs. They have no key: a worker reads its own file.

use std::path::PathBuf;

use medveil_clinical::key_file;
use medveil_deid::merkle::Hash;
use medveil_deid::plan::Plan;
use medveil_deid::study::Study;
use serde::{Deserialize, Serialize};

use crate::fault::Fault;

#[derive(Serialize, Deserialize)]
pub struct Brief {
    /// The plan, as JSON.
    pub plan: String,
    /// The place of the key file on a worker, and the commitment to the driver's key.
    pub key: PathBuf,
    pub commitment: Hash,
    pub study: String,
    pub seed: Option<[u8; 32]>,
    /// The driver's time, so that all machines reckon ages for one day.
    pub seconds: u64,
    /// The name of the table in the release.
    pub name: String,
    pub output_leaf_key: Hash,
}

impl Brief {
    /// The plan, and the study under this machine's key.
    pub(super) fn open(&self) -> Result<(Plan, Study), Fault> {
        let plan = Plan::from_json(&self.plan).map_err(Fault::data)?;
        let key = key_file::read(&self.key)
            .map_err(|error| Fault::data(format!("this worker lacks the key: {error}")))?;
        if key.commitment() != self.commitment {
            let key = self.key.display();
            return Err(Fault::data(format!("{key}: this worker has another key than the driver")));
        }
        let study = Study::new(&key, &self.study, plan.head.suite, self.seed);
        Ok((plan, study.in_year_of(self.seconds)))
    }
}
