//! An account that responds to an emergency: its rights, and the steps that all kinds share.
//!
//! Every step looks at the ledger before it signs, so a second run repeats nothing.

use medveil_incidents::{Case, Progress, Remedy, Step};
use medveil_ledger::action::{AuditNotarise, GovernancePropose, GovernanceVote, IncidentReport};
use medveil_ledger::role::{Capacity, Role};
use medveil_ledger::state::account::Account;
use medveil_ledger::state::incident::{Incident, IncidentCause};
use medveil_ledger::state::organisation::Organisation;
use medveil_ledger::state::proposal::{Outcome, Proposal};
use medveil_ledger::state::trail;
use medveil_ledger::state::validators::ValidatorSet;
use medveil_ledger::{
    AccountId, Action, Digest, IncidentId, Measure, ObjectKind, ObjectRef, OrganisationId,
};
use medveil_protocol::{Event, ProposalRecord, Record, Transaction};
use serde::de::DeserializeOwned;

use crate::frontend::{Frontend, Signed, newest};

/// The number of newest incidents and proposals in which one for a case is looked for.
pub(crate) const RECENT: usize = 2000;

/// A case joins an incident of the same cause and object for this long: 30 days.
const JOINS_MS: u64 = 30 * 86_400_000;

/// One account's response to an emergency.
pub struct Response<F> {
    pub frontend: F,
    pub organisation: OrganisationId,
    /// The steps so far.
    pub steps: Vec<Step>,
    /// The incident, once there is one.
    pub incident: Option<IncidentId>,
    /// Of a stolen key: the height from which on the account is safe again.
    pub safe_from: Option<u64>,
    pub(crate) account: AccountId,
    pub(crate) capacity: Capacity,
    pub(crate) has_master_key: bool,
    pub(crate) is_regulator: bool,
    /// The organisations that have a seat.
    pub(crate) voters: Vec<OrganisationId>,
}

impl<F: Frontend> Response<F> {
    /// Looks up the rights of the account `id`.
    ///
    /// # Errors
    /// The node is unreachable, or does not know the account.
    pub fn new(frontend: F, id: AccountId, has_master_key: bool) -> Result<Self, F::Error> {
        let account = frontend.get::<Record<Account>>(&format!("accounts/{id}"))?.value;
        let organisation = account.organisation;
        let member = frontend.get::<Record<Organisation>>(&format!("members/{organisation}"))?;
        let seats = frontend.get::<Record<ValidatorSet>>("validators/current")?.value.validators;
        Ok(Self {
            frontend,
            organisation,
            steps: Vec::new(),
            incident: None,
            safe_from: None,
            account: id,
            capacity: account.capacity,
            has_master_key,
            is_regulator: member.value.role == Role::Regulator,
            voters: seats.iter().map(|seat| seat.organisation).collect(),
        })
    }

    pub(crate) fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, F::Error> {
        self.frontend.get(path)
    }

    pub(crate) fn find<T: DeserializeOwned>(&self, path: &str) -> Result<Option<T>, F::Error> {
        self.frontend.find(path)
    }

    /// The newest items of a list; none if the account may not read it.
    pub(crate) fn recent<T: DeserializeOwned>(&self, path: &str) -> Result<Vec<T>, F::Error> {
        Ok(newest(&self.frontend, path, RECENT)?.0)
    }

    /// Whether the signer administers this organisation, with a master key.
    pub(crate) fn administers(&self, organisation: OrganisationId) -> bool {
        self.capacity == Capacity::Administrator
            && self.has_master_key
            && organisation == self.organisation
    }

    pub(crate) fn sign(
        &mut self,
        remedy: Remedy,
        object: ObjectRef,
        action: impl Into<Action>,
    ) -> Result<Signed, F::Error> {
        self.frontend.sign(remedy, object, action.into())
    }

    /// Takes a step and records it.
    pub(crate) fn take(
        &mut self,
        remedy: Remedy,
        object: ObjectRef,
        action: impl Into<Action>,
    ) -> Result<Progress, F::Error> {
        let (step, _) = self.sign(remedy, object, action)?;
        let progress = step.progress;
        self.steps.push(step);
        Ok(progress)
    }

