//! Hides the names of working copies, since notes and images are often named after their patients.
//!
//! ```text
//!  as readers name it            as it is stored
//!  copy/Ada Brook/chest.dcm      copy/5f1c…/9b07…
//!                                copy/.medveil-names      sealed: secret | name, 0 | name, 0 | ...
//! ```
//!
//! Each part of a path is stored as its digest under the list's secret, so a name of any length
//! fits. Readers go on using the readable path, which [`Content::open`] resolves. A folder may also
//! have files under their own names.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use sha2::{Digest as _, Sha256};
use zeroize::Zeroizing;

use crate::content::Content;
use crate::key::random;
use crate::sealed::Storage;

/// A folder that is being filled with files whose names are hidden. They cannot be found until it
/// is [finished](SealedNames::finish).
pub struct SealedNames {
    folder: PathBuf,
    secret: Secret,
    names: BTreeSet<String>,
}

/// The readable names of the entries below one such folder.
#[derive(Default)]
pub struct NameList(BTreeMap<OsString, OsString>);

type Secret = Zeroizing<[u8; 32]>;

impl SealedNames {
    pub fn new(folder: &Path) -> io::Result<SealedNames> {
        let secret = Zeroizing::new(random()?);
        Ok(SealedNames { folder: folder.to_owned(), secret, names: BTreeSet::new() })
    }

    /// Creates the folders of a file with this relative name, and returns where to write it.
    pub fn place(&mut self, name: impl AsRef<Path>) -> io::Result<PathBuf> {
        let mut path = self.folder.clone();
        for part in name.as_ref() {
            let part = part.to_string_lossy();
            path.push(digest(&self.secret, &part));
            self.names.insert(part.into_owned());
        }
        fs::create_dir_all(path.parent().unwrap_or(&self.folder))?;
        Ok(path)
    }

    /// Writes the list of names, if there are any.
    pub fn finish(self, storage: &Storage) -> io::Result<()> {
        if self.names.is_empty() {
            return Ok(());
        }
        let names = Vec::from_iter(self.names).join("\0");
        let content = self.secret.as_slice().chain(names.as_bytes());
        storage.write(&self.folder.join(NameList::FILE), content)?.sync_all()
    }
}

impl NameList {
    /// The file of the list. It is no part of the folder's data.
    pub const FILE: &str = ".medveil-names";

    /// The list that this folder has itself.
    pub fn of_folder(folder: &Path) -> io::Result<Option<NameList>> {
        if !has_list(folder) {
            return Ok(None);
        }
        let (secret, mut rest) = open_list(folder)?;
        let mut names = String::new();
        rest.read_to_string(&mut names)?;

        let entry = |name: &str| (OsString::from(digest(&secret, name)), OsString::from(name));
        Ok(Some(NameList(names.split('\0').map(entry).collect())))
    }

    /// The list that hides the name of this file or folder. It is empty for an ordinary path.
    pub fn above(path: &Path) -> io::Result<NameList> {
        let list = hiding_folder(path).map(NameList::of_folder).transpose()?;
        Ok(list.flatten().unwrap_or_default())
    }

    /// The readable name of an entry that a folder lists as `stored`.
    pub fn readable<'a>(&'a self, stored: &'a OsStr) -> &'a OsStr {
        self.0.get(stored).map_or(stored, OsString::as_os_str)
    }
}

/// Where the file or folder with this readable path is stored. An ordinary path stays as it is.
pub fn stored_path(path: &Path) -> Cow<'_, Path> {
    resolve(path).map_or(Cow::Borrowed(path), Cow::Owned)
}

fn resolve(path: &Path) -> Option<PathBuf> {
    let folder = hiding_folder(path)?;
    let (secret, _) = open_list(folder).ok()?;
    let mut stored = folder.to_owned();
    for part in path.strip_prefix(folder).ok()? {
        stored.push(digest(&secret, &part.to_string_lossy()));
    }
    Some(stored)
}

/// The nearest folder with a list, above a path that does not exist as it is.
fn hiding_folder(path: &Path) -> Option<&Path> {
    if path.symlink_metadata().is_ok() {
        return None;
    }
    path.ancestors().skip(1).find(|folder| has_list(folder))
}

fn has_list(folder: &Path) -> bool {
    folder.join(NameList::FILE).is_file()
}

/// The secret of a folder's list, and a reader of its names.
fn open_list(folder: &Path) -> io::Result<(Secret, Content)> {
    let mut content = Content::new(File::open(folder.join(NameList::FILE))?)?;
    let mut secret = Zeroizing::new([0; 32]);
    content.read_exact(secret.as_mut_slice())?;
    Ok((secret, content))
}

/// Half of the hash, which therefore cannot be extended to that of a longer name.
fn digest(secret: &Secret, name: &str) -> String {
    let hash = Sha256::new().chain_update(secret.as_slice()).chain_update(name).finalize();
    hex::encode(&hash[..16])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::read;

    #[test]
    fn a_file_opens_by_its_readable_name_which_is_nowhere_on_the_disk() {
        let folder = tempfile::tempdir().unwrap();
        let name = format!("Ada Brook/{}.txt", "王".repeat(80));
        let mut names = SealedNames::new(folder.path()).unwrap();
        let stored = names.place(&name).unwrap();
        Storage::Temporary.write(&stored, "cough".as_bytes()).unwrap();
        names.finish(&Storage::Temporary).unwrap();

        assert_eq!(read(folder.path().join(&name)).unwrap(), b"cough");
        assert!(read(folder.path().join("Ada Brook/other.txt")).is_err());
        assert!(!stored.to_string_lossy().contains("Brook"));
        let bytes = fs::read(folder.path().join(NameList::FILE)).unwrap();
        assert!(!String::from_utf8_lossy(&bytes).contains("Brook"));

        let list = NameList::above(&folder.path().join(&name)).unwrap();
        assert_eq!(list.readable(stored.parent().unwrap().file_name().unwrap()), "Ada Brook");
    }

    /// Nodes keep such names, so their form is fixed.
    #[test]
    fn a_stored_name_follows_from_the_secret() {
        assert_eq!(
            digest(&Zeroizing::new([7; 32]), "Ada Brook"),
            "284dffda999613210b88bcbc6c07ec8c"
        );
    }
}
