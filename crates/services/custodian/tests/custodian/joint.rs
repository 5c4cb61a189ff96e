//! Custodians of several hospitals answer a question together.

mod trials;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::rc::Rc;

use medveil_custodian::bundle::Contents;
use medveil_custodian::joint::{Parcel, ParcelError, held_answer, message_file, small_selections};
use medveil_custodian::register::{Defaults, Fields, Import, Names, Recorder};
use medveil_custodian::*;
use medveil_deid_core::study::MasterKey;
use medveil_jobs::Query;
use medveil_ledger::action::*;
use medveil_ledger::answer_rules::{AnswerPlan, AnswerRules, Preset};
use medveil_ledger::state::budget::Budget;
use medveil_ledger::state::contract::Standing;
use medveil_ledger::state::destruction::Destruction;
use medveil_ledger::state::job::{Job, JobEnd, JobFault};
use medveil_ledger::terms::{ConsentMode, ReleaseModel, Terms};
use medveil_ledger::vocabulary::{Effect, Provision, Purpose};
use medveil_ledger::*;
use medveil_synth::tumours;
use medveil_vault::committee::OneTimeSecret;
use serde_json::Value;

use crate::common::{Chain, MEMBERS, key, organisation};
use crate::scene::{DAY_MS, permit, set, wallet};
use crate::world::{Book, Hook, LABEL};
use crate::world::{ask, research};

/// The member that asks, and the patients of each hospital. Half of them are men.
const ASKER: u8 = 5;
const PATIENTS: u32 = 40;
const RULES: AnswerRules =
    AnswerRules { preset: Preset::Cms, hospitals: 3, noise: false, patience_s: 600 };
/// The date on a form.
const SIGNED: &str = "2025-03-01";
const BY_SEX: &str = "kind = 'table'\ntitle = 't'\nfrom = 'visits'\nby = [{ column = 'sex' }]";
const MODEL: &str = "kind = 'regression'\ntitle = 't'\nfrom = 'visits'\n\
    outcome = { column = 'glucose' }\npredictors = [{ column = 'age' }]";

/// The way between the hospitals' folders. It hands out what a node would.
#[derive(Clone)]
struct Post {
    home: PathBuf,
    chain: Rc<RefCell<Chain>>,
}

impl Vault for Post {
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
}

struct Study {
    _home: tempfile::TempDir,
    post: Post,
    /// The custodians that run, by member.
    keepers: BTreeMap<u8, Custodian<Book, Post, Hook>>,
    hook: Hook,
    datasets: Vec<DatasetId>,
    contract: ContractId,
    id: RequestId,
}

fn member(number: u8) -> OrganisationId {
    organisation(MEMBERS[usize::from(number) - 1])
}

/// Another question about the same patients, which an earlier answer does not serve.
fn reworded(question: &str) -> String {
    format!("{question}\nwhere = [{{ column = 'age', from = 0 }}]")
}

fn copy_folder(from: &std::path::Path, to: &std::path::Path) {
    std::fs::create_dir(to).unwrap();
    for entry in from.read_dir().unwrap().map(Result::unwrap) {
        match entry.path().is_dir() {
            true => copy_folder(&entry.path(), &to.join(entry.file_name())),
            false => _ = std::fs::copy(entry.path(), to.join(entry.file_name())).unwrap(),
        }
    }
}

fn secret() -> OneTimeSecret {
    OneTimeSecret::from_bytes(&[9; 32])
}

impl Study {
    /// Hospitals with a contract for jobs, about all patients who have not objected.
    fn new(hospitals: u8, rules: AnswerRules) -> Study {
        Study::under(hospitals, AnswerPlan::Exact(rules))
    }

    fn under(hospitals: u8, plan: AnswerPlan) -> Study {
        Study::on(Chain::newest(), hospitals, plan)
    }

    fn on(chain: Chain, hospitals: u8, plan: AnswerPlan) -> Study {
        Study::with_terms(chain, hospitals, plan, |_| {})
    }

