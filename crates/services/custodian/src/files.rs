//! Private folders and files of a custodian.

use std::path::{Path, PathBuf};

use medveil_deid_core::study::MasterKey;
use medveil_run::copies;

use crate::error::{CustodianError, file_fault};

/// The private database in a custodian's folder.
pub(crate) fn private_file(folder: &Path) -> PathBuf {
    folder.join("custodian.sqlite")
}

/// Reads the key of a dataset, and so unlocks its copies.
pub(crate) fn read_key(path: &Path) -> Result<MasterKey, CustodianError> {
    let file = zeroize::Zeroizing::new(std::fs::read(path).map_err(file_fault(path))?);
    let key = MasterKey::read(&file)
        .map_err(|error| CustodianError::Key { path: path.display().to_string(), error })?;
    copies::storage(&key);
    Ok(key)
}

/// Makes a folder that only its owner can read.
pub(crate) fn make_private(folder: &Path) -> Result<(), CustodianError> {
    std::fs::create_dir_all(folder).map_err(file_fault(folder))?;
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt as _;
        let private = std::fs::Permissions::from_mode(0o700);
        std::fs::set_permissions(folder, private).map_err(file_fault(folder))?;
    }
    Ok(())
}

/// Removes the partial files of interrupted runs.
pub(crate) fn remove_leftovers(folder: &Path) -> Result<(), CustodianError> {
    let is_leftover = |name: &str| {
        name.starts_with("run-") || name.ends_with(".partial") || name.ends_with(".medveil-old")
    };
    let mut folders = vec![folder.to_owned()];
    for part in ["sources", "releases", "openings"] {
        let part = folder.join(part);
        let inside = std::fs::read_dir(&part).map_err(file_fault(&part))?;
        folders.push(part);
        folders.extend(inside.flatten().map(|entry| entry.path()).filter(|path| path.is_dir()));
    }
    for folder in folders {
        for entry in std::fs::read_dir(&folder).map_err(file_fault(&folder))?.flatten() {
            let path = entry.path();
            if entry.file_name().to_str().is_some_and(is_leftover) {
                remove(&path)?;
            }
        }
    }
    Ok(())
}

/// Removes a file or folder, if it exists.
pub(crate) fn remove(path: &Path) -> Result<(), CustodianError> {
    let removed =
        if path.is_dir() { std::fs::remove_dir_all(path) } else { std::fs::remove_file(path) };
    match removed {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(file_fault(path)(error)),
        _ => Ok(()),
    }
}
