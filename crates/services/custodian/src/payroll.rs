//! Distributes earnings among patients.
//!
//! The ledger knows what the patients of each release have earned together. Only their hospital
//! knows who they are, so its custodian makes the payroll of each settlement, keeps it in its
//! private file, and posts the digest (PAY-9).
//!
//! A payroll follows from the settlement, the lists of the releases and the dataset's key. Made
//! again after a crash or from a backup, it has the same lines with the same references.

use std::collections::BTreeMap;
use std::path::Path;

use medveil_ledger::action::SettlementDistribute;
use medveil_ledger::state::book::Pool;
use medveil_ledger::state::settlement::Settlement;
use medveil_ledger::{
    AccountId, Canonical as _, Digest, Event, FactValue, OrganisationId, Outcome,
};
use rusqlite::{OptionalExtension as _, params};

use crate::custodian::Custodian;
use crate::error::CustodianError;
use crate::files::private_file;
use crate::interrupt::{Interrupt, Point};
use crate::ledger::{Ledger, LedgerError, Reader, latest};
use crate::persons::{Issuer, StoredIssuer as _};
use crate::retry;
use crate::store::{Store, StoreError, integer, number};
use crate::vault::Vault;

/// The earnings of each patient of a hospital from one settlement.
#[derive(Clone, PartialEq, Eq)]
pub struct Payroll {
    pub settlement: Digest,
    /// The amounts, by the patients' ids in the hospital's records.
    pub lines: BTreeMap<String, Earning>,
}

/// One patient's earning from one settlement.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Earning {
    /// The amount in fen.
    pub fen: u64,
    /// The reference of the payment, or the code of the voucher. Only the hospital can tell whose
    /// it is.
    pub reference: [u8; 12],
}

impl Earning {
    /// The reference for people. Letters come first, so that no spreadsheet takes it for a number.
    pub fn code(&self) -> String {
        format!("MV{}", hex::encode_upper(self.reference))
    }
}

impl std::fmt::Debug for Payroll {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Payroll").field("settlement", &self.settlement).finish_non_exhaustive()
    }
}

/// The pools of a hospital's patients in a settlement.
///
/// # Errors
/// [`LedgerError`].
pub fn pools(
    ledger: &dyn Reader,
    settlement: &Settlement,
    hospital: OrganisationId,
) -> Result<Vec<Pool>, LedgerError> {
    let count = settlement.patients.get(&hospital).map_or(0, |part| part.pools);
    let key = |number| Pool::key(&settlement.contract, settlement.period, hospital, number);
    let keys: Vec<_> = (1..=count).map(key).collect();
    let mut pools = Vec::with_capacity(keys.len());
    for keys in keys.chunks(1024) {
        for bytes in ledger.get_all(keys)? {
            let pool = bytes.and_then(|bytes| Pool::decode(&bytes).ok());
            pools.push(pool.ok_or_else(|| LedgerError("a pool cannot be read".to_owned()))?);
        }
    }
    Ok(pools)
}

impl Payroll {
    /// Divides each pool evenly among the patients of its release. `secret` hides whose references
    /// are whose. Returns `None` if the store lacks the list of a release.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn divide(
        store: &Store,
        settlement: Digest,
        pools: &[Pool],
        secret: &[u8; 32],
    ) -> Result<Option<Self>, StoreError> {
        let mut sums: BTreeMap<String, u64> = BTreeMap::new();
        for pool in pools {
            let patients = store.members(pool.release, pool.version)?;
            let issuer = Issuer::of_release(&store.db, pool.release)?;
            let count = patients.len() as u64;
            if count == 0 {
                return Ok(None);
            }
            // The odd fen go to a run of patients that begins elsewhere each time.
            let drawn = Digest::of("medveil/odd-fen/1", &[secret, &settlement.0, &pool.release.0]);
            let start = u64::from_be_bytes(std::array::from_fn(|at| drawn.0[at])) % count;
            for (place, patient) in (start..).zip(patients) {
                let fen = pool.fen / count + u64::from(place % count < pool.fen % count);
                if fen > 0 {
                    *sums.entry(issuer.id(&patient).into_owned()).or_default() += fen;
                }
            }
        }
        let line = |(patient, fen): (String, u64)| {
            let parts = [&secret[..], &settlement.0, patient.as_bytes()];
            let code = Digest::of("medveil/payroll-reference/1", &parts);
            (patient, Earning { fen, reference: std::array::from_fn(|at| code.0[at]) })
        };
        Ok(Some(Payroll { settlement, lines: sums.into_iter().map(line).collect() }))
    }

    /// The sum in fen.
    pub fn fen(&self) -> u64 {
        self.lines.values().map(|line| line.fen).sum()
    }

    /// The digest on the ledger. It covers references and amounts in the order of the references,
    /// so an auditor can check a list without patients against it.
    pub fn digest(&self) -> Digest {
        let line = |line: &Earning| [&line.reference[..], &line.fen.to_be_bytes()].concat();
        let mut lines: Vec<Vec<u8>> = self.lines.values().map(line).collect();
        lines.sort_unstable();
        Digest::of("medveil/payroll/1", &[&self.settlement.0, &lines.concat()])
    }
}

