//! Renews or destroys posted releases when consents change, terms end or keys are retired.

use std::collections::BTreeSet;

use medveil_ledger::action::DestructionOrder;
use medveil_ledger::encoding::Canonical as _;
use medveil_ledger::state::coverage::{Coverage, Withdrawals, last_change};
use medveil_ledger::state::custody::Retirement;
use medveil_ledger::state::destruction::{Destruction, DestructionCause};
use medveil_ledger::state::key;
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::Subject;
use medveil_ledger::terms::{ConsentMode, OnWithdrawal};
use medveil_ledger::{ObjectRef, OrganisationId, Outcome, ReleaseId, Versioned};

use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError};
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, LedgerError, latest};
use crate::progress::Progress;
use crate::reason::Reason;
use crate::store::JobKind;
use crate::vault::Vault;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Makes the next version of a release if its consents have changed, or orders its destruction,
    /// depending on the contract. A release whose term has ended is destroyed. One whose data key
    /// is retired gets its next version, which has a new key, and so does a project that is renewed
    /// or has ordered a delivery. One that an unresolved refusal may concern is suspended.
    pub(crate) fn renew_releases(&mut self) -> Result<(), CustodianError> {
        for (id, version) in self.store.posted()? {
            let Some(release) = latest::<Release>(&self.ledger, &id)? else { continue };
            let object = ObjectRef::release(id);
            if release.value.failed.is_some()
                || latest::<Destruction>(&self.ledger, &object)?.is_some()
            {
                continue;
            }
            let (request, dataset) = (release.value.request, release.value.dataset);
            let grant = match self.grant(request) {
                Ok(grant) => grant,
                Err(JobError::Error(error)) => return Err(error),
                Err(JobError::Reason(Reason::NotGranted { status: "over" })) => {
                    self.order(object, DestructionCause::TermEnded)?;
                    continue;
                }
                Err(JobError::Reason(_)) => continue,
            };
            let cohort_at = release.value.figures.cohort_at;
            let changed_at = self.last_change(&grant)?;
            let is_stale = changed_at > cohort_at;
            let destroys = grant.terms.on_withdrawal == OnWithdrawal::Destroy;
            let is_cohort = grant.request.ask.subject == Subject::Cohort;
            let is_held = self.holds_posted((id, version), &grant)?;
            let is_overruled = !is_stale && self.is_overruled(id, version, &grant)?;
            if is_stale && destroys && !self.is_only_suspended(&release, changed_at, &grant)? {
                self.order(object, DestructionCause::Withdrawal)?;
            } else if is_overruled && (destroys || !is_cohort) || is_held && !is_cohort {
                self.order(object, DestructionCause::Owner)?;
            } else if is_held && !is_stale {
                self.suspend(&grant)?;
            } else if is_held && destroys {
                // The steward's decision shows whether it must be destroyed.
            } else if is_stale && self.keeps_leavers(&release, changed_at, &grant)? {
                tracing::warn!(release = %id, "no delivery can remove the patients who withdrew");
                self.order(object, DestructionCause::Owner)?;
            } else if is_stale
                || is_overruled
                || self.is_retired(&release.value, version)?
                || self.is_renewed(request, cohort_at)?
                || version == release.version && self.is_ordered(&release, self.ledger.tip()?)?
            {
                let progress = Progress::new(request, dataset);
                self.store.add(JobKind::Release, id.0, version + 1, progress.to_text())?;
            }
        }
        Ok(())
    }

    /// Whether a hold has made a release stale, while all its patients still consent. A mistake in
    /// an import must not destroy it.
    fn is_only_suspended(
        &mut self,
        release: &Versioned<Release>,
        changed_at: u64,
        grant: &Grant,
    ) -> Result<bool, CustodianError> {
        let Release { request, dataset, figures, .. } = &release.value;
        let key = (ReleaseId::derive(*request, *dataset), release.version);
        if self.review.intact_at.get(&key) == Some(&changed_at) {
            return Ok(true);
        }
        if !self.store.has_suspended_since(figures.cohort_at)? {
            return Ok(false);
        }
        Ok(!self.has_leavers(key, changed_at, grant)?)
    }

    /// Whether a project's recipient has patients who withdrew, and no delivery can name them.
    fn keeps_leavers(
        &mut self,
        release: &Versioned<Release>,
        changed_at: u64,
        grant: &Grant,
    ) -> Result<bool, CustodianError> {
        let id = ReleaseId::derive(release.value.request, release.value.dataset);
        let version = release.version;
        Ok(self.is_project(grant)?
            && self.is_stuck(release)?
            && self.review.intact_at.get(&(id, version)) != Some(&changed_at)
            && self.has_leavers((id, version), changed_at, grant)?)
    }

    /// Whether a patient of a version is known to consent no longer.
    fn has_leavers(
        &mut self,
        key: (ReleaseId, u64),
        changed_at: u64,
        grant: &Grant,
    ) -> Result<bool, CustodianError> {
        let rows = [Vec::from_iter(self.store.members(key.0, key.1)?.into_iter().map(Some))];
        match self.consenting(&rows, grant, self.ledger.tip()?) {
            Ok(admitted) if admitted.len() < rows[0].len() => return Ok(true),
            Ok(_) => _ = self.review.intact_at.insert(key, changed_at),
            // It is stale meanwhile, and the next turn tries again.
            Err(JobError::Reason(_)) => {}
            Err(JobError::Error(error)) => return Err(error),
        }
        Ok(false)
    }

    /// Whether a release has a patient whose forms have overruled their signed consent. The ledger
    /// cannot see this for a single patient, nor after a narrower form.
    fn is_overruled(
        &mut self,
        id: ReleaseId,
        version: u64,
        grant: &Grant,
    ) -> Result<bool, CustodianError> {
        let unchecked = self.review.unchecked(id, version);
        if unchecked.is_empty() {
            return Ok(false);
        }
        let members = self.store.members(id, version)?;
        let doubtful: BTreeSet<_> = unchecked.iter().filter(|id| members.contains(*id)).collect();
        let rows = [doubtful.iter().map(|patient| Some((*patient).clone())).collect()];
        if !doubtful.is_empty() {
            match self.consenting(&rows, grant, self.ledger.tip()?) {
                Ok(admitted) if admitted.len() < doubtful.len() => return Ok(true),
                Ok(_) => {}
                // The next turn tries again.
                Err(JobError::Reason(_)) => return Ok(false),
                Err(JobError::Error(error)) => return Err(error),
            }
        }
        self.review.note_checked(id, version);
        Ok(false)
    }

    /// Whether others may have the data key of a version of a release (CUS-6).
    fn is_retired(&self, release: &Release, version: u64) -> Result<bool, CustodianError> {
        let Some(object) = release.figures.custody else { return Ok(false) };
        let retired = latest::<Retirement>(&self.ledger, &object)?;
        Ok(retired.is_some_and(|retired| retired.value.version >= version))
    }

    /// The height at which a relevant consent last ended. A release whose patients were selected
    /// before it is stale (REL-4).
    pub(crate) fn last_change(&self, grant: &Grant) -> Result<u64, CustodianError> {
        self.changed_at(grant, self.ledger.organisation(), Withdrawals::OfPosted)
    }

    /// The same for any hospital. `withdrawals` count if the contract requires consent.
    pub(crate) fn changed_at(
        &self,
        grant: &Grant,
        owner: OrganisationId,
        withdrawals: Withdrawals,
    ) -> Result<u64, CustodianError> {
        let counted = match grant.terms.consent {
            ConsentMode::Waiver { .. } => return Ok(0),
            ConsentMode::Required => withdrawals,
            ConsentMode::OptOut => Withdrawals::None,
        };
        if grant.request.ask.subject != Subject::Cohort
            && !(grant.terms.consent == ConsentMode::OptOut && self.posted_register()?.is_some())
        {
            return Ok(0);
        }
        let changed_at = last_change(grant.request.ask.purposes.iter(), counted, |purpose| {
            let Some(bytes) = self.ledger.get(&key::coverage(&owner, purpose))? else {
                return Ok(Coverage::default());
            };
            Coverage::decode(&bytes).map_err(|error| LedgerError(format!("no coverage: {error}")))
        })?;
        Ok(changed_at)
    }

    pub(crate) fn order(
        &self,
        object: ObjectRef,
        cause: DestructionCause,
    ) -> Result<(), CustodianError> {
        if let Outcome::Refused(refusal) = self.act(DestructionOrder { object, cause })? {
            // Another organisation may have ordered it meanwhile.
            tracing::info!(%object, name = %refusal.name, "the destruction was not ordered");
        }
        Ok(())
    }
}
