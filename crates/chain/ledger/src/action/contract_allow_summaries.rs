//! `contract.allow-summaries`: lets the hospitals that receive a referral import its records.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, ContractId, ObjectRef, Slug};
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record as _;
use crate::state::care::summaries_key;
use crate::state::contract::Contract;
use crate::state::register::RegisterRefusal;

/// Allows FHIR summaries under a contract that the caller's organisation is about to publish.
///
/// # Rules
/// > CARE-4: the permission precedes the contract's first revision, so a contract that was signed
/// > as view only stays so.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ContractAllowSummaries {
    /// The contract's label.
    pub label: Slug,
}

impl Execute for ContractAllowSummaries {
    const SPEC: ActionSpec = ActionSpec {
        number: 411,
        name: "contract.allow-summaries",
        doc: Text {
            en: "allows FHIR summaries under a referral contract",
            zh: "允许按转诊合同导出 FHIR 摘要",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff],
            roles: Role::ALL,
            key: KeyUse::Master,
            while_frozen: false,
        },
        rules: &["CARE-4"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let (chain, publisher) = (call.state.block().chain, call.caller.account.organisation);
        let contract = ContractId::derive(chain, publisher, self.label);
        call.state.request_keys([summaries_key(&contract), Contract::head_key(&contract)])?;
        if call.state.has(&summaries_key(&contract))? {
            return Ok(());
        }
        if call.state.has(&Contract::head_key(&contract))? {
            return Err(RegisterRefusal::Published { contract }.into());
        }
        call.state.write(summaries_key(&contract), vec![1]);
        call.emit("contract.summaries-allowed", ObjectRef::contract(contract), Vec::new());
        Ok(())
    }
}
