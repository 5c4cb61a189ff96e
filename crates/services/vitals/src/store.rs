//! Devices and readings on disk, in one database that only its owner can read.
//!
//! Several threads and commands open it at once, each for itself.

use std::path::{Path, PathBuf};
use std::time::Duration;

use medveil_ledger::{AccessId, AccountId, Slug};
use rusqlite::{Connection, OptionalExtension as _, Row, Transaction, TransactionBehavior, params};

use crate::device::Device;
use crate::message::{Reading, Revision};
use crate::sign::Sign;
use crate::trouble::Trouble;

/// The database of a folder.
pub struct Store {
    pub(crate) database: Connection,
    pub(crate) folder: PathBuf,
    /// The key for the random choices of plans.
    pub(crate) key: [u8; 32],
    /// Tells this folder from others of the hospital, at the broker and in custody.
    pub(crate) name: String,
}

/// Why a folder cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    #[error("the readings cannot be read or written: {0}")]
    Database(#[from] rusqlite::Error),
    #[error("{0}: {1}")]
    File(PathBuf, std::io::Error),
    /// It was made by another version.
    #[error("the folder was written by another version")]
    Version,
    /// Another gateway runs in it.
    #[error("another process serves this folder")]
    InUse,
    /// No device was ever paired in it.
    #[error("{0}: no device was paired in this folder")]
    Empty(PathBuf),
}

/// How a device is doing.
#[derive(Debug)]
pub struct Standing {
    pub device: Device,
    /// The number of readings that were taken.
    pub readings: u64,
    /// Whether it sends no new readings.
    pub silent: bool,
    /// How often it had each trouble.
    pub troubles: Vec<(Trouble, u64)>,
}

/// Something that a doctor is told.
pub(crate) struct Entry {
    pub(crate) id: i64,
    pub(crate) arrived_ms: i64,
    pub(crate) time_ms: i64,
    pub(crate) content: Content,
    pub(crate) revision: Option<Revision>,
}

pub(crate) enum Content {
    /// With the usual distance between the device's readings.
    Reading(Reading, i64),
    /// With the end of a gap.
    Trouble(Trouble, Option<i64>),
}

const FILE: &str = "vitals.sqlite";

/// The version of the tables.
const VERSION: i64 = 2;

/// The tables of version 1.
const TABLES: &str = "
CREATE TABLE about (key BLOB, name TEXT);
CREATE TABLE devices (
    name TEXT PRIMARY KEY, patient BLOB, secret BLOB, by_broker INTEGER, every INTEGER,
    since INTEGER,
    -- When the last reading was taken; the latest time of a reading.
    heard INTEGER, newest INTEGER, readings INTEGER DEFAULT 0, silent INTEGER DEFAULT 0
) WITHOUT ROWID;
CREATE INDEX devices_of_patient ON devices (patient);
-- Readings and troubles in the order of their arrival. No number is used twice.
CREATE TABLE entries (
    id INTEGER PRIMARY KEY AUTOINCREMENT, patient BLOB, device TEXT, arrived INTEGER, time INTEGER,
    sign TEXT, value INTEGER, every INTEGER, trouble TEXT, until INTEGER
);
CREATE INDEX entries_of_patient ON entries (patient);
-- The times of the readings of the last day, without values.
CREATE TABLE seen (
    time INTEGER, device TEXT, sign TEXT, entry INTEGER, PRIMARY KEY (time, device, sign)
) WITHOUT ROWID;
CREATE TABLE troubles (
    device TEXT, trouble TEXT, count INTEGER, told INTEGER, PRIMARY KEY (device, trouble)
) WITHOUT ROWID;
-- The accesses whose viewing has begun.
CREATE TABLE used (access BLOB PRIMARY KEY, until INTEGER) WITHOUT ROWID;
-- The entries after those of the batch before, up to `last`. `object` is set once it is in custody.
CREATE TABLE batches (
    number INTEGER PRIMARY KEY, last INTEGER, readings INTEGER, made INTEGER, object TEXT
);
";

/// Version 2. A revision is a new entry, since the `original` may already be in custody.
const REVISIONS: &str = "
ALTER TABLE entries ADD original INTEGER;
ALTER TABLE entries ADD withdrawn INTEGER;
ALTER TABLE seen ADD revision INTEGER;
PRAGMA user_version = 2;
";

const DEVICE: &str = "name, patient, secret, by_broker, every, since";

