//! `contract.require-signatures`: a contract accepts only consents that patients signed.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, ContractId, ObjectRef, Slug};
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record as _;
use crate::state::contract::Contract;
use crate::state::register::{RegisterRefusal, signatures_key};

/// Excludes recorded consents from a contract that the caller's organisation is about to publish.
///
/// # Rules
/// > REG-3: the requirement precedes the contract's first revision, and holds for all of them.
///
/// See `docs/spec/consents.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ContractRequireSignatures {
    /// The contract's label.
    pub label: Slug,
}

impl Execute for ContractRequireSignatures {
    const SPEC: ActionSpec = ActionSpec {
        number: 301,
        name: "contract.require-signatures",
        doc: Text {
            en: "limits a contract to consents that patients signed",
            zh: "要求合同仅采用患者本人签名的授权",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff],
            roles: Role::ALL,
            key: KeyUse::Master,
            while_frozen: false,
        },
        rules: &["REG-3"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let (chain, publisher) = (call.state.block().chain, call.caller.account.organisation);
        let contract = ContractId::derive(chain, publisher, self.label);
        call.state.request_keys([signatures_key(&contract), Contract::head_key(&contract)])?;
        if call.state.has(&signatures_key(&contract))? {
            return Ok(());
        }
        if call.state.has(&Contract::head_key(&contract))? {
            return Err(RegisterRefusal::Published { contract }.into());
        }
        call.state.write(signatures_key(&contract), vec![1]);
        call.emit("contract.signatures-required", ObjectRef::contract(contract), Vec::new());
        Ok(())
    }
}
