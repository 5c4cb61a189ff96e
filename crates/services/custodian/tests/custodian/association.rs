//! Custodians answer a genomic association, with members that hold its key.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::rc::Rc;

use medveil_custodian::bundle::Contents;
use medveil_custodian::joint::{Parcel, SumRequest, message_file};
use medveil_custodian::*;
use medveil_deid_core::study::MasterKey;
use medveil_ledger::action::*;
use medveil_ledger::answer_rules::{AnswerRules, Preset};
use medveil_ledger::bounded::OpaqueBytes;
use medveil_ledger::state::budget::Budget;
use medveil_ledger::state::destruction::Destruction;
use medveil_ledger::state::job::{Job, JobEnd, JobFault};
use medveil_ledger::state::study::{self, Study, StudyCeremony, ceremony_id};
use medveil_ledger::terms::{ConsentMode, ReleaseModel};
use medveil_ledger::vocabulary::{DataClass, Effect, Provision, Purpose};
use medveil_ledger::*;
use medveil_quorum::ceremony::{Ceremony, Player};
use medveil_synth::tumours;
use medveil_vault::committee::OneTimeSecret;
use serde_json::{Value, json};

use crate::common::{Chain, MEMBERS, key, organisation};
use crate::scene::{DAY_MS, ask, permit, research, set, wallet};
use crate::world::{Book, Hook, LABEL};

/// The member that asks, and the patients of each hospital. The men are the cases.
const ASKER: u8 = 5;
const PATIENTS: u32 = 150;
const RULES: AnswerRules =
    AnswerRules { preset: Preset::Cms, hospitals: 3, noise: false, patience_s: 600 };

/// A common variant, one of a single patient, and one that the first hospital has not typed.
const QUESTION: &str = "kind = 'association'\ntitle = 't'\nfrom = 'visits'\n\
    cases = [{ column = 'sex', is = '男' }]\nvariants = ['1:1:A:C', '1:2:A:C', '1:3:A:C']";

fn member(number: u8) -> OrganisationId {
    organisation(MEMBERS[usize::from(number) - 1])
}

fn player(holder: OrganisationId) -> Player {
    Player::new(study::member(holder), &Digest::of("test", &[holder.as_str().as_bytes()]).0)
}

fn secret() -> OneTimeSecret {
    OneTimeSecret::from_bytes(&[9; 32])
}

/// The copies of a variant that a patient has.
fn copies(hospital: u8, patient: u32, position: u32) -> u64 {
    match position {
        2 => u64::from((hospital, patient) == (1, 2)),
        _ => u64::from((patient * 7 / 3 + u32::from(hospital)) % (3 - patient % 2)),
    }
}

/// The plain sums of the first variant, without some patients.
fn pooled(hospitals: &[u8], without: &[(u8, u32)]) -> Value {
    let mut sums = [0; 4];
    for &hospital in hospitals {
        for patient in (1..=PATIENTS).filter(|it| !without.contains(&(hospital, *it))) {
            let (at, copies) = (2 * (patient as usize % 2), copies(hospital, patient, 1));
            (sums[at], sums[at + 1]) = (sums[at] + copies, sums[at + 1] + 2 - copies);
        }
    }
    json!(sums)
}

/// The nodes: they hand out messages, and answer for sums as members do.
#[derive(Clone)]
struct Nodes {
    home: PathBuf,
    chain: Rc<RefCell<Chain>>,
    /// So many members are down. The next one answers with the share of another.
    down: Rc<Cell<usize>>,
}

impl Nodes {
    fn ceremony(&self, study: Digest) -> Option<Ceremony> {
        let chain = self.chain.borrow();
        let bytes = chain.state.get(&state::key::study_ceremony(&ceremony_id(study, 1)))?;
        Some(StudyCeremony::decode(bytes).unwrap().ceremony)
    }
}

impl Vault for Nodes {
    fn keep(&self, _: Contents<'_>, _: Slug, _: u64, _: Digest) -> Result<CustodyId, VaultError> {
        panic!("a job puts no records into custody");
    }

    fn destroy(&self, _: CustodyId) -> Result<(), VaultError> {
        panic!("a job has nothing in custody");
    }

