//! A hospital's side of federated queries. No record leaves the hospital.
//!
//! The ledger's record of a job says whose step is next. So a custodian keeps no progress of its
//! own, and a restart at any moment repeats a step at most.
//!
//! ```text
//!  join      copy the records of consenting patients, make keys       --> job.join
//!  share     open the combiner's call, seal the masked sums to it     --> job.share
//!  combine   open and add the shares; seal the next call or an answer --> job.combine
//!  pause     say that a hold may concern its patients, or no longer   --> audit.notarise
//!  wait      name a hospital that is late                             --> job.drop
//!  destroy   remove copy, keys and messages                           --> destruction.attest
//! ```
//!
//! | module | subject |
//! |---|---|
//! | `case` | the strength of an answer, with its reasons in words |
//! | `folder` | the working data of a job, and the messages that a node hands out |
//! | `join` | the terms and keys of an attempt |
//! | `records` | the copy of consenting patients' records, and what a query may read of it |
//! | `confirmation`, `pause` | changes of consents and holds while a job runs |
//! | `trial` | whether a query fits, before the committee votes |
//! | `rounds` | shares and their sum |
//! | `review` | doubted answers, which people release or refuse |
//! | `history` | the noise key, and what each recipient has asked and been told |
//! | `populations` | the patients behind exact answers, with whom deliveries are compared |
//! | `seal` | messages that only their readers can open |
//! | `parcel` | the answer as the requester gets it |
//! | `association`, `genotypes`, `sums` | genomic association: its steps, counts and decryption |

mod answer_files;
mod association;
mod case;
mod confirmation;
mod folder;
mod genotypes;
mod history;
mod join;
mod parcel;
mod pause;
mod populations;
mod records;
mod review;
mod rounds;
mod seal;
mod sums;
mod trial;

use medveil_ledger::action::{DestructionAttest, JobClose, JobDrop};
use medveil_ledger::state::account::Account;
use medveil_ledger::state::contract::Contract;
use medveil_ledger::state::destruction::Destruction;
use medveil_ledger::state::job::{Job, JobEnd, JobFault, has_lapsed, may_receive};
use medveil_ledger::state::organisation::Organisation;
use medveil_ledger::state::request::Request;
use medveil_ledger::{Action, ObjectRef, OrganisationId, Outcome, RequestId};

use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError};
use crate::grant::Grant;
use crate::interrupt::{Interrupt, Point};
use crate::joint_memory::Running;
use crate::ledger::{Ledger, LedgerError, latest};
use crate::reason::Reason;
use crate::vault::Vault;

pub use case::strength;
pub(crate) use folder::JobFolder;
pub use folder::message_file;
pub use history::small_selections;
pub use parcel::{Parcel, ParcelError};
pub use pause::Pauses;
pub(crate) use populations::is_exact;
pub use review::held_answer;
pub use seal::{MAX_MESSAGE, message_digest};
pub use sums::SumRequest;

/// The pause after a refusal whose cause the custodian cannot see, in milliseconds.
const RETRY_MS: u64 = 60_000;

/// The interval at which old answers are removed, in milliseconds.
const SWEEP_MS: u64 = 3_600_000;

/// A job in which this hospital takes part now.
struct Part {
    id: RequestId,
    job: Job,
    grant: Grant,
    folder: JobFolder,
}

/// The reasons why a step is not taken.
enum Stop {
    /// This hospital cannot go on.
    Leave(JobFault),
    /// The message of another hospital has not come.
    Needs(OrganisationId),
    /// Another hospital has sent what is no share.
    Blame(OrganisationId),
    /// The source is being changed.
    Later,
    /// A hold may concern its patients.
    OnHold(Reason),
    Error(CustodianError),
}

impl<E: Into<CustodianError>> From<E> for Stop {
    fn from(error: E) -> Self {
        Stop::Error(error.into())
    }
}

