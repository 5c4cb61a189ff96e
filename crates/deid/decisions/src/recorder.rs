//! Collects the decisions of a run as they are made, and writes their file.

use std::io::{self, Read as _, Write};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use medveil_deid_core::merkle::Hash;
use medveil_deid_core::study::Study;
use medveil_scratch::{SpillStore, Spool, Spooled};

use crate::decision::{Decision, FileDecisions, RecordDecisions, RunDecisions};
use crate::entry::{EntryRef, Keystream, MARK, padded_size};
use crate::tree::EntryTree;
use crate::visitor::VisitRules;

/// Takes the decisions about one file after the other, each in the order of its records. A
/// record has at most one entry.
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
    /// It remembers a failure to write, and reports it at its end.
    frames: Spool,
    /// The file that the last entry was about, unless it has ended.
    path: Option<String>,
    tree: EntryTree,
    has_copies: bool,
    entry: Vec<u8>,
}

impl Recorder {
    /// The decisions wait in `store`.
    pub fn new(study: &Study, store: SpillStore) -> Recorder {
        let state = State {
            frames: Spool::new(store),
            path: None,
            tree: EntryTree::new(study),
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
            state.begin(path);
            state.write(&EntryRef::Record(record));
            state.tree.add_record(record.record, &state.entry);
        }
    }

    /// Ends a file. One without any decision takes no room.
    pub fn end_file(&self, path: &str, decisions: &FileDecisions) {
        let state = &mut *self.lock();
        if state.path.as_deref() == Some(path) || *decisions != FileDecisions::default() {
            state.begin(path);
            state.end(&EntryRef::File(decisions));
        }
    }

    /// # Errors
    /// The store could not be written.
    pub fn finish(self, mut run: RunDecisions) -> io::Result<Recorded> {
        let mut state = self.state.into_inner().unwrap_or_else(PoisonError::into_inner);
        run.has_copies = state.has_copies;
        state.begin("");
        state.end(&EntryRef::Run(&run));
        let root = state.tree.finish([]).0.expect("the tree has the run's entry");
        Ok(Recorded { root, frames: state.frames.finish()? })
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
    /// Begins a file, unless the last entry was about it.
    fn begin(&mut self, path: &str) {
        match self.path.as_deref() {
            Some(present) if present == path => return,
            Some(_) => self.end(&EntryRef::File(&FileDecisions::default())),
            None => {}
        }
        self.path = Some(path.to_owned());
        self.write(&EntryRef::Path(path));
        self.tree.begin(path, []);
    }

    fn end(&mut self, entry: &EntryRef<'_>) {
        self.write(entry);
        self.tree.end(&self.entry);
        self.path = None;
    }

    fn write(&mut self, entry: &EntryRef<'_>) {
        _ = entry.write(&mut self.entry, &mut self.frames);
    }
}