    fn message(
        &self,
        of: OrganisationId,
        id: RequestId,
        it: Digest,
    ) -> Result<Vec<u8>, VaultError> {
        let job = self.chain.borrow().latest::<Job>(&id).unwrap().value;
        let path = message_file(&self.home.join(of.as_str()).join("custodian"), id, &job, it);
        path.and_then(|path| std::fs::read(path).ok()).ok_or(VaultError("absent".into()))
    }

    fn evaluate(
        &self,
        holders: &[OrganisationId],
        study: Digest,
        request: &[u8],
    ) -> Vec<Result<Vec<u8>, VaultError>> {
        let (id, request) = (RequestId(study.0), SumRequest::decode(&request[8..]).unwrap());
        let job = self.chain.borrow().latest::<Job>(&id).unwrap().value;
        // Members give no sum of fewer hospitals, and none for another reader than the combiner.
        let fewer = SumRequest { summands: request.summands[1..].to_vec(), ..request.clone() };
        let other = job.joined.values().find(|it| it.seal != request.reader).unwrap();
        let other = SumRequest { reader: other.seal, ..request.clone() };
        assert!(fewer.of_job(id, &job).is_none() && other.of_job(id, &job).is_none());
        let (sum, ceremony) = (request.of_job(id, &job).unwrap(), self.ceremony(study).unwrap());
        let up = &holders[self.down.get()..];
        let answer = |holder: &OrganisationId| {
            let share = player(if *holder == up[0] { up[1] } else { *holder }).share(&ceremony);
            let sealed =
                request.seal(study, &share.unwrap().answer(sum.batch(), &[1; 32])).unwrap();
            assert_eq!(SumRequest::open(study, &sealed, &secret()), None);
            if up.contains(holder) { Ok(sealed) } else { Err(VaultError("down".into())) }
        };
        holders.iter().map(answer).collect()
    }
}

struct Consortium {
    _home: tempfile::TempDir,
    nodes: Nodes,
    keepers: BTreeMap<u8, Custodian<Book, Nodes, Hook>>,
    hook: Hook,
    contract: ContractId,
    id: RequestId,
}

impl Consortium {
    /// Four hospitals with a contract about all patients who have not objected.
    fn new(rules: AnswerRules) -> Self {
        let home = tempfile::tempdir().unwrap();
        let chain = Rc::new(RefCell::new(Chain::newest()));
        let nodes = Nodes { home: home.path().into(), chain, down: Rc::default() };
        let (contract, id) = (ContractId([0; 32]), RequestId([0; 32]));
        let (keepers, hook) = Default::default();
        let mut it = Consortium { _home: home, nodes, keepers, hook, contract, id };
        for number in 1..=4 {
            it.write_files(number);
            it.start(number);
        }
        it.turn();
        let datasets = it.datasets(&[1, 2, 3, 4]);
        let mut terms = research(&it.chain(), datasets);
        (terms.plan, terms.release) = (rules.plan(), ReleaseModel::Enclave);
        terms.classes =
            set([DataClass::Demographics, DataClass::Observations, DataClass::Genomics]);
        terms.consent = ConsentMode::OptOut;
        let contract = it.chain().publish(1, "genes", terms);
        for number in 2..=4 {
            it.chain().apply_action(&key(number), ContractCountersign { contract, revision: 1 });
        }
        Consortium { contract, ..it }
    }

