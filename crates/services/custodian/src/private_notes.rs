//! Stores the [private notes](Private) of each version of a release.
//!
//! They have names and patient numbers, so they are sealed like the dataset's copies. Beside them
//! lie the version's decisions, which the run has sealed itself.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use medveil_ledger::state::release::Release;
use medveil_ledger::{DatasetId, ReleaseId};
use medveil_run::copies;
use medveil_scratch::{Seal, Storage};

use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError, file_fault};
use crate::files::remove;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, latest};
use crate::progress::Progress;
use crate::reason::Reason;
use crate::release::Target;
use crate::run::Private;
use crate::store::{Job, JobKind};
use crate::vault::Vault;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    pub(crate) fn private_path(&self, id: ReleaseId, version: u64) -> PathBuf {
        self.releases(id).join(format!("{version}{ENDING}"))
    }

    pub(crate) fn decisions_path(&self, id: ReleaseId, version: u64) -> PathBuf {
        self.releases(id).join(format!("{version}.decisions"))
    }

    /// Moves the decisions out of the folder that is delivered. Those of a preview are removed.
    pub(crate) fn take_decisions(&self, target: &Target<'_>) -> Result<(), CustodianError> {
        let written = target.folder.join(medveil_decisions::FILE_NAME);
        if target.is_preview {
            return remove(&written);
        }

        // Without them the owner cannot answer a challenge, so they must outlast a power cut.
        let synced = fs::OpenOptions::new().write(true).open(&written);
        synced.and_then(|file| file.sync_all()).map_err(file_fault(&written))?;
        let kept = self.decisions_path(target.id, target.version);
        fs::rename(&written, &kept).map_err(file_fault(&kept))
    }

    pub(crate) fn write_private(
        &self,
        dataset: DatasetId,
        (id, version): (ReleaseId, u64),
        private: &Private,
    ) -> Result<(), JobError> {
        let path = self.private_path(id, version);
        let text = serde_json::to_vec(private).map_err(io::Error::from);
        self.write_sealed(dataset, &path, &text.map_err(file_fault(&path))?)
    }

    /// Writes a file under the key of a dataset's copies, as a whole or not at all.
    pub(crate) fn write_sealed(
        &self,
        dataset: DatasetId,
        path: &Path,
        bytes: &[u8],
    ) -> Result<(), JobError> {
        let storage = self.storage(self.dataset(dataset)?.0)?;
        Ok(replace(path, &storage, bytes).map_err(file_fault(path))?)
    }

    pub(crate) fn read_private(&self, id: ReleaseId, version: u64) -> Result<Private, JobError> {
        let path = self.private_path(id, version);
        let text = medveil_scratch::read(path).map_err(|_| Reason::Destroyed)?;
        Ok(serde_json::from_slice(&text).map_err(|error| CustodianError::Job(error.to_string()))?)
    }

    /// Whether the notes are still there. Those under another key count, since it may return.
    pub(crate) fn has_private(&self, id: ReleaseId, version: u64) -> bool {
        self.read_private(id, version).is_ok()
            || Seal::of(&self.private_path(id, version)).is_ok_and(|seal| seal == Seal::Locked)
    }

    /// Encrypts the notes that Medveil 0.4 has left readable.
    pub(crate) fn seal_private_notes(&self) -> Result<(), CustodianError> {
        let folder = self.settings.folder.join("releases");
        let plain = plain_notes(&folder).map_err(file_fault(&folder))?;
        if plain.is_empty() {
            return Ok(());
        }
        let jobs = self.store.all_jobs()?;
        for (id, path) in plain {
            // Without its dataset's key, a file waits for a later start.
            let dataset = self.dataset_of_release(id, &jobs);
            let Some((_, key)) = dataset.and_then(|id| self.datasets.get(&id)) else { continue };
            let text = fs::read(&path).map_err(file_fault(&path))?;
            replace(&path, &copies::storage(key), &text).map_err(file_fault(&path))?;
        }
        Ok(())
    }

    /// An unposted release has only a job, and a restored one may be only on the ledger.
    fn dataset_of_release(&self, id: ReleaseId, jobs: &[Job]) -> Option<DatasetId> {
        let mut own = jobs.iter().filter(|job| (job.kind, job.id) == (JobKind::Release, id.0));
        if let Some(progress) = own.find_map(|job| Progress::of(job).ok()) {
            return Some(progress.dataset);
        }
        let posted = latest::<Release>(&self.ledger, &id).ok().flatten()?;
        Some(posted.value.dataset)
    }
}

fn replace(path: &Path, storage: &Storage, text: &[u8]) -> io::Result<()> {
    let partial = path.with_extension("partial");
    storage.write(&partial, text)?.sync_all()?;
    fs::rename(&partial, path)
}

/// The readable notes in the folder of all releases.
fn plain_notes(releases: &Path) -> io::Result<Vec<(ReleaseId, PathBuf)>> {
    let mut notes = Vec::new();
    for release in releases.read_dir()? {
        let release = release?;
        let Ok(id) = release.file_name().to_string_lossy().parse::<ReleaseId>() else { continue };
        for file in release.path().read_dir()? {
            let path = file?.path();
            if path.to_string_lossy().ends_with(ENDING) && Seal::of(&path)? == Seal::None {
                notes.push((id, path));
            }
        }
    }
    Ok(notes)
}

const ENDING: &str = ".private.json";
