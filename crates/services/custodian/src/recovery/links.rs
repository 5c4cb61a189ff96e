//! Finds the patients of unlinked handles, and stops opt-out releases while a denial has none.

use std::collections::BTreeSet;

use medveil_deid_core::cell::identity;
use medveil_ledger::state::consent::{Answer, Consent};
use medveil_ledger::state::patient::Patient;
use medveil_ledger::state::register::Register;
use medveil_ledger::state::request::Subject;
use medveil_ledger::terms::{ConsentMode, Terms};
use medveil_ledger::vocabulary::Effect;
use medveil_ledger::{AccountId, ConsentId, DatasetId, Digest};
use rusqlite::params;

use super::{Objectors, UNKNOWN_SALT, held};
use crate::custodian::Custodian;
use crate::eligibility::{Eligibility, Forms, prefetch, revoked};
use crate::error::{CustodianError, JobError};
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, LedgerError, Reader, Tip, at, latest};
use crate::patients::{CodeKey, tie_of};
use crate::store::{Store, StoreError, Tie};
use crate::turn::BATCH;
use crate::vault::Vault;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Links the handles that have given a consent, as far as their codes can be derived.
    pub(crate) fn recover_links(&mut self) -> Result<(), CustodianError> {
        let unlinked = self.store.unlinked()?;
        let ledger = prefetch(&self.ledger, unlinked.iter().copied())?;
        let (tip, mut wanted) = (self.ledger.tip()?, Vec::new());
        for handle in &unlinked {
            if latest::<Patient>(&ledger, handle)?.is_some_and(|found| found.value.consents > 0) {
                wanted.push(*handle);
            }
        }
        let mut versions = Vec::new();
        for (id, (settings, _)) in self.datasets.iter().filter(|_| !wanted.is_empty()) {
            versions.extend(self.store.versions(settings.label)?.last().map(|last| (*id, last.0)));
        }
        let search = (wanted, versions);
        if search != self.recovery.searched {
            for (id, version) in &search.1 {
                match self.search_dataset(*id, *version, &unlinked) {
                    Ok(()) => {}
                    Err(JobError::Error(error)) => return Err(error),
                    Err(JobError::Reason(reason)) => {
                        tracing::warn!(dataset = %id, %reason, "cannot search for lost links");
                    }
                }
            }
            self.recovery.searched = search;
        }
        self.recovery.denials.clear();
        let has_register = self.posted_register()?.is_some();
        for handle in self.store.unlinked()? {
            if has_denial(&ledger, handle, tip.height)?
                || has_register && !revoked(&ledger, handle, tip.height)?.is_empty()
            {
                self.recovery.denials.push(handle);
            }
        }
        Ok(())
    }

    /// Whether a handle has refused something, and its patient is unknown.
    pub(crate) fn has_unlinked_refusal(&self) -> Result<bool, CustodianError> {
        let unlinked = self.store.unlinked()?;
        let height = self.ledger.tip()?.height;
        let ledger = prefetch(&self.ledger, unlinked.iter().copied())?;
        let has_register = self.posted_register()?.is_some();
        for handle in unlinked {
            if has_denial(&ledger, handle, height)?
                || has_register && !revoked(&ledger, handle, height)?.is_empty()
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Derives the handles of a dataset's patients, and links those that are unlinked.
    fn search_dataset(
        &self,
        id: DatasetId,
        version: u64,
        unlinked: &BTreeSet<AccountId>,
    ) -> Result<(), JobError> {
        let (chain, owner) = (self.ledger.chain(), self.ledger.organisation());
        let linked = self.store.ties()?.into_iter().chain(self.store.extra_ties()?);
        let known: BTreeSet<_> = linked.map(|tie| tie.handle).chain(unlinked.clone()).collect();
        let patients = self.patients_of(id, &self.open_version(id, version)?)?;
        // Any dataset may have been the first of the settings at the time of an invitation.
        for key in self.datasets.values().map(|(_, key)| CodeKey::new(key, chain, owner)) {
            for patient in Self::distinct_patients(&patients) {
                let ties =
                    (0..u32::MAX).map(|number| tie_of(chain, patient, &key.code(patient, number)));
                let issued = ties.take_while(|tie| known.contains(&tie.handle));
                for tie in issued.filter(|tie| unlinked.contains(&tie.handle)) {
                    let mut replaces = true;
                    if let Some((present, _)) = self.store.tie(patient)? {
                        let present = latest::<Patient>(&self.ledger, &present.handle)?;
                        replaces = present.is_none_or(|present| present.value.consents == 0);
                    }
                    self.store.add_tie(&tie, replaces)?;
                }
            }
        }
        Ok(())
    }

    /// The patients who deny a use with a further handle, or with one that was issued under
    /// another spelling or number of theirs, each with that handle.
    pub(crate) fn other_objectors(
        &self,
        grant: &Grant,
        height: u64,
    ) -> Result<Objectors, JobError> {
        let (extra, respelt) = (self.store.extra_ties()?, self.store.respelt_ties()?);
        let mut objectors = Objectors::new();
        if extra.is_empty() && respelt.is_empty()
            || matches!(grant.terms.consent, ConsentMode::Waiver { .. })
        {
            return Ok(objectors);
        }
        let tip = Tip { height, time_ms: self.ledger.time_ms(height)? };
        let rule = Eligibility::new(grant, self.ledger.organisation(), tip);
        let opt_out = Terms { consent: ConsentMode::OptOut, ..grant.terms.clone() };
        // A handle objects if it would beat a consent on paper. Without a register, a replaced
        // handle has no such consent to withdraw, and only its denial counts.
        let denials_only = Eligibility { terms: &opt_out, ..rule };
        let for_extra = if rule.register(&self.ledger)?.is_some() { &rule } else { &denials_only };
        let ties = (extra.into_iter().map(|tie| (tie, for_extra)))
            .chain(respelt.into_iter().map(|tie| (tie, &rule)));
        for (Tie { patient, handle, salt }, rule) in ties {
            if !rule.admits(&self.ledger, Some((handle, salt)), &Forms::only(Answer::Permitted))? {
                objectors.insert(identity(&patient).into_owned(), (handle, salt));
            }
        }
        Ok(objectors)
    }

    /// Fails if an unknown patient may have denied a use, and would be included.
    pub(crate) fn check_denials_linked(&self, grant: &Grant, height: u64) -> Result<(), JobError> {
        let relies_on_register = grant.terms.consent == ConsentMode::Required
            && at::<Register>(&self.ledger, &self.ledger.organisation(), height)?.is_some();
        if !(relies_on_register || grant.terms.consent == ConsentMode::OptOut)
            || grant.request.ask.subject != Subject::Cohort
        {
            return Ok(());
        }
        // A node answers this once it has the events of the block.
        self.ledger.time_ms(height)?;
        if !self.ledger.has_all_events() {
            return Err(held("node.history_missing").into());
        }
        let mut unlinked = self.store.unlinked()?;
        // Handles may have been made since the turn began.
        let mut events = self.ledger.events(self.store.cursor()?, BATCH)?;
        while let Some(last) = events.last().map(|(number, _)| *number) {
            for (_, event) in events.iter().filter(|(_, event)| event.kind == "patient.invited") {
                let handle = AccountId(event.object.id);
                if event.organisation == Some(self.ledger.organisation())
                    && self.store.patient_of(handle)?.is_none()
                {
                    unlinked.insert(handle);
                }
            }
            events = self.ledger.events(last, BATCH)?;
        }
        let ledger = prefetch(&self.ledger, unlinked.iter().copied())?;
        for handle in unlinked {
            if has_denial(&ledger, handle, height)?
                || relies_on_register && !revoked(&ledger, handle, height)?.is_empty()
            {
                return Err(held("custodian.unlinked_denials").into());
            }
        }
        Ok(())
    }
}

/// Whether a handle has a denial in the state after a block.
pub(crate) fn has_denial(
    ledger: &dyn Reader,
    handle: AccountId,
    height: u64,
) -> Result<bool, LedgerError> {
    let Some(patient) = at::<Patient>(ledger, &handle, height)? else { return Ok(false) };
    for number in patient.value.open {
        let id = ConsentId::derive(ledger.chain(), handle, number);
        let Some(consent) = at::<Consent>(ledger, &id, height)? else { continue };
        let mut provisions = consent.value.provisions.iter();
        if provisions.any(|rule| rule.effect == Effect::Deny) {
            return Ok(true);
        }
    }
    Ok(false)
}

impl Store {
    /// Links a handle to a patient without its enrolment code. If the patient has another handle,
    /// only the denials of this one count. Returns `false` for an unknown or taken handle.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn link(&self, handle: AccountId, patient: &str) -> Result<bool, StoreError> {
        let patient = identity(patient).into_owned();
        if let Some(present) = self.patient_of(handle)? {
            return Ok(identity(&present) == patient);
        }
        if !self.unlinked()?.contains(&handle) {
            return Ok(false);
        }
        let is_first = self.tie(&patient)?.is_none();
        self.add_tie(&Tie { patient, handle, salt: UNKNOWN_SALT }, is_first)?;
        Ok(true)
    }

    /// Adds a patient's main handle, or a further one.
    fn add_tie(&self, tie: &Tie, is_main: bool) -> Result<(), StoreError> {
        if self.patient_of(tie.handle)?.is_some() {
            return Ok(());
        }
        let write = self.db.unchecked_transaction()?;
        let values = params![tie.patient, tie.handle.0, tie.salt.0];
        if is_main {
            Self::keep_replaced_tie(&write, tie)?;
            write.execute("INSERT OR REPLACE INTO tie VALUES (?1, ?2, ?3, NULL)", values)?;
        } else {
            write.execute("INSERT INTO extra_tie VALUES (?2, ?1, ?3)", values)?;
        }
        // A steward's link cannot be derived again.
        if tie.salt == UNKNOWN_SALT {
            self.add_anchor()?;
        }
        Ok(write.commit()?)
    }

    /// Keeps the handle that `tie` will replace, so that its denials stay in effect.
    pub(crate) fn keep_replaced_tie(
        db: &rusqlite::Connection,
        tie: &Tie,
    ) -> Result<(), StoreError> {
        let sql = "INSERT OR REPLACE INTO extra_tie
                   SELECT handle, patient, salt FROM tie WHERE patient = ?1 AND handle <> ?2";
        db.execute(sql, params![tie.patient, tie.handle.0])?;
        Ok(())
    }

    fn patient_of(&self, handle: AccountId) -> Result<Option<String>, StoreError> {
        let sql = "SELECT coalesce((SELECT patient FROM tie WHERE handle = ?1),
                                   (SELECT patient FROM extra_tie WHERE handle = ?1))";
        Ok(self.db.query_row(sql, [handle.0], |row| row.get(0))?)
    }

    pub(crate) fn extra_ties(&self) -> Result<Vec<Tie>, StoreError> {
        let mut statement = self.db.prepare("SELECT patient, handle, salt FROM extra_tie")?;
        let rows = statement.query_map([], |row| {
            let (handle, salt) = (AccountId(row.get(1)?), Digest(row.get(2)?));
            Ok(Tie { patient: row.get(0)?, handle, salt })
        })?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    /// The handles without a patient. Those that have got one leave the table.
    fn unlinked(&self) -> Result<BTreeSet<AccountId>, StoreError> {
        let sql = "DELETE FROM unlinked
                   WHERE EXISTS (SELECT 1 FROM tie WHERE handle = unlinked.handle)
                      OR EXISTS (SELECT 1 FROM extra_tie WHERE handle = unlinked.handle)";
        self.db.execute(sql, [])?;
        let mut statement = self.db.prepare("SELECT handle FROM unlinked")?;
        let rows = statement.query_map([], |row| row.get(0).map(AccountId))?;
        Ok(rows.collect::<Result<_, _>>()?)
    }
}
