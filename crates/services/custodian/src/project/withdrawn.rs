//! The pseudonyms that a recipient must delete: all that were ever delivered, without the present.
//!
//! The list follows from the stored cohorts of all deliveries, and not from the list before it. So
//! it survives a restore, or is known to be incomplete. An incomplete list is never stated.

use std::collections::BTreeSet;
use std::path::Path;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_ledger::ReleaseId;
use rusqlite::{Connection, OpenFlags, Params, params};

use crate::files::private_file;
use crate::membership;
use crate::store::{StoreError, integer, number};

/// These tables are added to older files, whose readers ignore them.
pub(crate) const TABLES: &str = "
    -- The pseudonyms of a release, with the last version that had them. `patient` is empty if it
    -- is unknown. `version` is 0 for those known only from a list of withdrawn patients.
    CREATE TABLE IF NOT EXISTS alias (
        release BLOB NOT NULL, pseudonym TEXT NOT NULL, patient TEXT NOT NULL,
        version INTEGER NOT NULL, PRIMARY KEY (release, pseudonym, patient)
    ) WITHOUT ROWID;
    -- The versions whose pseudonyms are in `alias`.
    CREATE TABLE IF NOT EXISTS aliased (
        release BLOB NOT NULL, version INTEGER NOT NULL, PRIMARY KEY (release, version)
    ) WITHOUT ROWID;
    -- Patients who have withdrawn from a version while the next could not be posted.
    CREATE TABLE IF NOT EXISTS leaver (
        release BLOB NOT NULL, version INTEGER NOT NULL, patient TEXT NOT NULL,
        ordered INTEGER NOT NULL, PRIMARY KEY (release, version, patient)
    ) WITHOUT ROWID;
    -- The time since which the recipient of a version cannot be told of a withdrawal.
    CREATE TABLE IF NOT EXISTS untold (
        release BLOB NOT NULL, version INTEGER NOT NULL, since_ms INTEGER NOT NULL,
        PRIMARY KEY (release, version)
    ) WITHOUT ROWID;
";

/// The pseudonyms that the recipient of a release must delete. `version` is the release's latest
/// on the ledger. The custodian in `folder` may be running.
///
/// Returns `None` if they cannot all be named, as after a restore.
///
/// # Errors
/// [`StoreError`] if the custodian's database cannot be read.
pub fn deletion_list(
    folder: &Path,
    release: ReleaseId,
    version: u64,
) -> Result<Option<BTreeSet<String>>, StoreError> {
    let db = Connection::open_with_flags(private_file(folder), OpenFlags::SQLITE_OPEN_READ_ONLY)?;
    // All reads see one state.
    let snapshot = db.unchecked_transaction()?;
    History::new(&snapshot, release).withdrawn(version)
}

/// A pseudonym with its patient, who is empty if unknown.
#[derive(PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub(crate) struct Alias {
    pub(super) pseudonym: String,
    pub(super) patient: String,
}

/// The recorded pseudonyms of a release, as they go into custody.
#[derive(BorshSerialize, BorshDeserialize)]
pub(crate) struct RecordedAliases {
    versions: BTreeSet<u64>,
    /// Each with the last version that had it.
    aliases: Vec<(Alias, u64)>,
}

/// What the database knows of the deliveries of one release.
pub(crate) struct History<'a> {
    db: &'a Connection,
    release: [u8; 32],
}

impl<'a> History<'a> {
    pub(crate) fn new(db: &'a Connection, release: ReleaseId) -> Self {
        Self { db, release: release.0 }
    }

    /// The list while `latest` is the latest version; `None` if it would be incomplete.
    pub(super) fn withdrawn(&self, latest: u64) -> Result<Option<BTreeSet<String>>, StoreError> {
        let leavers = self.leavers(latest)?;
        if !self.is_recorded(latest)? {
            // Nobody has left a first delivery that is still in use.
            let is_untouched = latest == 1 && leavers.is_empty() && self.has_cohort(1)?;
            return Ok(is_untouched.then(BTreeSet::new));
        }
        let staying = &self.members(latest)? - &leavers;
        if !self.names_all_but(&staying, latest)? || !self.names(&leavers, latest)? {
            return Ok(None);
        }

        let sql = "SELECT pseudonym FROM alias WHERE release = ?1 GROUP BY pseudonym \
                   HAVING max(version) < ?2";
        let gone = self.texts(sql, params![self.release, integer(latest)])?;
        Ok(Some(&gone | &self.pseudonyms_of(&leavers)?))
    }

    /// Every pseudonym that is known.
    pub(super) fn pseudonyms(&self) -> Result<BTreeSet<String>, StoreError> {
        self.texts("SELECT pseudonym FROM alias WHERE release = ?1", [self.release])
    }

