//! Hosted contracts: who decrypts, and what an output needs before it leaves.

use medveil_ledger::action::*;
use medveil_ledger::role::Capacity;
use medveil_ledger::state::destruction::DestructionCause;
use medveil_ledger::state::hosting::RunCounts;
use medveil_ledger::state::incident::IncidentCause;
use medveil_ledger::terms::{ExportRule, ReleaseModel, Terms};
use medveil_ledger::*;

use crate::common::*;
use crate::scene::*;

/// The keys of the host's administrator and runner. Other members' administrators review.
const HOST: u8 = 1;
const RUNNER: u8 = 30;
const REVIEWERS: [u8; 4] = [2, 4, 5, RESEARCHER];

#[test]
fn only_the_runner_decrypts_a_hosted_release() {
    let mut scene = hosted();
    let access = scene.access(1);
    for other in [RESEARCHER, HOST, 2] {
        assert_eq!(scene.chain.refused(&key(other), access.clone()).name, "hosting.runner_only");
    }
    scene.chain.apply_action(&key(RUNNER), access);
}

#[test]
fn a_contract_is_hosted_from_its_first_revision_or_never() {
    let Granted { mut chain, dataset, .. } = hosted();
    let (named, terms) = (staff(&chain, &REVIEWERS), exact(&chain, dataset));
    let (label, earlier) = (named.label, Slug::new("research").unwrap());
    let publish = |label, terms| Action::from(ContractPublish { label, revision: 2, terms });
    for (action, reason) in [
        (ContractHost { label: earlier, ..named.clone() }.into(), "hosting.none"),
        (publish(earlier, terms.clone()), "contract.risk"),
        (publish(label, research(&chain, [dataset])), "hosting.terms"),
        (publish(label, Terms { export: ExportRule::Assessed, ..terms }), "hosting.terms"),
        (ContractHost { runner: chain.account(&key(6)), ..named }.into(), "hosting.staff"),
        (staff(&chain, &[2, RUNNER]).into(), "hosting.staff"),
    ] {
        assert_eq!(chain.refused(&key(HOST), action).name, reason);
    }
}

#[test]
fn a_hosted_output_needs_the_signatures_of_two_reviewers_outside_the_team() {
    let mut scene = hosted();
    let stranger = RunStart { author: scene.chain.account(&key(2)), ..start(&scene, 1) };
    let (run, chain) = (started(&mut scene), &mut scene.chain);
    assert_eq!(chain.refused(&key(RUNNER), stranger).name, "project.not_in_team");
    for other in [RESEARCHER, RUNNER, HOST] {
        assert_eq!(chain.refused(&key(other), approve(run, 1)).name, "hosting.not_reviewer");
    }
    chain.apply_action(&key(2), approve(run, 1));
    assert_eq!(chain.refused(&key(2), approve(run, 1)).name, "hosting.not_awaited");
    assert_eq!(chain.refused(&key(RUNNER), RunRelease { run }).name, "hosting.unapproved");
    chain.apply_action(&key(4), approve(run, 2));
    assert_eq!(chain.refused(&key(RUNNER), RunRelease { run }).name, "hosting.unapproved");

    // The approval of a former reviewer no longer counts.
    chain.apply_action(&key(HOST), staff(chain, &[2, 5]));
    chain.apply_action(&key(5), approve(run, 1));
    chain.apply_action(&key(RUNNER), RunRelease { run });
    assert_eq!(chain.refused(&key(RUNNER), RunRelease { run }).name, "hosting.not_awaited");
    let counts = chain.latest::<RunCounts>(&scene.request).unwrap().value;
    assert_eq!(counts, RunCounts { started: 1, released: 1 });
}

