//! The load of one member: its patients, dataset and contract, then notes, consents, requests,
//! releases and accesses in random order.

use std::time::Duration;

use medveil_ledger::action::{
    AccessRequest, AuditNotarise, ConsentGrant, ConsentWithdraw, ContractPublish, DatasetRegister,
    PatientEnrol, PatientInvite, ReleasePost, RequestCancel, RequestSubmit,
};
use medveil_ledger::bounded::BoundedSet;
use medveil_ledger::state::dataset::{Fingerprint, HashSuite, Level};
use medveil_ledger::state::release::Figures;
use medveil_ledger::state::request::{Ask, Subject};
use medveil_ledger::state::trail::{Reason, Step};
use medveil_ledger::template::{Particulars, Template};
use medveil_ledger::terms::{Approvals, Epsilon, RateLimit, Terms};
use medveil_ledger::vocabulary::{
    Commerce, DataClass, DataClasses, Effect, Provision, Provisions, Purpose, Recipients,
};
use medveil_ledger::{
    AccountId, Action, ConsentId, ContractId, DatasetId, Digest, ObjectRef, ReleaseId, RequestId,
    SigningKey, Slug,
};

use super::chance::Chance;
use super::workload::{Account, RequestStep, Submitter, UntilEnd, Workload};

/// The number of patients of each member. They permit research during the whole soak.
const PATIENTS: u8 = 8;

const DAY_MS: u64 = 86_400_000;

/// The load of one member.
pub(super) struct MemberWorkload<'a> {
    workload: &'a Workload,
    member: usize,
    submitter: Submitter<'a>,
    administrator: Account,
    chance: Chance,
    patients: Vec<Patient>,
    notes: u64,
}

struct Patient {
    account: Account,
    consents: u32,
    /// A second consent, which is withdrawn later.
    second: Option<u32>,
}

impl<'a> MemberWorkload<'a> {
    /// Makes the load of a member. `administrator` is the key of its administrator.
    pub(super) fn new(
        workload: &'a Workload,
        member: usize,
        administrator: SigningKey,
        seed: u64,
    ) -> Self {
        let id = AccountId::derive(workload.chain, &administrator.public());
        MemberWorkload {
            workload,
            member,
            submitter: Submitter::new(workload, member),
            administrator: Account { id, key: administrator, nonce: 0 },
            chance: Chance::new(seed ^ ((member as u64 + 1) << 32)),
            patients: Vec::new(),
            notes: 0,
        }
    }

    /// Performs an action about every `pause`, until the load ends.
    pub(super) fn run(&mut self, pause: Duration) {
        if self.set_up().is_none() {
            return;
        }
        self.workload.note_settled();
        while !self.workload.is_over() {
            std::thread::sleep(self.vary(pause));
            if self.next().is_none() {
                return;
            }
        }
    }

    /// Varies the pause by up to a half in both directions.
    fn vary(&mut self, pause: Duration) -> Duration {
        pause.mul_f64(self.chance.between(50, 150) as f64 / 100.0)
    }

    /// Makes a dataset, its patients with their consents, and a contract for it.
    fn set_up(&mut self) -> UntilEnd {
        let fingerprint = Fingerprint {
            root: Digest([1; 32]),
            count: 1_000,
            schema: Digest([2; 32]),
            level: Level::new(4).expect("there are five levels"),
            suite: HashSuite::International,
        };
        let mut last =
            vec![self.act(DatasetRegister { label: label(), version: 1, fingerprint })?];
        let codes: Vec<SigningKey> = (0..PATIENTS).map(|number| self.key("code", number)).collect();
        for code in &codes {
            let until_ms = self.workload.now_ms() + DAY_MS;
            last.push(self.act(PatientInvite {
                code: code.public(),
                until_ms,
                guardians: set([]),
            })?);
        }
        self.workload.settle(&last)?;
        last.clear();
        for (code, number) in codes.into_iter().zip(0..) {
            let (id, wallet) = (
                AccountId::derive(self.workload.chain, &code.public()),
                self.key("wallet", number),
            );
            let enrol = PatientEnrol { wallet: wallet.public() };
            let mut account = Account { id, key: code, nonce: 0 };
            last.push(self.submitter.act(&mut account, enrol)?);
            let account = Account { key: wallet, ..account };
            self.patients.push(Patient { account, consents: 0, second: None });
        }
        self.workload.settle(&last)?;
        last.clear();
        for patient in 0..self.patients.len() {
            last.push(self.grant_consent(patient)?);
        }
        last.push(self.act(ContractPublish {
            label: label(),
            revision: 1,
            terms: self.terms(),
        })?);
        self.workload.settle(&last)
    }

    /// Performs a random action.
    fn next(&mut self) -> UntilEnd {
        match self.chance.between(0, 100) {
            0..20 => {
                let patient = self.chance.index(self.patients.len());
                match self.patients[patient].second.take() {
                    Some(number) => {
                        let handle = self.patients[patient].account.id;
                        let consent = ConsentId::derive(self.workload.chain, handle, number);
                        self.act_as_patient(patient, ConsentWithdraw { consent })?;
                    }
                    None => {
                        self.grant_consent(patient)?;
                        self.patients[patient].second = Some(self.patients[patient].consents);
                    }
                }
                Some(())
            }
            20..40 => self.release(),
            40..60 => self.ask(),
            _ => self.note(),
        }
    }

    fn note(&mut self) -> UntilEnd {
        let number = (self.member as u64) << 32 | self.notes;
        self.notes += 1;
        let digest = |domain| Digest::of(domain, &[&number.to_le_bytes()]);
        self.act(AuditNotarise {
            object: ObjectRef::external(digest("medveil/soak-object/1")),
            step: Step::Capture,
            reason: Reason::Treatment,
            details: digest("medveil/soak-details/1"),
        })?;
        Some(())
    }

