//! CHA-5, CHA-6: how many raw rows challenges may open, and how an opening is recorded.

use medveil_ledger::action::*;
use medveil_ledger::state::challenge::{Challenge, MAX_ROWS};
use medveil_ledger::state::opening_quota::quota;
use medveil_ledger::*;

use crate::common::{key, organisation};
use crate::scene::*;

const COMMITTEE: u8 = 2;
const REGULATOR: u8 = 6;
const OTHER_REGULATOR: u8 = 7;

/// A release of a dataset with 1,000 records, under the newest rules.
fn released() -> Granted {
    let approvals = terms::Approvals { committee: set([organisation("hospital-2")]), needed: 1 };
    let mut scene = granted_with(|terms| terms.approvals = approvals);
    let vote = RequestVote { request: scene.request, approve: true };
    scene.chain.apply_action(&key(COMMITTEE), vote);
    let mut scene = scene.released();
    scene.chain.adopt_newest_rules();
    scene
}

fn asking(release: ReleaseId, rows: u32) -> AuditChallenge {
    AuditChallenge { release, version: 1, rows, reader: Digest([0x1c; 32]) }
}

/// The draws that a member gets when it asks for `rows`.
fn draws(scene: &mut Granted, member: u8, rows: u32) -> u32 {
    scene.chain.apply_action(&key(member), asking(scene.release, rows));
    let id = ChallengeId(scene.chain.last_transaction().0);
    scene.chain.latest::<Challenge>(&id).unwrap().value.rows
}

fn is_used_up(scene: &mut Granted, member: u8) -> bool {
    scene.chain.refused(&key(member), asking(scene.release, 1)).name == "challenge.quota"
}

fn last_fact(scene: &Granted, name: &str) -> String {
    scene.chain.events.last().unwrap().fact(name).unwrap().to_string()
}

#[test]
fn the_quota_is_a_tenth_within_bounds() {
    let quotas = [0, 10, 40, 200, 1_508, 100_000, u64::MAX].map(quota);
    assert_eq!(quotas, [2, 5, 20, 20, 150, 10_000, 10_000]);
}

#[test]
fn all_regulators_together_open_a_tenth_of_a_dataset_in_a_year() {
    let mut scene = released();
    assert_eq!(draws(&mut scene, REGULATOR, MAX_ROWS), 25);
    assert_eq!(["asked", "rows", "left"].map(|it| last_fact(&scene, it)), ["10000", "25", "25"]);
    assert_eq!(draws(&mut scene, OTHER_REGULATOR, 4), 4);
    assert_eq!([300; 3].map(|rows| draws(&mut scene, REGULATOR, rows)), [10, 10, 1]);
    for member in [REGULATOR, OTHER_REGULATOR, COMMITTEE] {
        assert!(is_used_up(&mut scene, member));
    }
    scene.chain.wait_ms(366 * DAY_MS);
    assert_eq!(draws(&mut scene, REGULATOR, 300), 25);
}

#[test]
fn a_committee_cannot_use_up_the_regulators_share() {
    let mut scene = released();
    assert_eq!([300; 3].map(|rows| draws(&mut scene, COMMITTEE, rows)), [12, 10, 3]);
    assert!(is_used_up(&mut scene, COMMITTEE));
    assert_eq!([300; 3].map(|rows| draws(&mut scene, REGULATOR, rows)), [12, 10, 3]);
}

#[test]
fn neither_another_release_nor_a_new_version_renews_the_quota() {
    let mut scene = released();
    assert_eq!([300; 4].map(|rows| draws(&mut scene, REGULATOR, rows)), [25, 12, 10, 3]);
    scene.request = scene.chain.request(4, ask(scene.contract, [scene.dataset]));
    scene.release = ReleaseId::derive(scene.request, scene.dataset);
    let vote = RequestVote { request: scene.request, approve: true };
    scene.chain.apply_action(&key(COMMITTEE), vote);
    let mut scene = scene.released();
    assert!(is_used_up(&mut scene, REGULATOR));
    scene.chain.dataset(1);
    assert!(is_used_up(&mut scene, REGULATOR));
}

#[test]
fn an_answer_is_recorded_as_the_auditor_s_access() {
    let mut scene = released();
    draws(&mut scene, COMMITTEE, 5);
    let challenge = ChallengeId(scene.chain.last_transaction().0);
    scene.chain.apply_action(&key(1), AuditAnswer { challenge, openings: Digest([4; 32]) });
    assert_eq!(scene.chain.last_kinds(2), ["audit.answered", "audit.opened"]);
    let viewer = scene.chain.account(&key(COMMITTEE)).to_string();
    let (dataset, release) = (scene.dataset.to_string(), scene.release.to_string());
    assert_eq!(
        ["viewer", "member", "dataset", "release", "rows"].map(|it| last_fact(&scene, it)),
        [viewer.as_str(), "hospital-2", dataset.as_str(), release.as_str(), "10"]
    );
}

#[test]
fn earlier_rules_neither_reduce_a_challenge_nor_add_an_event() {
    let mut scene = granted().released();
    assert_eq!(draws(&mut scene, REGULATOR, MAX_ROWS), MAX_ROWS);
    assert_eq!(scene.chain.events.last().unwrap().facts.len(), 5);
    let challenge = ChallengeId(scene.chain.last_transaction().0);
    scene.chain.apply_action(&key(1), AuditAnswer { challenge, openings: Digest([4; 32]) });
    assert_eq!(scene.chain.last_kinds(1), ["audit.answered"]);
}
