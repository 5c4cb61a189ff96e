//! The steps of each kind of emergency.

use std::collections::BTreeSet;

use medveil_incidents::{Case, Emergency, Holder, Progress, Remedy, Step, moment};
use medveil_ledger::action::{ContractSetStanding, DestructionOrder};
use medveil_ledger::measure::{Cause, Freeze, Grounds, SuspendOrganisation};
use medveil_ledger::role::Capacity;
use medveil_ledger::state::contract::{Contract, Standing};
use medveil_ledger::state::destruction::{Destruction, DestructionCause};
use medveil_ledger::state::hosting::Hosting;
use medveil_ledger::state::incident::IncidentCause;
use medveil_ledger::state::organisation::{Organisation, Status};
use medveil_ledger::state::parameters::Parameters;
use medveil_ledger::state::proposal::{Outcome, Proposal};
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::Request;
use medveil_ledger::{AccountId, ContractId, Measure, ObjectRef, OrganisationId, ReleaseId};
use medveil_protocol::{Attestation, Committee, Event, List, Record};

use crate::frontend::{invalid_id, refused};
use crate::{Frontend, Response};

impl<F: Frontend> Response<F> {
    /// Takes the steps that the signer may take, and finds those that wait for others. With
    /// `preserve`, a leaked release is not destroyed.
    ///
    /// # Errors
    /// The object does not exist, or the node cannot be asked.
    pub fn contain(&mut self, case: &Case, preserve: bool) -> Result<(), F::Error> {
        match case.emergency {
            Emergency::StolenKey => self.stolen_key(case),
            Emergency::BreachedMember => self.breached_member(case),
            Emergency::LeakedRelease => self.leaked_release(case, preserve),
            Emergency::FaultyContract => self.faulty_contract(case),
        }
    }

    fn breached_member(&mut self, case: &Case) -> Result<(), F::Error> {
        let object = case.object;
        let organisation = object.as_organisation().ok_or_else(|| invalid_id(&self.frontend))?;
        let member = self.get::<Record<Organisation>>(&format!("members/{organisation}"))?.value;
        // The ledger takes incidents about accounts, not about organisations.
        let account = self.first_account(organisation)?;
        self.open(case, IncidentCause::KeyFault, account)?;
        self.freeze_member(organisation, Cause::Compromise, case)?;
        let from = case.discovered_ms;
        let reinstated = format!("events?kind=organisation.reinstated&object={object}&from={from}");
        if !self.recent::<Event>(&reinstated)?.is_empty() {
            let step = Step::new(Remedy::Suspend, object, Progress::Before);
            self.steps
                .push(step.saying("the members have lifted it since", "此后已由成员表决解除"));
            return Ok(());
        }
        let has_seat = self.voters.contains(&organisation);
        let least = self.get::<Record<Parameters>>("parameters/current")?.value.min_validators;
        if member.status != Status::Active {
            self.steps.push(Step::new(Remedy::Suspend, object, Progress::Before));
        } else if has_seat && self.voters.len() as u64 <= least {
            self.steps.push(Step::new(Remedy::Suspend, object, Progress::Waits).saying(
                format!("for another validator to be seated: the chain must keep {least}"),
                format!("须先增设验证者：链上至少须保留 {least} 个"),
            ));
        } else {
            let grounds = Grounds { cause: Cause::Compromise, details: case.digest() };
            let measure = SuspendOrganisation { organisation, grounds };
            self.vote_for(Remedy::Suspend, object, measure, &again(case))?;
        }
        let committee = self.committee();
        if has_seat || committee.contains(&organisation) {
            self.steps.push(Step::new(Remedy::Reshare, object, Progress::Waits).saying(
                "for the suspension and the end of its epoch; then the nodes do it automatically",
                "须待暂停生效且该纪元结束；届时各节点自动执行",
            ));
        } else if !committee.is_empty() {
            self.steps.push(Step::new(Remedy::Reshare, object, Progress::Before));
        }
        Ok(())
    }

    /// An account that stands for its organisation. Every signer finds the same one.
    fn first_account(&self, organisation: OrganisationId) -> Result<ObjectRef, F::Error> {
        let genesis = self.frontend.genesis()?;
        let accounts = genesis.accounts();
        if let Some((.., id)) = accounts.iter().find(|(of, ..)| *of == organisation) {
            return Ok(ObjectRef::account(*id));
        }
        let admitted = self.recent::<Record<Proposal>>("proposals")?.into_iter().find_map(|item| {
            let Measure::AdmitOrganisation(admit) = item.value.measure else { return None };
            let is_admitted = admit.organisation == organisation
                && matches!(item.value.outcome, Outcome::Enacted { .. });
            admit.administrators.first().copied().filter(|_| is_admitted)
        });
        let id = admitted.map(|key| AccountId::derive(genesis.chain_id(), &key));
        // Without one the ledger refuses the incident, and the remedies go on.
        Ok(id.map_or(ObjectRef::organisation(organisation), ObjectRef::account))
    }

