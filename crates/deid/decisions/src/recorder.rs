//! Collects the decisions of a run as they are made, and writes their file.

use std::io::{self, Read as _, Write};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use medveil_deid_core::merkle::{Builder, Hash};
use medveil_deid_core::study::{Study, Suite};
use medveil_scratch::{SpillStore, Spool, Spooled};

use crate::decision::{Decision, FileDecisions, RecordDecisions, RunDecisions};
use crate::entry::{EntryRef, Keystream, LeafBatch, MARK, Salts, padded_size};
use crate::visitor::VisitRules;

/// Takes the decisions about one file after the other, each in the order of its records.
pub struct Recorder {
    state: Mutex<State>,
    rules: VisitRules,
}

/// The complete decisions of a run.
pub struct Recorded {
    pub root: Hash,
    frames: Spooled,
}

struct State {
    suite: Suite,
    /// It remembers a failure to write, and reports it at its end.
    frames: Spool,
    /// The file that the last entry was about, unless it has ended.
    path: Option<String>,
    salts: Salts,
    batch: LeafBatch,
    tree: Builder,
    has_copies: bool,
    entry: Vec<u8>,
}

impl Recorder {
    /// The decisions wait in `store`.
    pub fn new(study: &Study, store: SpillStore) -> Recorder {
        let suite = study.suite();
        let state = State {
            suite,
            frames: Spool::new(store),
            path: None,
            salts: Salts::new(study),
            batch: LeafBatch::new(suite, ""),
            tree: Builder::new(suite),
            has_copies: false,
            entry: Vec::new(),
        };
        Recorder { state: Mutex::new(state), rules: VisitRules::default() }
    }

    /// States that the run recodes locally. `is_corrected` tells by a canonical id whether a
    /// patient keeps [earlier labels](Decision::EarlierLabels).
    #[must_use]
    pub fn recoding(self, is_corrected: impl Fn(&str) -> bool + Send + Sync + 'static) -> Recorder {
        let rules = VisitRules { recodes: true, is_corrected: Some(Arc::new(is_corrected)) };
        Recorder { rules, ..self }
    }

    pub fn add(&self, path: &str, records: &[RecordDecisions]) {
        let state = &mut *self.lock();
        for record in records {
            let is_copy = |decision: &Decision| matches!(decision, Decision::Copied { .. });
            state.has_copies |= record.decisions.iter().any(is_copy);
            state.write(path, &EntryRef::Record(record));
        }
    }

    /// Ends a file. One without any decision takes no room.
    pub fn end_file(&self, path: &str, decisions: &FileDecisions) {
        let state = &mut *self.lock();
        if state.path.is_some() || *decisions != FileDecisions::default() {
            state.write(path, &EntryRef::File(decisions));
        }
        state.path = None;
    }

    /// # Errors
    /// The store could not be written.
    pub fn finish(self, mut run: RunDecisions) -> io::Result<Recorded> {
        let mut state = self.state.into_inner().unwrap_or_else(PoisonError::into_inner);
        run.has_copies = state.has_copies;
        state.write("", &EntryRef::Run(&run));
        state.hash_batch();
        Ok(Recorded { root: state.tree.root(), frames: state.frames.finish()? })
    }

    pub(crate) fn visit_rules(&self) -> VisitRules {
        self.rules.clone()
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Recorded {
    /// Writes the encrypted file.
    pub fn write(&self, study: &Study, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(MARK)?;
        out.write_all(&self.root)?;

        let mut stream = Keystream::new(study, &self.root);
        let mut padded = self.frames.open().chain(io::repeat(0));
        let mut piece = [0; Keystream::PIECE];
        for _ in 0..padded_size(self.frames.size()?) / Keystream::PIECE as u64 {
            padded.read_exact(&mut piece)?;
            stream.apply(&mut piece);
            out.write_all(&piece)?;
        }
        out.flush()
    }
}

impl State {
    fn write(&mut self, path: &str, entry: &EntryRef<'_>) {
        if self.path.as_deref() != Some(path) {
            self.hash_batch();
            self.batch = LeafBatch::new(self.suite, path);
            self.path = Some(path.to_owned());
            self.write_frame(&EntryRef::Path(path));
        }
        self.write_frame(entry);
        self.batch.push(self.salts.next(), &self.entry);
        if self.batch.is_full() {
            self.hash_batch();
        }
    }

    fn write_frame(&mut self, entry: &EntryRef<'_>) {
        self.entry.clear();
        borsh::to_writer(&mut self.entry, entry).expect("writing into memory does not fail");
        let length = u32::try_from(self.entry.len()).expect("a record is far smaller than 4 GiB");
        _ = self.frames.write_all(&length.to_le_bytes());
        _ = self.frames.write_all(&self.entry);
    }

    fn hash_batch(&mut self) {
        self.tree.extend(&self.batch.take());
    }
}
