//! Containment of a stolen key.

use medveil_incidents::{Case, Progress, Remedy, Step, moment};
use medveil_ledger::action::{AccountClose, CertificateRevoke};
use medveil_ledger::measure::Cause;
use medveil_ledger::role::Capacity;
use medveil_ledger::state::{account::Account, certificate::Certificate, incident::IncidentCause};
use medveil_ledger::{AccountId, ObjectRef, Suite};
use medveil_protocol::{Event, List, Record};

use crate::remedies::again;
use crate::{Frontend, Response};

impl<F: Frontend> Response<F> {
    pub(crate) fn stolen_key(&mut self, case: &Case) -> Result<(), F::Error> {
        let (object, id) = (case.object, AccountId(case.object.id));
        let account = self.get::<Record<Account>>(&format!("accounts/{id}"))?.value;
        self.open(case, IncidentCause::KeyFault, object)?;
        let is_own = id == self.account;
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
            self.steps.push(others_replace(
                case,
                &account,
                &self.frontend.name(account.organisation),
            ));
        }
        self.hand_over(id, capacity)?;
        self.revoke_certificates(id, &account, is_own || is_colleague)?;
        self.review(case)
    }

    /// The height and time at which the keys were replaced by somebody who is not the thief.
    fn replaced(&self, case: &Case, account: &Account) -> Result<Option<(u64, u64)>, F::Error> {
        let key = self.frontend.replacement_key()?.map(|(key, _)| key);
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

    fn replace_keys(&mut self, id: AccountId, account: &Account) -> Result<(), F::Error> {
        let mut old = account.keys.iter().map(|(key, _)| key);
        let suite =
            if old.any(|key| key.suite() == Suite::Sm2) { Suite::Sm2 } else { Suite::Ed25519 };
        let (step, answer) = self.frontend.replace_keys(id, suite)?;
        if step.progress == Progress::Done {
            self.safe_from = answer.map(|(_, height)| height);
        }
        self.steps.push(step);
        Ok(())
    }

    /// A new key is handed over once it has signed something.
    fn hand_over(&mut self, id: AccountId, capacity: Capacity) -> Result<(), F::Error> {
        let key = self.frontend.replacement_key()?;
        let Some((safe_from, (_, file))) = self.safe_from.zip(key) else { return Ok(()) };
        let step = |progress| Step::new(Remedy::HandOverKey, ObjectRef::account(id), progress);
        let newest = self.get::<List<Event>>(&format!("events?account={id}&limit=1"))?;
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
    ) -> Result<(), F::Error> {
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
                let organisation = self.frontend.name(organisation);
                self.steps.push(Step::new(remedy, object, Progress::Waits).saying(
                    format!("for an administrator of {organisation}"),
                    format!("须由 {organisation} 的管理员办理"),
                ));
            }
        }
        Ok(())
    }

    /// A thief may have made accounts, or given keys to others. Only people can tell.
    fn review(&mut self, case: &Case) -> Result<(), F::Error> {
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
                    "for your review: it opened accounts or changed their keys {count} times; \
                     treat the thief's as stolen too"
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
}

/// The step for keys that the signer may not replace.
fn others_replace(case: &Case, account: &Account, organisation: &str) -> Step {
    let step = Step::new(Remedy::ReplaceKeys, case.object, Progress::Waits);
    let id = AccountId(case.object.id);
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
