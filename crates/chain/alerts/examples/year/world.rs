//! Organisations, accounts and datasets, and what is written on the ledger when they act.

use std::borrow::Cow;

use chacha20::ChaCha20Rng;
use medveil_ledger::{
    AccountId, Action, ContractId, CustodyId, DatasetId, Digest, Event, Fact, ObjectRef,
    OrganisationId, ReleaseId, RequestId, Slug,
    action::{AccessRequest, ReleasePost, RequestSubmit},
    bounded::BoundedSet,
    refusal::fact,
    state::{
        release::Figures,
        request::{Ask, Subject},
    },
    vocabulary::{DataClass, Purpose},
};
use rand_core::{Rng as _, SeedableRng as _};

pub const SECOND: u64 = 1000;
pub const MINUTE: u64 = 60 * SECOND;
pub const HOUR: u64 = 60 * MINUTE;
pub const DAY: u64 = 24 * HOUR;

/// Midnight of 1 January 2026 in China.
pub const START: u64 = 1_767_196_800_000;

/// Something on the ledger, and the misuse that it is a part of.
pub struct Deed {
    pub time_ms: u64,
    pub event: Event,
    pub action: Option<Action>,
    pub misuse: Option<usize>,
    /// The number of the act, of which each may cause several events.
    pub act: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Hospital,
    Research,
    PublicHealth,
    Insurer,
    Regulator,
}

pub struct Organisation {
    pub id: OrganisationId,
    pub kind: Kind,
    /// Its datasets; the last one is about rare diseases.
    pub datasets: Vec<DatasetId>,
}

#[derive(Clone, Copy)]
pub struct Account {
    pub id: AccountId,
    pub organisation: usize,
}

/// A consortium, and all that happens in it.
pub struct World {
    rng: ChaCha20Rng,
    pub organisations: Vec<Organisation>,
    deeds: Vec<Deed>,
    /// The misuse that is being planted.
    pub misuse: Option<usize>,
    act: u64,
    counter: u64,
}

impl World {
    pub fn new(seed: u64) -> Self {
        let mut world = Self {
            rng: ChaCha20Rng::seed_from_u64(seed),
            organisations: Vec::new(),
            deeds: Vec::new(),
            misuse: None,
            act: 0,
            counter: 0,
        };
        let kinds = [
            (Kind::Hospital, "hospital", 25),
            (Kind::Research, "institute", 12),
            (Kind::PublicHealth, "cdc", 4),
            (Kind::Insurer, "insurer", 4),
            (Kind::Regulator, "regulator", 5),
        ];
        for (kind, name, count) in kinds {
            for number in 1..=count {
                let id = OrganisationId::new(&format!("{name}-{number}")).unwrap();
                let labels: &[&str] = match kind {
                    Kind::Hospital => &["visits", "laboratory", "images", "rare-diseases"],
                    _ => &[],
                };
                let datasets = labels.iter().map(|label| world.register(id, label)).collect();
                world.organisations.push(Organisation { id, kind, datasets });
            }
        }
        world
    }

    /// All that happened, in the order of time.
    pub fn deeds(self) -> Vec<Deed> {
        let mut deeds = self.deeds;
        deeds.sort_by_key(|deed| deed.time_ms);
        deeds
    }

    // ---- chance

    /// A number from `from` to below `to`.
    pub fn between(&mut self, from: u64, to: u64) -> u64 {
        from + self.rng.next_u64() % (to - from).max(1)
    }

    pub fn chance(&mut self, percent: u64) -> bool {
        self.between(0, 100) < percent
    }

    /// A waiting time with about this average. It falls by half each time, like a half-life, and is
    /// calculated in whole numbers, so that it is the same on any machine.
    pub fn pause(&mut self, average_ms: u64) -> u64 {
        let halves = u64::from(self.rng.next_u64().leading_zeros());
        average_ms * (halves * 1000 + self.between(0, 1000)) / 1443
    }

    pub fn pick<T: Copy>(&mut self, of: &[T]) -> T {
        of[self.between(0, of.len() as u64) as usize]
    }

    /// An id that nothing else has.
    fn fresh(&mut self) -> Digest {
        self.counter += 1;
        let mut bytes = [0; 32];
        bytes[..8].copy_from_slice(&self.counter.to_be_bytes());
        bytes[8..16].copy_from_slice(&self.rng.next_u64().to_be_bytes());
        Digest(bytes)
    }

