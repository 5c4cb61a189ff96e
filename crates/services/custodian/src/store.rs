//! The custodian's private database: handles with their patients, registered versions, jobs, and
//! the patients of each release.
//!
//! It is an SQLite file with mode 0600. Its notes about the ledger are only plans and earlier
//! observations, so the custodian asks the ledger before each step.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::OpenOptions;
use std::path::Path;
use std::time::{Duration, Instant};

use medveil_ledger::{AccountId, ChainId, Digest, OrganisationId, ReleaseId, Slug};
use medveil_scratch::Storage;
use rusqlite::{Connection, OptionalExtension as _, params};
use zeroize::Zeroizing;

use crate::membership;
use crate::sealed_fields::sealed_text;

/// The private file cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The database refuses.
    #[error("the custodian's private file: {0}")]
    Sqlite(#[from] rusqlite::Error),
    /// It belongs to another organisation, chain or version.
    #[error("the custodian's private file is one of {found}, this is {expected}")]
    Other {
        /// The identity that was found.
        found: String,
        /// The expected identity.
        expected: String,
    },
    /// The file system refuses.
    #[error("the custodian's private file: {0}")]
    File(#[from] std::io::Error),
    /// The content of a table cannot be read.
    #[error("the custodian's private file: what is in `{table}` cannot be read")]
    Damaged { table: &'static str },
}

/// The seed of an enrolment code.
pub type CodeSeed = Zeroizing<[u8; 32]>;

/// A patient with their handle.
#[derive(Clone, PartialEq, Eq)]
pub struct Tie {
    /// The patient's id in the hospital's records.
    pub patient: String,
    /// The handle on the ledger.
    pub handle: AccountId,
    /// The salt of study tags, which the wallet also knows.
    pub salt: Digest,
}

impl std::fmt::Debug for Tie {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Tie").field("handle", &self.handle).finish_non_exhaustive()
    }
}

/// The kinds of jobs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum JobKind {
    /// Makes and posts a version of a release.
    Release,
    /// Answers a challenge.
    Answer,
    /// Destroys a release.
    Destroy,
}

impl JobKind {
    const fn name(self) -> &'static str {
        match self {
            JobKind::Release => "release",
            JobKind::Answer => "answer",
            JobKind::Destroy => "destroy",
        }
    }

    fn from_name(name: &str) -> Option<Self> {
        [JobKind::Release, JobKind::Answer, JobKind::Destroy]
            .into_iter()
            .find(|kind| kind.name() == name)
    }
}

/// A job of the custodian.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Job {
    /// The kind of job.
    pub kind: JobKind,
    /// The id of the release or challenge.
    pub id: [u8; 32],
    /// The version of the release.
    pub version: u64,
    /// The progress so far, as JSON; empty at first.
    pub data: String,
    /// The result: `done`, or the name of a reason. `None` while the job is open.
    pub ended: Option<String>,
    /// The name of the reason why it waits.
    pub waits: Option<String>,
}

/// A release to a recipient with its patients, for comparisons.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Given {
    pub release: ReleaseId,
    pub version: u64,
    /// The patients in it.
    pub patients: BTreeSet<String>,
}

/// The tables of payrolls. They are added to older files, whose readers ignore them.
const PAYROLL_TABLES: &str = "
    -- Settlements that were closed. `tried` is the height of the last attempt that failed.
    CREATE TABLE IF NOT EXISTS payroll (settlement BLOB PRIMARY KEY, done INTEGER NOT NULL, tried \
    INTEGER) WITHOUT ROWID;
    CREATE INDEX IF NOT EXISTS payroll_open ON payroll (done) WHERE done = 0;
    CREATE TABLE IF NOT EXISTS earning (
        settlement BLOB NOT NULL, patient TEXT NOT NULL, fen INTEGER NOT NULL, reference BLOB NOT \
        NULL, PRIMARY KEY (settlement, patient)
    ) WITHOUT ROWID;
    CREATE INDEX IF NOT EXISTS earning_of ON earning (patient);
";

/// The private database.
#[derive(Debug)]
pub struct Store {
    pub(crate) db: Connection,
    /// Whether the database's log may still contain erased rows.
    pub(crate) unclean: bool,
    /// How each dataset's [fields](crate::sealed_fields) are sealed.
    pub(crate) storages: BTreeMap<Slug, Storage>,
}