impl Store {
    /// Opens a folder, or makes it. `random` is the key of a new one.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn create(folder: &Path, random: [u8; 32]) -> Result<Store, StoreError> {
        make_private(folder)?;
        let mut database = connect(folder)?;
        let transaction = database.transaction_with_behavior(TransactionBehavior::Immediate)?;
        if version(&transaction)? == 0 {
            let name = medveil_ledger::Digest::of("medveil/vitals-folder/1", &[&random]);
            transaction.execute_batch(TABLES)?;
            let about = params![random, hex::encode(&name.0[..4])];
            transaction.execute("INSERT INTO about VALUES (?1, ?2)", about)?;
            transaction.pragma_update(None, "user_version", 1)?;
        }
        transaction.commit()?;
        Store::open(folder)
    }

    /// Opens a folder that exists.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn open(folder: &Path) -> Result<Store, StoreError> {
        if !folder.join(FILE).exists() {
            return Err(StoreError::Empty(folder.to_owned()));
        }
        let mut database = connect(folder)?;
        if version(&database)? == 1 {
            let transaction = database.transaction_with_behavior(TransactionBehavior::Immediate)?;
            // Another process may have migrated it meanwhile.
            if version(&transaction)? == 1 {
                transaction.execute_batch(REVISIONS)?;
            }
            transaction.commit()?;
        }
        if version(&database)? != VERSION {
            return Err(StoreError::Version);
        }
        let about = |row: &Row<'_>| Ok((row.get(0)?, row.get(1)?));
        let (key, name) = database.query_row("SELECT key, name FROM about", [], about)?;
        Ok(Store { database, folder: folder.to_owned(), key, name })
    }

    /// Pairs a device. Returns `false` if one with its name is paired already.
    ///
    /// # Errors
    /// The disk.
    pub fn pair(&self, device: &Device) -> Result<bool, StoreError> {
        let Device { name, patient, secret, by_broker, every_ms, since_ms } = device;
        let added = self.database.execute(
            &format!(
                "INSERT OR IGNORE INTO devices ({DEVICE}, heard) VALUES (?1, ?2, ?3, ?4, ?5, ?6, \
                 ?6)"
            ),
            params![name.as_str(), patient.0, secret, by_broker, every_ms, since_ms],
        )?;
        Ok(added > 0)
    }

    /// Ends a pairing. The readings stay their patient's. Returns `false` if there is none.
    ///
    /// # Errors
    /// The disk.
    pub fn unpair(&mut self, name: Slug) -> Result<bool, StoreError> {
        let transaction = self.begin()?;
        transaction.execute("DELETE FROM troubles WHERE device = ?1", [name.as_str()])?;
        let removed =
            transaction.execute("DELETE FROM devices WHERE name = ?1", [name.as_str()])?;
        transaction.commit()?;
        self.empty_log()?;
        Ok(removed > 0)
    }

    /// Moves the write-ahead log into the file. SQLite overwrites deleted rows there, but not in
    /// the log. It waits for readers; if one stays for long, the next call completes it.
    pub(crate) fn empty_log(&self) -> Result<(), StoreError> {
        let checkpoint = "PRAGMA wal_checkpoint(TRUNCATE)";
        if self.database.query_row(checkpoint, [], |row| row.get(0))? {
            tracing::warn!(
                "the folder is in use: erased data remains on disk until the other process exits"
            );
        }
        Ok(())
    }

    /// How all devices are doing.
    ///
    /// # Errors
    /// The disk.
    pub fn standings(&self) -> Result<Vec<Standing>, StoreError> {
        let mut select =
            self.database.prepare(&format!("SELECT {DEVICE}, readings, silent FROM devices"))?;
        let mut rows = select.query([])?;
        let mut standings = Vec::new();
        while let Some(row) = rows.next()? {
            let (device, readings) = (device_of(row)?, row.get::<_, i64>(6)? as u64);
            let troubles = self.troubles(device.name.as_str())?;
            standings.push(Standing { device, readings, silent: row.get(7)?, troubles });
        }
        Ok(standings)
    }

    /// The number of messages that came from no paired device.
    ///
    /// # Errors
    /// The disk.
    pub fn strangers(&self) -> Result<u64, StoreError> {
        Ok(self.troubles("")?.iter().map(|(_, count)| count).sum())
    }

    fn troubles(&self, device: &str) -> Result<Vec<(Trouble, u64)>, StoreError> {
        let mut select = self
            .database
            .prepare_cached("SELECT trouble, count FROM troubles WHERE device = ?1")?;
        let of =
            |row: &Row<'_>| Ok((parsed(row, 0, Trouble::named)?, row.get::<_, i64>(1)? as u64));
        Ok(select.query_map([device], of)?.collect::<Result<_, _>>()?)
    }

    /// A transaction that writes.
    pub(crate) fn begin(&mut self) -> rusqlite::Result<Transaction<'_>> {
        self.database.transaction_with_behavior(TransactionBehavior::Immediate)
    }

    /// The number of the newest entry.
    pub(crate) fn newest(&self) -> rusqlite::Result<i64> {
        self.database.query_row("SELECT coalesce(max(id), 0) FROM entries", [], |row| row.get(0))
    }

    /// At most `most` entries of a patient after one number, and up to another.
    pub(crate) fn entries(
        &self,
        patient: AccountId,
        (after, last): (i64, i64),
        most: usize,
    ) -> rusqlite::Result<Vec<Entry>> {
        let mut select = self.database.prepare_cached(
            "SELECT sign, value, time, id, arrived, every, trouble, until, withdrawn FROM entries
             WHERE patient = ?1 AND id > ?2 AND id <= ?3 ORDER BY id LIMIT ?4",
        )?;
        let entry = |row: &Row<'_>| {
            let content = match row.get::<_, Option<i64>>(1)? {
                Some(_) => Content::Reading(reading_of(row)?, row.get(5)?),
                None => Content::Trouble(parsed(row, 6, Trouble::named)?, row.get(7)?),
            };
            Ok(Entry {
                id: row.get(3)?,
                arrived_ms: row.get(4)?,
                time_ms: row.get(2)?,
                content,
                revision: revision_in(row, 8)?,
            })
        };
        select.query_map(params![patient.0, after, last, most as i64], entry)?.collect()
    }

    /// The number of a patient's devices, and of the silent ones among them.
    pub(crate) fn devices_of(&self, patient: AccountId) -> rusqlite::Result<(i64, i64)> {
        self.database
            .prepare_cached(
                "SELECT count(*), coalesce(sum(silent), 0) FROM devices WHERE patient = ?1",
            )?
            .query_row([patient.0], |row| Ok((row.get(0)?, row.get(1)?)))
    }

    /// Uses an access up. Returns `false` if it was used before.
    pub(crate) fn use_up(&self, access: AccessId, until_ms: u64) -> rusqlite::Result<bool> {
        let row = params![access.0, i64::try_from(until_ms).unwrap_or(i64::MAX)];
        Ok(self.database.execute("INSERT OR IGNORE INTO used VALUES (?1, ?2)", row)? > 0)
    }
}

