//! Tells a recipient of withdrawals that no delivery can bring.
//!
//! | the next delivery | the recipient is ordered |
//! |---|---|
//! | waits, as under a freeze | to delete the patients, ahead of that delivery |
//! | waits, and they cannot be named or the rules lack that order | to destroy, after a week |
//! | can never be made | to destroy the release at once |
//! | follows an order to delete whose patients an accepted loss has taken | the same |

use std::collections::{BTreeMap, BTreeSet};

use medveil_ledger::action::DeletionOrder;
use medveil_ledger::state::destruction::{DestructionCause, HOLDER_RULES};
use medveil_ledger::state::organisation::{Organisation, Status};
use medveil_ledger::state::project::Deliveries;
use medveil_ledger::state::register::Register;
use medveil_ledger::state::release::Release;
use medveil_ledger::terms::OnWithdrawal;
use medveil_ledger::{DatasetId, Digest, ObjectRef, Outcome, ReleaseId, Versioned};

use super::withdrawn::History;
use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError};
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, latest};
use crate::progress::Progress;
use crate::retry;
use crate::store::{Job, JobKind};
use crate::vault::Vault;

/// How long a withdrawal may stay untold. A destruction cannot be undone, so a steward has this
/// time to lift a freeze, or to complete a restore.
const UNTOLD_MS: u64 = 7 * 24 * 60 * 60 * 1000;

