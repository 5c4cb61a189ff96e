//! `job.join`: a hospital joins an attempt at a job.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::release_post::check_fresh;
use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, RequestId};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record;
use crate::state::coverage::Withdrawals;
use crate::state::job::{Job, Joined, OpenJob};
use crate::state::key::Key;
use crate::state::release::ReleaseRefusal;
use crate::state::request::Request;
use crate::transaction::Body;

/// Posts the keys of a hospital for an attempt, and says which records it will count.
///
/// # Rules
/// > JOB-4: each step is a hospital's own, names the present attempt and round, and is decided
/// > again.
/// >
/// > JOB-5: each hospital joins once, with the latest version of its dataset and patients picked
/// > after the decision and the last change of consents. When all have joined, one that has seen
/// > no sum of the job is the combiner.
///
/// See `docs/spec/jobs.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct JobJoin {
    /// The job.
    pub job: RequestId,
    /// The attempt.
    pub attempt: u32,
    /// The keys and the patients.
    pub with: Joined,
}

impl Execute for JobJoin {
    const SPEC: ActionSpec = ActionSpec {
        number: 201,
        name: "job.join",
        doc: Text { en: "joins an attempt at a job", zh: "加入联合计算任务" },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Custodian],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["JOB-4", "JOB-5"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let mut open = OpenJob::read(call, self.job)?;
        let (obligations, decided) = open.step(call, self.attempt, 0)?;
        let organisation = call.caller.account.organisation;
        if open.job.joined.insert(organisation, self.with).is_some() {
            return Err(open.job.out_of_turn());
        }
        let Joined { dataset_version: read, cohort_at, .. } = self.with;
        let own = decided.datasets.iter().find(|(_, one)| one.value.organisation == organisation);
        let latest = own.map_or(0, |(_, dataset)| dataset.version);
        if read != latest {
            return Err(ReleaseRefusal::DatasetVersion { read, latest }.into());
        }
        let (decided_at, height) = (obligations.decided_at, call.height());
        if cohort_at < decided_at || cohort_at >= height {
            return Err(ReleaseRefusal::CohortHeight { cohort_at, decided_at, height }.into());
        }
        let (request, terms) = (&open.request.value, &decided.contract.value.terms);
        check_fresh(call.state, request, terms, organisation, cohort_at, Withdrawals::All)?;
        if open.job.due_ms.is_none() {
            open.wait(call);
        }
        let facts = vec![
            fact("attempt", self.attempt),
            fact("version", read),
            fact("cohort_at", cohort_at),
        ];
        call.emit("job.joined", open.object(), facts);
        open.begin_if_joined(call)
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.extend([Job::head_key(&self.job), Request::head_key(&self.job)]);
    }
}
