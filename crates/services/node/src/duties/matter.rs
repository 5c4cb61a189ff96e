//! The kinds of matters on the ledger that wait for people, and whom each waits for.

use std::collections::BTreeSet;

use medveil_ledger::{
    AccountId, ContractId, Digest, Event, FactValue, ObjectKind, ObjectRef, OrganisationId,
    ReleaseId, RequestId,
    role::Role,
    state::{
        Record,
        contract::{Contract, Standing},
        destruction::Destruction,
        export::{Filing, Review},
        job::Job,
        organisation::{Organisation, Status},
        parameters::Parameters,
        project::{Deliveries, Objections, Project},
        proposal::Proposal,
        release::Release,
        request::{Request, RequestStatus},
        trail::{Step, TrailEntry},
        validators::{Roster, ValidatorSet},
        voting_period::VotingPeriod,
    },
};
use medveil_protocol::DutyKind;

use super::{DutyError, OpenDuty, term};
use crate::{
    Node,
    index::{ObjectFilter, Page, Times},
};

/// Something on the ledger that may wait for people.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Matter {
    Deletion(ReleaseId),
    Destruction(ReleaseId),
    Proposal(u64),
    Application(RequestId),
    Renewal(RequestId),
    Contract(ContractId),
    HeldResult(RequestId),
    Filing(Digest),
    ProjectEnd(RequestId),
    ContractEnd(ContractId),
    StudyEnd(ContractId),
    Extension(ContractId),
}

/// What remains to be done in a matter.
pub(super) struct Task {
    pub(super) kind: DutyKind,
    pub(super) object: ObjectRef,
    /// It changes when people must be told anew.
    pub(super) key: String,
    pub(super) page: String,
    pub(super) awaited: BTreeSet<OrganisationId>,
    /// The staff who share it with the administrators; `None` for all staff.
    pub(super) team: Option<BTreeSet<AccountId>>,
    pub(super) requested_by: OrganisationId,
    /// Nobody is told before this time.
    pub(super) from_ms: u64,
    pub(super) due_ms: Option<u64>,
}

type EventReader = fn(&Event) -> Option<Matter>;

/// A task, or `None` if the matter is settled.
pub(super) type Remaining = Result<Option<Task>, DutyError>;

impl Matter {
    /// The kinds of events that raise a matter.
    pub(super) const EVENTS: [(&str, EventReader); 14] = [
        ("deletion.ordered", |event| Some(Self::Deletion(ReleaseId(event.object.id)))),
        // Nodes destroy other objects by themselves.
        ("destruction.ordered", |event| {
            let ObjectRef { kind, id } = event.object;
            (kind == ObjectKind::Release).then_some(Self::Destruction(ReleaseId(id)))
        }),
        ("governance.proposed", |event| event.object.as_number().map(Self::Proposal)),
        ("request.submitted", |event| Some(Self::Application(RequestId(event.object.id)))),
        ("project.renewal-pending", |event| Some(Self::Renewal(RequestId(event.object.id)))),
        ("contract.published", |event| Some(Self::Contract(ContractId(event.object.id)))),
        ("request.granted", |event| Some(Self::ProjectEnd(RequestId(event.object.id)))),
        ("contract.published", |event| Some(Self::ContractEnd(ContractId(event.object.id)))),
        ("contract.extended", |event| Some(Self::ContractEnd(ContractId(event.object.id)))),
        ("contract.published", |event| Some(Self::StudyEnd(ContractId(event.object.id)))),
        ("contract.extended", |event| Some(Self::StudyEnd(ContractId(event.object.id)))),
        ("contract.extension-pending", |event| Some(Self::Extension(ContractId(event.object.id)))),
        ("job.held", |event| Some(Self::HeldResult(RequestId(event.object.id)))),
        ("export.filed", |event| match event.fact("filing") {
            Some(FactValue::Bytes(id)) => Some(Self::Filing(Digest(*id))),
            _ => None,
        }),
    ];

