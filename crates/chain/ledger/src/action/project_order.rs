//! `project.order`: orders a delivery of the latest data.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::decision::{count_rate, decide};
use crate::id::{ChainId, ObjectRef, RequestId};
use crate::policy::Step;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::project::OpenProject;

/// Orders the next delivery from each owner of a project's datasets.
///
/// # Rules
/// > PRJ-3: the team orders deliveries, or sets a schedule, unless the contract has a price. An
/// > order is decided and counted like a request.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ProjectOrder {
    /// The project.
    pub project: RequestId,
}

impl Execute for ProjectOrder {
    const SPEC: ActionSpec = ActionSpec {
        number: 402,
        name: "project.order",
        doc: Text {
            en: "orders the next delivery of a project", zh: "申请项目的下一次交付"
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff, Capacity::Custodian],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["PRJ-3"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let mut open = OpenProject::read(call, self.project)?;
        open.check_caller(call)?;
        open.check_free()?;
        let request = &open.request.value;
        let (by, until_ms) = (call.on_behalf_of(request), request.granted(call.now_ms())?.until_ms);
        decide(call.state, &request.ask, by, Step::Request, Some(until_ms))?;
        count_rate(call.state, &request.ask, by, &open.terms)?;
        open.project.ordered_at = call.height();
        open.save(call);
        call.emit("project.ordered", ObjectRef::request(self.project), Vec::new());
        Ok(())
    }
}
