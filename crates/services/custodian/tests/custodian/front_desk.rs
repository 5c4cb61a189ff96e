//! The wallet and the front desk know the person under every number, and a slip can be undone.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use medveil_custodian::front_desk::{FrontDesk, PatientIndex, inclusions};
use medveil_custodian::persons::Declaration;
use medveil_custodian::{choices, release_patients};
use medveil_ledger::action::{AccountClose, AccountCreate, PatientEnrol};
use medveil_ledger::role::Capacity;
use medveil_ledger::state::patient::{Enrolment, Patient};
use medveil_ledger::terms::ConsentMode::{self, OptOut, Required};
use medveil_ledger::vocabulary::Purpose::{self, GeneticResearch, HealthResearch};
use medveil_ledger::{AccountId, Digest, RequestId, Slug};
use medveil_protocol::choices::{Assessment, Force};
use medveil_protocol::front_desk::CardMatch::{Different, NotGiven, Same, Unavailable};
use medveil_protocol::front_desk::{PaperForm, PatientFile, PatientLookup};

use crate::anchors::{back_up, import_faulty, restore, settle};
use crate::common::key;
use crate::latest_refusal::{record, row};
use crate::persons::{PEOPLE, person_row};
use crate::restores::deny;
use crate::scene::{DAY_MS, wallet};
use crate::world::*;

const PLAN: &str = r#"
    plan = { name = "labs", version = 1, release-model = "controlled", subject = "patient_id" }
    rule = [
        { match = { column = "patient_id" }, action = "pseudonymize" },
        { match = { column = "glucose" }, action = "keep" },
    ]
"#;

/// Twenty people, whose requested check-ups have other numbers than their admissions. Only their
/// identity numbers tie the two.
fn hospital() -> World {
    let checkups =
        (1..=20).map(|n| format!("{},{n}.5\n", person_row(&format!("50{n:02}"), n, n).trim_end()));
    let table = format!("{},glucose\n{}", PEOPLE.trim_end(), String::from_iter(checkups));
    let world = World::new(0).holding([("visits.csv".to_owned(), table)], PLAN);
    world.chain().adopt_newest_rules();
    let admissions = (1..=20).map(|n| person_row(&patient(n), n, n));
    world.write_admissions("people.csv", &format!("{PEOPLE}{}", String::from_iter(admissions)));
    let file = Declaration::file(&world.settings().plans, Slug::new(LABEL).unwrap());
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::write(file, "issuer = 'checkups'").unwrap();
    work(&world);
    world
}

fn checkup(person: u8) -> String {
    format!("checkups:50{person:02}")
}

fn work(world: &World) {
    let mut keeper = world.keeper();
    for _ in 0..3 {
        keeper.turn().unwrap();
    }
}