    fn with_terms(chain: Chain, hospitals: u8, plan: AnswerPlan, change: fn(&mut Terms)) -> Study {
        let home = tempfile::tempdir().unwrap();
        let chain = Rc::new(RefCell::new(chain));
        let post = Post { home: home.path().into(), chain };
        let (contract, id) = (ContractId([0; 32]), RequestId([0; 32]));
        let (keepers, hook, datasets) = Default::default();
        let mut study = Study { _home: home, post, keepers, hook, datasets, contract, id };
        for number in 1..=hospitals {
            let folder = study.folder(number);
            std::fs::create_dir_all(folder.join("data")).unwrap();
            let patients =
                (1..=PATIENTS).map(|n| (100 * u32::from(number) + n, format!("P{n:04}")));
            std::fs::write(folder.join("data/visits.csv"), tumours::table(patients)).unwrap();
            // At the first hospital, only one patient has a prescription.
            let treated = if number == 1 { 1 } else { 20 };
            let rows: String = (1..=treated).map(|n| format!("P{n:04},{}\n", 5 + n % 3)).collect();
            std::fs::write(folder.join("data/drugs.csv"), format!("patient_id,dose\n{rows}"))
                .unwrap();
            let key = MasterKey::from_bytes([number; 32]).to_text();
            std::fs::write(folder.join("hospital.key"), key.as_bytes()).unwrap();
            study.start(number);
            let chain = study.chain().id;
            study.datasets.push(DatasetId::derive(
                chain,
                member(number),
                Slug::new(LABEL).unwrap(),
            ));
        }
        study.turn();
        let mut terms = research(&study.chain(), study.datasets.clone());
        (terms.plan, terms.release) = (plan.to_digest(), ReleaseModel::Enclave);
        terms.consent = ConsentMode::OptOut;
        terms.epsilon.per_request = 4_000_000;
        change(&mut terms);
        let contract = study.chain().publish(1, "joint", terms);
        for number in 2..=hospitals {
            study.chain().apply_action(&key(number), ContractCountersign { contract, revision: 1 });
        }
        Study { contract, ..study }
    }

    fn folder(&self, number: u8) -> PathBuf {
        self.post.home.join(member(number).as_str())
    }

