//! Finds the releases to which the withdrawals from a linked study apply.

use std::collections::BTreeMap;

use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::Subject;
use medveil_ledger::state::study::Study;
use medveil_ledger::terms::ConsentMode;
use medveil_ledger::{DatasetId, Digest, ReleaseId, RequestId};

use super::tokens::LinkedRelease;
use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError};
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, latest};
use crate::progress::Progress;
use crate::store::JobKind;
use crate::vault::Vault;

/// A linked release that is posted, or is being made.
pub(super) struct Participation {
    pub(super) release: LinkedRelease,
    pub(super) request: RequestId,
    /// One that has ended is extended to the present, so that later decisions concern it too.
    pub(super) grant: Grant,
    /// The latest posted version; 0 before the first.
    pub(super) version: u64,
    pub(super) has_ended: bool,
    /// Whether the patients of a version are about to be selected.
    pub(super) is_starting: bool,
}

/// The study of a grant for which patients decide.
pub(super) fn consented_study(grant: &Grant) -> Option<Digest> {
    let is_waived = matches!(grant.terms.consent, ConsentMode::Waiver { .. });
    let is_cohort = grant.request.ask.subject == Subject::Cohort;
    grant.terms.study.filter(|_| is_cohort && !is_waived).map(|study| Digest(study.0))
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// This hospital's releases in linked studies. One that has ended counts until its study is
    /// closed, since the others may still deliver its patients.
    pub(super) fn participations(&mut self) -> Result<Vec<Participation>, CustodianError> {
        let mut jobs = BTreeMap::new();
        for job in self.store.open_jobs()?.iter().filter(|job| job.kind == JobKind::Release) {
            // The job itself reports a note that cannot be read.
            let Ok(progress) = Progress::of(job) else { continue };
            let is_starting = job.waits.is_none() && progress.cohort.is_none();
            jobs.insert(ReleaseId(job.id), (progress.request, progress.dataset, is_starting));
        }
        let mut releases = self.own_releases()?;
        releases.extend(jobs.keys().map(|id| (*id, 0)));

        let mut found = Vec::new();
        for id in releases.into_keys() {
            if self.linkage.is_linked.get(&id) != Some(&false) {
                found.extend(self.participation(id, jobs.get(&id).copied())?);
            }
        }
        // Earlier rules have no projects, and may have no register.
        if !found.is_empty() && !self.has_project_rules()? {
            found.clear();
        }
        Ok(found)
    }

    fn participation(
        &mut self,
        id: ReleaseId,
        job: Option<(RequestId, DatasetId, bool)>,
    ) -> Result<Option<Participation>, CustodianError> {
        let posted = latest::<Release>(&self.ledger, &id)?;
        let of_posted = posted.as_ref().map(|it| (it.value.request, it.value.dataset, false));
        let Some((request, dataset, is_starting)) = job.or(of_posted) else { return Ok(None) };
        let (grant, has_ended) = match (self.grant(request), &posted) {
            (Ok(grant), _) => (grant, posted.is_some() && self.undestroyed(id)?.is_none()),
            (Err(JobError::Error(error)), _) => return Err(error),
            (Err(JobError::Reason(_)), None) => return Ok(None),
            (Err(JobError::Reason(_)), Some(posted)) => {
                let Some(mut grant) = self.grant_of(posted)? else { return Ok(None) };
                grant.obligations.until_ms = self.ledger.tip()?.time_ms + 1;
                (grant, true)
            }
        };

        let Some(study) = self.linked_study(id, &grant, has_ended)? else { return Ok(None) };
        let release = LinkedRelease { id, dataset, study };
        let version = posted.map_or(0, |posted| posted.version);
        Ok(Some(Participation { release, request, grant, version, has_ended, is_starting }))
    }

    /// The study whose withdrawals concern a release. A release without one is not examined again.
    fn linked_study(
        &mut self,
        id: ReleaseId,
        grant: &Grant,
        has_ended: bool,
    ) -> Result<Option<Digest>, CustodianError> {
        let study = consented_study(grant);
        let is_linked = match study {
            None => false,
            Some(study) if has_ended && self.is_closed(study)? => false,
            Some(_) if self.linkage.is_linked.contains_key(&id) => true,
            Some(_) if self.store.has_tokens(id)? => true,
            Some(_) => match self.agreed_plan(grant) {
                Ok(plan) => plan.links(),
                Err(_) if has_ended => false,
                // The plan may still arrive.
                Err(_) => return Ok(None),
            },
        };
        self.linkage.is_linked.insert(id, is_linked);
        Ok(study.filter(|_| is_linked))
    }

    fn is_closed(&self, study: Digest) -> Result<bool, CustodianError> {
        Ok(latest::<Study>(&self.ledger, &study)?.is_some_and(|it| it.value.closed.is_some()))
    }
}
