//! `deletion.order`: orders a deletion while no delivery can be posted.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, ReleaseId};
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record as _;
use crate::state::project::{Deliveries, PatientChanges, ProjectRefusal};
use crate::state::release::{Release, ReleaseRefusal};

/// Orders the recipient to delete withdrawn patients ahead of the next delivery. A freeze stops
/// deliveries, but must not hide a withdrawal. The owner's node names the pseudonyms.
///
/// # Rules
/// > PRJ-7: the owner, even a frozen one, orders a deletion ahead of the next delivery, under that
/// > delivery's number.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct DeletionOrder {
    /// The release.
    pub release: ReleaseId,
    /// The number of the next delivery.
    pub number: u64,
    /// The number of patients to delete.
    pub patients: u64,
}

impl Execute for DeletionOrder {
    const SPEC: ActionSpec = ActionSpec {
        number: 510,
        name: "deletion.order",
        doc: Text {
            en: "orders a deletion ahead of the next delivery",
            zh: "在下一次交付前要求删除撤回患者的数据",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Custodian],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: true,
        },
        rules: &["PRJ-7"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let Self { release: id, number, patients } = *self;
        call.state.request_keys([Release::head_key(&id), Deliveries::head_key(&id)])?;
        let release = call.state.release(&id)?;
        let Release { dataset, organisation, request: project, .. } = release.value;
        if organisation != call.caller.account.organisation {
            return Err(ReleaseRefusal::NotOwner { dataset, organisation }.into());
        }
        if call.project(project, &call.state.request(&project)?.value)?.is_none() {
            return Err(ProjectRefusal::NoProject { request: project }.into());
        }

        // A first delivery is not described, so the record may not exist yet.
        let undescribed = Deliveries {
            number: 0,
            patients: PatientChanges::new(0, 0, 0),
            risk_ppm: release.value.figures.risk_ppm,
            deletions: Default::default(),
        };
        let before = call.state.latest::<Deliveries>(&id)?;
        let (version, mut deliveries) =
            before.map_or((0, undescribed), |found| (found.version, found.value));
        if number != release.version + 1 {
            let (described, posted) = (deliveries.number, release.version);
            return Err(ProjectRefusal::Number { number, described, posted }.into());
        }

        call.order_deletion((id, number), project, patients, &mut deliveries.deletions)?;
        call.state.append_version(&id, version, deliveries);
        Ok(())
    }
}
