//! What an answer shows the auditor, and what stays at the hospital.

use std::collections::BTreeMap;
use std::rc::Rc;

use chacha20::ChaCha20Rng;
use medveil_custodian::audit::Fault;
use medveil_custodian::openings::{Fate, Openings, digest};
use medveil_custodian::*;
use medveil_ledger::action::AuditAnswer;
use medveil_ledger::state::Record as _;
use medveil_ledger::state::challenge::{Challenge, Verdict};
use medveil_ledger::state::consent::Consent;
use medveil_ledger::terms::ConsentMode;
use medveil_ledger::{Action, ChallengeId, Digest, RequestId};
use medveil_vault::committee::Sealed;
use rand_core::SeedableRng as _;

use crate::challenge::*;
use crate::cheat::cheated;
use crate::register::{hospital, record, release, rows};
use crate::restores::deny;
use crate::selections;
use crate::world::*;

/// Everything that the auditor can read in an answer.
pub fn readable(world: &World, id: ChallengeId) -> Vec<u8> {
    let sealed: Sealed = borsh::from_slice(&sealed(world, id)[32..]).unwrap();
    sealed.open(&secret(), "medveil/openings/1", &id.0).unwrap().to_vec()
}

/// The answer to a challenge that the release passes.
fn answer(world: &World, request: RequestId, rows: u32) -> Vec<u8> {
    let id = challenge(world, request, rows);
    world.keeper().turn().unwrap();
    assert_eq!(verdict(world, id).findings, []);
    readable(world, id)
}

fn count(answer: &[u8], part: impl AsRef<[u8]>) -> usize {
    answer.windows(part.as_ref().len()).filter(|window| *window == part.as_ref()).count()
}

fn has_row(answer: &[u8], number: u8) -> bool {
    count(answer, format!("王某{number:02}")) > 0
}

fn has_number(answer: &[u8], number: u8) -> bool {
    count(answer, patient(number)) > 0
}

#[test]
fn patients_without_a_consent_are_neither_shown_nor_named_under_any_rules() {
    for has_voted in [false, true] {
        let world = World::new(30).consenting(1..=20);
        if has_voted {
            world.chain().adopt_newest_rules();
        }
        world.withdraw(20);
        let request = world.granted();
        world.keeper().turn().unwrap();
        let answer = answer(&world, request, 500);
        assert!((1..=19).all(|number| has_row(&answer, number)));
        assert!((20..=30).all(|number| !has_row(&answer, number) && !has_number(&answer, number)));
    }
}

#[test]
fn an_objection_is_proven_by_a_handle_or_a_number_and_not_by_both() {
    let mut world = hospital(&rows("objection", [3]));
    for number in [3, 4] {
        world.enrol(&mut world.keeper(), number);
    }
    deny(&world, world.handles[&4], 4);
    let request = release(&world, ConsentMode::OptOut);
    let answer = answer(&world, request, 300);
    let shown = |number| {
        let has_handle = count(&answer, world.handles[&number].0) > 0;
        (has_row(&answer, number), has_number(&answer, number), has_handle)
    };
    assert_eq!([3, 4].map(shown), [(false, true, false), (false, false, true)]);
}

#[test]
fn who_withdraws_after_the_release_is_not_shown_and_the_report_says_so() {
    let world = hospital(&rows("consent", 2..=20)).consenting([1, 3]);
    let request = release(&world, ConsentMode::Required);
    world.withdraw(1);
    // The vault is down, so the withdrawals have not led to a new version yet.
    world.safe.down.set(true);
    let forms = "P0002,withdrawal,2025-04-01,,\nP0003,withdrawal,2026-01-01,,\n";
    crate::register::store(&world, forms, false).unwrap();
    world.keeper().turn().unwrap_err();
    let id = challenge(&world, request, 300);
    world.safe.down.set(false);
    world.keeper().turn().unwrap();

    let (found, answer) = (verdict(&world, id), readable(&world, id));
    assert_eq!((found.version, found.findings.as_slice()), (1, &[][..]));
    assert!((1..=20).all(|number| has_row(&answer, number) == (number > 3)));
    assert!(found.unproven.iter().any(|part| part.column == "withdrawn-since"));
    assert!((200..300).contains(&found.soundness.rows), "{:?}", found.soundness);
}

#[test]
fn the_later_forms_of_an_opened_patient_are_not_shown() {
    let world = hospital(&rows("consent", 1..=18));
    let request = release(&world, ConsentMode::Required);
    let entries = |answer: &[u8]| count(answer, "\u{5}\0\0\0P0005");
    let before = entries(&answer(&world, request, 300));
    record(&world, "P0005,consent,2025-06-01,general-research,\n");
    assert_eq!((entries(&answer(&world, request, 300)), before), (2, 2));
}

#[test]
fn a_table_outside_the_grant_is_not_shown() {
    let world = selections::hospital("");
    let request = selections::submit(&world, "release.patients = {}");
    world.keeper().turn().unwrap();
    let answer = answer(&world, request, 100);
    assert!(count(&answer, "teacher") > 0 && count(&answer, "-05-") == 0);
}

