//! The staff directory: who holds which account. It is a private file of one node, since the ledger
//! is permanent and shared by all members.

use std::{
    collections::BTreeMap,
    io,
    path::{Path, PathBuf},
    sync::{Mutex, PoisonError},
};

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
        Self { path: data.join(Self::FILE), writing: Mutex::default() }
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
        let Content { format, people } = serde_json::from_slice(&bytes)
            .map_err(|_| Refusal::file(&self.path, "damaged staff directory"))?;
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
        serde_json::to_vec_pretty(&Content { format: FORMAT, people })
            .map_err(io::Error::from)
            .and_then(|bytes| replace(&self.path, &bytes))
            .map_err(|error| Refusal::file(&self.path, error))
    }
}

const FORMAT: u64 = 1;
