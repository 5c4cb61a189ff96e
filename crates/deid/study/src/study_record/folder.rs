//! The folder of a key's records. Those of `hospital.key` are in `hospital.key.studies`.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};

use medveil_intake::error::DatasetError;
use medveil_intake::secret_files::RECORDS_SUFFIX;
use medveil_intake::{commit, temporary};
use medveil_platform::sharing;

pub(super) const LOCK: &str = "lock";

#[derive(Clone)]
pub(crate) struct RecordFolder {
    key_file: PathBuf,
    path: PathBuf,
}

impl RecordFolder {
    /// `None` if the key is not in a regular file, but for example in a pipe.
    pub(crate) fn new(key_file: &Path) -> Option<RecordFolder> {
        // All links to one key share its records.
        let key_file = key_file.canonicalize().ok().filter(|path| path.is_file())?;
        let mut path = key_file.clone().into_os_string();
        path.push(RECORDS_SUFFIX);
        Some(RecordFolder { key_file, path: path.into() })
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    pub(crate) fn key_file(&self) -> &Path {
        &self.key_file
    }

    pub(crate) fn error(&self, error: io::Error) -> DatasetError {
        DatasetError::File { file: self.path.display().to_string(), error }
    }

    /// Without the lock, one of two simultaneous runs could undo the other's update.
    pub(crate) fn lock(&self) -> io::Result<File> {
        loop {
            fs::create_dir_all(&self.path)?;
            let mut options = OpenOptions::new();
            let file = options.read(true).append(true).create(true).open(self.path.join(LOCK))?;
            sharing::lock(&file)?;
            if !is_removed(&file)? {
                return Ok(file);
            }
        }
    }

    /// Finishes or undoes the step of a run that was killed.
    pub(crate) fn recover(&self) -> io::Result<()> {
        if temporary::folders_in(&self.path).next().is_none() {
            return Ok(());
        }
        let _lock = self.lock()?;
        self.settle()
    }

    /// The caller holds the lock, so no commit that it finds is still running.
    pub(crate) fn settle(&self) -> io::Result<()> {
        temporary::remove_stale(&self.path);
        // A record whose commit cannot be settled must not be followed.
        temporary::folders_in(&self.path).try_for_each(|folder| commit::settle(&folder).map(drop))
    }
}

pub(crate) fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(unix)]
fn is_removed(file: &File) -> io::Result<bool> {
    Ok(std::os::unix::fs::MetadataExt::nlink(&file.metadata()?) == 0)
}

#[cfg(not(unix))]
fn is_removed(file: &File) -> io::Result<bool> {
    file.metadata().map(|_| false)
}
