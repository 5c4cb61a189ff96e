//! Restores the posted versions that the folder lacks. No plan is run, so it does not matter which
//! engine made them.
//!
//! | custody | the custodian |
//! |---|---|
//! | supplies the version and its private part | has lost nothing |
//! | does not answer | waits, and so do the recipient's deliveries |
//! | supplies only the files | reads pseudonyms and labels from them |
//! | has lost the shards | goes on from the deliveries in its backup |
//!
//! In the last two cases it selects the patients again, and the next delivery replaces the version.
//! If the consent register has lost their batch too, nobody can say whom the recipient must delete.
//! Once the steward has accepted that loss, the release is destroyed.

use medveil_ledger::state::challenge::Challenge;
use medveil_ledger::state::contract::Contract;
use medveil_ledger::state::dataset::Dataset;
use medveil_ledger::state::destruction::{Destruction, DestructionCause};
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::{Request, RequestStatus};
use medveil_ledger::{
    ChallengeId, DatasetId, ObjectRef, OrganisationId, ReleaseId, RequestId, Versioned,
};
use rusqlite::params;

use super::fetch::Pass;
use super::{LOST, held};
use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError};
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, at, latest, version};
use crate::progress::Progress;
use crate::project::precedent::delivery_id;
use crate::project::withdrawn::History;
use crate::reason::Reason;
use crate::retry;
use crate::store::{JobKind, Store, StoreError, integer, number};
use crate::vault::Vault;

/// A version that could not be restored.
pub(super) struct Lost {
    tried_at: u64,
    circumstances: Circumstances,
    source: (DatasetId, u64),
    recipient: OrganisationId,
}