const VERSION: i32 = 1;

const TABLES: &str = "
    CREATE TABLE about (one INTEGER PRIMARY KEY CHECK (one = 1), chain BLOB NOT NULL, organisation \
    TEXT NOT NULL, cursor INTEGER NOT NULL);
    -- Handles. `code` is the seed of an enrolment code, until a wallet is bound.
    CREATE TABLE tie (patient TEXT PRIMARY KEY, handle BLOB NOT NULL UNIQUE, salt BLOB NOT NULL, \
    code BLOB) WITHOUT ROWID;
    -- Registered versions of which there is a copy. `schema` opens the digest on the ledger.
    CREATE TABLE version (label TEXT NOT NULL, version INTEGER NOT NULL, fingerprint TEXT NOT \
    NULL, schema TEXT NOT NULL, PRIMARY KEY (label, version)) WITHOUT ROWID;
    -- What was seen last of a live source, and why nothing is released of it.
    CREATE TABLE source (label TEXT PRIMARY KEY, seen TEXT NOT NULL, fault TEXT) WITHOUT ROWID;
    CREATE TABLE job (
        kind TEXT NOT NULL, id BLOB NOT NULL, version INTEGER NOT NULL, data TEXT NOT NULL, ended \
        TEXT, waits TEXT, PRIMARY KEY (kind, id, version)
    ) WITHOUT ROWID;
    CREATE INDEX job_open ON job (kind) WHERE ended IS NULL;
    -- Who is in a version of a release. `recipient` and `dataset` tell which releases are compared.
    CREATE TABLE given (
        release BLOB NOT NULL, version INTEGER NOT NULL, dataset BLOB NOT NULL, recipient TEXT NOT \
        NULL, posted INTEGER NOT NULL, PRIMARY KEY (release, version)
    ) WITHOUT ROWID;
    CREATE TABLE member (release BLOB NOT NULL, version INTEGER NOT NULL, patient TEXT NOT NULL, \
    PRIMARY KEY (release, version, patient)) WITHOUT ROWID;
";

