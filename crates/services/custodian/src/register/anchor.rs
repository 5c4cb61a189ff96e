//! Anchors holds and the steward's decisions on the ledger, so that a restore cannot hide their
//! loss.
//!
//! ```text
//!  import raises a hold --+--> a random token, stored with the change --> audit.notarise
//!  steward decides -------+                                                     |
//!                                  a token that the database lacks <-- compare -+
//!                                     '--> a hold about anybody, until the steward dismisses it
//! ```
//!
//! A token is random, so it tells nothing about a patient. A database that has a token also has all
//! earlier changes, so only the newest is posted. Each posted token is compared on its own: unlike
//! a counter, later changes cannot make up for a lost one.

use std::collections::BTreeMap;
use std::fmt;

use chrono::DateTime;
use medveil_ledger::action::{AuditNotarise, ConsentRecord};
use medveil_ledger::state::coverage::Coverage;
use medveil_ledger::state::key;
use medveil_ledger::state::register::permits_key;
use medveil_ledger::state::trail::{Reason, Step, TrailEntry};
use medveil_ledger::vocabulary::Purpose;
use medveil_ledger::{Canonical, Digest, Key, ObjectRef, OrganisationId, Outcome};
use rusqlite::{OptionalExtension as _, params};
use serde::{Deserialize, Serialize};

use super::recorder::lock_file;
use super::{Hold, HoldCause};
use crate::custodian::Custodian;
use crate::error::CustodianError;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, LedgerError, Reader, latest, version};
use crate::recovery::UNKNOWN_SALT;
use crate::retry;
use crate::store::{Store, StoreError, integer, number};
use crate::vault::Vault;

/// These tables are added to older files, whose readers ignore them.
pub(crate) const TABLES: &str = "
    -- A token for each change that cannot be rebuilt.
    CREATE TABLE IF NOT EXISTS anchor (
        number INTEGER PRIMARY KEY, token BLOB NOT NULL UNIQUE, is_posted INTEGER NOT NULL
    );
    -- The last entry of the ledger's log of tokens that was compared with `anchor`.
    CREATE TABLE IF NOT EXISTS anchor_cursor (one INTEGER PRIMARY KEY, entry INTEGER NOT NULL);
";

/// A change of holds, or a steward's decision, that the ledger knows and the database lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LostChange {
    /// The block in which it was anchored.
    pub height: u64,
    /// The time of that block, if the node has it.
    pub time_ms: Option<u64>,
}

impl fmt::Display for LostChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let time_ms = self.time_ms.and_then(|time_ms| i64::try_from(time_ms).ok());
        match time_ms.and_then(DateTime::from_timestamp_millis) {
            Some(time) => write!(f, "{}", time.format("%Y-%m-%d %H:%M UTC")),
            None => write!(f, "#{}", self.height),
        }
    }
}

impl Store {
    /// The action that anchors the latest change; `None` if the ledger has it.
    ///
    /// # Errors
    /// The ledger or the database cannot be read.
    pub fn due_anchor(
        &self,
        ledger: &dyn Reader,
        hospital: OrganisationId,
    ) -> Result<Option<AuditNotarise>, CustodianError> {
        self.compare_anchors(ledger, hospital)?;
        Ok(self.unposted_token()?.map(|details| AuditNotarise {
            object: anchor_log(ledger, hospital),
            step: Step::Correct,
            reason: Reason::Maintenance,
            details,
        }))
    }