    pub(super) async fn task(self, node: &Node, now_ms: u64) -> Remaining {
        match self {
            Self::Deletion(id) => deletion(node, id).await,
            Self::Destruction(id) => destruction(node, id).await,
            Self::Proposal(number) => proposal(node, number, now_ms).await,
            Self::Application(id) => application(node, id).await,
            Self::Renewal(id) => renewal(node, id, now_ms).await,
            Self::Contract(id) => countersignature(node, id).await,
            Self::HeldResult(id) => result_review(node, id).await,
            Self::Filing(id) => filing(node, id).await,
            Self::ProjectEnd(id) => term::project_end(node, id, now_ms).await,
            Self::ContractEnd(id) => term::contract_end(node, id, now_ms).await,
            Self::StudyEnd(id) => term::study_end(node, id, now_ms).await,
            Self::Extension(id) => term::extension(node, id, now_ms).await,
        }
    }
}

impl Task {
    /// One duty for each organisation that is awaited.
    pub(super) fn duties(&self, since_ms: u64) -> impl Iterator<Item = OpenDuty> {
        self.awaited.iter().map(move |member| {
            let mut open = OpenDuty::new(self.kind, *member, self.object, &self.key, &self.page);
            open.team.clone_from(&self.team);
            open.duty.requested_by = Some(self.requested_by);
            open.duty.since_ms = Some(since_ms.max(self.from_ms));
            open.duty.due_ms = self.due_ms;
            open
        })
    }
}

async fn deletion(node: &Node, id: ReleaseId) -> Remaining {
    let Some(Deliveries { deletions, .. }) = read(node, &id).await? else { return Ok(None) };
    let numbers = deletions.keys().next().zip(deletions.keys().next_back());
    let Some((first, last)) = numbers else { return Ok(None) };
    // The release of a former member is destroyed as a whole.
    let holder = holder(node, id).await?.filter(|holder| !holder.has_left);
    Ok(holder.map(|holder| Task {
        kind: DutyKind::Deletion,
        object: ObjectRef::release(id),
        key: format!("deletion/{id}/{first}-{last}"),
        page: format!("/releases/{id}"),
        awaited: [holder.recipient].into(),
        team: Some(holder.team),
        requested_by: holder.owner,
        from_ms: 0,
        due_ms: deletions.values().min().copied(),
    }))
}

async fn destruction(node: &Node, id: ReleaseId) -> Remaining {
    let object = ObjectRef::release(id);
    let Some(holder) = holder(node, id).await? else { return Ok(None) };
    let task = Task {
        kind: DutyKind::Destruction,
        object,
        key: format!("destruction/{id}"),
        page: format!("/destructions/{object}"),
        awaited: [holder.recipient].into(),
        team: Some(holder.team),
        requested_by: holder.owner,
        from_ms: 0,
        due_ms: holder.destroy_by_ms,
    };
    if !holder.has_left {
        return Ok(Some(task));
    }

    // A former member can sign nothing, so the owner must get its word on paper.
    if has_noted_destruction(node, object, holder.owner).await? {
        return Ok(None);
    }
    Ok(Some(Task {
        kind: DutyKind::FormerMember,
        key: format!("former-member/{id}"),
        awaited: [holder.owner].into(),
        team: None,
        requested_by: holder.recipient,
        ..task
    }))
}

/// Whether a person of the owner has noted a destruction in an object's audit log, since its order.
async fn has_noted_destruction(
    node: &Node,
    object: ObjectRef,
    owner: OrganisationId,
) -> Result<bool, DutyError> {
    let ordered_at = read::<Destruction>(node, &object).await?.map_or(0, |order| order.ordered_at);
    let mut entry = node.latest::<TrailEntry>(&object).await?;
    while let Some(found) = entry.filter(|found| found.height >= ordered_at) {
        let TrailEntry { actor, organisation, step, .. } = found.value;
        if (organisation, step) == (owner, Step::Destroy) && !node.is_node(actor).await? {
            return Ok(true);
        }
        entry = node.version::<TrailEntry>(&object, found.version - 1).await?;
    }
    Ok(false)
}

/// The recipient who holds copies of a release.
struct Holder {
    recipient: OrganisationId,
    team: BTreeSet<AccountId>,
    owner: OrganisationId,
    destroy_by_ms: Option<u64>,
    /// Whether the recipient is no longer a member.
    has_left: bool,
}