#[test]
fn the_histories_for_a_selection_are_no_more_than_the_drawn_rows() {
    let world = selections::hospital("");
    let request = selections::submit(&world, &selections::criteria(&["n <= 10"]));
    world.keeper().turn().unwrap();
    let answer = answer(&world, request, 10);
    // Twenty drawn rows, and five histories of four rows. Each row has one date.
    let shown = count(&answer, "-05-") + count(&answer, "-06-");
    assert!((20..=40).contains(&shown), "{shown}");
}

#[test]
fn a_patient_who_is_said_to_be_excluded_and_consents_is_found() {
    let world = World::new(30).consenting(1..=30);
    let request = world.granted();
    // The hospital's node hides one consent from its custodian.
    let hidden = Consent::head_key(&world.consents[&7]);
    let lie: Lie = Rc::new(move |key, value| value.filter(|_| *key != hidden));
    let book = Book { lie: Some(lie), ..world.book.clone() };
    world.keeper_with(Hook::default(), book.clone()).turn().unwrap();
    let id = challenge(&world, request, 300);
    world.keeper_with(Hook::default(), book).turn().unwrap();
    let found = verdict(&world, id);
    assert_eq!((found.verdict, found.findings[0].fault), (Verdict::DroppedRows, Fault::LeftOut));
    assert!(!has_row(&readable(&world, id), 7));
}

#[test]
fn a_withdrawal_that_is_not_on_the_ledger_excuses_no_record() {
    let (world, request) = released(30);
    world.withdraw(1);
    // The hospital's node shows its custodian that withdrawal for a second patient.
    let (honest, real, other) = (world.book.clone(), world.consents[&1], world.consents[&2]);
    let lie: Lie = Rc::new(move |key, value| match *key {
        key if key == Consent::head_key(&other) => honest.get(&Consent::head_key(&real)).unwrap(),
        key if key == Consent::version_key(&other, 1) => {
            honest.get(&Consent::version_key(&real, 1)).unwrap()
        }
        _ => value,
    });
    let id = challenge(&world, request, 300);
    let book = Book { lie: Some(lie), ..world.book.clone() };
    world.keeper_with(Hook::default(), book).turn().unwrap();
    assert_eq!(verdict(&world, id).verdict, Verdict::DroppedRows);
}

#[test]
fn a_reduced_challenge_is_answered_and_judged_by_its_draws() {
    let (world, request) = released(20);
    world.chain().adopt_newest_rules();
    let id = challenge_within_quota(&world, request, 300);
    world.keeper().turn().unwrap();
    let found = verdict(&world, id);
    assert_eq!((found.verdict, found.soundness.rows), (Verdict::Passed, 10));
    assert!(found.checked.rows <= 20);
}

#[test]
fn an_earlier_version_takes_no_answer_for_the_posted_one_and_so_gives_no_verdict() {
    let (world, request) = released(20);
    let id = challenge(&world, request, 5);
    world.keeper().turn().unwrap();
    let posted = world.chain().latest::<Challenge>(&id).unwrap().value.answer.unwrap();
    for purpose in ["medveil/openings-digest/1", "medveil/openings-digest/2"] {
        assert_ne!(posted, Digest::of(purpose, &[&sealed(&world, id)]));
    }
}

#[test]
fn an_answer_that_opens_excluded_rows_as_earlier_versions_did_is_still_judged() {
    // A hospital with the same data and key, where all consent, supplies the rows and proofs.
    let (twin, request) = released(20);
    let id = challenge(&twin, request, 600);
    twin.keeper().turn().unwrap();
    let all = Openings::open(&sealed(&twin, id), id, &secret()).unwrap();
    let raw: BTreeMap<_, _> = all.rows.iter().map(|row| (row.row, row.raw.clone())).collect();

    let world = World::new(20).consenting(1..=15);
    let (world, request) = cheated(world, "visits.csv", |output, _| output.decisions = None);
    let id = challenge(&world, request, 100);
    let path = openings_file(&world.settings().folder, id);
    let forge = move |action| {
        let Action::AuditAnswer(_) = action else { return action };
        let mut openings = Openings::open(&std::fs::read(&path).unwrap(), id, &secret()).unwrap();
        for row in openings.rows.iter_mut().filter(|row| row.fate == Fate::Outside) {
            row.raw = raw[&row.row].clone();
        }
        let reader = Digest(secret().key().0);
        // Earlier versions have put no mark before the sealed bytes.
        let mut sealed = openings.seal(reader, &mut ChaCha20Rng::from_seed([1; 32])).unwrap();
        sealed.drain(..32);
        std::fs::write(&path, &sealed).unwrap();
        AuditAnswer { challenge: id, openings: digest(&sealed) }.into()
    };
    let book = Book { forge: Some(Rc::new(forge)), ..world.book.clone() };
    world.keeper_with(Hook::default(), book).turn().unwrap();
    let found = verdict(&world, id);
    assert!(found.findings.is_empty() && found.checked.outside > 3, "{found:?}");
}