    fn chain(&self) -> std::cell::RefMut<'_, Chain> {
        self.post.chain.borrow_mut()
    }

    fn settings(&self, member: u8) -> Settings {
        let dataset = DatasetSettings {
            label: Slug::new(LABEL).unwrap(),
            path: Place::Folder("data".into()),
            key: "hospital.key".into(),
            patient: "patient_id".into(),
            level: None,
            hashes: state::dataset::HashSuite::International,
            watch: true,
        };
        let other = self.folder(member).join("other").exists().then(|| DatasetSettings {
            label: Slug::new("other").unwrap(),
            path: Place::Folder("other".into()),
            ..dataset.clone()
        });
        let datasets = std::iter::once(dataset).chain(other).collect();
        let settings = Settings { folder: "custodian".into(), datasets, ..Settings::default() };
        settings.within(&self.folder(member))
    }

    fn book(&self, member: u8) -> Book {
        let (chain, acts, silent) = (self.post.chain.clone(), Rc::default(), Rc::default());
        Book { chain, member, acts, lie: None, forge: None, silent }
    }

    fn start(&mut self, member: u8) {
        let (settings, book, post) = (self.settings(member), self.book(member), self.post.clone());
        self.keepers.remove(&member);
        let keeper = Custodian::open_with(settings, book, post, self.hook.clone()).unwrap();
        self.keepers.insert(member, keeper);
    }

    /// A turn of each custodian that runs. One that is stopped starts again.
    fn turn(&mut self) {
        for number in self.keepers.keys().copied().collect::<Vec<_>>() {
            match self.keepers.get_mut(&number).unwrap().turn() {
                Err(CustodianError::Interrupted(_)) => self.start(number),
                other => drop(other.unwrap()),
            }
        }
    }

    fn until(&mut self, holds: impl Fn(&Job) -> bool) {
        for _ in 0..300 {
            if holds(&self.job()) {
                return;
            }
            self.turn();
        }
        panic!("the job stays at {:?}", self.job());
    }

    /// Submits a question with the epsilon that it spends.
    fn submit(&mut self, text: &str) {
        self.submit_with(text, Query::parse(text).unwrap().question.spend().unwrap_or_default().0);
    }

    fn submit_with(&mut self, text: &str, epsilon: u64) {
        let question = Query::parse(text).unwrap().to_json();
        let mut ask = ask(self.contract, self.datasets.clone());
        (ask.query, ask.epsilon) = (JobSubmit::query(&question), epsilon);
        let reader = Digest(secret().key().0);
        self.chain().apply_action(&key(ASKER), JobSubmit { ask, question, reader });
        let id = self.chain().last_transaction();
        self.id = RequestId(id.0);
    }

    fn job(&self) -> Job {
        self.chain().latest::<Job>(&self.id).unwrap().value
    }

    /// The reasons for which the answer is held, once the first hospital has it.
    fn reasons(&self) -> Vec<String> {
        let job = self.job();
        let folder = self.post.home.join(job.hospitals.keys().next().unwrap().as_str());
        let held = held_answer(&folder.join("custodian"), self.id, &job).unwrap();
        held.into_iter().flat_map(|held| held.reasons).map(|reason| reason.code).collect()
    }

    /// Lets the job end. Its reviewers release an answer whose only fault is that it is exact.
    fn finish(&mut self) {
        for _ in 0..300 {
            let job = self.job();
            if job.end.is_some() {
                return;
            }
            if job.is_held() && self.reasons() == ["exact"] {
                let waiting = (1..=4).filter(|number| job.awaited().contains(&member(*number)));
                waiting.for_each(|number| self.review(number, true));
            }
            self.turn();
        }
        panic!("the job stays at {:?}, held for {:?}", self.job(), self.reasons());
    }

    fn open(&mut self, secret: &OneTimeSecret) -> Result<Parcel, ParcelError> {
        self.finish();
        let job = self.job();
        let Some(JobEnd::Answered(recorded)) = job.end else { panic!("{job:?}") };
        let sealed = self.post.message(job.combiner.unwrap(), self.id, recorded.message).unwrap();
        Parcel::open(&sealed, self.id, &recorded, secret)
    }

    fn answer(&mut self) -> Value {
        serde_json::from_str(&self.open(&secret()).unwrap().answer).unwrap()
    }

    /// A study whose second model is held, because it has one patient fewer than the first.
    fn held() -> Study {
        let mut study = Study::new(3, RULES);
        study.submit(MODEL);
        study.answer();
        study.object(3, 2);
        study.submit(&reworded(MODEL));
        study.until(Job::is_held);
        study.turn();
        study
    }

    fn review(&mut self, hospital: u8, approve: bool) {
        let request = self.job().review_id(self.id);
        self.chain().apply_action(&key(hospital), RequestVote { request, approve });
    }

    /// Imports a withdrawal. One whose date is unreadable becomes a hold.
    fn withdraw(&self, hospital: u8, patient: &str, date: &str) {
        let (book, store) = (self.book(hospital), self.keepers[&hospital].store());
        let mut defaults = Defaults::new(book.chain(), self.chain().now_ms());
        (defaults.form, defaults.digest) = (Some("v1".into()), Some(Digest([2; 32])));
        let recorder = Recorder::open(&self.settings(hospital), &book, member(hospital)).unwrap();
        let (names, mut fields) = (Names::default(), Fields::default());
        (fields.patient, fields.decision, fields.date) = (patient, "withdrawal", date);
        let mut import = Import::begin(&recorder, store, &defaults, &names).unwrap();
        import.enter(&fields).unwrap();
        if import.has_unreadable_rows() {
            import.reject().unwrap();
            return;
        }
        let summary = import.store(false).unwrap();
        book.act(recorder.pending().unwrap().unwrap().into()).unwrap();
        import.finish(&summary).unwrap();
    }

    fn dismiss_holds(&self, hospital: u8) {
        let store = self.keepers[&hospital].store();
        store.dismiss_holds(&Vec::from_iter(&store.holds().unwrap())).unwrap();
    }

    /// Gives a hospital a second dataset with one patient, `P0200`.
    fn add_dataset(&mut self, hospital: u8, issuer: &str) {
        let (other, numbers) = (self.folder(hospital).join("other"), "plans/numbers");
        std::fs::create_dir(&other).unwrap();
        let table = tumours::table([(900, "P0200".to_owned())]);
        std::fs::write(other.join("visits.csv"), table).unwrap();
        let numbers = self.folder(hospital).join(numbers);
        std::fs::create_dir_all(&numbers).unwrap();
        std::fs::write(numbers.join("tumours.toml"), "issuer = 'hospital'").unwrap();
        std::fs::write(numbers.join("other.toml"), format!("issuer = '{issuer}'")).unwrap();
        self.start(hospital);
    }

    /// Checks that the job rests for days, also through restarts, and costs no block meanwhile.
    fn stays_paused(&mut self) {
        (0..3).for_each(|_| self.turn());
        let before = self.job();
        for number in self.keepers.keys().copied().collect::<Vec<_>>() {
            self.start(number);
            self.turn();
            self.chain().wait_ms(DAY_MS);
            let height = self.chain().height;
            self.turn();
            assert_eq!(self.chain().height, height);
        }
        assert_eq!((&before.end, before.dropped.len()), (&None, 0), "{before:?}");
        assert_eq!(self.job(), before);
    }

    /// Lets a patient of a hospital deny the use.
    fn object(&mut self, hospital: u8, patient: u8) {
        let until_ms = self.chain().now_ms() + DAY_MS;
        let keeper = self.keepers.get_mut(&hospital).unwrap();
        let invited = keeper.invite(&format!("P{patient:04}"), until_ms, &set([]));
        let (invited, mut chain) = (invited.unwrap().unwrap(), self.chain());
        let enrol = PatientEnrol { wallet: wallet(patient).public() };
        chain.apply_as(invited.handle, &invited.code.key(), enrol);
        let permit = permit(&chain, Purpose::HealthResearch);
        chain.consent(invited.handle, patient, Provision { effect: Effect::Deny, ..permit });
    }
}

