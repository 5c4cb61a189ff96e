//! Whether the ledger allows a viewing now.
//!
//! No rule is repeated here. The ledger's own rules judge the doctor's access again, as if it came
//! in the next block. So a withdrawal, a freeze, a policy of the contract and the end of the grant
//! each end a viewing as they would refuse an access.

use std::collections::BTreeMap;

use medveil_ledger::action::AccessRequest;
use medveil_ledger::state::access::Access;
use medveil_ledger::state::account::{Account, KeySet};
use medveil_ledger::state::certificate::Certificate;
use medveil_ledger::state::contract::Contract;
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::{Request, RequestStatus, Subject};
use medveil_ledger::state::{Record, key};
use medveil_ledger::terms::ConsentMode;
use medveil_ledger::vocabulary::{DataClass, Purpose};
use medveil_ledger::{
    AccessId, AccountId, BlockContext, Body, Canonical as _, CertificateId, ChainId, DatasetId,
    Digest, ExecuteError, Key, Missing, Outcome, PublicKey, RelyingParty, RequestId, SigningKey,
    Snapshot, Verified, Versioned, execute_block,
};
use medveil_words::reasons;

use crate::ticket::Ticket;

/// A node of the hospital.
pub trait Ledger: Send + Sync {
    fn chain(&self) -> ChainId;

    /// The height and the time of the last final block.
    ///
    /// # Errors
    /// The node does not answer, or does not follow the chain.
    fn tip(&self) -> Result<(u64, u64), String>;

    /// The bytes under keys, from a state that is not older than the last [`Ledger::tip`].
    ///
    /// # Errors
    /// The node does not answer.
    fn get_all(&self, keys: &[Key]) -> Result<Vec<Option<Vec<u8>>>, String>;
}

reasons! {
    /// Why a viewing does not begin, pauses or ends.
    pub enum ViewingRefusal {
        /// The ticket cannot be read, is not signed, or is too old.
        Ticket {} = "vitals.ticket", "the ticket is wrong or too old: ask for a new viewing",
            "凭证有误或已过期：请重新申请查看";
        /// The gateway's node does not have the access.
        Unknown {} = "vitals.access_unknown", "the ledger has no such access", "账本上没有该访问";
        /// The access has had its viewing.
        Used {} = "vitals.used", "this viewing has been opened before: ask for a new one",
            "本次查看已打开过：请重新申请";
        /// The key does not belong to the account.
        Key {} = "vitals.key", "the key does not belong to the account that was granted access",
            "密钥不属于获准访问的账户";
        /// The request is about something else.
        Scope {} = "vitals.scope",
            "the request must be for the care of one patient, under a contract that needs consent, \
             and name the class `vital-signs` and this gateway's dataset",
            "申请须针对一名患者的诊疗，依据须经患者同意的合同，\
             并列明 `vital-signs` 类别和本网关的数据集";
        /// The patient has ended it.
        Withdrawn {} = "vitals.withdrawn", "the patient no longer permits it", "患者已不再授权";
        /// The grant is over.
        Over {} = "vitals.over", "the granted access has expired", "获准的时间已结束";
        /// Another rule of the ledger refuses.
        Refused {
            /// The name of its reason.
            reason: String
        } = "vitals.refused",
            "the ledger no longer allows it: `{reason}`", "账本不再允许：`{reason}`";
        /// The gateway cannot apply the contract's plan.
        Plan {} = "vitals.plan",
            "the gateway does not have the contract's plan, or the plan adds noise to vital signs",
            "网关没有合同规定的方案，或该方案对生命体征加噪";
        /// Nobody knows whether the ledger allows it.
        CannotTell {
            /// The node's message. It is for the operator alone.
            why: String
        } = "vitals.cannot_tell",
            "the hospital's node cannot tell whether the patient still permits it",
            "医院节点无法确认患者是否仍然授权";
        /// Too many viewings are open.
        Full {
            /// The limit.
            most: usize
        } = "vitals.full",
            "{most} viewings are open, no more are allowed", "已有 {most} 个查看正在进行，不能再多";
        /// The doctor's program takes nothing.
        Slow {} = "vitals.slow",
            "the readings were not fetched for half a minute", "半分钟内未取走读数";
        /// The gateway ends.
        Stopped {} = "vitals.stopped", "the hospital has stopped the gateway", "医院已停止网关";
    }
}

