//! Reads the decisions of a release, after checking them against the root in its receipt.

use std::collections::BTreeMap;
use std::io::{self, BufReader, Read, Seek as _, SeekFrom, Write as _};

use medveil_deid_core::merkle::Hash;
use medveil_deid_core::study::Study;
use medveil_errors::Coded;
use medveil_scratch::{Content, SpillStore, Spool, Spooled};

use crate::decision::{FileDecisions, RecordDecisions, RunDecisions};
use crate::entry::{Entry, EntryRef, Keystream, MARK, padded_size};
use crate::tree::{EntryTree, RECORD_HEIGHT};

/// Decisions that a root has vouched for. Those about records are read when they are needed.
pub struct Decisions {
    frames: Spooled,
    run: RunDecisions,
    files: BTreeMap<String, Section>,
}

/// The reason why decisions cannot be used.
#[derive(Debug, thiserror::Error, Coded)]
pub enum DecisionsError {
    #[error("the decisions were changed, or belong to another release")]
    #[coded("verify.decisions", "处理决定已被修改，或属于另一个发布包")]
    Altered,
    #[error("the decisions cannot be read: {0}")]
    #[coded("verify.unreadable", "无法读取处理决定：{_0}")]
    Read(#[from] io::Error),
}

/// The entries about one file.
struct Section {
    /// The offset of its first frame after the path.
    start: u64,
    decisions: FileDecisions,
}

/// The decisions about the records of one file, in their order.
pub struct RecordCursor {
    /// `None` after the last one.
    frames: Option<Frames>,
    next: Option<RecordDecisions>,
}

pub(crate) struct Frames {
    input: BufReader<Content>,
    offset: u64,
    /// The bytes of the entry that was read last.
    pub(crate) entry: Vec<u8>,
}

/// The bytes of decisions that stay in memory while they are checked.
const IN_MEMORY: usize = 4 << 20;

impl Decisions {
    /// Decrypts a file of decisions, which must have this `root`.
    pub fn open(file: impl Read, study: &Study, root: &Hash) -> Result<Decisions, DecisionsError> {
        let mut tree = EntryTree::new(study);
        let frames = decrypt(file, study, root)?;
        let (decisions, reader) = Decisions::index(frames, |entry, bytes| match entry {
            Entry::Path(path) => tree.begin(path, []),
            Entry::Record(record) => _ = tree.add_record(record.record, bytes),
            Entry::File(_) | Entry::Run(_) => _ = tree.end(bytes),
        })?;

        let is_whole = decisions.frames.size()? == padded_size(reader.offset);
        if tree.finish([]).0 != Some(*root) || !is_whole || !reader.ends_in_zeros()? {
            return Err(DecisionsError::Altered);
        }
        Ok(decisions)
    }

