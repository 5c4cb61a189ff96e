//! Consent registers. A hospital keeps the decisions that it records, and the ledger keeps one
//! commitment for each batch, whatever its size.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::Record;
use super::key::{self, Domain, Key};
use crate::id::{AccountId, ContractId, Digest, OrganisationId};
use crate::refusal::refusals;
use crate::vocabulary::Purpose;

/// A hospital's register after a batch. The record's version is the number of the batch.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Register {
    /// The commitment to all decisions so far.
    pub root: Digest,
    /// The account that posted the batch.
    pub recorded_by: AccountId,
    /// Whether the hospital declared that earlier decisions are lost.
    pub after_loss: bool,
}

impl Record for Register {
    const DOMAIN: Domain = Domain::Consent;
    const TABLE: u8 = 1;
    type Id = OrganisationId;
}

/// The number of recorded consents that name each purpose, including withdrawn ones.
pub type Permits = BTreeMap<Purpose, u32>;

/// The key of a hospital's [`Permits`]. They are apart from the root, which patients may see.
pub fn permits_key(hospital: &OrganisationId) -> Key {
    key::plain(Domain::Coverage, hospital).in_table(1)
}

/// The key that exists if a contract accepts only consents that patients signed.
pub fn signatures_key(contract: &ContractId) -> Key {
    key::plain(Domain::Contract, contract).in_table(1)
}

refusals! {
    /// The reasons to refuse an action on recorded decisions.
    #[non_exhaustive]
    pub enum RegisterRefusal in "register" {
        /// REG-1: not the next batch.
        Batch { expected: u64, got: u64 } = "batch",
            "expected batch {expected}, got {got}", "批次号不连续";
        /// REG-3: the contract is already published.
        Published { contract: ContractId } = "published",
            "the contract `{contract}` is already published; use a new label",
            "合同已发布，请使用新的名称";
    }
}
