//! `contract.classify`: tags a contract with disease classes.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, ContractId, ObjectRef};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::contract::ContractRefusal;
use crate::state::key::{self, Domain};
use crate::vocabulary::Diseases;

/// Says which classes of diseases a contract is about, in place of what was said before. No
/// decision depends on it.
///
/// # Rules
/// > CTR-8: the publisher names the diseases of a contract about cohorts. A contract about one
/// > patient at a time has none, since its requests would tell that patient's disease.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ContractClassify {
    /// The contract.
    pub contract: ContractId,
    /// The classes.
    pub diseases: Diseases,
}

impl Execute for ContractClassify {
    const SPEC: ActionSpec = ActionSpec {
        number: 292,
        name: "contract.classify",
        doc: Text {
            en: "says which diseases a contract is about", zh: "标明合同涉及的疾病类别"
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff],
            roles: Role::ALL,
            key: KeyUse::Master,
            while_frozen: false,
        },
        rules: &["CTR-8"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let contract = self.contract;
        let found = call.state.contract(&contract)?.value;
        if found.organisation != call.caller.account.organisation {
            return Err(ContractRefusal::NotYours { contract }.into());
        }
        if found.terms.is_about_one_patient() {
            return Err(ContractRefusal::TellsDisease {}.into());
        }
        if !self.diseases.is_empty() {
            call.state.write(key::plain(Domain::Classified, &contract), vec![1]);
        }
        let names: Vec<&str> = self.diseases.iter().map(|disease| disease.name()).collect();
        let facts = vec![fact("diseases", names.join(" "))];
        call.emit("contract.classified", ObjectRef::contract(contract), facts);
        Ok(())
    }
}
