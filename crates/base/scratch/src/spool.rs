//! A stream of bytes in a store: written once, and then read by any number of readers.

use std::fmt;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::sync::{Arc, Mutex, PoisonError};

use crate::content::Content;
use crate::handle::Handle;
use crate::sealed::SealedFile;
use crate::store::{SpillStore, StoredBytes};

/// The number of bytes that are encrypted together.
pub(crate) const PAGE: usize = 64 << 10;

/// Takes the place of a temporary file while it is written. It needs no buffer before it.
pub struct Spool {
    store: Arc<SpillStore>,
    pages: Vec<StoredBytes>,
    last: Vec<u8>,
    /// Once a page is lost, every later flush fails.
    failure: Option<io::ErrorKind>,
}

/// What a [`Spool`] was given. Clones share the data, and only they are equal.
#[derive(Clone)]
pub struct Spooled(Arc<Shared>);

struct Shared {
    pages: Pages,
    handle: Handle,
}

enum Pages {
    Stored { store: Arc<SpillStore>, pages: Vec<StoredBytes>, size: u64 },
    File(Mutex<File>),
    Sealed(SealedFile),
}

impl Spool {
    /// A spool in a store, which it may share with others.
    pub fn new(store: impl Into<Arc<SpillStore>>) -> Spool {
        Spool { store: store.into(), pages: Vec::new(), last: Vec::new(), failure: None }
    }

    /// A spool in the temporary folder.
    pub fn temporary() -> Spool {
        Spool::new(SpillStore::temporary(0))
    }

    /// Writes all of `content`, and finishes.
    ///
    /// # Errors
    /// Reading or writing fails.
    pub fn fill(mut self, mut content: impl Read) -> io::Result<Spooled> {
        io::copy(&mut content, &mut self)?;
        self.finish()
    }

    /// # Errors
    /// This or any earlier write has failed.
    pub fn finish(mut self) -> io::Result<Spooled> {
        self.flush()?;
        let size = self.pages.len() as u64 * PAGE as u64 + self.last.len() as u64;
        self.pages.push(self.store.put(self.last)?);
        Ok(Spooled::new(Pages::Stored { store: self.store, pages: self.pages, size }))
    }
}

impl Write for Spool {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.last.len() == PAGE {
            let page = self.store.put(std::mem::replace(&mut self.last, Vec::with_capacity(PAGE)));
            let page = page.inspect_err(|error| self.failure = Some(error.kind()))?;
            self.pages.push(page);
        }
        let taken = bytes.len().min(PAGE - self.last.len());
        self.last.extend_from_slice(&bytes[..taken]);
        Ok(taken)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.failure.map_or(Ok(()), |kind| Err(self.store.explain(kind.into())))
    }
}

impl Spooled {
    /// A copy of some bytes that stays in memory.
    pub fn in_memory(bytes: &[u8]) -> Spooled {
        let spool = Spool::new(SpillStore::temporary(usize::MAX));
        spool.fill(bytes).expect("the budget has no end, so no file is written")
    }

    /// The data that a [handle](Spooled::handle) stands for, or that a sealed file holds. Any other
    /// file is shared as it is.
    pub fn of_file(file: File) -> Spooled {
        let behind = Spooled::behind(&file).ok().flatten();
        behind.unwrap_or_else(|| Spooled::new(Pages::File(Mutex::new(file))))
    }

    fn new(pages: Pages) -> Spooled {
        Spooled(Arc::new(Shared { pages, handle: Handle::default() }))
    }

    /// A reader at the start, with a position of its own.
    pub fn open(&self) -> Content {
        self.clone().into()
    }

    /// The number of bytes.
    ///
    /// # Errors
    /// A shared file cannot be examined.
    pub fn size(&self) -> io::Result<u64> {
        match &self.0.pages {
            Pages::Stored { size, .. } => Ok(*size),
            Pages::Sealed(sealed) => Ok(sealed.size),
            Pages::File(file) => {
                Ok(file.lock().unwrap_or_else(PoisonError::into_inner).metadata()?.len())
            }
        }
    }

