//! Tests of JOB-1 to JOB-11: federated queries.

use medveil_ledger::action::*;
use medveil_ledger::answer_rules::{AnswerPlan, AnswerRules, Circumstance, Preset};
use medveil_ledger::measure::SuspendOrganisation;
use medveil_ledger::state::budget::Budget;
use medveil_ledger::state::contract::Standing;
use medveil_ledger::state::destruction::Destruction;
use medveil_ledger::state::job::{Answered, Job, JobEnd, JobFault, Joined};
use medveil_ledger::terms::{ConsentMode, ReleaseModel, Terms};
use medveil_ledger::vocabulary::{DataClass, Effect, Provision, Purpose};
use medveil_ledger::*;

use crate::common::{Chain, MEMBERS, grounds, key, organisation};
use crate::scene::{ask, figures, permit, research, set};

const RULES: AnswerRules =
    AnswerRules { preset: Preset::Cms, hospitals: 3, noise: false, patience_s: 60 };
const MESSAGE: Digest = Digest([0x30; 32]);
pub const ANSWER: Answered =
    Answered { message: Digest([0x31; 32]), output: Digest([0x32; 32]), check: Digest([0x33; 32]) };

/// The member that asks. Members 1 to 4 have the data.
const ASKER: u8 = 5;

pub fn joined(cohort_at: u64) -> Joined {
    Joined { seal: Digest([1; 32]), mask: Digest([2; 32]), dataset_version: 1, cohort_at }
}

fn member(number: u8) -> OrganisationId {
    organisation(MEMBERS[usize::from(number) - 1])
}

struct Study {
    chain: Chain,
    datasets: Vec<DatasetId>,
    contract: ContractId,
    id: RequestId,
}

impl Study {
    /// Four hospitals with a contract for jobs, about all patients who have not objected.
    fn under(change: impl FnOnce(&mut Terms)) -> Study {
        let mut chain = Chain::under_rules_2();
        let datasets: Vec<DatasetId> = (1..=4).map(|member| chain.dataset(member)).collect();
        let mut terms = research(&chain, datasets.clone());
        (terms.plan, terms.release) = (RULES.plan(), ReleaseModel::Enclave);
        terms.consent = ConsentMode::OptOut;
        change(&mut terms);
        let contract = chain.publish(1, "joint", terms);
        for member in 2..=4 {
            chain.apply_action(&key(member), ContractCountersign { contract, revision: 1 });
        }
        Study { chain, datasets, contract, id: RequestId([0; 32]) }
    }

    fn question(&self, hospitals: usize) -> JobSubmit {
        let question = r#"{"kind":"table"}"#.to_owned();
        let mut ask = ask(self.contract, self.datasets[..hospitals].to_vec());
        ask.query = JobSubmit::query(&question);
        JobSubmit { ask, question, reader: Digest([3; 32]) }
    }

    fn submit(mut self, question: JobSubmit) -> Study {
        self.chain.apply_action(&key(ASKER), question);
        self.id = RequestId(self.chain.last_transaction().0);
        self
    }

    fn granted(hospitals: usize) -> Study {
        let study = Study::under(|_| {});
        let question = study.question(hospitals);
        study.submit(question)
    }

    fn job(&self) -> Job {
        self.chain.latest::<Job>(&self.id).unwrap().value
    }

    fn parties(&self) -> Vec<u8> {
        (1..=4).filter(|number| self.job().hospitals.contains_key(&member(*number))).collect()
    }

    fn combiner(&self) -> u8 {
        (1..=4).find(|number| self.job().combiner == Some(member(*number))).unwrap()
    }

    fn other(&self) -> u8 {
        self.parties().into_iter().find(|number| *number != self.combiner()).unwrap()
    }

    fn join(&self) -> Action {
        JobJoin { job: self.id, attempt: self.job().attempt, with: joined(self.chain.height) }
            .into()
    }

