//! Refusals that could not be applied. Each holds releases until a steward resolves it.
//!
//! They are kept in the custodian's private database, and the ledger gets only their anchors.

use std::collections::{BTreeSet, HashSet};

use medveil_ledger::{AccountId, Canonical as _, Digest};
use medveil_protocol::register::RecordedDecision;
use rusqlite::params;
use serde::{Deserialize, Serialize};

use super::LostChange;
use super::loose;
use crate::store::{Store, StoreError, Tie, integer, number};

/// These tables are added to older files, whose readers ignore them.
pub(crate) const TABLES: &str = "
    -- `body` is the hold as JSON.
    CREATE TABLE IF NOT EXISTS hold (
        id TEXT PRIMARY KEY, body TEXT NOT NULL, dismissed INTEGER NOT NULL
    );
    -- Refusals that were given under the id `typed` also count for `patient`.
    CREATE TABLE IF NOT EXISTS spelling (
        typed TEXT NOT NULL, patient TEXT NOT NULL, PRIMARY KEY (typed, patient)
    ) WITHOUT ROWID;
    -- Consents that add to the patient's broader ones instead of replacing them.
    CREATE TABLE IF NOT EXISTS added_consent (digest BLOB PRIMARY KEY) WITHOUT ROWID;
    -- Counts the changes of holds and spellings, so that the custodian notices them.
    CREATE TABLE IF NOT EXISTS hold_revision (one INTEGER PRIMARY KEY, number INTEGER NOT NULL);
    -- The height at which a hold last suspended the access to posted releases.
    CREATE TABLE IF NOT EXISTS suspension (one INTEGER PRIMARY KEY, height INTEGER NOT NULL);
";

/// A refusal, or something that may be one, which excludes nobody yet.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hold {
    /// The name by which a steward resolves it.
    pub id: String,
    pub cause: HoldCause,
    /// The patient's id as it was written, if it could be read.
    pub patient: Option<String>,
    /// The file that it came from.
    pub file: Option<String>,
    /// Its row in that file, counted from 1 without the header.
    pub row: Option<usize>,
    /// The field that is at fault, or the sheet or column that was skipped.
    pub field: Option<String>,
    /// The words in a skipped part that may be ids, or the ids that two datasets share.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub possible_ids: BTreeSet<String>,
    /// The id under which the refusal was given, if `patient` may be the same person.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refuser: Option<String>,
    /// The changes that a restore has lost.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lost_changes: Vec<LostChange>,
    /// The labels of the datasets whose numbers are in doubt.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub datasets: Vec<String>,
}

/// The reason for a [`Hold`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum HoldCause {
    /// Its id fits no patient of the datasets, or several.
    UnknownPatient,
    /// It names a study that no contract has.
    UnknownStudy,
    /// The row is invalid.
    UnreadableRow,
    /// The row is valid, but its import failed.
    NotImported,
    /// The row was skipped, and it denies a use or may narrow an earlier consent.
    SkippedRow,
    /// The file cannot be read.
    UnreadableFile,
    /// The file is one page of a search, and others are missing.
    MissingPages,
    /// A sheet, a remark, a note or a file beside the table was not read, and may name a patient.
    SkippedPart,
    /// The patient may be the person who refused under another number.
    PossibleDuplicate,
    /// The database is older than the ledger, and lacks holds or decisions about them.
    LostChanges,
    /// Two datasets share numbers, and nothing shows that they mean the same people.
    SharedNumbers,
    /// The records under one id disagree in name, birth date or identity number.
    ConflictingRecords,
    /// Some refusers may be in a dataset, and nothing there can be compared with them.
    UnsearchableDataset,
}

impl Hold {
    /// A hold whose id follows from `subject`, so that the same fault gives the same hold again.
    pub(super) fn new(cause: HoldCause, patient: Option<&str>, subject: &str) -> Self {
        let parts = [&[cause as u8], patient.unwrap_or_default().as_bytes(), subject.as_bytes()];
        let id = Digest::of("medveil/hold/1", &parts).to_string()[..12].to_owned();
        let patient = patient.map(str::to_owned);
        Self {
            id,
            cause,
            patient,
            file: None,
            row: None,
            field: None,
            possible_ids: BTreeSet::new(),
            refuser: None,
            lost_changes: Vec::new(),
            datasets: Vec::new(),
        }
    }

    /// Whether the custodian's review raises and ends it, and not an import.
    pub fn is_from_review(&self) -> bool {
        use HoldCause::{
            ConflictingRecords, PossibleDuplicate, SharedNumbers, UnknownPatient,
            UnsearchableDataset,
        };
        matches!(
            self.cause,
            UnknownPatient
                | PossibleDuplicate
                | SharedNumbers
                | ConflictingRecords
                | UnsearchableDataset
        )
    }

    /// Whether it has this id in any spelling, as its patient or in a skipped part.
    pub(crate) fn may_name(&self, patient: &str) -> bool {
        self.patient.iter().chain(&self.possible_ids).any(|id| loose(id) == loose(patient))
    }

