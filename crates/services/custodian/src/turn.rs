//! One turn of a custodian's work: from the ledger's events to jobs, and the next step of each.

use medveil_ledger::action::AuditNotarise;
use medveil_ledger::state::job::Job as JointJob;
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::Request;
use medveil_ledger::state::trail::{Reason as Why, Step, TrailEntry};
use medveil_ledger::{
    AccountId, ChallengeId, Digest, Event, FactValue, ObjectKind, ObjectRef, Outcome, ReleaseId,
    RequestId,
};

use crate::confirmed_schema::{DISPUTED, UNCONFIRMED};
use crate::custodian::{Custodian, Turn, reason_digest};
use crate::delivery::{Backlog, Obstacle};
use crate::error::{CustodianError, JobError};
use crate::interrupt::{Interrupt, Point};
use crate::joint::JobFolder;
use crate::ledger::{Ledger, latest, version};
use crate::progress::Progress;
use crate::reason::Reason;
use crate::store::{Job, JobKind};
use crate::vault::Vault;

/// The number of events that are read at once.
pub(crate) const BATCH: usize = 512;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Runs one turn: checks the sources, makes jobs from new final events, and advances each job
    /// as far as possible. Call it again after a new final block, and regularly for the sources.
    ///
    /// # Errors
    /// [`CustodianError`]. The next turn continues the work of this one.
    pub fn turn(&mut self) -> Result<Turn, CustodianError> {
        self.turn = Turn::default();
        self.reconcile_register()?;
        self.anchor_changes()?;
        for id in self.datasets.keys().copied().collect::<Vec<_>>() {
            self.sync(id)?;
        }
        self.rewind_events()?;
        self.note_events()?;
        self.recover_links()?;
        self.review_refusals()?;
        self.note_study_leavers()?;
        self.recover_releases()?;
        self.settle_lost_orders()?;
        self.renew_releases()?;
        // A release that was posted just before a crash may be destroyed in this turn.
        let mut failed = self.index_releases().err();
        self.follow_withdrawals()?;
        let mut jobs = self.store.open_jobs()?;
        jobs.sort_by_key(|job| !Progress::is_handed_in(job));
        for job in jobs {
            let (kind, id) = (job.kind, Digest(job.id));
            match self.advance(job) {
                Ok(()) => {}
                // If custody or the disk fails for one job, the others continue. Otherwise the
                // organisation would be liable for late answers to auditors.
                Err(
                    error @ (CustodianError::Vault(_)
                    | CustodianError::File { .. }
                    | CustodianError::Job(_)),
                ) => {
                    tracing::warn!(job = ?kind, %id, %error, "a job will be retried");
                    failed.get_or_insert(error);
                }
                Err(error) => return Err(error),
            }
        }
        self.tell_withdrawals()?;
        failed = failed.or(self.index_releases().and_then(|()| self.notarise_indexes()).err());
        self.pay_patients()?;
        self.advance_joint_jobs()?;
        self.answer_counts()?;
        match failed {
            Some(error) => Err(error),
            None => {
                self.prune()?;
                Ok(std::mem::take(&mut self.turn))
            }
        }
    }

    /// Counts the releases that wait or have failed, while their grants are in force. A failure
    /// that ended its grant counts for a week.
    ///
    /// # Errors
    /// [`CustodianError`].
    pub fn backlog(&self) -> Result<Backlog, CustodianError> {
        let mut backlog = Backlog::default();
        for job in self.store.jobs("WHERE kind = 'release' AND coalesce(ended, waits) <> 'done'")? {
            let Progress { request, dataset, .. } = Progress::of(&job)?;
            match self.grant(request) {
                Ok(_) if job.ended.is_some() => backlog.failed += 1,
                Ok(_) => {
                    backlog.waiting += 1;
                    let needs_steward =
                        matches!(job.waits.as_deref(), Some(UNCONFIRMED | DISPUTED));
                    backlog.unconfirmed.extend(needs_steward.then_some(dataset));
                }
                Err(JobError::Reason(_)) => {
                    backlog.failed += u64::from(self.grant_failed_recently(request)?);
                }
                Err(JobError::Error(error)) => return Err(error),
            }
        }
        Ok(backlog)
    }

    /// Makes jobs from new events.
    fn note_events(&mut self) -> Result<(), CustodianError> {
        loop {
            let events = self.ledger.events(self.store.cursor()?, BATCH)?;
            let Some((last, _)) = events.last() else { return Ok(()) };
            let (cursor, own) = (*last, self.ledger.organisation());
            let (mut jobs, mut bound) = (Vec::new(), Vec::new());
            for (_, event) in &events {
                self.linkage.note(event, own);
                match event.kind.as_ref() {
                    "patient.invited" if event.organisation == Some(own) => {
                        self.review.invited.push(AccountId(event.object.id));
                    }
                    "patient.enrolled" => bound.push(AccountId(event.object.id)),
                    "request.submitted" => self.note_count(RequestId(event.object.id))?,
                    "settlement.closed" => self.store.note_settlement(event)?,
                    _ => self.jobs_of(event, &mut jobs)?,
                }
            }
            self.scan_events(&events)?;
            self.store.note(&jobs, &bound, cursor)?;
            self.interrupt.at(Point::Noted)?;
        }
    }

    /// The jobs of this organisation that follow from an event.
    fn jobs_of(
        &self,
        event: &Event,
        jobs: &mut Vec<(JobKind, [u8; 32], u64, String)>,
    ) -> Result<(), CustodianError> {
        let organisation = self.ledger.organisation();
        match event.kind.as_ref() {
            "request.granted" => {
                let id = RequestId(event.object.id);
                if let Some(job) = latest::<JointJob>(&self.ledger, &id)? {
                    let (stay, left) = (job.value.hospitals, job.value.dropped);
                    if stay.contains_key(&organisation) || left.contains_key(&organisation) {
                        JobFolder::new(&self.settings.folder, id).open()?;
                    }
                    return Ok(());
                }
                let Some(request) = latest::<Request>(&self.ledger, &id)? else { return Ok(()) };
                for dataset in request.value.ask.datasets.iter() {
                    if self.datasets.contains_key(dataset) {
                        let progress = Progress::new(id, *dataset);
                        let release = ReleaseId::derive(id, *dataset);
                        jobs.push((JobKind::Release, release.0, 1, progress.to_text()));
                    }
                }
            }
            "audit.challenged" if has_fact(event, "owner", organisation.as_str()) => {
                jobs.push((JobKind::Answer, event.object.id, 1, String::new()));
            }
            "destruction.ordered" if event.object.kind == ObjectKind::Release => {
                let release = latest::<Release>(&self.ledger, &ReleaseId(event.object.id))?;
                if release.is_some_and(|release| release.value.organisation == organisation) {
                    jobs.push((JobKind::Destroy, event.object.id, 1, String::new()));
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Advances a job as far as possible.
    fn advance(&mut self, mut job: Job) -> Result<(), CustodianError> {
        let done = match job.kind {
            JobKind::Release => self.deliver(&mut job),
            JobKind::Answer => self.answer_challenge(ChallengeId(job.id)),
            JobKind::Destroy => self.destroy(ReleaseId(job.id)),
        };
        let (id, version) = (Digest(job.id), job.version);
        let told = self.stops.causes.remove(&(job.kind, id, version));
        match done {
            Ok(()) => {
                job.ended = Some("done".into());
                job.waits = None;
                self.turn.ended.push((job.kind, id, version, "done".into()));
            }
            Err(JobError::Error(error)) => return Err(error),
            Err(JobError::Reason(reason)) => {
                let name = reason.name().to_owned();
                // After a crash, the end of the grant must not replace the reason that caused it.
                let is_explained = job.kind == JobKind::Release
                    && self.grant_failed_recently(Progress::of(&job)?.request)?;
                // The backlog must know this hold, since it is a duty of the steward.
                let waits = if reason.code() == UNCONFIRMED { UNCONFIRMED } else { &name };
                // All other holds share one name, and one of them may have followed another.
                let mut is_new = job.waits.as_deref() != Some(waits);
                if matches!(reason, Reason::Held { .. }) {
                    is_new |= told.as_deref() != Some(reason.code()) && self.may_act()?;
                    self.stops.causes.insert((job.kind, id, version), reason.code().to_owned());
                }
                if is_new && !is_explained {
                    tracing::warn!(job = ?job.kind, %id, version, reason = name, "{reason}");
                    self.record(&job, &reason)?;
                }
                if reason.may_pass() {
                    job.waits = Some(waits.to_owned());
                    self.turn.waiting.push((job.kind, id, version, name));
                } else {
                    if job.kind == JobKind::Release {
                        self.end_failed_grant(&job)?;
                    }
                    job.ended = Some(name.clone());
                    self.turn.ended.push((job.kind, id, version, name));
                }
            }
        }
        Ok(self.store.save(&job)?)
    }

    /// Adds the reason to the audit log of the request or challenge, unless it is the latest there.
    fn record(&self, job: &Job, reason: &Reason) -> Result<(), CustodianError> {
        let object = match job.kind {
            JobKind::Release => ObjectRef::request(Progress::of(job)?.request),
            JobKind::Answer => ObjectRef::challenge(ChallengeId(job.id)),
            JobKind::Destroy => ObjectRef::release(ReleaseId(job.id)),
        };
        let details = reason_digest(reason.code(), Digest(job.id), job.version);
        let organisation = self.ledger.organisation();
        let mut entry = latest::<TrailEntry>(&self.ledger, &object)?;
        while let Some(found) = entry {
            if found.value.organisation == organisation {
                if found.value.details == details {
                    return Ok(());
                }
                if Obstacle::decode(found.value.details, ReleaseId(job.id), job.version).is_some() {
                    break;
                }
            }
            entry = match found.version {
                1 => None,
                number => version::<TrailEntry>(&self.ledger, &object, number - 1)?,
            };
        }
        let note = AuditNotarise { object, step: Step::Incident, reason: Why::Operations, details };
        if let Outcome::Refused(refusal) = self.act(note)? {
            tracing::warn!(name = %refusal.name, "the reason is not on the ledger");
        }
        Ok(())
    }
}

fn has_fact(event: &Event, name: &str, text: &str) -> bool {
    matches!(event.fact(name), Some(FactValue::Text(found)) if found == text)
}
