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

    /// Hides the names that a folder still shows, apart from the file `kept`. The new list is
    /// written at `partial` first. The files stay readable if this is interrupted.
    pub fn hide(folder: &Path, kept: &str, storage: &Storage, partial: &Path) -> io::Result<()> {
        let mut hidden = match has_list(folder) {
            true => SealedNames::open(folder)?,
            false => SealedNames::new(folder)?,
        };
        let mut known = BTreeSet::from([NameList::FILE.to_owned(), kept.to_owned()]);
        known.extend(hidden.names.iter().map(|name| digest(&hidden.secret, name)));
        let shown = entries_below(folder, Path::new(""), &known)?;
        if shown.is_empty() {
            return Ok(());
        }

        // INVARIANT: a name is in the list before its file moves.
        let places = Vec::from_iter(shown.iter().map(|name| hidden.note(name)));
        hidden.write_list(partial, storage)?;
        fs::rename(partial, folder.join(NameList::FILE))?;
        // Windows cannot open a folder.
        let _ = File::open(folder).and_then(|folder| folder.sync_all());

        for (name, place) in shown.iter().zip(&places) {
            let path = folder.join(name);
            if path.symlink_metadata()?.is_dir() {
                // It is empty by now, unless it has names that no list can hold.
                let _ = fs::remove_dir(&path);
                continue;
            }
            fs::create_dir_all(place.parent().unwrap_or(folder))?;
            fs::rename(&path, place)?;
        }
        Ok(())
    }

    /// Creates the folders of a file with this relative name, and returns where to write it.
    pub fn place(&mut self, name: impl AsRef<Path>) -> io::Result<PathBuf> {
        let path = self.note(name.as_ref());
        fs::create_dir_all(path.parent().unwrap_or(&self.folder))?;
        Ok(path)
    }

    /// Writes the list of names, if there are any.
    pub fn finish(self, storage: &Storage) -> io::Result<()> {
        if self.names.is_empty() {
            return Ok(());
        }
        self.write_list(&self.folder.join(NameList::FILE), storage)
    }

    fn open(folder: &Path) -> io::Result<SealedNames> {
        let (secret, mut rest) = open_list(folder)?;
        let mut names = String::new();
        rest.read_to_string(&mut names)?;
        let names = names.split('\0').map(str::to_owned).collect();
        Ok(SealedNames { folder: folder.to_owned(), secret, names })
    }

    /// Adds the parts of a relative name, and returns where it is stored.
    fn note(&mut self, name: &Path) -> PathBuf {
        let mut path = self.folder.clone();
        for part in name {
            let part = part.to_string_lossy();
            path.push(digest(&self.secret, &part));
            self.names.insert(part.into_owned());
        }
        path
    }

    fn write_list(&self, path: &Path, storage: &Storage) -> io::Result<()> {
        let names = Vec::from_iter(self.names.iter().map(String::as_str)).join("\0");
        let content = self.secret.as_slice().chain(names.as_bytes());
        storage.write(path, content)?.sync_all()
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
        let SealedNames { secret, names, .. } = SealedNames::open(folder)?;
        let entry = |name: String| (OsString::from(digest(&secret, &name)), OsString::from(name));
        Ok(Some(NameList(names.into_iter().map(entry).collect())))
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

/// The relative names of all that lies in `inner`, each folder after its content. It passes over
/// the `known` names there, and over those that are no Unicode, which would share a digest.
fn entries_below(
    folder: &Path,
    inner: &Path,
    known: &BTreeSet<String>,
) -> io::Result<Vec<PathBuf>> {
    let mut names = Vec::new();
    for entry in folder.join(inner).read_dir()? {
        let entry = entry?;
        if entry.file_name().to_str().is_none_or(|name| known.contains(name)) {
            continue;
        }
        let name = inner.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            names.extend(entries_below(folder, &name, &BTreeSet::new())?);
        }
        names.push(name);
    }
    Ok(names)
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

    #[test]
    fn names_that_a_folder_shows_join_those_that_it_hides() {
        let home = tempfile::tempdir().unwrap();
        let (folder, partial) = (home.path().join("copy"), home.path().join("partial"));
        let mut names = SealedNames::new(&folder).unwrap();
        fs::write(names.place("Ada Brook/chest.dcm").unwrap(), "image").unwrap();
        names.finish(&Storage::Temporary).unwrap();
        fs::create_dir_all(folder.join("Ada Brook/empty")).unwrap();
        fs::write(folder.join("Ada Brook/visit.json"), "visit").unwrap();
        fs::write(folder.join("kept.toml"), "kept").unwrap();

        // The second call finds nothing left to do.
        for _ in 0..2 {
            SealedNames::hide(&folder, "kept.toml", &Storage::Temporary, &partial).unwrap();
            assert_eq!(read(folder.join("Ada Brook/chest.dcm")).unwrap(), b"image");
            assert_eq!(read(folder.join("Ada Brook/visit.json")).unwrap(), b"visit");
            assert!(!folder.join("Ada Brook").exists() && folder.join("kept.toml").exists());
            assert_eq!(folder.read_dir().unwrap().count(), 3);
        }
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
