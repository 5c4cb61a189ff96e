//! Moves batches of readings from the disk to encrypted storage.
//!
//! The bounds of a batch are noted before it is written. So after a crash the same bytes go under
//! the same label again, and no reading is in two batches or in none.

use std::fs::File;
use std::io::{BufWriter, Write as _};
use std::path::Path;

use medveil_ledger::{AccountId, CustodyId, Slug};
use rusqlite::{OptionalExtension as _, Row, params};
use serde_json::json;

use crate::intake::OLDEST_MS;
use crate::message::Revision;
use crate::store::{Store, StoreError, reading_of, revision_in};

/// The custody of the consortium.
pub trait Vault: Send {
    /// Puts a folder into custody as the first version of the object with this label, unless that
    /// is done already.
    ///
    /// # Errors
    /// Why it cannot be done now.
    fn deposit(&self, folder: &Path, label: Slug) -> Result<CustodyId, String>;
}

/// Why readings are not in custody yet.
#[derive(Debug, thiserror::Error)]
pub enum SealError {
    /// The folder.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The consortium.
    #[error("{0}")]
    Custody(String),
}

/// Readings that are in custody together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Batch {
    /// The label of the object.
    pub label: Slug,
    /// The number of readings.
    pub readings: u64,
    /// The time by which all of them had arrived, in milliseconds since 1970.
    pub made_ms: i64,
}

/// The entries after one number, and up to another.
type Span = (i64, i64);

/// The file of a batch.
pub const FILE: &str = "Observation.ndjson";

/// How far back a viewing begins. Sealed readings stay on the disk for this time.
pub(crate) const SHOWN_MS: i64 = 3_600_000;

/// The most readings of a batch: about 500 MB.
const MOST: i64 = 1_000_000;

impl Store {
    /// Puts the readings that have arrived by now into custody.
    pub(crate) fn seal(&self, vault: &dyn Vault, now_ms: i64) -> Result<Vec<Batch>, SealError> {
        let (mut sealed, newest) = (Vec::new(), self.newest().map_err(StoreError::from)?);
        let folder = self.folder.join("sealing");
        let file_fault = |error| StoreError::File(folder.clone(), error);
        while let Some((number, range)) = self.next_batch(newest, now_ms)? {
            std::fs::create_dir_all(&folder).map_err(file_fault)?;
            self.write(&folder.join(FILE), range)?;
            let kept = vault.deposit(&folder, self.label(number));
            std::fs::remove_dir_all(&folder).map_err(file_fault)?;
            let batch = self.database.query_row(
                "UPDATE batches SET object = ?2 WHERE number = ?1 RETURNING number, readings, made",
                params![number, kept.map_err(SealError::Custody)?.to_string()],
                |row| self.batch(row),
            );
            sealed.push(batch.map_err(StoreError::from)?);
        }
        Ok(sealed)
    }

    /// The batches that are in custody, and the number of readings that are not.
    ///
    /// # Errors
    /// The disk.
    pub fn sealed(&self) -> Result<(Vec<Batch>, u64), StoreError> {
        let mut select = self
            .database
            .prepare("SELECT number, readings, made FROM batches WHERE object IS NOT NULL")?;
        let batches = select.query_map([], |row| self.batch(row))?.collect::<Result<_, _>>()?;
        let count = "SELECT count(value) FROM entries WHERE id > ?1";
        let waiting: i64 =
            self.database.query_row(count, [self.last_sealed()?], |row| row.get(0))?;
        Ok((batches, waiting as u64))
    }