    /// Decisions of entries that the caller has proven.
    pub(crate) fn of_entries(entries: &[EntryRef<'_>]) -> Result<Decisions, DecisionsError> {
        let mut frames = Spool::new(SpillStore::temporary(IN_MEMORY));
        let mut bytes = Vec::new();
        for entry in entries {
            entry.write(&mut bytes, &mut frames)?;
        }
        Ok(Decisions::index(frames.finish()?, |_, _| ())?.0)
    }

    /// Finds the sections, and passes each entry with its bytes to `each`. Returns the reader at
    /// their end. It refuses any other order than a recorder's, since an entry that is not at its
    /// place in the tree could excuse something to a checker and not to an auditor.
    fn index(
        frames: Spooled,
        mut each: impl FnMut(&Entry, &[u8]),
    ) -> Result<(Decisions, Frames), DecisionsError> {
        let mut reader = Frames::at(&frames, 0)?;
        let mut files = BTreeMap::new();
        // The file that has begun and not ended, with the offset of its records.
        let mut begun: Option<(String, u64)> = None;
        let mut next_record = 0;
        while let Some(entry) = reader.next()? {
            let is_in_order = match (&entry, &begun) {
                (Entry::Path(path), None) => !files.contains_key(path),
                (Entry::Path(_), Some(_)) | (_, None) => false,
                (Entry::Record(record), Some((path, _))) => {
                    !path.is_empty() && (next_record..1 << RECORD_HEIGHT).contains(&record.record)
                }
                (Entry::File(_), Some((path, _))) => !path.is_empty(),
                (Entry::Run(_), Some((path, _))) => path.is_empty(),
            };
            if !is_in_order {
                break;
            }

            each(&entry, &reader.entry);
            match entry {
                Entry::Path(path) => {
                    begun = Some((path, reader.offset));
                    next_record = 0;
                }
                Entry::Record(record) => next_record = record.record + 1,
                Entry::File(decisions) => {
                    let ended = begun.take();
                    files.extend(ended.map(|(path, start)| (path, Section { start, decisions })));
                }
                Entry::Run(run) => return Ok((Decisions { frames, run, files }, reader)),
            }
        }
        Err(DecisionsError::Altered)
    }

    /// All entries, from the first.
    pub(crate) fn frames(&self) -> io::Result<Frames> {
        Frames::at(&self.frames, 0)
    }

    pub fn run(&self) -> &RunDecisions {
        &self.run
    }

    pub fn file(&self, path: &str) -> FileDecisions {
        self.files.get(path).map(|section| section.decisions.clone()).unwrap_or_default()
    }

    pub fn records(&self, path: &str) -> Result<RecordCursor, DecisionsError> {
        let section = self.files.get(path);
        let frames = section.map(|section| Frames::at(&self.frames, section.start)).transpose()?;
        let mut cursor = RecordCursor { frames, next: None };
        cursor.advance()?;
        Ok(cursor)
    }
}

impl RecordCursor {
    /// Takes the decisions about the records up to and including `last`.
    pub fn take_through(&mut self, last: u64) -> Result<Vec<RecordDecisions>, DecisionsError> {
        let mut taken = Vec::new();
        while let Some(record) = self.next.take_if(|next| next.record <= last) {
            taken.push(record);
            self.advance()?;
        }
        Ok(taken)
    }

    fn advance(&mut self) -> Result<(), DecisionsError> {
        match self.frames.as_mut().map(Frames::next).transpose()?.flatten() {
            Some(Entry::Record(record)) => self.next = Some(record),
            _ => self.frames = None,
        }
        Ok(())
    }
}

impl Iterator for RecordCursor {
    type Item = Result<RecordDecisions, DecisionsError>;

    fn next(&mut self) -> Option<Self::Item> {
        let record = self.next.take()?;
        Some(self.advance().map(|()| record))
    }
}

impl Frames {
    fn at(frames: &Spooled, offset: u64) -> io::Result<Frames> {
        let mut content = frames.open();
        content.seek(SeekFrom::Start(offset))?;
        Ok(Frames { input: BufReader::new(content), offset, entry: Vec::new() })
    }

    /// The next entry; `None` where the padding begins.
    pub(crate) fn next(&mut self) -> Result<Option<Entry>, DecisionsError> {
        let mut length = Vec::with_capacity(4);
        (&mut self.input).take(4).read_to_end(&mut length)?;
        if length.iter().all(|byte| *byte == 0) {
            return Ok(None);
        }
        let length = u32::from_le_bytes(length.try_into().map_err(|_| DecisionsError::Altered)?);

        // A damaged length must not reserve more memory than the file has.
        self.entry.clear();
        (&mut self.input).take(length.into()).read_to_end(&mut self.entry)?;
        self.offset += 4 + u64::from(length);
        borsh::from_slice(&self.entry).map(Some).map_err(|_| DecisionsError::Altered)
    }

    fn ends_in_zeros(self) -> io::Result<bool> {
        for byte in self.input.bytes() {
            if byte? != 0 {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

fn decrypt(mut file: impl Read, study: &Study, root: &Hash) -> Result<Spooled, DecisionsError> {
    let mut piece = Vec::with_capacity(Keystream::PIECE);
    (&mut file).take((MARK.len() + root.len()) as u64).read_to_end(&mut piece)?;
    if piece != [MARK, root].concat() {
        return Err(DecisionsError::Altered);
    }

    let mut stream = Keystream::new(study, root);
    let mut frames = Spool::new(SpillStore::temporary(IN_MEMORY));
    loop {
        piece.clear();
        if (&mut file).take(Keystream::PIECE as u64).read_to_end(&mut piece)? == 0 {
            return Ok(frames.finish()?);
        }
        stream.apply(&mut piece);
        frames.write_all(&piece)?;
    }
}