    /// The second hospital has names of its own for its samples, and one more of its first patient.
    fn write_files(&self, number: u8) {
        let folder = self.folder(number);
        std::fs::create_dir_all(folder.join("genes")).unwrap();
        let write = |name: &str, text: &str| std::fs::write(folder.join(name), text).unwrap();
        let patients = (1..=PATIENTS).map(|n| (200 * u32::from(number) + n, format!("P{n:04}")));
        write("visits.csv", &tumours::table(patients));
        write("hospital.key", &MasterKey::from_bytes([number; 32]).to_text());
        let (samples, letter) = (1..=PATIENTS + 1, if number == 2 { 'S' } else { 'P' });
        let rows = samples.clone().map(|n| format!("S{n:04},P{:04}\n", (n - 1) % PATIENTS + 1));
        write("samples.csv", &format!("sample,patient_id\n{}", String::from_iter(rows)));
        for position in 1..=if number == 1 { 2 } else { 3 } {
            let mut vcf = "#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT".to_owned();
            vcf.extend(samples.clone().map(|n| format!("\t{letter}{n:04}")));
            vcf += &format!("\nchr1\t{position}\t.\tA\tC\t.\tPASS\t.\tGT");
            let calls = samples.clone().map(|n| copies(number, n, position) as usize);
            vcf.extend(calls.map(|copies| ["\t0/0", "\t0/1", "\t1/1"][copies]));
            write(&format!("genes/{position}.vcf"), &vcf);
        }
    }

    fn folder(&self, number: u8) -> PathBuf {
        self.nodes.home.join(member(number).as_str())
    }

    fn chain(&self) -> std::cell::RefMut<'_, Chain> {
        self.nodes.chain.borrow_mut()
    }

    fn datasets(&self, hospitals: &[u8]) -> Vec<DatasetId> {
        let (chain, label) = (self.nodes.chain.borrow().id, Slug::new(LABEL).unwrap());
        hospitals.iter().map(|number| DatasetId::derive(chain, member(*number), label)).collect()
    }

    fn start(&mut self, member: u8) {
        let settings = json!({
            "folder": "custodian",
            "dataset": [{
                "label": LABEL, "path": "visits.csv", "key": "hospital.key", "patient":
                    "patient_id",
            }],
            "genotypes": [{
                "dataset": LABEL, "path": "genes", "samples":
                    (member == 2).then_some("samples.csv"),
            }],
        });
        let settings = serde_json::from_value::<Settings>(settings).unwrap();
        let (chain, acts, silent) = (self.nodes.chain.clone(), Rc::default(), Rc::default());
        let book = Book { chain, member, acts, lie: None, forge: None, silent };
        let (settings, nodes) = (settings.within(&self.folder(member)), self.nodes.clone());
        self.keepers.remove(&member);
        let keeper = Custodian::open_with(settings, book, nodes, self.hook.clone()).unwrap();
        self.keepers.insert(member, keeper);
    }

    /// A turn of each custodian, and a phase of the ceremony if one runs.
    fn turn(&mut self) {
        for number in self.keepers.keys().copied().collect::<Vec<_>>() {
            match self.keepers.get_mut(&number).unwrap().turn() {
                Err(CustodianError::Interrupted(_)) => self.start(number),
                other => drop(other.unwrap()),
            }
        }
        let study = JobKey::study(self.id);
        let is_open =
            self.chain().latest::<Study>(&study).is_some_and(|it| it.value.closed.is_none());
        for number in (1..=7).filter(|_| is_open) {
            let Some(running) = self.nodes.ceremony(study).filter(Ceremony::is_running) else {
                return;
            };
            let message = player(member(number)).message(&running, None, &[number; 32]).unwrap();
            let message = Some(OpaqueBytes::new(message).unwrap());
            self.chain().apply_action(&key(number), StudyPost { study, ceremony: 1, message });
        }
    }

    fn until(&mut self, holds: impl Fn(&Job) -> bool) {
        for _ in 0..100 {
            if holds(&self.job()) {
                return;
            }
            self.turn();
        }
        panic!("the job stays at {:?}", self.job());
    }

    fn submit_for(&mut self, class: DataClass, hospitals: &[u8], question: &str) {
        let mut ask = ask(self.contract, self.datasets(hospitals));
        (ask.query, ask.classes) =
            (JobSubmit::query(question), set([DataClass::Demographics, class]));
        ask.epsilon = if question.contains("privacy") { ask.epsilon } else { 0 };
        let (question, reader) = (question.to_owned(), Digest(secret().key().0));
        self.chain().apply_action(&key(ASKER), JobSubmit { ask, question, reader });
        let id = self.chain().last_transaction();
        self.id = RequestId(id.0);
    }

    fn submit(&mut self, hospitals: &[u8], question: &str) {
        self.submit_for(DataClass::Genomics, hospitals, question);
    }

    fn job(&self) -> Job {
        self.chain().latest::<Job>(&self.id).unwrap().value
    }

    /// The variants of the answer, and the record of its check.
    fn answer(&mut self) -> (Value, Value) {
        self.until(|job| job.end.is_some());
        let job = self.job();
        let Some(JobEnd::Answered(recorded)) = job.end else { panic!("{job:?}") };
        let sealed = self.nodes.message(job.combiner.unwrap(), self.id, recorded.message).unwrap();
        let parcel = Parcel::open(&sealed, self.id, &recorded, &secret()).unwrap();
        let read = |text: &str| serde_json::from_str::<Value>(text).unwrap();
        (read(&parcel.answer)["variants"].take(), read(&parcel.check))
    }

    /// The reasons for which hospitals have left a job that has no answer.
    fn refusals(&mut self) -> Vec<JobFault> {
        self.until(|job| job.end.is_some());
        assert_eq!(self.job().end, Some(JobEnd::Failed(JobFault::FewHospitals)));
        self.job().dropped.into_values().collect()
    }

    /// Lets a patient of a hospital deny the use of genomic data.
    fn object(&mut self, hospital: u8, patient: u8) {
        let until_ms = self.chain().now_ms() + DAY_MS;
        let keeper = self.keepers.get_mut(&hospital).unwrap();
        let invited = keeper.invite(&format!("P{patient:04}"), until_ms, &set([]));
        let (invited, mut chain) = (invited.unwrap().unwrap(), self.chain());
        let enrol = PatientEnrol { wallet: wallet(patient).public() };
        chain.apply_as(invited.handle, &invited.code.key(), enrol);
        let (permit, classes) =
            (permit(&chain, Purpose::HealthResearch), set([DataClass::Genomics]));
        chain.consent(
            invited.handle,
            patient,
            Provision { effect: Effect::Deny, classes, ..permit },
        );
    }
}

