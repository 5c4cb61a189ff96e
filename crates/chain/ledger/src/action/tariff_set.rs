//! `tariff.set`: makes the ledger charge the uses of a contract.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, ContractId, ObjectRef, OrganisationId};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record;
use crate::state::book::{Book, Period, add};
use crate::state::contract::{Contract, ContractRefusal};
use crate::state::key::Key;
use crate::state::organisation::Organisation;
use crate::state::tariff::{Reward, Tariff, TariffRefusal};
use crate::transaction::Body;
use crate::vocabulary::Purpose;

/// Gives a contract its tariff, or changes the credit in it.
///
/// # Rules
/// > PAY-1: the publisher of a contract with a price gives it a tariff, once. Only the credit
/// > changes later.
/// >
/// > PAY-5: no amount is above 10^15 fen.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct TariffSet {
    /// The contract.
    pub contract: ContractId,
    /// The organisation whose bank account receives and pays the money.
    pub clearer: OrganisationId,
    /// The price of each use in fen, beside the price of the grant.
    pub access_fen: u64,
    /// How much each recipient may owe, in fen.
    pub credit_fen: u64,
    /// The form in which patients get their share.
    pub reward: Reward,
    /// The shortest period, in milliseconds.
    pub period_ms: u64,
}

impl Execute for TariffSet {
    const SPEC: ActionSpec = ActionSpec {
        number: 240,
        name: "tariff.set",
        doc: Text {
            en: "sets the tariff of a contract, or its credit",
            zh: "设定合同的计费标准或信用额度",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator],
            roles: Role::ALL,
            key: KeyUse::Master,
            while_frozen: false,
        },
        rules: &["PAY-1", "PAY-5"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        add(0, self.access_fen)?;
        add(0, self.credit_fen)?;
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let TariffSet { contract, clearer, access_fen, credit_fen, reward, period_ms } = *self;
        let Contract { organisation, terms, .. } = call.state.contract(&contract)?.value;
        if organisation != call.caller.account.organisation {
            return Err(ContractRefusal::NotYours { contract }.into());
        }
        let object = ObjectRef::contract(contract);
        let before = call.state.latest::<Tariff>(&contract)?;
        let since = before.as_ref().map_or(call.height(), |before| before.value.since);
        let tariff = Tariff { clearer, access_fen, credit_fen, reward, period_ms, since };
        if let Some(before) = before {
            // Recipients have been granted under these prices, and the clearer holds their money.
            if tariff != (Tariff { credit_fen, ..before.value }) {
                return Err(TariffRefusal::Fixed { since }.into());
            }
            call.state.append_version(&contract, before.version, tariff);
            call.emit("tariff.credit-set", object, vec![fact("credit_fen", credit_fen)]);
            return Ok(());
        }
        if terms.price.fen == 0 {
            return Err(TariffRefusal::Free { contract }.into());
        }
        add(terms.price.fen, access_fen)?;
        let insures =
            terms.purposes.iter().any(|purpose| purpose.is_comparable(Purpose::Insurance));
        if reward == Reward::PremiumDiscount && !insures {
            return Err(TariffRefusal::Discount { contract }.into());
        }
        if !call.state.has(&Organisation::head_key(&clearer))? {
            return Err(ContractRefusal::UnknownOrganisation { organisation: clearer }.into());
        }
        call.state.create(&contract, tariff);
        let period = Period { number: 1, from_ms: call.now_ms(), ..Period::default() };
        call.state.set_book(&contract, &Book { period, ..Book::default() });
        let facts = vec![
            fact("clearer", clearer),
            fact("access_fen", access_fen),
            fact("credit_fen", credit_fen),
            fact("reward", reward),
        ];
        call.emit("tariff.set", object, facts);
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.push(Contract::head_key(&self.contract));
        keys.push(Tariff::head_key(&self.contract));
        keys.push(Organisation::head_key(&self.clearer));
    }
}
