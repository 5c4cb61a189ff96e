//! Tariffs: the billing terms of contracts.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::key::Domain;
use super::{Record, State, Versioned};
use crate::call::Halt;
use crate::id::{ContractId, OrganisationId};
use crate::refusal::refusals;
use crate::role::vocabulary;

/// The annex of a contract that makes the ledger charge its uses.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Tariff {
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
    /// The height of the first version. Grants from then on are charged.
    pub since: u64,
}

impl Record for Tariff {
    const DOMAIN: Domain = Domain::Tariff;
    type Id = ContractId;
}

vocabulary! {
    /// The form in which patients get their share.
    Reward {
        /// Their hospital pays them.
        Payment = 0, "payment", "现金支付";
        /// They get a voucher, which lowers a premium.
        PremiumDiscount = 1, "premium-discount", "保费折扣";
    }
}

refusals! {
    /// The reasons to refuse a tariff.
    pub enum TariffRefusal in "tariff" {
        /// PAY-1: the contract has no tariff.
        Unknown { contract: ContractId } = "unknown",
            "the contract `{contract}` has no tariff", "合同没有计费标准";
        /// PAY-1: the contract has no price, and so no shares.
        Free { contract: ContractId } = "free",
            "the contract `{contract}` has no price and no shares", "合同未约定价格与分成";
        /// PAY-1: only the credit can be changed.
        Fixed { since: u64 } = "fixed",
            "the tariff has been set since height {since}: only its credit can be changed",
            "计费标准已确定，仅可更改信用额度";
        /// PAY-1: a discount needs somebody who asks for premiums.
        Discount { contract: ContractId } = "discount",
            "a premium discount needs an insurance purpose in the contract `{contract}`",
            "保费折扣仅适用于保险用途的合同";
    }
}

impl State<'_> {
    /// The tariff of a contract.
    pub(crate) fn tariff(&self, contract: &ContractId) -> Result<Versioned<Tariff>, Halt> {
        Ok(self.latest(contract)?.ok_or(TariffRefusal::Unknown { contract: *contract })?)
    }
}