impl Store {
    /// Opens the file, or makes it.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn open(
        path: &Path,
        chain: ChainId,
        organisation: OrganisationId,
    ) -> Result<Self, StoreError> {
        let mut options = OpenOptions::new();
        // Closing a descriptor of an existing file would drop the POSIX locks that other
        // connections of this process hold on it.
        options.create_new(true).write(true);
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        if let Err(error) = options.open(path)
            && error.kind() != std::io::ErrorKind::AlreadyExists
        {
            return Err(error.into());
        }
        #[cfg(unix)]
        std::fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(0o600))?;
        let mut db = Connection::open(path)?;
        db.pragma_update(None, "journal_mode", "WAL")?;
        db.pragma_update(None, "synchronous", "FULL")?;
        db.pragma_update(None, "secure_delete", true)?;
        // Resolving one person takes more statements than the default cache holds.
        db.set_prepared_statement_cache_capacity(64);
        let version: i32 = db.pragma_query_value(None, "user_version", |row| row.get(0))?;
        if version == 0 {
            let write = db.transaction()?;
            write.execute_batch(TABLES)?;
            write.execute(
                "INSERT INTO about VALUES (1, ?1, ?2, 0)",
                params![chain.0, organisation.as_str()],
            )?;
            write.pragma_update(None, "user_version", VERSION)?;
            write.commit()?;
        } else if version != VERSION {
            let (found, expected) = (format!("version {version}"), format!("version {VERSION}"));
            return Err(StoreError::Other { found, expected });
        }
        let (of, by): ([u8; 32], String) =
            db.query_row("SELECT chain, organisation FROM about", [], |row| {
                Ok((row.get(0)?, row.get(1)?))
            })?;
        if of != chain.0 || by != organisation.as_str() {
            let found = format!("`{by}` on the chain {}", ChainId(of));
            return Err(StoreError::Other {
                found,
                expected: format!("`{organisation}` on the chain {chain}"),
            });
        }
        db.execute_batch(PAYROLL_TABLES)?;
        db.execute_batch(crate::care::TABLES)?;
        db.execute_batch(crate::exports::TABLES)?;
        db.execute_batch(crate::linkage::TABLE)?;
        db.execute_batch(crate::losses::TABLE)?;
        db.execute_batch(membership::TABLE)?;
        db.execute_batch(crate::persons::TABLES)?;
        db.execute_batch(crate::persons::NUMBER_TABLES)?;
        db.execute_batch(crate::project::others::TABLE)?;
        db.execute_batch(crate::project::precedent::TABLE)?;
        db.execute_batch(crate::project::register::TABLE)?;
        db.execute_batch(crate::project::removals::TABLE)?;
        db.execute_batch(crate::project::withdrawn::TABLES)?;
        db.execute_batch(crate::recovery::TABLES)?;
        db.execute_batch(crate::register::TABLES)?;
        db.execute_batch(crate::register::ANCHOR_TABLES)?;
        db.execute_batch(crate::selection::TABLES)?;
        db.execute_batch(crate::trace::TABLES)?;

        // An earlier run may have erased rows just before it ended. A doctor's request must not
        // wait for that while the file is in use, and the custodian tries again in each turn.
        db.busy_timeout(Duration::ZERO)?;
        let unclean = !truncate_log(&db)?;
        db.busy_handler(Some(wait_for_lock))?;
        Ok(Store { db, unclean, storages: BTreeMap::new() })
    }

    /// Opens the file for a reader beside the running custodian.
    pub(crate) fn read_only(path: &Path) -> Result<Self, StoreError> {
        let db = Connection::open_with_flags(path, rusqlite::OpenFlags::SQLITE_OPEN_READ_ONLY)?;
        db.set_prepared_statement_cache_capacity(64);
        Ok(Store { db, unclean: false, storages: BTreeMap::new() })
    }

    /// Writes very many items in short transactions, between which other connections can write.
    pub(crate) fn write_in_slices<T>(
        &self,
        items: impl IntoIterator<Item = T>,
        mut write: impl FnMut(T) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        let (mut slice, mut start) = (self.db.unchecked_transaction()?, Instant::now());
        for item in items {
            if start.elapsed() > WRITE_SLICE {
                slice.commit()?;
                std::thread::sleep(4 * LOCK_POLL);
                (slice, start) = (self.db.unchecked_transaction()?, Instant::now());
            }
            write(item)?;
        }
        Ok(slice.commit()?)
    }

    /// The number of the last event that has become jobs.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn cursor(&self) -> Result<u64, StoreError> {
        Ok(self.db.query_row("SELECT cursor FROM about", [], |row| number(row, 0))?)
    }

    /// Adds jobs that follow from events, forgets the codes of enrolled handles, and notes the
    /// number of the last event, all at once. An existing job is not changed.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn note(
        &mut self,
        jobs: &[(JobKind, [u8; 32], u64, String)],
        bound: &[AccountId],
        cursor: u64,
    ) -> Result<(), StoreError> {
        let write = self.db.transaction()?;
        let mut erased = 0;
        for handle in bound {
            erased += write
                .prepare_cached("UPDATE tie SET code = NULL WHERE handle = ?1 AND code NOT NULL")?
                .execute([handle.0])?;
        }
        for (kind, id, version, data) in jobs {
            write.execute(
                "INSERT OR IGNORE INTO job (kind, id, version, data) VALUES (?1, ?2, ?3, ?4)",
                params![kind.name(), id, integer(*version), data],
            )?;
        }
        write.execute("UPDATE about SET cursor = ?1", [integer(cursor)])?;
        write.commit()?;
        self.unclean |= erased > 0;
        self.clean()
    }

    /// Moves everything from the write-ahead log into the file and truncates the log, if something
    /// was erased. SQLite overwrites deleted rows in the file, but not in the log.
    pub(crate) fn clean(&mut self) -> Result<(), StoreError> {
        if !self.unclean {
            return Ok(());
        }
        self.unclean = !truncate_log(&self.db)?;
        if self.unclean {
            tracing::warn!(
                "the custodian's database is in use: erased data remains on disk until the other \
                 process exits"
            );
        }
        Ok(())
    }

    /// Adds one job.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn add(
        &mut self,
        kind: JobKind,
        id: [u8; 32],
        version: u64,
        data: String,
    ) -> Result<(), StoreError> {
        let cursor = self.cursor()?;
        self.note(&[(kind, id, version, data)], &[], cursor)
    }

    /// The open jobs: first releases, then answers, then destructions.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn open_jobs(&self) -> Result<Vec<Job>, StoreError> {
        let mut jobs = self.jobs("WHERE ended IS NULL")?;
        jobs.sort_by_key(|job| (job.kind, job.id, job.version));
        Ok(jobs)
    }

    /// The versions of releases whose jobs ended without a post.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn never_posted(&self) -> Result<Vec<(ReleaseId, u64)>, StoreError> {
        let ended = self.jobs("WHERE kind = 'release' AND ended <> 'done'")?;
        Ok(ended.into_iter().map(|job| (ReleaseId(job.id), job.version)).collect())
    }

    /// All jobs, with their results.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn all_jobs(&self) -> Result<Vec<Job>, StoreError> {
        self.jobs("")
    }

    pub(crate) fn jobs(&self, which: &str) -> Result<Vec<Job>, StoreError> {
        let sql = format!(
            "SELECT kind, id, version, data, ended, waits FROM job {which} ORDER BY kind, id, \
             version"
        );
        let mut statement = self.db.prepare(&sql)?;
        let rows = statement.query_map([], |row| {
            let kind: String = row.get(0)?;
            Ok((kind, row.get(1)?, number(row, 2)?, row.get(3)?, row.get(4)?, row.get(5)?))
        })?;
        rows.map(|row| {
            let (kind, id, version, data, ended, waits) = row?;
            let kind = JobKind::from_name(&kind).ok_or(StoreError::Damaged { table: "job" })?;
            Ok(Job { kind, id, version, data, ended, waits })
        })
        .collect()
    }

    /// Saves the progress of a job.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn save(&self, job: &Job) -> Result<(), StoreError> {
        self.db.execute(
            "UPDATE job SET data = ?4, ended = ?5, waits = ?6 WHERE kind = ?1 AND id = ?2 AND \
             version = ?3",
            params![job.kind.name(), job.id, integer(job.version), job.data, job.ended, job.waits],
        )?;
        Ok(())
    }

    /// The handle of a patient, with the seed of its code if the code was not used yet.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn tie(&self, patient: &str) -> Result<Option<(Tie, Option<CodeSeed>)>, StoreError> {
        let found = self.db.query_row(
            "SELECT handle, salt, code FROM tie WHERE patient = ?1",
            [patient],
            |row| {
                let tie = Tie {
                    patient: patient.to_owned(),
                    handle: AccountId(row.get(0)?),
                    salt: Digest(row.get(1)?),
                };
                Ok((tie, row.get::<_, Option<[u8; 32]>>(2)?.map(Zeroizing::new)))
            },
        );
        Ok(found.optional()?)
    }

    /// All ties.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn ties(&self) -> Result<Vec<Tie>, StoreError> {
        let mut statement = self.db.prepare("SELECT patient, handle, salt FROM tie")?;
        let rows = statement.query_map([], |row| {
            Ok(Tie {
                patient: row.get(0)?,
                handle: AccountId(row.get(1)?),
                salt: Digest(row.get(2)?),
            })
        })?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    /// Links patients to handles, all at once. Existing links are replaced.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn set_ties<'a>(
        &mut self,
        ties: impl IntoIterator<Item = (&'a Tie, &'a [u8; 32])>,
    ) -> Result<(), StoreError> {
        let write = self.db.transaction()?;
        for (tie, code) in ties {
            Self::keep_replaced_tie(&write, tie)?;
            write.execute(
                "INSERT OR REPLACE INTO tie VALUES (?1, ?2, ?3, ?4)",
                params![tie.patient, tie.handle.0, tie.salt.0, code],
            )?;
        }
        write.commit()?;
        self.unclean = true;
        self.clean()
    }

    /// The versions of a dataset with a copy: version, fingerprint as JSON, and schema.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn versions(&self, label: Slug) -> Result<Vec<(u64, String, String)>, StoreError> {
        let mut statement = self.db.prepare(
            "SELECT version, fingerprint, schema FROM version WHERE label = ?1 ORDER BY version",
        )?;
        let rows = statement.query_map([label.as_str()], |row| {
            Ok((number(row, 0)?, row.get(1)?, sealed_text(row, 2)?.unwrap_or_default()))
        })?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    /// Notes a version with its copy.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn add_version(
        &self,
        label: Slug,
        version: u64,
        fingerprint: &str,
        schema: &str,
    ) -> Result<(), StoreError> {
        self.db.execute(
            "INSERT OR REPLACE INTO version VALUES (?1, ?2, ?3, ?4)",
            params![label.as_str(), integer(version), fingerprint, self.seal(label, schema)?],
        )?;
        Ok(())
    }

    /// Forgets a version whose copy was removed.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn remove_version(&self, label: Slug, version: u64) -> Result<(), StoreError> {
        self.db.execute(
            "DELETE FROM version WHERE label = ?1 AND version = ?2",
            params![label.as_str(), integer(version)],
        )?;
        Ok(())
    }

    /// The last listing of a live source, and its fault.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn source(&self, label: Slug) -> Result<Option<(String, Option<String>)>, StoreError> {
        let found = self.db.query_row(
            "SELECT seen, fault FROM source WHERE label = ?1",
            [label.as_str()],
            |row| Ok((sealed_text(row, 0)?.unwrap_or_default(), sealed_text(row, 1)?)),
        );
        Ok(found.optional()?)
    }

    /// Notes the listing and the fault of a live source.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn set_source(
        &self,
        label: Slug,
        seen: &str,
        fault: Option<&str>,
    ) -> Result<(), StoreError> {
        let fault = fault.map(|fault| self.seal(label, fault)).transpose()?;
        self.db.execute(
            "INSERT OR REPLACE INTO source VALUES (?1, ?2, ?3)",
            params![label.as_str(), self.seal(label, seen)?, fault],
        )?;
        Ok(())
    }

    /// Notes the patients in an unfinished version of a release, and replaces earlier notes.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn set_members(
        &mut self,
        given: &Given,
        dataset: [u8; 32],
        recipient: OrganisationId,
    ) -> Result<(), StoreError> {
        let write = self.db.transaction()?;
        let (release, version) = (given.release.0, integer(given.version));
        membership::clear(&write, given.release, given.version)?;
        write.execute(
            "INSERT OR REPLACE INTO given VALUES (?1, ?2, ?3, ?4, 0)",
            params![release, version, dataset, recipient.as_str()],
        )?;
        {
            let mut insert = write.prepare("INSERT INTO member VALUES (?1, ?2, ?3)")?;
            for patient in &given.patients {
                insert.execute(params![release, version, patient])?;
            }
        }
        write.commit()?;
        self.unclean = true;
        self.clean()
    }

    /// Notes that a version of a release was posted.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn set_posted(&self, release: ReleaseId, version: u64) -> Result<(), StoreError> {
        self.db.execute(
            "UPDATE given SET posted = 1 WHERE release = ?1 AND version = ?2",
            params![release.0, integer(version)],
        )?;
        Ok(())
    }

    /// The patients in a version of a release.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn members(
        &self,
        release: ReleaseId,
        version: u64,
    ) -> Result<BTreeSet<String>, StoreError> {
        Ok(membership::members(&self.db, release, version)?)
    }

    /// The patients that a recipient received in other releases of a dataset.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn given(
        &self,
        dataset: [u8; 32],
        recipient: OrganisationId,
        except: ReleaseId,
    ) -> Result<Vec<Given>, StoreError> {
        self.given_versions(dataset, recipient, except)?
            .into_iter()
            .map(|(release, version)| {
                Ok(Given { release, version, patients: self.members(release, version)? })
            })
            .collect()
    }

    pub(crate) fn given_versions(
        &self,
        dataset: [u8; 32],
        recipient: OrganisationId,
        except: ReleaseId,
    ) -> Result<Vec<(ReleaseId, u64)>, StoreError> {
        let mut statement = self.db.prepare(
            "SELECT release, version FROM given WHERE dataset = ?1 AND recipient = ?2 AND release \
             <> ?3 AND posted = 1 ORDER BY release, version",
        )?;
        let rows = statement.query_map(params![dataset, recipient.as_str(), except.0], |row| {
            Ok((ReleaseId(row.get(0)?), number(row, 1)?))
        })?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    /// The latest version of each release that was posted.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn posted(&self) -> Result<Vec<(ReleaseId, u64)>, StoreError> {
        let mut statement = self.db.prepare(
            "SELECT release, max(version) FROM given WHERE posted = 1 GROUP BY release ORDER BY \
             release",
        )?;
        let rows = statement.query_map([], |row| Ok((ReleaseId(row.get(0)?), number(row, 1)?)))?;
        Ok(rows.collect::<Result<_, _>>()?)
    }
}

