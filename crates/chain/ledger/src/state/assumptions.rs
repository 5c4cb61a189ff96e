//! What a contract assumes about its recipients: their knowledge, and their controls.
//!
//! A history of visits cannot be both intact and anonymous. So a contract may limit the risk for a
//! recipient who knows less than every visit, if controls keep the recipient from trying more
//! (GB/T 42460-2023, annex D).

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::Record;
use super::key::{self, Domain, Key};
use crate::id::ContractId;
use crate::refusal::refusals;
use crate::role::vocabulary;
use crate::terms::ReleaseModel;

/// The assumptions of a contract. Its limit on risk applies to this knowledge.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize,
)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Assumptions {
    /// What a recipient may already know about a patient.
    pub knows: Knowledge,
    /// The privacy and security controls that a recipient must have.
    pub controls: Controls,
}

vocabulary! {
    /// What a recipient may already know about a patient, from least to most.
    #[non_exhaustive]
    Knowledge {
        /// Sex, birth date and place of residence.
        Demographics = 0, "demographics", "人口学信息";
        /// Those and one visit.
        OneVisit = 1, "one-visit", "人口学信息及一次就诊";
        /// Those and every visit.
        EveryVisit = 2, "every-visit", "人口学信息及全部就诊";
    }
}

vocabulary! {
    /// The strength of a recipient's privacy and security controls.
    #[non_exhaustive]
    Controls {
        /// None are required.
        Absent = 0, "none", "无";
        /// An agreement forbids re-identification and onward disclosure.
        Low = 1, "low", "低";
        /// Also, only named and trained staff have access, and access is logged.
        Medium = 2, "medium", "中";
        /// Also, the data stay in an audited, isolated environment.
        High = 3, "high", "高";
    }
}

impl Assumptions {
    /// Assumes this knowledge, under these controls.
    pub const fn new(knows: Knowledge, controls: Controls) -> Self {
        Self { knows, controls }
    }

    /// Refuses controls that do not justify the assumed knowledge (CTR-10).
    ///
    /// # Errors
    /// [`AssumptionRefusal`].
    pub fn check(self, release: ReleaseModel) -> Result<(), AssumptionRefusal> {
        let Self { knows, controls } = self;
        let needed = match knows {
            Knowledge::Demographics => Controls::Medium,
            Knowledge::OneVisit => Controls::Low,
            Knowledge::EveryVisit => Controls::Absent,
        };
        if release == ReleaseModel::Public && needed != Controls::Absent {
            return Err(AssumptionRefusal::Public { knows });
        }
        if controls < needed {
            return Err(AssumptionRefusal::WeakControls { knows, controls, needed });
        }
        Ok(())
    }
}

impl Record for Assumptions {
    const DOMAIN: Domain = Domain::Contract;
    const TABLE: u8 = 2;
    type Id = ContractId;
}

/// The key of a revision's number and the assumptions that will take effect with it.
pub(crate) fn proposed_key(contract: &ContractId) -> Key {
    key::plain(Domain::Contract, contract).in_table(2)
}

refusals! {
    /// The reasons to refuse the assumptions of a contract.
    #[non_exhaustive]
    pub enum AssumptionRefusal in "contract" {
        /// CTR-10: nobody controls the readers of a public release.
        Public { knows: Knowledge } = "public_knowledge",
            "a public release cannot assume that its readers know only `{knows}`",
            "公开发布不得假定读者只掌握部分信息";
        /// CTR-10: the controls are too weak for the assumed knowledge.
        WeakControls { knows: Knowledge, controls: Controls, needed: Controls } = "controls",
            "assuming `{knows}` needs at least `{needed}` controls at the recipient, not \
             `{controls}`",
            "接收方的安全控制不足以支持所假定的背景知识";
    }
}
