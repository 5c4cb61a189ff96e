//! Hosted contracts: the publisher's runner decrypts the releases, and teams only submit scripts.

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::account::Account;
use super::export::Regime;
use super::key::Domain;
use super::organisation::{Organisation, Status};
use super::project::{Deliveries, OpenProject, ProjectRefusal};
use super::request::Request;
use super::{Record, Versioned};
use crate::action::access_request::check_use;
use crate::action::release_post::check_usable;
use crate::bounded::BoundedSet;
use crate::call::{Call, Halt};
use crate::decision::Requester;
use crate::id::{AccountId, ContractId, Digest, OrganisationId, ReleaseId, RequestId};
use crate::refusal::refusals;
use crate::role::Capacity;

/// The first edition of the rules with hosted contracts.
pub const HOSTING_RULES: u64 = 5;
/// The number of reviewers who must approve an output.
pub const APPROVALS: usize = 2;

/// The releases that a script reads, each with its version.
pub type RunInputs = BoundedSet<(ReleaseId, u64), 1, 32>;

/// Who may see the data and the outputs under a hosted contract.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Hosting {
    /// The contract's publisher.
    pub host: OrganisationId,
    /// The only account that may access its releases.
    pub runner: AccountId,
    /// The accounts that see and approve outputs.
    pub reviewers: BTreeSet<AccountId>,
}

/// A script's run on a project's releases. Its id is that of the transaction that started it.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ScriptRun {
    /// The project.
    pub project: RequestId,
    /// The member of its team who submitted the script.
    pub author: AccountId,
    /// The version of each release that it reads.
    pub inputs: BTreeMap<ReleaseId, u64>,
    /// The approvals, by reviewer.
    pub approvals: BTreeMap<AccountId, OutputApproval>,
    /// Whether its approved outputs have left.
    pub released: bool,
}

/// A reviewer's signed consent that some outputs leave.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct OutputApproval {
    /// The transaction that has the signature.
    pub transaction: Digest,
    /// The salted digests of the outputs.
    pub outputs: BTreeSet<Digest>,
}

/// How often a hosted project has used its data.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct RunCounts {
    /// The runs that were started.
    pub started: u64,
    /// Those whose outputs have left.
    pub released: u64,
}

impl Record for Hosting {
    const DOMAIN: Domain = Domain::Contract;
    const TABLE: u8 = 5;
    type Id = ContractId;
}

impl Record for ScriptRun {
    const DOMAIN: Domain = Domain::Access;
    const TABLE: u8 = 5;
    type Id = Digest;
}

impl Record for RunCounts {
    const DOMAIN: Domain = Domain::Request;
    const TABLE: u8 = 5;
    type Id = RequestId;
}

refusals! {
    /// The reasons to refuse a step under a hosted contract.
    #[non_exhaustive]
    pub enum HostingRefusal in "hosting" {
        /// HST-1: the contract was published without a host.
        NotHosted { contract: ContractId } = "none",
            "the contract `{contract}` was published without a host", "该合同发布时未指定托管方";
        /// HST-1: the account cannot be the runner or a reviewer.
        Staff { account: AccountId } = "staff",
            "`{account}` cannot be the runner or a reviewer", "该账户不能担任运行账户或审核人";
        /// HST-2: the terms or the host would let records leave.
        Terms {} = "terms",
            "a hosted contract is an `enclave` for records, and stays in the country",
            "托管合同须为明细数据的领地共享，且不得出境";
        /// HST-3: only the host's runner, from outside the team, gets the data.
        NotRunner { host: OrganisationId } = "runner_only",
            "only the runner of `{host}` gets the data; the team submits scripts",
            "数据仅限托管方的运行账户获取；项目组请提交脚本";
        /// HST-4: the run's data are not the latest deliveries.
        Outdated {} = "outdated",
            "the run's data were replaced; submit the script again", "数据已更新，请重新提交脚本";
        /// HST-5: the caller is no reviewer, or is in the team.
        NotReviewer { account: AccountId } = "not_reviewer",
            "`{account}` is no reviewer, or is in the team", "该账户不是审核人，或属于项目组";
        /// HST-5: the run does not wait for this step.
        NotAwaited { run: Digest } = "not_awaited",
            "the run `{run}` does not wait for this step", "该次运行不在等待此操作";
        /// HST-6: no output has two approvals.
        Unapproved {} = "unapproved",
            "no output has the approval of two reviewers", "没有结果同时获得两名审核人批准";
    }
}

/// A hosted project whose grant is in force.
pub(crate) struct HostedProject {
    open: OpenProject,
    hosting: Hosting,
}

impl HostedProject {
    pub(crate) fn read(call: &Call<'_, '_>, id: RequestId) -> Result<Self, Halt> {
        let open = OpenProject::read(call, id)?;
        let contract = open.request.value.ask.contract;
        let hosting = call.hosting(&contract)?.ok_or(HostingRefusal::NotHosted { contract })?;
        Ok(Self { open, hosting })
    }