    /// Posts the release for a granted request.
    fn release(&mut self) -> UntilEnd {
        let RequestStep::Asked(request) = self.workload.request_step(self.member) else {
            return self.note();
        };
        if !self.workload.is_final(&Digest(request.0)) {
            return self.note();
        }
        let figures = Figures {
            dataset_version: 1,
            cohort_at: self.workload.height(),
            root: Digest([3; 32]),
            patients: PATIENTS.into(),
            records: 100,
            suppressed: 0,
            seed: Digest([4; 32]),
            plan: plan(),
            engine: label(),
            risk_ppm: 50_000,
            utility_ppm: 900_000,
            epsilon: 0,
            added: 0,
            removed: 0,
            custody: None,
        };
        let dataset = self.dataset_of(self.member);
        let id = self.act(ReleasePost { request, dataset, version: 1, figures })?;
        self.workload.set_request_step(self.member, RequestStep::Released(request, id));
        Some(())
    }

    /// Takes the next step of a request for the next member's dataset: submits it, uses the
    /// release, or cancels it.
    fn ask(&mut self) -> UntilEnd {
        let owner = (self.member + 1) % self.workload.organisations.len();
        let next = match self.workload.request_step(owner) {
            RequestStep::Nothing => {
                RequestStep::Asked(RequestId(self.act(RequestSubmit { ask: self.query(owner) })?.0))
            }
            RequestStep::Released(request, posted) if self.workload.is_final(&posted) => {
                let release = ReleaseId::derive(request, self.dataset_of(owner));
                self.act(AccessRequest { release, version: 1, keys: Default::default() })?;
                RequestStep::Used(request)
            }
            RequestStep::Used(request) => {
                self.act(RequestCancel { request })?;
                RequestStep::Nothing
            }
            _ => return self.note(),
        };
        self.workload.set_request_step(owner, next);
        Some(())
    }

    fn query(&self, owner: usize) -> Ask {
        let organisation = self.workload.organisations[owner];
        Ask {
            contract: ContractId::derive(self.workload.chain, organisation, label()),
            revision: 1,
            datasets: set([self.dataset_of(owner)]),
            purposes: set([Purpose::HealthResearch]),
            classes: set([DataClass::Observations]),
            commercial: false,
            undertakings: set([]),
            ethics: Some(Digest([5; 32])),
            abroad: None,
            subject: Subject::Cohort,
            query: Digest([6; 32]),
            epsilon: 0,
        }
    }

    fn terms(&self) -> Terms {
        let particulars = Particulars {
            owner: self.workload.organisations[self.member],
            datasets: set([self.dataset_of(self.member)]),
            plan: plan(),
            ethics: Digest([5; 32]),
            now_ms: self.workload.now_ms(),
            committee: set([]),
        };
        Terms {
            min_cohort: 5,
            max_risk_ppm: 200_000,
            epsilon: Epsilon { per_request: 0, total: 0, per_recipient: 0 },
            rate: RateLimit {
                per_account: 1_000_000,
                per_organisation: 1_000_000,
                window_ms: DAY_MS,
            },
            approvals: Approvals { committee: set([]), needed: 0 },
            ..Template::ClinicalResearch.terms(&particulars)
        }
    }

    fn dataset_of(&self, member: usize) -> DatasetId {
        DatasetId::derive(self.workload.chain, self.workload.organisations[member], label())
    }

    /// Lets a patient permit research to anyone for ten days.
    fn grant_consent(&mut self, patient: usize) -> UntilEnd<Digest> {
        let now_ms = self.workload.now_ms();
        let provision = Provision {
            effect: Effect::Permit,
            purposes: set([Purpose::HealthResearch]),
            recipients: Recipients::anyone(),
            classes: DataClasses::new(DataClass::ALL.iter().copied())
                .expect("there is room for all"),
            commerce: Commerce::Excluded,
            study: None,
            from_ms: now_ms,
            until_ms: now_ms + 10 * DAY_MS,
        };
        let provisions = Provisions::new(vec![provision]).expect("there is room for one");
        let Patient { account, consents, .. } = &mut self.patients[patient];
        *consents += 1;
        let grant = ConsentGrant {
            patient: account.id,
            number: *consents,
            provisions,
            form: Digest([7; 32]),
        };
        self.act_as_patient(patient, grant)
    }

    /// Derives a key. It needs no secrecy, since the network exists only during the soak.
    fn key(&self, of: &str, number: u8) -> SigningKey {
        SigningKey::ed25519(
            Digest::of("medveil/soak-key/1", &[&[self.member as u8, number], of.as_bytes()]).0,
        )
    }

    fn act(&mut self, action: impl Into<Action>) -> UntilEnd<Digest> {
        self.submitter.act(&mut self.administrator, action)
    }

    fn act_as_patient(&mut self, patient: usize, action: impl Into<Action>) -> UntilEnd<Digest> {
        self.submitter.act(&mut self.patients[patient].account, action)
    }
}

/// The label of datasets and contracts, and the name of the releases' engine.
fn label() -> Slug {
    Slug::new("soak").expect("four letters")
}

fn plan() -> Digest {
    Digest([8; 32])
}

fn set<T: Ord, const MIN: usize, const MAX: usize>(
    values: impl IntoIterator<Item = T>,
) -> BoundedSet<T, MIN, MAX> {
    BoundedSet::new(values).expect("one or none fits")
}