impl Store {
    /// Keeps a payroll, whole or not at all.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn set_payroll(&mut self, payroll: &Payroll) -> Result<(), StoreError> {
        let write = self.db.transaction()?;
        {
            let mut insert = write.prepare("INSERT INTO earning VALUES (?1, ?2, ?3, ?4)")?;
            for (patient, Earning { fen, reference }) in &payroll.lines {
                insert.execute(params![payroll.settlement.0, patient, integer(*fen), reference])?;
            }
        }
        Ok(write.commit()?)
    }

    /// The payroll of a settlement, if it was made.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn payroll(&self, settlement: Digest) -> Result<Option<Payroll>, StoreError> {
        let sql = "SELECT patient, fen, reference FROM earning WHERE settlement = ?1";
        let mut statement = self.db.prepare(sql)?;
        let rows = statement.query_map([settlement.0], |row| Ok((row.get(0)?, earning(row)?)))?;
        let lines: BTreeMap<String, Earning> = rows.collect::<Result<_, _>>()?;
        Ok((!lines.is_empty()).then_some(Payroll { settlement, lines }))
    }

    /// Notes the settlement of an event `settlement.closed`. Noting it again changes nothing.
    pub(crate) fn note_settlement(&self, event: &Event) -> Result<(), StoreError> {
        if let Some(FactValue::Bytes(id)) = event.fact("settlement") {
            self.db.execute("INSERT OR IGNORE INTO payroll VALUES (?1, 0, NULL)", [id])?;
        }
        Ok(())
    }

    /// The settlements that are not dealt with, each with the height of its last attempt.
    fn open_payrolls(&self) -> Result<Vec<(Digest, Option<i64>)>, StoreError> {
        let sql = "SELECT settlement, tried FROM payroll WHERE done = 0";
        let mut statement = self.db.prepare_cached(sql)?;
        let rows = statement.query_map([], |row| Ok((Digest(row.get(0)?), row.get(1)?)))?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    fn note_attempt(&self, settlement: Digest, done: bool, height: u64) -> Result<(), StoreError> {
        let sql = "UPDATE payroll SET done = ?2, tried = ?3 WHERE settlement = ?1";
        self.db.execute(sql, params![settlement.0, done, integer(height)])?;
        Ok(())
    }
}

/// The earnings of the patient with a handle, by settlement; `None` if the handle is tied to no
/// patient here. It only reads the private file in the custodian's folder, so it may be called
/// while the custodian works.
///
/// # Errors
/// [`StoreError`].
pub fn earnings(
    folder: &Path,
    handle: AccountId,
) -> Result<Option<Vec<(Digest, Earning)>>, StoreError> {
    let store = Store::read_only(&private_file(folder))?;
    let (db, sql) = (&store.db, "SELECT patient FROM tie WHERE handle = ?1");
    let patient: Option<String> = db.query_row(sql, [handle.0], |row| row.get(0)).optional()?;
    let Some(patient) = patient else { return Ok(None) };
    let sql = "SELECT settlement, fen, reference FROM earning WHERE patient = ?1";
    let (mut statement, mut found) = (db.prepare(sql)?, Vec::new());
    for id in store.ids_of_person(&patient)? {
        for row in statement.query_map([id], |row| Ok((Digest(row.get(0)?), earning(row)?)))? {
            found.push(row?);
        }
    }
    Ok(Some(found))
}

fn earning(row: &rusqlite::Row<'_>) -> rusqlite::Result<Earning> {
    Ok(Earning { fen: number(row, 1)?, reference: row.get(2)? })
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Makes and posts the payrolls of closed settlements. One that fails stays open.
    pub(crate) fn pay_patients(&mut self) -> Result<(), CustodianError> {
        for (id, tried) in self.store.open_payrolls()? {
            let height = self.ledger.tip()?.height;
            if let Some(tried) = tried
                && !retry::is_due(&self.ledger, retry::after(tried.unsigned_abs()))?
            {
                continue;
            }
            let obstacle = self.distribute(id)?;
            if let Some(reason) = &obstacle {
                tracing::warn!(settlement = %id, reason, "a payroll waits");
            }
            self.store.note_attempt(id, obstacle.is_none(), height)?;
        }
        Ok(())
    }

    /// Does what is left to do for a settlement. Returns the reason why it must wait, if it must.
    fn distribute(&mut self, id: Digest) -> Result<Option<String>, CustodianError> {
        let waits = |reason: &str| Ok(Some(reason.to_owned()));
        let hospital = self.ledger.organisation();
        let Some(settlement) = latest::<Settlement>(&self.ledger, &id)? else {
            return waits("settlement.unknown");
        };
        let settlement = settlement.value;
        let payroll = match self.store.payroll(id)? {
            Some(payroll) => payroll,
            None => {
                let pools = pools(&self.ledger, &settlement, hospital)?;
                let Some(first) = pools.first() else { return Ok(None) };
                let secret = match self.dataset(first.dataset) {
                    Ok((_, study)) => study.subkey(&["payroll"]),
                    Err(reason) => return waits(reason.name()),
                };
                let Some(payroll) = Payroll::divide(&self.store, id, &pools, &secret)? else {
                    return waits("the private file has no list of a release's patients");
                };
                self.store.set_payroll(&payroll)?;
                self.interrupt.at(Point::Noted)?;
                payroll
            }
        };
        if settlement.payrolls.contains_key(&hospital) {
            return Ok(None);
        }
        let Settlement { contract, period, .. } = settlement;
        let (fen, payroll) = (payroll.fen(), payroll.digest());
        match self.act(SettlementDistribute { contract, period, fen, payroll })? {
            Outcome::Applied => Ok(None),
            Outcome::Refused(refusal) => waits(&refusal.name),
        }
    }
}
