//! `run.start`: records that a script runs on hosted data.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{AccountId, ChainId, Digest, ObjectRef, RequestId};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::hosting::{HostedProject, RunInputs, ScriptRun};

/// Records a use of a hosted project's data, before the script starts.
///
/// # Rules
/// > HST-4: the runner starts a run for a member of the team, on the latest version of every
/// > release, if ACS-2 would grant that member an access to each.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct RunStart {
    /// The project.
    pub project: RequestId,
    /// The member of its team who submitted the script.
    pub author: AccountId,
    /// The digest of the script's files.
    pub script: Digest,
    /// The data that it reads.
    pub inputs: RunInputs,
    /// The Ed25519 key with which the host will sign the results.
    pub evidence_key: Digest,
}

impl Execute for RunStart {
    const SPEC: ActionSpec = ActionSpec {
        number: 521,
        name: "run.start",
        doc: Text {
            en: "records that a script runs on hosted data",
            zh: "登记脚本在托管数据上的运行",
        },
        authority: Authority {
            capacities: &[Capacity::Staff],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["HST-4"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let Self { project, author, script, .. } = *self;
        let inputs = self.inputs.iter().copied().collect();
        let run = ScriptRun { project, author, inputs, approvals: [].into(), released: false };
        let hosted = HostedProject::read(call, project)?;
        hosted.check_runner(call)?;
        hosted.check_run(call, &run)?;

        call.count_runs(project, |counts| counts.started += 1)?;
        call.state.create(&call.transaction, run);
        let facts = vec![fact("author", author), fact("script", script)];
        call.emit("run.started", ObjectRef::request(project), facts);
        Ok(())
    }
}
