//! A delivery that a later one has replaced is destroyed, unless an auditor still waits for it.

use std::cell::Cell;
use std::rc::Rc;

use medveil_custodian::Point;
use medveil_ledger::RequestId;
use medveil_ledger::action::CustodyRetire;
use medveil_ledger::state::custody::Retirement;

use crate::challenge::{challenge, verdict};
use crate::common::key;
use crate::world::*;

fn project() -> (Rc<World>, RequestId) {
    let world = World::new(30).consenting(1..=30);
    world.chain().adopt_newest_rules();
    let request = world.granted();
    world.keeper().turn().unwrap();
    (Rc::new(world), request)
}

/// The last retired version in custody, and the deliveries of which the owner has any file.
fn left(world: &World, request: RequestId) -> (u64, Vec<u64>) {
    let object = world.posted(request).unwrap().value.figures.custody.unwrap();
    let retired = world.chain().latest::<Retirement>(&object).map_or(0, |it| it.value.version);
    let files = std::fs::read_dir(world.owners_folder(request, 1).parent().unwrap()).unwrap();
    let names = files.map(|file| file.unwrap().file_name().into_string().unwrap());
    let mut numbers: Vec<u64> = names.map(|name| name[..1].parse().unwrap()).collect();
    numbers.sort_unstable();
    numbers.dedup();
    (retired, numbers)
}

/// Runs a turn in which something happens just before a delivery is posted.
fn turn_with(world: &Rc<World>, event: impl Fn(&World) + 'static) {
    let (shared, is_done) = (Rc::clone(world), Cell::new(false));
    let hook = Hook(Some(Rc::new(move |point| {
        if point == Point::BeforeAct && !is_done.replace(true) {
            event(&shared);
        }
        false
    })));
    world.keeper_with(hook, world.book.clone()).turn().unwrap();
}

#[test]
fn after_four_withdrawals_only_the_current_delivery_is_left() {
    let (world, request) = project();
    for patient in 1..=4 {
        world.withdraw(patient);
        world.keeper().turn().unwrap();
    }
    world.keeper().turn().unwrap();
    assert_eq!((left(&world, request), world.applied("custody.retire")), ((4, vec![5]), 4));
}

#[test]
fn a_delivery_that_is_challenged_at_its_last_moment_stays_until_the_answer() {
    let (world, request) = project();
    let asked = Rc::new(Cell::new(None));
    let noted = Rc::clone(&asked);
    world.withdraw(1);
    turn_with(&world, move |world| noted.set(Some(challenge(world, request, 20))));
    assert_eq!(left(&world, request), (0, vec![1, 2]));

    world.keeper().turn().unwrap();
    assert_eq!(left(&world, request), (1, vec![2]));
    assert_eq!(verdict(&world, asked.get().unwrap()).findings, []);
}

#[test]
fn an_attempt_that_was_never_posted_goes_too_and_only_a_current_key_is_replaced() {
    let (world, request) = project();
    world.withdraw(1);
    turn_with(&world, |world| world.withdraw(2));
    world.keeper().turn().unwrap();
    assert_eq!((left(&world, request), world.applied("custody.register")), ((2, vec![2]), 3));

    let object = world.posted(request).unwrap().value.figures.custody.unwrap();
    world.chain().apply_action(&key(HOSPITAL), CustodyRetire { object, version: 3 });
    world.keeper().turn().unwrap();
    world.keeper().turn().unwrap();
    assert_eq!(left(&world, request), (3, vec![3]));
}