    /// HST-2, HST-3: refuses any caller but the runner.
    pub(crate) fn check_runner(&self, call: &Call<'_, '_>) -> Result<(), Halt> {
        let Hosting { host, runner, .. } = self.hosting;
        if call.caller.id != runner || self.is_in_team(runner, &call.caller.account) {
            return Err(HostingRefusal::NotRunner { host }.into());
        }

        // Other hospitals' records would cross the border on their way to the host.
        let regime = call.state.latest::<Regime>(&())?;
        if regime.is_some_and(|regime| regime.value.abroad.contains(&host)) {
            return Err(HostingRefusal::Terms {}.into());
        }
        Ok(())
    }

    /// HST-4: refuses a run unless its author could access all of its data now.
    pub(crate) fn check_run(&self, call: &Call<'_, '_>, run: &ScriptRun) -> Result<(), Halt> {
        let (request, account) = (&self.open.request.value, run.author);
        if !call.active_person(account)?.is_some_and(|author| self.is_in_team(account, &author)) {
            return Err(ProjectRefusal::NotInTeam { account }.into());
        }
        if run.inputs.len() != request.ask.datasets.len() {
            return Err(HostingRefusal::Outdated {}.into());
        }

        for dataset in request.ask.datasets.iter() {
            let id = ReleaseId::derive(run.project, *dataset);
            let Versioned { version, value: release, .. } = call.state.release(&id)?;
            let deliveries = call.state.latest::<Deliveries>(&id)?;
            if run.inputs.get(&id) != Some(&version)
                || deliveries.is_some_and(|found| found.value.has_deletion_after(version))
            {
                return Err(HostingRefusal::Outdated {}.into());
            }
            check_usable(call.state, id, Some(&release))?;
            check_use(call, &release, request, Requester { account, ..request.by() })?;
        }
        Ok(())
    }

    /// HST-5: whether an account's approval counts now.
    pub(crate) fn is_reviewer(&self, call: &Call<'_, '_>, id: AccountId) -> Result<bool, Halt> {
        Ok(self.hosting.reviewers.contains(&id)
            && call.active_person(id)?.is_some_and(|account| !self.is_in_team(id, &account)))
    }

    fn is_in_team(&self, id: AccountId, account: &Account) -> bool {
        let OpenProject { project, request, terms, .. } = &self.open;
        project.includes(id, account, &request.value, terms)
    }
}

impl Call<'_, '_> {
    /// The host of a contract, if it has one.
    pub(crate) fn hosting(&self, contract: &ContractId) -> Result<Option<Hosting>, Halt> {
        if self.parameters.rules < HOSTING_RULES {
            return Ok(None);
        }
        Ok(self.state.latest::<Hosting>(contract)?.map(|found| found.value))
    }

    /// HST-3: the organisation that gets a request's releases, and must delete them.
    pub(crate) fn holder(&self, request: &Request) -> Result<OrganisationId, Halt> {
        let hosting = self.hosting(&request.ask.contract)?;
        Ok(hosting.map_or(request.organisation, |hosting| hosting.host))
    }

    /// An administrator's or staff account, unless it or its organisation is barred from acting.
    pub(crate) fn active_person(&self, id: AccountId) -> Result<Option<Account>, Halt> {
        let Some(Versioned { value: account, .. }) = self.state.latest::<Account>(&id)? else {
            return Ok(None);
        };
        let member = self.state.latest::<Organisation>(&account.organisation)?.map(|it| it.value);
        let is_active = matches!(account.capacity, Capacity::Administrator | Capacity::Staff)
            && account.closed.or(account.frozen).is_none()
            && member.is_some_and(|it| it.status == Status::Active && it.frozen.is_none());
        Ok(is_active.then_some(account))
    }

    /// A run whose outputs may still leave, with only the approvals that still count.
    pub(crate) fn held_run(
        &self,
        id: Digest,
    ) -> Result<(HostedProject, Versioned<ScriptRun>), Halt> {
        let run = self.state.latest::<ScriptRun>(&id)?.filter(|run| !run.value.released);
        let mut run = run.ok_or(HostingRefusal::NotAwaited { run: id })?;
        let project = HostedProject::read(self, run.value.project)?;
        project.check_run(self, &run.value)?;

        for (reviewer, approval) in std::mem::take(&mut run.value.approvals) {
            if project.is_reviewer(self, reviewer)? {
                run.value.approvals.insert(reviewer, approval);
            }
        }
        Ok((project, run))
    }

    pub(crate) fn count_runs(
        &mut self,
        project: RequestId,
        change: impl FnOnce(&mut RunCounts),
    ) -> Result<(), Halt> {
        let before = self.state.latest::<RunCounts>(&project)?;
        let (version, mut counts) =
            before.map_or_else(Default::default, |found| (found.version, found.value));
        change(&mut counts);
        self.state.append_version(&project, version, counts);
        Ok(())
    }
}
