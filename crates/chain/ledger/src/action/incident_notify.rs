//! `incident.notify`: a hospital notifies its patients of an incident.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, IncidentId, ObjectRef, ReleaseId};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::incident::{Incident, IncidentRefusal};
use crate::state::release::ReleaseRefusal;

/// Tells a hospital's patients of an incident. It names no patient: each wallet works out whether
/// its patient can be in the release.
///
/// # Rules
/// > INC-3: a hospital gives notice of an incident on the ledger, about a release of its own or
/// > about its records as a whole. It may do so while it is frozen.
///
/// See `docs/spec/accountability.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct IncidentNotify {
    /// The incident.
    pub incident: IncidentId,
    /// The release that is affected; `None` for the hospital's own records.
    pub release: Option<ReleaseId>,
}

impl Execute for IncidentNotify {
    const SPEC: ActionSpec = ActionSpec {
        number: 291,
        name: "incident.notify",
        doc: Text {
            en: "tells patients of an incident, in their wallets",
            zh: "通过钱包向患者通知事件",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Custodian],
            roles: &[Role::Hospital],
            key: KeyUse::Everyday,
            while_frozen: true,
        },
        rules: &["INC-3"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let object = ObjectRef::incident(self.incident);
        let incident = call.state.latest::<Incident>(&self.incident)?;
        let incident = incident.ok_or(IncidentRefusal::UnknownObject { object })?;
        let mut facts = vec![fact("cause", incident.value.cause)];
        if let Some(id) = self.release {
            let release = call.state.release(&id)?.value;
            let (dataset, organisation) = (release.dataset, release.organisation);
            if organisation != call.caller.account.organisation {
                return Err(ReleaseRefusal::NotOwner { dataset, organisation }.into());
            }
            facts.push(fact("release", id));
        }
        call.emit("incident.notified", object, facts);
        Ok(())
    }
}
