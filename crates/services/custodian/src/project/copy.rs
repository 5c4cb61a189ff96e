//! Brings a recipient's copy of a release up to a later delivery.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use super::comparison::{Contents, read_receipt};
use super::note::{NOTE, Note, WITHDRAWN, read_withdrawn, write_list};
use super::pseudonyms::Pseudonyms;

/// The result of an update.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Updated {
    /// The number of pseudonyms whose records were deleted from the copy.
    pub deleted: usize,
    /// The number of the recipient's own files, which are left as they are.
    pub other_files: usize,
}

/// The number of the delivery in a folder; `None` if the folder holds no release.
pub fn delivery_in(folder: &Path) -> Option<u64> {
    read_receipt(folder)?;
    Some(Note::read(folder).map_or(1, |note| note.number))
}

/// Replaces the release in `copy` by the files of `delivery`, which are moved. After an
/// interruption, the same call with a new `delivery` completes the update.
///
/// # Errors
/// The file system refuses, or the folders hold releases with different pseudonyms.
pub fn update(copy: &Path, delivery: &Path) -> io::Result<Updated> {
    let receipts = read_receipt(copy).zip(read_receipt(delivery));
    let (old, _) =
        receipts.filter(|(old, new)| old.study == new.study).ok_or(io::ErrorKind::AlreadyExists)?;
    let read = |folder| Contents::read(folder, Pseudonyms::default(), false);
    let contents = read(copy).filter(|old| old.pseudonyms().next().is_some()).zip(read(delivery));
    let deleted = match contents {
        Some((old, new)) => old.without(&new),
        None => &read_withdrawn(delivery) - &read_withdrawn(copy),
    };
    // An owner with an earlier version of Medveil may have lost some of them in a restore.
    if !deleted.is_empty() {
        write_list(&delivery.join(WITHDRAWN), &(&read_withdrawn(delivery) | &deleted))?;
    }
    for name in
        [NOTE, super::LOSSES].into_iter().chain(old.files.iter().map(|file| file.path.as_str()))
    {
        let path = copy.join(name);
        let removed = if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
        if let Err(error) = removed
            && error.kind() != io::ErrorKind::NotFound
        {
            return Err(error);
        }
    }
    // The receipt says which files to remove, and the note that the update is complete.
    let mut names = files(delivery)?;
    names.sort_by_key(|name| (name == Path::new(NOTE), name == Path::new("receipt.json")));
    for name in &names {
        let path = copy.join(name);
        fs::create_dir_all(path.parent().unwrap_or(copy))?;
        fs::rename(delivery.join(name), path)?;
    }
    let other_files = files(copy)?.len().saturating_sub(names.len());
    Ok(Updated { deleted: deleted.len(), other_files })
}

/// The paths of all files in a folder, relative to it.
fn files(root: &Path) -> io::Result<Vec<PathBuf>> {
    let (mut found, mut folders) = (Vec::new(), vec![PathBuf::new()]);
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(root.join(&folder))? {
            let entry = entry?;
            let list = if entry.file_type()?.is_dir() { &mut folders } else { &mut found };
            list.push(folder.join(entry.file_name()));
        }
    }
    Ok(found)
}
