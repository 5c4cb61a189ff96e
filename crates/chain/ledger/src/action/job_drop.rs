//! `job.drop`: removes a hospital from a job.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute, JobKey};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, OrganisationId, RequestId};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record;
use crate::state::job::{Job, JobEnd, JobFault, JobRefusal, OpenJob};
use crate::state::key::Key;
use crate::state::request::Request;
use crate::state::study::Study;
use crate::transaction::Body;

/// Takes a hospital out of a job: the caller's own, or one for which it has waited in vain. The
/// event names both.
///
/// # Rules
/// > JOB-4: each step is a hospital's own, names the present attempt and round, and is decided
/// > again.
/// >
/// > JOB-7: a hospital may leave at any time. After the time limit it may drop one that the ledger
/// > waits for, or one whose message it needs. The job fails if too few are left.
/// >
/// > JOB-8: if the rounds had begun, another attempt begins. A job with noise that has had a sum
/// > and keeps its combiner loses only the present round.
///
/// See `docs/spec/jobs.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct JobDrop {
    /// The job.
    pub job: RequestId,
    /// The attempt.
    pub attempt: u32,
    /// The round.
    pub round: u32,
    /// The hospital.
    pub hospital: OrganisationId,
    /// The reason.
    pub cause: JobFault,
}

impl Execute for JobDrop {
    const SPEC: ActionSpec = ActionSpec {
        number: 204,
        name: "job.drop",
        doc: Text { en: "takes a hospital out of a job", zh: "将医院移出联合计算任务" },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Custodian],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["JOB-4", "JOB-7", "JOB-8"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let mut open = OpenJob::read(call, self.job)?;
        open.step(call, self.attempt, self.round)?;
        let (caller, hospital) = (call.caller.account.organisation, self.hospital);
        // Exact sums with and without a hospital would show the combiner that hospital's own. With
        // noise they show nothing that the hospital could not have published.
        let stays =
            open.has_noisy_sum() && !open.job.is_held() && open.job.combiner != Some(hospital);
        // The rounds of encrypted sums differ from each other, so none can be repeated alone.
        let goes_on = stays && call.state.latest::<Study>(&JobKey::study(self.job))?.is_none();
        let job = &mut open.job;
        if !job.hospitals.contains_key(&hospital) {
            return Err(JobRefusal::NoPart { organisation: hospital }.into());
        }
        if hospital != caller {
            let awaited = job.awaited();
            // A hospital that is awaited may itself wait for a message: the combiner for the
            // shares, the others for its call.
            let may_drop = match awaited.contains(&caller) {
                false => awaited.contains(&hospital),
                true if job.has_all_shares() => true,
                true => job.call.is_some() && job.combiner == Some(hospital),
            };
            let Some(due_ms) = job.due_ms.filter(|_| may_drop) else {
                return Err(job.out_of_turn());
            };
            let is_bad_share = self.cause == JobFault::BadMessage && job.combiner == Some(caller);
            if call.now_ms() < due_ms && !(is_bad_share && job.has_all_shares()) {
                return Err(JobRefusal::Early { due_ms, now_ms: call.now_ms() }.into());
            }
        }
        job.hospitals.remove(&hospital);
        // The consents of its patients count as long as the attempt has what it has added.
        if !goes_on {
            job.joined.remove(&hospital);
        }
        job.dropped.insert(hospital, self.cause);
        let facts = vec![fact("member", hospital), fact("cause", self.cause)];
        call.emit("job.dropped", open.object(), facts);
        if open.job.hospitals.len() < usize::from(open.job.least) {
            open.end(call, JobEnd::Failed(JobFault::FewHospitals))
        } else if open.job.round == 0 {
            open.begin_if_joined(call)
        } else if goes_on {
            open.void_round(call)
        } else {
            open.restart(call)
        }
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.extend([Job::head_key(&self.job), Request::head_key(&self.job)]);
    }
}