    pub fn account(&mut self, organisation: usize) -> Account {
        Account { id: AccountId(self.fresh().0), organisation }
    }

    pub fn patient(&mut self) -> AccountId {
        AccountId(self.fresh().0)
    }

    /// The organisations of a kind.
    pub fn of_kind(&self, kind: Kind) -> Vec<usize> {
        (0..self.organisations.len()).filter(|it| self.organisations[*it].kind == kind).collect()
    }

    // ---- deeds

    fn write(
        &mut self,
        time_ms: u64,
        kind: &'static str,
        by: (Option<AccountId>, OrganisationId),
        object: ObjectRef,
        facts: Vec<Fact>,
        action: Option<Action>,
    ) -> Digest {
        let transaction = self.fresh();
        let event = Event {
            kind: Cow::Borrowed(kind),
            height: 0,
            transaction: Some(transaction),
            actor: by.0,
            organisation: Some(by.1),
            object,
            facts,
        };
        self.deeds.push(Deed { time_ms, event, action, misuse: self.misuse, act: self.act });
        transaction
    }

    fn register(&mut self, owner: OrganisationId, label: &'static str) -> DatasetId {
        let dataset = DatasetId(self.fresh().0);
        let label = Slug::new(label).unwrap();
        let object = ObjectRef::dataset(dataset);
        self.write(
            START,
            "dataset.registered",
            (None, owner),
            object,
            vec![fact("label", label)],
            None,
        );
        dataset
    }

    fn by(&self, account: Account) -> (Option<AccountId>, OrganisationId) {
        (Some(account.id), self.organisations[account.organisation].id)
    }

    /// Builds the content of a request. `words` chooses how it is worded.
    fn ask(&mut self, datasets: &[DatasetId], patient: Option<AccountId>, words: u64) -> Ask {
        let purposes = [Purpose::ALL[words as usize % Purpose::ALL.len()]];
        let mut contract = [0; 32];
        contract[..8].copy_from_slice(&(words / Purpose::ALL.len() as u64).to_be_bytes());
        Ask {
            contract: ContractId(contract),
            revision: 1,
            datasets: BoundedSet::new(datasets.iter().copied()).unwrap(),
            purposes: BoundedSet::new(purposes).unwrap(),
            classes: BoundedSet::new([DataClass::Conditions]).unwrap(),
            commercial: false,
            undertakings: BoundedSet::new([]).unwrap(),
            ethics: None,
            abroad: None,
            subject: match patient {
                Some(patient) => Subject::Patient { patient, salt: None },
                None => Subject::Cohort,
            },
            query: self.fresh(),
            epsilon: 0,
        }
    }

    /// Somebody asks for the data of a patient, and gets them.
    pub fn look_up(&mut self, time_ms: u64, account: Account, patient: AccountId) {
        let dataset = self.organisations[account.organisation % 25].datasets[0];
        self.act += 1;
        let ask = self.ask(&[dataset], Some(patient), 1);
        let (by, request) = (self.by(account), ObjectRef::request(RequestId(self.fresh().0)));
        let facts = vec![fact("contract", ask.contract), fact("patient", patient)];
        let action = Action::from(RequestSubmit { ask });
        self.write(time_ms, "request.submitted", by, request, facts, Some(action));
    }

    /// Somebody asks for the data of a patient who has not agreed.
    pub fn refused_look_up(&mut self, time_ms: u64, account: Account, patient: AccountId) {
        let dataset = self.organisations[account.organisation % 25].datasets[0];
        let ask = self.ask(&[dataset], Some(patient), 1);
        self.refused(time_ms, account, ask, "decision.no_consent");
    }

    /// Somebody asks for a group's data and is refused.
    pub fn refused_application(
        &mut self,
        time_ms: u64,
        account: Account,
        dataset: DatasetId,
        words: u64,
    ) {
        let ask = self.ask(&[dataset], None, words);
        self.refused(time_ms, account, ask, "decision.purpose");
    }

