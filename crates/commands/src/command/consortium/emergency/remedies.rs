//! The steps of each kind of emergency.

use std::collections::BTreeSet;

use medveil_incidents::{Case, Emergency, Holder, Progress, Remedy, Step, moment};
use medveil_ledger::action::{
    AccountClose, AccountSetKeys, CertificateRevoke, ContractSetStanding, DestructionOrder,
};
use medveil_ledger::measure::{Cause, Freeze, Grounds, SuspendOrganisation};
use medveil_ledger::role::Capacity;
use medveil_ledger::state::account::{Account, KeySet};
use medveil_ledger::state::certificate::Certificate;
use medveil_ledger::state::contract::{Contract, Standing};
use medveil_ledger::state::destruction::{Destruction, DestructionCause};
use medveil_ledger::state::incident::IncidentCause;
use medveil_ledger::state::organisation::{Organisation, Status};
use medveil_ledger::state::parameters::Parameters;
use medveil_ledger::state::proposal::{Outcome, Proposal};
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::Request;
use medveil_ledger::{AccountId, ContractId, Measure, ObjectRef, OrganisationId, ReleaseId, Suite};
use medveil_protocol::{Committee, Event, List, Record};

use super::responder::{Mode, Responder};
use crate::failure::Failure;
use crate::signer::Signer;

