//! Temporary folders that only this user can read, and that do not outlive their process.
//!
//! A folder is removed when it is dropped, or by [`remove_all`] when a signal ends the process.
//! After SIGKILL or a power cut, the next folder that is made in the same place removes it.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use medveil_platform::private::{self, TempFolder};
use medveil_platform::sharing;

use crate::commit;

/// A temporary folder for patient data.
#[derive(Debug)]
pub struct PrivateFolder {
    /// Holds the lock file, and the folder at `path`.
    outer: PathBuf,
    path: PathBuf,
}

impl PrivateFolder {
    /// Makes a folder in the system's temporary folder.
    ///
    /// # Errors
    /// It cannot be made.
    pub fn new() -> io::Result<Self> {
        Self::new_in(&std::env::temp_dir())
    }

    /// Makes a folder in `parent`, and removes those that dead processes have left there.
    ///
    /// # Errors
    /// It cannot be made.
    pub fn new_in(parent: &Path) -> io::Result<Self> {
        remove_stale(parent);
        // Until it is locked, another process may take it for abandoned.
        for _ in 1..ATTEMPTS {
            match Self::create_in(parent) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                created => return created,
            }
        }
        Self::create_in(parent)
    }

    fn create_in(parent: &Path) -> io::Result<Self> {
        let mut open = open_folders();
        let outer = TempFolder::new_in(&std::path::absolute(parent)?, PREFIX, SUFFIX)?;
        // Another process must never find the lock file free, so it gets its name once locked.
        let unnamed = outer.path().join(NEW_LOCK);
        let lock = File::create(&unnamed)?;
        if lock.try_lock().is_ok() {
            fs::rename(&unnamed, outer.path().join(LOCK))?;
        }
        let path = outer.path().join(FILES);
        private::create_folder(&path)?;
        open.insert(outer.path().to_owned(), lock);
        Ok(Self { outer: outer.keep(), path })
    }

    /// The folder to write into. It may be moved away.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The folder around [`Self::path`], for the notes of a [`commit`].
    pub(crate) fn outer(&self) -> &Path {
        &self.outer
    }
}

impl Drop for PrivateFolder {
    fn drop(&mut self) {
        let mut open = open_folders();
        let _ = remove(&self.outer, open.remove(&self.outer));
    }
}

/// Removes every private folder of this process, and then calls `exit`. Meanwhile no other thread
/// can make or publish one.
pub fn remove_all(exit: impl FnOnce()) {
    let mut open = open_folders();
    for folder in std::mem::take(&mut *open).into_keys() {
        // Other threads may still be adding files.
        let _ = (0..5).find(|_| remove(&folder, None).is_ok());
    }
    exit();
}

/// Runs a step that must not be cut in half by [`remove_all`].
pub(crate) fn uninterrupted<T>(step: impl FnOnce() -> T) -> T {
    let _open = open_folders();
    step()
}

/// The folders of this process, with their locks, which the system releases however it ends.
fn open_folders() -> MutexGuard<'static, BTreeMap<PathBuf, File>> {
    static OPEN: Mutex<BTreeMap<PathBuf, File>> = Mutex::new(BTreeMap::new());
    OPEN.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The lock file goes last. If Windows keeps a file that is in use, a later run finds it stale.
fn remove(outer: &Path, lock: Option<File>) -> io::Result<()> {
    commit::settle(outer)?;
    sharing::remove_folder(&outer.join(FILES))?;
    drop(lock);
    sharing::remove_folder(outer)
}

/// Removes the folders that dead processes have left in `parent`. If one was killed while it
/// published its files, these are first made complete or taken back.
pub fn remove_stale(parent: &Path) {
    for folder in folders_in(parent) {
        if !is_stale(&folder) {
            remove_unfinished(&folder);
            continue;
        }
        // The folder may hold the only copy of a file that its commit has replaced.
        let Ok(others) = commit::settle(&folder) else { continue };
        let others = others.into_iter().filter(|other| is_private_folder(other) && is_stale(other));
        for stale in others.chain([folder]) {
            let _ = fs::remove_dir_all(stale);
        }
    }
}

/// Removes a folder whose process has got no further than creating it.
fn remove_unfinished(folder: &Path) {
    if !folder.join(LOCK).exists() && !folder.join(FILES).exists() {
        let _ = fs::remove_file(folder.join(NEW_LOCK));
        let _ = fs::remove_dir(folder);
    }
}

/// The private folders of all processes in `parent`.
pub fn folders_in(parent: &Path) -> impl Iterator<Item = PathBuf> {
    let entries = fs::read_dir(parent).into_iter().flatten().flatten();
    entries.map(|entry| entry.path()).filter(|path| is_private_folder(path))
}

fn is_private_folder(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_ours = name.starts_with(PREFIX) && name.ends_with(SUFFIX)
        || OLD_PREFIXES.iter().any(|prefix| name.starts_with(prefix));
    is_ours && path.symlink_metadata().is_ok_and(|found| found.is_dir())
}

fn is_stale(folder: &Path) -> bool {
    // NFS grants an exclusive lock only on a file that is open for writing.
    match File::options().write(true).open(folder.join(LOCK)) {
        Ok(lock) => lock.try_lock().is_ok(),
        Err(_) => {
            let modified = folder.metadata().and_then(|metadata| metadata.modified());
            modified.is_ok_and(|time| time.elapsed().is_ok_and(|age| age > UNLOCKED_LIFETIME))
        }
    }
}

/// The beginning of the names of private folders.
pub const PREFIX: &str = ".medveil-";
const SUFFIX: &str = ".partial";
const FILES: &str = "files";
const LOCK: &str = "lock";
const NEW_LOCK: &str = "new-lock";
const ATTEMPTS: usize = 8;
/// Earlier versions kept raw images and the desk's uploads in folders of these names.
const OLD_PREFIXES: [&str; 2] = ["medveil-images-", "medveil-desk-"];
/// Earlier versions and some file systems have no lock. No run takes this long.
const UNLOCKED_LIFETIME: Duration = Duration::from_secs(7 * 24 * 3600);

#[cfg(all(test, unix))]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn a_folder_is_private_and_goes_with_its_owner() {
        let parent = tempfile::tempdir().unwrap();
        let folder = PrivateFolder::new_in(parent.path()).unwrap();
        let mode = folder.path().parent().unwrap().metadata().unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o700);
        drop(folder);
        assert_eq!(fs::read_dir(parent.path()).unwrap().count(), 0);
    }

    #[test]
    fn only_folders_of_dead_processes_are_removed() {
        let parent = tempfile::tempdir().unwrap();
        let running = PrivateFolder::new_in(parent.path()).unwrap();
        let [dead, unlocked, unfinished, foreign] =
            [".medveil-a.partial", ".medveil-b.partial", ".medveil-c.partial", "mine.partial"]
                .map(|name| parent.path().join(name));
        for folder in [&dead, &unlocked.join(FILES), &unfinished, &foreign] {
            fs::create_dir_all(folder).unwrap();
        }
        for folder in [&dead, &foreign] {
            File::create(folder.join(LOCK)).unwrap();
        }
        PrivateFolder::new_in(parent.path()).unwrap();
        assert!(!dead.exists() && !unfinished.exists());
        assert!(running.path().exists() && unlocked.exists() && foreign.exists());
    }
}
