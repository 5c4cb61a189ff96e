//! Text that was extracted from another file, kept as long as a run needs it.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use medveil_deid::table::Spread;

/// A temporary file without a name. So no patient data stays on the disk, even if the process is
/// killed.
#[derive(Clone, Debug)]
pub(super) struct Spool {
    file: Arc<File>,
    /// The whole table, if the file holds only its first records.
    pub(super) spread: Option<Arc<Spread>>,
}

impl Spool {
    /// Keeps a file that has no name.
    pub(super) fn new(file: File) -> Spool {
        Spool { file: Arc::new(file), spread: None }
    }

    pub(super) fn size(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }

    /// Opens the file at its start, with a reading position of its own.
    pub(super) fn open(&self) -> io::Result<File> {
        #[cfg(target_os = "linux")]
        {
            use std::os::fd::AsRawFd as _;
            if let Ok(file) = File::open(format!("/proc/self/fd/{}", self.file.as_raw_fd())) {
                return Ok(file);
            }
        }
        self.copy()
    }

    /// Copies the file, for systems on which a file without a name cannot be opened again.
    fn copy(&self) -> io::Result<File> {
        // Readers never use the position of the first file, so it can be moved here.
        let mut from = self.file.try_clone()?;
        from.seek(SeekFrom::Start(0))?;
        let mut copy = tempfile::tempfile()?;
        io::copy(&mut from, &mut copy)?;
        copy.seek(SeekFrom::Start(0))?;
        Ok(copy)
    }
}

/// The data from the standard input. It is read once, however often it is requested.
pub(super) fn of_stdin() -> io::Result<Spool> {
    let mut given = GIVEN.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(text) = given.get(Path::new(STDIN)) {
        return Ok(text.clone());
    }
    let mut file = tempfile::tempfile()?;
    io::copy(&mut io::stdin().lock(), &mut file)?;
    Ok(given.entry(STDIN.into()).or_insert(Spool::new(file)).clone())
}

/// Gives an input that is no file its content, such as the answer to a query. It is then read under
/// the path `input`, and released under the last part of it.
pub fn stand_in(input: PathBuf, content: File) {
    GIVEN.lock().unwrap_or_else(PoisonError::into_inner).insert(input, Spool::new(content));
}

/// Like [`stand_in`], for a table on a cluster. `head` holds its first records as Parquet. A
/// release gets an empty file in the table's place, which the caller replaces by the cluster's
/// files.
pub fn stand_in_spread(input: PathBuf, head: File, table: Spread) {
    let spool = Spool { spread: Some(Arc::new(table)), ..Spool::new(head) };
    GIVEN.lock().unwrap_or_else(PoisonError::into_inner).insert(input, spool);
}

/// Forgets the content of an input that is no file.
pub fn take_away(input: &Path) {
    GIVEN.lock().unwrap_or_else(PoisonError::into_inner).remove(input);
}

/// The content that was supplied for an input that is not a file.
pub(super) fn given(input: &Path) -> Option<Spool> {
    GIVEN.lock().unwrap_or_else(PoisonError::into_inner).get(input).cloned()
}

/// The input that means the pipe.
pub(super) const STDIN: &str = "-";

/// The content of inputs that have no name on the disk, kept while the process lives.
static GIVEN: Mutex<BTreeMap<PathBuf, Spool>> = Mutex::new(BTreeMap::new());

impl PartialEq for Spool {
    fn eq(&self, other: &Spool) -> bool {
        Arc::ptr_eq(&self.file, &other.file)
    }
}

impl Eq for Spool {}

#[cfg(test)]
mod tests {
    use std::io::{Read as _, Write as _};

    use super::*;

    #[test]
    fn each_reader_has_a_place_of_its_own() {
        let mut file = tempfile::tempfile().unwrap();
        file.write_all(b"id,sex").unwrap();
        let spool = Spool::new(file);
        for open in [Spool::open, Spool::copy] {
            let (mut one, mut other) = (open(&spool).unwrap(), open(&spool).unwrap());
            let (mut head, mut all) = ([0; 2], String::new());
            one.read_exact(&mut head).unwrap();
            other.read_to_string(&mut all).unwrap();
            assert_eq!((&head[..], all.as_str()), (&b"id"[..], "id,sex"));
        }
    }
}