/// The patients in each cell of a table, the total first.
fn patients(answer: &Value) -> Vec<Option<u64>> {
    let mut all: Vec<_> =
        answer["cells"].as_array().unwrap().iter().map(|cell| cell["patients"].as_u64()).collect();
    all.sort_unstable_by(|a, b| b.cmp(a));
    all
}

#[test]
fn hospitals_count_those_who_have_not_objected_and_destroy_their_working_data() {
    let mut study = Study::new(3, RULES);
    study.object(1, 2);
    study.submit(BY_SEX);
    study.until(|job| job.round == 2);
    // The first attempt has counted this patient, so nothing of it may leave.
    study.object(2, 4);
    assert_eq!(patients(&study.answer()), [Some(118), Some(60), Some(58)]);
    assert_eq!(study.job().attempt, 2);
    assert_eq!(study.open(&OneTimeSecret::from_bytes(&[8; 32])), Err(ParcelError::Sealed));
    (0..3).for_each(|_| study.turn());
    let order = study.chain().latest::<Destruction>(&ObjectRef::request(study.id)).unwrap();
    assert_eq!(order.value.attested.len(), 3);
    for number in 1..=3 {
        let left = std::fs::read_dir(study.folder(number).join("custodian/jobs")).unwrap();
        assert_eq!(left.count(), 0);
    }
    // The sealed answer stays as long as a grant would have lasted.
    let combiner = study.post.home.join(study.job().combiner.unwrap().as_str());
    let kept = combiner.join("custodian/answers").join(study.id.to_string());
    assert!(kept.exists());
    study.chain().wait_ms(181 * DAY_MS);
    study.turn();
    assert!(!kept.exists());
}

#[test]
fn a_job_is_answered_before_the_members_adopt_new_ledger_rules() {
    let mut study = Study::on(Chain::under_rules_2(), 3, AnswerPlan::Exact(RULES));
    study.submit(BY_SEX);
    assert_eq!(patients(&study.answer()), [Some(120), Some(60), Some(60)]);
    study.submit(MODEL);
    assert_eq!(study.answer()["patients"], 120);
}

#[test]
fn a_job_whose_state_is_of_an_earlier_protocol_begins_again_without_its_combiner() {
    let mut study = Study::new(4, RULES);
    study.submit(BY_SEX);
    study.until(|job| job.round == 2);
    let job = study.job();
    let (combiner, call) = (job.combiner.unwrap(), job.call.unwrap());
    let folder = study.post.home.join(combiner.as_str());
    let path = folder.join(format!("custodian/jobs/{}/1/2/combiner-{call}", study.id));
    let mut state = std::fs::read(&path).unwrap();
    state[..18].copy_from_slice(b"medveil-combiner/2");
    std::fs::write(&path, state).unwrap();

    assert_eq!(patients(&study.answer()), [Some(120), Some(60), Some(60)]);
    assert_eq!(study.job().dropped, [(combiner, JobFault::BadMessage)].into());
}

#[test]
fn a_refusal_by_a_patient_of_another_dataset_does_not_restart_a_job() {
    let mut study = Study::new(3, RULES);
    study.add_dataset(2, "hospital");
    study.submit(BY_SEX);
    study.until(|job| job.round == 2);
    study.object(2, 200);
    assert_eq!(patients(&study.answer()), [Some(120), Some(60), Some(60)]);
    assert_eq!(study.job().attempt, 1);
}

#[test]
fn a_job_waits_in_any_round_for_a_refusal_that_cannot_be_looked_up_in_its_dataset() {
    for round in 0..=2 {
        let mut study = Study::new(3, RULES);
        study.add_dataset(2, "clinic");
        study.turn();
        study.submit(BY_SEX);
        study.until(|job| job.round == round);
        study.withdraw(2, "clinic:P0200", SIGNED);
        study.stays_paused();
        study.dismiss_holds(2);
        assert_eq!(patients(&study.answer()), [Some(120), Some(60), Some(60)]);
        assert_eq!(study.job().attempt, 1, "round {round}");
    }
}

#[test]
fn a_job_does_not_count_a_patient_whose_withdrawal_was_on_hold() {
    for round in 0..=2 {
        let mut study = Study::new(3, RULES);
        study.submit(BY_SEX);
        study.until(|job| job.round == round);
        study.withdraw(1, "P0004", "soon");
        study.stays_paused();
        study.withdraw(1, "P0004", SIGNED);
        assert_eq!(patients(&study.answer()), [Some(119), Some(60), Some(59)], "round {round}");
    }
}

#[test]
fn a_hold_keeps_back_an_answer_that_the_reviewers_have_released() {
    let mut study = Study::held();
    study.withdraw(1, "P0004", "soon");
    study.turn();
    (1..=3).for_each(|number| study.review(number, true));
    study.stays_paused();
    study.dismiss_holds(1);
    assert_eq!(study.answer()["patients"], 119);
}