impl ViewingRefusal {
    /// Nobody knows, for this reason.
    pub(crate) fn cannot_tell(why: impl ToString) -> Self {
        ViewingRefusal::CannotTell { why: why.to_string() }
    }
}

/// The permission to view readings that an access gives.
pub(crate) struct Permit {
    pub(crate) id: AccessId,
    pub(crate) access: Access,
    pub(crate) request: RequestId,
    pub(crate) patient: AccountId,
    /// The digest of the contract's plan.
    pub(crate) plan: Digest,
    key: PublicKey,
}

/// The part of the state that was read since the last block.
#[derive(Default)]
pub(crate) struct Known {
    height: u64,
    epoch: u64,
    now_ms: u64,
    values: BTreeMap<Key, Option<Vec<u8>>>,
}

impl Known {
    /// Asks the node how far the chain is. An idle chain makes few blocks, so the clock counts too.
    pub(crate) fn refresh(
        &mut self,
        ledger: &dyn Ledger,
        now_ms: u64,
    ) -> Result<(), ViewingRefusal> {
        let (height, time_ms) = ledger.tip().map_err(ViewingRefusal::cannot_tell)?;
        if height != self.height {
            self.values.clear();
        }
        (self.height, self.now_ms) = (height, now_ms.max(time_ms));
        Ok(())
    }

    /// The permit for a ticket, if the ticket allows anything now.
    pub(crate) fn permit(
        &mut self,
        ledger: &dyn Ledger,
        ticket: &Ticket,
        dataset: DatasetId,
    ) -> Result<Permit, ViewingRefusal> {
        let access = self.latest::<Access>(ledger, &ticket.access)?.value;
        // First, so that nobody else learns what became of the request.
        self.account(ledger, access.account, &ticket.key)?;
        let release = self.latest::<Release>(ledger, &access.release)?.value;
        let ask = self.latest::<Request>(ledger, &release.request)?.value.ask;
        let terms = self.latest::<Contract>(ledger, &ask.contract)?.value.terms;
        let is_in_scope = release.dataset == dataset
            && ask.classes.contains(&DataClass::VitalSigns)
            && ask.purposes.iter().all(|purpose| purpose.is_within(Purpose::ClinicalCare))
            && terms.consent == ConsentMode::Required;
        let (Subject::Patient { patient, .. }, true) = (ask.subject, is_in_scope) else {
            return Err(ViewingRefusal::Scope {});
        };
        let (request, plan) = (release.request, release.figures.plan);
        let permit = Permit { id: ticket.access, access, request, patient, plan, key: ticket.key };
        self.check(ledger, &permit)?;
        Ok(permit)
    }

    /// Whether the ledger would grant the access again.
    pub(crate) fn check(
        &mut self,
        ledger: &dyn Ledger,
        permit: &Permit,
    ) -> Result<(), ViewingRefusal> {
        let Outcome::Refused(refusal) = self.rehearse(ledger, permit)? else { return Ok(()) };
        // The rules ask for the price last. This access is paid, whether or not another could be.
        if refusal.name == "payment.funds" {
            return Ok(());
        }
        // A request that has ended says why.
        let reason = match self.latest::<Request>(ledger, &permit.request)?.value.status {
            RequestStatus::Ended { reason, .. } => reason,
            _ => refusal.name.into_owned(),
        };
        Err(match reason.as_str() {
            "decision.no_consent" | "decision.denied" => ViewingRefusal::Withdrawn {},
            "request.over" => ViewingRefusal::Over {},
            _ => ViewingRefusal::Refused { reason },
        })
    }