impl Part {
    fn dropping(&self, hospital: OrganisationId, cause: JobFault) -> Action {
        let (attempt, round) = (self.job.attempt, self.job.round);
        JobDrop { job: self.id, attempt, round, hospital, cause }.into()
    }
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Takes the next step of each job.
    pub(crate) fn advance_joint_jobs(&mut self) -> Result<(), CustodianError> {
        let mut failed = Ok(());
        for id in JobFolder::open_jobs(&self.settings.folder)? {
            let mut running = self.joint.jobs.remove(&id).unwrap_or_default();
            let folder = JobFolder::new(&self.settings.folder, id);
            match self.advance_joint(id, &folder, &mut running) {
                // If the disk fails for one job, the others continue.
                Err(error @ CustodianError::File { .. }) => failed = failed.and(Err(error)),
                other => other?,
            }
            if folder.is_open() {
                self.joint.jobs.insert(id, running);
            }
        }
        self.remove_old_answers()?;
        failed
    }

    fn advance_joint(
        &mut self,
        id: RequestId,
        folder: &JobFolder,
        running: &mut Running,
    ) -> Result<(), CustodianError> {
        let now_ms = self.ledger.tip()?.time_ms;
        let (job, request, contract) = self.records_of(id)?;
        self.settle_history(id, &job, request.organisation)?;
        if job.end.is_some() || !job.hospitals.contains_key(&self.ledger.organisation()) {
            running.hospital = None;
            folder.destroy(match job.end {
                Some(JobEnd::Answered(answered)) => Some(answered.message),
                _ => None,
            })?;
            self.interrupt.at(Point::Destroyed)?;
        }
        if job.end.is_none() && !job.is_held() && running.free_since_ms.is_some() {
            self.ledger.wake();
        }
        if now_ms < running.not_before_ms {
            return Ok(());
        }
        let action = if job.end.is_some() {
            let object = ObjectRef::request(id);
            let order = latest::<Destruction>(&self.ledger, &object)?;
            let own = self.ledger.organisation();
            if order.is_none_or(|order| order.value.attested.contains_key(&own)) {
                return folder.close();
            }
            Some(DestructionAttest { object }.into())
        } else if has_lapsed(&request, &contract, now_ms) {
            Some(JobClose { job: id }.into())
        } else if let Some(grant) = self.free_grant(id, &job)? {
            let part = Part { id, job, grant, folder: folder.clone() };
            self.next_action(&part, running, now_ms)?
        } else {
            running.free_since_ms = None;
            None
        };
        let Some(action) = action else { return Ok(()) };
        let name = action.spec().name;
        let Outcome::Refused(refusal) = self.act(action)? else { return Ok(()) };
        tracing::info!(job = %id, action = name, refusal = %refusal.name, "a step is refused");
        match refusal.name.as_ref() {
            // Another hospital was faster, or this one before it was stopped.
            "job.turn" | "job.no_part" | "job.over" | "destruction.attested" => {}
            // The consents or the source have changed, so the patients are selected again.
            "release.stale" | "release.dataset_version" => folder.destroy(None)?,
            _ => (running.not_before_ms, running.free_since_ms) = (now_ms + RETRY_MS, None),
        }
        Ok(())
    }