#[test]
fn a_hold_on_a_patient_of_another_dataset_does_not_pause_a_job() {
    let mut study = Study::new(3, RULES);
    study.add_dataset(2, "hospital");
    study.turn();
    study.withdraw(2, "P0200", "soon");
    study.submit(BY_SEX);
    assert_eq!(patients(&study.answer()), [Some(120), Some(60), Some(60)]);
    assert_eq!(study.keepers[&2].unrecovered().unresolved_refusals, 1);
}

#[test]
fn a_merge_with_an_earlier_objector_takes_a_patient_out_of_a_running_job() {
    let mut study = Study::new(3, RULES);
    study.object(1, 2);
    study.submit(BY_SEX);
    study.until(|job| job.round == 2);
    study.keepers[&1].store().confirm_duplicate("P0004", "P0002").unwrap();
    assert_eq!(patients(&study.answer()), [Some(118), Some(60), Some(58)]);
}

#[test]
fn a_paused_job_ends_with_its_grant() {
    let mut study = Study::new(3, RULES);
    study.withdraw(1, "P0004", "soon");
    study.submit(BY_SEX);
    study.stays_paused();
    study.chain().wait_ms(400 * DAY_MS);
    study.turn();
    assert_eq!(study.job().end, Some(JobEnd::Failed(JobFault::NotGranted)));
}

#[test]
fn a_second_answer_does_not_show_the_patient_by_whom_it_differs() {
    let mut study = Study::new(3, RULES);
    study.submit(BY_SEX);
    assert_eq!(patients(&study.answer()), [Some(120), Some(60), Some(60)]);
    study.object(3, 2);
    study.submit(BY_SEX);
    study.until(|job| job.end.is_some());
    let repeated = study.open(&secret()).unwrap();
    assert!(repeated.check.contains("\"given\"") && repeated.report_en.contains("was given on"));
    assert_eq!(patients(&study.answer()), [Some(120), Some(60), Some(60)]);

    study.submit(&reworded(BY_SEX));
    study.until(Job::is_held);
    study.turn();
    assert_eq!(study.reasons(), ["changed", "exact"]);
    (1..=3).for_each(|number| study.review(number, true));
    let shown = patients(&study.answer());
    assert!(!shown.contains(&Some(119)) && !shown.contains(&Some(59)), "{shown:?}");
}

#[test]
fn a_new_exact_answer_waits_for_reviewers_and_a_noisy_one_does_not() {
    for (plan, is_held) in [(AnswerPlan::Exact(RULES), true), (AnswerPlan::CellKey(RULES), false)] {
        let mut study = Study::under(3, plan);
        study.submit(BY_SEX);
        study.until(|job| job.is_held() || job.end.is_some());
        assert_eq!(study.job().is_held(), is_held);
    }
}

#[test]
fn a_restored_hospital_holds_the_next_answer_until_its_reviewers_accept_the_loss() {
    let mut study = Study::under(3, AnswerPlan::CellKey(RULES));
    study.keepers.remove(&1);
    let (folder, backup) = (study.folder(1).join("custodian"), study.folder(1).join("backup"));
    copy_folder(&folder, &backup);
    study.start(1);
    study.submit(BY_SEX);
    study.answer();

    study.keepers.remove(&1);
    std::fs::remove_dir_all(&folder).unwrap();
    std::fs::rename(backup, folder).unwrap();
    study.start(1);
    (0..3).for_each(|_| study.turn());
    study.submit(BY_SEX);
    study.until(Job::is_held);
    study.turn();
    assert_eq!(study.reasons(), ["lost"]);
    (1..=3).for_each(|number| study.review(number, true));
    study.answer();
    (0..3).for_each(|_| study.turn());

    study.submit(MODEL);
    study.until(|job| job.end.is_some());
    assert!(matches!(study.job().end, Some(JobEnd::Answered(_))));
}

#[test]
fn an_answer_does_not_show_the_patient_whom_a_release_has_left_out() {
    let mut study = Study::new(3, RULES);
    for number in 1..=3 {
        study.keepers.remove(&number);
        let (chain, path) =
            (study.chain().id, study.folder(number).join("custodian/custodian.sqlite"));
        let mut store = store::Store::open(&path, chain, member(number)).unwrap();
        // The asker has the records of all but the first patient of the first hospital.
        let patients =
            (1 + u32::from(number == 1)..=PATIENTS).map(|n| format!("P{n:04}")).collect();
        let given = store::Given { release: ReleaseId([number; 32]), version: 1, patients };
        let dataset = study.datasets[usize::from(number) - 1];
        store.set_members(&given, dataset.0, member(ASKER)).unwrap();
        store.set_posted(given.release, 1).unwrap();
        drop(store);
        study.start(number);
    }
    study.submit(BY_SEX);
    let answer = study.answer();
    assert_eq!(answer["cells"][0]["hidden"], "earlier");
}

