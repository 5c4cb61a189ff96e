//! The register's SQLite file. A retracted decision is kept apart, so every past batch can be read.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use medveil_errors::message;
use medveil_ledger::action::ConsentRecord;
use medveil_ledger::vocabulary::Effect;
use medveil_ledger::{Canonical, Digest};
use medveil_protocol::register::RecordedDecision;
use medveil_protocol::register::tree::{self, RegisterLeaf, Tree};
use rusqlite::{Connection, OptionalExtension as _, params};
use zeroize::Zeroizing;

use super::{RegisterError, invalid};
use crate::error::file_fault;
use crate::store::{integer, number};

const VERSION: i32 = 1;

const TABLES: &str = "
    CREATE TABLE secret (bytes BLOB NOT NULL);
    CREATE TABLE decision (
        key BLOB NOT NULL, body BLOB NOT NULL, patient TEXT NOT NULL, batch INTEGER NOT NULL,
        PRIMARY KEY (key, body)
    ) WITHOUT ROWID;
    -- Cached hashes. Each is valid from `batch` on.
    CREATE TABLE bucket (number INTEGER PRIMARY KEY, hash BLOB NOT NULL, batch INTEGER NOT NULL);
    CREATE TABLE batch (number INTEGER PRIMARY KEY, action BLOB NOT NULL);
";

/// These tables are added to older files, whose readers ignore them.
const LATER_TABLES: &str = "
    -- The decisions that the custodian has copied from a form under the id `source`.
    CREATE TABLE IF NOT EXISTS copied (
        patient TEXT NOT NULL, body BLOB NOT NULL, source TEXT NOT NULL, PRIMARY KEY (patient, body)
    ) WITHOUT ROWID;
    CREATE INDEX IF NOT EXISTS copied_source ON copied (source);
    -- Rows of `decision` that are not in the register from the batch `until` on.
    CREATE TABLE IF NOT EXISTS retracted (
        key BLOB NOT NULL, body BLOB NOT NULL, patient TEXT NOT NULL, batch INTEGER NOT NULL,
        until INTEGER NOT NULL, source TEXT, PRIMARY KEY (key, body, until)
    ) WITHOUT ROWID;
    -- Rows of `decision` that only the front desk has entered, and may take back before `until_ms`.
    -- `holds` are those that the form may have ended, as JSON.
    CREATE TABLE IF NOT EXISTS entered (
        patient TEXT NOT NULL, body BLOB NOT NULL, batch INTEGER NOT NULL,
        until_ms INTEGER NOT NULL, holds TEXT NOT NULL, PRIMARY KEY (patient, body)
    ) WITHOUT ROWID;
";

pub(crate) struct Database {
    pub(super) sql: Connection,
    secret: Zeroizing<[u8; 32]>,
}

/// A patient's decisions, with the batch of each.
pub(super) struct Person {
    pub(super) key: Digest,
    pub(super) id: String,
    pub(super) decisions: Vec<RecordedDecision>,
    pub(super) batches: Vec<u64>,
}

/// A decision that stands under another id than that on its form.
pub(super) struct CopiedDecision {
    pub(super) patient: String,
    pub(super) decision: RecordedDecision,
    pub(super) source: String,
}

/// The ids on the recorded consents and on the recorded refusals, in a custodian's folder.
pub(crate) fn deciders(
    folder: &Path,
) -> Result<(BTreeSet<String>, BTreeSet<String>), RegisterError> {
    let (mut consenting, mut refusing) = (BTreeSet::new(), BTreeSet::new());
    if let Some(database) = Database::open(folder)? {
        let sql = "SELECT patient, body FROM decision EXCEPT SELECT patient, body FROM copied";
        let mut statement = database.sql.prepare(sql)?;
        let mut rows = statement.query([])?;
        while let Some(row) = rows.next()? {
            match decode::<RecordedDecision>(row, 1)?.kind.effect() {
                Effect::Permit => consenting.insert(row.get(0)?),
                Effect::Deny => refusing.insert(row.get(0)?),
            };
        }
    }
    Ok((consenting, refusing))
}

impl Database {
    /// Opens the register in a custodian's folder, if there is one.
    pub(super) fn open(folder: &Path) -> Result<Option<Self>, RegisterError> {
        let path = file(folder);
        path.exists().then(|| Self::connect(&path)).transpose()
    }

    /// Creates the file, whole or not at all, and readable only by its owner.
    pub(super) fn create(folder: &Path, secret: &[u8; 32]) -> Result<Self, RegisterError> {
        let partial = tempfile::Builder::new().suffix(".partial").tempfile_in(folder);
        let (partial, path) = (partial.map_err(file_fault(folder))?, file(folder));
        let sql = Connection::open(partial.path())?;
        sql.execute_batch(TABLES)?;
        sql.execute("INSERT INTO secret VALUES (?1)", [secret])?;
        sql.pragma_update(None, "user_version", VERSION)?;
        sql.pragma_update(None, "journal_mode", "WAL")?;
        drop(sql);
        // The log of a lost register must not be applied to this one.
        for extension in ["sqlite-wal", "sqlite-shm"] {
            let _ = std::fs::remove_file(path.with_extension(extension));
        }
        partial.persist(&path).map_err(|failed| file_fault(&path)(failed.error))?;
        Self::connect(&path)
    }

