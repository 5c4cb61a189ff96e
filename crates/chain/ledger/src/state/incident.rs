//! Incidents. The ledger determines which organisation is liable, and for which act.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::Record;
use super::key::Domain;
use crate::id::{AccountId, Digest, ObjectRef, OrganisationId};
use crate::refusal::refusals;
use crate::role::vocabulary;

/// An incident.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Incident {
    /// The cause.
    pub cause: IncidentCause,
    /// The object of the incident.
    pub object: ObjectRef,
    /// The liable organisation, which follows from the cause and the object.
    pub liable: OrganisationId,
    /// The height of the act: when the contract was published, the release posted, the access
    /// granted, the key share posted or the account created.
    pub act_at: u64,
    /// The account that reported it.
    pub reporter: AccountId,
    /// The organisation that is responsible for the reporter.
    pub organisation: OrganisationId,
    /// Digest of the evidence.
    pub details: Digest,
}

vocabulary! {
    /// The cause of an incident.
    IncidentCause {
        /// A contract allowed too much. Its publisher is liable.
        ContractFault = 0, "contract-fault", "合同缺陷";
        /// A release did not follow its contract. The owner of the dataset is liable.
        ReleaseFault = 1, "release-fault", "发布违规";
        /// A recipient misused or leaked data. The organisation that accessed it is liable.
        RecipientBreach = 2, "recipient-breach", "接收方违规";
        /// A key or a share was not protected. The organisation that had it is liable.
        KeyFault = 3, "key-fault", "密钥保管不当";
        /// A person or node acted wrongly. The organisation of the account is liable.
        OperatorAct = 4, "operator-act", "操作人员行为";
        /// An object was not destroyed in time. The organisation that held it is liable.
        NotDestroyed = 5, "not-destroyed", "逾期未销毁";
    }
}

impl Record for Incident {
    const DOMAIN: Domain = Domain::Incident;
    type Id = crate::id::IncidentId;
}

refusals! {
    /// The reasons to refuse an incident.
    pub enum IncidentRefusal in "incident" {
        /// INC-1: cause and object do not go together.
        Kind { cause: IncidentCause, object: ObjectRef } = "kind",
            "`{cause}` does not apply to `{object}`", "事件原因与对象不符";
        /// INC-1: there is no such thing.
        UnknownObject { object: ObjectRef } = "unknown_object",
            "there is no `{object}`", "对象不存在";
        /// INC-2: the ledger shows otherwise.
        Unfounded { cause: IncidentCause, object: ObjectRef } = "unfounded",
            "the ledger has no evidence of `{cause}` for `{object}`", "账本记录不支持该指控";
    }
}
