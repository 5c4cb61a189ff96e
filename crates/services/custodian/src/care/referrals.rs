//! The referrals that a hospital has issued, in the custodian's private database.

use medveil_ledger::vocabulary::Purpose;
use medveil_ledger::{AccountId, ContractId, Digest, OrganisationId};
use rusqlite::{OptionalExtension as _, params};
use serde::{Deserialize, Serialize};

use super::CareError;
use super::permission::Basis;
use crate::store::{Store, integer, number};

/// These tables are added to older files, whose readers ignore them.
pub(crate) const TABLES: &str = "
    -- `code` is the code's digest, and `body` the referral as JSON.
    CREATE TABLE IF NOT EXISTS referral (
        id BLOB PRIMARY KEY, code BLOB NOT NULL UNIQUE, patient TEXT NOT NULL, body TEXT NOT NULL
    );
    CREATE INDEX IF NOT EXISTS referral_patient ON referral (patient);
    -- A code serves one account on the screen, and one for summaries.
    CREATE TABLE IF NOT EXISTS referral_claim (
        referral BLOB NOT NULL, summary INTEGER NOT NULL, account BLOB NOT NULL,
        since_ms INTEGER NOT NULL, PRIMARY KEY (referral, summary)
    ) WITHOUT ROWID;
";

/// An issued referral.
#[derive(Serialize, Deserialize)]
pub(super) struct Issued {
    pub(super) id: Digest,
    pub(super) code: String,
    /// The code cannot be entered from then on.
    pub(super) expires_ms: u64,
    pub(super) scope: Scope,
    pub(super) basis: Basis,
    /// The patient's birth date at the time, in case the number passes to somebody else.
    pub(super) born: Option<i32>,
}

/// Whose records may go where.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Scope {
    /// The patient's id, as their handle was tied to it.
    pub(super) patient: String,
    pub(super) contract: ContractId,
    pub(super) recipient: OrganisationId,
    pub(super) purpose: Purpose,
}

impl Store {
    pub(super) fn add_referral(&self, issued: &Issued, code: Digest) -> Result<(), CareError> {
        let body = serde_json::to_string(issued)?;
        let sql = "INSERT INTO referral VALUES (?1, ?2, ?3, ?4)";
        self.db.execute(sql, params![issued.id.0, code.0, issued.scope.patient, body])?;
        Ok(())
    }

    pub(super) fn referral(&self, id: Digest) -> Result<Option<Issued>, CareError> {
        Ok(self.referrals("id = ?1", id.0)?.pop())
    }

    pub(super) fn referral_with_code(&self, code: Digest) -> Result<Option<Issued>, CareError> {
        Ok(self.referrals("code = ?1", code.0)?.pop())
    }

    /// The patient's referrals whose codes no doctor has entered.
    pub(super) fn unclaimed_referrals(&self, patient: &str) -> Result<Vec<Issued>, CareError> {
        let unclaimed = "patient = ?1 AND NOT EXISTS (
            SELECT 1 FROM referral_claim WHERE referral_claim.referral = id AND NOT summary)";
        self.referrals(unclaimed, patient)
    }

    /// Binds a referral to an account, unless another was first.
    pub(super) fn claim_referral(
        &self,
        (id, summary): (Digest, bool),
        account: AccountId,
        now_ms: u64,
    ) -> Result<(), CareError> {
        let sql = "INSERT OR IGNORE INTO referral_claim VALUES (?1, ?2, ?3, ?4)";
        self.db.execute(sql, params![id.0, summary, account.0, integer(now_ms)])?;
        Ok(())
    }

    /// The account to which a referral is bound, and since when.
    pub(super) fn claimant(
        &self,
        (id, summary): (Digest, bool),
    ) -> Result<Option<(AccountId, u64)>, CareError> {
        let sql =
            "SELECT account, since_ms FROM referral_claim WHERE referral = ?1 AND summary = ?2";
        let found = self.db.query_row(sql, params![id.0, summary], |row| {
            Ok((AccountId(row.get(0)?), number(row, 1)?))
        });
        Ok(found.optional()?)
    }

    fn referrals(&self, which: &str, key: impl rusqlite::ToSql) -> Result<Vec<Issued>, CareError> {
        let mut query = self.db.prepare(&format!("SELECT body FROM referral WHERE {which}"))?;
        let bodies = query.query_map([key], |row| row.get::<_, String>(0))?;
        // The parser's message could quote a record number.
        let damaged = |_| CareError::failed("a stored referral is damaged");
        bodies.map(|body| serde_json::from_str(&body?).map_err(damaged)).collect()
    }
}
