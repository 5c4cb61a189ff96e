//! Regulatory sandboxes: participants, activity and outcome.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::key::Domain;
use super::{Missing, Record, State, Versioned};
use crate::call::{Call, Halt};
use crate::id::{ContractId, Digest, OrganisationId};
use crate::refusal::refusals;
use crate::role::vocabulary;
use crate::terms::{Sandbox, Terms};

/// A regulator's supervision of a contract in a sandbox.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "schema", schemars(rename = "Sandbox"))]
pub struct Supervision {
    /// The regulator that runs it.
    pub regulator: OrganisationId,
    /// The digest of the plan of the trial.
    pub plan: Digest,
    /// The bounds of the contract when it was opened.
    pub bounds: Sandbox,
    /// The organisations that are or were enrolled.
    pub participants: BTreeMap<OrganisationId, Participant>,
    /// How it ended.
    pub end: Option<End>,
}

impl Record for Supervision {
    const DOMAIN: Domain = Domain::Sandbox;
    type Id = ContractId;
}

/// An organisation in a sandbox, and what it has done there.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    BorshSerialize,
    BorshDeserialize,
    Serialize,
    Deserialize,
)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Participant {
    /// Whether it is enrolled now.
    pub enrolled: bool,
    /// The requests that it was granted.
    pub grants: u64,
    /// The versions of releases that were posted for it.
    pub releases: u64,
    /// Its accesses.
    pub accesses: u64,
}

/// The end of a sandbox.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize,
)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct End {
    /// The regulator's finding.
    pub finding: Finding,
    /// The digest of its report.
    pub report: Digest,
    /// The height.
    pub at: u64,
}

vocabulary! {
    /// A regulator's finding at the end of a sandbox.
    Finding {
        /// The contract may go on outside of the sandbox.
        Passed = 0, "passed", "通过";
        /// It may not.
        Failed = 1, "failed", "未通过";
    }
}

refusals! {
    /// The reasons to refuse something in a sandbox.
    pub enum SandboxRefusal in "sandbox" {
        /// BOX-1: the contract has no bounds of a sandbox.
        Unbounded { contract: ContractId } = "unbounded",
            "the contract `{contract}` has no sandbox limits", "合同未约定沙盒限制";
        /// BOX-1: a regulator runs it already.
        Opened { regulator: OrganisationId } = "opened",
            "`{regulator}` has opened the sandbox already", "沙盒已由监管机构开启";
        /// BOX-1: no regulator has opened it.
        Unknown { contract: ContractId } = "unknown",
            "no regulator has opened a sandbox for the contract `{contract}`",
            "该合同的沙盒尚未开启";
        /// BOX-1: another regulator runs it.
        NotYours { regulator: OrganisationId } = "not_yours",
            "`{regulator}` runs the sandbox", "沙盒由其他监管机构负责";
        /// BOX-2: the organisation is not enrolled.
        NotEnrolled { organisation: OrganisationId } = "not_enrolled",
            "`{organisation}` is not enrolled in the sandbox", "该机构未加入沙盒";
        /// BOX-2: the organisation is enrolled already.
        Enrolled { organisation: OrganisationId } = "enrolled",
            "`{organisation}` is enrolled in the sandbox already", "该机构已加入沙盒";
        /// BOX-2: every place is taken.
        Full { limit: u32 } = "full",
            "the sandbox is full ({limit} participants)", "沙盒名额已满";
        /// BOX-4: other bounds, before it was passed.
        Bounds { regulator: OrganisationId } = "bounds",
            "the sandbox limits apply until `{regulator}` has passed it",
            "沙盒通过前不得更改其限制";
        /// BOX-5: it has ended.
        Ended { finding: Finding, at: u64 } = "ended",
            "the sandbox ended at height {at}: `{finding}`", "沙盒已结束";
    }
}

impl Supervision {
    fn check_running(&self) -> Result<(), SandboxRefusal> {
        self.end
            .map_or(Ok(()), |End { finding, at, .. }| Err(SandboxRefusal::Ended { finding, at }))
    }
}

impl State<'_> {
    /// The supervision of a contract. Terms without a sandbox have none, so they cost no read.
    fn supervision(
        &self,
        contract: &ContractId,
        terms: &Terms,
    ) -> Result<Option<Versioned<Supervision>>, Missing> {
        if terms.sandbox.is_none() { Ok(None) } else { self.latest(contract) }
    }

    /// BOX-2, BOX-5: refuses an organisation that may not take part now.
    pub(crate) fn check_sandbox(
        &self,
        contract: &ContractId,
        terms: &Terms,
        organisation: OrganisationId,
    ) -> Result<(), Halt> {
        let Some(sandbox) = self.supervision(contract, terms)? else { return Ok(()) };
        sandbox.value.check_running()?;
        match sandbox.value.participants.get(&organisation) {
            Some(participant) if participant.enrolled => Ok(()),
            _ => Err(SandboxRefusal::NotEnrolled { organisation }.into()),
        }
    }

    /// BOX-3: counts what a participant has done.
    pub(crate) fn count_in_sandbox(
        &mut self,
        contract: &ContractId,
        terms: &Terms,
        organisation: OrganisationId,
        count: fn(&mut Participant),
    ) -> Result<(), Missing> {
        if let Some(Versioned { version, mut value, .. }) = self.supervision(contract, terms)? {
            count(value.participants.entry(organisation).or_default());
            self.append_version(contract, version, value);
        }
        Ok(())
    }

    /// BOX-4: refuses terms that would take a contract out of its bounds.
    pub(crate) fn check_bounds(
        &self,
        contract: &ContractId,
        before: &Terms,
        terms: &Terms,
    ) -> Result<(), Halt> {
        let Some(sandbox) = self.supervision(contract, before)? else { return Ok(()) };
        let Supervision { regulator, bounds, end, .. } = sandbox.value;
        if terms.sandbox == Some(bounds) || end.is_some_and(|end| end.finding == Finding::Passed) {
            return Ok(());
        }
        Err(SandboxRefusal::Bounds { regulator }.into())
    }
}

impl Call<'_, '_> {
    /// A sandbox that the caller's organisation runs, and that has not ended.
    pub(crate) fn own_sandbox(&self, contract: ContractId) -> Result<Versioned<Supervision>, Halt> {
        let found = self.state.latest::<Supervision>(&contract)?;
        let sandbox = found.ok_or(SandboxRefusal::Unknown { contract })?;
        let regulator = sandbox.value.regulator;
        if regulator != self.caller.account.organisation {
            return Err(SandboxRefusal::NotYours { regulator }.into());
        }
        sandbox.value.check_running()?;
        Ok(sandbox)
    }
}