/// `None` once a person of the recipient has attested the destruction of the release.
async fn holder(node: &Node, id: ReleaseId) -> Result<Option<Holder>, DutyError> {
    let Some(release) = read::<Release>(node, &id).await? else { return Ok(None) };
    let Some(request) = read::<Request>(node, &release.request).await? else { return Ok(None) };
    let host = node.host_of(&request).await?;
    let recipient = host.unwrap_or(request.organisation);
    let attestations = node.attestations(ObjectRef::release(id)).await?;
    if attestations.iter().any(|one| one.is_by_person_of(recipient)) {
        return Ok(None);
    }

    let order = read::<Destruction>(node, &ObjectRef::release(id)).await?;
    let member = read::<Organisation>(node, &recipient).await?;
    let project = read::<Project>(node, &release.request).await?;
    let team = project.unwrap_or_else(|| Project::new(&request)).team;
    Ok(Some(Holder {
        recipient,
        team: if host.is_some() { BTreeSet::new() } else { team },
        owner: release.organisation,
        destroy_by_ms: order.map(|order| order.due_ms),
        has_left: member.is_some_and(|member| member.status == Status::Removed),
    }))
}

async fn proposal(node: &Node, number: u64, now_ms: u64) -> Remaining {
    let height = node.index().height();
    let found = read::<Proposal>(node, &number).await?;
    let Some(proposal) = found.filter(|found| found.status(height) == "open") else {
        return Ok(None);
    };
    let mut awaited = voters(node).await?;
    awaited.retain(|voter| proposal.ballot(*voter).is_none());
    let due_ms = if let Some(period) = read::<VotingPeriod>(node, &number).await? {
        period.until_ms
    } else {
        let interval_ms = block_interval_ms(node, height).await?;
        now_ms.saturating_add((proposal.expires - height).saturating_mul(interval_ms))
    };
    Ok(Some(Task {
        kind: DutyKind::Proposal,
        object: ObjectRef::proposal(number),
        key: format!("proposal/{number}"),
        page: format!("/proposals/{number}"),
        awaited,
        team: Some(BTreeSet::new()),
        requested_by: proposal.organisation,
        from_ms: 0,
        due_ms: Some(due_ms),
    }))
}

/// The members that have a vote (GOV-2).
async fn voters(node: &Node) -> Result<BTreeSet<OrganisationId>, DutyError> {
    let seats = read::<Roster>(node, &()).await?.map(|roster| roster.seats).unwrap_or_default();
    let set = read::<ValidatorSet>(node, &()).await?;
    let members = set.into_iter().flat_map(|set| set.validators).map(|seat| seat.organisation);
    Ok(members.filter(|member| seats.contains_key(member)).collect())
}

/// The recent time between blocks. An outage must not suggest more time than there is.
async fn block_interval_ms(node: &Node, height: u64) -> Result<u64, DutyError> {
    let idle_ms = read::<Parameters>(node, &()).await?.map_or(0, |found| found.idle_interval_ms);
    let from = height.saturating_sub(1000).max(1);
    let times = node.ask_index(move |index| Ok(index.time_of(from)?.zip(index.time_of(height)?)));
    let elapsed_ms = times.await?.map(|(then, now)| now.saturating_sub(then));
    let recent_ms = elapsed_ms.and_then(|ms| ms.checked_div(height.saturating_sub(from)));
    Ok(recent_ms.unwrap_or(idle_ms).min(idle_ms))
}

async fn application(node: &Node, id: RequestId) -> Remaining {
    let found = read::<Request>(node, &id).await?;
    let Some(request) = found.filter(|found| found.status == RequestStatus::Pending) else {
        return Ok(None);
    };
    let mut awaited = committee(node, &request).await?;
    awaited.retain(|member| !request.votes.contains_key(member));
    Ok(Some(Task {
        kind: DutyKind::Application,
        object: ObjectRef::request(id),
        key: format!("application/{id}"),
        page: format!("/requests/{id}"),
        awaited,
        team: None,
        requested_by: request.organisation,
        from_ms: 0,
        due_ms: None,
    }))
}

