//! The tokens by which the hospitals of a study tell each other who has left it.
//!
//! A token is a hash of the members' evaluation of an identity. So it means something only to a
//! hospital that has had the same person evaluated for the same study, and it gives no pseudonym.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_ledger::{DatasetId, Digest, ReleaseId};
use medveil_quorum::oprf::Output;
use rusqlite::{Connection, OpenFlags, params};

use crate::files::private_file;
use crate::store::{Store, StoreError, integer, number};

/// It is added to older files, whose readers ignore it.
pub(crate) const TABLE: &str = "
    -- The patients of all versions of a linked release, and those who left its study by name.
    -- `date_ms` is the day on which one left or returned.
    CREATE TABLE IF NOT EXISTS linked_patient (
        release BLOB NOT NULL, patient TEXT NOT NULL, dataset BLOB NOT NULL, study BLOB NOT NULL,
        token BLOB NOT NULL, has_left INTEGER NOT NULL DEFAULT 0, date_ms INTEGER,
        PRIMARY KEY (release, patient)
    ) WITHOUT ROWID;
    CREATE INDEX IF NOT EXISTS linked_token ON linked_patient (token);
    CREATE INDEX IF NOT EXISTS linked_leaver ON linked_patient (study) WHERE date_ms IS NOT NULL;
";

/// What a hospital tells the others about a person who has left a study.
///
/// A return is stated too. So a list that a restore has shortened brings nobody back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct StudyWithdrawal {
    /// The person's token in the study.
    pub token: Digest,
    /// Whether the patient has since lifted the refusal.
    pub has_returned: bool,
    /// The day of the withdrawal or the return, as midnight UTC in milliseconds since 1970.
    pub date_ms: u64,
}

/// A release whose pseudonyms are those of a study.
#[derive(Clone, Copy)]
pub(crate) struct LinkedRelease {
    pub(crate) id: ReleaseId,
    pub(crate) dataset: DatasetId,
    pub(crate) study: Digest,
}

/// The withdrawals from a study at the custodian in `folder`, which may be running.
///
/// # Errors
/// [`StoreError`] if the custodian's database cannot be read.
pub fn study_withdrawals(folder: &Path, study: Digest) -> Result<Vec<StudyWithdrawal>, StoreError> {
    let db = Connection::open_with_flags(private_file(folder), OpenFlags::SQLITE_OPEN_READ_ONLY)?;
    // A person may have several numbers and releases, and has returned only if all agree.
    let mut statement = db.prepare(
        "SELECT token, NOT max(has_left),
                coalesce(min(date_ms) FILTER (WHERE has_left), max(date_ms))
         FROM linked_patient WHERE study = ?1 AND date_ms IS NOT NULL
         GROUP BY token ORDER BY token",
    )?;
    let rows = statement.query_map([study.0], |row| {
        let (token, has_returned) = (Digest(row.get(0)?), row.get(1)?);
        Ok(StudyWithdrawal { token, has_returned, date_ms: number(row, 2)? })
    })?;
    Ok(rows.collect::<Result<_, _>>()?)
}

/// The token of an evaluated identity.
pub(super) fn token(output: &Output) -> Digest {
    Digest::of("medveil/withdrawal-token/1", &[output.as_slice()])
}

impl Store {
    /// Notes the tokens of patients, by their record numbers. `None` unlinks a patient.
    pub(super) fn set_tokens<'a>(
        &self,
        LinkedRelease { id, dataset, study }: LinkedRelease,
        tokens: impl Iterator<Item = (&'a String, Option<Digest>)>,
    ) -> Result<(), StoreError> {
        let write = self.db.unchecked_transaction()?;
        for (patient, token) in tokens {
            let Some(token) = token else {
                let sql = "DELETE FROM linked_patient WHERE release = ?1 AND patient = ?2";
                write.prepare_cached(sql)?.execute(params![id.0, patient])?;
                continue;
            };
            let sql = "INSERT INTO linked_patient VALUES (?1, ?2, ?3, ?4, ?5, 0, NULL)
                       ON CONFLICT DO UPDATE SET token = ?5 WHERE token <> ?5";
            let values = params![id.0, patient, dataset.0, study.0, token.0];
            write.prepare_cached(sql)?.execute(values)?;
        }
        Ok(write.commit()?)
    }

    /// The tokens of a release's patients, by their record numbers.
    pub(super) fn tokens(&self, release: ReleaseId) -> Result<Vec<(String, Digest)>, StoreError> {
        let sql = "SELECT patient, token FROM linked_patient WHERE release = ?1";
        let mut statement = self.db.prepare(sql)?;
        let rows =
            statement.query_map([release.0], |row| Ok((row.get(0)?, Digest(row.get(1)?))))?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    pub(super) fn has_tokens(&self, release: ReleaseId) -> Result<bool, StoreError> {
        let sql = "SELECT 1 FROM linked_patient WHERE release = ?1";
        Ok(self.db.prepare_cached(sql)?.exists([release.0])?)
    }

    pub(super) fn has_token(&self, release: ReleaseId, patient: &str) -> Result<bool, StoreError> {
        let sql = "SELECT 1 FROM linked_patient WHERE release = ?1 AND patient = ?2";
        Ok(self.db.prepare_cached(sql)?.exists(params![release.0, patient])?)
    }

    /// The register's ids of this hospital's patients with a token.
    pub(crate) fn patients_with_token(
        &self,
        token: Digest,
    ) -> Result<BTreeSet<String>, StoreError> {
        let sql = "SELECT dataset, patient FROM linked_patient WHERE token = ?1";
        let mut statement = self.db.prepare_cached(sql)?;
        let mut ids = BTreeSet::new();
        for row in statement.query_map([token.0], |row| Ok((row.get(0)?, row.get(1)?)))? {
            let (dataset, patient): ([u8; 32], String) = row?;
            ids.insert(self.issuer(DatasetId(dataset))?.id(&patient).into_owned());
        }
        Ok(ids)
    }

    /// The record numbers of those who have left a release's study, and have not returned.
    pub(super) fn study_leavers(
        &self,
        LinkedRelease { id, study, .. }: LinkedRelease,
    ) -> Result<BTreeSet<String>, StoreError> {
        let mut statement = self.db.prepare_cached(
            "SELECT patient FROM linked_patient INDEXED BY linked_leaver
             WHERE study = ?1 AND date_ms IS NOT NULL AND release = ?2 AND has_left",
        )?;
        let rows = statement.query_map([study.0, id.0], |row| row.get(0))?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    /// Notes that patients have left or returned, each on a day. Others than those with a token are
    /// ignored.
    pub(super) fn set_left(
        &self,
        release: ReleaseId,
        has_left: bool,
        days: &BTreeMap<String, u64>,
    ) -> Result<(), StoreError> {
        let write = self.db.unchecked_transaction()?;
        for (patient, date_ms) in days {
            // A return is never dated before its withdrawal, which other hospitals compare it with.
            let sql = "UPDATE linked_patient
                       SET has_left = ?3, date_ms = max(coalesce(date_ms, 0), ?4)
                       WHERE release = ?1 AND patient = ?2 AND has_left <> ?3";
            let values = params![release.0, patient, has_left, integer(*date_ms)];
            write.prepare_cached(sql)?.execute(values)?;
        }
        Ok(write.commit()?)
    }
}
