//! The stages of contracts, requests and releases.

use crate::call::Halt;
use crate::decision::{DecisionRefusal, obstacle};
use crate::id::{ContractId, ObjectKind, ObjectRef, ReleaseId, RequestId};
use crate::refusal::Refusal;
use crate::role::vocabulary;
use crate::state::State;
use crate::state::contract::Standing;
use crate::state::destruction::RecipientAttestations;
use crate::state::project::Deliveries;
use crate::state::request::RequestStatus;

vocabulary! {
    /// How far a contract, a request or a release has come, or what has stopped it.
    Stage {
        /// An owner has yet to sign the contract.
        AwaitingCountersignature = 0, "awaiting-countersignature", "待会签";
        /// The contract's term lies ahead.
        NotBegun = 1, "not-begun", "尚未生效";
        /// The contract accepts requests.
        Active = 2, "active", "生效中";
        /// An owner or a vote has frozen the contract, or a dataset of the request.
        Frozen = 3, "frozen", "已冻结";
        /// The term of the contract or of the grant is over.
        Expired = 4, "expired", "已到期";
        /// The publisher has closed the contract.
        Closed = 5, "closed", "已终止";
        /// The committee votes on the request.
        AwaitingApproval = 6, "awaiting-approval", "待审批";
        /// The request is granted, and can be used.
        Approved = 7, "approved", "已批准";
        /// The request is for terms that have been replaced.
        ContractAmended = 8, "contract-amended", "合同已修订";
        /// The request was refused.
        Refused = 9, "refused", "未获批准";
        /// The request's contract or sandbox was closed, or its grant was ended.
        Ended = 10, "ended", "已终止";
        /// The applicant has withdrawn the request.
        Withdrawn = 11, "withdrawn", "已撤回";
        /// The release can be used.
        Delivered = 12, "delivered", "已交付";
        /// The release can be used, and its recipient must delete withdrawn patients.
        DeletionDue = 13, "deletion-due", "待删除撤回患者";
        /// The release's request is over.
        AccessEnded = 14, "access-ended", "使用已终止";
        /// The release failed a challenge.
        FailedAudit = 15, "failed-audit", "未通过审计";
        /// The release must be destroyed.
        DestructionOrdered = 16, "destruction-ordered", "已责令销毁";
        /// A person has attested that the recipient's copies are destroyed.
        Destroyed = 17, "destroyed", "已销毁";
    }
}

/// A stage, with the rule that has led to it.
type Found = (Stage, Option<Refusal>);

pub(super) fn of(state: &State<'_>, object: ObjectRef) -> Result<Option<Found>, Halt> {
    Ok(Some(match object.kind {
        ObjectKind::Contract => of_contract(state, ContractId(object.id))?,
        ObjectKind::Request => of_request(state, RequestId(object.id))?,
        ObjectKind::Release => of_release(state, ReleaseId(object.id))?,
        _ => return Ok(None),
    }))
}

fn of_contract(state: &State<'_>, id: ContractId) -> Result<Found, Halt> {
    let contract = state.contract(&id)?.value;
    let obstacle = obstacle(state, (id, contract.revision), &contract, [])?;
    Ok(obstacle.map_or((Stage::Active, None), stopped_by))
}

fn of_request(state: &State<'_>, id: RequestId) -> Result<Found, Halt> {
    let request = state.request(&id)?.value;
    let unhindered = match &request.status {
        RequestStatus::Pending => Stage::AwaitingApproval,
        RequestStatus::Granted(_) if request.is_open(state.block().time_ms) => Stage::Approved,
        RequestStatus::Granted(_) => return Ok((Stage::Expired, None)),
        RequestStatus::Refused { .. } => return Ok((Stage::Refused, None)),
        RequestStatus::Ended { .. } => return Ok((Stage::Ended, None)),
        RequestStatus::Cancelled { .. } => return Ok((Stage::Withdrawn, None)),
    };

    let (ask, contract) = (&request.ask, state.contract(&request.ask.contract)?.value);
    let obstacle = obstacle(state, (ask.contract, ask.revision), &contract, ask.datasets.iter())?;
    match obstacle.map(stopped_by) {
        Some((Stage::Closed, reason)) => return Ok((Stage::Ended, reason)),
        Some(stopped) => return Ok(stopped),
        None => {}
    }
    match state.check_sandbox(&ask.contract, &contract.terms, request.organisation) {
        Ok(()) => Ok((unhindered, None)),
        Err(Halt::Refused(reason)) => Ok((Stage::Ended, Some(reason))),
        Err(missing) => Err(missing),
    }
}

fn of_release(state: &State<'_>, id: ReleaseId) -> Result<Found, Halt> {
    let release = state.release(&id)?.value;
    let attestations = state.latest::<RecipientAttestations>(&id)?;
    if release.failed.is_some() {
        return Ok((Stage::FailedAudit, None));
    }
    if attestations.is_some_and(|found| found.value.person.is_some()) {
        return Ok((Stage::Destroyed, None));
    }
    if state.destruction_since(&ObjectRef::release(id))?.is_some() {
        return Ok((Stage::DestructionOrdered, None));
    }

    let deliveries = state.latest::<Deliveries>(&id)?;
    let owes_deletion = deliveries.is_some_and(|found| !found.value.deletions.is_empty());
    Ok(match of_request(state, release.request)? {
        (Stage::Approved, _) if owes_deletion => (Stage::DeletionDue, None),
        (Stage::Approved, _) => (Stage::Delivered, None),
        stopped @ (Stage::Frozen | Stage::ContractAmended, _) => stopped,
        (_, reason) => (Stage::AccessEnded, reason),
    })
}

fn stopped_by(obstacle: DecisionRefusal) -> Found {
    let stage = match obstacle {
        DecisionRefusal::Standing { standing: Standing::Closed, .. } => Stage::Closed,
        DecisionRefusal::Revision { .. } => Stage::ContractAmended,
        DecisionRefusal::Awaiting { .. } => Stage::AwaitingCountersignature,
        DecisionRefusal::NotBegun { .. } => Stage::NotBegun,
        DecisionRefusal::Ended { .. } => Stage::Expired,
        _ => Stage::Frozen,
    };
    (stage, Some(Refusal::of(&obstacle)))
}