    /// A file that [`Content::new`] reads as this data, while a clone of it lives.
    ///
    /// # Errors
    /// The temporary folder cannot be written.
    pub fn handle(&self) -> io::Result<File> {
        match &self.0.pages {
            Pages::Sealed(sealed) => sealed.file.try_clone(),
            Pages::Stored { .. } | Pages::File(_) => self.0.handle.file(&self.0),
        }
    }

    /// Turns an empty file into such a handle.
    ///
    /// # Errors
    /// It cannot be written.
    pub fn write_handle(&self, file: &mut File) -> io::Result<()> {
        self.0.handle.write(&self.0, file)
    }

    pub(crate) fn behind(file: &File) -> io::Result<Option<Spooled>> {
        match SealedFile::open(file)? {
            Some(sealed) => Ok(Some(Spooled::new(Pages::Sealed(sealed)))),
            None => Ok(Handle::target(file)?.map(Spooled)),
        }
    }

    /// A page, which is empty beyond the end.
    pub(crate) fn page(&self, number: u64) -> io::Result<Vec<u8>> {
        match &self.0.pages {
            Pages::Stored { store, pages, .. } => {
                match usize::try_from(number).ok().and_then(|at| pages.get(at)) {
                    Some(page) => Ok(store.get(page)?.into_owned()),
                    None => Ok(Vec::new()),
                }
            }
            Pages::Sealed(sealed) => sealed.page(number),
            Pages::File(file) => {
                let mut file = file.lock().unwrap_or_else(PoisonError::into_inner);
                let mut page = Vec::with_capacity(PAGE);
                file.seek(SeekFrom::Start(number * PAGE as u64))?;
                (&*file).take(PAGE as u64).read_to_end(&mut page)?;
                Ok(page)
            }
        }
    }
}

impl PartialEq for Spooled {
    fn eq(&self, other: &Spooled) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for Spooled {}

impl fmt::Debug for Spooled {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Spooled(..)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rest(mut content: impl Read) -> Vec<u8> {
        let mut bytes = Vec::new();
        content.read_to_end(&mut bytes).unwrap();
        bytes
    }

    #[test]
    fn each_reader_has_a_place_of_its_own() {
        for size in [0, 1, PAGE, 2 * PAGE + 7] {
            let bytes: Vec<u8> = (0..251).cycle().take(size).collect();
            let stored = Spool::temporary().fill(&bytes[..]).unwrap();
            let mut file = tempfile::tempfile().unwrap();
            file.write_all(&bytes).unwrap();
            let shared = Spooled::of_file(file);
            for data in [stored, shared] {
                let (mut one, other) = (data.open(), data.open());
                assert_eq!(one.seek(SeekFrom::End(1)).unwrap(), size as u64 + 1);
                assert!(rest(&mut one).is_empty());
                one.seek(SeekFrom::Start(size as u64 / 2)).unwrap();
                assert!(rest(other) == bytes && rest(one) == bytes[size / 2..], "{size} bytes");
            }
        }
    }

    #[test]
    fn a_handle_holds_no_data_and_ends_with_it() {
        let data = Spooled::in_memory(b"Ada Brook");
        let [raw, early, late] = [(); 3].map(|()| data.handle().unwrap());
        assert!(!String::from_utf8_lossy(&rest(raw)).contains("Brook"));
        assert_eq!(rest(Content::new(early).unwrap()), b"Ada Brook");
        drop(data);
        assert!(Content::new(late).is_err());
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_full_disk_is_reported_even_if_the_writer_ignores_it() {
        let full = File::options().write(true).open("/dev/full").unwrap();
        let mut spool = Spool::new(SpillStore::in_file(full));
        let _ = spool.write_all(&vec![0; PAGE + 1]);
        let error = spool.finish().unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::StorageFull);
        assert!(error.to_string().contains("temporary data"), "{error}");
    }
}
