//! `project.renew`: asks for a new term, or approves it.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::decision::decide;
use crate::id::{ChainId, ObjectRef, RequestId};
use crate::policy::Step;
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::project::{OBJECTION_RULES, OpenProject, ProjectRefusal};
use crate::state::request::{Obligations, Request, RequestRefusal, RequestStatus};

/// Asks for a new term as the team, or approves a pending renewal as a member of the committee.
///
/// # Rules
/// > PRJ-4: a renewal needs the approvals of a request, and is then decided like one. The new
/// > term begins at once, and patients are selected again for it.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ProjectRenew {
    /// The project.
    pub project: RequestId,
    /// Whether the caller approves for the committee, instead of asking for the team.
    pub approve: bool,
}

impl Execute for ProjectRenew {
    const SPEC: ActionSpec = ActionSpec {
        number: 404,
        name: "project.renew",
        doc: Text {
            en: "asks for the renewal of a project, or approves it",
            zh: "申请或批准项目续期",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["PRJ-4"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let mut open = OpenProject::read(call, self.project)?;
        if self.approve {
            let voter = open.check_voter(call)?;
            open.project.renewal.get_or_insert_default().insert(voter);
        } else {
            open.check_caller(call)?;
            if open.project.renewal.is_some() && call.parameters.rules >= OBJECTION_RULES {
                let (status, needed) = ("up for renewal".to_owned(), "granted".to_owned());
                return Err(RequestRefusal::Status { status, needed }.into());
            }
        }
        open.check_free()?;
        let (request, object) = (&open.request.value, ObjectRef::request(self.project));
        let granted = request.granted(call.now_ms())?;
        let decided = decide(call.state, &request.ask, request.by(), Step::Request, None)?;
        let until_ms = decided.obligations.until_ms;
        if until_ms <= granted.until_ms {
            return Err(ProjectRefusal::NoExtension { until_ms: granted.until_ms }.into());
        }
        let approvals = open.project.renewal.get_or_insert_default().len();
        if approvals < usize::from(open.terms.approvals.needed) {
            call.emit("project.renewal-pending", object, vec![fact("approvals", approvals)]);
        } else {
            let status = RequestStatus::Granted(Obligations { until_ms, ..granted.clone() });
            let renewed = Request { status, ..request.clone() };
            call.state.append_version(&self.project, open.request.version, renewed);
            open.end_renewal();
            open.project.renewed_at = call.height();
            call.emit("project.renewed", object, vec![fact("until_ms", until_ms)]);
        }
        open.save(call);
        Ok(())
    }
}