/// The device with this name, and the latest time of its readings.
pub(crate) fn device(
    database: &Connection,
    name: &str,
) -> rusqlite::Result<Option<(Device, Option<i64>)>> {
    database
        .prepare_cached(&format!("SELECT {DEVICE}, newest FROM devices WHERE name = ?1"))?
        .query_row([name], |row| Ok((device_of(row)?, row.get(6)?)))
        .optional()
}

fn device_of(row: &Row<'_>) -> rusqlite::Result<Device> {
    Ok(Device {
        name: parsed(row, 0, |name| Slug::new(name).ok())?,
        patient: AccountId(row.get(1)?),
        secret: row.get(2)?,
        by_broker: row.get(3)?,
        every_ms: row.get(4)?,
        since_ms: row.get(5)?,
    })
}

/// The reading of a row that begins with sign, value and time.
pub(crate) fn reading_of(row: &Row<'_>) -> rusqlite::Result<Reading> {
    let sign = parsed(row, 0, Sign::named)?;
    Ok(Reading { sign, hundredths: row.get(1)?, time_ms: row.get(2)? })
}

/// Reads the column `withdrawn`, which is null unless the entry is a revision.
pub(crate) fn revision_in(row: &Row<'_>, column: usize) -> rusqlite::Result<Option<Revision>> {
    let withdrawn: Option<bool> = row.get(column)?;
    Ok(withdrawn.map(|withdrawn| if withdrawn { Revision::Withdrawn } else { Revision::Corrected }))
}

fn parsed<T>(row: &Row<'_>, column: usize, parse: fn(&str) -> Option<T>) -> rusqlite::Result<T> {
    let unknown = || rusqlite::types::FromSqlError::InvalidType.into();
    parse(&row.get::<_, String>(column)?).ok_or_else(unknown)
}

fn connect(folder: &Path) -> rusqlite::Result<Connection> {
    let database = Connection::open(folder.join(FILE))?;
    database.busy_timeout(Duration::from_secs(30))?;
    // Committed data are on the disk, and deleted data are not.
    database.execute_batch(
        "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA secure_delete = ON;",
    )?;
    Ok(database)
}

fn version(database: &Connection) -> rusqlite::Result<i64> {
    database.pragma_query_value(None, "user_version", |row| row.get(0))
}

/// Makes a folder that only its owner can enter.
fn make_private(folder: &Path) -> Result<(), StoreError> {
    let made = std::fs::create_dir_all(folder);
    #[cfg(unix)]
    let made = made.and_then(|()| {
        std::fs::set_permissions(folder, std::os::unix::fs::PermissionsExt::from_mode(0o700))
    });
    made.map_err(|error| StoreError::File(folder.to_owned(), error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_secret_of_a_device_is_in_no_file_once_it_is_unpaired() {
        let folder = tempfile::tempdir().unwrap();
        let mut store = Store::create(folder.path(), [1; 32]).unwrap();
        let (name, secret) = (Slug::new("watch-1").unwrap(), *b"sixteen secrets!");
        let patient = AccountId([2; 32]);
        let device = Device { name, patient, secret, by_broker: false, every_ms: 1, since_ms: 1 };
        let is_there = || {
            let mut files = folder.path().read_dir().unwrap().map(|file| file.unwrap().path());
            files.any(|file| std::fs::read(file).unwrap().windows(16).any(|it| it == secret))
        };
        assert!(store.pair(&device).unwrap() && is_there());
        assert!(store.unpair(name).unwrap() && !is_there());
    }
}