fn desk<T>(world: &World, serve: impl FnOnce(&mut FrontDesk<'_, Book>) -> T) -> T {
    let mut index = PatientIndex::default();
    serve(&mut FrontDesk::open(world.settings(), &world.book, &mut index).unwrap())
}

/// A form of the first day. `scan` tells it from others.
fn paper(record: &str, decision: &str, purpose: Purpose, scan: u8) -> PaperForm {
    let mut form = PaperForm::default();
    (form.record, form.decision) = (record.to_owned(), decision.to_owned());
    (form.date, form.form) = ("2026-01-01".to_owned(), "v1".to_owned());
    (form.digest, form.purposes) = (Some(Digest([scan; 32])), vec![purpose]);
    (form.replace, form.allow_unknown) = (Some(true), true);
    form
}

/// Records a form at the desk, lets the custodian review it, and returns its id.
fn enter(world: &World, form: &PaperForm) -> Digest {
    let outcome = desk(world, |desk| desk.record(form)).unwrap();
    work(world);
    let forms = &outcome.file.choices.numbers[0].forms;
    forms.iter().find(|filed| Some(&filed.decision) == outcome.decision.as_ref()).unwrap().id
}

fn undo(world: &World, record: &str, id: Digest) -> bool {
    let is_undone = desk(world, |desk| desk.undo(record, id)).unwrap();
    work(world);
    is_undone
}

fn file(world: &World, record: &str) -> PatientFile {
    desk(world, |desk| desk.file(record)).unwrap()
}

/// How much of a form the pages show to be in force.
fn force(world: &World, record: &str, id: Digest) -> Force {
    let choices = file(world, record).choices;
    let (_, form) = choices.forms().into_iter().find(|(_, form)| form.id == id).unwrap();
    Assessment::new(choices.now(), &[], world.chain().now_ms()).form(&form.decision).force
}

fn request(world: &World, mode: ConsentMode) -> RequestId {
    world.request("research", |terms| terms.consent = mode)
}

/// The people who are not in the latest delivery.
fn missing(world: &World, request: RequestId) -> Vec<u8> {
    work(world);
    let rows = world.released(request, world.posted(request).unwrap().version).into_iter();
    let people = rows.map(|row| row[1].split_once('.').unwrap().0.parse().unwrap());
    let delivered: BTreeSet<u8> = people.collect();
    (1..=20).filter(|person| !delivered.contains(person)).collect()
}

/// Restores a backup, and lets the custodian recover. Returns whether its register is complete.
fn recover(world: &World, backup: &Path) -> bool {
    restore(world, backup);
    work(world);
    settle(world);
    let mut keeper = world.keeper();
    keeper.turn().unwrap();
    !keeper.unrecovered().lacks_decisions
}

/// Has the people from 11 on consent, so that a cohort is large enough.
fn others_consent(world: &World) {
    record(world, &String::from_iter((11..=20).map(|n| row(&checkup(n), "consent", 0))));
}

/// Enrols the wallet `number` with the desk's code for a record.
fn enrol(world: &mut World, record: &str, number: u8) -> AccountId {
    let (code, _) = desk(world, |desk| desk.invite(record)).unwrap().unwrap();
    let handle = AccountId::derive(world.chain().id, &code.key().public());
    world.chain().apply_as(handle, &code.key(), PatientEnrol { wallet: wallet(number).public() });
    world.handles.insert(number, handle);
    handle
}

#[test]
fn a_wallet_learns_that_a_row_left_under_another_number_and_was_removed() {
    let mut world = hospital();
    let (handle, folder) = (enrol(&mut world, &patient(10), 10), world.settings().folder);
    let request = request(&world, OptOut);
    assert_eq!(missing(&world, request), [0; 0]);
    deny(&world, handle, 10);
    assert_eq!(missing(&world, request), [10]);

    let told = inclusions(&folder, handle).unwrap();
    let told = Vec::from_iter(told.iter().map(|one| (one.version, one.included)));
    assert_eq!(told, [(1, true), (2, false)]);
    let notified = release_patients(&folder, world.release_id(request), 1).unwrap();
    assert_eq!(notified[&checkup(10)], Some(handle));
}

#[test]
fn a_second_number_shows_the_persons_wallet_and_what_it_has_ended() {
    let mut world = hospital();
    let consent = enter(&world, &paper(&checkup(10), "consent", HealthResearch, 1));
    let handle = enrol(&mut world, &patient(10), 10);
    assert_eq!(force(&world, &patient(10), consent), Force::Whole);

    world.consent(10);
    world.withdraw(10);
    let second = file(&world, &checkup(10));
    assert_eq!((second.account, second.decides_online), (Some(handle), true));
    assert!(desk(&world, |desk| desk.invite(&checkup(10))).unwrap().is_none());
    assert_eq!(force(&world, &checkup(10), consent), Force::Overruled);
    others_consent(&world);
    assert_eq!(missing(&world, request(&world, Required)), Vec::from_iter(1..=10));
}

#[test]
fn an_id_card_is_compared_with_the_records_of_its_number() {
    let world = hospital();
    let check = |record: &str, name: &str, born: &str| {
        let mut lookup = PatientLookup::default();
        (lookup.record, lookup.name, lookup.birth_date) = (record.into(), name.into(), born.into());
        let card = desk(&world, |desk| desk.look_up(&lookup)).unwrap().card;
        (card.name, card.birth_date)
    };
    let row = person_row("", 10, 10);
    let name = row.split(',').nth(2).unwrap();
    assert_eq!(check(&checkup(10), &format!(" {name} "), "1970-03-04"), (Same, Same));
    assert_eq!(check(&patient(11), name, ""), (Different, NotGiven));
    assert_eq!(check(&patient(10), "?", "soon"), (Different, Different));
    assert_eq!(check(&patient(99), name, "1970-03-04"), (Unavailable, Unavailable));
}

#[test]
fn undoing_a_refusal_takes_back_its_copies_and_neither_lifts_another_nor_consents() {
    for (mode, expected) in [(OptOut, vec![2]), (Required, Vec::from_iter(1..=10))] {
        let world = hospital();
        others_consent(&world);
        enter(&world, &paper(&checkup(2), "withdrawal", HealthResearch, 1));
        for person in [1, 2] {
            let slip = paper(&patient(person), "withdrawal", HealthResearch, 9);
            let id = enter(&world, &slip);
            // Submitting it again does not make it true.
            enter(&world, &slip);
            assert!(undo(&world, &patient(person), id) && undo(&world, &patient(person), id));
        }
        assert_eq!(missing(&world, request(&world, mode)), expected);
        let choices = file(&world, &checkup(1)).choices;
        assert_eq!(Vec::from_iter(choices.forms().iter().map(|it| it.1.undone.is_some())), [true]);
    }
}

#[test]
fn undoing_a_consent_removes_its_patient_and_restores_the_consent_that_it_replaced() {
    let world = hospital();
    others_consent(&world);
    let narrower = enter(&world, &paper(&checkup(11), "consent", GeneticResearch, 8));
    assert!(undo(&world, &checkup(11), narrower));
    let slip = enter(&world, &paper(&checkup(1), "consent", HealthResearch, 9));
    let request = request(&world, Required);
    assert_eq!(missing(&world, request), Vec::from_iter(2..=10));
    assert!(undo(&world, &checkup(1), slip));
    assert_eq!(missing(&world, request), Vec::from_iter(1..=10));
}

#[test]
fn only_a_recent_form_that_the_desk_alone_has_entered_can_be_undone() {
    let world = hospital();
    let withdrawal = |person| paper(&patient(person), "withdrawal", HealthResearch, 2);
    record(&world, &row(&patient(1), "withdrawal", 0));
    let [imported_before, imported_after, old] = [1, 2, 3].map(|n| enter(&world, &withdrawal(n)));
    record(&world, &row(&patient(2), "withdrawal", 0));
    assert!(!undo(&world, &patient(1), imported_before));
    assert!(!undo(&world, &patient(2), imported_after));
    assert!(!undo(&world, &checkup(3), old), "a copy is no form");
    world.chain().wait_ms(3 * DAY_MS);
    assert!(!undo(&world, &patient(3), old));
    assert_eq!(missing(&world, request(&world, OptOut)), [1, 2, 3]);
}

#[test]
fn an_undo_ends_the_hold_that_a_slip_raised_and_raises_the_one_that_it_ended() {
    let world = hospital();
    let holds = || world.keeper().store().holds().unwrap();
    let unknown = enter(&world, &paper("P9999", "withdrawal", HealthResearch, 9));
    assert_eq!(holds().len(), 1);
    assert!(undo(&world, "P9999", unknown) && holds().is_empty());

    import_faulty(&world, 4);
    let unreadable = holds();
    let slip = enter(&world, &paper(&patient(4), "withdrawal", HealthResearch, 9));
    assert!(holds().is_empty() && undo(&world, &patient(4), slip));
    assert!(unreadable.len() == 1 && holds() == unreadable);
}

#[test]
fn a_backup_from_before_an_undone_slip_keeps_its_refusals_and_takes_new_ones() {
    for earlier in [vec![], vec![2]] {
        let world = hospital();
        let withdrawal = |person| paper(&patient(person), "withdrawal", HealthResearch, 1);
        for person in &earlier {
            enter(&world, &withdrawal(*person));
        }
        let backup = back_up(&world);
        let slip = enter(&world, &withdrawal(1));
        assert!(undo(&world, &patient(1), slip));
        assert!(recover(&world, &backup));

        enter(&world, &withdrawal(3));
        assert_eq!(missing(&world, request(&world, OptOut)), [earlier, vec![3]].concat());
    }
}

#[test]
fn a_backup_from_before_an_undo_loses_the_slip_again_and_nothing_else() {
    let cases = [("withdrawal", OptOut, vec![2]), ("consent", Required, Vec::from_iter(1..=10))];
    for (decision, mode, expected) in cases {
        let world = hospital();
        others_consent(&world);
        enter(&world, &paper(&checkup(2), "withdrawal", HealthResearch, 1));
        let slip = enter(&world, &paper(&checkup(1), decision, HealthResearch, 9));
        let backup = back_up(&world);
        assert!(undo(&world, &checkup(1), slip));

        assert!(recover(&world, &backup));
        assert_eq!(missing(&world, request(&world, mode)), expected);
    }
}

#[test]
fn a_restore_repeats_no_undo_of_a_refusal_that_was_recorded_again() {
    let world = hospital();
    let withdrawal = |person| paper(&patient(person), "withdrawal", HealthResearch, 1);
    let slip = enter(&world, &withdrawal(1));
    let backup = back_up(&world);
    assert!(undo(&world, &patient(1), slip));
    enter(&world, &withdrawal(1));
    others_consent(&world);
    assert!(!recover(&world, &backup));

    others_consent(&world);
    assert_eq!(missing(&world, request(&world, OptOut)), [1]);
}

#[test]
fn a_paper_consent_that_is_withdrawn_online_yields_to_the_next_consent() {
    let mut world = hospital();
    others_consent(&world);
    let consent = enter(&world, &paper(&checkup(1), "consent", HealthResearch, 1));
    let [own, stranger] = [1, 2].map(|person| enrol(&mut world, &checkup(person), person));
    assert!(!desk(&world, |desk| desk.withdraw(stranger, consent)).unwrap());
    assert!(desk(&world, |desk| desk.withdraw(own, consent)).unwrap());
    assert_eq!(force(&world, &checkup(1), consent), Force::Overruled);
    assert!(
        file(&world, &checkup(1))
            .choices
            .forms()
            .iter()
            .all(|(_, form)| { form.may_undo == (form.id == consent) })
    );

    world.consent(1);
    assert_eq!(missing(&world, request(&world, Required)), Vec::from_iter(2..=10));
}

#[test]
fn a_cancelled_code_takes_the_record_and_the_consents_from_a_stranger() {
    let mut world = hospital();
    others_consent(&world);
    let (stranger, folder) = (enrol(&mut world, &checkup(1), 31), world.settings().folder);
    world.consent(31);
    let request = request(&world, Required);
    assert_eq!(missing(&world, request), Vec::from_iter(2..=10));

    assert!(desk(&world, |desk| desk.cancel_code(&patient(1))).unwrap());
    assert_eq!(missing(&world, request), Vec::from_iter(1..=10));
    assert!(inclusions(&folder, stranger).unwrap().is_empty());
    let told = choices::of_handle(&folder, &world.book, stranger).unwrap().unwrap();
    assert!(told.numbers.is_empty());
    assert_ne!(enrol(&mut world, &checkup(1), 1), stranger);

    // After the term of its code, an account changes hands only with its holder's knowledge.
    world.chain().wait_ms(30 * DAY_MS);
    assert!(!desk(&world, |desk| desk.cancel_code(&checkup(1))).unwrap());
}

#[test]
fn a_cancelled_code_cannot_be_used_and_its_refusals_stay() {
    let mut world = hospital();
    let (code, _) = desk(&world, |desk| desk.invite(&patient(1))).unwrap().unwrap();
    let objector = enrol(&mut world, &patient(2), 2);
    deny(&world, objector, 2);
    for person in [1, 2] {
        assert!(desk(&world, |desk| desk.cancel_code(&patient(person))).unwrap());
    }
    let handle = AccountId::derive(world.chain().id, &code.key().public());
    let spent = world.chain().latest::<Patient>(&handle).unwrap().value;
    assert_eq!((spent.enrolment, file(&world, &patient(1)).account), (Enrolment::Enrolled, None));
    assert_eq!(missing(&world, request(&world, OptOut)), [2]);
}

#[test]
fn an_account_that_is_closed_while_its_request_waits_records_nothing() {
    let world = hospital();
    let staff = AccountCreate { key: key(78).public(), capacity: Capacity::Staff };
    world.chain().apply_action(&key(HOSPITAL), staff);
    let account = world.chain().account(&key(78));
    let mut index = PatientIndex::default();
    let open = FrontDesk::open(world.settings(), &world.book, &mut index).unwrap();
    let mut desk = open.serving(account);
    let outcome = desk.record(&paper(&patient(1), "withdrawal", HealthResearch, 1)).unwrap();

    world.chain().apply_action(&key(HOSPITAL), AccountClose { account });
    desk.record(&paper(&patient(2), "withdrawal", HealthResearch, 1)).unwrap_err();
    desk.undo(&patient(1), outcome.file.choices.numbers[0].forms[0].id).unwrap_err();
    assert!(desk.invite(&patient(2)).is_err());
    assert_eq!(missing(&world, request(&world, OptOut)), [1]);
}
