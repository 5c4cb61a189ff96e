//! `job.confirm`: a hospital checks its patients again after a change of consents.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::encoding::Canonical as _;
use crate::id::{ChainId, RequestId};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::confirmation::Confirmation;
use crate::state::job::OpenJob;
use crate::state::release::ReleaseRefusal;

/// States whether all of the caller's patients in an attempt still consent.
///
/// # Rules
/// > JOB-12: a change of consents does not restart an attempt if the hospital has confirmed its
/// > patients since.
///
/// See `docs/spec/jobs.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct JobConfirm {
    /// The job.
    pub job: RequestId,
    /// The present attempt.
    pub attempt: u32,
    /// The height of the state whose consents were checked.
    pub checked_at: u64,
    /// Whether all patients still consented.
    pub all_consent: bool,
}

impl Execute for JobConfirm {
    const SPEC: ActionSpec = ActionSpec {
        number: 407,
        name: "job.confirm",
        doc: Text {
            en: "confirms that a job's patients still consent",
            zh: "确认联合计算所含患者的授权仍然有效",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Custodian],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["JOB-12"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let Self { job, attempt, checked_at, all_consent } = *self;
        let open = OpenJob::read(call, job)?;
        open.step(call, attempt, open.job.round)?;
        let (hospital, height) = (call.caller.account.organisation, call.height());
        let joined = open.job.joined.get(&hospital).ok_or_else(|| open.job.out_of_turn())?;
        if checked_at < joined.cohort_at || checked_at >= height {
            let (cohort_at, decided_at) = (checked_at, joined.cohort_at);
            return Err(ReleaseRefusal::CohortHeight { cohort_at, decided_at, height }.into());
        }
        let confirmation = Confirmation { checked_at, all_consent };
        call.state.write(Confirmation::key(job, attempt, hospital), confirmation.encode());
        let facts = vec![fact("attempt", attempt), fact("all_consent", all_consent)];
        call.emit("job.confirmed", open.object(), facts);
        Ok(())
    }
}
