//! Text that was extracted from another file, kept as long as a run needs it.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use medveil_classifier::Constraints;
use medveil_scratch::{Content, Spool, Spooled};
use medveil_table::Spread;

use crate::temporary::PrivateFolder;

/// A temporary file cannot be written or read back.
#[derive(Debug)]
pub struct SpoolError(pub io::Error);

/// The content of an input that does not lie at its path.
#[derive(Clone, Debug)]
pub struct SpoolFile {
    data: Spooled,
    /// The whole table, if the file holds only its first records.
    pub(super) spread: Option<Arc<Spread>>,
    /// The keys of a table from a database.
    pub constraints: Option<Arc<Constraints>>,
}

impl SpoolFile {
    pub fn new(data: Spooled) -> SpoolFile {
        SpoolFile { data, spread: None, constraints: None }
    }

    /// Keeps a file of the caller, or the data that it is the handle of.
    fn of_file(file: File) -> SpoolFile {
        SpoolFile::new(Spooled::of_file(file))
    }

    /// Keeps a copy of all that a reader gives.
    pub(super) fn copy_of(content: impl io::Read) -> io::Result<SpoolFile> {
        Spool::temporary().fill(content).map(SpoolFile::new)
    }

    pub(super) fn size(&self) -> io::Result<u64> {
        self.data.size()
    }

    /// Opens the content at its start, with a reading position of its own.
    pub(super) fn open(&self) -> Content {
        self.data.open()
    }
}

/// Handles for readers that need a path. They are deleted with the last clone.
#[derive(Clone, Debug, Default)]
pub struct NamedHandles {
    folder: Option<Arc<PrivateFolder>>,
    files: Arc<Vec<(PathBuf, Spooled)>>,
}

impl NamedHandles {
    pub(super) fn add(&mut self, content: &SpoolFile) -> io::Result<PathBuf> {
        let folder = match &self.folder {
            Some(folder) => folder,
            None => self.folder.insert(Arc::new(PrivateFolder::new()?)),
        };
        let (mut file, path) = tempfile::NamedTempFile::new_in(folder.path())?.keep()?;
        content.data.write_handle(&mut file)?;
        Arc::make_mut(&mut self.files).push((path.clone(), content.data.clone()));
        Ok(path)
    }
}

impl PartialEq for NamedHandles {
    fn eq(&self, other: &NamedHandles) -> bool {
        self.files == other.files
    }
}

impl Eq for NamedHandles {}

/// The data from the standard input. It is read once, however often it is requested.
pub(super) fn of_stdin() -> io::Result<SpoolFile> {
    let mut given = GIVEN.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(text) = given.get(Path::new(STDIN)) {
        return Ok(text.clone());
    }
    let text = SpoolFile::copy_of(io::stdin().lock())?;
    Ok(given.entry(STDIN.into()).or_insert(text).clone())
}

/// Gives an input that is no file its content, such as the answer to a query. It is then read under
/// the path `input`, and released under the last part of it.
pub fn stand_in(input: PathBuf, content: File) {
    GIVEN.lock().unwrap_or_else(PoisonError::into_inner).insert(input, SpoolFile::of_file(content));
}

/// Like [`stand_in`], for a table on a cluster. `head` holds its first records as Parquet. A
/// release gets an empty file in the table's place, which the caller replaces by the cluster's
/// files.
pub fn stand_in_spread(input: PathBuf, head: File, table: Spread) {
    let spool = SpoolFile { spread: Some(Arc::new(table)), ..SpoolFile::of_file(head) };
    GIVEN.lock().unwrap_or_else(PoisonError::into_inner).insert(input, spool);
}

/// Like [`stand_in`], for a table of a database with its keys. They travel beside the file, since
/// the order of a release depends on the file's size.
pub fn stand_in_constrained(input: PathBuf, content: File, constraints: Constraints) {
    let spool =
        SpoolFile { constraints: Some(Arc::new(constraints)), ..SpoolFile::of_file(content) };
    GIVEN.lock().unwrap_or_else(PoisonError::into_inner).insert(input, spool);
}

/// Forgets the content of an input that is no file.
pub fn take_away(input: &Path) {
    GIVEN.lock().unwrap_or_else(PoisonError::into_inner).remove(input);
}

/// The content that was supplied for an input that is not a file.
pub fn given(input: &Path) -> Option<SpoolFile> {
    GIVEN.lock().unwrap_or_else(PoisonError::into_inner).get(input).cloned()
}

/// The input that means the pipe.
pub(super) const STDIN: &str = "-";

/// The content of inputs that have no name on the disk, kept while the process lives.
static GIVEN: Mutex<BTreeMap<PathBuf, SpoolFile>> = Mutex::new(BTreeMap::new());

impl PartialEq for SpoolFile {
    fn eq(&self, other: &SpoolFile) -> bool {
        self.data == other.data
    }
}

impl Eq for SpoolFile {}