    pub(super) fn pseudonyms_of(
        &self,
        patients: &BTreeSet<String>,
    ) -> Result<BTreeSet<String>, StoreError> {
        let sql = "SELECT pseudonym, patient FROM alias WHERE release = ?1";
        let mut statement = self.db.prepare(sql)?;
        let mut found = BTreeSet::new();
        for row in statement.query_map([self.release], |row| Ok((row.get(0)?, row.get(1)?)))? {
            let (pseudonym, patient): (String, String) = row?;
            found.extend(patients.contains(&patient).then_some(pseudonym));
        }
        Ok(found)
    }

    /// Whether the pseudonyms are known of all who were in a version up to `last` and do not stay.
    pub(crate) fn names_all_but(
        &self,
        staying: &BTreeSet<String>,
        last: u64,
    ) -> Result<bool, StoreError> {
        let recorded = self.recorded()?;
        // A plan may give no pseudonyms at all.
        if !recorded.is_empty() && !self.has_pseudonyms()? {
            return Ok(true);
        }
        let unrecorded = Vec::from_iter((1..=last).filter(|version| !recorded.contains(version)));
        if unrecorded.is_empty() {
            return Ok(true);
        }

        let known = staying | &self.named_patients()?;
        for version in unrecorded {
            if !self.has_cohort(version)? || !self.members(version)?.is_subset(&known) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Whether these patients of a recorded version can be deleted by their pseudonyms. One who
    /// has none, while all pseudonyms have a patient, was suppressed.
    fn names(&self, patients: &BTreeSet<String>, version: u64) -> Result<bool, StoreError> {
        if patients.is_empty() || patients.is_subset(&self.named_patients()?) {
            return Ok(true);
        }
        let sql = "SELECT 1 FROM alias WHERE release = ?1 AND version = ?2 AND patient = ''";
        Ok(self.has_pseudonyms()? && !self.exists(sql, version)?)
    }

    /// The posted versions whose pseudonyms are not recorded.
    pub(super) fn unrecorded(&self) -> Result<BTreeSet<u64>, StoreError> {
        self.versions(
            "SELECT version FROM given WHERE release = ?1 AND posted = 1 \
             EXCEPT SELECT version FROM aliased WHERE release = ?1",
        )
    }

    /// Records the pseudonyms of a version. Its own list may name some of a release that it
    /// continues.
    pub(super) fn record(
        &self,
        version: u64,
        aliases: &BTreeSet<Alias>,
        listed: &BTreeSet<String>,
    ) -> Result<(), StoreError> {
        let write = self.db.unchecked_transaction()?;
        for Alias { pseudonym, patient } in aliases {
            self.add(pseudonym, patient, version)?;
        }
        for pseudonym in listed {
            self.add(pseudonym, "", 0)?;
        }
        self.set_recorded(version)?;
        Ok(write.commit()?)
    }

    pub(crate) fn export(&self) -> Result<RecordedAliases, StoreError> {
        let sql = "SELECT pseudonym, patient, version FROM alias WHERE release = ?1";
        let mut statement = self.db.prepare(sql)?;
        let rows = statement.query_map([self.release], |row| {
            Ok((Alias { pseudonym: row.get(0)?, patient: row.get(1)? }, number(row, 2)?))
        })?;
        let aliases = rows.collect::<Result<_, _>>()?;
        Ok(RecordedAliases { versions: self.recorded()?, aliases })
    }

    /// Adds what was [exported](Self::export), all at once.
    pub(crate) fn import(&self, recorded: &RecordedAliases) -> Result<(), StoreError> {
        let write = self.db.unchecked_transaction()?;
        for (Alias { pseudonym, patient }, version) in &recorded.aliases {
            self.add(pseudonym, patient, *version)?;
        }
        recorded.versions.iter().try_for_each(|version| self.set_recorded(*version))?;
        Ok(write.commit()?)
    }

    /// Takes the list in the `latest` delivery for the pseudonyms of lost earlier ones. Its owner
    /// may have lost some in a former restore, so it must have one for each patient who has left.
    pub(crate) fn complete_from_list(&self, latest: u64) -> Result<(), StoreError> {
        if !self.is_recorded(latest)? {
            return Ok(());
        }
        let known = &self.members(latest)? | &self.named_patients()?;
        let mut unnamed = BTreeSet::new();
        for version in 1..latest {
            if !self.has_cohort(version)? {
                return Ok(());
            }
            unnamed.extend(&self.members(version)? - &known);
        }

        let sql = "SELECT pseudonym FROM alias WHERE release = ?1 GROUP BY pseudonym \
                   HAVING max(version) < ?2 AND max(patient) = ''";
        if self.texts(sql, params![self.release, integer(latest)])?.len() >= unnamed.len() {
            (1..latest).try_for_each(|version| self.set_recorded(version))?;
        }
        Ok(())
    }

    /// Forgets which patient had which pseudonym, for a release that is destroyed. Its list stays.
    pub(crate) fn forget_patients(&self, latest: u64) -> Result<(), StoreError> {
        let write = self.db.unchecked_transaction()?;
        let list = self.withdrawn(latest)?;
        write.execute("DELETE FROM alias WHERE release = ?1", [self.release])?;
        write.execute("DELETE FROM leaver WHERE release = ?1", [self.release])?;
        match list {
            Some(list) => list.iter().try_for_each(|pseudonym| self.add(pseudonym, "", 0))?,
            None => _ = write.execute("DELETE FROM aliased WHERE release = ?1", [self.release])?,
        }
        Ok(write.commit()?)
    }

    pub(super) fn add_leavers(
        &self,
        version: u64,
        patients: &BTreeSet<String>,
    ) -> Result<(), StoreError> {
        let write = self.db.unchecked_transaction()?;
        for patient in patients {
            let sql = "INSERT OR IGNORE INTO leaver VALUES (?1, ?2, ?3, 0)";
            write.execute(sql, params![self.release, integer(version), patient])?;
        }
        Ok(write.commit()?)
    }

    /// The number of a version's leavers whose deletion is not ordered.
    pub(super) fn unordered_leavers(&self, version: u64) -> Result<u64, StoreError> {
        let sql = "SELECT count(*) FROM leaver WHERE release = ?1 AND version = ?2 AND ordered = 0";
        Ok(self.db.query_row(sql, params![self.release, integer(version)], |row| number(row, 0))?)
    }

    pub(super) fn set_ordered(&self, version: u64) -> Result<(), StoreError> {
        let sql = "UPDATE leaver SET ordered = 1 WHERE release = ?1 AND version = ?2";
        self.db.execute(sql, params![self.release, integer(version)])?;
        Ok(())
    }

    /// The time at which a withdrawal from a version was first found untold, which may be now.
    pub(super) fn untold_since(&self, version: u64, now_ms: u64) -> Result<u64, StoreError> {
        let (release, version) = (self.release, integer(version));
        let sql = "INSERT OR IGNORE INTO untold VALUES (?1, ?2, ?3)";
        self.db.execute(sql, params![release, version, integer(now_ms)])?;
        let sql = "SELECT since_ms FROM untold WHERE release = ?1 AND version = ?2";
        Ok(self.db.query_row(sql, params![release, version], |row| number(row, 0))?)
    }

    /// Whether the patients of a posted version are known.
    pub(super) fn has_cohort(&self, version: u64) -> Result<bool, StoreError> {
        let sql = "SELECT 1 FROM given WHERE release = ?1 AND version = ?2 AND posted = 1";
        self.exists(sql, version)
    }

    fn is_recorded(&self, version: u64) -> Result<bool, StoreError> {
        self.exists("SELECT 1 FROM aliased WHERE release = ?1 AND version = ?2", version)
    }

    fn recorded(&self) -> Result<BTreeSet<u64>, StoreError> {
        self.versions("SELECT version FROM aliased WHERE release = ?1")
    }

    fn set_recorded(&self, version: u64) -> Result<(), StoreError> {
        let sql = "INSERT OR IGNORE INTO aliased VALUES (?1, ?2)";
        self.db.execute(sql, params![self.release, integer(version)])?;
        Ok(())
    }

    /// The patients who have a pseudonym.
    fn named_patients(&self) -> Result<BTreeSet<String>, StoreError> {
        self.texts("SELECT patient FROM alias WHERE release = ?1 AND patient <> ''", [self.release])
    }

    fn has_pseudonyms(&self) -> Result<bool, StoreError> {
        self.exists("SELECT 1 FROM alias WHERE release = ?1 AND version > ?2", 0)
    }

    pub(super) fn leavers(&self, version: u64) -> Result<BTreeSet<String>, StoreError> {
        let sql = "SELECT patient FROM leaver WHERE release = ?1 AND version = ?2";
        self.texts(sql, params![self.release, integer(version)])
    }

    fn members(&self, version: u64) -> Result<BTreeSet<String>, StoreError> {
        Ok(membership::members(self.db, ReleaseId(self.release), version)?)
    }

    fn add(&self, pseudonym: &str, patient: &str, version: u64) -> Result<(), StoreError> {
        let sql = "INSERT INTO alias VALUES (?1, ?2, ?3, ?4) \
                   ON CONFLICT DO UPDATE SET version = max(version, excluded.version)";
        let values = params![self.release, pseudonym, patient, integer(version)];
        self.db.prepare_cached(sql)?.execute(values)?;
        Ok(())
    }

    fn exists(&self, sql: &str, version: u64) -> Result<bool, StoreError> {
        Ok(self.db.prepare_cached(sql)?.exists(params![self.release, integer(version)])?)
    }

    fn versions(&self, sql: &str) -> Result<BTreeSet<u64>, StoreError> {
        let mut statement = self.db.prepare_cached(sql)?;
        let rows = statement.query_map([self.release], |row| number(row, 0))?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    fn texts(&self, sql: &str, values: impl Params) -> Result<BTreeSet<String>, StoreError> {
        let mut statement = self.db.prepare(sql)?;
        let rows = statement.query_map(values, |row| row.get(0))?;
        Ok(rows.collect::<Result<_, _>>()?)
    }
}