    /// Raises a hold if the ledger has new tokens that this database lacks.
    ///
    /// # Errors
    /// The ledger or the database cannot be read.
    pub fn compare_anchors(
        &self,
        ledger: &dyn Reader,
        hospital: OrganisationId,
    ) -> Result<(), CustodianError> {
        let log = anchor_log(ledger, hospital);
        let last = latest::<TrailEntry>(ledger, &log)?.map_or(0, |entry| entry.version);

        // Another process may compare the same entries meanwhile, and only one notes the result.
        loop {
            let compared = self.anchor_cursor()?;
            if compared >= last {
                return Ok(());
            }

            // Any member can write to a log, so only the hospital's own entries count.
            let mut heights = BTreeMap::new();
            for number in compared + 1..=last {
                let entry = version::<TrailEntry>(ledger, &log, number)?
                    .ok_or_else(|| LedgerError(format!("audit log entry {number} is missing")))?;
                if entry.value.organisation == hospital {
                    heights.entry(entry.value.details).or_insert(entry.height);
                }
            }

            let mut lost = Vec::new();
            for (token, height) in heights {
                if !self.note_posted_token(token)? {
                    lost.push(LostChange { height, time_ms: ledger.time_ms(height).ok() });
                }
            }
            lost.sort_unstable();
            self.note_comparison(compared, last, lost, ledger.tip()?.height)?;
        }
    }

