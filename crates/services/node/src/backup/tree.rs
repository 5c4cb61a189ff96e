//! Reads a file or folder into the entries of a backup.

use std::{
    collections::BTreeMap,
    fs::File,
    io,
    path::{Path, PathBuf},
};

use walkdir::{DirEntry, WalkDir, os::unix::MetadataExt as _};

use super::{
    LOCK,
    archive::{Entry, Kind, Name, Part, Sink},
    database, fault, quoted,
};
use crate::Refusal;

/// Temporary files and those of the file system. A database is read together with its log.
const TRANSIENT_ENDINGS: [&str; 6] =
    [".sqlite-wal", ".sqlite-shm", ".sqlite-journal", ".partial", "lost+found", LOCK];

pub(super) struct Tree<'a> {
    pub(super) from: &'a Path,
    pub(super) part: Part,
    /// The name of `from` within the part.
    pub(super) name: &'a Path,
    pub(super) except: &'a [PathBuf],
    /// Whether a node may be writing to its databases.
    pub(super) is_live: bool,
}

impl Tree<'_> {
    /// Follows symbolic links, and keeps hard links.
    pub(super) fn read(&self, sink: &mut dyn Sink) -> Result<(), Refusal> {
        let mut linked: BTreeMap<(u64, u64), Name> = BTreeMap::new();
        let walk = WalkDir::new(self.from).follow_links(true).into_iter();
        for found in walk.filter_entry(|found| self.is_wanted(found)) {
            let (metadata, path) =
                match found.and_then(|found| Ok((found.metadata()?, found.into_path()))) {
                    // A running node deletes shards and seeds.
                    Err(error) if error.path().is_some_and(is_deleted) => continue,
                    found => found.map_err(quoted(self.from))?,
                };
            let mut name = self.name.to_owned();
            name.extend(path.strip_prefix(self.from).map_err(quoted(&path))?);
            let entry = |kind| Entry { part: self.part.clone(), name: Name::new(&name), kind };

            let inode = (metadata.dev(), metadata.ino());
            let mode = metadata.mode() & 0o777;
            if metadata.is_dir() {
                sink.put(&entry(Kind::Folder), &mut io::empty())?;
            } else if !metadata.is_file() {
                continue;
            } else if self.is_live && database::is_database(&path) {
                let log = entry(Kind::Log { mode });
                let file = entry(Kind::File { mode });
                match database::read(&path, &log, &file, sink) {
                    Err(_) if is_deleted(&path) => continue,
                    read => read?,
                }
            } else if let Some(first) = linked.get(&inode).filter(|_| metadata.nlink() > 1) {
                sink.put(&entry(Kind::Link(first.clone())), &mut io::empty())?;
            } else {
                let mut file = match File::open(&path) {
                    Err(_) if is_deleted(&path) => continue,
                    opened => opened.map_err(fault(&path))?,
                };
                sink.put(&entry(Kind::File { mode }), &mut file)?;
                if metadata.nlink() > 1 {
                    linked.insert(inode, Name::new(&name));
                }
            }
        }
        Ok(())
    }

    fn is_wanted(&self, found: &DirEntry) -> bool {
        let name = found.file_name().to_string_lossy();
        !self.except.iter().any(|path| path == found.path())
            && !TRANSIENT_ENDINGS.iter().any(|ending| name.ends_with(ending))
    }
}

fn is_deleted(path: &Path) -> bool {
    path.symlink_metadata().is_err_and(|error| error.kind() == io::ErrorKind::NotFound)
}