    /// Erases what is sealed and no longer shown.
    pub(crate) fn erase(&self, now_ms: i64) -> Result<(), StoreError> {
        let erased = self.database.execute(
            "DELETE FROM entries WHERE (id <= ?1 OR value IS NULL) AND id < coalesce(
                (SELECT id FROM entries WHERE arrived >= ?2 ORDER BY id LIMIT 1), ?3)",
            [self.last_sealed()?, now_ms - SHOWN_MS, i64::MAX],
        )?;
        // Twice as long as needed, in case the clock is put back.
        self.database.execute("DELETE FROM seen WHERE time < ?1", [now_ms - 2 * OLDEST_MS])?;
        self.database.execute("DELETE FROM used WHERE until < ?1", [now_ms - OLDEST_MS])?;
        if erased > 0 {
            self.empty_log()?;
        }
        Ok(())
    }

    /// The batch that was begun, or a new one: its number and its entries.
    fn next_batch(&self, newest: i64, now_ms: i64) -> Result<Option<(i64, Span)>, StoreError> {
        let after = self.last_sealed()?;
        self.database.execute(
            "INSERT INTO batches (last, readings, made) SELECT max(id), count(*), ?4 FROM (
                SELECT id FROM entries WHERE id > ?1 AND id <= ?2 AND value IS NOT NULL
                ORDER BY id LIMIT ?3
             ) HAVING count(*) > 0 AND NOT EXISTS (SELECT 1 FROM batches WHERE object IS NULL)",
            [after, newest, MOST, now_ms],
        )?;
        let begun = "SELECT number, last FROM batches WHERE object IS NULL";
        let of = |row: &Row<'_>| Ok((row.get(0)?, (after, row.get(1)?)));
        Ok(self.database.query_row(begun, [], of).optional()?)
    }

    fn write(&self, path: &Path, (after, last): Span) -> Result<(), StoreError> {
        let fault = |error| StoreError::File(path.to_owned(), error);
        let mut file = BufWriter::new(File::create(path).map_err(fault)?);
        let mut select = self.database.prepare(
            "SELECT sign, value, time, coalesce(original, id), patient, device, withdrawn
             FROM entries
             WHERE id > ?1 AND id <= ?2 AND value IS NOT NULL ORDER BY id",
        )?;
        let mut rows = select.query([after, last])?;
        while let Some(row) = rows.next()? {
            let (id, patient) = (row.get::<_, i64>(3)?, AccountId(row.get(4)?));
            let mut observation = reading_of(row)?.observation();
            observation["id"] = json!(format!("{}-{id}", self.name));
            observation["subject"] = json!({ "reference": format!("Patient/{patient}") });
            observation["device"] = json!({ "identifier": { "value": row.get::<_, String>(5)? } });
            match revision_in(row, 6)? {
                Some(Revision::Corrected) => observation["status"] = json!("corrected"),
                Some(Revision::Withdrawn) => {
                    observation["status"] = json!("entered-in-error");
                    if let Some(members) = observation.as_object_mut() {
                        members.remove("valueQuantity");
                    }
                }
                None => {}
            }
            writeln!(file, "{observation}").map_err(fault)?;
        }
        file.flush().map_err(fault)
    }

    fn last_sealed(&self) -> rusqlite::Result<i64> {
        let last = "SELECT coalesce(max(last), 0) FROM batches WHERE object IS NOT NULL";
        self.database.query_row(last, [], |row| row.get(0))
    }

    fn label(&self, number: i64) -> Slug {
        Slug::new(&format!("vitals-{}-{number}", self.name)).expect("digits and hyphens are a slug")
    }

    fn batch(&self, row: &Row<'_>) -> rusqlite::Result<Batch> {
        let readings = row.get::<_, i64>(1)? as u64;
        Ok(Batch { label: self.label(row.get(0)?), readings, made_ms: row.get(2)? })
    }
}

#[cfg(test)]
mod tests {
    use std::cell::{Cell, RefCell};

    use super::*;
    use crate::intake::tests::{NOW, paired, revise, send, told};
    use crate::trouble::Trouble;

    /// Notes all that it is given, also when it then fails.
    #[derive(Default)]
    struct Members {
        given: RefCell<Vec<(Slug, String)>>,
        away: Cell<bool>,
    }

    impl Vault for Members {
        fn deposit(&self, folder: &Path, label: Slug) -> Result<CustodyId, String> {
            let text = std::fs::read_to_string(folder.join(FILE)).unwrap();
            self.given.borrow_mut().push((label, text));
            if self.away.get() { Err("away".to_owned()) } else { Ok(CustodyId([9; 32])) }
        }
    }

    #[test]
    fn readings_leave_the_disk_only_after_they_are_in_custody_once() {
        let ((folder, mut store), members) = (paired(), Members::default());
        assert_eq!(store.seal(&members, NOW).unwrap(), []);
        send(&mut store, 70, NOW, NOW);
        members.away.set(true);
        assert!(matches!(store.seal(&members, NOW), Err(SealError::Custody(_))));
        send(&mut store, 71, NOW + 1, NOW + 1);
        let later = NOW + 2 * SHOWN_MS;
        store.erase(later).unwrap();
        assert_eq!((told(&store), store.sealed().unwrap().1), (vec![Ok(70), Ok(71)], 2));

        members.away.set(false);
        let mut store = Store::open(folder.path()).unwrap();
        assert_eq!(store.seal(&members, later).unwrap().len(), 2);
        let given = members.given.take();
        assert_eq!(given[0], given[1]);
        assert!(given[1].0 != given[2].0 && given.iter().all(|it| it.1.lines().count() == 1));
        store.erase(NOW + SHOWN_MS).unwrap();
        assert_eq!(told(&store).len(), 2);
        store.erase(later).unwrap();
        assert_eq!((told(&store), store.sealed().unwrap().1), (vec![], 0));
        assert_eq!(send(&mut store, 70, NOW, later), Some(Trouble::Duplicate));
        assert!(!folder.path().join("sealing").exists());
    }

    #[test]
    fn corrections_and_withdrawals_follow_their_reading_into_custody() {
        let ((_folder, mut store), members) = (paired(), Members::default());
        assert_eq!(revise(&mut store, "entered-in-error", 80), Some(Trouble::Status));
        for (status, value) in [("final", 180), ("corrected", 80), ("entered-in-error", 80)] {
            assert_eq!(revise(&mut store, status, value), None);
            assert_eq!(revise(&mut store, status, value), Some(Trouble::Duplicate));
            store.seal(&members, NOW).unwrap();
            let (_, text) = members.given.take().remove(0);
            let sealed: serde_json::Value = serde_json::from_str(&text).unwrap();
            assert_eq!(sealed["id"], format!("{}-2", store.name));
            assert_eq!(sealed["status"], status);
            let expected = (status != "entered-in-error").then_some(value as f64);
            assert_eq!(sealed["valueQuantity"]["value"].as_f64(), expected);
        }
    }
}