    /// Whether a dismissal lasts. A failed import must hold releases each time that it fails.
    fn stays_dismissed(&self) -> bool {
        use HoldCause::{SkippedPart, SkippedRow, UnknownStudy};
        self.is_from_review() || matches!(self.cause, UnknownStudy | SkippedRow | SkippedPart)
    }
}

impl Store {
    /// The holds that nobody has resolved, oldest first.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn holds(&self) -> Result<Vec<Hold>, StoreError> {
        self.select_holds(false)
    }

    /// The pairs of numbers that a steward has found to be two people's, in both orders.
    pub(crate) fn strangers(&self) -> Result<BTreeSet<[String; 2]>, StoreError> {
        let dismissed = self.select_holds(true)?.into_iter();
        let pairs = dismissed.filter_map(|hold| hold.patient.zip(hold.refuser));
        let pairs = pairs.flat_map(|(one, other)| [[one.clone(), other.clone()], [other, one]]);
        Ok(pairs.chain(self.splits()?).collect())
    }

    /// Confirms that a possible duplicate is the person who refused. The custodian then applies the
    /// refusal, and ends the hold.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn confirm_duplicate(&self, patient: &str, refuser: &str) -> Result<(), StoreError> {
        self.change_holds(|_| self.merge_records(patient, refuser))
    }

    fn select_holds(&self, are_dismissed: bool) -> Result<Vec<Hold>, StoreError> {
        let sql = "SELECT body FROM hold WHERE dismissed = ?1 ORDER BY rowid";
        let mut statement = self.db.prepare(sql)?;
        let holds = statement.query_map([are_dismissed], |row| {
            serde_json::from_str(row.get_ref(0)?.as_str()?).map_err(|_| {
                rusqlite::Error::InvalidColumnType(0, "hold".into(), rusqlite::types::Type::Text)
            })
        })?;
        Ok(holds.collect::<Result<_, _>>()?)
    }

    /// Ends holds without excluding anybody.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn dismiss_holds(&self, holds: &[&Hold]) -> Result<(), StoreError> {
        self.change_holds(|db| {
            for hold in holds {
                let sql = match hold.stays_dismissed() {
                    true => "UPDATE hold SET dismissed = 1 WHERE id = ?1",
                    false => "DELETE FROM hold WHERE id = ?1",
                };
                db.prepare_cached(sql)?.execute([&hold.id])?;
            }
            Ok(())
        })
    }

    /// Applies the refusals under an unknown id to a patient, now and in future. The custodian
    /// then ends their hold. Both ids must be in normal form.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn assign_refusals(&self, typed: &str, patient: &str) -> Result<(), StoreError> {
        self.change_holds(|_| self.add_spelling(typed, patient))
    }

    /// Whether a dataset has or had an id, or a steward has assigned its refusals.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn knows_id(&self, id: &str) -> Result<bool, StoreError> {
        Ok(self.has_had_records(id)?
            || !self.column_links(id)?.is_empty()
            || !self.assigned(id)?.is_empty())
    }

    /// Marks a consent as an addition to the patient's broader ones. Call it before recording it.
    pub(crate) fn keep_broader(
        &self,
        patient: &str,
        consent: &RecordedDecision,
    ) -> Result<(), StoreError> {
        let mut insert =
            self.db.prepare_cached("INSERT OR IGNORE INTO added_consent VALUES (?1)")?;
        insert.execute([consent_digest(patient, consent)])?;
        Ok(())
    }

    pub(super) fn keeps_broader(
        &self,
        patient: &str,
        consent: &RecordedDecision,
    ) -> Result<bool, StoreError> {
        let mut query = self.db.prepare_cached("SELECT 1 FROM added_consent WHERE digest = ?1")?;
        Ok(query.exists([consent_digest(patient, consent)])?)
    }

    /// Adds some holds and removes others, in one step.
    pub(super) fn replace_holds(&self, ended: &[&str], added: &[Hold]) -> Result<(), StoreError> {
        if ended.is_empty() && added.is_empty() {
            return Ok(());
        }
        let write = self.db.unchecked_transaction()?;
        self.count_hold_change()?;
        // The steward may have dismissed one since it was read, and that must last.
        for id in ended {
            let sql = "DELETE FROM hold WHERE id = ?1 AND NOT dismissed";
            write.prepare_cached(sql)?.execute([id])?;
        }

        // After a restore, the review raises its own holds again, and an ended hold only returns.
        let mut needs_anchor = false;
        for hold in added {
            needs_anchor |= self.insert_hold(hold)? && !hold.is_from_review();
        }
        if needs_anchor {
            self.add_anchor()?;
        }
        Ok(write.commit()?)
    }

    /// Returns whether the hold is new.
    pub(super) fn insert_hold(&self, hold: &Hold) -> Result<bool, StoreError> {
        let body = serde_json::to_string(hold).expect("a hold has only text and numbers");
        let mut insert = self.db.prepare_cached("INSERT OR IGNORE INTO hold VALUES (?1, ?2, 0)")?;
        Ok(insert.execute(params![hold.id, body])? > 0)
    }

    /// Ends the holds on a patient's faulty rows, after a new refusal of theirs was recorded.
    pub(crate) fn note_refusal(&self, patient: &str) -> Result<(), StoreError> {
        let holds = self.holds()?;
        let ended = holds.iter().filter(|hold| is_answered_by_refusal(hold, patient));
        self.replace_holds(&ended.map(|hold| hold.id.as_str()).collect::<Vec<_>>(), &[])
    }

    /// The ids of the holds that stay dismissed.
    pub(crate) fn dismissed_holds(&self) -> Result<HashSet<String>, StoreError> {
        let mut statement = self.db.prepare("SELECT id FROM hold WHERE dismissed")?;
        Ok(statement.query_map([], |row| row.get(0))?.collect::<Result<_, _>>()?)
    }

    /// Notes pairs of an id as it was typed and the patient's real one.
    pub(super) fn add_spellings(&self, pairs: &[(&str, String)]) -> Result<(), StoreError> {
        let write = self.db.unchecked_transaction()?;
        pairs.iter().try_for_each(|(typed, patient)| self.add_spelling(typed, patient))?;
        Ok(write.commit()?)
    }

    fn add_spelling(&self, typed: &str, patient: &str) -> Result<(), StoreError> {
        let mut insert =
            self.db.prepare_cached("INSERT OR IGNORE INTO spelling VALUES (?1, ?2)")?;
        insert.execute([typed, patient])?;
        Ok(())
    }

    /// The patients for whom the refusals under another id count.
    pub(crate) fn assigned(&self, typed: &str) -> Result<BTreeSet<String>, StoreError> {
        let mut query = self.db.prepare_cached("SELECT patient FROM spelling WHERE typed = ?1")?;
        Ok(query.query_map([typed], |row| row.get(0))?.collect::<Result<_, _>>()?)
    }

    /// The handles that were issued under another spelling or number of a patient, each tied to
    /// the id for which its refusals also count.
    pub(crate) fn respelt_ties(&self) -> Result<Vec<Tie>, StoreError> {
        let mut statement = self.db.prepare(
            "SELECT spelling.patient, handle, salt FROM spelling JOIN tie ON tie.patient = typed
             UNION ALL
             SELECT spelling.patient, handle, salt FROM spelling
             JOIN extra_tie ON extra_tie.patient = typed",
        )?;
        let rows = statement.query_map([], |row| {
            let (handle, salt) = (AccountId(row.get(1)?), Digest(row.get(2)?));
            Ok(Tie { patient: row.get(0)?, handle, salt })
        })?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    pub(super) fn note_suspension(&self, height: u64) -> Result<(), StoreError> {
        self.db.execute("REPLACE INTO suspension VALUES (1, ?1)", [integer(height)])?;
        Ok(())
    }

    /// Whether a hold has suspended releases at this height or later.
    pub(crate) fn has_suspended_since(&self, height: u64) -> Result<bool, StoreError> {
        let mut query = self.db.prepare_cached("SELECT 1 FROM suspension WHERE height >= ?1")?;
        Ok(query.exists([integer(height)])?)
    }

    pub(super) fn hold_revision(&self) -> Result<u64, StoreError> {
        let sql = "SELECT coalesce(max(number), 0) FROM hold_revision";
        Ok(self.db.query_row(sql, [], |row| number(row, 0))?)
    }

    pub(super) fn count_hold_change(&self) -> Result<(), StoreError> {
        let sql = "INSERT INTO hold_revision VALUES (1, 1)
                   ON CONFLICT (one) DO UPDATE SET number = number + 1";
        self.db.execute(sql, [])?;
        Ok(())
    }

    /// Stores a steward's decision, with its anchor.
    pub(crate) fn change_holds(
        &self,
        change: impl FnOnce(&rusqlite::Connection) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        let write = self.db.unchecked_transaction()?;
        self.count_hold_change()?;
        change(&write)?;
        self.add_anchor()?;
        Ok(write.commit()?)
    }
}

