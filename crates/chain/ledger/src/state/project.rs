//! Projects: grants for cohorts that last, with a team, a schedule and numbered deliveries.
//!
//! Every granted request for a cohort's records is a project, and has the request's id. Its
//! deliveries are the versions of its releases.

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::account::Account;
use super::job::Job;
use super::key::Domain;
use super::request::{Request, RequestRefusal, Subject};
use super::{Record, Versioned};
use crate::call::{Call, Halt};
use crate::decision::Requester;
use crate::id::{AccountId, OrganisationId, ReleaseId, RequestId};
use crate::refusal::refusals;
use crate::role::Capacity;
use crate::terms::Terms;
use crate::vocabulary::Condition;

/// The first edition of the rules with projects.
pub const PROJECT_RULES: u64 = 4;

/// The first edition in which a committee can refuse a renewal.
pub const OBJECTION_RULES: u64 = 6;

/// The parts of a project that can change after its approval. It is stored from its first change.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct Project {
    /// The accounts that may use it, besides the administrators of their organisation.
    pub team: BTreeSet<AccountId>,
    /// The height of the last order of a delivery; 0 if there was none.
    pub ordered_at: u64,
    /// The schedule of its deliveries.
    pub schedule: Option<Schedule>,
    /// The height of the last renewal; 0 if there was none.
    pub renewed_at: u64,
    /// While a renewal is pending, the committee members that have approved it.
    pub renewal: Option<BTreeSet<OrganisationId>>,
}

/// The committee members that have voted against a project's pending renewal.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Objections(pub BTreeSet<OrganisationId>);

/// Deliveries at regular intervals.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize,
)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct Schedule {
    /// The time at which the first interval begins, in milliseconds since 1970.
    pub from_ms: u64,
    /// The interval, in milliseconds.
    pub every_ms: u64,
}

/// The latest described delivery of a release, and the deletions that its recipient owes.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct Deliveries {
    /// The number of the delivery, which is the version of the release.
    pub number: u64,
    /// How it differs from the delivery before.
    pub patients: PatientChanges,
    /// The risk of all deliveries together, in parts per million.
    pub risk_ppm: u32,
    /// The deliveries whose deletions are not attested, each with its deadline.
    pub deletions: BTreeMap<u64, u64>,
}

/// The numbers of patients by which a delivery differs from the one before.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize,
)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct PatientChanges {
    /// The new patients.
    pub added: u64,
    /// The patients who stay, with other records.
    pub changed: u64,
    /// The patients whom the recipient must delete.
    pub withdrawn: u64,
}

impl Project {
    /// The project of a request that has not been changed.
    pub fn new(request: &Request) -> Self {
        let team = BTreeSet::from([request.requester]);
        Self { team, ordered_at: 0, schedule: None, renewed_at: 0, renewal: None }
    }

    /// PRJ-2: whether an account acts for the project.
    pub fn includes(
        &self,
        id: AccountId,
        account: &Account,
        request: &Request,
        terms: &Terms,
    ) -> bool {
        self.team.contains(&id)
            || account.organisation == request.organisation
                && account.capacity == Capacity::Administrator
                && !terms.conditions.contains(&Condition::ApprovedUser)
    }
}

impl Deliveries {
    /// PRJ-7: whether this delivery has patients whose deletion is ordered.
    pub fn has_deletion_after(&self, number: u64) -> bool {
        self.deletions.keys().any(|ordered| *ordered > number)
    }
}

impl Schedule {
    /// The first time after `time_ms` at which a delivery is due.
    pub fn next_after(self, time_ms: u64) -> u64 {
        let intervals = time_ms.saturating_sub(self.from_ms) / self.every_ms.max(1);
        self.from_ms.saturating_add(self.every_ms.saturating_mul(intervals + 1))
    }
}

impl PatientChanges {
    /// These numbers of patients.
    pub const fn new(added: u64, changed: u64, withdrawn: u64) -> Self {
        Self { added, changed, withdrawn }
    }
}

impl Record for Project {
    const DOMAIN: Domain = Domain::Request;
    const TABLE: u8 = 1;
    type Id = RequestId;
}

impl Record for Objections {
    const DOMAIN: Domain = Domain::Request;
    const TABLE: u8 = 6;
    type Id = RequestId;
}

impl Record for Deliveries {
    const DOMAIN: Domain = Domain::Release;
    const TABLE: u8 = 1;
    type Id = ReleaseId;
}

refusals! {
    /// The reasons to refuse an action on a project.
    #[non_exhaustive]
    pub enum ProjectRefusal in "project" {
        /// PRJ-1: the request is about one patient, or is a job.
        NoProject { request: RequestId } = "none",
            "the request `{request}` is not for the records of a cohort",
            "该申请不是队列明细数据申请";
        /// PRJ-2: the caller may not act for the project.
        NotInTeam { account: AccountId } = "not_in_team",
            "the account `{account}` is not in the project's team", "该账户不在项目组内";
        /// PRJ-2: the account cannot be in the team.
        Outsider { account: AccountId, organisation: OrganisationId } = "outsider",
            "`{account}` is no open staff account of `{organisation}`",
            "该账户不是接收机构的在用员工账户";
        /// PRJ-2: the committee approved the applicant in person.
        ApprovedUser {} = "approved_user",
            "the contract has the condition `approved-user`, so each person must apply",
            "合同限定经批准的使用者，每人须单独申请";
        /// PRJ-3: a price pays for one grant.
        Priced {} = "priced",
            "the contract has a price, so new data or more time need a new request",
            "合同为有偿合同，获取新数据或延期须重新申请";
        /// PRJ-3: the interval is too short.
        Interval { every_ms: u64, least_ms: u64 } = "interval",
            "an interval of {every_ms} milliseconds, at least {least_ms} are required",
            "交付间隔过短";
        /// PRJ-4: the contract leaves no more time.
        NoExtension { until_ms: u64 } = "no_extension",
            "the contract does not allow the project to last beyond {until_ms}",
            "合同期限不允许项目延期";
        /// PRJ-5: the delivery is not posted, or is already described.
        Number { number: u64, described: u64, posted: u64 } = "number",
            "delivery {number}: {described} are described, and {posted} are posted",
            "交付序号不符";
        /// PRJ-6: no deletion is open.
        NothingToAttest { number: u64 } = "nothing_to_attest",
            "no deletion is open up to delivery {number}", "截至该次交付没有待确认的删除";
    }
}