    fn connect(path: &Path) -> Result<Self, RegisterError> {
        let sql = Connection::open(path)?;
        if sql.pragma_query_value(None, "user_version", |row| row.get::<_, i32>(0))? != VERSION {
            return Err(invalid(
                path,
                message!("consent.format", "unknown register format", "未知的登记簿格式"),
            ));
        }
        sql.execute_batch(LATER_TABLES)?;
        let secret =
            Zeroizing::new(sql.query_row("SELECT bytes FROM secret", [], |row| row.get(0))?);
        Ok(Self { sql, secret })
    }

    /// Moves the write-ahead log into the file, as closing the last connection would. It does not
    /// wait for readers.
    pub(super) fn empty_log(&self, folder: &Path) -> rusqlite::Result<()> {
        let log = file(folder).with_extension("sqlite-wal");
        if log.metadata().is_ok_and(|log| log.len() > 0) {
            self.sql.busy_timeout(std::time::Duration::ZERO)?;
            crate::store::truncate_log(&self.sql)?;
        }
        Ok(())
    }

    pub(super) fn index_key(&self) -> Digest {
        Digest::of("medveil/register-index-key/1", &[self.secret.as_slice()])
    }

    pub(super) fn index(&self) -> Digest {
        tree::index_digest(self.index_key())
    }

    pub(super) fn blind(&self, key: Digest) -> Digest {
        Digest::of("medveil/register-blind/1", &[self.secret.as_slice(), &key.0])
    }

    /// The action of the last stored batch whose number is at most `limit`.
    pub(super) fn last_batch(&self, limit: u64) -> rusqlite::Result<Option<ConsentRecord>> {
        let sql = "SELECT action FROM batch WHERE number <= ?1 ORDER BY number DESC LIMIT 1";
        self.sql.query_row(sql, [integer(limit)], |row| decode(row, 0)).optional()
    }

    /// The patients of a bucket after a batch, sorted by key.
    pub(super) fn bucket(&self, bucket: u16, batch: u64) -> rusqlite::Result<Vec<Person>> {
        let mut last = [u8::MAX; 32];
        last[..2].copy_from_slice(&bucket.to_be_bytes());
        let mut statement = self.sql.prepare_cached(
            "SELECT key, body, patient, batch FROM decision
             WHERE key BETWEEN ?1 AND ?2 AND batch <= ?3
             UNION ALL SELECT key, body, patient, batch FROM retracted
             WHERE key BETWEEN ?1 AND ?2 AND batch <= ?3 AND until > ?3 ORDER BY key, body",
        )?;
        let mut rows = statement.query(params![&last[..2], last, integer(batch)])?;
        let mut people: Vec<Person> = Vec::new();
        while let Some(row) = rows.next()? {
            let (key, decision, batch) = (Digest(row.get(0)?), decode(row, 1)?, number(row, 3)?);
            if let Some(person) = people.last_mut().filter(|person| person.key == key) {
                person.decisions.push(decision);
                person.batches.push(batch);
            } else {
                people.push(Person {
                    key,
                    id: row.get(2)?,
                    decisions: vec![decision],
                    batches: vec![batch],
                });
            }
        }
        Ok(people)
    }

    /// Visits the patients who have gained or lost a decision after `since`, up to `batch`.
    pub(super) fn changed(
        &self,
        since: u64,
        batch: u64,
        mut visit: impl FnMut(Person),
    ) -> rusqlite::Result<()> {
        let mut statement = self.sql.prepare("SELECT patient FROM retracted WHERE until > ?1")?;
        let reduced = statement.query_map([integer(since)], |row| row.get(0))?;
        let reduced: BTreeSet<String> = reduced.collect::<Result<_, _>>()?;
        let has_changed = |person: &Person| {
            person.batches.iter().any(|added| *added > since) || reduced.contains(&person.id)
        };
        let mut statement = self.sql.prepare("SELECT number FROM bucket WHERE batch > ?1")?;
        for bucket in statement.query_map([integer(since)], |row| row.get(0))? {
            self.bucket(bucket?, batch)?.into_iter().filter(has_changed).for_each(&mut visit);
        }
        Ok(())
    }

    /// The forms that were taken back from a patient, each with its first batch and the batch
    /// that lacks it.
    pub(super) fn retracted(
        &self,
        id: &str,
    ) -> rusqlite::Result<Vec<(RecordedDecision, u64, u64)>> {
        let sql = "SELECT body, batch, until FROM retracted WHERE key = ?1 AND source IS NULL";
        let mut statement = self.sql.prepare_cached(sql)?;
        let rows = statement.query_map([tree::key(self.index_key(), id).0], |row| {
            Ok((decode(row, 0)?, number(row, 1)?, number(row, 2)?))
        })?;
        rows.collect()
    }

