//! `settlement.pay`: the clearer records that its bank has paid a settlement.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, ContractId, Digest, ObjectRef};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::book::Book;
use crate::state::key::Key;
use crate::state::settlement::{Settlement, SettlementRefusal};
use crate::state::tariff::Tariff;
use crate::state::{Record, Versioned};
use crate::transaction::Body;

/// Records that the bank has paid a settlement.
///
/// # Rules
/// > PAY-8: the clearer pays a settlement once, out of money that it has received for uses.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct SettlementPay {
    /// The contract.
    pub contract: ContractId,
    /// The number of the period.
    pub period: u64,
    /// The digest of the bank's reference of the order.
    pub reference: Digest,
}

impl Execute for SettlementPay {
    const SPEC: ActionSpec = ActionSpec {
        number: 243,
        name: "settlement.pay",
        doc: Text { en: "records that a settlement is paid", zh: "登记结算已支付" },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff],
            roles: Role::ALL,
            key: KeyUse::Master,
            while_frozen: false,
        },
        rules: &["PAY-8"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let SettlementPay { contract, period, reference } = *self;
        let Versioned { version, value: mut settlement, .. } =
            call.state.settlement(contract, period)?;
        if settlement.paid.replace(reference).is_some() {
            return Err(SettlementRefusal::Paid { period }.into());
        }
        super::payment_record::take_reference(call, contract, reference)?;
        let mut book = call.state.book(&contract)?;
        let (fen, payable) = (settlement.fen, book.payable());
        if fen > payable {
            return Err(SettlementRefusal::Unfunded { fen, payable }.into());
        }
        book.paid_out += fen;
        call.state.set_book(&contract, &book);
        let id = Settlement::id(contract, period);
        call.state.append_version(&id, version, settlement);
        let facts = vec![
            fact("settlement", id),
            fact("period", period),
            fact("fen", fen),
            fact("reference", reference),
        ];
        call.emit("settlement.paid", ObjectRef::contract(contract), facts);
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.push(Settlement::head_key(&Settlement::id(self.contract, self.period)));
        keys.push(Tariff::head_key(&self.contract));
        keys.push(Book::key(&self.contract));
    }
}
