//! The recipients: their projects, what they fetch, and what the ledger tells them.

use std::collections::{BTreeMap, BTreeSet};

use medveil_custodian::ledger;
use medveil_custodian::project::deletion_list;
use medveil_ledger::action::*;
use medveil_ledger::state::contract::{Contract, Standing};
use medveil_ledger::state::custody::Custody;
use medveil_ledger::state::destruction::{Destruction, DestructionCause};
use medveil_ledger::state::project::Deliveries;
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::RequestStatus;
use medveil_ledger::terms::{ConsentMode, OnWithdrawal, Terms};
use medveil_ledger::*;

use super::hospital::Hospital;
use super::operations::Ending;
use super::reference::{Holding, Mode, Person};
use super::sources::System;
use crate::common::{MEMBERS, key, organisation};
use crate::world::{HOSPITAL, REGULATOR, ask, research};

/// The node of a recipient has the key with this number more than its administrator.
pub const NODE_KEY: u8 = 100;

pub struct Project {
    pub system: System,
    pub mode: Mode,
    pub holding: Holding,
    /// The people in each version that custody has had.
    pub delivered: BTreeMap<u64, BTreeSet<Person>>,
    recipient: u8,
    contract: ContractId,
    request: RequestId,
    pub release: ReleaseId,
}

impl Project {
    /// Publishes a contract, and applies under it.
    pub fn begin(
        hospital: &Hospital,
        (system, mode): (System, Mode),
        recipient: u8,
        destroys: bool,
    ) -> Option<Self> {
        let contract = publish(hospital, system, mode, |terms| {
            terms.plan = Digest(hospital.world.plan.digest());
            terms.on_withdrawal =
                if destroys { OnWithdrawal::Destroy } else { terms.on_withdrawal };
        });
        Self::apply(hospital, (system, mode), recipient, contract)
    }

    pub fn apply_again(&self, hospital: &Hospital) -> Option<Self> {
        Self::apply(hospital, (self.system, self.mode), self.recipient, self.contract)
    }

    fn apply(
        hospital: &Hospital,
        (system, mode): (System, Mode),
        recipient: u8,
        contract: ContractId,
    ) -> Option<Self> {
        let (dataset, mut chain) = (hospital.dataset(system), hospital.world.chain());
        let outcome =
            chain.submit(&key(recipient), RequestSubmit { ask: ask(contract, [dataset]) });
        (outcome == Outcome::Applied).then(|| {
            let request = RequestId(chain.last_transaction().0);
            let (release, holding) = (ReleaseId::derive(request, dataset), Holding::default());
            let delivered = BTreeMap::new();
            Self { system, mode, holding, delivered, recipient, contract, request, release }
        })
    }

    /// The rows of the latest delivery, if the ledger lets the recipient have them.
    pub fn access(&self, hospital: &Hospital) -> Option<Vec<(String, Person)>> {
        let mut chain = hospital.world.chain();
        let posted = chain.latest::<Release>(&self.release)?;
        let (release, version) = (self.release, posted.version);
        let access = AccessRequest { release, version, keys: Default::default() };
        if chain.submit(&key(self.recipient), access) != Outcome::Applied {
            return None;
        }
        // An access opens the latest version in custody.
        let object = posted.value.figures.custody.unwrap();
        let kept = (object, chain.latest::<Custody>(&object).unwrap().version);
        Some(self.rows(hospital, kept).unwrap())
    }

    /// Reads the new versions from custody, whether or not the recipient may have them.
    pub fn note_deliveries(&mut self, hospital: &Hospital) {
        let (book, known) = (&hospital.world.book, self.delivered.keys().max().copied());
        for version in known.unwrap_or(0) + 1.. {
            let posted = ledger::version::<Release>(book, &self.release, version).unwrap();
            let Some(posted) = posted else { return };
            let object = posted.value.figures.custody.unwrap();
            let kept = ledger::at::<Custody>(book, &object, posted.height).unwrap().unwrap();
            if let Some(rows) = self.rows(hospital, (object, kept.version)) {
                self.delivered.insert(version, rows.into_iter().map(|(_, it)| it).collect());
            }
        }
    }

    fn rows(&self, hospital: &Hospital, kept: (CustodyId, u64)) -> Option<Vec<(String, Person)>> {
        let (name, safe) = (format!("{}.csv", self.system.marker().0), &hospital.world.safe);
        let table = safe.kept.borrow().get(&kept)?[&name].clone();
        Some(self.system.read(std::str::from_utf8(&table).unwrap()))
    }

    pub fn order_delivery(&self, hospital: &Hospital) {
        let order = ProjectOrder { project: self.request };
        hospital.world.chain().submit(&key(self.recipient), order);
    }

    pub fn retire_data_key(&self, hospital: &Hospital) {
        let mut chain = hospital.world.chain();
        let Some(posted) = chain.latest::<Release>(&self.release) else { return };
        let (object, version) = (posted.value.figures.custody.unwrap(), posted.version);
        chain.submit(&key(HOSPITAL), CustodyRetire { object, version });
    }