    /// Opens the incident or joins it, and puts the digest of the case on the ledger.
    ///
    /// This comes before the remedies. The ledger takes the newest version of the object for the
    /// act in question, and a remedy makes a newer one.
    pub(crate) fn open(
        &mut self,
        case: &Case,
        cause: IncidentCause,
        object: ObjectRef,
    ) -> Result<(), F::Error> {
        self.frontend.on_open(case)?;
        let details = case.digest();
        let report = IncidentReport { cause, object, details };
        if let Some(drill) = self.frontend.drill() {
            self.take(Remedy::NoteCase, drill, drill_note(drill, details))?;
            return self.take(Remedy::OpenIncident, object, report).map(drop);
        }
        if self.capacity == Capacity::Patient {
            let step = Step::new(Remedy::OpenIncident, object, Progress::Waits);
            self.steps.push(step.saying("for the hospital", "须由医院办理"));
            return Ok(());
        }
        let Some((id, found)) = self.earlier(case, cause, object)? else {
            let (mut step, answer) = self.sign(Remedy::OpenIncident, object, report)?;
            self.incident =
                answer.map(|(id, _)| IncidentId(id.0)).filter(|_| step.progress.is_done());
            step.object = self.incident.map_or(object, ObjectRef::incident);
            self.steps.push(step);
            return Ok(());
        };
        self.incident = Some(id);
        let object = ObjectRef::incident(id);
        self.steps.push(Step::new(Remedy::OpenIncident, object, Progress::Before));
        let own = self.organisation;
        let notes = self.recent::<Event>(&format!("events?organisation={own}&object={object}"))?;
        if found.details != details
            && notes.iter().all(|note| note.facts.parse("details") != Some(details))
        {
            let (step, reason) = (trail::Step::Incident, trail::Reason::Emergency);
            self.take(Remedy::NoteCase, object, AuditNotarise { object, step, reason, details })?;
        }
        Ok(())
    }

    /// The newest incident of this cause and object, unless it is from long before the case.
    fn earlier(
        &self,
        case: &Case,
        cause: IncidentCause,
        object: ObjectRef,
    ) -> Result<Option<(IncidentId, Incident)>, F::Error> {
        let from = case.discovered_ms.saturating_sub(JOINS_MS);
        let found = self
            .recent::<Record<Incident>>(&format!("incidents?from={from}"))?
            .into_iter()
            .find(|item| item.value.cause == cause && item.value.object == object);
        Ok(found.and_then(|item| Some((item.id.parse().ok()?, item.value))))
    }

    /// Puts a measure to the vote, or votes for it if another member has. `again` is the command
    /// with which a voter does the same.
    pub(crate) fn vote_for(
        &mut self,
        remedy: Remedy,
        object: ObjectRef,
        measure: impl Into<Measure>,
        again: &str,
    ) -> Result<(), F::Error> {
        let measure: Measure = measure.into();
        let own = self.organisation;
        let may_vote = self.administers(own) && self.voters.contains(&own);
        let open = self.proposal(measure.name(), object)?;
        let has_voted = open.as_ref().is_some_and(|open| open.value.ballot(own).is_some());
        let mut number: Option<u64> = open.and_then(|open| open.id.parse().ok());
        if may_vote && !has_voted {
            let action: Action = match number {
                Some(proposal) => GovernanceVote { proposal, approve: true }.into(),
                None => GovernancePropose { measure }.into(),
            };
            let (step, answer) = self.sign(remedy, object, action)?;
            if step.progress != Progress::Done {
                self.steps.push(match step.progress {
                    Progress::Would => step.saying(
                        "casts one vote; other members must vote too",
                        "投出一票；还需其他成员表决",
                    ),
                    _ => step,
                });
                return Ok(());
            }
            if let (None, Some((id, _))) = (number, answer) {
                let proposed = self.get::<Transaction>(&format!("transactions/{id}"))?;
                number = proposal_number(&proposed);
            }
        }
        let step = match number {
            Some(number) => self.tally(Step::new(remedy, object, Progress::Waits), number)?,
            None => Step::new(remedy, object, Progress::Waits)
                .saying(
                    "for an administrator of a member with a seat to propose it",
                    "须由有席位成员的管理员提出议案",
                )
                .then(again),
        };
        self.steps.push(step);
        Ok(())
    }

