//! `run.release`: lets approved outputs leave the host.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, Digest, ObjectRef};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::hosting::HostingRefusal;

/// The last check before outputs leave. A withdrawal in any earlier transaction stops them.
///
/// # Rules
/// > HST-6: the runner releases the outputs that both reviewers have approved, once, while HST-4
/// > and HST-5 still hold.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct RunRelease {
    /// The transaction that started the run.
    pub run: Digest,
}

impl Execute for RunRelease {
    const SPEC: ActionSpec = ActionSpec {
        number: 523,
        name: "run.release",
        doc: Text {
            en: "lets approved outputs leave the host", zh: "放行已获批准的结果文件"
        },
        authority: Authority {
            capacities: &[Capacity::Staff],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["HST-6"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let (hosted, mut run) = call.held_run(self.run)?;
        hosted.check_runner(call)?;
        let files = match Vec::from_iter(run.value.approvals.values()).as_slice() {
            [first, second] => first.outputs.intersection(&second.outputs).count(),
            _ => 0,
        };
        if files == 0 {
            return Err(HostingRefusal::Unapproved {}.into());
        }

        let project = run.value.project;
        run.value.released = true;
        call.count_runs(project, |counts| counts.released += 1)?;
        call.state.append_version(&self.run, run.version, run.value);
        let facts = vec![fact("run", self.run), fact("files", files)];
        call.emit("run.released", ObjectRef::request(project), facts);
        Ok(())
    }
}
