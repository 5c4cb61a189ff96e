//! The staff directory: who holds which account. It is a private file of one node, since the ledger
//! is permanent and shared by all members.

use std::{
    collections::BTreeMap,
    io,
    path::{Path, PathBuf},
    sync::{Mutex, PoisonError},
};

use medveil_errors::phrase;
use medveil_ledger::AccountId;
use medveil_protocol::Person;
use serde::{Deserialize, Serialize};

use crate::{Refusal, files::replace};

/// The holders of accounts. Its calls block.
#[derive(Debug)]
pub struct Directory {
    path: PathBuf,
    writing: Mutex<()>,
}

#[derive(Serialize, Deserialize)]
struct Content {
    format: u64,
    people: BTreeMap<AccountId, Person>,
}

impl Directory {
    pub(crate) const FILE: &str = "staff.json";

    pub(crate) fn new(data: &Path) -> Self {
        // Writing replaces the file, which must not happen to its link.
        let path = data.join(Self::FILE);
        Self { path: path.canonicalize().unwrap_or(path), writing: Mutex::default() }
    }

    /// Writes a directory without entries.
    pub(crate) fn create(path: &Path) -> Result<(), Refusal> {
        write(path, BTreeMap::new())
    }

    /// All entries.
    ///
    /// # Errors
    /// [`Refusal`] if the file is unreadable or of a newer format.
    pub fn people(&self) -> Result<BTreeMap<AccountId, Person>, Refusal> {
        let bytes = match std::fs::read(&self.path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(BTreeMap::new()),
            read => read.map_err(|error| Refusal::file(&self.path, error))?,
        };
        // The parser's message could quote a name.
        let Content { format, people } = serde_json::from_slice(&bytes).map_err(|_| {
            Refusal::file(&self.path, phrase!("damaged staff directory", "人员名录已损坏"))
        })?;
        if format > FORMAT {
            let path = self.path.display().to_string();
            return Err(Refusal::NewerData { path, found: format, known: FORMAT });
        }
        Ok(people)
    }

    /// Replaces the entry of an account.
    ///
    /// # Errors
    /// As [`Directory::people`], or if the file cannot be written.
    pub fn set(&self, account: AccountId, person: Person) -> Result<(), Refusal> {
        let _writing = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        let mut people = self.people()?;
        people.insert(account, person);
        write(&self.path, people)
    }
}

fn write(path: &Path, people: BTreeMap<AccountId, Person>) -> Result<(), Refusal> {
    serde_json::to_vec_pretty(&Content { format: FORMAT, people })
        .map_err(io::Error::from)
        .and_then(|bytes| replace(path, &bytes))
        .map_err(|error| Refusal::file(path, error))
}

const FORMAT: u64 = 1;
