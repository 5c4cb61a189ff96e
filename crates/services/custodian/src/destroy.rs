//! Destroys the objects that an order names, and attests the destruction.

use std::time::Instant;

use medveil_ledger::action::DestructionAttest;
use medveil_ledger::state::destruction::{Destruction, HOLDER_RULES};
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::Request;
use medveil_ledger::{ObjectRef, Outcome, ReleaseId};

use crate::custodian::Custodian;
use crate::error::JobError;
use crate::files::remove;
use crate::interrupt::{Interrupt, Point};
use crate::ledger::{Ledger, latest};
use crate::project::withdrawn::History;
use crate::reason::Reason;
use crate::vault::Vault;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Destroys the private copies of a release and this member's part in custody. Then attests the
    /// destruction. The list of its patients is kept, since later releases are compared with it.
    pub(crate) fn destroy(&mut self, id: ReleaseId) -> Result<(), JobError> {
        let object = ObjectRef::release(id);
        let order = latest::<Destruction>(&self.ledger, &object)?
            .ok_or_else(|| Reason::Ledger { name: "destruction.not_ordered".into() })?;
        let since = Instant::now();
        let release = latest::<Release>(&self.ledger, &id)?;
        if let Some(release) = &release {
            History::new(&self.store.db, id).forget_patients(release.version)?;
            self.keep_precedent(release)?;
        }
        remove(&self.releases(id))?;
        if let Some(custody) = release.as_ref().and_then(|release| release.value.figures.custody) {
            self.vault.destroy(custody)?;
        }
        self.interrupt.at(Point::Destroyed)?;

        // Before DES-4, the attestation would also speak for the organisation's own researchers.
        let own = self.ledger.organisation();
        let request =
            release.map(|release| latest::<Request>(&self.ledger, &release.value.request));
        let request = request.transpose()?.flatten();
        let is_recipient = request.is_some_and(|request| request.value.organisation == own);
        if order.value.attested.contains_key(&own) || is_recipient && self.rules()? < HOLDER_RULES {
            return Ok(());
        }
        let outcome = self.act(DestructionAttest { object })?;
        self.record_step("destroy", since);
        match outcome {
            Outcome::Applied => Ok(()),
            // It was attested before the custodian was stopped.
            Outcome::Refused(refusal) if refusal.name == "destruction.attested" => Ok(()),
            Outcome::Refused(refusal) => {
                Err(Reason::Ledger { name: refusal.name.into_owned() }.into())
            }
        }
    }
}