#[test]
fn a_job_outlives_a_hospital_that_stops_and_a_freeze_drops_nobody() {
    let mut study = Study::new(4, RULES);
    study.submit(BY_SEX);
    study.until(|job| job.round == 2);
    let contract = study.contract;
    for standing in [Standing::Frozen, Standing::Open] {
        study.chain().apply_action(&key(1), ContractSetStanding { contract, standing });
        study.turn();
        study.chain().wait_ms(if standing == Standing::Frozen { DAY_MS } else { 0 });
    }
    assert!(study.job().dropped.is_empty() && study.job().end.is_none());
    let first = study.job().combiner.unwrap();
    study.keepers.retain(|number, _| member(*number) != first);
    (0..3).for_each(|_| study.turn());
    study.chain().wait_ms(1_300_000);
    assert_eq!(patients(&study.answer()), [Some(120), Some(60), Some(60)]);
    assert_eq!(study.job().dropped, [(first, JobFault::Silent)].into());
}

/// Stops a hospital other than the combiner in a round, and lets its time pass.
fn silence(study: &mut Study, round: u32) -> OrganisationId {
    study.until(|job| job.round == round);
    let combiner = study.job().combiner;
    let gone = (1..=4).find(|number| Some(member(*number)) != combiner).unwrap();
    study.keepers.remove(&gone);
    (0..3).for_each(|_| study.turn());
    study.chain().wait_ms(700_000);
    member(gone)
}

#[test]
fn learning_with_noise_loses_one_round_and_no_epsilon_when_a_hospital_stops() {
    let mut study = Study::new(4, RULES);
    study.submit(
        "kind = 'learning'\ntitle = 't'\nfrom = 'visits'\noutcome = { column = 'sex', is = '男' }\n\
        predictors = [{ column = 'age', range = [0, 100] }]\n\
        learning = { model = 'hinge', rounds = 6 }\nprivacy = { epsilon = 4, delta = 1e-5 }",
    );
    let gone = silence(&mut study, 3);
    let (answer, job) = (study.answer(), study.job());
    assert_eq!((job.attempt, job.round, job.dropped), (1, 7, [(gone, JobFault::Silent)].into()));
    assert_eq!(answer["rounds"].as_array().unwrap().len(), 6);
    assert_eq!(answer["joint"]["left"][0], gone.as_str());
    let budget = study.chain().latest::<Budget>(&ObjectRef::contract(study.contract)).unwrap();
    assert_eq!(budget.value.spent, 4_000_000);
}

#[test]
fn no_combiner_sees_exact_sums_with_and_without_a_hospital() {
    let mut study = Study::new(4, RULES);
    study.submit(BY_SEX);
    silence(&mut study, 2);
    let first = study.job().combiner;
    assert_eq!(patients(&study.answer()), [Some(120), Some(60), Some(60)]);
    assert!(study.job().attempt == 2 && study.job().combiner != first);

    // A request that pays for noise does not make the sums of an exact question go on.
    let mut study = Study::new(4, RULES);
    study.submit_with(BY_SEX, 1_000_000);
    silence(&mut study, 2);
    study.until(|job| job.end.is_some());
    assert_eq!(study.job().end, Some(JobEnd::Failed(JobFault::FewHospitals)));
}

#[test]
fn custodians_that_are_stopped_again_and_again_give_the_same_answer() {
    let mut study = Study::new(3, RULES);
    let passed = Cell::new(0);
    study.hook = Hook(Some(Rc::new(move |_| passed.replace(passed.get() + 1) % 5 == 4)));
    (1..=3).for_each(|number| study.start(number));
    study.submit(BY_SEX);
    assert_eq!(patients(&study.answer()), [Some(120), Some(60), Some(60)]);
    assert_eq!(study.job().attempt, 1);
}

#[test]
fn a_joint_regression_equals_that_of_the_pooled_records() {
    let mut study = Study::new(3, RULES);
    study.submit(MODEL);
    let slope = study.answer()["coefficients"][1]["estimate"].as_f64().unwrap();
    let pooled =
        tumours::table((1..=3).flat_map(|h| (1..=PATIENTS).map(move |n| (100 * h + n, n))));
    let value = |line: &str, at| line.split(',').nth(at).unwrap().parse::<f64>().unwrap();
    let rows: Vec<_> =
        pooled.lines().skip(1).map(|line| (value(line, 3), value(line, 5))).collect();
    let age = rows.iter().map(|(age, _)| age).sum::<f64>() / rows.len() as f64;
    let expected = rows.iter().map(|(x, y)| (x - age) * y).sum::<f64>()
        / rows.iter().map(|(x, _)| (x - age).powi(2)).sum::<f64>();
    assert!((slope - expected).abs() < 1e-9, "{slope} and {expected}");
}

