//! Output checking: a job's answer is held until people at every hospital release it (JOB-11).
//!
//! A review is a round without a deadline. Its call is the answer, sealed to the hospitals, and its
//! shares are their votes. When all have approved, the combiner posts the answer as usual, so
//! consents are checked and the price is charged at that moment.

use borsh::{BorshDeserialize, BorshSerialize};

use super::job::{Answered, Job, JobEnd, JobFault, OpenJob};
use super::key::{self, Domain, Key};
use super::request::RequestRefusal;
use crate::call::{Call, Halt};
use crate::encoding::Canonical as _;
use crate::id::{Digest, OrganisationId, RequestId};
use crate::refusal::fact;

/// The `check` digest of an answer that people have yet to check.
const UNCHECKED: Digest = Digest([0; 32]);

/// The shares that stand for votes. No message has such a digest.
const RELEASED: Digest = Digest([0xfe; 32]);
const REFUSED: Digest = Digest([0xff; 32]);

impl Answered {
    /// What a combiner posts to hold an answer. `message` is sealed to the hospitals.
    pub fn held(message: Digest, output: Digest) -> Self {
        Answered { message, output, check: UNCHECKED }
    }

    pub(crate) fn is_held(&self) -> bool {
        self.check == UNCHECKED
    }
}

impl Job {
    /// The first edition of the ledger's rules in which answers can be held.
    pub const REVIEW_RULES: u64 = 3;

    /// The first rules under which hospitals repeat answers, and hold each new exact one. Every
    /// member then runs a program that knows those rounds.
    pub const ACCOUNT_RULES: u64 = 6;

    /// Whether the answer awaits the votes of the [`awaited`](Job::awaited) hospitals.
    pub fn is_held(&self) -> bool {
        self.round > 0 && self.due_ms.is_none() && self.end.is_none()
    }

    /// Whether every hospital has voted to release a held answer.
    pub fn is_released(&self) -> bool {
        self.has_all_shares() && self.shares.values().all(|share| *share == RELEASED)
    }

    /// The hospital that refused a held answer.
    pub fn refused_by(&self) -> Option<OrganisationId> {
        self.shares.iter().find(|(_, share)| **share == REFUSED).map(|(hospital, _)| *hospital)
    }

    /// The id that `request.vote` names for the answer held in the current round. It differs from
    /// the job's, so that a late vote on the request or on an earlier answer releases nothing.
    pub fn review_id(&self, job: RequestId) -> RequestId {
        let parts = [&job.0[..], &self.attempt.to_be_bytes(), &self.round.to_be_bytes()];
        RequestId(Digest::of("medveil/job-review/1", &parts).0)
    }
}

/// A held answer, stored under its review's id.
#[derive(BorshSerialize, BorshDeserialize)]
pub(crate) struct Review {
    job: RequestId,
    attempt: u32,
    round: u32,
    output: Digest,
}

impl Review {
    pub(crate) fn key(id: RequestId) -> Key {
        key::plain(Domain::Job, &id)
    }

    /// Begins the review of an answer, and writes the job.
    pub(crate) fn begin(
        mut open: OpenJob,
        call: &mut Call<'_, '_>,
        Answered { message, output, .. }: Answered,
    ) -> Result<(), Halt> {
        let job = &mut open.job;
        (job.round, job.call, job.due_ms) = (job.round + 1, Some(message), None);
        job.shares.clear();
        let id = job.review_id(open.id);
        let review = Review { job: open.id, attempt: job.attempt, round: job.round, output };
        call.state.write(Review::key(id), review.encode());
        let facts = vec![fact("review", id), fact("output", output), fact("message", message)];
        call.emit("job.held", open.object(), facts);
        open.save(call)
    }

    /// Whether this is the answer that was reviewed.
    pub(crate) fn covers(&self, answered: &Answered) -> bool {
        answered.output == self.output && !answered.is_held()
    }

    /// Records the vote of the caller's hospital.
    pub(crate) fn vote(&self, call: &mut Call<'_, '_>, approve: bool) -> Result<(), Halt> {
        let mut open = OpenJob::read(call, self.job)?;
        open.step(call, self.attempt, self.round)?;
        let organisation = call.caller.account.organisation;
        let share = if approve { RELEASED } else { REFUSED };
        // A hospital may still withdraw its approval.
        if open.job.shares.insert(organisation, share) == Some(share) {
            return Err(RequestRefusal::AlreadyVoted { organisation }.into());
        }
        let facts = vec![fact("approve", approve), fact("output", self.output)];
        call.emit("job.reviewed", open.object(), facts);
        if !approve {
            return open.end(call, JobEnd::Failed(JobFault::Disclosure));
        }
        if open.job.has_all_shares() {
            open.wait(call);
        }
        open.save(call)
    }
}
