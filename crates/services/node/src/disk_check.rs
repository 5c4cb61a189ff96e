//! Checks that a disk can be written.
//!
//! A node does this before it starts, and after it has stopped on its own. So the message can name
//! a full or read-only disk as the cause.

use std::{
    fs::{self, File},
    io::{self, ErrorKind, Write as _},
    path::Path,
};

use crate::refusal::Refusal;

/// The name of the test file, which is removed again.
pub(crate) const FILE: &str = "room.partial";

/// The size of the test file. A node writes as much within minutes.
const TEST_BYTES: usize = 4 << 20;

/// Writes a test file to a folder and removes it.
///
/// # Errors
/// [`Refusal::DiskFull`], [`Refusal::ReadOnly`], or another error of the system.
pub(crate) fn check_writable(folder: &Path) -> Result<(), Refusal> {
    let path = folder.join(FILE);
    let tried = write(&path);
    let _ = fs::remove_file(&path);
    tried.map_err(|error| refusal(folder, &error))
}

fn write(path: &Path) -> io::Result<()> {
    // Zeros would need no room on disks that compress data.
    let mut bytes = vec![0; TEST_BYTES];
    getrandom::fill(&mut bytes).map_err(io::Error::other)?;
    let mut file = File::create(path)?;
    file.write_all(&bytes)?;
    file.sync_all()
}

/// Converts a system error about a file or folder to a refusal that tells what to do.
pub(crate) fn refusal(path: &Path, error: &io::Error) -> Refusal {
    let place = path.display().to_string();
    match error.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded | ErrorKind::FileTooLarge => {
            Refusal::DiskFull { path: place, error: error.to_string() }
        }
        ErrorKind::ReadOnlyFilesystem | ErrorKind::PermissionDenied => {
            Refusal::ReadOnly { path: place, error: error.to_string() }
        }
        _ => Refusal::file(path, error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_that_takes_bytes_is_left_as_it_was() {
        let folder = tempfile::tempdir().unwrap();
        assert_eq!(check_writable(folder.path()), Ok(()));
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
        assert_eq!(check_writable(&folder.path().join("none")).unwrap_err().name(), "node.file");
    }

    #[test]
    fn each_reason_has_its_name() {
        let name = |kind: ErrorKind| refusal("data".as_ref(), &kind.into()).name();
        assert_eq!(name(ErrorKind::StorageFull), "node.disk_full");
        // This error means that the limit `RLIMIT_FSIZE` was reached.
        assert_eq!(name(ErrorKind::FileTooLarge), "node.disk_full");
        assert_eq!(name(ErrorKind::ReadOnlyFilesystem), "node.read_only");
        assert_eq!(name(ErrorKind::NotFound), "node.file");
    }

    /// `/dev/full` is a disk that is always full.
    #[cfg(target_os = "linux")]
    #[test]
    fn a_full_disk_is_told_as_such() {
        let error = write("/dev/full".as_ref()).unwrap_err();
        assert_eq!(refusal("/dev/full".as_ref(), &error).name(), "node.disk_full");
    }
}