/// What a steward changes to settle a lost version. A change is a reason to try again at once.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Circumstances {
    batch: Option<u64>,
    lacks_decisions: bool,
    has_current_copy: bool,
    is_destroyed: bool,
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Restores missing releases, in the order in which they were posted.
    pub(crate) fn recover_releases(&mut self) -> Result<(), CustodianError> {
        // Versions that fail together are tried again together, and so share one fetch.
        let tried_at = self.ledger.tip()?.height;
        let mut pass = Pass::default();
        for (id, number) in self.store.postings()? {
            let Some(posted) = version::<Release>(&self.ledger, &id, number)? else { continue };
            let Release { dataset, figures, .. } = &posted.value;
            let circumstances = Circumstances {
                batch: self.posted_register()?.map(|posted| posted.version),
                lacks_decisions: self.recovery.lacks_decisions,
                has_current_copy: self.has_current_copy(*dataset)?,
                is_destroyed: self.is_destroyed(id)?,
            };
            let lost = self.recovery.lost.get(&(id, number));
            let lost = lost.filter(|lost| lost.circumstances == circumstances);
            if !self.datasets.contains_key(dataset)
                || !retry::is_due(&self.ledger, lost.map_or(0, |lost| retry::after(lost.tried_at)))?
            {
                continue;
            }
            // A release outside custody was posted by another program.
            if figures.custody.is_some() && !self.is_answerable(&posted)? {
                let Some(grant) = self.grant_of(&posted)? else { continue };
                match self.restore(&posted, &grant, circumstances.is_destroyed, &mut pass) {
                    Ok(()) => tracing::info!(release = %id, version = number, "release recovered"),
                    Err(JobError::Error(error)) => return Err(error),
                    Err(JobError::Reason(reason)) => {
                        tracing::warn!(release = %id, %reason, "cannot restore a release");
                        if matches!(reason, Reason::DecisionsLost { .. })
                            && !circumstances.is_destroyed
                            && self.has_accepted_loss_since(figures.cohort_at)?
                        {
                            self.order(ObjectRef::release(id), DestructionCause::Owner)?;
                        }
                        if !self.is_destroyed(id)? {
                            let source = (*dataset, figures.dataset_version);
                            let recipient = grant.request.organisation;
                            let lost = Lost { tried_at, circumstances, source, recipient };
                            self.recovery.lost.insert((id, number), lost);
                            continue;
                        }
                    }
                }
            }
            self.store.remove_posting(id, number)?;
            self.recovery.lost.remove(&(id, number));
        }
        Ok(())
    }

    /// The releases in custody with a posted version that is not recovered.
    pub(crate) fn lost_releases(&self) -> Result<Vec<ReleaseId>, CustodianError> {
        let mut lost = Vec::new();
        for (id, _) in self.store.postings()? {
            let posted = latest::<Release>(&self.ledger, &id)?;
            lost.extend(posted.and_then(|posted| posted.value.figures.custody).map(|_| id));
        }
        Ok(lost)
    }

    /// Fails while a version cannot be opened for an auditor.
    pub(crate) fn check_not_lost(&self, id: ReleaseId, number: u64) -> Result<(), Reason> {
        if self.recovery.lost.contains_key(&(id, number)) { Err(held(LOST)) } else { Ok(()) }
    }

    /// Fails while a recipient has a release whose patients are unknown (REL-5).
    pub(crate) fn check_comparable(
        &self,
        dataset: DatasetId,
        recipient: OrganisationId,
    ) -> Result<(), JobError> {
        for ((id, number), lost) in &self.recovery.lost {
            if (lost.source.0, lost.recipient) == (dataset, recipient)
                && !self.store.is_posted(*id, *number)?
            {
                return Err(held(LOST).into());
            }
        }
        Ok(())
    }

    /// The versions of datasets that lost releases were made from.
    pub(crate) fn sources_of_lost(&self) -> impl Iterator<Item = (DatasetId, u64)> {
        self.recovery.lost.values().map(|lost| lost.source)
    }

    fn is_destroyed(&self, id: ReleaseId) -> Result<bool, CustodianError> {
        Ok(latest::<Destruction>(&self.ledger, &ObjectRef::release(id))?.is_some())
    }

    fn has_current_copy(&self, dataset: DatasetId) -> Result<bool, CustodianError> {
        match latest::<Dataset>(&self.ledger, &dataset)? {
            Some(registered) => self.has_copy(dataset, registered.version),
            None => Ok(false),
        }
    }

    /// Whether the folder has all that an auditor may ask about a posted version.
    fn is_answerable(&self, posted: &Versioned<Release>) -> Result<bool, CustodianError> {
        let Release { dataset, ref figures, .. } = posted.value;
        Ok(self.is_here(posted)? && self.has_copy(dataset, figures.dataset_version)?)
    }

    /// Whether the folder has the list and the files of a posted version.
    pub(super) fn is_here(&self, posted: &Versioned<Release>) -> Result<bool, CustodianError> {
        let (id, _) = delivery_id(posted);
        for job in self.store.open_jobs()? {
            if (job.kind, job.id, job.version) == (JobKind::Release, id.0, posted.version)
                && Progress::of(&job)?.has_made(&posted.value.figures)
            {
                self.store.set_posted(id, posted.version)?;
            }
        }
        Ok(self.store.is_posted(id, posted.version)? && self.has_private(id, posted.version))
    }

    /// The grant as it was when the patients of a release were selected.
    pub(crate) fn grant_of(
        &self,
        posted: &Versioned<Release>,
    ) -> Result<Option<Grant>, CustodianError> {
        self.grant_at(posted.value.request, posted.value.figures.cohort_at)
    }

    /// The grant of a request as it was at a height.
    pub(crate) fn grant_at(
        &self,
        id: RequestId,
        height: u64,
    ) -> Result<Option<Grant>, CustodianError> {
        let request = at::<Request>(&self.ledger, &id, height)?;
        let Some(Versioned { value: request, .. }) = request else { return Ok(None) };
        let RequestStatus::Granted(obligations) = request.status.clone() else { return Ok(None) };
        let contract = at::<Contract>(&self.ledger, &request.ask.contract, height)?;
        Ok(contract.map(|Versioned { value, .. }| Grant {
            request,
            terms: value.terms,
            obligations,
            standing: value.standing,
        }))
    }

    fn restore(
        &mut self,
        posted: &Versioned<Release>,
        grant: &Grant,
        is_destroyed: bool,
        pass: &mut Pass,
    ) -> Result<(), JobError> {
        let (id, number) = delivery_id(posted);
        let Release { request, dataset, ref figures, .. } = posted.value;
        self.discard_attempt(posted)?;

        // The latest version's private part covers the earlier ones, whose shards are destroyed.
        let last = self.undestroyed(id)?;
        if let Some(last) = &last {
            self.fetch_version(last, grant, pass)?;
        }
        let is_needed = !is_destroyed && self.may_be_opened(id, number)?;
        if is_needed {
            self.fetch_version(posted, grant, pass)?;
        }

        let schema = medveil_scratch::read(self.schema_path(id, number)).ok();
        let schema = schema.and_then(|bytes| String::from_utf8(bytes).ok());
        self.adopt_copy(dataset, figures.dataset_version, schema)?;
        if !self.store.is_posted(id, number)? {
            self.recover_members(id, posted, grant)?;
        }
        if !is_destroyed && self.is_project(grant)? {
            self.record_deliveries(id)?;
            if !self.has_private(id, number) {
                History::new(&self.store.db, id).complete_from_list(number)?;
            }
        }
        if !is_needed {
            return Ok(());
        }

        self.describe(id, number)?;
        if self.is_answerable(posted)? {
            return Ok(());
        }
        // Only the latest version can be challenged, so the next one makes up for the loss. While
        // the source is still being copied, that copy may be all that is missing.
        if self.has_current_copy(dataset)? {
            let progress = Progress::new(request, dataset);
            self.store.add(JobKind::Release, id.0, number + 1, progress.to_text())?;
        }
        let fault = match self.has_private(id, number) {
            true => format!("there is no copy of version {}", figures.dataset_version),
            false => "custody lacks the private part of the release".to_owned(),
        };
        Err(Reason::Source { fault }.into())
    }

    /// Whether a version is the latest, or has a challenge without a verdict.
    fn may_be_opened(&self, id: ReleaseId, number: u64) -> Result<bool, CustodianError> {
        for job in self.store.open_jobs()?.iter().filter(|job| job.kind == JobKind::Answer) {
            if let Some(Versioned { value, .. }) =
                latest::<Challenge>(&self.ledger, &ChallengeId(job.id))?
                && (value.release, value.version) == (id, number)
                && value.verdict.is_none()
            {
                return Ok(true);
            }
        }
        Ok(latest::<Release>(&self.ledger, &id)?.is_some_and(|last| last.version == number))
    }
}

impl Store {
    fn postings(&self) -> Result<Vec<(ReleaseId, u64)>, StoreError> {
        let mut statement =
            self.db.prepare("SELECT release, version FROM posting ORDER BY event")?;
        let rows = statement.query_map([], |row| Ok((ReleaseId(row.get(0)?), number(row, 1)?)))?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    fn remove_posting(&self, id: ReleaseId, version: u64) -> Result<(), StoreError> {
        let sql = "DELETE FROM posting WHERE release = ?1 AND version = ?2";
        self.db.execute(sql, params![id.0, integer(version)])?;
        Ok(())
    }

    pub(super) fn is_posted(&self, id: ReleaseId, version: u64) -> Result<bool, StoreError> {
        let sql = "SELECT 1 FROM given WHERE release = ?1 AND version = ?2 AND posted = 1";
        Ok(self.db.prepare(sql)?.exists(params![id.0, integer(version)])?)
    }
}
