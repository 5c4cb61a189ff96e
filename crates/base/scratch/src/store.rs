//! Holds bytes in memory up to a budget, and the rest in an encrypted temporary file.
//!
//! The system removes the file however the process ends. Its key is random and exists only in
//! memory, so nothing that stays on the disk can be read later.

use std::borrow::Cow;
use std::fs::File;
use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, OnceLock, PoisonError};

use aes_gcm::aead::array::Array;
use aes_gcm::aead::consts::U12;
use aes_gcm::{AeadInOut, Aes256Gcm, KeyInit, Tag};
use medveil_errors::message;
use medveil_platform::paths::TEMP_VARIABLE;
use zeroize::Zeroizing;

use crate::budget::Budget;
use crate::key::random;

/// Any thread may add to a store, and nothing is removed from its file until it is dropped.
pub struct SpillStore {
    budget: Budget,
    /// The folder of the file, unless it is the system's temporary folder.
    folder: Option<PathBuf>,
    /// The file and the cipher are made when the budget first runs out.
    file: Mutex<Option<File>>,
    cipher: OnceLock<Box<Aes256Gcm>>,
    next_nonce: AtomicU64,
}

/// Bytes that a [`SpillStore`] has taken.
#[derive(Clone)]
pub struct StoredBytes(Location);

#[derive(Clone)]
enum Location {
    Memory(Box<[u8]>),
    File(FilePlace),
}

/// All that is needed to read a piece from the file.
#[derive(Clone)]
pub(crate) struct FilePlace {
    offset: u64,
    length: usize,
    nonce: u64,
    tag: Tag,
}

impl FilePlace {
    pub(crate) const SIZE: usize = 3 * 8 + 16;

    pub(crate) fn to_bytes(&self) -> [u8; FilePlace::SIZE] {
        let numbers = [self.offset, self.length as u64, self.nonce].map(u64::to_le_bytes);
        let mut bytes = [0; FilePlace::SIZE];
        bytes[..24].copy_from_slice(numbers.as_flattened());
        bytes[24..].copy_from_slice(&self.tag);
        bytes
    }

    pub(crate) fn from_bytes(bytes: &[u8; FilePlace::SIZE]) -> FilePlace {
        let number = |at: usize| u64::from_le_bytes(bytes.as_chunks().0[at]);
        let tag = Array(std::array::from_fn(|at| bytes[24 + at]));
        FilePlace { offset: number(0), length: number(1) as usize, nonce: number(2), tag }
    }
}

impl SpillStore {
    /// A store that holds `budget` bytes in memory, and has its file in the temporary folder.
    pub fn temporary(budget: usize) -> SpillStore {
        SpillStore {
            budget: Budget::new(budget),
            folder: None,
            file: Mutex::default(),
            cipher: OnceLock::new(),
            next_nonce: AtomicU64::new(0),
        }
    }

    /// A store that holds `budget` bytes in memory, and has its file in `folder`.
    ///
    /// # Errors
    /// The folder is relative, and the working directory is gone.
    pub fn new(budget: usize, folder: &Path) -> io::Result<SpillStore> {
        let folder = Some(std::path::absolute(folder)?);
        Ok(SpillStore { folder, ..SpillStore::temporary(budget) })
    }

    /// A store without a budget of its own, in a temporary file that the caller has made.
    pub fn in_file(file: File) -> SpillStore {
        let (folder, file) = (Some(PathBuf::new()), Mutex::new(Some(file)));
        SpillStore { folder, file, ..SpillStore::temporary(0) }
    }

    /// Takes bytes from the budget for data that the caller holds itself, if so many are left.
    pub fn reserve(&self, bytes: usize) -> bool {
        self.budget.take(bytes)
    }

    /// # Errors
    /// The file cannot be written, for example because the disk is full.
    pub fn put(&self, bytes: Vec<u8>) -> io::Result<StoredBytes> {
        if self.reserve(bytes.len()) {
            return Ok(StoredBytes(Location::Memory(bytes.into())));
        }
        Ok(StoredBytes(Location::File(self.write(bytes)?)))
    }