/// A number in SQLite's format. Our numbers are far below its limit.
pub(crate) fn integer(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

pub(crate) fn number(row: &rusqlite::Row<'_>, at: usize) -> rusqlite::Result<u64> {
    Ok(u64::try_from(row.get::<_, i64>(at)?).unwrap_or_default())
}

/// Returns whether no other connection has prevented it.
pub(crate) fn truncate_log(db: &Connection) -> rusqlite::Result<bool> {
    db.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |row| Ok(row.get::<_, i64>(0)? == 0))
}

/// SQLite's own handler sleeps for up to 100 ms, and would miss the pause between two slices.
fn wait_for_lock(tries: i32) -> bool {
    std::thread::sleep(LOCK_POLL);
    LOCK_POLL * tries.unsigned_abs() < LOCK_TIMEOUT
}

const WRITE_SLICE: Duration = Duration::from_millis(200);
const LOCK_POLL: Duration = Duration::from_millis(2);
const LOCK_TIMEOUT: Duration = Duration::from_secs(5);

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether any file in a folder contains these bytes.
    fn is_left(folder: &Path, bytes: &[u8]) -> bool {
        std::fs::read_dir(folder).unwrap().any(|entry| {
            let content = std::fs::read(entry.unwrap().path()).unwrap();
            content.windows(bytes.len()).any(|window| window == bytes)
        })
    }

    #[test]
    fn the_seed_of_a_code_is_gone_when_the_call_that_erases_it_returns() {
        let folder = tempfile::tempdir().unwrap();
        let organisation = OrganisationId::new("hospital-1").unwrap();
        let mut store =
            Store::open(&folder.path().join("private"), ChainId([1; 32]), organisation).unwrap();
        let tie = |number: u8| Tie {
            patient: format!("patient {number}"),
            handle: AccountId([number; 32]),
            salt: Digest([0; 32]),
        };
        let seed = |number: u8| -> [u8; 32] { [[0xa5, number]; 16].concat().try_into().unwrap() };
        let (ties, seeds): (Vec<Tie>, Vec<[u8; 32]>) =
            (0..50).map(|number| (tie(number), seed(number))).unzip();
        store.set_ties(ties.iter().zip(&seeds)).unwrap();
        assert!(
            seeds.iter().all(|seed| is_left(folder.path(), seed)),
            "they are kept until they are used"
        );

        let bound: Vec<AccountId> = ties.iter().map(|tie| tie.handle).collect();
        store.note(&[], &bound, 7).unwrap();
        assert!(!seeds.iter().any(|seed| is_left(folder.path(), seed)));

        // Another code replaces this one.
        store.set_ties([(&ties[3], &seeds[3])]).unwrap();
        store.set_ties([(&ties[3], &seeds[4])]).unwrap();
        assert!(!is_left(folder.path(), &seeds[3]) && is_left(folder.path(), &seeds[4]));
    }

    #[test]
    fn what_a_reader_keeps_from_being_erased_is_erased_when_it_has_ended() {
        let folder = tempfile::tempdir().unwrap();
        let organisation = OrganisationId::new("hospital-1").unwrap();
        let path = folder.path().join("private");
        let mut store = Store::open(&path, ChainId([1; 32]), organisation).unwrap();
        store.db.busy_timeout(Duration::ZERO).unwrap();
        let tie = Tie { patient: "one".into(), handle: AccountId([1; 32]), salt: Digest([0; 32]) };
        let seed = [0x5a; 32];
        store.set_ties([(&tie, &seed)]).unwrap();
        let reader = Connection::open(&path).unwrap();
        reader.execute_batch("BEGIN; SELECT * FROM tie").unwrap();
        store.note(&[], &[tie.handle], 1).unwrap();
        assert!(is_left(folder.path(), &seed));
        drop(reader);
        store.note(&[], &[], 2).unwrap();
        assert!(!is_left(folder.path(), &seed));
    }
}
