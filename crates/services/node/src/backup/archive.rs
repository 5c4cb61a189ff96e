//! The content of a backup: files and their names in one stream, encrypted as in custody.
//!
//! ```text
//! stream    (1 · entry · content)* · 0        entries in Borsh
//! content   (length 4 · bytes)* · zero 4      little-endian
//! ```
//!
//! Unlike in tar, no size precedes a file, since a running node may append to it meanwhile.

use std::{
    ffi::OsStr,
    fs::File,
    io::{self, Read, Write as _},
    os::unix::ffi::OsStrExt as _,
    path::{Path, PathBuf},
};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_vault::{
    DataKey,
    envelope::{Envelope, Opener, Sealer},
};

use super::{damaged, fault, quoted};
use crate::Refusal;

const FILE: &str = "content.sealed";
const PIECE_BYTES: usize = 1 << 16;

/// A file or folder. A later entry for the same file replaces an earlier one.
#[derive(Debug, BorshSerialize, BorshDeserialize)]
pub(super) struct Entry {
    pub(super) part: Part,
    /// The path within the part; empty for the part itself.
    pub(super) name: Name,
    pub(super) kind: Kind,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub(super) enum Part {
    /// The member's folder, with the records under `data`.
    Node,
    /// A path outside it, as the settings name it.
    Outside(Name),
    /// The snapshot and the read model, which belong into `data`.
    Chain,
}

#[derive(Debug, BorshSerialize, BorshDeserialize)]
pub(super) enum Kind {
    Folder,
    File {
        mode: u32,
    },
    /// The write-ahead log of the database of this name.
    Log {
        mode: u32,
    },
    /// A hard link to an earlier file of the same part.
    Link(Name),
}

/// A path, which need not be UTF-8.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub(super) struct Name(Vec<u8>);

/// Takes the entries of a backup, in their order.
pub(super) trait Sink {
    fn put(&mut self, entry: &Entry, content: &mut dyn Read) -> Result<(), Refusal>;
}

pub(super) struct Writer {
    sealer: Sealer<File>,
    piece: Vec<u8>,
    /// The backup's final path, for messages.
    out: PathBuf,
}

impl Entry {
    /// A file that only its owner may read.
    pub(super) fn private(part: Part, name: &str) -> Self {
        Self { part, name: Name::new(name), kind: Kind::File { mode: 0o600 } }
    }
}

impl Name {
    pub(super) fn new(path: impl AsRef<Path>) -> Self {
        Self(path.as_ref().as_os_str().as_bytes().to_vec())
    }

    pub(super) fn path(&self) -> &Path {
        Path::new(OsStr::from_bytes(&self.0))
    }
}

impl Writer {
    /// Starts the content in the folder `work`, which will become `out`.
    pub(super) fn create(
        work: &Path,
        out: &Path,
        envelope: &Envelope,
        key: &DataKey,
    ) -> Result<Self, Refusal> {
        let file = File::create_new(work.join(FILE)).map_err(fault(out))?;
        let sealer = Sealer::new(file, envelope, key).map_err(quoted(out))?;
        Ok(Self { sealer, piece: vec![0; PIECE_BYTES], out: out.to_owned() })
    }

    pub(super) fn finish(mut self) -> Result<(), Refusal> {
        None::<Entry>.serialize(&mut self.sealer).map_err(fault(&self.out))?;
        let (file, _) = self.sealer.finish().map_err(fault(&self.out))?;
        file.sync_all().map_err(fault(&self.out))
    }

    fn write_piece(&mut self, length: usize) -> io::Result<()> {
        (length as u32).serialize(&mut self.sealer)?;
        self.sealer.write_all(&self.piece[..length])
    }
}

impl Sink for Writer {
    fn put(&mut self, entry: &Entry, content: &mut dyn Read) -> Result<(), Refusal> {
        Some(entry).serialize(&mut self.sealer).map_err(fault(&self.out))?;
        loop {
            let length = content.read(&mut self.piece).map_err(fault(entry.name.path()))?;
            self.write_piece(length).map_err(fault(&self.out))?;
            if length == 0 {
                return Ok(());
            }
        }
    }
}

/// Decrypts a backup's content into `sink`, which gets only authenticated bytes.
pub(super) fn read(
    backup: &Path,
    envelope: &Envelope,
    key: &DataKey,
    sink: &mut dyn Sink,
) -> Result<(), Refusal> {
    let path = backup.join(FILE);
    let unreadable = |error: io::Error| match error.raw_os_error() {
        Some(_) => Refusal::file(&path, error),
        None => damaged(&path),
    };
    let file = File::open(&path).map_err(fault(&path))?;
    let mut stream = Opener::new(file, envelope, key).map_err(|_| damaged(&path))?;
    while let Some(entry) = Option::<Entry>::deserialize_reader(&mut stream).map_err(unreadable)? {
        let mut content = Content { stream: &mut stream, left: 0, has_ended: false };
        let taken = sink.put(&entry, &mut content);

        // Skips what the sink has left. A broken stream stays broken, so damage is named here.
        io::copy(&mut content, &mut io::sink()).map_err(unreadable)?;
        taken?;
    }
    Ok(())
}

/// The bytes of one entry.
struct Content<'a> {
    stream: &'a mut Opener<File>,
    /// The unread bytes of the current piece.
    left: usize,
    has_ended: bool,
}

impl Read for Content<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.left == 0 && !self.has_ended {
            self.left = u32::deserialize_reader(self.stream)? as usize;
            self.has_ended = self.left == 0;
        }
        let length = self.left.min(buffer.len());
        self.stream.read_exact(&mut buffer[..length])?;
        self.left -= length;
        Ok(length)
    }
}