    fn refused(&mut self, time_ms: u64, account: Account, ask: Ask, reason: &'static str) {
        self.act += 1;
        let (by, id) = (self.by(account), self.fresh());
        let facts = vec![fact("action", "request.submit"), fact("reason", reason)];
        let action = Action::from(RequestSubmit { ask });
        let object = ObjectRef::transaction(id);
        self.write(time_ms, "transaction.refused", by, object, facts, Some(action));
    }

    /// Somebody asks for the data of a group.
    pub fn apply(&mut self, time_ms: u64, account: Account, dataset: DatasetId) -> RequestId {
        self.act += 1;
        let ask = self.ask(&[dataset], None, account.id.0[9].into());
        let (by, request) = (self.by(account), RequestId(self.fresh().0));
        let facts = vec![fact("contract", ask.contract)];
        let action = Action::from(RequestSubmit { ask });
        let object = ObjectRef::request(request);
        self.write(time_ms, "request.submitted", by, object, facts, Some(action));
        request
    }

    fn owner(&self, dataset: DatasetId) -> OrganisationId {
        let owner = self.organisations.iter().find(|it| it.datasets.contains(&dataset));
        owner.unwrap().id
    }

    /// The owner releases a group. `difference` is that to an earlier release.
    pub fn release(
        &mut self,
        time_ms: u64,
        request: RequestId,
        dataset: DatasetId,
        patients: u64,
        difference: u64,
    ) -> ReleaseId {
        let figures = Figures {
            dataset_version: 1,
            cohort_at: 1,
            root: self.fresh(),
            patients,
            records: 3 * patients,
            suppressed: 0,
            seed: Digest([0; 32]),
            plan: Digest([0; 32]),
            engine: Slug::new("medveil").unwrap(),
            risk_ppm: 0,
            utility_ppm: 0,
            epsilon: 0,
            added: difference,
            removed: 0,
            custody: None,
        };
        let release = ReleaseId::derive(request, dataset);
        let by = (None, self.owner(dataset));
        let action = Action::from(ReleasePost { request, dataset, version: 1, figures });
        let facts = vec![fact("request", request), fact("patients", patients)];
        let object = ObjectRef::release(release);
        self.write(time_ms, "release.posted", by, object, facts, Some(action));
        release
    }

    /// The owner's custodian notes why there is no release.
    pub fn no_release(
        &mut self,
        time_ms: u64,
        request: RequestId,
        dataset: DatasetId,
        reason: &str,
    ) {
        let release = ReleaseId::derive(request, dataset);
        let parts = [reason.as_bytes(), &release.0, &1u64.to_be_bytes()];
        let details = Digest::of("medveil/custodian-reason/1", &parts);
        let by = (None, self.owner(dataset));
        let facts = vec![fact("step", "incident"), fact("details", details)];
        self.write(time_ms, "audit.notarised", by, ObjectRef::request(request), facts, None);
    }

    /// Somebody uses a release. `silent` members give no partial key for it, and `wrong` a bad one.
    pub fn access(
        &mut self,
        time_ms: u64,
        account: Account,
        release: ReleaseId,
        silent: &[usize],
        wrong: Option<usize>,
    ) {
        self.act += 1;
        let asked: Vec<OrganisationId> =
            self.members().map(|it| self.organisations[it].id).collect();
        let keys = asked.iter().map(|member| (*member, Digest([1; 32]))).collect();
        let (by, object) =
            (self.by(account), ObjectRef::access(medveil_ledger::AccessId(self.fresh().0)));
        let action = Action::from(AccessRequest { release, version: 1, keys });
        let facts = vec![fact("release", release)];
        let request = self.write(time_ms, "access.granted", by, object, facts, Some(action));
        let custody = CustodyId([0; 32]);
        for member in self.members() {
            if !silent.contains(&member) {
                let by = (None, self.organisations[member].id);
                let facts = vec![fact("request", request)];
                let later = time_ms + 1500;
                self.write(
                    later,
                    "custody.partial-posted",
                    by,
                    ObjectRef::custody(custody),
                    facts,
                    None,
                );
            }
        }
        if let Some(member) = wrong {
            let member = self.organisations[member].id;
            let facts = vec![fact("request", request), fact("member", member)];
            let object = ObjectRef::custody(custody);
            self.write(time_ms + 4000, "custody.partial-reported", by, object, facts, None);
        }
    }

    /// The members that hold keys: five hospitals.
    pub fn members(&self) -> std::ops::Range<usize> {
        0..5
    }
}
