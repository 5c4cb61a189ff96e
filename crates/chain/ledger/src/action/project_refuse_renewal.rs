//! `project.refuse-renewal`: a member of the committee votes against a new term.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, ObjectRef, RequestId};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::project::OpenProject;

/// Votes against the pending renewal of a project.
///
/// # Rules
/// > PRJ-8: a renewal is refused as soon as it cannot get its approvals. The project keeps its
/// > term, and its team may ask again.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ProjectRefuseRenewal {
    /// The project.
    pub project: RequestId,
}

impl Execute for ProjectRefuseRenewal {
    const SPEC: ActionSpec = ActionSpec {
        number: 600,
        name: "project.refuse-renewal",
        doc: Text { en: "votes against the renewal of a project", zh: "驳回项目续期" },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["PRJ-8"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let mut open = OpenProject::read(call, self.project)?;
        let voter = open.check_voter(call)?;
        open.objections.insert(voter);

        let (approvals, against) = (&open.terms.approvals, open.objections.len());
        let object = ObjectRef::request(self.project);
        if approvals.committee.len().saturating_sub(against) < usize::from(approvals.needed) {
            open.end_renewal();
            call.emit("project.renewal-refused", object, vec![fact("against", against)]);
        } else {
            call.emit("project.renewal-opposed", object, vec![fact("against", against)]);
        }
        open.save(call);
        Ok(())
    }
}