async fn renewal(node: &Node, id: RequestId, now_ms: u64) -> Remaining {
    let Some(Project { renewal: Some(approvals), .. }) = read(node, &id).await? else {
        return Ok(None);
    };
    let Some(request) = read::<Request>(node, &id).await? else { return Ok(None) };
    let Some(until_ms) = granted_until(&request).filter(|end| now_ms < *end) else {
        return Ok(None);
    };
    let Objections(objections) = read(node, &id).await?.unwrap_or_default();
    let committee = &committee(node, &request).await? - &objections;
    Ok(Some(Task {
        kind: DutyKind::Renewal,
        object: ObjectRef::request(id),
        key: format!("renewal/{id}/{until_ms}"),
        page: format!("/requests/{id}"),
        awaited: &committee - &approvals,
        team: None,
        requested_by: request.organisation,
        from_ms: 0,
        due_ms: Some(until_ms),
    }))
}

async fn committee(node: &Node, request: &Request) -> Result<BTreeSet<OrganisationId>, DutyError> {
    let contract = read::<Contract>(node, &request.ask.contract).await?;
    Ok(contract.iter().flat_map(|found| found.terms.approvals.committee.iter().copied()).collect())
}

async fn countersignature(node: &Node, id: ContractId) -> Remaining {
    let found = read::<Contract>(node, &id).await?;
    let unsigned =
        found.filter(|found| found.standing != Standing::Closed && !found.awaiting.is_empty());
    Ok(unsigned.map(|contract| Task {
        kind: DutyKind::Countersignature,
        object: ObjectRef::contract(id),
        key: format!("countersignature/{id}/{}", contract.revision),
        page: format!("/contracts/{id}/change/countersign"),
        awaited: contract.awaiting,
        team: None,
        requested_by: contract.organisation,
        from_ms: 0,
        due_ms: None,
    }))
}

async fn result_review(node: &Node, id: RequestId) -> Remaining {
    let Some(job) = read::<Job>(node, &id).await?.filter(Job::is_held) else { return Ok(None) };
    Ok(read::<Request>(node, &id).await?.map(|request| Task {
        kind: DutyKind::ResultReview,
        object: ObjectRef::request(id),
        key: format!("result-review/{id}/{}", job.round),
        page: format!("/jobs/{id}/review"),
        awaited: job.awaited(),
        team: None,
        requested_by: request.organisation,
        from_ms: 0,
        due_ms: granted_until(&request),
    }))
}

async fn filing(node: &Node, id: Digest) -> Remaining {
    let found = node.latest::<Filing>(&id).await?;
    let Some(filing) = found.filter(|found| found.value.review == Review::Filed) else {
        return Ok(None);
    };
    let awaited = regulators(node).await?;
    Ok(Some(Task {
        kind: DutyKind::Filing,
        object: ObjectRef::organisation(filing.value.exporter),
        key: format!("filing/{id}/{}", filing.version),
        page: format!("/exports/{id}/review"),
        awaited,
        team: None,
        requested_by: filing.value.exporter,
        from_ms: 0,
        due_ms: None,
    }))
}

async fn regulators(node: &Node) -> Result<BTreeSet<OrganisationId>, DutyError> {
    let filter = ObjectFilter {
        kind: ObjectKind::Organisation,
        organisation: None,
        times: Times::default(),
    };
    let all = Page { before: None, limit: u32::MAX };
    let rows = node.ask_index(move |index| index.objects(filter, all)).await?;
    let ids: Vec<_> = rows.iter().filter_map(|row| row.object.as_organisation()).collect();
    let members = node.latest_of::<Organisation>(&ids).await?;
    let regulators = ids.into_iter().zip(members).filter_map(|(id, member)| {
        let Organisation { role, status, .. } = member?.value;
        (role == Role::Regulator && status == Status::Active).then_some(id)
    });
    Ok(regulators.collect())
}

/// The end of a request's grant, if it has one.
pub(super) fn granted_until(request: &Request) -> Option<u64> {
    match &request.status {
        RequestStatus::Granted(granted) => Some(granted.until_ms),
        _ => None,
    }
}

pub(super) async fn read<R: Record>(node: &Node, id: &R::Id) -> Result<Option<R>, DutyError> {
    Ok(node.latest::<R>(id).await?.map(|found| found.value))
}