    fn share(&self, number: u8) -> Action {
        let Job { attempt, round, .. } = self.job();
        JobShare { job: self.id, attempt, round, message: Digest([number; 32]) }.into()
    }

    fn combine(&self, outcome: Combined) -> Action {
        let Job { attempt, round, .. } = self.job();
        JobCombine { job: self.id, attempt, round, outcome }.into()
    }

    fn dropping(&self, number: u8, cause: JobFault) -> Action {
        let Job { attempt, round, .. } = self.job();
        JobDrop { job: self.id, attempt, round, hospital: member(number), cause }.into()
    }

    fn act(&mut self, number: u8, action: impl FnOnce(&Study) -> Action) {
        let action = action(self);
        self.chain.apply_action(&key(number), action);
    }

    fn refused(&mut self, number: u8, action: impl FnOnce(&Study) -> Action) -> String {
        let action = action(self);
        self.chain.refused(&key(number), action).name.into_owned()
    }

    fn all_join(&mut self) {
        self.parties().into_iter().for_each(|number| self.act(number, Study::join));
    }

    fn all_share(&mut self) {
        self.parties().into_iter().for_each(|number| self.act(number, |it| it.share(number)));
    }

    fn hold(&mut self) {
        self.all_join();
        self.all_share();
        let held = Combined::Answer(Answered::held(MESSAGE, ANSWER.output));
        self.act(self.combiner(), |study| study.combine(held));
    }

    fn held(hospitals: usize) -> Study {
        let mut study = Study::granted(hospitals);
        study.chain.adopt_newest_rules();
        study.hold();
        study
    }

    fn vote(&self, approve: bool) -> Action {
        RequestVote { request: self.job().review_id(self.id), approve }.into()
    }

    fn spent(&self) -> u64 {
        self.chain.latest::<Budget>(&ObjectRef::contract(self.contract)).unwrap().value.spent
    }
}

#[test]
fn the_key_of_a_job_is_ordered_once_serves_nothing_else_and_ends_with_it() {
    let order = |it: &Study| JobKey { job: it.id, attempt: 1 }.into();
    assert_eq!(Study::granted(3).refused(1, order), "job.class");
    let genomic = |hospitals: u8| {
        let study = Study::under(|terms| {
            terms.classes = set([DataClass::Genomics]);
            terms.plan = AnswerRules { hospitals, ..RULES }.plan();
        });
        let mut question = study.question(hospitals.into());
        question.ask.classes = set([DataClass::Genomics]);
        study.submit(question)
    };
    assert_eq!(genomic(1).refused(1, order), "job.hospitals");
    let mut study = genomic(3);
    assert_eq!(study.refused(4, order), "job.no_part");
    study.act(1, order);
    assert_eq!(study.refused(2, order), "job.turn");
    let id = JobKey::study(study.id);
    assert_eq!(study.refused(1, |_| crate::studies::contribute(id, 1, 1).into()), "study.people");
    assert_eq!(study.refused(1, |_| StudyClose { study: id }.into()), "study.not_yours");
    study.act(1, |it| it.dropping(1, JobFault::Source));
    assert!(study.chain.latest::<state::study::Study>(&id).unwrap().value.closed.is_some());
}

#[test]
fn a_job_goes_through_rounds_to_an_answer_and_orders_destruction() {
    let mut study = Study::granted(4);
    let submitted = ["request.submitted", "request.granted", "job.submitted"];
    assert_eq!(study.chain.last_kinds(3), submitted);
    study.all_join();
    study.all_share();
    study.act(study.combiner(), |it| it.combine(Combined::Call(MESSAGE)));
    assert_eq!(study.job().sender(&MESSAGE), Some(member(study.combiner())));
    study.all_share();
    assert_eq!(study.job().sender(&ANSWER.message), None);
    study.act(study.combiner(), |it| it.combine(Combined::Answer(ANSWER)));
    let ended = ["job.answered", "request.ended", "destruction.ordered"];
    assert_eq!(study.chain.last_kinds(3), ended);
    assert_eq!((study.job().end, study.job().round), (Some(JobEnd::Answered(ANSWER)), 2));
    assert_eq!(study.job().sender(&ANSWER.message), Some(member(study.combiner())));
    assert_eq!(study.refused(1, |it| it.share(1)), "job.over");
    // The answer stays paid for.
    let cancel = |it: &Study| RequestCancel { request: it.id }.into();
    assert_eq!((study.refused(ASKER, cancel), study.spent()), ("request.status".into(), 1_000_000));
    study.act(2, |it| DestructionAttest { object: ObjectRef::request(it.id) }.into());
}

