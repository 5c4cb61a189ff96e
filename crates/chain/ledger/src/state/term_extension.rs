//! A later end of a contract, which leaves its revision and its grants as they are (CTR-11).

use std::collections::BTreeSet;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::Record;
use super::contract::{Contract, Standing};
use super::key::Domain;
use crate::id::{ContractId, OrganisationId};
use crate::refusal::refusals;

/// The first edition of the rules in which a contract can be extended.
pub const EXTENSION_RULES: u64 = 5;

/// The latest extension that a contract's publisher has offered.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct TermExtension {
    /// The revision of the terms that it extends.
    pub revision: u64,
    /// The new end, in milliseconds since 1970.
    pub until_ms: u64,
    /// The owners who have not agreed yet.
    pub awaiting: BTreeSet<OrganisationId>,
}

impl TermExtension {
    /// Whether it waits for owners of the contract as that is now.
    pub fn is_pending(&self, contract: &Contract) -> bool {
        !self.awaiting.is_empty()
            && self.revision == contract.revision
            && contract.standing != Standing::Closed
    }
}

impl Record for TermExtension {
    const DOMAIN: Domain = Domain::Contract;
    const TABLE: u8 = 30;
    type Id = ContractId;
}

refusals! {
    /// The reasons to refuse the extension of a contract.
    #[non_exhaustive]
    pub enum ExtensionRefusal in "contract" {
        /// CTR-11: the new end is not later.
        NotLater { until_ms: u64, asked_ms: u64 } = "not_later",
            "the contract already lasts until {until_ms}, so {asked_ms} is no extension",
            "新的截止时间须晚于现有截止时间";
        /// CTR-11: the publisher does not offer this extension.
        NotOffered { asked_ms: u64 } = "not_offered",
            "the publisher offers no extension until {asked_ms}", "订立方未提出该延期";
    }
}
