//! Stores the identities whose keys this member may release.
//!
//! Lines are only appended to the file: `+IDENTITY` admits an identity, and `-IDENTITY` removes it
//! forever. Keys of other identities are not released. So a node that lost the file releases
//! nothing until it has read the ledger again.

use std::{
    fs::File,
    io::{Read as _, Seek as _, SeekFrom, Write as _},
    path::PathBuf,
};

use medveil_vault::committee::{Identity, ReleaseList, ReleaseListError};

use crate::Refusal;

/// A member's [`ReleaseList`] and its file.
#[derive(Debug)]
pub(super) struct ReleaseListFile {
    path: PathBuf,
    file: File,
    list: ReleaseList,
    /// Whether every change has reached the file.
    is_saved: bool,
}

impl ReleaseListFile {
    /// Opens the list in a file, and creates the file if necessary. A line that a crash cut off is
    /// skipped.
    pub(super) fn open(path: PathBuf) -> Result<Self, Refusal> {
        let fail = |error| Refusal::file(&path, error);
        let mut options = File::options();
        options.read(true).append(true).create(true);
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        let mut file = options.open(&path).map_err(fail)?;
        let mut text = String::new();
        file.read_to_string(&mut text).map_err(fail)?;
        let mut list = ReleaseList::default();
        for line in text.lines() {
            let Some((sign, digest)) = line.split_at_checked(1) else { continue };
            let Ok(digest) = digest.parse() else { continue };
            match sign {
                "-" => list.destroy(Identity(digest)),
                // An identity that was removed is never admitted again.
                _ => drop(list.admit(Identity(digest))),
            }
        }
        if !text.is_empty() && !text.ends_with('\n') {
            file.seek(SeekFrom::End(0)).map_err(fail)?;
            file.write_all(b"\n").map_err(fail)?;
        }
        Ok(Self { path, file, list, is_saved: true })
    }

    pub(super) fn list(&self) -> &ReleaseList {
        &self.list
    }

    /// Admits an identity, unless it was removed before.
    pub(super) fn admit(&mut self, identity: Identity) -> Result<(), Refusal> {
        if self.list.check(&identity).is_ok() || self.list.admit(identity).is_err() {
            return Ok(());
        }
        self.append('+', identity)
    }

    /// Removes an identity forever. The change is on disk when this returns.
    pub(super) fn destroy(&mut self, identity: Identity) -> Result<(), Refusal> {
        if matches!(self.list.check(&identity), Err(ReleaseListError::Destroyed { .. }))
            && self.is_saved
        {
            return Ok(());
        }
        self.list.destroy(identity);
        self.append('-', identity)
    }

    fn append(&mut self, sign: char, identity: Identity) -> Result<(), Refusal> {
        let written = self.file.write_all(format!("{sign}{identity}\n").as_bytes());
        written
            .and_then(|()| self.file.sync_data())
            .inspect_err(|_| self.is_saved = false)
            .map_err(|error| Refusal::file(&self.path, error))
    }
}

#[cfg(test)]
mod tests {
    use medveil_vault::Digest;

    use super::*;

    #[test]
    fn what_is_dropped_stays_dropped_over_restarts_and_cut_lines() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("willing");
        let (a, b, c) =
            (Identity(Digest([1; 32])), Identity(Digest([2; 32])), Identity(Digest([3; 32])));
        let mut release_list = ReleaseListFile::open(path.clone()).unwrap();
        release_list.admit(a).unwrap();
        release_list.admit(b).unwrap();
        release_list.destroy(a).unwrap();
        release_list.admit(a).unwrap();
        drop(release_list);
        let text = std::fs::read_to_string(&path).unwrap();
        std::fs::write(&path, format!("{text}+0303")).unwrap();
        let mut release_list = ReleaseListFile::open(path.clone()).unwrap();
        assert!(release_list.list().check(&a).is_err() && release_list.list().check(&b).is_ok());
        release_list.admit(c).unwrap();
        let release_list = ReleaseListFile::open(path).unwrap();
        assert!(release_list.list().check(&c).is_ok() && release_list.list().check(&a).is_err());
    }
}