/// What is too costly to repeat in every turn of a long stop.
#[derive(Default)]
pub(crate) struct Stops {
    /// For each release, the state of consents for which its leavers were last sought.
    examined: BTreeMap<ReleaseId, Examined>,
    /// The height from which a refused order is tried again.
    retry_at: u64,
    /// For each job that is held, the cause that was last told.
    pub(crate) causes: BTreeMap<(JobKind, Digest, u64), String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
struct Examined {
    version: u64,
    changed_at: u64,
    register: u64,
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Handles the releases whose next delivery did not go out in this turn.
    pub(crate) fn tell_withdrawals(&mut self) -> Result<(), CustodianError> {
        let late = self.store.jobs("WHERE kind = 'release' AND coalesce(ended, '') <> 'done'")?;
        for (id, known) in self.own_releases()? {
            let Some(posted) = self.undestroyed(id)? else { continue };
            let next = late.iter().find(|job| (job.id, job.version) == (id.0, posted.version + 1));
            let is_lost = known < posted.version;
            if self.has_unnamed_deletions(id, posted.version)? {
                self.destroy_if_long_untold(id, posted.version)?;
                continue;
            }
            if next.is_none() && !is_lost {
                continue;
            }
            let grant = match self.grant(posted.value.request) {
                Ok(grant) => grant,
                Err(JobError::Reason(_)) => continue,
                Err(JobError::Error(error)) => return Err(error),
            };

            let is_project = self.is_project(&grant)?;
            match next {
                Some(next) if is_project && !is_lost => self.tell_leavers(&posted, &grant, next)?,
                // Nobody knows who is in it, so any withdrawal may concern it.
                _ if is_lost
                    && (is_project || grant.terms.on_withdrawal == OnWithdrawal::Destroy)
                    && self.last_change(&grant)? > posted.value.figures.cohort_at =>
                {
                    self.destroy_if_long_untold(id, posted.version)?;
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Destroys the releases with an order ahead of a delivery, if the steward has accepted the
    /// loss of every refusal behind it. That delivery would keep the patients, with an empty list.
    pub(crate) fn settle_lost_orders(&mut self) -> Result<(), CustodianError> {
        for (id, version) in self.store.posted()? {
            let deliveries = latest::<Deliveries>(&self.ledger, &id)?;
            if deliveries.is_none_or(|found| !found.value.deletions.contains_key(&(version + 1)))
                || !History::new(&self.store.db, id).leavers(version)?.is_empty()
            {
                continue;
            }
            let posted = self.undestroyed(id)?.filter(|posted| posted.version == version);
            let Some(posted) = posted else { continue };
            let Some(grant) = self.grant_of(&posted)? else { continue };
            if self.has_accepted_loss_since(posted.value.figures.cohort_at)?
                && self.note_leavers(posted.value.dataset, (id, version), &grant)?
                && History::new(&self.store.db, id).leavers(version)?.is_empty()
            {
                tracing::warn!(release = %id, "the patients of an order to delete are lost");
                self.order(ObjectRef::release(id), DestructionCause::Owner)?;
            }
        }
        Ok(())
    }

    /// Whether a deletion is ordered and not attested, and a restore has lost whom it concerns.
    fn has_unnamed_deletions(&self, id: ReleaseId, version: u64) -> Result<bool, CustodianError> {
        let deliveries = latest::<Deliveries>(&self.ledger, &id)?;
        Ok(deliveries.is_some_and(|found| !found.value.deletions.is_empty())
            && self.lost_releases()?.contains(&id)
            && History::new(&self.store.db, id).withdrawn(version)?.is_none())
    }

    fn tell_leavers(
        &mut self,
        posted: &Versioned<Release>,
        grant: &Grant,
        next: &Job,
    ) -> Result<(), CustodianError> {
        let (id, version) = (ReleaseId(next.id), posted.version);
        self.note_leavers(posted.value.dataset, (id, version), grant)?;
        let patients = History::new(&self.store.db, id).unordered_leavers(version)?;
        if patients == 0 {
            return Ok(());
        }
        if self.is_stuck(posted, next)? {
            tracing::warn!(release = %id, "no delivery can remove the patients who withdrew");
            return self.order(ObjectRef::release(id), DestructionCause::Owner);
        }

        // An attestation must not cover patients who joined the list after it was fetched. So
        // later leavers get their order once the open one is attested.
        let open = latest::<Deliveries>(&self.ledger, &id)?;
        let is_open = open.is_some_and(|open| open.value.deletions.contains_key(&next.version));
        self.record_deliveries(id)?;
        let is_named = History::new(&self.store.db, id).withdrawn(version)?.is_some();
        if !is_named || self.rules()? < HOLDER_RULES {
            return self.destroy_if_long_untold(id, version);
        }
        if !is_open && self.order_ahead(id, next.version, patients)? {
            History::new(&self.store.db, id).set_ordered(version)?;
        }
        Ok(())
    }

    /// Stores the patients of a version who are known to consent no longer. Returns whether their
    /// consents could be read.
    fn note_leavers(
        &mut self,
        dataset: DatasetId,
        (id, version): (ReleaseId, u64),
        grant: &Grant,
    ) -> Result<bool, CustodianError> {
        let register = latest::<Register>(&self.ledger, &self.ledger.organisation())?;
        let register = register.map_or(0, |register| register.version);
        let now = Examined { version, changed_at: self.last_change(grant)?, register };
        if self.stops.examined.get(&id) == Some(&now) {
            return Ok(true);
        }

        let members = self.store.members(id, version)?;
        let rows = [Vec::from_iter(members.iter().cloned().map(Some))];
        let leavers: BTreeSet<String> =
            match self.consenting(dataset, &rows, grant, self.ledger.tip()?) {
                Ok(admitted) => &members - &admitted,
                // The node is degraded, and the next turn tries again.
                Err(JobError::Reason(_)) => return Ok(false),
                Err(JobError::Error(error)) => return Err(error),
            };
        History::new(&self.store.db, id).add_leavers(version, &leavers)?;
        self.stops.examined.insert(id, now);
        Ok(true)
    }

    /// Whether the delivery after a posted one cannot be made, even without new data.
    fn is_stuck(&self, posted: &Versioned<Release>, next: &Job) -> Result<bool, CustodianError> {
        Ok(next.ended.is_some()
            || next.waits.as_deref() == Some("custodian.cohort_small")
                && (Progress::of(next)?.held_back.is_some()
                    || !self.is_ordered(posted, self.ledger.tip()?)?))
    }

    /// PRJ-7: returns whether the ledger has taken the order.
    fn order_ahead(
        &mut self,
        release: ReleaseId,
        number: u64,
        patients: u64,
    ) -> Result<bool, CustodianError> {
        let own = latest::<Organisation>(&self.ledger, &self.ledger.organisation())?;
        let height = self.ledger.tip()?.height;
        if own.is_some_and(|own| own.value.status != Status::Active)
            || !retry::is_due(&self.ledger, self.stops.retry_at)?
        {
            return Ok(false);
        }
        let Outcome::Refused(refusal) = self.act(DeletionOrder { release, number, patients })?
        else {
            return Ok(true);
        };
        tracing::warn!(%release, name = %refusal.name, "the deletion was not ordered");
        self.stops.retry_at = retry::after(height);
        Ok(false)
    }

    fn destroy_if_long_untold(&self, id: ReleaseId, version: u64) -> Result<(), CustodianError> {
        let now_ms = self.ledger.tip()?.time_ms;
        let since_ms = History::new(&self.store.db, id).untold_since(version, now_ms)?;
        if now_ms.saturating_sub(since_ms) < UNTOLD_MS {
            return Ok(());
        }
        tracing::warn!(release = %id, "the recipient cannot be told who has withdrawn");
        self.order(ObjectRef::release(id), DestructionCause::Owner)
    }
}
