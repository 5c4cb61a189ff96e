//! `job.close`: ends a job whose request is over.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, RequestId};
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record;
use crate::state::job::{Job, JobEnd, JobFault, JobRefusal, OpenJob, has_lapsed};
use crate::state::key::Key;
use crate::state::request::Request;
use crate::transaction::Body;

/// Ends a job whose request was cancelled or has run out, so that its working data are destroyed.
///
/// # Rules
/// > JOB-9: anyone closes a job whose request is no longer open, or whose contract is closed or
/// > revised. The end of a job orders the destruction of its working data.
///
/// See `docs/spec/jobs.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct JobClose {
    /// The job.
    pub job: RequestId,
}

impl Execute for JobClose {
    const SPEC: ActionSpec = ActionSpec {
        number: 205,
        name: "job.close",
        doc: Text {
            en: "ends a job whose request is over", zh: "关闭申请已失效的联合计算任务"
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff, Capacity::Custodian],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["JOB-9"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let open = OpenJob::read(call, self.job)?;
        let contract = call.state.contract(&open.request.value.ask.contract)?.value;
        if !has_lapsed(&open.request.value, &contract, call.now_ms()) {
            return Err(JobRefusal::Open {}.into());
        }
        open.end(call, JobEnd::Failed(JobFault::NotGranted))
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.extend([Job::head_key(&self.job), Request::head_key(&self.job)]);
    }
}