    /// The open proposal of this measure about this object.
    fn proposal(
        &self,
        measure: &str,
        object: ObjectRef,
    ) -> Result<Option<ProposalRecord>, F::Error> {
        for item in self.recent::<Record<Proposal>>("proposals")? {
            let value = &item.value;
            if value.outcome == Outcome::Open
                && value.measure.name() == measure
                && target(&value.measure) == Some(object)
            {
                let found = self.get::<ProposalRecord>(&format!("proposals/{}", item.id))?;
                if found.extra.status == "open" {
                    return Ok(Some(found));
                }
            }
        }
        Ok(None)
    }

    /// The step with the state of its proposal.
    fn tally(&self, step: Step, number: u64) -> Result<Step, F::Error> {
        let step = Step { proposal: Some(number), ..step };
        let found = self.get::<ProposalRecord>(&format!("proposals/{number}"))?;
        match found.extra.status.as_str() {
            "open" => {}
            "enacted" => return Ok(Step { progress: Progress::Done, ..step }),
            status => {
                return Ok(Step { progress: Progress::Refused, ..step }.saying(
                    format!("proposal {number} is {status}"),
                    format!("议案 {number} 的状态为 {status}"),
                ));
            }
        }
        let votes = &found.value.votes;
        let approvals = votes.iter().filter(|vote| vote.approve).count();
        let silent = self.voters.iter().filter(|voter| found.value.ballot(**voter).is_none());
        let silent: Vec<String> = silent.map(|voter| self.frontend.name(*voter)).collect();
        let counted = self
            .recent::<Event>(&format!("events?kind=governance.voted&object=proposal/{number}"))?;
        let needed = counted.first().and_then(|last| last.facts.get("needed"));
        let needed = needed.map_or("?".to_owned(), |needed| needed.to_string());
        let (en, zh) = (silent.join(", "), silent.join("、"));
        let step = step.saying(
            format!(
                "for votes: proposal {number} has {approvals} of {needed}; not yet voted: {en}"
            ),
            format!("等待表决：议案 {number} 需 {needed} 票，已有 {approvals} 票；尚未表决：{zh}"),
        );
        Ok(step.then(format!("medveil governance vote {number} --approve")))
    }
}

/// A note in the audit log of a drill.
pub fn drill_note(drill: ObjectRef, details: Digest) -> AuditNotarise {
    AuditNotarise {
        object: drill,
        step: trail::Step::Result,
        reason: trail::Reason::Audit,
        details,
    }
}

/// The object that a measure is about.
pub(crate) fn target(measure: &Measure) -> Option<ObjectRef> {
    Some(match measure {
        Measure::Freeze(freeze) => freeze.object,
        Measure::Unfreeze(unfreeze) => unfreeze.object,
        Measure::AdmitOrganisation(admit) => ObjectRef::organisation(admit.organisation),
        Measure::SuspendOrganisation(suspend) => ObjectRef::organisation(suspend.organisation),
        Measure::ReinstateOrganisation(back) => ObjectRef::organisation(back.organisation),
        Measure::RemoveOrganisation(remove) => ObjectRef::organisation(remove.organisation),
        Measure::SeatValidator(seat) => ObjectRef::organisation(seat.organisation),
        Measure::UnseatValidator(unseat) => ObjectRef::organisation(unseat.organisation),
        Measure::ResetAccount(reset) => ObjectRef::account(reset.account),
        _ => return None,
    })
}

/// The number of the proposal that a final transaction made, taken from its events.
pub fn proposal_number(transaction: &Transaction) -> Option<u64> {
    let mut objects = transaction.events.iter().flatten().map(|event| event.object);
    objects.find(|object| object.kind == ObjectKind::Proposal)?.as_number()
}