#[test]
fn a_job_that_does_not_fit_its_contract_is_refused() {
    let mut study = Study::under(|_| {});
    assert_eq!(study.refused(ASKER, |it| it.question(2).into()), "job.hospitals");
    assert_eq!(study.refused(ASKER, |it| it.question(1).into()), "job.hospitals");
    assert_eq!(study.refused(3, |it| it.question(4).into()), "job.datasets");
    assert_eq!(study.refused(6, |it| it.question(4).into()), "decision.recipient");
    let other = |it: &Study| JobSubmit { question: "{}".into(), ..it.question(4) }.into();
    assert_eq!(study.refused(ASKER, other), "job.question");
    assert_eq!(study.refused(1, |it| JobClose { job: it.id }.into()), "job.unknown");

    let mut study = Study::under(|terms| terms.plan = crate::scene::PLAN);
    assert_eq!(study.refused(ASKER, |it| it.question(4).into()), "job.contract");

    let mut study = Study::under(|terms| terms.plan = AnswerRules { noise: true, ..RULES }.plan());
    let mut exact = study.question(4);
    exact.ask.epsilon = 0;
    assert_eq!(study.refused(ASKER, |_| exact.into()), "job.noise");

    // Where one hospital may answer alone, two still may not.
    let alone = AnswerRules { hospitals: 1, ..RULES };
    let mut study = Study::under(|terms| terms.plan = alone.plan());
    assert_eq!(study.refused(ASKER, |it| it.question(2).into()), "job.hospitals");
    study.act(ASKER, |it| it.question(1).into());
}

#[test]
fn a_sensitive_case_asks_for_larger_groups_and_says_why() {
    assert_eq!(Study::granted(3).job().fewest, 11);
    let study = Study::under(|terms| terms.classes = set([DataClass::Genomics]));
    let mut question = study.question(3);
    question.ask.classes = set([DataClass::Genomics]);
    let job = study.submit(question).job();
    assert_eq!((job.fewest, job.circumstances), (17, [Circumstance::Sensitive].into()));
}

#[test]
fn nothing_happens_before_the_committee_approves_or_while_a_freeze_lasts() {
    let study = Study::under(|terms| {
        terms.approvals = terms::Approvals { committee: set([member(6)]), needed: 1 };
    });
    let question = study.question(3);
    let mut study = study.submit(question);
    assert_eq!(study.refused(1, Study::join), "request.status");
    study.act(6, |it| RequestVote { request: it.id, approve: true }.into());
    study.all_join();
    let contract = study.contract;
    study.act(1, |_| ContractSetStanding { contract, standing: Standing::Frozen }.into());
    assert_eq!(study.refused(2, |it| it.share(2)), "decision.standing");
    study.act(1, |_| ContractSetStanding { contract, standing: Standing::Open }.into());
    study.act(2, |it| it.share(2));
    study.chain.enact(SuspendOrganisation { organisation: member(ASKER), grounds: grounds() });
    assert_eq!(study.refused(3, |it| it.share(3)), "job.recipient");
}

