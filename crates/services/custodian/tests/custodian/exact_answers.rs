//! A delivery that its recipient could subtract from an exact answer.

use medveil_custodian::project::Note;
use medveil_jobs::Query;
use medveil_ledger::action::{JobSubmit, RequestVote};
use medveil_ledger::answer_rules::{AnswerPlan, AnswerRules, Preset};
use medveil_ledger::state::job::{Job, JobEnd};
use medveil_ledger::terms::ReleaseModel;
use medveil_ledger::{Digest, RequestId};
use medveil_vault::committee::OneTimeSecret;

use crate::common::key;
use crate::projects::order;
use crate::recipients::{attempt, everybody, hospital};
use crate::restores::lose_folder;
use crate::world::*;

const RULES: AnswerRules =
    AnswerRules { preset: Preset::Cms, hospitals: 1, noise: false, patience_s: 600 };
const EXACT: AnswerPlan = AnswerPlan::Exact(RULES);
const REFUSED: Option<&str> = Some("custodian.exact_answer");

/// Gives the researcher the number of women among all who have not objected. Their numbers are
/// even.
fn count_women(world: &World, plan: AnswerPlan) {
    let mut terms = research(&world.chain(), [world.dataset]);
    (terms.plan, terms.release) = (plan.to_digest(), ReleaseModel::Enclave);
    everybody(&mut terms);
    let contract = world.chain().publish(HOSPITAL, "queries", terms);
    let text =
        "kind = 'table'\ntitle = 't'\nfrom = 'visits'\nwhere = [{ column = 'sex', is = 'F' }]";
    let question = Query::parse(text).unwrap().to_json();
    let mut ask = ask(contract, [world.dataset]);
    ask.query = JobSubmit::query(&question);
    let reader = Digest(OneTimeSecret::from_bytes(&[9; 32]).key().0);
    world.chain().apply_action(&key(RESEARCHER), JobSubmit { ask, question, reader });
    let id = RequestId(world.chain().last_transaction().0);

    let (mut keeper, job) = (world.keeper(), || world.chain().latest::<Job>(&id).unwrap().value);
    for _ in 0..30 {
        keeper.turn().unwrap();
        if job().is_held() && !job().awaited().is_empty() {
            let vote = RequestVote { request: job().review_id(id), approve: true };
            world.chain().apply_action(&key(HOSPITAL), vote);
        }
    }
    assert!(matches!(job().end, Some(JobEnd::Answered(_))), "{:?}", job());
}

fn refusal(world: &World) -> Option<String> {
    attempt(world, "records", |_| {}).1
}

#[test]
fn a_delivery_does_not_lack_only_a_few_of_those_whom_an_exact_query_could_select() {
    let world = hospital(100, |number| *number != 2);
    count_women(&world, EXACT);
    assert_eq!(refusal(&world).as_deref(), REFUSED);
}

#[test]
fn a_delivery_is_not_nearly_the_group_behind_an_exact_figure() {
    let world = hospital(100, |number| number % 2 == 0 && *number != 2);
    count_women(&world, EXACT);
    assert_eq!(refusal(&world).as_deref(), REFUSED);
}

#[test]
fn an_answer_with_noise_or_about_the_same_patients_stops_no_delivery() {
    let world = hospital(100, |number| *number != 2);
    count_women(&world, AnswerPlan::CellKey(RULES));
    assert_eq!(refusal(&world), None);

    let world = hospital(100, |_| true);
    count_women(&world, EXACT);
    assert_eq!(refusal(&world), None);
}

#[test]
fn a_restored_node_still_compares_a_delivery_with_an_answer_that_it_has_lost() {
    let world = hospital(100, |number| *number != 2);
    count_women(&world, EXACT);
    lose_folder(&world);
    world.keeper().turn().unwrap();
    assert_eq!(refusal(&world).as_deref(), REFUSED);
}

#[test]
fn newcomers_wait_who_would_isolate_a_few_and_a_withdrawal_does_not() {
    let mut world = hospital(100, |number| *number <= 60);
    count_women(&world, EXACT);
    let (project, failure) = attempt(&world, "records", |_| {});
    assert_eq!(failure, None);

    for number in 61..=97 {
        world.enrol(&mut world.keeper(), number);
        world.consent(number);
    }
    world.withdraw(1);
    order(&world, project);
    world.keeper().turn().unwrap();
    let note = Note::read(&world.release_folder(project, 2)).unwrap();
    assert_eq!(note.held_back.as_deref(), REFUSED);
    assert_eq!(world.posted(project).unwrap().value.figures.patients, 59);
}