    /// The lost changes that the steward has not settled, oldest first.
    pub(crate) fn lost_changes(&self) -> Result<Vec<LostChange>, StoreError> {
        let sql = "SELECT lost.value ->> 'height', lost.value ->> 'time_ms'
                   FROM hold, json_each(hold.body, '$.lost_changes') AS lost
                   WHERE NOT hold.dismissed ORDER BY 1";
        let mut statement = self.db.prepare_cached(sql)?;
        let rows = statement.query_map([], |row| {
            let time_ms = row.get::<_, Option<i64>>(1)?.map(i64::unsigned_abs);
            Ok(LostChange { height: number(row, 0)?, time_ms })
        })?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    /// Notes a change that must be anchored. Call it in the transaction that makes the change.
    pub(crate) fn add_anchor(&self) -> Result<(), StoreError> {
        self.db.execute("INSERT INTO anchor (token, is_posted) VALUES (randomblob(32), 0)", [])?;
        Ok(())
    }

    fn unposted_token(&self) -> Result<Option<Digest>, StoreError> {
        let sql = "SELECT token FROM anchor
                   WHERE number = (SELECT max(number) FROM anchor) AND NOT is_posted";
        Ok(self.db.query_row(sql, [], |row| row.get(0).map(Digest)).optional()?)
    }

    /// Returns whether the token is one of this database.
    fn note_posted_token(&self, token: Digest) -> Result<bool, StoreError> {
        Ok(self.db.execute("UPDATE anchor SET is_posted = 1 WHERE token = ?1", [token.0])? > 0)
    }

    /// The last entry that was compared. The first call notes what earlier versions have stored.
    fn anchor_cursor(&self) -> Result<u64, StoreError> {
        let sql = "SELECT entry FROM anchor_cursor";
        if let Some(entry) = self.db.query_row(sql, [], |row| number(row, 0)).optional()? {
            return Ok(entry);
        }
        let write = self.db.unchecked_transaction()?;
        write.execute("INSERT OR IGNORE INTO anchor_cursor VALUES (1, 0)", [])?;
        let links =
            "SELECT 1 FROM tie WHERE salt = ?1 UNION SELECT 1 FROM extra_tie WHERE salt = ?1";
        let has_links = write.prepare(links)?.exists([UNKNOWN_SALT.0])?;
        if has_links || self.hold_revision()? > 0 {
            self.add_anchor()?;
        }
        write.commit()?;
        Ok(0)
    }

    /// Moves the cursor and raises the hold in one step, unless the cursor has moved meanwhile.
    fn note_comparison(
        &self,
        from: u64,
        to: u64,
        lost_changes: Vec<LostChange>,
        height: u64,
    ) -> Result<(), StoreError> {
        let write = self.db.unchecked_transaction()?;
        let sql = "UPDATE anchor_cursor SET entry = ?2 WHERE entry = ?1";
        let has_moved = write.execute(sql, params![integer(from), integer(to)])? > 0;
        if has_moved && !lost_changes.is_empty() {
            let hold = Hold::new(HoldCause::LostChanges, None, &format!("{from}-{to}"));
            self.insert_hold(&Hold { lost_changes, ..hold })?;
            self.count_hold_change()?;
            // A lost hold may have suspended releases, which must not be destroyed for that.
            self.note_suspension(height)?;
        }
        Ok(write.commit()?)
    }
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Anchors the changes whose commands could not, and notes which are lost.
    pub(crate) fn anchor_changes(&mut self) -> Result<(), CustodianError> {
        let hospital = self.ledger.organisation();
        let is_due = self.store.due_anchor(&self.ledger, hospital)?.is_some();
        self.recovery.lost_changes = self.store.lost_changes()?;
        let must_suspend = self.recovery.lacks_decisions && (is_due || self.has_new_doubts()?);
        if !is_due && !must_suspend {
            return Ok(());
        }

        // A running import anchors its own holds.
        let (lock, height) = (lock_file(&self.settings.folder)?, self.ledger.tip()?.height);
        if !retry::is_due(&self.ledger, self.recovery.anchor_at)? || lock.try_lock().is_err() {
            return Ok(());
        }
        let mut outcomes = Vec::new();
        if let Some(anchor) = self.store.due_anchor(&self.ledger, hospital)? {
            outcomes.push(self.act(anchor)?);
        }
        if must_suspend && let Some(suspension) = self.suspension_without_register()? {
            outcomes.push(self.act(suspension)?);
        }
        for outcome in outcomes {
            if let Outcome::Refused(refusal) = outcome {
                tracing::warn!(name = %refusal.name, "cannot bring holds onto the ledger");
                self.recovery.anchor_at = retry::after(height);
            }
        }
        Ok(())
    }

    /// Whether something has happened that an incomplete register cannot apply. It rejects new
    /// refusals, which then become holds, and a merge may extend a refusal that it has lost.
    fn has_new_doubts(&self) -> Result<bool, CustodianError> {
        let log = anchor_log(&self.ledger, self.ledger.organisation());
        let changed_at = latest::<TrailEntry>(&self.ledger, &log)?.map(|anchor| anchor.height);
        Ok(changed_at > self.posted_register()?.map(|batch| batch.height)
            || self.store.holds()?.iter().any(|hold| !hold.is_from_review()))
    }

    /// The batch that suspends all posted releases; `None` if one has since the last anchor.
    ///
    /// An incomplete register cannot make a batch, so this one repeats the root and the counts that
    /// the ledger has.
    fn suspension_without_register(&self) -> Result<Option<ConsentRecord>, LedgerError> {
        let (hospital, everything) = (self.ledger.organisation(), Purpose::NoRestriction);
        let coverage: Coverage = read(&self.ledger, &key::coverage(&hospital, everything))?;
        let anchor = latest::<TrailEntry>(&self.ledger, &anchor_log(&self.ledger, hospital))?;
        if anchor.is_none_or(|anchor| anchor.height < coverage.denied_at) {
            return Ok(None);
        }
        let Some(posted) = self.posted_register()? else { return Ok(None) };
        Ok(Some(ConsentRecord {
            batch: posted.version + 1,
            root: posted.value.root,
            permits: read(&self.ledger, &permits_key(&hospital))?,
            denied: [everything].into(),
            after_loss: false,
        }))
    }
}

/// The audit log of a hospital's tokens. Its name needs no key, so an empty folder finds it too.
fn anchor_log(ledger: &dyn Reader, hospital: OrganisationId) -> ObjectRef {
    let parts = [&ledger.chain().0[..], hospital.as_str().as_bytes()];
    ObjectRef::external(Digest::of("medveil/hold-anchors/1", &parts))
}

/// A value of the state that has no versions.
fn read<T: Canonical + Default>(ledger: &dyn Reader, key: &Key) -> Result<T, LedgerError> {
    let Some(bytes) = ledger.get(key)? else { return Ok(T::default()) };
    T::decode(&bytes).map_err(|error| LedgerError(format!("invalid value: {error}")))
}