/// A project while an action changes it.
pub(crate) struct OpenProject {
    id: RequestId,
    version: u64,
    pub(crate) project: Project,
    pub(crate) request: Versioned<Request>,
    pub(crate) terms: Terms,
    pub(crate) objections: BTreeSet<OrganisationId>,
    stored_objections: Option<Versioned<Objections>>,
}

impl OpenProject {
    /// PRJ-1: reads the project of a grant in force.
    pub(crate) fn read(call: &Call<'_, '_>, id: RequestId) -> Result<Self, Halt> {
        let keys = [Request::head_key(&id), Project::head_key(&id), Job::head_key(&id)];
        call.state.request_keys(keys)?;
        let request = call.state.request(&id)?;
        let found = call.project(id, &request.value)?;
        let (version, project) = found.ok_or(ProjectRefusal::NoProject { request: id })?;
        request.value.granted(call.now_ms())?;
        let terms = call.state.contract(&request.value.ask.contract)?.value.terms;
        let stored_objections = call.state.latest::<Objections>(&id)?;
        let objections = stored_objections.iter().flat_map(|found| found.value.0.clone()).collect();
        Ok(Self { id, version, project, request, terms, objections, stored_objections })
    }

    /// PRJ-2: refuses a caller who may not act for the project.
    pub(crate) fn check_caller(&self, call: &Call<'_, '_>) -> Result<(), ProjectRefusal> {
        if call.is_in_team(&self.project, &self.request.value, &self.terms) {
            return Ok(());
        }
        Err(ProjectRefusal::NotInTeam { account: call.caller.id })
    }

    /// PRJ-3: refuses to give more than a price has paid for.
    pub(crate) fn check_free(&self) -> Result<(), ProjectRefusal> {
        if self.terms.price.fen > 0 { Err(ProjectRefusal::Priced {}) } else { Ok(()) }
    }

    /// PRJ-4, PRJ-8: the caller's organisation, if it has yet to vote on a pending renewal.
    pub(crate) fn check_voter(
        &self,
        call: &Call<'_, '_>,
    ) -> Result<OrganisationId, RequestRefusal> {
        let organisation = call.caller.account.organisation;
        if !self.terms.approvals.committee.contains(&organisation) {
            return Err(RequestRefusal::NotInCommittee { organisation });
        }
        let Some(approvals) = &self.project.renewal else {
            let (status, needed) = ("granted".to_owned(), "up for renewal".to_owned());
            return Err(RequestRefusal::Status { status, needed });
        };
        if approvals.contains(&organisation) || self.objections.contains(&organisation) {
            return Err(RequestRefusal::AlreadyVoted { organisation });
        }
        Ok(organisation)
    }

    /// Forgets the votes on a renewal that is decided.
    pub(crate) fn end_renewal(&mut self) {
        self.project.renewal = None;
        self.objections.clear();
    }

    pub(crate) fn save(self, call: &mut Call<'_, '_>) {
        // Without an objection nothing is written, as under earlier rules.
        let (version, before) =
            self.stored_objections.map_or_else(Default::default, |it| (it.version, it.value));
        if before.0 != self.objections {
            call.state.append_version(&self.id, version, Objections(self.objections));
        }
        call.state.append_version(&self.id, self.version, self.project);
    }
}

impl Call<'_, '_> {
    /// PRJ-1: the project of a request with its version, if the request is one.
    pub(crate) fn project(
        &self,
        id: RequestId,
        request: &Request,
    ) -> Result<Option<(u64, Project)>, Halt> {
        if self.parameters.rules < PROJECT_RULES || request.ask.subject != Subject::Cohort {
            return Ok(None);
        }
        self.state.request_keys([Project::head_key(&id), Job::head_key(&id)])?;
        if self.state.has(&Job::head_key(&id))? {
            return Ok(None);
        }
        Ok(Some(match self.state.latest::<Project>(&id)? {
            Some(found) => (found.version, found.value),
            None => (0, Project::new(request)),
        }))
    }

    /// PRJ-2: whether the caller may use a request. Outside a project, only its requester may.
    pub(crate) fn may_use(&self, id: RequestId, request: &Request) -> Result<bool, Halt> {
        let Some((_, project)) = self.project(id, request)? else {
            return Ok(request.requester == self.caller.id);
        };
        let terms = self.state.contract(&request.ask.contract)?.value.terms;
        Ok(self.is_in_team(&project, request, &terms))
    }

    /// The caller in place of the requester, so that policies see who really acts.
    pub(crate) fn on_behalf_of(&self, request: &Request) -> Requester {
        Requester { account: self.caller.id, ..request.by() }
    }

    fn is_in_team(&self, project: &Project, request: &Request, terms: &Terms) -> bool {
        project.includes(self.caller.id, &self.caller.account, request, terms)
    }
}