#[test]
fn a_withdrawal_stops_even_an_approved_output_and_applies_to_the_next_run() {
    let mut scene = hosted();
    let (run, old, new) = (started(&mut scene), start(&scene, 1), start(&scene, 2));
    for reviewer in [2, 4] {
        scene.chain.apply_action(&key(reviewer), approve(run, 1));
    }
    let withdrawal = ConsentWithdraw { consent: scene.consents[0] };
    scene.chain.apply_as(scene.patients[0], &wallet(1), withdrawal);
    assert_eq!(scene.chain.refused(&key(RUNNER), RunRelease { run }).name, "release.stale");
    assert_eq!(scene.chain.refused(&key(RUNNER), old.clone()).name, "release.stale");

    let mut post = scene.post(2);
    post.figures.patients = 5;
    scene.chain.apply_action(&key(HOST), post);
    assert_eq!(scene.chain.refused(&key(RUNNER), RunRelease { run }).name, "hosting.outdated");
    assert_eq!(scene.chain.refused(&key(RUNNER), old).name, "hosting.outdated");
    scene.chain.apply_action(&key(RUNNER), new);
}

#[test]
fn the_host_owes_deletion_and_destruction_in_place_of_the_team() {
    let scene = hosted();
    let (start, Granted { mut chain, release, .. }) = (start(&scene, 1), scene);
    chain.apply_action(&key(HOST), DeletionOrder { release, number: 2, patients: 1 });
    assert_eq!(chain.refused(&key(RUNNER), start).name, "hosting.outdated");
    let attest = DeliveryAttest { release, number: 2 };
    assert_eq!(chain.refused(&key(RESEARCHER), attest.clone()).name, "project.not_in_team");
    chain.apply_action(&key(RUNNER), attest);

    let (object, details) = (ObjectRef::release(release), Digest([1; 32]));
    chain.apply_action(&key(HOST), DestructionOrder { object, cause: DestructionCause::Owner });
    chain.wait_ms(8 * DAY_MS);
    let overdue = IncidentReport { cause: IncidentCause::NotDestroyed, object, details };
    chain.apply_action(&key(6), overdue);
    assert_eq!(chain.events.last().unwrap().fact("liable"), Some(&"hospital-1".into()));
}

/// A project with a release, under a hosted contract beside an ordinary one.
fn hosted() -> Granted {
    let mut scene = granted();
    let (chain, dataset) = (&mut scene.chain, scene.dataset);
    chain.apply_action(&key(RESEARCHER), RequestCancel { request: scene.request });
    chain.adopt_newest_rules();
    let runner = AccountCreate { key: key(RUNNER).public(), capacity: Capacity::Staff };
    chain.apply_action(&key(HOST), runner);
    chain.apply_action(&key(HOST), staff(chain, &REVIEWERS));
    scene.contract = chain.publish(HOST, "exact", exact(chain, dataset));
    scene.request = chain.request(RESEARCHER, ask(scene.contract, [dataset]));
    scene.release = ReleaseId::derive(scene.request, dataset);
    scene.released()
}

fn exact(chain: &Chain, dataset: DatasetId) -> Terms {
    Terms { release: ReleaseModel::Enclave, max_risk_ppm: 1_000_000, ..research(chain, [dataset]) }
}

fn staff(chain: &Chain, reviewers: &[u8]) -> ContractHost {
    ContractHost {
        label: Slug::new("exact").unwrap(),
        runner: chain.account(&key(RUNNER)),
        reviewers: set(reviewers.iter().map(|number| chain.account(&key(*number)))),
    }
}

fn start(scene: &Granted, version: u64) -> RunStart {
    RunStart {
        project: scene.request,
        author: scene.chain.account(&key(RESEARCHER)),
        script: Digest([1; 32]),
        inputs: set([(scene.release, version)]),
        evidence_key: Digest([2; 32]),
    }
}

fn started(scene: &mut Granted) -> Digest {
    let start = start(scene, 1);
    scene.chain.apply_action(&key(RUNNER), start);
    scene.chain.last_transaction()
}

fn approve(run: Digest, output: u8) -> RunApprove {
    RunApprove { run, outputs: set([Digest([output; 32])]) }
}
