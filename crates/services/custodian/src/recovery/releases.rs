//! Rebuilds posted releases that the folder lacks. The ledger names the source's version and the
//! height of the consents, runs are deterministic, and the posted root verifies the result.
//!
//! Another engine's release may not come out the same. Its patients and their pseudonyms are then
//! recovered without it, and the next delivery takes its place.
//!
//! If the consent register has lost the batch by which a release was made, the next one that it has
//! may give the same patients. Otherwise nobody can say whom the recipient must delete, and once
//! the steward has accepted the loss, the release is destroyed.

use std::collections::BTreeSet;

use medveil_deid_core::plan::Plan;
use medveil_ledger::state::challenge::Challenge;
use medveil_ledger::state::contract::Contract;
use medveil_ledger::state::destruction::{Destruction, DestructionCause};
use medveil_ledger::state::release::{Figures, Release};
use medveil_ledger::state::request::{Request, RequestStatus, Subject};
use medveil_ledger::{
    ChallengeId, DatasetId, ObjectRef, OrganisationId, ReleaseId, Slug, Versioned,
};
use medveil_table::LocalRecoding;
use rusqlite::params;

use super::{LOST, held};
use crate::custodian::Custodian;
use crate::eligibility::Eligibility;
use crate::error::{CustodianError, JobError};
use crate::files::remove;
use crate::grant::Grant;
use crate::interrupt::Interrupt;
use crate::ledger::{Ledger, Tip, at, latest, version};
use crate::progress::{Cohort, Progress};
use crate::project::continuation::{is_repeated, predecessor};
use crate::project::precedent::delivery_id;
use crate::project::withdrawn::History;
use crate::reason::Reason;
use crate::release::not_the_posted_one;
use crate::retry;
use crate::selection::members::Draft;
use crate::store::{Given, JobKind, Store, StoreError, integer, number};
use crate::vault::Vault;

