//! `run.approve`: approves outputs of a script.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::bounded::BoundedSet;
use crate::call::{Call, Halt};
use crate::id::{ChainId, Digest, ObjectRef};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::hosting::{APPROVALS, HostingRefusal, OutputApproval};

/// A reviewer's consent that some outputs leave the host.
///
/// # Rules
/// > HST-5: two reviewers from outside the team each approve once, while HST-4 still holds.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct RunApprove {
    /// The transaction that started the run.
    pub run: Digest,
    /// The digests of the outputs. They are salted, since a small table could be guessed.
    pub outputs: BoundedSet<Digest, 1, 32>,
}

impl Execute for RunApprove {
    const SPEC: ActionSpec = ActionSpec {
        number: 522,
        name: "run.approve",
        doc: Text { en: "approves outputs of a script", zh: "批准脚本的结果文件" },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["HST-5"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let (project, mut run) = call.held_run(self.run)?;
        let account = call.caller.id;
        if !project.is_reviewer(call, account)? {
            return Err(HostingRefusal::NotReviewer { account }.into());
        }
        let approvals = &mut run.value.approvals;
        if approvals.len() == APPROVALS || approvals.contains_key(&account) {
            return Err(HostingRefusal::NotAwaited { run: self.run }.into());
        }

        let outputs = self.outputs.iter().copied().collect();
        approvals.insert(account, OutputApproval { transaction: call.transaction, outputs });
        let object = ObjectRef::request(run.value.project);
        call.state.append_version(&self.run, run.version, run.value);
        call.emit("run.approved", object, vec![fact("run", self.run)]);
        Ok(())
    }
}
