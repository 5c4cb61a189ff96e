//! `sandbox.end`: ends a sandbox with a finding and a report.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, ContractId, Digest, ObjectRef};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::key::Key;
use crate::state::sandbox::{End, Finding, Supervision};
use crate::state::{Record, Versioned};
use crate::transaction::Body;

/// Ends a sandbox, before or after its time.
///
/// # Rules
/// > BOX-5: its regulator ends a sandbox with a finding and the digest of a report. Nothing is
/// > granted, released or accessed in it afterwards.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct SandboxEnd {
    /// The contract.
    pub contract: ContractId,
    /// The finding.
    pub finding: Finding,
    /// The digest of the report.
    pub report: Digest,
}

impl Execute for SandboxEnd {
    const SPEC: ActionSpec = ActionSpec {
        number: 252,
        name: "sandbox.end",
        doc: Text { en: "ends a sandbox with a finding", zh: "结束沙盒并作出结论" },
        authority: Authority {
            capacities: &[Capacity::Administrator],
            roles: &[Role::Regulator],
            key: KeyUse::Master,
            while_frozen: false,
        },
        rules: &["BOX-5"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let SandboxEnd { contract, finding, report } = *self;
        let Versioned { version, value: mut sandbox, .. } = call.own_sandbox(contract)?;
        sandbox.end = Some(End { finding, report, at: call.height() });
        call.state.append_version(&contract, version, sandbox);
        let facts = vec![fact("finding", finding), fact("report", report)];
        call.emit("sandbox.ended", ObjectRef::contract(contract), facts);
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.push(Supervision::head_key(&self.contract));
    }
}
