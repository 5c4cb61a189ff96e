//! Refusals of the ledger that may be temporary, such as a frozen contract. The release waits until
//! the obstacle ends, as long as its term lasts.

use medveil_ledger::ObjectRef;
use medveil_ledger::state::contract::Standing;
use medveil_ledger::state::freeze::Freeze;
use medveil_ledger::state::organisation::{Organisation, Status};

use crate::custodian::Custodian;
use crate::error::JobError;
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, latest};
use crate::progress::{LedgerRefusal, Progress};
use crate::reason::Reason;
use crate::retry;
use crate::vault::Vault;

/// Refusals of `release.post` with a cause in the state. The custodian can check it before it posts
/// the release again.
const VISIBLE: [&str; 4] = [STANDING, FROZEN, ORGANISATION_FROZEN, ORGANISATION_INACTIVE];
const STANDING: &str = "decision.standing";
const FROZEN: &str = "decision.frozen";
const ORGANISATION_FROZEN: &str = "authority.organisation_frozen";
const ORGANISATION_INACTIVE: &str = "authority.organisation_inactive";

/// Refusals with a cause that the custodian does not read. Only another post shows whether it has
/// ended.
const INVISIBLE: [&str; 3] =
    ["decision.coverage", "authority.account_frozen", "sandbox.not_enrolled"];

/// Whether a refusal may be temporary, so that the release waits. Decisions about the release
/// itself are final, such as those of the contract's policies (`decision.policy`). They end the
/// job.
pub(crate) fn is_temporary(refusal: &str) -> bool {
    VISIBLE.contains(&refusal) || INVISIBLE.contains(&refusal)
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Checks whether the ledger would accept a release now, by its state and the last refusal.
    pub(crate) fn check_postable(
        &self,
        grant: &Grant,
        progress: &Progress,
    ) -> Result<(), JobError> {
        self.check_standing(grant)?;
        match &progress.refusal {
            Some(LedgerRefusal { name, at })
                if INVISIBLE.contains(&name.as_str())
                    && !retry::is_due(&self.ledger, retry::after(*at))? =>
            {
                waits(name)
            }
            _ => Ok(()),
        }
    }

    /// Checks that neither the contract, nor a dataset, nor this organisation is frozen.
    pub(crate) fn check_standing(&self, grant: &Grant) -> Result<(), JobError> {
        match grant.standing {
            Standing::Open => {}
            Standing::Frozen => return waits(STANDING),
            Standing::Closed => {
                return Err(Reason::NotGranted { status: "under a closed contract" }.into());
            }
        }
        let ask = &grant.request.ask;
        let datasets = ask.datasets.iter().copied().map(ObjectRef::dataset);
        for object in std::iter::once(ObjectRef::contract(ask.contract)).chain(datasets) {
            if latest::<Freeze>(&self.ledger, &object)?
                .is_some_and(|freeze| freeze.value.since.is_some())
            {
                return waits(FROZEN);
            }
        }
        if let Some(own) = latest::<Organisation>(&self.ledger, &self.ledger.organisation())? {
            if own.value.status != Status::Active {
                return waits(ORGANISATION_INACTIVE);
            }
            if own.value.frozen.is_some() {
                return waits(ORGANISATION_FROZEN);
            }
        }
        Ok(())
    }
}

fn waits(name: &str) -> Result<(), JobError> {
    Err(Reason::Held { name: name.to_owned() }.into())
}