impl Responder<'_> {
    /// Takes the steps that the signer may take, and finds those that wait for others. With
    /// `preserve`, a leaked release is not destroyed.
    ///
    /// # Errors
    /// The object does not exist, or the node cannot be asked.
    pub fn contain(&mut self, case: &Case, preserve: bool) -> Result<(), Failure> {
        match case.emergency {
            Emergency::StolenKey => self.stolen_key(case),
            Emergency::BreachedMember => self.breached_member(case),
            Emergency::LeakedRelease => self.leaked_release(case, preserve),
            Emergency::FaultyContract => self.faulty_contract(case),
        }
    }

    fn stolen_key(&mut self, case: &Case) -> Result<(), Failure> {
        let (object, id) = (case.object, AccountId(case.object.id));
        let account = self.get::<Record<Account>>(&format!("accounts/{id}"))?.value;
        self.open(case, IncidentCause::KeyFault, object)?;
        let is_own = id == self.signer.account();
        let is_colleague = !is_own && self.administers(account.organisation);
        let capacity = account.capacity;
        self.safe_from = self.replaced(case, &account)?.map(|(height, time_ms)| {
            let time = moment(time_ms);
            self.steps.push(Step::new(Remedy::ReplaceKeys, object, Progress::Before).saying(
                format!(
                    "at {}; if a key was stolen again, name another folder with --out",
                    time.en
                ),
                format!("{}；如密钥再次被盗，请用 --out 另选文件夹", time.zh),
            ));
            height
        });
        if account.closed.is_some() {
            self.steps.push(Step::new(Remedy::CloseAccount, object, Progress::Before));
        } else if self.safe_from.is_some() {
            // Nothing is left to do about the keys.
        } else if (is_own && self.has_master_key && account.frozen.is_none())
            || (is_colleague && matches!(capacity, Capacity::Staff | Capacity::Custodian))
        {
            self.replace_keys(id, &account)?;
        } else if is_colleague && capacity == Capacity::Administrator {
            // Its keys are replaced only by a vote. Until then the thief could close the other
            // administrators, and a freeze would leave the thief the organisation's vote.
            self.take(Remedy::CloseAccount, object, AccountClose { account: id })?;
        } else {
            match account.frozen.is_none() {
                true => self.freeze(Remedy::FreezeAccount, object, Cause::Compromise, case)?,
                false => {
                    self.steps.push(Step::new(Remedy::FreezeAccount, object, Progress::Before))
                }
            }
            self.steps.push(others_replace(case, &account));
        }
        self.hand_over(id, capacity)?;
        self.revoke_certificates(id, &account, is_own || is_colleague)?;
        self.review(case)
    }

    /// The height and time at which the keys were replaced by somebody who is not the thief.
    fn replaced(&self, case: &Case, account: &Account) -> Result<Option<(u64, u64)>, Failure> {
        let key = self.papers.key(self.console)?.map(|key| key.public());
        let has_ours = key.is_some_and(|key| account.keys.used_for(&key).is_some());
        let events = self.recent::<Event>(&format!("events?object={}", case.object))?;
        let is_change =
            |event: &&Event| ["account.keys-set", "account.reset"].contains(&event.kind.as_str());
        let Some(last) = events.iter().find(is_change) else { return Ok(None) };
        let (height, time_ms) = (last.height, last.time_ms);
        // An account that changes its own keys may be the thief, unless the key is ours.
        let is_by_others =
            last.kind == "account.reset" || last.actor != Some(AccountId(case.object.id));
        Ok((has_ours || (is_by_others && time_ms >= case.discovered_ms))
            .then_some((height, time_ms)))
    }

    fn replace_keys(&mut self, id: AccountId, account: &Account) -> Result<(), Failure> {
        let object = ObjectRef::account(id);
        if self.mode != Mode::Real {
            // No key is made for a trial, so there is none that could be taken for the real one.
            let keys = KeySet::of(self.signer.public_key());
            return self
                .take(Remedy::ReplaceKeys, object, AccountSetKeys { account: id, keys })
                .map(drop);
        }
        let mut old = account.keys.iter().map(|(key, _)| key);
        let suite =
            if old.any(|key| key.suite() == Suite::Sm2) { Suite::Sm2 } else { Suite::Ed25519 };
        let key = self.papers.make_key(id, suite, self.console)?;
        let action = AccountSetKeys { account: id, keys: KeySet::of(key.public()) };
        let (step, answer) = self.sign(Remedy::ReplaceKeys, object, action)?;
        if step.progress == Progress::Done {
            self.safe_from = answer.and_then(|answer| answer.height());
            if id == self.signer.account() {
                self.signer = Signer::of(self.client().clone(), self.signer.chain(), key, id);
            }
        }
        self.steps.push(step);
        Ok(())
    }

    /// A new key is handed over once it has signed something.
    fn hand_over(&mut self, id: AccountId, capacity: Capacity) -> Result<(), Failure> {
        let file = self.papers.key_file();
        let Some(safe_from) = self.safe_from.filter(|_| file.is_file()) else { return Ok(()) };
        let step = |progress| Step::new(Remedy::HandOverKey, ObjectRef::account(id), progress);
        let newest = self.get::<List<Event>>(&format!("events?account={id}&limit=1"))?;
        let file = file.display();
        let has_signed = newest.items.first().is_some_and(|event| event.height > safe_from);
        self.steps.push(match (has_signed, capacity) {
            (true, _) => step(Progress::Before),
            (false, Capacity::Custodian) => step(Progress::Waits).saying(
                format!(
                    "for the operator: put {file} into the node's folder as keys/custodian.next.key"
                ),
                format!("须由运维人员将 {file} 放入节点文件夹，命名为 keys/custodian.next.key"),
            ),
            (false, _) => step(Progress::Waits).saying(
                format!(
                    "for you: {file} is the account's only key now, and has signed nothing yet"
                ),
                format!("须由您办理：{file} 现为该账户的唯一密钥，尚未签署过交易"),
            ),
        });
        Ok(())
    }

    fn revoke_certificates(
        &mut self,
        id: AccountId,
        account: &Account,
        may: bool,
    ) -> Result<(), Failure> {
        let organisation = account.organisation;
        let now = self.get::<Record<Account>>(&format!("accounts/{id}"))?;
        for item in self
            .recent::<Record<Certificate>>(&format!("certificates?organisation={organisation}"))?
        {
            let value = &item.value;
            // The certificate of a key that came after the theft is good.
            let is_new = self.safe_from.is_some() && now.value.keys.used_for(&value.key).is_some();
            let Ok(certificate) = item.id.parse() else { continue };
            let fingerprint = value.fingerprint;
            if value.account != id || is_new {
                continue;
            }
            let (remedy, object) = (Remedy::RevokeCertificate, ObjectRef::certificate(certificate));
            if value.revoked.is_some() {
                self.steps.push(Step::new(remedy, object, Progress::Before));
            } else if may && self.has_master_key {
                let cause = Cause::Compromise;
                self.take(remedy, object, CertificateRevoke { certificate, fingerprint, cause })?;
            } else {
                self.steps.push(Step::new(remedy, object, Progress::Waits).saying(
                    format!("for an administrator of {organisation}"),
                    format!("须由 {organisation} 的管理员办理"),
                ));
            }
        }
        Ok(())
    }

    /// A thief may have made accounts, or given keys to others. Only people can tell.
    fn review(&mut self, case: &Case) -> Result<(), Failure> {
        let (id, from) = (AccountId(case.object.id), case.since_ms.unwrap_or(0));
        let mut count = 0;
        for kind in ["account.created", "account.keys-set"] {
            let events =
                self.recent::<Event>(&format!("events?account={id}&kind={kind}&from={from}"))?;
            let is_suspect = |event: &&Event| {
                event.object != case.object
                    && self.safe_from.is_none_or(|safe| event.height <= safe)
            };
            count += events.iter().filter(is_suspect).count();
        }
        if count > 0 {
            let step = Step::new(Remedy::ReviewAccount, case.object, Progress::Waits).saying(
                format!(
                    "for you: {count} times it made an account or gave one keys; those of a thief \
                     are stolen keys too"
                ),
                format!(
                    "须由您核查：该账户曾 {count} 次开立账户或为其设置密钥；如系盗用者所为，\
                     应同样按密钥被盗处理"
                ),
            );
            self.steps.push(step.then(format!("medveil audit trail {}", case.object)));
        }
        Ok(())
    }

    fn breached_member(&mut self, case: &Case) -> Result<(), Failure> {
        let object = case.object;
        let organisation = object.as_organisation().ok_or_else(|| Failure::unusable(object))?;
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
                "for the suspension and the end of its epoch; then the nodes do it by themselves",
                "须待暂停生效且该纪元结束；届时各节点自动执行",
            ));
        } else if !committee.is_empty() {
            self.steps.push(Step::new(Remedy::Reshare, object, Progress::Before));
        }
        Ok(())
    }

    /// An account that stands for its organisation. Every signer finds the same one.
    fn first_account(&self, organisation: OrganisationId) -> Result<ObjectRef, Failure> {
        let genesis = super::genesis_of(self.client(), None, self.console)?;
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
        let id = admitted.map(|key| AccountId::derive(self.signer.chain(), &key));
        // Without one the ledger refuses the incident, and the remedies go on.
        Ok(id.map_or(ObjectRef::organisation(organisation), ObjectRef::account))
    }

    /// The organisations that have shares of the committee's key; none if this node cannot tell.
    fn committee(&self) -> BTreeSet<OrganisationId> {
        let committee = self.client().get_as::<Committee>("/api/v1/committee");
        committee.map(|committee| committee.members.into_keys().collect()).unwrap_or_default()
    }

    fn leaked_release(&mut self, case: &Case, preserve: bool) -> Result<(), Failure> {
        let (object, id) = (case.object, ReleaseId(case.object.id));
        let release = self.get::<Record<Release>>(&format!("releases/{id}"))?.value;
        let request = self.get::<Record<Request>>(&format!("requests/{}", release.request))?.value;
        let recipient = request.organisation;
        let is_recipient_s = case.leaked_by == Some(Holder::Recipient);
        if is_recipient_s {
            let accesses =
                self.recent::<Event>(&format!("events?kind=access.granted&about={object}"))?;
            // The first one, which stays the same however many follow.
            let first = accesses.last().map(|event| event.object);
            let first = first.ok_or_else(|| {
                let message = self.console.text(
                    "the ledger shows this account no access of the recipient to the release: is \
                     it --by owner?",
                    "账本未向该账户显示接收方访问过此发布：是否应为 --by owner？",
                );
                Failure::Refused(message.to_owned())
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
    fn is_preserved(&self, case: &Case) -> Result<bool, Failure> {
        let ordered =
            self.find::<Record<Destruction>>(&format!("destructions/{}", case.object))?.is_some();
        Ok(!ordered && self.papers.forbids_destruction())
    }

    fn destroy(
        &mut self,
        case: &Case,
        owner: OrganisationId,
        recipient: OrganisationId,
    ) -> Result<(), Failure> {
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
        let silent: Vec<String> = silent.iter().map(ToString::to_string).collect();
        let due = moment(order.value.due_ms);
        self.steps.push(match silent.is_empty() {
            true => Step::new(Remedy::Attest, object, Progress::Before),
            false => Step::new(Remedy::Attest, object, Progress::Waits)
                .saying(
                    format!("for {}, by {}; nodes do it by themselves", silent.join(", "), due.en),
                    format!("等待 {}，截止 {}；节点会自动执行", silent.join("、"), due.zh),
                )
                .then(format!("medveil destruction attest {object}")),
        });
        Ok(())
    }

    fn faulty_contract(&mut self, case: &Case) -> Result<(), Failure> {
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
    ) -> Result<(), Failure> {
        let (object, remedy) = (ObjectRef::contract(id), Remedy::FreezeContract);
        if self.mode == Mode::Real && case.emergency == Emergency::LeakedRelease {
            self.papers.forbid_destruction()?;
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
    ) -> Result<(), Failure> {
        let (object, remedy) = (ObjectRef::organisation(name), Remedy::FreezeOrganisation);
        let member = self.get::<Record<Organisation>>(&format!("members/{name}"))?;
        if member.value.frozen.is_none() && member.value.status == Status::Active {
            return self.freeze(remedy, object, cause, case);
        }
        self.steps.push(Step::new(remedy, object, Progress::Before));
        Ok(())
    }

    /// Freezes by a vote, unless the members have lifted such a freeze since the discovery.
    fn freeze(
        &mut self,
        remedy: Remedy,
        object: ObjectRef,
        cause: Cause,
        case: &Case,
    ) -> Result<(), Failure> {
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
        let flag = if self.papers.forbids_destruction() { " --keep" } else { "" };
        self.vote_for(remedy, object, Freeze { object, grounds }, &(again(case) + flag))
    }
}

/// The step for keys that the signer may not replace.
fn others_replace(case: &Case, account: &Account) -> Step {
    let step = Step::new(Remedy::ReplaceKeys, case.object, Progress::Waits);
    let (id, organisation) = (AccountId(case.object.id), account.organisation);
    match account.capacity {
        Capacity::Staff | Capacity::Custodian => step
            .saying(
                format!("for an administrator of {organisation}"),
                format!("须由 {organisation} 的管理员办理"),
            )
            .then(again(case)),
        _ => step
            .saying(
                "for its holder to make a key (`account new`), and for a vote",
                "须由持有人生成新密钥（`account new`）并经成员表决",
            )
            .then(format!(
                "medveil governance propose reset-account {id} --master KEY --cause compromise \
                 --details {}",
                case.digest()
            )),
    }
}

/// The command with which somebody else joins the case.
pub(super) fn again(case: &Case) -> String {
    let by = case.leaked_by.map(|by| format!(" --by {}", by.name())).unwrap_or_default();
    format!("medveil emergency {} {}{by}", case.emergency.name(), case.object)
}
