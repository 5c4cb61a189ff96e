//! A contract's accounts: recipients' deposits and usage, and the open period's revenue.
//!
//! The book only mirrors money that lies at a bank. Nothing in it can be handed to somebody else.
//! Book and pools change with every use, so they have no versions: events and settlements are their
//! history.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::key::{self, Domain, Key};
use super::{Missing, State};
use crate::encoding::Canonical;
use crate::fen::{MAX_FEN, apportion};
use crate::id::{ContractId, DatasetId, Digest, OrganisationId, ReleaseId};
use crate::refusal::refusals;
use crate::role::vocabulary;

/// The book of a contract with a tariff.
#[derive(
    Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize,
)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "schema", schemars(inline))]
pub struct Book {
    /// The balances of recipients.
    pub balances: BTreeMap<OrganisationId, Balance>,
    /// The open period.
    pub period: Period,
    /// The sum of the settlements that the bank has paid, in fen.
    pub paid_out: u64,
    /// The ten-thousandths of a fen that patients are owed beside whole fen.
    #[serde(skip)]
    pub(crate) carry: u64,
}

/// The balance of a recipient under a contract, in fen.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    BorshSerialize,
    BorshDeserialize,
    Serialize,
    Deserialize,
)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Balance {
    /// The sum that the clearer has received from the recipient, less refunds.
    pub paid_in: u64,
    /// The cost of the recipient's uses.
    pub charged: u64,
}

/// The earnings from the uses of a period.
#[derive(
    Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize,
)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Period {
    /// The number, counted from 1.
    pub number: u64,
    /// Its beginning, in milliseconds since 1970.
    pub from_ms: u64,
    /// The number of uses.
    pub uses: u64,
    /// Their cost, in fen.
    pub fen: u64,
    /// The patients' part, by their hospital.
    pub patients: BTreeMap<OrganisationId, PatientsPart>,
    /// Each organisation's exact share in ten-thousandths of a fen. It is rounded once, when the
    /// period is closed, so that many small uses favour nobody.
    #[serde(skip)]
    pub(crate) weights: BTreeMap<OrganisationId, u64>,
}

/// The part of the patients of one hospital.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    BorshSerialize,
    BorshDeserialize,
    Serialize,
    Deserialize,
)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct PatientsPart {
    /// The amount in fen: the sum of the pools.
    pub fen: u64,
    /// The number of its pools, which are counted from 1.
    pub pools: u64,
}

/// A period's earnings of the patients of one version of a release. Only their hospital knows
/// who they are.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Pool {
    /// The release.
    pub release: ReleaseId,
    /// Its version.
    pub version: u64,
    /// Its dataset.
    pub dataset: DatasetId,
    /// The amount in fen.
    pub fen: u64,
}

/// The note that the price of a release is paid, with its latest pool.
#[derive(Clone, Copy, Debug, Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct Licence {
    pub(crate) period: u64,
    pub(crate) version: u64,
    pub(crate) pool: u64,
}

vocabulary! {
    /// The direction of a transfer between a recipient and the clearer.
    Direction {
        /// The recipient has paid in.
        In = 0, "in", "入账";
        /// The clearer has returned what was not used.
        Back = 1, "back", "退款";
    }
}

refusals! {
    /// The reasons to refuse a payment or a charge.
    pub enum PaymentRefusal in "payment" {
        /// PAY-2: only the clearer knows what the bank has done.
        NotClearer { clearer: OrganisationId } = "not_clearer",
            "only `{clearer}` records the bank's transfers under the contract",
            "仅清算机构可登记银行转账";
        /// PAY-2: the bank's transfer is recorded already.
        Twice { reference: Digest, height: u64 } = "twice",
            "the transfer `{reference}` was recorded at height {height}", "该笔转账已登记";
        /// PAY-2: a transfer of nothing.
        Zero {} = "zero",
            "a transfer must be at least one fen", "转账金额须至少为一分";
        /// PAY-4: the balance and the credit do not cover it.
        Funds { payer: OrganisationId, fen: u64, available: u64 } = "funds",
            "{fen} fen are needed, `{payer}` has {available}", "余额与信用额度不足";
        /// PAY-5: an amount or a sum is beyond the limit.
        Overflow { fen: u64, before: u64, limit: u64 } = "overflow",
            "{fen} fen plus {before} exceeds the limit of {limit}", "金额超出上限";
    }
}

/// PAY-5: the sum of two amounts, unless it is beyond the limit.
pub(crate) fn add(before: u64, fen: u64) -> Result<u64, PaymentRefusal> {
    let sum = before.checked_add(fen).filter(|sum| *sum <= MAX_FEN);
    sum.ok_or(PaymentRefusal::Overflow { fen, before, limit: MAX_FEN })
}

impl Book {
    /// The key of a contract's book.
    pub fn key(contract: &ContractId) -> Key {
        key::plain(Domain::Book, contract)
    }

    /// The cost of all uses, in fen.
    pub fn charged(&self) -> u64 {
        self.balances.values().map(|balance| balance.charged).sum()
    }

    /// The sum that the clearer has received for uses and not paid out, in fen. Money that a
    /// recipient has paid in advance is not part of it.
    pub fn payable(&self) -> u64 {
        let received = self.balances.values().map(|balance| balance.charged.min(balance.paid_in));
        received.sum::<u64>() - self.paid_out
    }

    /// PAY-4: refuses an amount that a recipient's balance and credit do not cover.
    pub(crate) fn check_funds(
        &self,
        payer: OrganisationId,
        fen: u64,
        credit: u64,
    ) -> Result<(), PaymentRefusal> {
        let Balance { paid_in, charged } = self.balances.get(&payer).copied().unwrap_or_default();
        let available = (paid_in + credit).saturating_sub(charged);
        if fen > available { Err(PaymentRefusal::Funds { payer, fen, available }) } else { Ok(()) }
    }
}

impl Period {
    /// The organisations' parts in fen. With the patients' parts they add up to the period's sum.
    pub fn organisations(&self) -> BTreeMap<OrganisationId, u64> {
        let patients: u64 = self.patients.values().map(|part| part.fen).sum();
        let weights: Vec<u64> = self.weights.values().copied().collect();
        let parts = apportion(self.fen - patients, &weights);
        self.weights.keys().copied().zip(parts).filter(|(_, fen)| *fen > 0).collect()
    }
}

impl Pool {
    /// The key of a hospital's pool in a period of a contract.
    pub fn key(contract: &ContractId, period: u64, hospital: OrganisationId, number: u64) -> Key {
        let (period, number) = (period.to_be_bytes(), number.to_be_bytes());
        let id = Digest::of("medveil/pool/1", &[&contract.0, &period, hospital.padded(), &number]);
        key::plain(Domain::Pool, &id)
    }
}

impl Licence {
    pub(crate) fn key(release: &ReleaseId) -> Key {
        key::plain(Domain::Licence, release)
    }
}

impl State<'_> {
    /// The book of a contract that has a tariff.
    pub(crate) fn book(&self, contract: &ContractId) -> Result<Book, Missing> {
        Ok(self.read(&Book::key(contract))?.expect("the first tariff opens the book"))
    }

    pub(crate) fn set_book(&mut self, contract: &ContractId, book: &Book) {
        self.write(Book::key(contract), book.encode());
    }
}