#[test]
fn each_step_is_taken_once_and_in_its_turn() {
    let mut study = Study::granted(3);
    assert_eq!(study.refused(4, Study::join), "job.no_part");
    assert_eq!(study.refused(1, |it| it.share(1)), "job.turn");
    let release = |it: &Study| {
        let figures = state::release::Figures { plan: RULES.plan(), ..figures(&it.chain) };
        ReleasePost { request: it.id, dataset: it.datasets[0], version: 1, figures }.into()
    };
    assert_eq!(study.refused(1, release), "job.no_release");
    study.all_join();
    let (combiner, other) = (study.combiner(), study.other());
    study.act(other, |it| it.share(other));
    assert_eq!(study.job().sender(&Digest([other; 32])), None, "not before all have posted");
    assert_eq!(study.refused(other, |it| it.share(other)), "job.turn");
    let answer = |it: &Study| it.combine(Combined::Answer(ANSWER));
    assert_eq!(study.refused(combiner, answer), "job.turn");
    for number in (1..=3).filter(|number| *number != other) {
        study.act(number, |it| it.share(number));
    }
    assert_eq!(study.job().sender(&Digest([other; 32])), Some(member(other)));
    assert_eq!(study.refused(other, answer), "job.turn");
}

#[test]
fn a_silent_hospital_is_dropped_in_time_and_another_one_combines_exact_sums() {
    let study = Study::under(|_| {});
    let mut exact = study.question(4);
    exact.ask.epsilon = 0;
    let mut study = study.submit(exact);
    study.all_join();
    study.all_share();
    let (first, silent) = (study.combiner(), study.other());
    study.act(first, |it| it.combine(Combined::Call(MESSAGE)));
    for number in (1..=4).filter(|number| *number != silent) {
        study.act(number, |it| it.share(number));
    }
    assert_eq!(study.refused(first, |it| it.dropping(silent, JobFault::Silent)), "job.early");
    study.chain.wait_ms(60_000);
    let punctual = (1..=4).find(|number| ![first, silent].contains(number)).unwrap();
    assert_eq!(study.refused(first, |it| it.dropping(punctual, JobFault::Silent)), "job.turn");
    study.act(first, |it| it.dropping(silent, JobFault::Silent));
    assert_eq!(study.chain.last_kinds(2), ["job.dropped", "job.restarted"]);
    assert_eq!(study.refused(silent, Study::join), "job.no_part");
    study.all_join();
    assert_ne!(study.combiner(), first);

    study.all_share();
    let liar = study.other();
    study.act(study.combiner(), |it| it.dropping(liar, JobFault::BadMessage));
    assert_eq!(study.job().end, Some(JobEnd::Failed(JobFault::FewHospitals)));
    assert_eq!(study.job().dropped[&member(liar)], JobFault::BadMessage);
}

#[test]
fn an_objection_before_the_answer_begins_another_attempt() {
    let mut study = Study::granted(3);
    for number in 1..=3 {
        study.all_join();
        study.all_share();
        let patient = study.chain.patient(2, number);
        let permit = permit(&study.chain, Purpose::HealthResearch);
        study.chain.consent(patient, number, Provision { effect: Effect::Deny, ..permit });
        study.act(study.combiner(), |it| it.combine(Combined::Answer(ANSWER)));
        assert_eq!((study.job().end, study.job().sender(&ANSWER.message)), (None, None));
    }
    // Each hospital has seen a sum by now, and would see the difference of one patient.
    study.all_join();
    assert_eq!(study.job().end, Some(JobEnd::Failed(JobFault::Attempts)));
}

#[test]
fn noise_is_paid_for_again_in_each_attempt_after_a_sum() {
    let study = Study::under(|terms| terms.epsilon.total = 1_500_000);
    let question = study.question(4);
    let mut study = study.submit(question);
    study.all_join();
    study.all_share();
    study.act(study.combiner(), |it| it.dropping(it.combiner(), JobFault::Source));
    let failed = Some(JobEnd::Failed(JobFault::Budget));
    assert_eq!((study.job().end, study.spent()), (failed, 1_000_000));

    for (has_sum, spent) in [(false, 1_000_000), (true, 2_000_000)] {
        let mut study = Study::granted(4);
        study.all_join();
        if has_sum {
            study.all_share();
        }
        study.act(study.combiner(), |it| it.dropping(it.combiner(), JobFault::Source));
        assert_eq!((study.job().attempt, study.spent()), (2, spent));
    }
}