    /// The organisations that have shares of the committee's key; none if this node cannot tell.
    fn committee(&self) -> BTreeSet<OrganisationId> {
        let committee = self.get::<Committee>("committee");
        committee.map(|committee| committee.members.into_keys().collect()).unwrap_or_default()
    }

    fn leaked_release(&mut self, case: &Case, preserve: bool) -> Result<(), F::Error> {
        let (object, id) = (case.object, ReleaseId(case.object.id));
        let release = self.get::<Record<Release>>(&format!("releases/{id}"))?.value;
        let request = self.get::<Record<Request>>(&format!("requests/{}", release.request))?.value;
        let path = format!("contracts/{}/hosting", request.ask.contract);
        let hosting = self.find::<Record<Hosting>>(&path)?;
        let recipient = hosting.map_or(request.organisation, |found| found.value.host);
        let is_recipient_s = case.leaked_by == Some(Holder::Recipient);
        if is_recipient_s {
            let accesses =
                self.recent::<Event>(&format!("events?kind=access.granted&about={object}"))?;
            // The first one, which stays the same however many follow.
            let first = accesses.last().map(|event| event.object);
            let first = first.ok_or_else(|| {
                refused(
                    &self.frontend,
                    "the audit log, as far as you may read it, shows no access by the recipient: \
                     was it the owner's copy?",
                    "在您有权查看的审计日志中，接收方未访问过此发布包：泄露的是否为数据方的副本？",
                )
            })?;
            self.open(case, IncidentCause::RecipientBreach, first)?;
        } else {
            self.open(case, IncidentCause::ReleaseFault, object)?;
        }
        if preserve || self.is_preserved(case)? {
            self.freeze_contract(request.ask.contract, Cause::Leak, case)?;
        } else {
            self.destroy(case, release.organisation, recipient)?;
        }
        match is_recipient_s {
            true => self.freeze_member(recipient, Cause::Leak, case),
            false => Ok(()),
        }
    }

    /// Whether an earlier run has kept the release. A forgotten `--keep` must not destroy evidence.
    fn is_preserved(&self, case: &Case) -> Result<bool, F::Error> {
        let ordered =
            self.find::<Record<Destruction>>(&format!("destructions/{}", case.object))?.is_some();
        Ok(!ordered && self.frontend.keeps_release())
    }

    fn destroy(
        &mut self,
        case: &Case,
        owner: OrganisationId,
        recipient: OrganisationId,
    ) -> Result<(), F::Error> {
        let (object, remedy) = (case.object, Remedy::OrderDestruction);
        let path = format!("destructions/{object}");
        let is_owner = owner == self.organisation;
        if self.find::<Record<Destruction>>(&path)?.is_some() {
            self.steps.push(Step::new(remedy, object, Progress::Before));
        } else if (is_owner || self.is_regulator) && self.capacity != Capacity::Patient {
            let cause =
                if is_owner { DestructionCause::Owner } else { DestructionCause::Authority };
            self.take(remedy, object, DestructionOrder { object, cause })?;
        } else {
            let owner = self.frontend.name(owner);
            let step = Step::new(remedy, object, Progress::Waits).saying(
                format!("for {owner} or a regulator"),
                format!("须由 {owner} 或监管机构下令"),
            );
            self.steps.push(step.then(again(case)));
        }
        let Some(order) = self.find::<Record<Destruction>>(&path)? else { return Ok(()) };
        let mut silent = self.committee();
        silent.extend([owner, recipient]);
        silent.retain(|member| !order.value.attested.contains_key(member));
        // Under earlier rules, the recipient's node may have attested in its name.
        let attested = self.find::<List<Attestation>>(&format!("{path}/attestations"))?;
        if attested.is_some_and(|all| !all.items.iter().any(|one| one.is_by_person_of(recipient))) {
            silent.extend([recipient]);
        }
        let silent: Vec<String> = silent.iter().map(ToString::to_string).collect();
        let due = moment(order.value.due_ms);
        self.steps.push(match silent.is_empty() {
            true => Step::new(Remedy::Attest, object, Progress::Before),
            false => Step::new(Remedy::Attest, object, Progress::Waits)
                .saying(
                    format!(
                        "for {}, by {}; a person attests for the recipient",
                        silent.join(", "),
                        due.en
                    ),
                    format!("等待 {}，截止 {}；接收方须由人员确认", silent.join("、"), due.zh),
                )
                .then(format!("medveil destruction attest {object}")),
        });
        Ok(())
    }

