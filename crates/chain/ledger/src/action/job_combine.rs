//! `job.combine`: the combiner ends a round.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::release_post::check_fresh;
use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::charge::Usage;
use crate::id::{ChainId, Digest, OrganisationId, RequestId};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record;
use crate::state::confirmation::Confirmation;
use crate::state::coverage::{self, Withdrawals};
use crate::state::job::{Answered, Job, JobEnd, JobFault, MAX_ROUNDS, OpenJob};
use crate::state::job_review::Review;
use crate::state::key::Key;
use crate::state::parameters::Parameters;
use crate::state::project::PROJECT_RULES;
use crate::state::request::Request;
use crate::transaction::Body;

/// Posts what follows from the sum of a round's shares. The combiner hands its message out only
/// when the ledger has taken it.
///
/// # Rules
/// > JOB-4: each step is a hospital's own, names the present attempt and round, and is decided
/// > again.
/// >
/// > JOB-6: each hospital posts one share a round. Then the combiner calls the next round,
/// > answers, or says why there is no answer.
/// >
/// > JOB-8: if a consent has changed since a hospital picked its patients, nothing that follows
/// > from the sum is taken, and another attempt begins.
/// >
/// > JOB-11: the combiner may hold an answer for review. Once all hospitals have released it, no
/// > other answer is accepted.
///
/// See `docs/spec/jobs.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct JobCombine {
    /// The job.
    pub job: RequestId,
    /// The attempt.
    pub attempt: u32,
    /// The round.
    pub round: u32,
    /// The result of the round.
    pub outcome: Combined,
}

/// The result that the combiner gets from the sum of a round.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize,
)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub enum Combined {
    /// Another round, with the digest of the sealed message for the hospitals.
    Call(Digest),
    /// The answer, or one that is [held](Answered::held) for review.
    Answer(Answered),
    /// The reason why there is no answer.
    NoAnswer(JobFault),
}

impl Execute for JobCombine {
    const SPEC: ActionSpec = ActionSpec {
        number: 203,
        name: "job.combine",
        doc: Text { en: "ends a round of a job", zh: "汇总本轮份额" },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Custodian],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["JOB-4", "JOB-6", "JOB-8", "JOB-11"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let mut open = OpenJob::read(call, self.job)?;
        let (obligations, decided) = open.step(call, self.attempt, self.round)?;
        let is_combiner = open.job.combiner == Some(call.caller.account.organisation);
        if !is_combiner || !open.job.has_all_shares() {
            return Err(open.job.out_of_turn());
        }
        let (request, terms) = (&open.request.value, &decided.contract.value.terms);
        let keys = |hospital: &_| coverage::keys(*hospital, request.ask.purposes.iter());
        call.state.request_keys(open.job.joined.keys().flat_map(keys))?;
        let mut is_stale = false;
        for (hospital, joined) in &open.job.joined {
            let confirmed = confirmed_at(call, self.job, self.attempt, *hospital)?;
            let at = confirmed.unwrap_or(joined.cohort_at);
            match check_fresh(call.state, request, terms, *hospital, at, Withdrawals::All) {
                Ok(()) => {}
                Err(Halt::Refused(_)) => is_stale = true,
                Err(missing) => return Err(missing),
            }
        }
        let review = call.state.read::<Review>(&Review::key(open.job.review_id(self.job)))?;
        let may_hold = Parameters::edition(call.state)? >= Job::REVIEW_RULES;
        match self.outcome {
            _ if is_stale => open.restart(call),
            Combined::Call(_) if review.is_some() => Err(open.job.out_of_turn()),
            Combined::Answer(answered)
                if review.is_some_and(|review| !review.covers(&answered)) =>
            {
                Err(open.job.out_of_turn())
            }
            Combined::Answer(answered) if may_hold && answered.is_held() => {
                Review::begin(open, call, answered)
            }
            Combined::Answer(answered) => {
                for (owner, dataset) in &open.job.hospitals {
                    let usage = Usage {
                        object: open.object(),
                        request: self.job,
                        ask: &request.ask,
                        payer: request.organisation,
                        dataset: *dataset,
                        owner: *owner,
                        version: self.attempt.into(),
                        decided_at: obligations.decided_at,
                    };
                    call.charge(&usage, terms)?;
                }
                open.end(call, JobEnd::Answered(answered))
            }
            Combined::NoAnswer(fault) => open.end(call, JobEnd::Failed(fault)),
            Combined::Call(_) if self.round == MAX_ROUNDS => {
                open.end(call, JobEnd::Failed(JobFault::TooLarge))
            }
            Combined::Call(message) => {
                (open.job.round, open.job.call) = (self.round + 1, Some(message));
                open.job.shares.clear();
                open.wait(call);
                let facts = vec![
                    fact("attempt", self.attempt),
                    fact("round", open.job.round),
                    fact("message", message),
                ];
                call.emit("job.called", open.object(), facts);
                open.save(call)
            }
        }
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.extend([Job::head_key(&self.job), Request::head_key(&self.job)]);
    }
}

/// JOB-12: the last height at which a hospital found that all its patients still consent.
fn confirmed_at(
    call: &Call<'_, '_>,
    job: RequestId,
    attempt: u32,
    hospital: OrganisationId,
) -> Result<Option<u64>, Halt> {
    if call.parameters.rules < PROJECT_RULES {
        return Ok(None);
    }
    let found = call.state.read::<Confirmation>(&Confirmation::key(job, attempt, hospital))?;
    Ok(found.filter(|found| found.all_consent).map(|found| found.checked_at))
}
