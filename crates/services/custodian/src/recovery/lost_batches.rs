//! Batches of the consent register that are lost for good, and what rested on them.
//!
//! A register only grows. Once it matches the ledger's latest batch again, no import can bring back
//! an earlier one that it has skipped, so nothing may wait for that.

use medveil_ledger::Versioned;
use medveil_ledger::state::register::Register;

use crate::custodian::Custodian;
use crate::error::JobError;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, LedgerError, at, version};
use crate::reason::Reason;
use crate::register::{RegisterError, View};
use crate::vault::Vault;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Fails for good if a batch is lost for good.
    pub(crate) fn check_batch_kept(&self, batch: &Versioned<Register>) -> Result<(), JobError> {
        let Some(last) = self.posted_register()? else { return Ok(()) };
        let folder = &self.settings.folder;
        if matches!(View::open(folder, batch), Err(RegisterError::Incomplete { .. }))
            && View::open(folder, &last).is_ok()
        {
            return Err(Reason::DecisionsLost { batch: batch.version }.into());
        }
        Ok(())
    }

    /// Whether the steward has accepted a loss of decisions after a height.
    pub(crate) fn has_accepted_loss_since(&self, height: u64) -> Result<bool, LedgerError> {
        let hospital = self.ledger.organisation();
        let first = at::<Register>(&self.ledger, &hospital, height)?.map_or(0, |it| it.version) + 1;
        for number in first..=self.posted_register()?.map_or(0, |last| last.version) {
            let batch = version::<Register>(&self.ledger, &hospital, number)?;
            if batch.is_some_and(|batch| batch.value.after_loss) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
