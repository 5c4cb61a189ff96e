//! The custodian's use of the register.

use std::collections::{HashMap, HashSet};

use medveil_deid_core::cell::identity;
use medveil_ledger::state::consent::Answer;
use medveil_ledger::state::register::Register;
use medveil_ledger::{Outcome, Versioned};

use super::database::{Database, Person};
use super::recorder::lock_file;
use super::{Recorder, RegisterError, View};
use crate::custodian::Custodian;
use crate::eligibility::{Arrival, Eligibility, Forms};
use crate::error::{CustodianError, JobError};
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, LedgerError, latest};
use crate::reason::Reason;
use crate::retry;
use crate::store::{Store, StoreError, Tie};
use crate::vault::Vault;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// The hospital's latest batch on the ledger.
    pub(crate) fn posted_register(&self) -> Result<Option<Versioned<Register>>, LedgerError> {
        latest(&self.ledger, &self.ledger.organisation())
    }

    /// Posts a batch whose command has died, and notes whether the register lacks any.
    pub(crate) fn reconcile_register(&mut self) -> Result<(), CustodianError> {
        if matches!(Database::open(&self.settings.folder), Ok(None))
            && let Err(error) = self.restore_empty_register()
        {
            tracing::debug!(%error, "cannot open the consent register");
        }
        let Ok(Some(database)) = Database::open(&self.settings.folder) else {
            self.recovery.lacks_decisions = self.posted_register()?.is_some();
            return Ok(());
        };
        let lock = lock_file(&self.settings.folder)?;
        if lock.try_lock().is_err() {
            return Ok(());
        }
        let posted = self.posted_register()?;
        let next = posted.as_ref().map_or(1, |posted| posted.version + 1);
        let mut gap = None;
        // An unreadable register counts as a missing one.
        match database.last_batch(next).ok().flatten() {
            Some(pending) if pending.batch == next => {
                let height = self.ledger.tip()?.height;
                if retry::is_due(&self.ledger, self.recovery.repost_at)?
                    && let Outcome::Refused(refusal) = self.act(pending)?
                {
                    tracing::warn!(name = %refusal.name, "cannot post recorded decisions");
                    self.recovery.repost_at = retry::after(height);
                }
            }
            stored => {
                gap = stored.as_ref().map(|stored| (stored.batch, next - 1));
                self.recovery.lacks_decisions =
                    stored.map(|stored| stored.root) != posted.map(|posted| posted.value.root);
            }
        }
        if let Err(error) = database.empty_log(&self.settings.folder) {
            tracing::debug!(%error, "cannot empty the log of the consent register");
        }
        self.recovery.register = Some(database);
        drop(lock);

        // The search is too costly for every turn, and its result changes only with a batch.
        if self.recovery.lacks_decisions && gap.is_some() && gap != self.recovery.undos_searched {
            match self.repeat_lost_undo() {
                Ok(true) => return self.reconcile_register(),
                Ok(false) => self.recovery.undos_searched = gap,
                Err(error) => tracing::debug!(%error, "cannot search for a lost undo"),
            }
        }
        Ok(())
    }

    fn repeat_lost_undo(&self) -> Result<bool, RegisterError> {
        Recorder::open(&self.settings, &self.ledger, self.ledger.organisation())?
            .repeat_lost_undo(&self.store)
    }

    /// Makes a lost register again, which is complete if its batches only suspended releases.
    fn restore_empty_register(&self) -> Result<(), RegisterError> {
        if self.posted_register()?.is_none() {
            return Ok(());
        }
        Recorder::open(&self.settings, &self.ledger, self.ledger.organisation())?
            .adopt_suspensions()
    }

    /// What the forms of patients say about a use. Decisions are kept only for patients who
    /// `may_sign`, since only signed consents are compared with them.
    pub(crate) fn recorded_forms(
        &self,
        rule: &Eligibility<'_>,
        may_sign: impl Fn(&str) -> bool,
    ) -> Result<HashMap<String, Forms>, JobError> {
        let mut forms = HashMap::new();
        let Some(posted) = rule.register(&self.ledger)? else { return Ok(forms) };
        let answer = rule.recorded(&self.ledger)?;
        let view = View::open(&self.settings.folder, &posted).map_err(hold)?;
        view.scan(|Person { id, decisions, batches, .. }| {
            let answer = answer(&decisions);
            if may_sign(&id) {
                forms.insert(id, Forms { answer, decisions, arrival: Arrival::Batches(batches) });
            } else if answer != Answer::Silent {
                forms.insert(id, Forms::only(answer));
            }
        })
        .map_err(hold)?;
        Ok(forms)
    }
}

impl Store {
    /// The ids, in normal form, for which the signed consents of a handle count.
    pub(crate) fn tied_patients(&self) -> Result<HashSet<String>, StoreError> {
        Ok(self.admitting_ties()?.iter().map(|tie| identity(&tie.patient).into_owned()).collect())
    }

    /// All ties. A patient without one has that of an id in their declared columns.
    pub(crate) fn admitting_ties(&self) -> Result<Vec<Tie>, StoreError> {
        let (mut ties, mut linked) = (self.ties()?, Vec::new());
        let mut tied: HashSet<String> =
            ties.iter().map(|tie| identity(&tie.patient).into()).collect();
        for tie in &ties {
            for patient in self.heirs(&tie.patient)? {
                if tied.insert(patient.clone()) {
                    linked.push(Tie { patient, ..tie.clone() });
                }
            }
        }
        ties.append(&mut linked);
        Ok(ties)
    }

    /// The one of [`Self::admitting_ties`] that a patient has.
    pub(crate) fn admitting_tie(&self, patient: &str) -> Result<Option<Tie>, StoreError> {
        for id in std::iter::once(patient.to_owned()).chain(self.declared_ids(patient)?) {
            if let Some((tie, _)) = self.tie(&id)?
                && (id == patient || self.heirs(&id)?.iter().any(|heir| heir == patient))
            {
                return Ok(Some(tie));
            }
        }
        Ok(None)
    }
}

/// Holds a job until the register can be read.
pub(super) fn hold(error: RegisterError) -> Reason {
    tracing::debug!(%error, "cannot read the consent register");
    Reason::Held { name: "custodian.register_incomplete".to_owned() }
}
