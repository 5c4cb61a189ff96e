//! `payment.record`: the clearer records a transfer of its bank.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::encoding::Canonical;
use crate::id::{ChainId, ContractId, Digest, ObjectRef, OrganisationId};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record;
use crate::state::book::{Book, Direction, PaymentRefusal, add};
use crate::state::contract::ContractRefusal;
use crate::state::key::{self, Domain, Key};
use crate::state::organisation::Organisation;
use crate::state::tariff::Tariff;
use crate::transaction::Body;

/// Records a transfer between a recipient and the clearer.
///
/// # Rules
/// > PAY-2: the clearer records each transfer of its bank once. It returns only what was paid in
/// > and not used.
/// >
/// > PAY-5: no amount or sum is above 10^15 fen.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct PaymentRecord {
    /// The contract.
    pub contract: ContractId,
    /// The recipient whose balance it is.
    pub payer: OrganisationId,
    /// The direction.
    pub direction: Direction,
    /// The amount.
    pub fen: u64,
    /// The digest of the bank's reference of the transfer.
    pub reference: Digest,
}

impl Execute for PaymentRecord {
    const SPEC: ActionSpec = ActionSpec {
        number: 241,
        name: "payment.record",
        doc: Text {
            en: "records what a recipient has paid in, or got back",
            zh: "登记接收方的入账或退款",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff],
            roles: Role::ALL,
            key: KeyUse::Master,
            while_frozen: false,
        },
        rules: &["PAY-2", "PAY-5"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        if self.fen == 0 { Err(PaymentRefusal::Zero {}.into()) } else { Ok(()) }
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let PaymentRecord { contract, payer, direction, fen, reference } = *self;
        take_reference(call, contract, reference)?;
        if !call.state.has(&Organisation::head_key(&payer))? {
            return Err(ContractRefusal::UnknownOrganisation { organisation: payer }.into());
        }
        let mut book = call.state.book(&contract)?;
        if direction == Direction::Back {
            book.check_funds(payer, fen, 0)?;
        }
        let balance = book.balances.entry(payer).or_default();
        balance.paid_in = match direction {
            Direction::In => add(balance.paid_in, fen)?,
            Direction::Back => balance.paid_in - fen,
        };
        call.state.set_book(&contract, &book);
        let facts = vec![
            fact("payer", payer),
            fact("direction", direction),
            fact("fen", fen),
            fact("reference", reference),
        ];
        call.emit("payment.recorded", ObjectRef::contract(contract), facts);
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.push(Tariff::head_key(&self.contract));
        keys.push(Book::key(&self.contract));
        keys.push(Organisation::head_key(&self.payer));
    }
}

/// PAY-2: checks that the caller clears the contract, and uses up a reference of its bank. One
/// transfer must not count under two contracts, so the reference is noted for the clearer.
pub(super) fn take_reference(
    call: &mut Call<'_, '_>,
    contract: ContractId,
    reference: Digest,
) -> Result<(), Halt> {
    let clearer = call.state.tariff(&contract)?.value.clearer;
    if clearer != call.caller.account.organisation {
        return Err(PaymentRefusal::NotClearer { clearer }.into());
    }
    let id = Digest::of("medveil/transfer/1", &[clearer.padded(), &reference.0]);
    let key = key::plain(Domain::Transfer, &id);
    if let Some(height) = call.state.read(&key)? {
        return Err(PaymentRefusal::Twice { reference, height }.into());
    }
    let height = call.height();
    call.state.write(key, height.encode());
    Ok(())
}