#[test]
fn with_noise_a_hospital_that_leaves_costs_a_round_and_its_consents_still_count() {
    for has_objection in [false, true] {
        let mut study = Study::granted(4);
        study.all_join();
        study.all_share();
        let (combiner, gone) = (study.combiner(), study.other());
        study.act(combiner, |it| it.combine(Combined::Call(MESSAGE)));
        study.act(combiner, |it| it.share(combiner));
        study.act(gone, |it| it.dropping(gone, JobFault::Source));
        assert_eq!(study.job().sender(&Digest([combiner; 32])), None, "the round is void");
        assert_eq!(study.refused(study.other(), |it| it.share(it.other())), "job.turn");
        study.act(combiner, |it| it.combine(Combined::Call(MESSAGE)));
        assert_eq!(study.refused(gone, |it| it.share(gone)), "job.no_part");
        study.all_share();
        if has_objection {
            let patient = study.chain.patient(gone, 1);
            let permit = permit(&study.chain, Purpose::HealthResearch);
            study.chain.consent(patient, 1, Provision { effect: Effect::Deny, ..permit });
        }
        study.act(combiner, |it| it.combine(Combined::Answer(ANSWER)));
        let Job { attempt, round, end, .. } = study.job();
        let expected = match has_objection {
            false => (1, 3, Some(JobEnd::Answered(ANSWER)), 1_000_000),
            true => (2, 0, None, 2_000_000),
        };
        assert_eq!((attempt, round, end, study.spent()), expected);
    }
}

#[test]
fn only_the_datasets_in_an_answer_are_charged() {
    let price = terms::Price { fen: 400, organisations: [(member(1), 10_000)].into(), patients: 0 };
    let mut study = Study::under(|terms| terms.price = price);
    let tariff = TariffSet {
        contract: study.contract,
        clearer: member(1),
        access_fen: 0,
        credit_fen: 400,
        reward: state::tariff::Reward::Payment,
        period_ms: 0,
    };
    study.act(1, |_| tariff.into());
    let question = study.question(4);
    let mut study = study.submit(question);
    study.act(4, |it| it.dropping(4, JobFault::FewPatients));
    study.all_join();
    study.all_share();
    study.act(study.combiner(), |it| it.combine(Combined::Answer(ANSWER)));
    let charged = study.chain.events.iter().filter(|event| event.kind == "use.charged");
    let fen: Vec<_> = charged.map(|event| event.fact("fen")).collect();
    assert_eq!(fen, [Some(&FactValue::Number(100)); 3]);
}

#[test]
fn a_job_without_a_sum_costs_nothing_and_a_cancelled_one_is_closed() {
    let mut study = Study::granted(3);
    study.act(2, |it| it.dropping(2, JobFault::NoColumn));
    assert_eq!((study.job().end, study.spent()), (Some(JobEnd::Failed(JobFault::FewHospitals)), 0));

    let question = study.question(3);
    let mut study = study.submit(question);
    let close = |it: &Study| JobClose { job: it.id }.into();
    assert_eq!(study.refused(1, close), "job.open");
    study.act(ASKER, |it| RequestCancel { request: it.id }.into());
    study.act(1, close);
    assert_eq!((study.job().end, study.spent()), (Some(JobEnd::Failed(JobFault::NotGranted)), 0));
    assert!(study.chain.latest::<Destruction>(&ObjectRef::request(study.id)).is_some());
}

#[test]
fn cancelling_after_a_sum_gives_no_epsilon_back() {
    let mut study = Study::granted(3);
    study.all_join();
    study.all_share();
    let spent = study.spent();
    study.act(ASKER, |it| RequestCancel { request: it.id }.into());
    assert!(spent > 0 && study.spent() == spent);
}

