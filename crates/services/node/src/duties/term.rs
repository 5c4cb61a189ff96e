//! The ends of projects, contracts and linkage studies, of which their people are told in time.
//!
//! A key has the end in it, so each new term gets its own notice.

use std::collections::BTreeSet;

use medveil_ledger::{
    ContractId, Digest, ObjectRef, RequestId,
    state::{
        contract::{Contract, Standing},
        job::Job,
        project::Project,
        request::{Request, Subject},
        study::Study,
        term_extension::TermExtension,
    },
};
use medveil_protocol::DutyKind;

use super::{
    DutyError,
    matter::{Remaining, Task, granted_until, read},
};
use crate::Node;

pub(super) async fn project_end(node: &Node, id: RequestId, now_ms: u64) -> Remaining {
    let found = read::<Request>(node, &id).await?;
    let Some(request) = found.filter(|found| found.ask.subject == Subject::Cohort) else {
        return Ok(None);
    };
    let Some(until_ms) = granted_until(&request).filter(|end| now_ms < *end) else {
        return Ok(None);
    };
    let Some(contract) = running(node, request.ask.contract, now_ms).await? else {
        return Ok(None);
    };
    if read::<Job>(node, &id).await?.is_some() {
        return Ok(None);
    }

    let project = read::<Project>(node, &id).await?.unwrap_or_else(|| Project::new(&request));
    // A grant without a release may be a feasibility count.
    let recipient = (!request.released.is_empty()).then_some(request.organisation);
    let task = Task {
        kind: DutyKind::ProjectEnd,
        object: ObjectRef::request(id),
        key: format!("project-end/{id}/{until_ms}"),
        page: format!("/requests/{id}"),
        awaited: BTreeSet::from_iter(recipient),
        team: Some(project.team),
        requested_by: contract.organisation,
        from_ms: notice_from(until_ms, contract.terms.term.access_ms, PROJECT_NOTICE_MS),
        due_ms: Some(until_ms),
    };
    if contract.revision == request.ask.revision {
        return Ok(Some(task));
    }
    let (kind, key) = (DutyKind::ProjectStopped, format!("project-stopped/{id}"));
    Ok(Some(Task { kind, key, from_ms: 0, due_ms: None, ..task }))
}

pub(super) async fn contract_end(node: &Node, id: ContractId, now_ms: u64) -> Remaining {
    let contract = running(node, id, now_ms).await?;
    Ok(contract.map(|contract| contract_notice(id, &contract, contract.terms.term.until_ms)))
}

/// The end of the study that gives a contract's pseudonyms, which has a term of its own.
pub(super) async fn study_end(node: &Node, id: ContractId, now_ms: u64) -> Remaining {
    let Some(contract) = running(node, id, now_ms).await? else { return Ok(None) };
    let Some(study_id) = contract.terms.study else { return Ok(None) };
    let study = read::<Study>(node, &Digest(study_id.0)).await?;
    // It may yet be proposed or prolonged, so only the contract's end settles the matter.
    let end = study.and_then(|study| Some((study.sponsor, study.in_force(now_ms).ok()?.until_ms)));
    let (sponsor, until_ms) = end.unzip();
    let until_ms = until_ms.unwrap_or(u64::MAX);
    Ok(Some(Task {
        kind: DutyKind::StudyEnd,
        key: format!("study-end/{id}/{until_ms}"),
        awaited: BTreeSet::from_iter(sponsor),
        ..contract_notice(id, &contract, until_ms)
    }))
}

pub(super) async fn extension(node: &Node, id: ContractId, now_ms: u64) -> Remaining {
    let Some(contract) = read::<Contract>(node, &id).await? else { return Ok(None) };
    let offer = read::<TermExtension>(node, &id).await?;
    let pending = offer.filter(|offer| offer.is_pending(&contract) && now_ms < offer.until_ms);
    Ok(pending.map(|offer| Task {
        kind: DutyKind::Extension,
        object: ObjectRef::contract(id),
        key: format!("extension/{id}/{}/{}", offer.revision, offer.until_ms),
        page: format!("/contracts/{id}"),
        awaited: offer.awaiting,
        team: None,
        requested_by: contract.organisation,
        from_ms: 0,
        due_ms: Some(contract.terms.term.until_ms),
    }))
}

fn contract_notice(id: ContractId, contract: &Contract, until_ms: u64) -> Task {
    let term_ms = until_ms.saturating_sub(contract.terms.term.from_ms);
    Task {
        kind: DutyKind::ContractEnd,
        object: ObjectRef::contract(id),
        key: format!("contract-end/{id}/{until_ms}"),
        page: format!("/contracts/{id}"),
        awaited: contract.owners.clone(),
        team: Some(BTreeSet::new()),
        requested_by: contract.organisation,
        from_ms: notice_from(until_ms, term_ms, CONTRACT_NOTICE_MS),
        due_ms: Some(until_ms),
    }
}

/// A contract, unless it is closed or has ended.
async fn running(node: &Node, id: ContractId, now_ms: u64) -> Result<Option<Contract>, DutyError> {
    let contract = read::<Contract>(node, &id).await?;
    Ok(contract.filter(|it| it.standing != Standing::Closed && now_ms < it.terms.term.until_ms))
}

/// The notice of a short term comes in its last third.
fn notice_from(until_ms: u64, term_ms: u64, notice_ms: u64) -> u64 {
    until_ms.saturating_sub(notice_ms.min(term_ms / 3))
}

/// After a month's absence, it still leaves the committee two weeks.
const PROJECT_NOTICE_MS: u64 = 45 * 86_400_000;

/// A contract must be extended before its projects can be renewed.
const CONTRACT_NOTICE_MS: u64 = 2 * PROJECT_NOTICE_MS;
