//! `settlement.distribute`: a hospital commits to the payroll of its patients.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, ContractId, Digest, ObjectRef};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::key::Key;
use crate::state::settlement::{Settlement, SettlementRefusal};
use crate::state::{Record, Versioned};
use crate::transaction::Body;

/// Commits a hospital to the way in which it has divided its patients' part. Neither the patients
/// nor their number are told.
///
/// # Rules
/// > PAY-9: a hospital divides its patients' part once, whole, and posts the digest of the payroll.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct SettlementDistribute {
    /// The contract.
    pub contract: ContractId,
    /// The number of the period.
    pub period: u64,
    /// The sum of the payroll.
    pub fen: u64,
    /// The digest of the payroll.
    pub payroll: Digest,
}

impl Execute for SettlementDistribute {
    const SPEC: ActionSpec = ActionSpec {
        number: 244,
        name: "settlement.distribute",
        doc: Text {
            en: "commits to the payroll of a hospital's patients",
            zh: "登记患者发放清单的摘要",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Custodian],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["PAY-9"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let SettlementDistribute { contract, period, fen, payroll } = *self;
        let Versioned { version, value: mut settlement, .. } =
            call.state.settlement(contract, period)?;
        let organisation = call.caller.account.organisation;
        let expected = settlement.patients.get(&organisation).map_or(0, |part| part.fen);
        if fen != expected || fen == 0 {
            return Err(SettlementRefusal::Part { fen, expected }.into());
        }
        if settlement.payrolls.insert(organisation, payroll).is_some() {
            return Err(SettlementRefusal::Distributed { organisation }.into());
        }
        let id = Settlement::id(contract, period);
        call.state.append_version(&id, version, settlement);
        let facts = vec![
            fact("settlement", id),
            fact("period", period),
            fact("fen", fen),
            fact("payroll", payroll),
        ];
        call.emit("settlement.distributed", ObjectRef::contract(contract), facts);
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.push(Settlement::head_key(&Settlement::id(self.contract, self.period)));
    }
}
