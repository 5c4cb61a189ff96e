//! Views: what they offer succeeds, and everything else is refused.

use std::collections::BTreeSet;

use medveil_ledger::action::*;
use medveil_ledger::state::contract::Contract;
use medveil_ledger::state::destruction::DestructionCause;
use medveil_ledger::state::project::{PatientChanges, Project};
use medveil_ledger::state::release::Release;
use medveil_ledger::terms::Approvals;
use medveil_ledger::view::{Stage, Step, View, Visitor, view};
use medveil_ledger::*;

use crate::common::*;
use crate::scene::*;

/// The owner, the applicant, the committee and an outsider.
const MEMBERS: [u8; 5] = [1, RESEARCHER, 6, 7, 4];

/// A delivered project whose committee has two members.
fn project(needed: u8) -> Granted {
    let committee = set([organisation("regulator-1"), organisation("regulator-2")]);
    let mut scene = granted_with(|terms| terms.approvals = Approvals { committee, needed });
    for member in 6..6 + needed {
        let vote = RequestVote { request: scene.request, approve: true };
        scene.chain.apply_action(&key(member), vote);
    }
    scene.chain.adopt_newest_rules();
    scene.released()
}

fn seen_by(chain: &Chain, member: u8, object: ObjectRef, fetched: u64) -> View {
    let visitor = Visitor { account: chain.account(&key(member)), fetched };
    view(&chain.next_block(), &chain.state, object, Some(visitor)).unwrap().unwrap()
}

/// The outcome of a signed transaction, which is not kept.
fn outcome(chain: &Chain, member: u8, action: Action) -> Outcome {
    let signed = [chain.transaction(&key(member), action)];
    execute_block(&chain.next_block(), &signed, &chain.state).unwrap().receipts.remove(0).outcome
}

/// Something that happens to a project from outside its views. The ledger may refuse it.
fn disturb(scene: &mut Granted, draw: u64, requests: &mut Vec<RequestId>) {
    let contract = scene.chain.latest::<Contract>(&scene.contract).unwrap().value;
    let (frozen, release) = (ObjectRef::contract(scene.contract), scene.release);
    let is_frozen = scene.chain.latest::<state::freeze::Freeze>(&frozen);
    let is_frozen = is_frozen.is_some_and(|found| found.value.since.is_some());
    match draw % 12 {
        0..=2 => scene.chain.wait_ms((draw >> 8) % 90 * DAY_MS),
        3 if is_frozen => scene.chain.enact(measure::Unfreeze { object: frozen }),
        3 => scene.chain.enact(measure::Freeze { object: frozen, grounds: grounds() }),
        4 if draw & 0x300 == 0 => {
            let (label, revision, mut terms) =
                (contract.label, contract.revision + 1, contract.terms);
            terms.rate.per_account += 1;
            scene.chain.submit(&key(1), ContractPublish { label, revision, terms });
        }
        5 if draw & 0x300 == 0 => {
            let (object, cause) = (ObjectRef::release(release), DestructionCause::TermEnded);
            scene.chain.submit(&key(1), DestructionOrder { object, cause });
            scene.chain.submit(&key(RESEARCHER), DestructionAttest { object });
        }
        6 => {
            let ask = ask(scene.contract, [scene.dataset]);
            if scene.chain.submit(&key(RESEARCHER), RequestSubmit { ask }) == Outcome::Applied {
                requests.push(RequestId(scene.chain.last_transaction().0));
            }
        }
        7 => {
            let consent = scene.consents[0];
            scene.chain.submit_as(scene.patients[0], &wallet(1), ConsentWithdraw { consent });
        }
        _ => {
            let number = scene.chain.latest::<Release>(&release).unwrap().version + 1;
            let (post, patients) = (scene.post(number), PatientChanges::new(0, 0, 1));
            scene.chain.submit(&key(1), post);
            scene
                .chain
                .submit(&key(1), DeliveryDescribe { release, number, patients, risk_ppm: 0 });
        }
    }
}