#[test]
fn the_sums_are_those_of_the_patients_who_have_not_objected_and_the_key_ends_with_the_job() {
    let mut it = Consortium::new(RULES);
    it.object(1, 3);
    it.submit(&[1, 2, 3], QUESTION);
    it.until(|job| job.round == 2);
    it.object(2, 4);
    it.nodes.down.set(1);
    let (variants, check) = it.answer();
    assert_eq!(variants[0]["association"]["alleles"], pooled(&[1, 2, 3], &[(1, 3), (2, 4)]));
    assert_eq!([&variants[1]["hidden"], &variants[2]["hidden"]], ["few-patients", "not-typed"]);
    assert_eq!((&check["attempt"], &check["false-answers"]), (&json!(2), &json!(["hospital-2"])));
    (0..3).for_each(|_| it.turn());
    assert!(it.chain().latest::<Study>(&JobKey::study(it.id)).unwrap().value.closed.is_some());
    let order = it.chain().latest::<Destruction>(&ObjectRef::request(it.id)).unwrap();
    assert_eq!(order.value.attested.len(), 3);
    for number in 1..=3 {
        assert_eq!(std::fs::read_dir(it.folder(number).join("custodian/jobs")).unwrap().count(), 0);
    }
}

#[test]
fn a_second_job_gives_away_neither_a_hospital_nor_a_patient() {
    let mut it = Consortium::new(RULES);
    for _ in 0..2 {
        it.submit(&[1, 2, 3, 4], QUESTION);
        assert_eq!(it.answer().0[0]["association"]["alleles"], pooled(&[1, 2, 3, 4], &[]));
    }
    it.submit(&[1, 2, 3], QUESTION);
    assert_eq!(it.refusals(), [JobFault::Disclosure]);
    // The others do not go on without the hospital whose patient has left.
    it.object(3, 2);
    it.submit(&[1, 2, 3, 4], QUESTION);
    assert_eq!(it.refusals(), [JobFault::Disclosure; 2]);
}