/// Whether a new refusal of a patient stands in for the row of a hold.
fn is_answered_by_refusal(hold: &Hold, patient: &str) -> bool {
    !hold.is_from_review()
        && hold.patient.as_deref().is_some_and(|held| loose(held) == loose(patient))
}

fn consent_digest(patient: &str, consent: &RecordedDecision) -> [u8; 32] {
    Digest::of("medveil/added-consent/1", &[patient.as_bytes(), &consent.encode()]).0
}

#[cfg(test)]
mod tests {
    use medveil_ledger::{ChainId, OrganisationId};

    use super::*;

    #[test]
    fn a_dismissal_outlasts_a_review_that_had_read_the_hold_before() {
        let (folder, owner) = (tempfile::tempdir().unwrap(), OrganisationId::new("one").unwrap());
        let store = Store::open(&folder.path().join("db"), ChainId([3; 32]), owner).unwrap();
        let hold = Hold::new(HoldCause::UnknownPatient, Some("P1"), "");
        store.replace_holds(&[], std::slice::from_ref(&hold)).unwrap();
        store.dismiss_holds(&[&hold]).unwrap();
        store.replace_holds(&[&hold.id], &[]).unwrap();
        assert!(store.dismissed_holds().unwrap().contains(&hold.id));
    }
}
