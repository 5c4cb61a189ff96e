//! Data-use contracts, with the history of their terms.

use std::collections::BTreeSet;

use borsh::io::{Read, Result as IoResult, Write};
use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::key::Domain;
use super::{Record, State, Versioned};
use crate::call::Halt;
use crate::id::{ContractId, DatasetId, OrganisationId, Slug};
use crate::refusal::refusals;
use crate::role::vocabulary;
use crate::terms::{ReleaseModel, Terms};

/// A contract.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Contract {
    /// The publisher.
    pub organisation: OrganisationId,
    /// The publisher's name for it.
    pub label: Slug,
    /// The number of the terms; 1 for the first. A version of the record that only changes the
    /// standing keeps it.
    pub revision: u64,
    /// The terms.
    pub terms: Terms,
    /// The owners of its datasets.
    pub owners: BTreeSet<OrganisationId>,
    /// The owners who have not countersigned these terms yet. Nothing is granted before all have.
    pub awaiting: BTreeSet<OrganisationId>,
    /// Whether requests are accepted.
    pub standing: Standing,
    /// The organisation that set the standing, and the height at which it did.
    pub set_by: (OrganisationId, u64),
    /// The text of its policies, which forbid some of the uses that the terms allow (CTR-7).
    /// INVARIANT: this is the last field in the last part of a record. A missing policy takes no
    /// bytes, so contracts without one have the same encoding as before policies existed.
    #[borsh(serialize_with = "write_policy", deserialize_with = "read_policy")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub policy: Option<String>,
}

fn write_policy<W: Write>(policy: &Option<String>, writer: &mut W) -> IoResult<()> {
    policy.as_ref().map_or(Ok(()), |text| BorshSerialize::serialize(text, writer))
}

fn read_policy<R: Read>(reader: &mut R) -> IoResult<Option<String>> {
    let mut first = [0];
    if reader.read(&mut first)? == 0 {
        return Ok(None);
    }
    String::deserialize_reader(&mut first.as_slice().chain(reader)).map(Some)
}

vocabulary! {
    /// Whether requests are accepted and releases can be used.
    Standing {
        /// They are.
        Open = 0, "open", "有效";
        /// Not at present.
        Frozen = 1, "frozen", "冻结";
        /// Never again.
        Closed = 2, "closed", "终止";
    }
}

impl Record for Contract {
    const DOMAIN: Domain = Domain::Contract;
    type Id = ContractId;
}

refusals! {
    /// The reasons to refuse an action on a contract.
    pub enum ContractRefusal in "contract" {
        /// CTR-1: there is no such contract.
        Unknown { contract: ContractId } = "unknown",
            "there is no contract `{contract}`", "合同不存在";
        /// CTR-1: the contract is not the caller's.
        NotYours { contract: ContractId } = "not_yours",
            "the contract `{contract}` belongs to another organisation", "合同不属于本机构";
        /// CTR-1: not the next revision.
        Revision { expected: u64, got: u64 } = "revision",
            "expected revision {expected}, got {got}", "合同版次不连续";
        /// CTR-1: the same terms again.
        Unchanged { revision: u64 } = "unchanged",
            "the terms are unchanged since revision {revision}", "合同条款没有变化";
        /// CTR-2: there is no such dataset.
        UnknownDataset { dataset: DatasetId } = "unknown_dataset",
            "there is no dataset `{dataset}`", "数据集不存在";
        /// CTR-2: none of the datasets is the publisher's.
        NoDataset {} = "no_dataset",
            "the publisher owns none of the datasets", "合同不含本机构的数据集";
        /// CTR-2: there is no such organisation.
        UnknownOrganisation { organisation: OrganisationId } = "unknown_organisation",
            "there is no organisation `{organisation}`", "合同所涉机构不存在";
        /// CTR-3: nothing to sign.
        NothingToSign { contract: ContractId } = "nothing_to_sign",
            "the contract `{contract}` does not need the caller's signature",
            "无需本机构会签";
        /// CTR-4: data too sensitive for how they are released.
        Level { dataset: DatasetId, level: u64, release: ReleaseModel } = "level",
            "the level {level} dataset `{dataset}` does not allow a `{release}` release",
            "数据敏感级别不允许该发布方式";
        /// CTR-6: it stands so already.
        Standing { standing: Standing, since: u64 } = "standing",
            "the contract has been `{standing}` since height {since}", "合同状态没有变化";
        /// CTR-6: it is closed forever.
        Closed { since: u64 } = "closed",
            "the contract has been closed since height {since}", "合同已终止";
        /// CTR-6: another organisation froze it.
        FrozenBy { organisation: OrganisationId, since: u64 } = "frozen_by",
            "only `{organisation}`, which froze the contract at height {since}, can unfreeze it",
            "合同由其他机构冻结";
        /// CTR-8: the contract is about one patient at a time.
        TellsDisease {} = "tells_disease",
            "its requests name a patient, so it must not name a disease",
            "该合同的申请指明患者，因此不得标明疾病";
    }
}

impl State<'_> {
    /// The contract with this id.
    pub(crate) fn contract(&self, contract: &ContractId) -> Result<Versioned<Contract>, Halt> {
        Ok(self.latest(contract)?.ok_or(ContractRefusal::Unknown { contract: *contract })?)
    }
}
