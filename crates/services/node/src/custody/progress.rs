//! The state files of unfinished deposits and fetches.

use std::{fs::File, path::Path};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_vault::{
    Canonical as _,
    keys::{SecretFileError, read_secret},
};
use zeroize::Zeroizing;

use super::{
    CustodyError,
    secrets::{blank, overwrite},
};
use crate::files::replace;

/// Reads a state file. It contains secrets, so only its owner may read it.
pub(super) fn load<T: BorshDeserialize + BorshSerialize>(
    path: &Path,
) -> Result<Option<T>, CustodyError> {
    let damaged = |what: String| CustodyError::State { path: path.to_owned(), what };
    match read_secret(path, None) {
        Ok(bytes) => T::decode(&bytes).map(Some).map_err(|_| damaged("is damaged".to_owned())),
        Err(SecretFileError::Missing { .. }) => Ok(None),
        Err(error) => Err(damaged(error.to_string())),
    }
}

/// Replaces a state file completely or not at all, and overwrites its old bytes.
pub(super) fn save<T: BorshDeserialize + BorshSerialize>(
    path: &Path,
    state: &T,
) -> Result<(), CustodyError> {
    let fail = |error| CustodyError::file(path, error);
    let bytes = Zeroizing::new(state.encode());
    // The old file is opened first, since its name will belong to the new file.
    let before = File::options().write(true).open(path).ok();
    replace(path, &bytes).map_err(fail)?;
    before.map_or(Ok(()), |before| blank(&before)).map_err(fail)
}

/// Overwrites and removes a state file.
pub(super) fn erase(path: &Path) -> Result<(), CustodyError> {
    match overwrite(path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(CustodyError::file(path, error))
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[cfg(unix)]
    fn what_a_new_state_replaces_is_overwritten() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("state");
        save(&path, &[7u8; 32]).unwrap();
        // A second name of the same file gives access to the old blocks on the disk.
        let disk = folder.path().join("disk");
        std::fs::hard_link(&path, &disk).unwrap();
        save(&path, &[8u8; 32]).unwrap();
        assert_eq!(load::<[u8; 32]>(&path).unwrap(), Some([8; 32]));
        assert!(std::fs::read(&disk).unwrap().iter().all(|byte| *byte == 0));
    }
}
