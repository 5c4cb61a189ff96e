//! The auditor's part: challenges, and the verdicts from their openings.

use chacha20::ChaCha20Rng;
use medveil_custodian::audit::{Fault, Judgement, judge};
use medveil_custodian::*;
use medveil_ledger::action::*;
use medveil_ledger::state::Record as _;
use medveil_ledger::state::challenge::Verdict;
use medveil_ledger::state::opening_quota::QUOTA_RULES;
use medveil_ledger::state::parameters::Parameters;
use medveil_ledger::*;
use medveil_vault::committee::{OneTimeKeys, OneTimeSecret};
use rand_core::SeedableRng as _;

use crate::common::key;
use crate::world::*;

pub fn secret() -> OneTimeSecret {
    let mut rng = ChaCha20Rng::from_seed([4; 32]);
    OneTimeKeys::generate(&mut rng)
        .secret(&medveil_vault::Digest([0; 32]), &medveil_vault::Member([0; 32]))
}

/// The regulator challenges this many rows. The quota would leave only a few draws of a dataset
/// this small, so the challenge's block runs under rules without it.
pub fn challenge(world: &World, request: RequestId, rows: u32) -> ChallengeId {
    let head = Parameters::head_key(&());
    let in_force = world.chain().latest::<Parameters>(&()).unwrap();
    let mut earlier = in_force.clone();
    earlier.value.rules = earlier.value.rules.min(QUOTA_RULES - 1);
    world.chain().state.insert(head, earlier.encode());
    let id = challenge_within_quota(world, request, rows);
    world.chain().state.insert(head, in_force.encode());
    id
}

/// The regulator asks for this many rows, under the rules in force.
pub fn challenge_within_quota(world: &World, request: RequestId, rows: u32) -> ChallengeId {
    let version = world.posted(request).unwrap().version;
    let reader = Digest(secret().key().0);
    let action = AuditChallenge { release: world.release_id(request), version, rows, reader };
    let mut chain = world.chain();
    let transaction = chain.transaction(&key(REGULATOR), action);
    let id = ChallengeId(transaction.digest().0);
    assert_eq!(chain.block(&[transaction]).receipts[0].outcome, Outcome::Applied);
    id
}

pub fn sealed(world: &World, challenge: ChallengeId) -> Vec<u8> {
    std::fs::read(openings_file(&world.settings().folder, challenge)).unwrap()
}

/// Judges a challenge with an honest ledger, and posts the verdict.
pub fn verdict(world: &World, id: ChallengeId) -> Judgement {
    let scratch = tempfile::tempdir().unwrap();
    let honest = Book { member: REGULATOR, lie: None, forge: None, ..world.book.clone() };
    let found = judge(&honest, id, &sealed(world, id), &secret(), scratch.path()).unwrap();
    assert_eq!(
        std::fs::read_dir(scratch.path()).unwrap().count(),
        0,
        "nothing of a patient is left behind"
    );
    assert!(!found.report().contains("王某") && !found.report().contains("P00"));
    world.chain().apply_action(&key(REGULATOR), found.action());
    found
}

/// A release by a custodian that is never stopped. The hospital has this many patients, and all of
/// them consent.
pub fn released(patients: u8) -> (World, RequestId) {
    let world = World::new(patients).consenting(1..=patients);
    let request = world.granted();
    world.keeper().turn().unwrap();
    (world, request)
}

pub fn audited(world: &World, request: RequestId, rows: u32) -> Judgement {
    let id = challenge(world, request, rows);
    world.keeper().turn().unwrap();
    verdict(world, id)
}

pub fn caught(
    world: &World,
    request: RequestId,
    rows: u32,
    verdict: Verdict,
    fault: Fault,
) -> Judgement {
    let found = audited(world, request, rows);
    assert_eq!(found.verdict, verdict, "{:#?}", found.findings);
    assert!(found.findings.iter().any(|finding| finding.fault == fault), "{:#?}", found.findings);
    // From here on, the release cannot be used. The failure is a new version of its record.
    let access =
        AccessRequest { release: world.release_id(request), version: 2, keys: Default::default() };
    assert_eq!(world.chain().refused(&key(RESEARCHER), access).name, "release.failed");
    found
}