    fn rehearse(
        &mut self,
        ledger: &dyn Ledger,
        permit: &Permit,
    ) -> Result<Outcome, ViewingRefusal> {
        let Access { release, version, account, .. } = permit.access;
        // This key signs nothing outside of rehearsals, so everybody may know it.
        let signer = SigningKey::ed25519([7; 32]);
        let mut record = self.account(ledger, account, &permit.key)?;
        record.value.keys = KeySet::of(signer.public());
        let assumed = BTreeMap::from([
            (Account::head_key(&account), record.encode()),
            (key::nonce(&account), 0_u64.encode()),
        ]);
        let (chain, height) = (ledger.chain(), self.height + 1);
        let action = AccessRequest { release, version, keys: Default::default() }.into();
        let body =
            Body { chain, account, signer: signer.public(), nonce: 0, expires: height, action };
        let party = RelyingParty { id: String::new(), origins: Vec::new() };
        let signed =
            [Verified::check(body.sign(&signer), &party).map_err(ViewingRefusal::cannot_tell)?];
        loop {
            let (epoch, time_ms) = (self.epoch, self.now_ms);
            let block = BlockContext { chain, height, epoch, time_ms, epoch_end: false };
            match execute_block(&block, &signed, &Assuming(&assumed, self)) {
                Ok(mut done) => {
                    let receipt = done.receipts.pop().expect("a transaction has a receipt");
                    return Ok(receipt.outcome);
                }
                Err(ExecuteError::Missing(keys)) => self.load(ledger, &keys)?,
                Err(ExecuteError::Context { state_epoch, .. }) if state_epoch != epoch => {
                    self.epoch = state_epoch;
                }
                Err(error) => return Err(ViewingRefusal::Refused { reason: error.to_string() }),
            }
        }
    }

    /// The account, if the key is one of its own and not revoked.
    fn account(
        &mut self,
        ledger: &dyn Ledger,
        account: AccountId,
        key: &PublicKey,
    ) -> Result<Versioned<Account>, ViewingRefusal> {
        let record = self.latest::<Account>(ledger, &account)?;
        record.value.keys.used_for(key).ok_or(ViewingRefusal::Key {})?;
        if let PublicKey::Sm2(key) = key {
            let id = CertificateId::derive(ledger.chain(), account, key);
            match self.latest::<Certificate>(ledger, &id) {
                Ok(found) if found.value.revoked.is_some() => return Err(ViewingRefusal::Key {}),
                Ok(_) | Err(ViewingRefusal::Unknown {}) => {}
                Err(refusal) => return Err(refusal),
            }
        }
        Ok(record)
    }

    fn latest<R: Record>(
        &mut self,
        ledger: &dyn Ledger,
        id: &R::Id,
    ) -> Result<Versioned<R>, ViewingRefusal> {
        let key = R::head_key(id);
        if !self.values.contains_key(&key) {
            self.load(ledger, &[key])?;
        }
        let bytes = self.values[&key].as_deref().ok_or(ViewingRefusal::Unknown {})?;
        Versioned::decode(bytes).map_err(ViewingRefusal::cannot_tell)
    }

    fn load(&mut self, ledger: &dyn Ledger, keys: &[Key]) -> Result<(), ViewingRefusal> {
        let values = ledger.get_all(keys).map_err(ViewingRefusal::cannot_tell)?;
        if values.len() != keys.len() {
            return Err(ViewingRefusal::cannot_tell("the node's answer is incomplete"));
        }
        self.values.extend(keys.iter().copied().zip(values));
        Ok(())
    }
}

/// The state, with some values that are assumed instead.
struct Assuming<'a>(&'a BTreeMap<Key, Vec<u8>>, &'a Known);

impl Snapshot for Assuming<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<&[u8]>, Missing> {
        if let Some(assumed) = BTreeMap::get(self.0, key) {
            return Ok(Some(assumed));
        }
        let missing = || Missing(Key::from_slice(key).expect("rules ask for keys that fit"));
        self.1.values.get(key).map(Option::as_deref).ok_or_else(missing)
    }
}
