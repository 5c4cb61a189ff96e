//! Keeps the copies of a dataset's versions, and their names, encrypted under the dataset's key.

use std::collections::BTreeMap;
use std::fs::{self, File, Metadata};
use std::io;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use medveil_omop::Binding;
use medveil_run::copies;
use medveil_scratch::{NameList, Seal, SealedNames, Storage};

use crate::custodian::Custodian;
use crate::error::{CustodianError, file_fault};
use crate::files::remove;
use crate::interrupt::Interrupt;
use crate::ledger::Ledger;
use crate::reason::Reason;
use crate::records::images::link;
use crate::settings::DatasetSettings;
use crate::vault::Vault;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// How a dataset's rows are stored, if they must outlive this process.
    pub(crate) fn storage(&self, dataset: &DatasetSettings) -> Result<Storage, Reason> {
        let found = self.datasets.values().find(|(known, _)| known.label == dataset.label);
        let unknown = || Reason::Source { fault: format!("`{}` has no key", dataset.label) };
        found.map(|(_, key)| copies::storage(key)).ok_or_else(unknown)
    }

    /// The folder of all copies of a dataset.
    pub(crate) fn copies_folder(&self, dataset: &DatasetSettings) -> PathBuf {
        self.settings.folder.join("sources").join(dataset.label.as_str())
    }

    /// Notes the key of a dataset's copies. Those that Medveil 0.4 has left are encrypted first.
    pub(crate) fn protect_copies(&self, dataset: &DatasetSettings) -> Result<(), CustodianError> {
        let folder = self.copies_folder(dataset);
        if folder.exists() && !copies::has_key(&folder) {
            self.seal_copies(dataset, &folder)?;
        }
        for version in self.copies(dataset.label)? {
            self.seal_names(dataset, version)?;
        }
        copies::note_key(&folder, &dataset.key).map_err(file_fault(&folder))
    }

    /// Hides the names that a copy still shows. A copy under another key waits for that key.
    pub(crate) fn seal_names(
        &self,
        dataset: &DatasetSettings,
        version: u64,
    ) -> Result<(), CustodianError> {
        let copy = self.copy(dataset, version);
        if !copy.is_dir() || is_locked(&copy) {
            return Ok(());
        }
        let storage =
            self.storage(dataset).map_err(|reason| CustodianError::Job(reason.to_string()))?;
        let partial = self.copies_folder(dataset).join("sealing.partial");
        let modified =
            copy.metadata().and_then(|metadata| metadata.modified()).map_err(file_fault(&copy))?;

        // A damaged copy must not keep the custodian from serving the other versions.
        if let Err(error) = SealedNames::hide(&copy, Binding::FILE, &storage, &partial) {
            let label = dataset.label;
            tracing::warn!(%label, version, %error, "cannot hide the names in a copy");
        }
        restore_time(&copy, modified);
        remove(&partial)
    }

    /// Encrypts the plain files in a folder of copies, one at a time. It can be repeated.
    pub(crate) fn seal_copies(
        &self,
        dataset: &DatasetSettings,
        folder: &Path,
    ) -> Result<(), CustodianError> {
        let storage = self.storage(dataset).map_err(|it| CustodianError::Job(it.to_string()))?;
        let partial = self.copies_folder(dataset).join("sealing.partial");
        let sealed = seal_files(folder, &storage, &partial);
        remove(&partial)?;
        sealed.map_err(file_fault(folder))
    }
}

/// Whether a copy was made under another key than the dataset's present one.
pub(crate) fn is_locked(copy: &Path) -> bool {
    let list = Some(copy.join(NameList::FILE)).filter(|list| list.is_file());
    let first = list.or_else(|| files_under(copy).ok()?.into_iter().next());
    first.is_some_and(|file| Seal::of(&file).is_ok_and(|seal| seal == Seal::Locked))
}

fn seal_files(folder: &Path, storage: &Storage, partial: &Path) -> io::Result<()> {
    // Versions share their unchanged files, and go on doing so.
    let mut groups = BTreeMap::<_, Vec<PathBuf>>::new();
    for (at, path) in files_under(folder)?.into_iter().enumerate() {
        if Seal::of(&path)? == Seal::None {
            groups.entry(inode(&path.metadata()?).ok_or(at)).or_default().push(path);
        }
    }
    for (first, others) in groups.values().filter_map(|paths| paths.split_first()) {
        storage.copy(first, partial)?.sync_all()?;
        replace(partial, first)?;
        for other in others {
            link(first, partial)?;
            replace(partial, other)?;
        }
    }
    Ok(())
}

fn replace(partial: &Path, path: &Path) -> io::Result<()> {
    let folder = path.parent().unwrap_or(path);
    let modified = folder.metadata()?.modified()?;
    fs::rename(partial, path)?;
    restore_time(folder, modified);
    Ok(())
}

/// A folder keeps its time, which tells doctors how old its data are.
fn restore_time(folder: &Path, modified: SystemTime) {
    // Windows cannot open a folder.
    let _ = File::open(folder).and_then(|folder| folder.set_modified(modified));
}

fn files_under(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in folder.read_dir()? {
        let entry = entry?;
        match entry.file_type()?.is_dir() {
            true => files.extend(files_under(&entry.path())?),
            false => files.push(entry.path()),
        }
    }
    Ok(files)
}

/// `None` on a system that does not tell which names share a file.
fn inode(metadata: &Metadata) -> Option<u64> {
    #[cfg(unix)]
    let inode = Some(std::os::unix::fs::MetadataExt::ino(metadata));
    #[cfg(not(unix))]
    let inode = None;
    inode.filter(|_| metadata.is_file())
}