    /// A patient's decisions after a batch, without a check against the ledger.
    pub(super) fn decisions(
        &self,
        id: &str,
        batch: u64,
    ) -> rusqlite::Result<Vec<RecordedDecision>> {
        let key = tree::key(self.index_key(), id);
        let mut people = self.bucket(tree::bucket_number(key), batch)?.into_iter();
        Ok(people.find(|person| person.key == key).map(|own| own.decisions).unwrap_or_default())
    }

    /// Those of a patient's [decisions](Self::decisions) that are no copies.
    pub(super) fn forms(&self, id: &str, batch: u64) -> rusqlite::Result<Vec<RecordedDecision>> {
        let (mut forms, copies) = (self.decisions(id, batch)?, self.copies(id)?);
        forms.retain(|form| copies.iter().all(|copy| copy.decision != *form));
        Ok(forms)
    }

    /// The decisions that were copied to a patient.
    pub(super) fn copies(&self, id: &str) -> rusqlite::Result<Vec<CopiedDecision>> {
        self.select_copies("WHERE patient = ?1", [id])
    }

    /// The decisions that were copied from the forms under an id.
    pub(super) fn copies_from(&self, id: &str) -> rusqlite::Result<Vec<CopiedDecision>> {
        self.select_copies("WHERE source = ?1", [id])
    }

    pub(super) fn copied_consents(&self) -> rusqlite::Result<Vec<CopiedDecision>> {
        let mut copies = self.select_copies("", [])?;
        copies.retain(|copy| copy.decision.kind.effect() == Effect::Permit);
        Ok(copies)
    }

    fn select_copies(
        &self,
        filter: &str,
        values: impl rusqlite::Params,
    ) -> rusqlite::Result<Vec<CopiedDecision>> {
        let sql = format!("SELECT patient, body, source FROM copied {filter}");
        let mut statement = self.sql.prepare_cached(&sql)?;
        let rows = statement.query_map(values, |row| {
            Ok(CopiedDecision {
                patient: row.get(0)?,
                decision: decode(row, 1)?,
                source: row.get(2)?,
            })
        })?;
        rows.collect()
    }

    pub(super) fn leaves(&self, people: &[Person]) -> Vec<RegisterLeaf> {
        let leaf = |person: &Person| {
            RegisterLeaf::new(person.key, self.blind(person.key), &person.id, &person.decisions)
        };
        people.iter().map(leaf).collect()
    }

    /// The hashes of the buckets after a batch. Those that changed since are computed again.
    pub(super) fn hashes(&self, batch: u64) -> rusqlite::Result<Vec<(u16, Digest)>> {
        let mut statement =
            self.sql.prepare("SELECT number, hash, batch FROM bucket ORDER BY 1")?;
        let hashes = statement.query_map([], |row| {
            let bucket = row.get(0)?;
            if number(row, 2)? <= batch {
                return Ok((bucket, Digest(row.get(1)?)));
            }
            Ok((bucket, tree::bucket_hash(&self.leaves(&self.bucket(bucket, batch)?))))
        })?;
        hashes.collect()
    }

    /// The buckets that have ever had a patient.
    pub(super) fn bucket_numbers(&self) -> rusqlite::Result<BTreeSet<u16>> {
        self.sql.prepare("SELECT number FROM bucket")?.query_map([], |row| row.get(0))?.collect()
    }

    pub(super) fn root(&self, batch: u64) -> rusqlite::Result<Digest> {
        Ok(Tree::new(self.hashes(batch)?).root(self.index()))
    }

    /// Whether a bucket still has the decisions that it had after the last batch.
    pub(super) fn is_intact(&self, bucket: u16, last: u64) -> rusqlite::Result<bool> {
        let mut statement = self.sql.prepare_cached("SELECT hash FROM bucket WHERE number = ?1")?;
        let Some(hash) = statement.query_row([bucket], |row| row.get(0)).optional()? else {
            return Ok(true);
        };
        Ok(tree::bucket_hash(&self.leaves(&self.bucket(bucket, last)?)) == Digest(hash))
    }

    /// Updates the cached hash of a bucket, and returns its patients.
    pub(super) fn rehash(&self, bucket: u16, batch: u64) -> rusqlite::Result<Vec<Person>> {
        let people = self.bucket(bucket, batch)?;
        let hash = tree::bucket_hash(&self.leaves(&people));
        self.sql
            .prepare_cached("INSERT OR REPLACE INTO bucket VALUES (?1, ?2, ?3)")?
            .execute(params![bucket, hash.0, integer(batch)])?;
        Ok(people)
    }
}

impl std::fmt::Debug for Database {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Database(..)")
    }
}

fn file(folder: &Path) -> PathBuf {
    folder.join("register.sqlite")
}

pub(super) fn decode<T: Canonical>(row: &rusqlite::Row<'_>, column: usize) -> rusqlite::Result<T> {
    T::decode(row.get_ref(column)?.as_blob()?).map_err(|error| {
        rusqlite::Error::FromSqlConversionFailure(column, rusqlite::types::Type::Blob, error.into())
    })
}