#[test]
fn a_question_that_does_not_fit_ends_with_a_named_reason_and_no_answer() {
    let mut study = Study::new(3, RULES);
    for (rest, fault) in [
        ("from = 'labs'", JobFault::NoTable),
        ("from = 'visits'\nby = [{ column = 'ward' }]", JobFault::NoColumn),
        ("from = 'visits'\nby = [{ column = 'patient_id' }]", JobFault::Identifies),
        ("from = 'visits'\npatient = 'glucose'", JobFault::Question),
    ] {
        study.submit(&format!("kind = 'table'\ntitle = 't'\n{rest}"));
        study.until(|job| job.end.is_some());
        let job = study.job();
        assert_eq!(job.end, Some(JobEnd::Failed(JobFault::FewHospitals)), "{rest}");
        assert_eq!(job.dropped.into_values().collect::<Vec<_>>(), [fault], "{rest}");
    }
    study.submit(BY_SEX);
    study.until(|job| job.round == 2);
    study.chain().apply_action(&key(ASKER), RequestCancel { request: study.id });
    study.turn();
    assert_eq!(study.job().end, Some(JobEnd::Failed(JobFault::NotGranted)));
}

#[test]
fn a_contract_that_asks_for_noise_gets_no_more_exactness_than_is_paid_for() {
    let mut study = Study::new(1, AnswerRules { noise: true, hospitals: 1, ..RULES });
    let noisy = |epsilon| {
        format!("kind = 'table'\ntitle = 't'\nfrom = 'visits'\nprivacy = {{ epsilon = {epsilon} }}")
    };
    for question in [BY_SEX, &noisy("1.5")] {
        study.submit_with(question, 1_000_000);
        study.until(|job| job.end.is_some());
        assert_eq!(study.job().dropped, [(member(1), JobFault::Budget)].into());
    }
    study.submit(&noisy("1.0"));
    let check: Value = serde_json::from_str(&study.open(&secret()).unwrap().check).unwrap();
    let budget = study.chain().latest::<Budget>(&ObjectRef::dataset(study.datasets[0])).unwrap();
    assert_eq!((check["epsilon"].as_u64(), budget.value.spent), (Some(1_000_000), 1_000_000));
}

#[test]
fn a_question_cannot_read_a_column_whose_class_is_not_granted() {
    let mut study = Study::new(3, RULES);
    let folder = study.folder(2).join("plans/classes");
    std::fs::create_dir_all(&folder).unwrap();
    std::fs::write(folder.join(format!("{LABEL}.toml")), "['*']\nsex = ['restricted']").unwrap();
    study.submit(BY_SEX);
    study.until(|job| job.end.is_some());
    assert_eq!(study.job().dropped, [(member(2), JobFault::NoColumn)].into());
}

#[test]
fn a_question_cannot_read_a_variable_that_is_removed_new_or_not_granted() {
    let (mut study, export) = (Study::new(3, RULES), crate::variables::long("@,T5,44.4,\n"));
    for number in 1..=3 {
        let (folder, (name, text)) = (study.folder(number), &export.files[0]);
        std::fs::create_dir_all(folder.join("plans/schemas")).unwrap();
        std::fs::write(folder.join("data").join(name), text).unwrap();
        let dictionary = folder.join(format!("plans/schemas/{LABEL}.toml"));
        std::fs::write(dictionary, export.dictionary.to_toml()).unwrap();
    }
    study.turn();
    let by = |column| BY_SEX.replace("visits", "facts").replace("sex", column);
    study.submit(&by("item"));
    let cells = study.answer()["cells"].to_string();
    assert_eq!(["T1", "T5", "T7", "T8"].map(|it| cells.contains(it)), [true, false, false, false]);
    study.submit(&by("arm"));
    assert!(study.answer()["cells"].to_string().contains("left"));
    study.submit(&by("q"));
    study.until(|job| job.end.is_some());
    assert_eq!(study.job().dropped.values().next(), Some(&JobFault::NoColumn));
}

#[test]
fn a_held_answer_outlasts_restarts_and_timeouts_and_is_delivered_as_reviewed() {
    let mut study = Study::held();
    let held = |study: &Study, number| {
        held_answer(&study.folder(number).join("custodian"), study.id, &study.job()).unwrap()
    };
    let seen = held(&study, 1).unwrap();
    assert_eq!(seen.reasons[0].code, "earlier");
    for number in 1..=3 {
        study.start(number);
        study.turn();
        study.chain().wait_ms(3 * DAY_MS);
        study.turn();
        assert_eq!(held(&study, number).unwrap().answer, seen.answer);
        study.review(number, true);
    }
    assert_eq!(study.open(&secret()).unwrap().answer, seen.answer);
    assert!(study.job().dropped.is_empty() && held(&study, 1).is_none());
}