    /// # Errors
    /// The file cannot be read, or is not as it was written.
    pub fn get<'a>(&self, stored: &'a StoredBytes) -> io::Result<Cow<'a, [u8]>> {
        match &stored.0 {
            Location::Memory(bytes) => Ok(Cow::Borrowed(bytes)),
            Location::File(place) => self.read(place).map(Cow::Owned),
        }
    }

    /// Appends bytes to the file, whatever the budget.
    pub(crate) fn write(&self, mut bytes: Vec<u8>) -> io::Result<FilePlace> {
        let nonce = self.next_nonce.fetch_add(1, Ordering::Relaxed);
        let tag = self.cipher()?.encrypt_inout_detached(&padded(nonce), &[], (&mut *bytes).into());
        let tag = tag.map_err(|_| ErrorKind::FileTooLarge)?;
        let written = self.with_file(|file| {
            let offset = file.seek(SeekFrom::End(0))?;
            file.write_all(&bytes)?;
            Ok(FilePlace { offset, length: bytes.len(), nonce, tag })
        });
        written.map_err(|error| self.explain(error))
    }

    pub(crate) fn read(&self, place: &FilePlace) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; place.length];
        self.with_file(|file| {
            file.seek(SeekFrom::Start(place.offset))?;
            file.read_exact(&mut bytes)
        })?;
        self.cipher()?
            .decrypt_inout_detached(&padded(place.nonce), &[], (&mut *bytes).into(), &place.tag)
            .map_err(|_| ErrorKind::InvalidData)?;
        Ok(bytes)
    }

    /// Says which disk is full. Callers choose no other folder than one beside their output.
    pub(crate) fn explain(&self, error: io::Error) -> io::Error {
        if self.folder.is_none() || !is_full(&error) {
            return in_temporary_folder(error);
        }
        let message = message!(
            "io.disk_full",
            "the disk of the output has no space left for temporary data; free some space, or \
             raise `--memory`",
            "输出所在的磁盘空间不足，无法存放临时数据；请释放空间，或调大 `--memory`"
        );
        io::Error::new(error.kind(), message)
    }

    fn cipher(&self) -> io::Result<&Aes256Gcm> {
        if let Some(cipher) = self.cipher.get() {
            return Ok(cipher);
        }
        let key: Zeroizing<[u8; 32]> = Zeroizing::new(random()?);
        Ok(&**self.cipher.get_or_init(|| Box::new(Aes256Gcm::new((&*key).into()))))
    }

    fn with_file<T>(&self, work: impl FnOnce(&mut File) -> io::Result<T>) -> io::Result<T> {
        match (&mut *self.file.lock().unwrap_or_else(PoisonError::into_inner), &self.folder) {
            (Some(file), _) => work(file),
            (none, Some(folder)) => work(none.insert(tempfile::tempfile_in(folder)?)),
            (none, None) => work(none.insert(tempfile::tempfile()?)),
        }
    }
}

/// Names the temporary folder if the error is that of a full disk.
pub fn in_temporary_folder(error: io::Error) -> io::Error {
    if !is_full(&error) {
        return error;
    }
    let folder = std::env::temp_dir().display().to_string();
    let message = message!(
        "io.disk_full",
        "the temporary folder `{folder}` is full; free some space, or set {TEMP_VARIABLE} to \
         another folder",
        "临时文件夹 `{folder}` 空间不足；请释放空间，或将 {TEMP_VARIABLE} 设为其他文件夹"
    );
    io::Error::new(error.kind(), message)
}

fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded)
}

pub(crate) fn padded(nonce: u64) -> Array<u8, U12> {
    let mut bytes = [0; 12];
    bytes[..8].copy_from_slice(&nonce.to_le_bytes());
    Array(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &[u8] = b"a cell of the input";

    #[test]
    fn only_bytes_beyond_the_budget_reach_the_disk_and_never_readably() {
        let folder = tempfile::tempdir().unwrap();
        let store = SpillStore::new(TEXT.len(), folder.path()).unwrap();
        for stored in [(); 3].map(|()| store.put(TEXT.to_vec()).unwrap()) {
            assert_eq!(store.get(&stored).unwrap(), TEXT);
        }
        let mut on_disk = Vec::new();
        store
            .with_file(|file| file.rewind().and_then(|()| file.read_to_end(&mut on_disk)))
            .unwrap();
        let (second, third) = on_disk.split_at(TEXT.len());
        assert_eq!(third.len(), TEXT.len());
        assert!(second != TEXT && third != TEXT && second != third);
        drop(store);
        assert_eq!(folder.path().read_dir().unwrap().count(), 0);
    }

    #[test]
    fn a_damaged_file_is_refused() {
        let store = SpillStore::temporary(0);
        let stored = store.put(TEXT.to_vec()).unwrap();
        store.with_file(|file| file.rewind().and_then(|()| file.write_all(TEXT))).unwrap();
        assert_eq!(store.get(&stored).unwrap_err().kind(), ErrorKind::InvalidData);
    }
}
