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
    /// The height of the first batch that the register has after a lost one. `None` unless the
    /// given batch is lost for good.
    pub(crate) fn successor_of_lost(
        &self,
        batch: &Versioned<Register>,
    ) -> Result<Option<u64>, LedgerError> {
        let open = |batch: &Versioned<Register>| View::open(&self.settings.folder, batch);
        let Some(last) = self.posted_register()? else { return Ok(None) };
        if !matches!(open(batch), Err(RegisterError::Incomplete { .. })) || open(&last).is_err() {
            return Ok(None);
        }
        for number in batch.version + 1..last.version {
            let next = version::<Register>(&self.ledger, &self.ledger.organisation(), number)?;
            if let Some(next) = next.filter(|next| open(next).is_ok()) {
                return Ok(Some(next.height));
            }
        }
        Ok(Some(last.height))
    }

    /// Fails for good if a batch is lost for good.
    pub(crate) fn check_batch_kept(&self, batch: &Versioned<Register>) -> Result<(), JobError> {
        match self.successor_of_lost(batch)? {
            Some(_) => Err(Reason::DecisionsLost { batch: batch.version }.into()),
            None => Ok(()),
        }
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
