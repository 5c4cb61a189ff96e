//! `sandbox.enrol`: admits an organisation to a sandbox, or removes it.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, ContractId, ObjectRef, OrganisationId};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::contract::ContractRefusal;
use crate::state::key::Key;
use crate::state::organisation::Organisation;
use crate::state::sandbox::{SandboxRefusal, Supervision};
use crate::state::{Record, Versioned};
use crate::transaction::Body;

/// Enrols an organisation in a sandbox, or removes it. A removal stops its next release and access.
///
/// # Rules
/// > BOX-2: only enrolled organisations take part, and no more than the bounds allow. One that was
/// > granted something keeps its place when it is removed.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct SandboxEnrol {
    /// The contract.
    pub contract: ContractId,
    /// The organisation.
    pub organisation: OrganisationId,
    /// Whether it takes part from now on.
    pub enrolled: bool,
}

impl Execute for SandboxEnrol {
    const SPEC: ActionSpec = ActionSpec {
        number: 251,
        name: "sandbox.enrol",
        doc: Text {
            en: "enrols an organisation in a sandbox, or removes it",
            zh: "将机构加入或移出沙盒",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff],
            roles: &[Role::Regulator],
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["BOX-2"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let SandboxEnrol { contract, organisation, enrolled } = *self;
        let Versioned { version, value: mut sandbox, .. } = call.own_sandbox(contract)?;
        if !call.state.has(&Organisation::head_key(&organisation))? {
            return Err(ContractRefusal::UnknownOrganisation { organisation }.into());
        }
        let participant = sandbox.participants.entry(organisation).or_default();
        match (participant.enrolled, enrolled) {
            (true, true) => return Err(SandboxRefusal::Enrolled { organisation }.into()),
            (false, false) => return Err(SandboxRefusal::NotEnrolled { organisation }.into()),
            _ => participant.enrolled = enrolled,
        }
        let taken = sandbox.participants.values().filter(|one| one.enrolled || one.grants > 0);
        let limit = sandbox.bounds.participants;
        if taken.count() as u64 > u64::from(limit) {
            return Err(SandboxRefusal::Full { limit }.into());
        }
        call.state.append_version(&contract, version, sandbox);
        let (object, facts) = (ObjectRef::contract(contract), vec![fact("member", organisation)]);
        if enrolled {
            call.emit("sandbox.enrolled", object, facts);
        } else {
            call.emit("sandbox.removed", object, facts);
        }
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.push(Supervision::head_key(&self.contract));
        keys.push(Organisation::head_key(&self.organisation));
    }
}