    pub fn end(&self, hospital: &Hospital, ending: Ending) {
        let mut chain = hospital.world.chain();
        match ending {
            Ending::Cancelled => {
                chain.submit(&key(self.recipient), RequestCancel { request: self.request });
            }
            Ending::ContractClosed => {
                let closing =
                    ContractSetStanding { contract: self.contract, standing: Standing::Closed };
                chain.submit(&key(HOSPITAL), closing);
            }
            Ending::OrderedByRegulator => {
                let cause = DestructionCause::Authority;
                chain.submit(&key(REGULATOR), DestructionOrder { object: self.object(), cause });
            }
            Ending::Expired => {
                if let RequestStatus::Granted(grant) = chain.decided(self.request).status {
                    let left_ms = grant.until_ms.saturating_sub(chain.now_ms());
                    chain.wait_ms(left_ms + 2000);
                }
            }
        }
    }

    pub fn is_granted(&self, hospital: &Hospital) -> bool {
        let chain = hospital.world.chain();
        let standing = chain.latest::<Contract>(&self.contract).unwrap().value.standing;
        // The custodian sees the time of the last block.
        let now_ms = chain.now_ms() - 1000;
        let status = chain.decided(self.request).status;
        standing != Standing::Closed
            && matches!(status, RequestStatus::Granted(grant) if now_ms < grant.until_ms)
    }

    pub fn must_destroy(&self, hospital: &Hospital) -> bool {
        hospital.world.chain().latest::<Destruction>(&self.object()).is_some()
    }

    /// The pseudonyms that the recipient is told to delete.
    pub fn must_delete(&self, hospital: &Hospital) -> BTreeSet<String> {
        let deliveries = hospital.world.chain().latest::<Deliveries>(&self.release);
        if deliveries.is_none_or(|found| found.value.deletions.is_empty()) {
            return BTreeSet::new();
        }
        let version = hospital.world.chain().latest::<Release>(&self.release).unwrap().version;
        deletion_list(&hospital.settings().folder, self.release, version)
            .unwrap()
            .unwrap_or_default()
    }

    /// Whether a restore has lost who is in the latest delivery, or who has left.
    pub fn is_forgotten(&self, hospital: &Hospital) -> bool {
        let Some(posted) = hospital.world.chain().latest::<Release>(&self.release) else {
            return false;
        };
        deletion_list(&hospital.settings().folder, self.release, posted.version).unwrap().is_none()
    }

    /// The recipient's node shreds its shard as soon as that is ordered, and says so.
    pub fn let_node_attest(&self, hospital: &Hospital) {
        let attest = DestructionAttest { object: self.object() };
        hospital.world.chain().submit(&key(NODE_KEY + self.recipient), attest);
    }

    /// Whether the ledger says that the recipient has destroyed its copies.
    pub fn is_attested(&self, hospital: &Hospital) -> bool {
        let recipient = organisation(MEMBERS[usize::from(self.recipient) - 1]);
        let order = hospital.world.chain().latest::<Destruction>(&self.object());
        order.is_some_and(|order| order.value.attested.contains_key(&recipient))
    }

    /// A person of the recipient deletes what is ordered, and attests it.
    pub fn comply(&mut self, hospital: &Hospital) {
        let person = key(self.recipient);
        if self.must_destroy(hospital) && !self.holding.is_attested {
            let attest = DestructionAttest { object: self.object() };
            hospital.world.chain().apply_action(&person, attest);
            self.holding = Holding { is_attested: true, ..Holding::default() };
        }
        let ordered = self.must_delete(hospital);
        if !ordered.is_empty() {
            self.holding.people.retain(|pseudonym, _| !ordered.contains(pseudonym));
            let mut chain = hospital.world.chain();
            let open = chain.latest::<Deliveries>(&self.release).unwrap().value.deletions;
            let number = *open.keys().last().unwrap();
            chain.apply_action(&person, DeliveryAttest { release: self.release, number });
        }
    }

    fn object(&self) -> ObjectRef {
        ObjectRef::release(self.release)
    }
}

pub fn publish(
    hospital: &Hospital,
    system: System,
    mode: Mode,
    change: impl FnOnce(&mut Terms),
) -> ContractId {
    let dataset = hospital.dataset(system);
    let mut chain = hospital.world.chain();
    let mut terms = research(&chain, [dataset]);
    terms.max_risk_ppm = 200_000;
    terms.term.until_ms = chain.now_ms() + (terms.term.until_ms - terms.term.from_ms);
    terms.term.from_ms = chain.now_ms();
    terms.consent = match mode {
        Mode::OptIn => ConsentMode::Required,
        Mode::OptOut => ConsentMode::OptOut,
    };
    change(&mut terms);
    let label = format!("contract-{}", chain.height);
    chain.publish(HOSPITAL, &label, terms)
}
