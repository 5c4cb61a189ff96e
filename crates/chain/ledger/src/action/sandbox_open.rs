//! `sandbox.open`: a regulator takes a sandbox under its supervision.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, ContractId, Digest, ObjectRef};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record;
use crate::state::contract::Contract;
use crate::state::key::Key;
use crate::state::sandbox::{SandboxRefusal, Supervision};
use crate::transaction::Body;

/// Takes a contract with the bounds of a sandbox under supervision. From then on only enrolled
/// organisations take part.
///
/// # Rules
/// > BOX-1: a regulator opens the sandbox of a contract, once, and runs it alone.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct SandboxOpen {
    /// The contract.
    pub contract: ContractId,
    /// The digest of the plan of the trial.
    pub plan: Digest,
}

impl Execute for SandboxOpen {
    const SPEC: ActionSpec = ActionSpec {
        number: 250,
        name: "sandbox.open",
        doc: Text {
            en: "opens a sandbox under a regulator's supervision", zh: "监管机构开启沙盒"
        },
        authority: Authority {
            capacities: &[Capacity::Administrator],
            roles: &[Role::Regulator],
            key: KeyUse::Master,
            while_frozen: false,
        },
        rules: &["BOX-1"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let SandboxOpen { contract, plan } = *self;
        let terms = call.state.contract(&contract)?.value.terms;
        let bounds = terms.sandbox.ok_or(SandboxRefusal::Unbounded { contract })?;
        if let Some(opened) = call.state.latest::<Supervision>(&contract)? {
            return Err(SandboxRefusal::Opened { regulator: opened.value.regulator }.into());
        }
        let regulator = call.caller.account.organisation;
        let participants = Default::default();
        call.state
            .create(&contract, Supervision { regulator, plan, bounds, participants, end: None });
        let facts = vec![
            fact("plan", plan),
            fact("participants", bounds.participants),
            fact("records", bounds.records),
            fact("until_ms", bounds.until_ms),
        ];
        call.emit("sandbox.opened", ObjectRef::contract(contract), facts);
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.push(Contract::head_key(&self.contract));
        keys.push(Supervision::head_key(&self.contract));
    }
}