    /// The step that this hospital can take now.
    fn next_action(
        &mut self,
        part: &Part,
        running: &mut Running,
        now_ms: u64,
    ) -> Result<Option<Action>, CustodianError> {
        let (job, own) = (&part.job, self.ledger.organisation());
        running.pauses.update(&self.ledger, part.id)?;
        if let Some(notice) = self.check_patients(part, running)? {
            return Ok(Some(notice));
        }
        if !running.pauses.hospitals(job).is_empty() {
            // Afterwards, everybody has the whole time again.
            (running.free_since_ms, running.awaiting_since_ms) = (None, None);
            return Ok(None);
        }

        let awaited = job.awaited();
        let step_timeout_ms = u64::from(job.rules.patience_s) * 1000;
        let free_since_ms = *running.free_since_ms.get_or_insert(now_ms);
        let mut due_ms = job.due_ms.unwrap_or(u64::MAX).max(free_since_ms + step_timeout_ms);
        if job.combiner == Some(own) && job.has_all_shares() && self.awaits_confirmation(part)? {
            if now_ms < *running.awaiting_since_ms.get_or_insert(now_ms) + step_timeout_ms / 2 {
                return Ok(None);
            }
        } else {
            running.awaiting_since_ms = None;
        }
        let step = match awaited.first() {
            None => return Ok(None),
            // People have no deadline, so nobody is dropped meanwhile.
            Some(_) if job.is_held() => {
                running.hospital = None;
                let Err(stop) = self.receive_held(part) else { return Ok(None) };
                Err(stop)
            }
            Some(other) if !awaited.contains(&own) => {
                // The combiner may be waiting for a share. It knows better who is missing.
                if job.has_all_shares() {
                    due_ms = due_ms.saturating_add(step_timeout_ms);
                }
                Err(Stop::Needs(*other))
            }
            Some(_) if let Some(question) = self.association(part)? => {
                self.associate(part, &question)
            }
            Some(_) if job.round == 0 => self.join(part),
            Some(_) if job.is_released() => part.deliver(),
            Some(_) if job.has_all_shares() => self.combine(part),
            Some(_) => self.share(part, &mut running.hospital),
        };
        Ok(match step {
            Ok(action) => Some(action),
            Err(Stop::Leave(cause)) => Some(part.dropping(own, cause)),
            Err(Stop::Blame(other)) => Some(part.dropping(other, JobFault::BadMessage)),
            Err(Stop::Needs(other)) => {
                (now_ms >= due_ms).then(|| part.dropping(other, JobFault::Silent))
            }
            Err(Stop::Later) => {
                running.not_before_ms = now_ms + RETRY_MS.min(step_timeout_ms / 4);
                None
            }
            Err(Stop::OnHold(reason)) => Some(part.pausing(&reason)),
            Err(Stop::Error(error)) => return Err(error),
        })
    }

    /// The grant, if this hospital takes part and no freeze holds the job.
    fn free_grant(&self, id: RequestId, job: &Job) -> Result<Option<Grant>, CustodianError> {
        if !job.hospitals.contains_key(&self.ledger.organisation()) {
            return Ok(None);
        }
        let grant = match self.grant(id).and_then(|it| self.check_standing(&it).map(|()| it)) {
            Ok(grant) => grant,
            Err(JobError::Reason(_)) => return Ok(None),
            Err(JobError::Error(error)) => return Err(error),
        };
        let account = latest::<Account>(&self.ledger, &grant.request.requester)?;
        let recipient = latest::<Organisation>(&self.ledger, &grant.request.organisation)?;
        let found = account.zip(recipient);
        let is_free = found.is_some_and(|(account, of)| may_receive(&account.value, &of.value));
        Ok(is_free.then_some(grant))
    }

    /// The records of a job on the ledger.
    fn records_of(&self, id: RequestId) -> Result<(Job, Request, Contract), LedgerError> {
        let missing = || LedgerError(format!("the records of the job `{id}` are missing"));
        let request = latest::<Request>(&self.ledger, &id)?.ok_or_else(missing)?.value;
        let job = latest::<Job>(&self.ledger, &id)?.ok_or_else(missing)?.value;
        let contract = latest::<Contract>(&self.ledger, &request.ask.contract)?;
        Ok((job, request, contract.ok_or_else(missing)?.value))
    }

    /// Removes sealed answers once they are older than a grant of their contract lasts.
    fn remove_old_answers(&mut self) -> Result<(), CustodianError> {
        let answered = JobFolder::answered_jobs(&self.settings.folder)?;
        if answered.is_empty() {
            return Ok(());
        }
        let now_ms = self.ledger.tip()?.time_ms;
        if now_ms < self.joint.sweep_ms {
            return Ok(());
        }
        self.joint.sweep_ms = now_ms + SWEEP_MS;
        for id in answered {
            let (.., contract) = self.records_of(id)?;
            let Some(order) = latest::<Destruction>(&self.ledger, &ObjectRef::request(id))? else {
                continue;
            };
            let term = contract.terms.term;
            let ended_ms = order.value.due_ms.saturating_sub(term.destroy_ms);
            if now_ms >= ended_ms.saturating_add(term.access_ms) {
                JobFolder::new(&self.settings.folder, id).destroy(None)?;
            }
        }
        Ok(())
    }
}
