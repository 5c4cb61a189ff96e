//! `contract.assume`: states what a contract assumes about its recipients.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::encoding::Canonical as _;
use crate::id::{ChainId, ContractId, ObjectRef, Slug};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::assumptions::{Assumptions, proposed_key};
use crate::state::contract::{Contract, ContractRefusal};

/// States the assumptions that take effect with the next revision of the caller's contract.
///
/// # Rules
/// > CTR-9: assumptions are stated for the next revision, and hold until a later one states
/// > others.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ContractAssume {
    /// The contract's label.
    pub label: Slug,
    /// The number of the revision that is about to be published.
    pub revision: u64,
    /// The recipients' knowledge and controls.
    pub assumptions: Assumptions,
}

impl Execute for ContractAssume {
    const SPEC: ActionSpec = ActionSpec {
        number: 400,
        name: "contract.assume",
        doc: Text {
            en: "states the knowledge and controls of a contract's recipients",
            zh: "声明合同接收方的背景知识与安全控制",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff],
            roles: Role::ALL,
            key: KeyUse::Master,
            while_frozen: false,
        },
        rules: &["CTR-9"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let Self { label, revision, assumptions } = *self;
        let (chain, publisher) = (call.state.block().chain, call.caller.account.organisation);
        let contract = ContractId::derive(chain, publisher, label);
        let last = call.state.latest::<Contract>(&contract)?.map_or(0, |last| last.value.revision);
        if revision != last + 1 {
            return Err(ContractRefusal::Revision { expected: last + 1, got: revision }.into());
        }
        call.state.write(proposed_key(&contract), (revision, assumptions).encode());
        let facts = vec![
            fact("revision", revision),
            fact("knows", assumptions.knows),
            fact("controls", assumptions.controls),
        ];
        call.emit("contract.assumed", ObjectRef::contract(contract), facts);
        Ok(())
    }
}