/// A version that could not be rebuilt.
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
    is_destroyed: bool,
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Rebuilds missing releases, in the order in which they were posted.
    pub(crate) fn recover_releases(&mut self) -> Result<(), CustodianError> {
        for (id, number) in self.store.postings()? {
            let Some(posted) = version::<Release>(&self.ledger, &id, number)? else { continue };
            let Release { dataset, figures, .. } = &posted.value;
            let tried_at = self.ledger.tip()?.height;
            let circumstances = Circumstances {
                batch: self.posted_register()?.map(|posted| posted.version),
                lacks_decisions: self.recovery.lacks_decisions,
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
            if figures.custody.is_some() && !self.is_here(id, &posted)? {
                let Some(grant) = self.grant_of(&posted)? else { continue };
                match self.rebuild(id, &posted, &grant, circumstances.is_destroyed) {
                    Ok(()) => tracing::info!(release = %id, version = number, "release recovered"),
                    Err(JobError::Error(error)) => return Err(error),
                    Err(JobError::Reason(reason)) => {
                        tracing::warn!(release = %id, %reason, "cannot rebuild a release");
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

    /// The versions of datasets from which releases must still be rebuilt.
    pub(crate) fn sources_of_lost(&self) -> impl Iterator<Item = (DatasetId, u64)> {
        self.recovery.lost.values().map(|lost| lost.source)
    }

    fn is_destroyed(&self, id: ReleaseId) -> Result<bool, CustodianError> {
        Ok(latest::<Destruction>(&self.ledger, &ObjectRef::release(id))?.is_some())
    }

    /// Whether the folder has the list and the files of a posted version.
    fn is_here(&self, id: ReleaseId, posted: &Versioned<Release>) -> Result<bool, CustodianError> {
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
        let height = posted.value.figures.cohort_at;
        let request = at::<Request>(&self.ledger, &posted.value.request, height)?;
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

    fn rebuild(
        &mut self,
        id: ReleaseId,
        posted: &Versioned<Release>,
        grant: &Grant,
        is_destroyed: bool,
    ) -> Result<(), JobError> {
        let (number, Release { request, dataset, figures, .. }) = (posted.version, &posted.value);
        let is_own_engine = is_repeated(&figures.engine);
        // A backup may hold an attempt that was never posted. But the posted files of another
        // engine may be the only ones that there will ever be.
        let keeps_files = !is_own_engine && self.posted_receipt(posted).is_some();
        if !keeps_files {
            self.remove_version((id, number))?;
        }
        self.adopt_copy(*dataset, figures.dataset_version)?;
        let is_known = self.store.is_posted(id, number)?;
        if !is_known {
            self.store.remove_frozen_labels((id, number))?;
            self.rebuild_members(id, posted, grant)?;
        }
        let is_needed = !is_destroyed && self.may_be_opened(id, number)?;
        let is_project = !is_destroyed && self.is_project(grant)?;
        if keeps_files && self.has_private(id, number) {
            return if is_needed { self.describe(id, number) } else { Ok(()) };
        }

        // Later deliveries can only be rebuilt with the labels of this one.
        let freezes_labels = |plan: Plan| LocalRecoding::frozen_class_size(&plan).is_some();
        let lacks_labels = !is_known && self.agreed_plan(grant).is_ok_and(freezes_labels);
        // The recipient may have to delete patients who are in no other version.
        let lacks_pseudonyms = is_project && self.lacks_pseudonyms(id, number)?;
        if !is_needed && !lacks_labels && !lacks_pseudonyms {
            return Ok(());
        }
        let progress = Progress::new(*request, *dataset);
        let repeated = match keeps_files {
            true => Err(Reason::PlanFailed { fault: "its private notes are lost".into() }.into()),
            false => self.repeat(posted, grant, is_known),
        };
        let mut reason = match repeated {
            Ok(()) if is_needed => {
                self.write_note((id, number), &progress, grant, figures)?;
                return self.describe(id, number);
            }
            Ok(()) => {
                if is_project {
                    self.record_deliveries(id)?;
                }
                return Ok(self.remove_version((id, number))?);
            }
            Err(JobError::Reason(reason)) => reason,
            Err(error) => return Err(error),
        };

        if !is_own_engine {
            if lacks_labels && !keeps_files {
                self.recover_labels(posted, grant)?;
            }
            if is_project {
                self.recover_pseudonyms(posted, grant)?;
            }
            reason = other_engine(figures.engine, &reason);
        }
        if !is_needed {
            tracing::info!(release = %id, version = number, %reason, "a replaced version is lost");
            return Ok(());
        }
        // Only the latest version can be challenged, so the next one makes up for the loss.
        self.store.add(JobKind::Release, id.0, number + 1, progress.to_text())?;
        Err(reason.into())
    }

    /// Makes a posted version again. If the result is another, nothing remains of it.
    fn repeat(
        &self,
        posted: &Versioned<Release>,
        grant: &Grant,
        is_known: bool,
    ) -> Result<(), JobError> {
        let Release { request, dataset, ref figures, .. } = posted.value;
        let delivery = delivery_id(posted);
        let risk_before_ppm = Some(figures.risk_ppm);
        let progress = Progress { risk_before_ppm, ..Progress::new(request, dataset) };
        let made = self.make(delivery, &progress, cohort_of(figures), grant, Some(figures.root));
        let error = match made {
            Ok(made) if made.seed == figures.seed => return Ok(()),
            Ok(_) => not_the_posted_one().into(),
            Err(error) => error,
        };
        self.remove_version(delivery)?;
        if !is_known {
            self.store.remove_frozen_labels(delivery)?;
        }
        Err(error)
    }

    /// Repeats a version from the latest data, if the schema of its own is lost. The result cannot
    /// be opened for an auditor, but the posted root proves its labels.
    fn recover_labels(
        &self,
        posted: &Versioned<Release>,
        grant: &Grant,
    ) -> Result<(), CustodianError> {
        let Release { dataset, ref figures, .. } = posted.value;
        if self.open_version(dataset, figures.dataset_version).is_ok() {
            return Ok(());
        }
        let repeated = self.current(dataset).and_then(|(latest, _)| {
            let mut from_latest = posted.clone();
            from_latest.value.figures.dataset_version = latest;
            self.repeat(&from_latest, grant, false)
        });
        match repeated {
            Ok(()) => self.remove_version(delivery_id(posted)),
            // The next delivery names the step, if it needs them.
            Err(JobError::Reason(_)) => Ok(()),
            Err(JobError::Error(error)) => Err(error),
        }
    }

    /// Keeps the list of deletions complete, although a version cannot be made again.
    fn recover_pseudonyms(
        &self,
        posted: &Versioned<Release>,
        grant: &Grant,
    ) -> Result<(), CustodianError> {
        match self.record_lost_delivery(posted, cohort_of(&posted.value.figures), grant) {
            Ok(()) => {}
            Err(JobError::Reason(reason)) => {
                let (release, version) = delivery_id(posted);
                tracing::warn!(%release, version, %reason, "cannot recover the pseudonyms");
            }
            Err(JobError::Error(error)) => return Err(error),
        }
        Ok(())
    }

    fn remove_version(&self, (id, number): (ReleaseId, u64)) -> Result<(), CustodianError> {
        self.leftovers(id, number).iter().try_for_each(|path| remove(path))
    }

    /// Whether a version has patients whose pseudonyms no other delivery shows.
    fn lacks_pseudonyms(&self, id: ReleaseId, number: u64) -> Result<bool, CustodianError> {
        self.record_deliveries(id)?;
        let history = History::new(&self.store.db, id);
        Ok(!history.is_recorded(number)?
            && !self.store.members(id, number)?.is_subset(&history.named_patients()?))
    }

    /// Selects the patients of a version again, and stores them.
    fn rebuild_members(
        &mut self,
        id: ReleaseId,
        posted: &Versioned<Release>,
        grant: &Grant,
    ) -> Result<(), JobError> {
        let Release { dataset, figures, .. } = &posted.value;
        let height = figures.cohort_at;
        let time_ms = self.ledger.time_ms(height).map_err(|_| held("node.history_missing"))?;
        let tip = Tip { height, time_ms };
        let rule = Eligibility::new(grant, self.ledger.organisation(), tip);
        if let Some(batch) = rule.register(&self.ledger)?
            && let Some(height) = self.successor_of_lost(&batch)?
        {
            return match self.prove_members(posted, grant, Tip { height, time_ms })? {
                true => Ok(self.store.set_posted(id, posted.version)?),
                false => Err(Reason::DecisionsLost { batch: batch.version }.into()),
            };
        }

        let patients = self.select_as_posted(id, posted, grant, tip)?;
        if patients.len() as u64 != figures.patients {
            let fault = format!("version {} or links to it are missing", figures.dataset_version);
            return Err(Reason::Source { fault }.into());
        }
        let given = Given { release: id, version: posted.version, patients };
        self.store.set_members(&given, dataset.0, grant.request.organisation)?;
        Ok(self.store.set_posted(id, posted.version)?)
    }

    /// Whether the consents of a later height give the patients of a version, who are then stored.
    /// Their number proves nothing, since one refusal may be lost and another new.
    fn prove_members(
        &mut self,
        posted: &Versioned<Release>,
        grant: &Grant,
        tip: Tip,
    ) -> Result<bool, JobError> {
        // The files of another engine may not come out the same, and so must not be replaced.
        if !is_repeated(&posted.value.figures.engine) {
            return Ok(false);
        }
        let (id, version) = delivery_id(posted);
        let patients = self.select_as_posted(id, posted, grant, tip)?;
        if patients.len() as u64 != posted.value.figures.patients {
            return Ok(false);
        }
        let given = Given { release: id, version, patients };
        self.store.set_members(&given, posted.value.dataset.0, grant.request.organisation)?;
        match self.repeat(posted, grant, false) {
            Ok(()) => {
                self.remove_version((id, version))?;
                self.store.remove_frozen_labels((id, version))?;
                Ok(true)
            }
            Err(JobError::Reason(reason)) if !reason.may_pass() => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// The patients whom the consents at `tip` give. Without the release's version of the source,
    /// the latest one serves.
    fn select_as_posted(
        &mut self,
        id: ReleaseId,
        posted: &Versioned<Release>,
        grant: &Grant,
        tip: Tip,
    ) -> Result<BTreeSet<String>, JobError> {
        let Release { dataset, figures, .. } = &posted.value;
        let (source_version, mut source) = self
            .open_version(*dataset, figures.dataset_version)
            .map(|source| (figures.dataset_version, source))
            .or_else(|_| self.current(*dataset))?;
        let selection = self.selection(posted.value.request, &grant.request.ask)?;
        let version = (*dataset, source_version);
        self.amend_for_selection(
            (posted.value.request, posted.version),
            version,
            &mut source,
            grant,
            selection.as_ref(),
        )?;
        let draft = Draft {
            request: posted.value.request,
            dataset: *dataset,
            version: posted.version,
            source: &source,
            grant,
            selection: selection.as_ref(),
            tip,
        };
        let mut patients = self.members(&draft)?.selected;
        let request = posted.value.request;
        let follows = posted.version > 1 || predecessor(&self.ledger, request, *dataset)?.is_some();
        if follows && grant.request.ask.subject == Subject::Cohort {
            self.differences(request, posted.version, *dataset, grant, &mut patients)?;
        }
        // A delivery that nobody ordered takes no newcomers, however many they are.
        if posted.version > 1 && patients.len() as u64 > figures.patients {
            patients = &patients & &self.store.members(id, posted.version - 1)?;
        }
        Ok(patients)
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

fn cohort_of(figures: &Figures) -> Cohort {
    Cohort {
        at: figures.cohort_at,
        dataset_version: figures.dataset_version,
        patients: figures.patients,
        added: figures.added,
        removed: figures.removed,
    }
}

fn other_engine(engine: Slug, cause: &Reason) -> Reason {
    let fault = format!(
        "`{engine}` made the release, and this version does not repeat it ({cause}); the next \
         delivery replaces it, or restore a later backup"
    );
    Reason::PlanFailed { fault }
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

    fn is_posted(&self, id: ReleaseId, version: u64) -> Result<bool, StoreError> {
        let sql = "SELECT 1 FROM given WHERE release = ?1 AND version = ?2 AND posted = 1";
        Ok(self.db.prepare(sql)?.exists(params![id.0, integer(version)])?)
    }
}