#[test]
fn a_refused_answer_is_destroyed_and_held_again_when_asked_again() {
    let mut study = Study::held();
    study.review(2, false);
    study.turn();
    for number in 1..=3 {
        let answers = study.folder(number).join("custodian/answers");
        assert!(!answers.join(study.id.to_string()).exists());
    }
    study.submit(&reworded(MODEL));
    study.until(Job::is_held);
    study.turn();
    assert!(study.reasons().contains(&"earlier".to_owned()));
}

#[test]
fn an_objection_during_the_review_voids_the_answer_and_its_votes() {
    let mut study = Study::held();
    study.object(1, 4);
    (1..=3).for_each(|number| study.review(number, true));
    study.until(Job::is_held);
    assert_eq!((study.job().attempt, study.job().awaited().len()), (2, 3));
}

#[test]
fn cell_key_noise_is_the_same_in_every_job_and_after_a_restart() {
    let mut study = Study::under(3, AnswerPlan::CellKey(RULES));
    let question = format!("{BY_SEX}\nmeasure = [{{ column = 'age' }}]");
    study.submit(&question);
    let first = study.answer();
    assert_eq!(first["rules"]["name"], "cell-key");
    (1..=3).for_each(|number| study.start(number));
    // Under another title, the same data are counted again.
    study.submit(&question.replace("title = 't'", "title = 'again'"));
    let again = study.answer();
    assert!(again["title"] == "again" && again["cells"] == first["cells"]);
    let mut exact = Study::new(3, RULES);
    exact.submit(&question);
    assert_ne!(exact.answer()["cells"], first["cells"]);
}

#[test]
fn every_owner_sees_the_questions_below_the_minimum() {
    let mut study = Study::new(3, RULES);
    let (few, mut ids) = ("where = [{ column = 'age', is = '42' }]", Vec::new());
    for question in [BY_SEX.to_owned(), format!("{BY_SEX}\n{few}"), format!("{MODEL}\n{few}")] {
        study.submit(&question);
        study.finish();
        ids.insert(0, study.id);
    }
    study.turn();
    for number in 1..=3 {
        let small = small_selections(&study.folder(number).join("custodian")).unwrap();
        assert_eq!((small[0].recipient, &small[0].jobs[..]), (member(ASKER), &ids[..2]));
    }
}

#[test]
fn consent_and_classes_apply_to_every_table_of_an_analysis_set() {
    let query = "kind = 'table'\ntitle = 't'\nfrom = 'study'\n\
        by = [{ column = 'treated', bands = [1] }]\n\
        [analysis-set]\nname = 'study'\nfrom = 'visits'\n\
        variables = [{ name = 'treated', sql = 'SELECT count(dose) > 0 FROM drugs' }]\n\
        tables.visits.columns = { sex = 'text' }\ntables.drugs.columns = { dose = 'number' }";
    let classify = |study: &Study, number, class| {
        let folder = study.folder(number).join("plans/classes");
        std::fs::create_dir_all(&folder).unwrap();
        let text = format!("['*']\npatient_id = ['demographics']\ndose = ['{class}']");
        std::fs::write(folder.join(format!("{LABEL}.toml")), text).unwrap();
    };
    let mut study = Study::new(3, RULES);
    (1..=3).for_each(|number| classify(&study, number, "observations"));
    (1..=2).for_each(|number| study.object(number, number));
    study.submit(query);
    study.until(Job::is_held);
    (1..=3).for_each(|number| study.review(number, true));
    assert_eq!(patients(&study.answer()), [Some(118), Some(79), Some(39)]);
    classify(&study, 2, "restricted");
    study.submit(query);
    study.until(|job| job.end.is_some());
    assert_eq!(study.job().dropped, [(member(2), JobFault::NoColumn)].into());
}

#[test]
fn a_papers_analyses_take_one_request_and_one_review() {
    let mut study = Study::new(3, RULES);
    let nobody = "title = 'nobody'\nwhere = [{ column = 'age', from = 500 }]";
    study.submit(&[BY_SEX, MODEL, nobody].join("\n[[analysis]]\n"));
    study.until(Job::is_held);
    study.turn();
    (1..=3).for_each(|hospital| study.review(hospital, true));
    let answer = study.answer();
    assert_eq!(patients(&answer), [Some(120), Some(60), Some(60)]);
    assert_eq!(answer["analyses"][0]["patients"], 120);
    assert!(answer["analyses"][1]["refused"].is_object());
}
