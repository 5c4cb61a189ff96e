//! The plans that were published with contracts, stored under their digests.

use std::io::Write as _;
use std::path::PathBuf;

use medveil_deid_core::plan::{Plan, builtin};
use medveil_ledger::{DatasetId, Digest};

use crate::error::{CustodianError, file_fault};
use crate::files::make_private;
use crate::settings::Settings;

/// The plans that a node shares with other members. Those in the operator's own folder of plans are
/// not among them.
#[derive(Clone, Debug)]
pub struct PlanStore {
    folder: PathBuf,
}

impl PlanStore {
    /// The size limit of a plan, in bytes.
    pub const MAX_BYTES: usize = 1 << 20;

    /// The store in a custodian's folder.
    pub fn new(settings: &Settings) -> Self {
        Self { folder: settings.folder.join("plans") }
    }

    /// A stored or built-in plan, as JSON.
    pub fn get(&self, digest: Digest) -> Option<Vec<u8>> {
        self.plan(digest).as_ref().map(to_json)
    }

    /// Stores a plan. Returns `false` if the bytes are too many, or not the plan of this digest.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn put(&self, digest: Digest, bytes: &[u8]) -> Result<bool, CustodianError> {
        let Some(plan) = parse(digest, bytes) else { return Ok(false) };
        self.write(self.path(digest), &plan)?;
        Ok(true)
    }

    /// Keeps the plan that a steward has settled for a dataset. It is shared only once a contract
    /// is published with it.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn settle(&self, dataset: DatasetId, plan: &Plan) -> Result<(), CustodianError> {
        self.write(self.settled_path(dataset), plan)
    }

    /// The plan that new contracts on a dataset begin with, as JSON.
    pub fn settled(&self, dataset: DatasetId) -> Option<String> {
        std::fs::read_to_string(self.settled_path(dataset)).ok()
    }

    fn write(&self, path: PathBuf, plan: &Plan) -> Result<(), CustodianError> {
        make_private(&self.folder)?;
        let write = || -> std::io::Result<()> {
            let mut file = tempfile::NamedTempFile::new_in(&self.folder)?;
            file.write_all(&to_json(plan))?;
            file.persist(path)?.sync_all()
        };
        write().map_err(file_fault(&self.folder))
    }

    fn settled_path(&self, dataset: DatasetId) -> PathBuf {
        self.folder.join(format!("dataset-{dataset}.json"))
    }

    pub(crate) fn plan(&self, digest: Digest) -> Option<Plan> {
        let stored = std::fs::read(self.path(digest)).ok();
        stored.and_then(|bytes| parse(digest, &bytes)).or_else(|| builtin::of_digest(&digest.0))
    }

    fn path(&self, digest: Digest) -> PathBuf {
        self.folder.join(format!("{digest}.json"))
    }
}

fn parse(digest: Digest, bytes: &[u8]) -> Option<Plan> {
    let plan = (bytes.len() <= PlanStore::MAX_BYTES).then(|| Plan::read(bytes).ok())??;
    (plan.digest() == digest.0).then_some(plan)
}

fn to_json(plan: &Plan) -> Vec<u8> {
    plan.to_json().to_string().into_bytes()
}
