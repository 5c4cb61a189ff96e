//! Renews or destroys posted releases when consents change, grants end or keys are retired.

use std::collections::{BTreeMap, BTreeSet};

use medveil_ledger::action::DestructionOrder;
use medveil_ledger::encoding::Canonical as _;
use medveil_ledger::state::contract::Standing;
use medveil_ledger::state::coverage::{Coverage, Withdrawals, last_change};
use medveil_ledger::state::destruction::{Destruction, DestructionCause};
use medveil_ledger::state::export::{Filing, Review};
use medveil_ledger::state::key;
use medveil_ledger::state::organisation::{Organisation, Status};
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::Subject;
use medveil_ledger::state::sandbox::Supervision;
use medveil_ledger::terms::{ConsentMode, OnWithdrawal};
use medveil_ledger::{DatasetId, ObjectRef, OrganisationId, Outcome, ReleaseId, Versioned};

use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError};
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, LedgerError, latest};
use crate::progress::Progress;
use crate::store::JobKind;
use crate::vault::Vault;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Makes the next version of a release if its consents have changed, or orders its destruction,
    /// depending on the contract. A release whose grant has ended is destroyed. One whose data key
    /// is retired gets its next version, which has a new key, and so does a project that is renewed
    /// or has ordered a delivery. One that an unresolved refusal may concern is suspended.
    pub(crate) fn renew_releases(&mut self) -> Result<(), CustodianError> {
        for (id, version) in self.own_releases()? {
            let Some(release) = self.undestroyed(id)? else { continue };
            let object = ObjectRef::release(id);
            let grant = match self.grant_in_force(&release.value)? {
                Ok(grant) => grant,
                Err(cause) => {
                    self.order(object, cause)?;
                    continue;
                }
            };
            if version < release.version && self.may_hold_unknown(&release.value, &grant)? {
                self.suspend(&grant)?;
                continue;
            }
            match version {
                0 => continue,
                1 => {}
                // An earlier version of Medveil may have made its deliveries.
                _ if self.is_project(&grant)? => self.record_deliveries(id)?,
                _ => {}
            }

            let (request, dataset) = (release.value.request, release.value.dataset);
            let cohort_at = release.value.figures.cohort_at;
            let changed_at = self.last_change(&grant)?;
            let is_stale = changed_at > cohort_at;
            let destroys = grant.terms.on_withdrawal == OnWithdrawal::Destroy;
            let is_cohort = grant.request.ask.subject == Subject::Cohort;
            let is_held = self.holds_posted(dataset, (id, version), &grant)?;
            let is_overruled = !is_stale && self.is_overruled(dataset, id, version, &grant)?;
            if is_stale && destroys && !self.is_only_suspended(&release, changed_at, &grant)? {
                self.order(object, DestructionCause::Withdrawal)?;
            } else if is_overruled && (destroys || !is_cohort) || is_held && !is_cohort {
                self.order(object, DestructionCause::Owner)?;
            } else if is_held && !is_stale {
                self.suspend(&grant)?;
            } else if is_held && destroys {
                // The steward's decision shows whether it must be destroyed.
            } else if is_stale
                || is_overruled
                || self.is_retired(&release)?
                || self.is_renewed(request, cohort_at)?
                || version == release.version && self.is_ordered(&release, self.ledger.tip()?)?
            {
                let progress = Progress::new(request, dataset);
                self.store.add(JobKind::Release, id.0, version + 1, progress.to_text())?;
            }
        }
        Ok(())
    }

    /// The releases that this custodian has posted, each with the latest version whose patients it
    /// knows. That is 0 if a restore has lost them all.
    pub(crate) fn own_releases(&self) -> Result<BTreeMap<ReleaseId, u64>, CustodianError> {
        let mut releases = BTreeMap::from_iter(self.lost_releases()?.into_iter().map(|id| (id, 0)));
        releases.extend(self.store.posted()?);
        Ok(releases)
    }

    /// A release, unless its destruction is ordered.
    pub(crate) fn undestroyed(
        &self,
        id: ReleaseId,
    ) -> Result<Option<Versioned<Release>>, LedgerError> {
        if latest::<Destruction>(&self.ledger, &ObjectRef::release(id))?.is_some() {
            return Ok(None);
        }
        latest(&self.ledger, &id)
    }

    /// The grant under which a recipient may keep a release, or else the cause of its destruction.
    fn grant_in_force(
        &self,
        release: &Release,
    ) -> Result<Result<Grant, DestructionCause>, CustodianError> {
        if release.failed.is_some() {
            return Ok(Err(DestructionCause::FailedChallenge));
        }
        Ok(match self.grant(release.request) {
            Err(JobError::Error(error)) => return Err(error),
            Err(JobError::Reason(_)) => Err(DestructionCause::TermEnded),
            Ok(grant) if grant.standing == Standing::Closed => Err(DestructionCause::TermEnded),
            // The ledger verifies no cause for these, so the owner orders it in its own name.
            Ok(grant) if self.has_lost_its_basis(&grant)? => Err(DestructionCause::Owner),
            Ok(grant) => Ok(grant),
        })
    }

    /// Whether the recipient has left the consortium, its sandbox has ended, or the filing of its
    /// export is revoked.
    fn has_lost_its_basis(&self, grant: &Grant) -> Result<bool, LedgerError> {
        let (recipient, ask) = (grant.request.organisation, &grant.request.ask);
        let member = latest::<Organisation>(&self.ledger, &recipient)?;
        if member.is_some_and(|member| member.value.status == Status::Removed) {
            return Ok(true);
        }

        // A contract may go on after its sandbox, and later grants do not depend on that.
        let granted_at = grant.obligations.decided_at;
        let sandbox = latest::<Supervision>(&self.ledger, &ask.contract)?;
        let end = sandbox.and_then(|sandbox| sandbox.value.end);
        if end.is_some_and(|end| end.at >= granted_at) {
            return Ok(true);
        }

        if ask.abroad.is_none() {
            return Ok(false);
        }
        let id = Filing::id(self.ledger.organisation(), recipient);
        let filing = latest::<Filing>(&self.ledger, &id)?;
        Ok(filing.is_some_and(|it| it.value.review == Review::Revoked && it.height >= granted_at))
    }

    /// Whether a hold may concern a release that can still be fetched, and whose patients a restore
    /// has lost.
    fn may_hold_unknown(&self, release: &Release, grant: &Grant) -> Result<bool, CustodianError> {
        Ok(self.review.unresolved() > 0
            && grant.request.ask.subject == Subject::Cohort
            && !matches!(grant.terms.consent, ConsentMode::Waiver { .. })
            && self.last_change(grant)? <= release.figures.cohort_at)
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
        Ok(!self.has_leavers(*dataset, key, changed_at, grant)?)
    }

    /// Whether a patient of a version is known to consent no longer.
    fn has_leavers(
        &mut self,
        dataset: DatasetId,
        key: (ReleaseId, u64),
        changed_at: u64,
        grant: &Grant,
    ) -> Result<bool, CustodianError> {
        let rows = [Vec::from_iter(self.store.members(key.0, key.1)?.into_iter().map(Some))];
        match self.consenting(dataset, &rows, grant, self.ledger.tip()?) {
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
        dataset: DatasetId,
        id: ReleaseId,
        version: u64,
        grant: &Grant,
    ) -> Result<bool, CustodianError> {
        let unchecked = self.review.unchecked(id, version);
        if unchecked.is_empty() {
            return Ok(false);
        }
        let members = self.store.members(id, version)?;
        let issuer = self.store.issuer(dataset)?;
        let numbers = unchecked.iter().filter_map(|id| issuer.number(id));
        let doubtful: BTreeSet<_> = numbers.filter(|number| members.contains(*number)).collect();
        let rows = [doubtful.iter().map(|number| Some((*number).to_owned())).collect()];
        if !doubtful.is_empty() {
            match self.consenting(dataset, &rows, grant, self.ledger.tip()?) {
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

    /// Orders a destruction. While the organisation may not act, it leaves that to a later turn:
    /// each refusal would cost a block, and that block would cause another turn.
    pub(crate) fn order(
        &self,
        object: ObjectRef,
        cause: DestructionCause,
    ) -> Result<(), CustodianError> {
        if !self.may_act()? {
            return Ok(());
        }
        if let Outcome::Refused(refusal) = self.act(DestructionOrder { object, cause })? {
            // Another organisation may have ordered it meanwhile.
            tracing::info!(%object, name = %refusal.name, "the destruction was not ordered");
        }
        Ok(())
    }

    /// Whether the organisation is active, and not frozen.
    pub(crate) fn may_act(&self) -> Result<bool, LedgerError> {
        let own = latest::<Organisation>(&self.ledger, &self.ledger.organisation())?;
        Ok(own.is_none_or(|own| own.value.status == Status::Active && own.value.frozen.is_none()))
    }
}
