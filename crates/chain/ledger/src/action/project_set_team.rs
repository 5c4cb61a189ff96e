//! `project.set-team`: changes who may use a project.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::bounded::BoundedSet;
use crate::call::{Call, Halt};
use crate::id::{AccountId, ChainId, ObjectRef, RequestId};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record as _;
use crate::state::account::Account;
use crate::state::project::{OpenProject, ProjectRefusal};
use crate::vocabulary::Condition;

/// Replaces the team of a project.
///
/// # Rules
/// > PRJ-2: a project is used and managed by its team and by its organisation's administrators.
/// > The team has at most 32 staff accounts of that organisation.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ProjectSetTeam {
    /// The project.
    pub project: RequestId,
    /// The whole new team.
    pub team: BoundedSet<AccountId, 0, 32>,
}

impl Execute for ProjectSetTeam {
    const SPEC: ActionSpec = ActionSpec {
        number: 401,
        name: "project.set-team",
        doc: Text { en: "changes the team of a project", zh: "变更项目组成员" },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff],
            roles: Role::ALL,
            key: KeyUse::Master,
            while_frozen: false,
        },
        rules: &["PRJ-2"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let mut open = OpenProject::read(call, self.project)?;
        if open.terms.conditions.contains(&Condition::ApprovedUser) {
            return Err(ProjectRefusal::ApprovedUser {}.into());
        }
        open.check_caller(call)?;
        let (before, organisation) = (&open.project.team, open.request.value.organisation);
        call.state.request_keys(self.team.difference(before).map(Account::head_key))?;
        for account in self.team.difference(before).copied() {
            let is_staff = call.state.latest::<Account>(&account)?.is_some_and(|found| {
                found.value.organisation == organisation
                    && found.value.capacity != Capacity::Patient
                    && found.value.closed.is_none()
            });
            if !is_staff {
                return Err(ProjectRefusal::Outsider { account, organisation }.into());
            }
        }
        let facts = vec![
            fact("joined", self.team.difference(before).count()),
            fact("left", before.difference(&self.team).count()),
        ];
        open.project.team.clone_from(&self.team);
        open.save(call);
        call.emit("project.team-set", ObjectRef::request(self.project), facts);
        Ok(())
    }
}
