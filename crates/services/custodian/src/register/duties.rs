//! The custodian's use of the register.

use std::collections::HashMap;

use medveil_ledger::state::consent::Answer;
use medveil_ledger::state::register::Register;
use medveil_ledger::{Outcome, Versioned};

use super::database::Database;
use super::recorder::lock_file;
use super::{RegisterError, View};
use crate::custodian::Custodian;
use crate::eligibility::Eligibility;
use crate::error::{CustodianError, JobError};
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, LedgerError, latest};
use crate::reason::Reason;
use crate::vault::Vault;

/// The number of blocks before a refused batch is posted again.
const RETRY_BLOCKS: u64 = 100;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// The hospital's latest batch on the ledger.
    pub(crate) fn posted_register(&self) -> Result<Option<Versioned<Register>>, LedgerError> {
        latest(&self.ledger, &self.ledger.organisation())
    }

    /// Posts a batch whose command has died, and notes whether the register lacks any.
    pub(crate) fn reconcile_register(&mut self) -> Result<(), CustodianError> {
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
        // An unreadable register counts as a missing one.
        match database.last_batch(next).ok().flatten() {
            Some(pending) if pending.batch == next => {
                let height = self.ledger.tip()?.height;
                if height >= self.recovery.repost_at
                    && let Outcome::Refused(refusal) = self.act(pending)?
                {
                    tracing::warn!(name = %refusal.name, "cannot post recorded decisions");
                    self.recovery.repost_at = height + RETRY_BLOCKS;
                }
            }
            stored => {
                self.recovery.lacks_decisions =
                    stored.map(|stored| stored.root) != posted.map(|posted| posted.value.root);
            }
        }
        Ok(())
    }

    /// The patients whose recorded decisions permit or deny a use.
    pub(crate) fn recorded_answers(
        &self,
        rule: &Eligibility<'_>,
    ) -> Result<HashMap<String, Answer>, JobError> {
        let mut answers = HashMap::new();
        let Some(posted) = rule.register(&self.ledger)? else { return Ok(answers) };
        let answer = rule.recorded(&self.ledger)?;
        let view = View::open(&self.settings.folder, &posted).map_err(hold)?;
        view.scan(|patient, decisions| {
            let answer = answer(decisions);
            if answer != Answer::Silent {
                answers.insert(patient, answer);
            }
        })
        .map_err(hold)?;
        Ok(answers)
    }
}

/// Holds a job until the register can be read.
pub(super) fn hold(error: RegisterError) -> Reason {
    tracing::debug!(%error, "cannot read the consent register");
    Reason::Held { name: "custodian.register_incomplete".to_owned() }
}
