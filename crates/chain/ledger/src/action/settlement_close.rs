//! `settlement.close`: closes a billing period and fixes its payments.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, ContractId, ObjectRef};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record;
use crate::state::book::{Book, Period};
use crate::state::contract::Contract;
use crate::state::key::Key;
use crate::state::settlement::{Settlement, SettlementRefusal};
use crate::state::tariff::Tariff;
use crate::transaction::Body;

/// Closes the open period of a contract and begins the next. The work does not depend on the number
/// of uses, since each was added when it was charged.
///
/// # Rules
/// > PAY-7: the clearer or an owner closes the open period, by its number, once it has lasted long
/// > enough and has a use.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct SettlementClose {
    /// The contract.
    pub contract: ContractId,
    /// The number of the period.
    pub period: u64,
}

impl Execute for SettlementClose {
    const SPEC: ActionSpec = ActionSpec {
        number: 242,
        name: "settlement.close",
        doc: Text { en: "closes a period of a contract", zh: "结算合同的一个结算期" },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff, Capacity::Custodian],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["PAY-7"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let SettlementClose { contract, period } = *self;
        let Tariff { clearer, reward, period_ms, .. } = call.state.tariff(&contract)?.value;
        let organisation = call.caller.account.organisation;
        if organisation != clearer
            && !call.state.contract(&contract)?.value.owners.contains(&organisation)
        {
            return Err(SettlementRefusal::NotParty { organisation }.into());
        }
        let mut book = call.state.book(&contract)?;
        let (open, now_ms) = (book.period.number, call.now_ms());
        if period < open {
            return Err(SettlementRefusal::Twice { period, open }.into());
        }
        let ready_ms = book.period.from_ms.saturating_add(period_ms);
        if period > open || now_ms < ready_ms {
            return Err(SettlementRefusal::Early { period, ready_ms, now_ms }.into());
        }
        if book.period.uses == 0 {
            return Err(SettlementRefusal::Empty { period }.into());
        }
        let next = Period { number: open + 1, from_ms: now_ms, ..Period::default() };
        let closed = std::mem::replace(&mut book.period, next);
        let organisations = closed.organisations();
        let Period { from_ms, uses, fen, patients, .. } = closed;
        let id = Settlement::id(contract, period);
        let settlement = Settlement {
            contract,
            period,
            from_ms,
            until_ms: now_ms,
            clearer,
            reward,
            uses,
            fen,
            organisations,
            patients,
            payrolls: Default::default(),
            paid: None,
        };
        call.state.create(&id, settlement);
        call.state.set_book(&contract, &book);
        let facts = vec![
            fact("settlement", id),
            fact("period", period),
            fact("uses", uses),
            fact("fen", fen),
        ];
        call.emit("settlement.closed", ObjectRef::contract(contract), facts);
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.push(Tariff::head_key(&self.contract));
        keys.push(Book::key(&self.contract));
        keys.push(Contract::head_key(&self.contract));
    }
}