#[test]
fn through_every_life_an_offered_step_succeeds_and_any_other_is_refused() {
    let (mut stages, mut taken) = (BTreeSet::new(), BTreeSet::new());
    for seed in 0..12_u8 {
        let (mut scene, mut fetched) = (project(1 + seed % 2), 0);
        let mut requests = vec![scene.request];
        for turn in 0..30_u8 {
            let digest = Digest::of("a life", &[&[seed, turn]]).0;
            let draw = u64::from_le_bytes(digest[..8].try_into().unwrap());
            let mut objects =
                vec![ObjectRef::contract(scene.contract), ObjectRef::release(scene.release)];
            objects.extend(requests.iter().copied().map(ObjectRef::request));

            let mut possible = Vec::new();
            for (object, member) in objects.iter().flat_map(|it| MEMBERS.map(|by| (*it, by))) {
                let View { stage, offers, .. } = seen_by(&scene.chain, member, object, fetched);
                stages.insert(stage);
                for offer in offers {
                    let expected =
                        offer.result.clone().map_or_else(Outcome::Refused, |_| Outcome::Applied);
                    let context = format!("seed {seed}, turn {turn}, {stage}, {}", offer.step);
                    assert_eq!(
                        outcome(&scene.chain, member, offer.action.clone()),
                        expected,
                        "{context}"
                    );
                    // A stage that says "stopped" never stands beside a way to get data.
                    if offer.result.is_ok()
                        && matches!(offer.step, Step::Fetch | Step::Order | Step::Renew)
                    {
                        let usable = [Stage::Approved, Stage::Delivered, Stage::DeletionDue];
                        assert!(usable.contains(&stage), "{context}");
                    }
                    // The steps that end a life wait until its last third.
                    let is_early = matches!(offer.step, Step::Close | Step::Withdraw) && turn < 20;
                    possible.extend((offer.result.is_ok() && !is_early).then_some((member, offer)));
                }
            }

            if digest[8].is_multiple_of(2) || possible.is_empty() {
                disturb(&mut scene, draw, &mut requests);
                continue;
            }
            let (member, offer) = possible.swap_remove(draw as usize % possible.len());
            scene.chain.apply_action(&key(member), offer.action);
            taken.insert(offer.step);
            if offer.step == Step::Fetch {
                fetched = scene.chain.latest::<Release>(&scene.release).unwrap().version;
            }
        }
    }

    for stage in [
        Stage::Frozen,
        Stage::Expired,
        Stage::Closed,
        Stage::ContractAmended,
        Stage::Withdrawn,
        Stage::DeletionDue,
        Stage::AccessEnded,
    ] {
        assert!(stages.contains(&stage), "{stage} was never reached: {stages:?}");
    }
    for step in [Step::Freeze, Step::Reopen, Step::Renew, Step::RefuseRenewal, Step::Fetch] {
        assert!(taken.contains(&step), "{step} was never taken: {taken:?}");
    }
}

#[test]
fn a_deletion_is_offered_only_for_a_fetched_delivery_or_from_the_list() {
    let mut scene = project(1);
    let (release, patients) = (scene.release, PatientChanges::new(0, 0, 1));
    scene.chain.apply_action(&key(1), scene.post(2));
    scene
        .chain
        .apply_action(&key(1), DeliveryDescribe { release, number: 2, patients, risk_ppm: 0 });
    let steps = |chain: &Chain, fetched| {
        let offers = seen_by(chain, RESEARCHER, ObjectRef::release(release), fetched).offers;
        Vec::from_iter(offers.into_iter().filter(|it| it.result.is_ok()).map(|it| it.step))
    };
    assert_eq!(steps(&scene.chain, 1), [Step::Fetch]);
    assert_eq!(steps(&scene.chain, 2), [Step::Fetch, Step::AttestFetched]);
    let object = ObjectRef::contract(scene.contract);
    scene.chain.enact(measure::Freeze { object, grounds: grounds() });
    assert_eq!(steps(&scene.chain, 1), [Step::AttestListed]);
}

#[test]
fn withdrawing_a_delivered_project_names_the_destruction_and_its_deadline() {
    let scene = project(1);
    let offers = seen_by(&scene.chain, RESEARCHER, ObjectRef::request(scene.request), 0).offers;
    let withdrawal = offers.into_iter().find(|offer| offer.step == Step::Withdraw).unwrap();
    let due_ms = scene.chain.now_ms() + 7 * DAY_MS;
    assert_eq!(withdrawal.result.unwrap().destroy_by_ms, Some(due_ms));
}

#[test]
fn a_renewal_is_refused_once_it_cannot_get_its_approvals() {
    let mut scene = project(1);
    let (project, chain) = (scene.request, &mut scene.chain);
    let (renew, refuse) =
        (|approve| ProjectRenew { project, approve }, ProjectRefuseRenewal { project });
    let is_pending =
        |chain: &Chain| chain.latest::<Project>(&project).unwrap().value.renewal.is_some();
    chain.wait_ms(100 * DAY_MS);
    assert_eq!(chain.refused(&key(6), refuse.clone()).name, "request.status");
    chain.apply_action(&key(RESEARCHER), renew(false));
    assert_eq!(chain.refused(&key(RESEARCHER), renew(false)).name, "request.status");
    assert_eq!(chain.refused(&key(RESEARCHER), refuse.clone()).name, "request.not_in_committee");

    chain.apply_action(&key(6), refuse.clone());
    assert!(is_pending(chain));
    assert_eq!(chain.refused(&key(6), renew(true)).name, "request.already_voted");
    chain.apply_action(&key(7), refuse);
    assert!(!is_pending(chain));
    assert_eq!(chain.last_kinds(1), ["project.renewal-refused"]);

    // The votes on one renewal do not count for the next.
    chain.apply_action(&key(RESEARCHER), renew(false));
    chain.apply_action(&key(6), renew(true));
    assert_eq!(chain.last_kinds(1), ["project.renewed"]);
}