#[test]
fn a_job_outlives_restarts_a_hospital_that_stops_and_a_time_without_a_quorum() {
    let mut it = Consortium::new(RULES);
    let passed = Cell::new(0);
    it.hook = Hook(Some(Rc::new(move |_| passed.replace(passed.get() + 1) % 5 == 4)));
    (1..=4).for_each(|number| it.start(number));
    it.nodes.down.set(2);
    it.submit(&[1, 2, 3, 4], QUESTION);
    it.until(|job| job.round == 2);
    let gone = (1..=4).find(|number| Some(member(*number)) == it.job().combiner).unwrap();
    it.keepers.remove(&gone);
    for _ in 0..30 {
        it.turn();
        let is_first = it.job().attempt == 1;
        it.chain().wait_ms(if is_first { 400_000 } else { 0 });
    }
    assert!(it.job().end.is_none() && it.job().has_all_shares() && it.job().round == 2);
    it.nodes.down.set(0);
    it.chain().wait_ms(61_000);
    let left: Vec<u8> = it.keepers.keys().copied().collect();
    assert_eq!(it.answer().0[0]["association"]["alleles"], pooled(&left, &[]));
}

#[test]
fn counts_whose_proofs_do_not_hold_name_their_hospital() {
    let mut it = Consortium::new(RULES);
    it.submit(&[1, 2, 3, 4], QUESTION);
    it.until(|job| job.round == 2);
    let combiner = it.nodes.home.join(it.job().combiner.unwrap().as_str());
    let path = combiner.join(format!("custodian/jobs/{}/1/collected", it.id));
    // The last bytes are a response in the proof of the last hospital.
    let mut bytes = std::fs::read(&path).unwrap();
    *bytes.iter_mut().nth_back(20).unwrap() ^= 1;
    std::fs::write(path, bytes).unwrap();
    assert_eq!(it.answer().0[0]["association"]["alleles"], pooled(&[1, 2, 3], &[]));
    assert_eq!(it.job().dropped, [(member(4), JobFault::BadMessage)].into());
}

#[test]
fn a_contract_that_asks_for_noise_gets_it_and_the_budget_pays() {
    let mut it = Consortium::new(AnswerRules { noise: true, ..RULES });
    it.submit(&[1, 2, 3], &format!("{QUESTION}\nprivacy = {{ epsilon = 2 }}"));
    assert_eq!(it.refusals(), [JobFault::Budget]);
    it.submit(
        &[1, 2, 3],
        &format!("{}\nprivacy = {{ epsilon = 1 }}", QUESTION.replace(", '1:2:A:C', '1:3:A:C'", "")),
    );
    let (variants, check) = it.answer();
    let (noisy, exact) = (&variants[0]["association"]["alleles"], pooled(&[1, 2, 3], &[]));
    // The noise is drawn again in each run, with a standard deviation of 4.9. Within its bound it
    // must not hide the variant: a count is shown from 33 alleles on, which are 17 patients.
    assert_eq!(check["rules"]["fewest"], 17);
    assert!((0..4).all(|at| exact[at].as_u64().unwrap() >= 33 + 40));
    assert!(
        (0..4).all(|at| noisy[at].as_u64().unwrap().abs_diff(exact[at].as_u64().unwrap()) < 40)
    );
    let budget = it.chain().latest::<Budget>(&ObjectRef::contract(it.contract)).unwrap();
    assert_eq!((check["epsilon"].as_u64(), budget.value.spent), (Some(1_000_000), 1_000_000));
}

#[test]
fn an_association_that_does_not_fit_ends_with_a_named_reason() {
    let mut it = Consortium::new(RULES);
    it.submit_for(DataClass::Observations, &[1, 2, 3], QUESTION);
    assert_eq!(it.refusals(), [JobFault::Question]);
    for (old, new, fault) in [
        ("'1:1:A:C'", "'rs1'", JobFault::Question),
        ("'sex'", "'ward'", JobFault::NoColumn),
        ("'sex'", "'patient_id'", JobFault::Identifies),
        ("'sex', is = '男'", "'age', is = '42'", JobFault::FewPatients),
        ("'1:1:A:C', '1:2:A:C', '1:3:A:C'", "'9:9:A:C'", JobFault::Source),
    ] {
        it.submit(&[1, 2, 3], &QUESTION.replace(old, new));
        assert_eq!(it.refusals(), [fault], "{new}");
    }
}
