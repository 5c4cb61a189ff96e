//! `job.share`: a hospital commits to its share of a round.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, Digest, RequestId};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record;
use crate::state::job::{Job, OpenJob};
use crate::state::key::Key;
use crate::state::request::Request;
use crate::transaction::Body;

/// Posts the digest of a hospital's masked sums. The hospital hands them to the combiner only when
/// all have posted theirs.
///
/// # Rules
/// > JOB-4: each step is a hospital's own, names the present attempt and round, and is decided
/// > again.
/// >
/// > JOB-6: each hospital posts one share a round. Then the combiner calls the next round,
/// > answers, or says why there is no answer.
///
/// See `docs/spec/jobs.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct JobShare {
    /// The job.
    pub job: RequestId,
    /// The attempt.
    pub attempt: u32,
    /// The round.
    pub round: u32,
    /// Digest of the sealed message.
    pub message: Digest,
}

impl Execute for JobShare {
    const SPEC: ActionSpec = ActionSpec {
        number: 202,
        name: "job.share",
        doc: Text { en: "commits to a share of a round", zh: "提交本轮份额的摘要" },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Custodian],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["JOB-4", "JOB-6"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let mut open = OpenJob::read(call, self.job)?;
        open.step(call, self.attempt, self.round)?;
        let organisation = call.caller.account.organisation;
        let takes_shares = self.round > 0 && !open.job.is_held();
        if !takes_shares || open.job.shares.insert(organisation, self.message).is_some() {
            return Err(open.job.out_of_turn());
        }
        if open.job.has_all_shares() {
            open.job.have_combined.extend(open.job.combiner);
            open.wait(call);
        }
        let facts = vec![
            fact("attempt", self.attempt),
            fact("round", self.round),
            fact("message", self.message),
        ];
        call.emit("job.shared", open.object(), facts);
        open.save(call)
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.extend([Job::head_key(&self.job), Request::head_key(&self.job)]);
    }
}
