//! Reads a register as of a batch. Every answer is checked against the ledger's root.

use std::path::Path;

use medveil_deid_core::cell::identity;
use medveil_ledger::state::register::Register;
use medveil_ledger::{AccountId, Digest, Versioned};
use medveil_protocol::build;
use medveil_protocol::choices::FiledForm;
use medveil_protocol::register::RegisterEntry;
use medveil_protocol::register::tree::{self, Tree};
use rusqlite::{Connection, OpenFlags};

use super::RegisterError;
use super::database::{Database, Person};
use crate::files::private_file;
use crate::ledger::LedgerError;

/// A register after one batch.
#[derive(Debug)]
pub struct View {
    pub(super) database: Database,
    batch: u64,
    hashes: Vec<(u16, Digest)>,
    tree: Tree,
}

impl View {
    /// Opens the register in a custodian's folder.
    ///
    /// # Errors
    /// [`RegisterError::Incomplete`] if it does not have the posted root.
    pub fn open(folder: &Path, posted: &Versioned<Register>) -> Result<Self, RegisterError> {
        let batch = posted.version;
        let database = Database::open(folder)?.ok_or(RegisterError::Incomplete { batch })?;
        let hashes = database.hashes(batch)?;
        let tree = Tree::new(hashes.clone());
        if tree.root(database.index()) != posted.value.root {
            return Err(RegisterError::Incomplete { batch });
        }
        Ok(Self { database, batch, hashes, tree })
    }

    /// The digest that verifiers need beside an entry.
    pub fn index(&self) -> Digest {
        self.database.index()
    }

    /// A patient's entry, which may be empty, and the batch of each decision.
    ///
    /// # Errors
    /// [`RegisterError`] if the register is damaged.
    pub fn entry(&self, patient: &str) -> Result<(RegisterEntry, Vec<u64>), RegisterError> {
        let patient = identity(patient).into_owned();
        let key = tree::key(self.database.index_key(), &patient);
        let number = tree::bucket_number(key);
        let people = self.bucket(number)?;
        let (bucket, path) = (self.database.leaves(&people), self.tree.path(number));
        let own = people.into_iter().find(|person| person.key == key);
        let (decisions, batches) = own.map(|own| (own.decisions, own.batches)).unwrap_or_default();
        let blind = self.database.blind(key);
        Ok((build!(RegisterEntry { patient, decisions, key, blind, bucket, path }), batches))
    }

    /// A patient's forms, with those that were taken back. `height` gives that of a batch.
    pub(crate) fn filed(
        &self,
        id: &str,
        now_ms: u64,
        height: impl Fn(u64) -> Result<u64, LedgerError>,
    ) -> Result<Vec<FiledForm>, RegisterError> {
        let ((entry, batches), copies) = (self.entry(id)?, self.database.copies(id)?);
        let mut forms = Vec::new();
        for (decision, batch) in entry.decisions.into_iter().zip(batches) {
            let mut form = FiledForm::new(decision, height(batch)?);
            form.is_copy = copies.iter().any(|copy| copy.decision == form.decision);
            form.may_undo = (self.database.desk_entry(id, &form.decision)?)
                .is_some_and(|entry| now_ms < entry.until_ms);
            forms.push(form);
        }
        for (decision, batch, until) in self.database.retracted(id)? {
            if until <= self.batch {
                let mut form = FiledForm::new(decision, height(batch)?);
                form.undone = Some(height(until)?);
                forms.push(form);
            }
        }
        Ok(forms)
    }

    /// The entries that an auditor's seed draws, with replacement.
    ///
    /// # Errors
    /// [`RegisterError`] if the register is damaged.
    pub fn sample(&self, seed: &str, size: u32) -> Result<Vec<RegisterEntry>, RegisterError> {
        let mut entries = Vec::new();
        for draw in (0..size).map(|number| tree::draw(seed, number)) {
            if let Some(person) = tree::pick(&self.bucket(self.tree.drawn_bucket(draw))?, draw) {
                entries.push(self.entry(&person.id)?.0);
            }
        }
        Ok(entries)
    }

    /// Visits every patient.
    pub(super) fn scan(&self, mut visit: impl FnMut(Person)) -> Result<(), RegisterError> {
        let _snapshot = self.database.sql.unchecked_transaction()?;
        for (number, _) in &self.hashes {
            self.bucket(*number)?.into_iter().for_each(&mut visit);
        }
        Ok(())
    }

    fn bucket(&self, number: u16) -> Result<Vec<Person>, RegisterError> {
        let Ok(found) = self.hashes.binary_search_by_key(&number, |bucket| bucket.0) else {
            return Ok(Vec::new());
        };
        let people = self.database.bucket(number, self.batch)?;
        if tree::bucket_hash(&self.database.leaves(&people)) != self.hashes[found].1 {
            return Err(RegisterError::Incomplete { batch: self.batch });
        }
        Ok(people)
    }
}

/// The id of the patient to whom the custodian in `folder` has linked a handle.
///
/// # Errors
/// [`RegisterError`] if its database cannot be read.
pub fn patient_with_handle(
    folder: &Path,
    handle: AccountId,
) -> Result<Option<String>, RegisterError> {
    let store =
        Connection::open_with_flags(private_file(folder), OpenFlags::SQLITE_OPEN_READ_ONLY)?;
    Ok(store.query_row("SELECT max(patient) FROM tie WHERE handle = ?1", [handle.0], |row| {
        row.get(0)
    })?)
}