    fn faulty_contract(&mut self, case: &Case) -> Result<(), F::Error> {
        let (object, id) = (case.object, ContractId(case.object.id));
        let contract = self.get::<Record<Contract>>(&format!("contracts/{id}"))?.value;
        self.open(case, IncidentCause::ContractFault, object)?;
        let published =
            self.recent::<Event>(&format!("events?kind=contract.published&object={object}"))?;
        let is_revised = contract.revision > 1
            && published.first().is_some_and(|last| last.time_ms >= case.discovered_ms);
        if is_revised || contract.standing == Standing::Closed {
            // A corrected contract that was opened again is not frozen by a later run.
            self.steps.push(Step::new(Remedy::CorrectContract, object, Progress::Before));
            return Ok(());
        }
        self.freeze_contract(id, Cause::Breach, case)?;
        let publisher = contract.organisation;
        self.steps.push(Step::new(Remedy::CorrectContract, object, Progress::Waits).saying(
            format!(
                "for {publisher}: `contract publish` and `contract reopen`, or `contract close`"
            ),
            format!(
                "须由 {publisher} 办理：`contract publish` 后 `contract reopen`，\
                 或 `contract close`"
            ),
        ));
        Ok(())
    }

    fn freeze_contract(
        &mut self,
        id: ContractId,
        cause: Cause,
        case: &Case,
    ) -> Result<(), F::Error> {
        let (object, remedy) = (ObjectRef::contract(id), Remedy::FreezeContract);
        if case.emergency == Emergency::LeakedRelease {
            self.frontend.on_keep_release()?;
        }
        let contract = self.get::<Record<Contract>>(&format!("contracts/{id}"))?.value;
        let events = self.recent::<Event>(&format!("events?object={object}"))?;
        let voted = events.iter().find(|event| event.kind.starts_with("freeze."));
        let own = self.organisation;
        let is_party = contract.organisation == own || contract.owners.contains(&own);
        if contract.standing != Standing::Open
            || voted.is_some_and(|last| last.kind == "freeze.frozen")
        {
            self.steps.push(Step::new(remedy, object, Progress::Before));
            Ok(())
        } else if is_party && matches!(self.capacity, Capacity::Administrator | Capacity::Staff) {
            let action = ContractSetStanding { contract: id, standing: Standing::Frozen };
            self.take(remedy, object, action).map(drop)
        } else {
            self.freeze(remedy, object, cause, case)
        }
    }

    fn freeze_member(
        &mut self,
        name: OrganisationId,
        cause: Cause,
        case: &Case,
    ) -> Result<(), F::Error> {
        let (object, remedy) = (ObjectRef::organisation(name), Remedy::FreezeOrganisation);
        let member = self.get::<Record<Organisation>>(&format!("members/{name}"))?;
        if member.value.frozen.is_none() && member.value.status == Status::Active {
            return self.freeze(remedy, object, cause, case);
        }
        self.steps.push(Step::new(remedy, object, Progress::Before));
        Ok(())
    }

    /// Freezes by a vote, unless the members have lifted such a freeze since the discovery.
    pub(crate) fn freeze(
        &mut self,
        remedy: Remedy,
        object: ObjectRef,
        cause: Cause,
        case: &Case,
    ) -> Result<(), F::Error> {
        let from = case.discovered_ms;
        if !self
            .recent::<Event>(&format!("events?kind=freeze.unfrozen&object={object}&from={from}"))?
            .is_empty()
        {
            let step = Step::new(remedy, object, Progress::Before);
            self.steps
                .push(step.saying("the members have lifted it since", "此后已由成员表决解除"));
            return Ok(());
        }
        let grounds = Grounds { cause, details: case.digest() };
        let flag = if self.frontend.keeps_release() { " --keep" } else { "" };
        self.vote_for(remedy, object, Freeze { object, grounds }, &(again(case) + flag))
    }
}

/// The command with which somebody else joins the case.
pub(crate) fn again(case: &Case) -> String {
    let by = case.leaked_by.map(|by| format!(" --by {}", by.name())).unwrap_or_default();
    format!("medveil emergency {} {}{by}", case.emergency.name(), case.object)
}
