//! Requests under contracts, with their decisions.

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::key::Domain;
use super::{Record, State, Versioned};
use crate::bounded::BoundedSet;
use crate::call::Halt;
use crate::id::{AccountId, ContractId, DatasetId, Digest, OrganisationId, RequestId};
use crate::refusal::refusals;
use crate::role::Role;
use crate::terms::{OnWithdrawal, ReleaseModel};
use crate::vocabulary::{Condition, DataClasses, Purpose};

/// The requested use and data.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Ask {
    /// The contract.
    pub contract: ContractId,
    /// The revision of its terms.
    pub revision: u64,
    /// The datasets.
    pub datasets: BoundedSet<DatasetId, 1, 32>,
    /// The purposes.
    pub purposes: BoundedSet<Purpose, 1, 4>,
    /// The classes of data.
    pub classes: DataClasses,
    /// Whether the use is commercial.
    pub commercial: bool,
    /// Conditions that the requester undertakes to keep.
    pub undertakings: BoundedSet<Condition, 0, 16>,
    /// Digest of an ethics committee's approval.
    pub ethics: Option<Digest>,
    /// For a use abroad: digest of the security assessment.
    pub abroad: Option<Digest>,
    /// The patients whose data is requested.
    pub subject: Subject,
    /// Digest of the query: the criteria of selection, the columns and the computation. It is
    /// salted, since it might reveal the subject of the research.
    pub query: Digest,
    /// The requested privacy loss, in millionths of epsilon.
    pub epsilon: u64,
}

/// The patients whose data is requested.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize,
)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub enum Subject {
    /// All patients whom the contract's consent mode allows. The custodian selects them off the
    /// ledger.
    Cohort,
    /// One patient.
    Patient {
        /// Their handle.
        patient: AccountId,
        /// The salt of the study's tag, for a consent to one study alone.
        salt: Option<Digest>,
    },
}

/// The obligations of the owner and the recipient under a grant.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct Obligations {
    /// Digest of the plan to apply.
    pub plan: Digest,
    /// The release model.
    pub release: ReleaseModel,
    /// The highest risk, in parts per million.
    pub max_risk_ppm: u32,
    /// The minimum number of patients.
    pub min_cohort: u32,
    /// Privacy loss, in millionths of epsilon.
    pub epsilon: u64,
    /// The payment in fen.
    pub fen: u64,
    /// The end of the use, in milliseconds since 1970. Consents must last as long.
    pub until_ms: u64,
    /// The time limit for the destruction afterwards, in milliseconds.
    pub destroy_ms: u64,
    /// The consequence of a withdrawal.
    pub on_withdrawal: OnWithdrawal,
    /// The height of the decision. Cohorts are selected from the state after it, or later.
    pub decided_at: u64,
}

/// The status of a request.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum RequestStatus {
    /// The committee votes.
    Pending,
    /// It was granted.
    Granted(Obligations),
    /// It was refused at a height.
    Refused {
        /// The reason's name.
        reason: String,
        /// The height.
        at: u64,
    },
    /// It was granted, but ended at a height.
    Ended {
        /// The reason's name.
        reason: String,
        /// The height.
        at: u64,
    },
    /// The requester cancelled it at a height.
    Cancelled {
        /// The height.
        at: u64,
    },
}

/// The reason of a grant that its datasets' owner ended (REQ-4).
pub(crate) const RELEASE_FAILED: &str = "request.release_failed";

impl RequestStatus {
    /// The height at which the grant ended because its releases had failed.
    pub fn failed_at(&self) -> Option<u64> {
        match self {
            RequestStatus::Ended { reason, at } if reason == RELEASE_FAILED => Some(*at),
            _ => None,
        }
    }

    /// The name in events and refusals.
    pub const fn name(&self) -> &'static str {
        match self {
            RequestStatus::Pending => "pending",
            RequestStatus::Granted(_) => "granted",
            RequestStatus::Refused { .. } => "refused",
            RequestStatus::Ended { .. } => "ended",
            RequestStatus::Cancelled { .. } => "cancelled",
        }
    }
}

/// A request.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Request {
    /// The requested use and data.
    pub ask: Ask,
    /// The account that made the request.
    pub requester: AccountId,
    /// The organisation that is responsible for the account.
    pub organisation: OrganisationId,
    /// The role of the organisation at the time of the request.
    pub role: Role,
    /// The status.
    pub status: RequestStatus,
    /// The votes of the committee.
    pub votes: BTreeMap<OrganisationId, bool>,
    /// The datasets with a release.
    pub released: BTreeSet<DatasetId>,
}

impl Record for Request {
    const DOMAIN: Domain = Domain::Request;
    type Id = RequestId;
}

impl Request {
    /// Whether the request can still lead to something at this time.
    pub fn is_open(&self, now_ms: u64) -> bool {
        match &self.status {
            RequestStatus::Pending => true,
            RequestStatus::Granted(obligations) => now_ms < obligations.until_ms,
            _ => false,
        }
    }
}

refusals! {
    /// The reasons to refuse an action on a request.
    pub enum RequestRefusal in "request" {
        /// REQ-1: there is no such request.
        Unknown { request: RequestId } = "unknown",
            "there is no request `{request}`", "申请不存在";
        /// REQ-1: the request is not the caller's.
        NotYours { request: RequestId } = "not_yours",
            "the request `{request}` is another account's", "申请属于其他账户";
        /// REQ-1: too much is open about one patient.
        TooManyOpen { patient: AccountId, max: u64 } = "too_many_open",
            "{max} requests about the patient `{patient}` are open", "该患者的未结申请过多";
        /// REQ-3: it is not pending, or not granted.
        Status { status: String, needed: String } = "status",
            "the request is {status}, not {needed}", "申请状态不符";
        /// REQ-3: the organisation is not in the committee.
        NotInCommittee { organisation: OrganisationId } = "not_in_committee",
            "`{organisation}` is not in the contract's committee", "该机构不在审批委员会内";
        /// REQ-3: the organisation has voted.
        AlreadyVoted { organisation: OrganisationId } = "already_voted",
            "`{organisation}` has voted on the request", "该机构已审批";
        /// REQ-5: the grant is over.
        Over { until_ms: u64, now_ms: u64 } = "over",
            "the grant lasted until {until_ms} (now {now_ms})", "授权已到期";
    }
}

impl State<'_> {
    /// The request with this id.
    pub(crate) fn request(&self, request: &RequestId) -> Result<Versioned<Request>, Halt> {
        Ok(self.latest(request)?.ok_or(RequestRefusal::Unknown { request: *request })?)
    }
}

impl Request {
    /// The obligations of a grant that has not ended.
    pub(crate) fn granted(&self, now_ms: u64) -> Result<&Obligations, RequestRefusal> {
        match &self.status {
            RequestStatus::Granted(obligations) if now_ms < obligations.until_ms => Ok(obligations),
            RequestStatus::Granted(Obligations { until_ms, .. }) => {
                Err(RequestRefusal::Over { until_ms: *until_ms, now_ms })
            }
            other => Err(RequestRefusal::Status {
                status: other.name().to_owned(),
                needed: "granted".to_owned(),
            }),
        }
    }
}