#[test]
fn a_job_is_granted_only_if_the_use_of_every_dataset_can_be_paid() {
    let price = terms::Price { fen: 400, organisations: [(member(1), 10_000)].into(), patients: 0 };
    let mut study = Study::under(|terms| terms.price = price);
    let tariff = TariffSet {
        contract: study.contract,
        clearer: member(1),
        access_fen: 10,
        credit_fen: 430,
        reward: state::tariff::Reward::Payment,
        period_ms: 0,
    };
    study.act(1, |_| tariff.into());
    assert_eq!(study.refused(ASKER, |it| it.question(4).into()), "payment.funds");
    study.act(ASKER, |it| it.question(3).into());
}

#[test]
fn a_job_stops_when_its_recipient_turns_out_to_be_abroad() {
    let mut study = Study::granted(3);
    let abroad = set([member(ASKER)]);
    let regime = state::export::Regime { abroad, ..crate::export::law() };
    study.act(7, |_| ExportSetRule { version: 1, regime }.into());
    assert_eq!(study.refused(1, Study::join), "export.undeclared");
}

#[test]
fn cell_key_needs_rules_3_and_is_never_read_as_an_exact_preset() {
    let plan = AnswerPlan::CellKey(RULES).to_digest();
    assert_eq!(AnswerRules::of_plan(plan), None);
    assert_eq!(AnswerPlan::parse(plan), Some(AnswerPlan::CellKey(RULES)));
    let mut study = Study::under(|terms| terms.plan = plan);
    assert_eq!(study.refused(ASKER, |study| study.question(3).into()), "job.contract");
    study.chain.adopt_newest_rules();
    study.act(ASKER, |study| study.question(3).into());
}

#[test]
fn rules_2_hold_no_answer() {
    let mut study = Study::granted(3);
    study.hold();
    assert!(matches!(study.job().end, Some(JobEnd::Answered(_))));
}

#[test]
fn a_held_answer_waits_without_a_timeout_until_every_hospital_releases_it() {
    let mut study = Study::held(3);
    let answer = |study: &Study| study.combine(Combined::Answer(ANSWER));
    study.act(1, |study| study.vote(true));
    study.chain.wait_ms(86_400_000);
    assert_eq!(study.refused(1, |study| study.dropping(2, JobFault::Silent)), "job.turn");
    assert_eq!(study.refused(2, |study| study.share(2)), "job.turn");
    assert_eq!(study.refused(study.combiner(), answer), "job.turn");
    assert_eq!(study.refused(ASKER, |study| study.vote(true)), "job.no_part");
    assert_eq!(study.refused(1, |study| study.vote(true)), "request.already_voted");
    let late = RequestVote { request: study.id, approve: true };
    assert_eq!(study.refused(2, |_| late.into()), "request.status");
    (2..=3).for_each(|number| study.act(number, |study| study.vote(true)));
    for other in [Combined::Call(MESSAGE), Combined::Answer(Answered { output: MESSAGE, ..ANSWER })]
    {
        assert_eq!(study.refused(study.combiner(), |study| study.combine(other)), "job.turn");
    }
    study.act(study.combiner(), answer);
    assert_eq!(study.job().end, Some(JobEnd::Answered(ANSWER)));
}

#[test]
fn one_hospital_refuses_a_held_answer_even_after_approving_it() {
    let mut study = Study::held(3);
    study.act(2, |study| study.vote(true));
    study.act(2, |study| study.vote(false));
    let job = study.job();
    assert_eq!(job.end, Some(JobEnd::Failed(JobFault::Disclosure)));
    assert_eq!((job.refused_by(), job.sender(&MESSAGE)), (Some(member(2)), None));
}

#[test]
fn a_vote_on_one_attempt_does_not_release_the_answer_of_the_next() {
    let mut study = Study::held(4);
    let stale = study.vote(true);
    study.act(1, |study| study.vote(true));
    study.act(4, |study| study.dropping(4, JobFault::Source));
    study.hold();
    assert_eq!(study.refused(2, |_| stale), "job.turn");
    assert_eq!(study.job().awaited().len(), 3);
}
