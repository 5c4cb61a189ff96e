//! A custodian whose folder is older than the ledger, or lost.

use medveil_custodian::*;
use medveil_ledger::state::challenge::Verdict;
use medveil_ledger::terms::ConsentMode;
use medveil_ledger::vocabulary::{Effect, Provision, Purpose};
use medveil_ledger::{AccountId, RequestId};

use crate::challenge::{audited, challenge, released, verdict};
use crate::scene::permit;
use crate::world::*;

pub fn deny(world: &World, handle: AccountId, number: u8) {
    let provision = permit(&world.chain(), Purpose::HealthResearch);
    world.chain().consent(handle, number, Provision { effect: Effect::Deny, ..provision });
}

fn opt_out(world: &World) -> RequestId {
    world.keeper().turn().unwrap();
    world.request("research", |terms| terms.consent = ConsentMode::OptOut)
}

pub fn lose_folder(world: &World) {
    std::fs::remove_dir_all(world.settings().folder).unwrap();
}

/// Makes the releases in custody look as if an earlier program had posted them.
pub fn lose_private_parts(world: &World) {
    world.safe.private.borrow_mut().clear();
}

pub fn lose_shards(world: &World) {
    world.safe.kept.borrow_mut().clear();
}

/// The numbers of the first 20 patients who are not in a version.
pub fn absent(world: &World, request: RequestId, version: u64) -> Vec<u8> {
    let members = world.keeper().store().members(world.release_id(request), version).unwrap();
    (1..=20).filter(|number| !members.contains(&patient(*number))).collect()
}

#[test]
fn a_backup_from_any_step_of_a_release_keeps_later_objectors_out() {
    for stop in [Point::Noted, Point::Picked, Point::Measured, Point::Kept] {
        let mut world = World::new(20);
        let request = opt_out(&world);
        let hook = Hook(Some(std::rc::Rc::new(move |point| point == stop)));
        world.keeper_with(hook, world.book.clone()).turn().unwrap_err();
        let backup = world.home.path().join("backup.tar");
        bundle::pack(&world.settings().folder, &backup).unwrap();
        for number in [3, 4] {
            world.enrol(&mut world.keeper(), number);
        }
        deny(&world, world.handles[&3], 3);
        world.keeper().turn().unwrap();

        lose_folder(&world);
        bundle::unpack(&backup, &world.settings().folder).unwrap();
        assert_eq!(audited(&world, request, 20).verdict, Verdict::Passed, "{stop:?}");
        assert_eq!(absent(&world, request, 1), [3]);
        deny(&world, world.handles[&4], 4);
        world.keeper().turn().unwrap();
        assert_eq!(absent(&world, request, 2), [3, 4]);
    }
}

#[test]
fn the_key_alone_recovers_links_versions_and_openings() {
    let (world, request) = released(20);
    world.withdraw(2);
    world.keeper().turn().unwrap();
    let id = challenge(&world, request, 20);
    world.keeper().turn().unwrap();
    let before = world.released(request, 2);
    lose_folder(&world);
    world.keeper().turn().unwrap();
    assert_eq!(world.released(request, 2), before);
    assert_eq!((absent(&world, request, 1), absent(&world, request, 2)), (vec![], vec![2]));
    assert_eq!(verdict(&world, id).verdict, Verdict::Passed);
}

#[test]
fn an_opt_out_release_waits_until_every_denial_has_a_record() {
    // The second patient has another handle, which permits the use.
    for number in [1, 2] {
        let world = World::new(20).consenting([2]);
        let handle = world.chain().patient(HOSPITAL, 9);
        deny(&world, handle, 9);
        let request = opt_out(&world);
        let mut keeper = world.keeper();
        assert_eq!(keeper.turn().unwrap().waiting.len(), 1);
        assert!(world.posted(request).is_none());
        assert_eq!(keeper.unrecovered().denials, [handle]);

        assert!(!keeper.store().link(AccountId([1; 32]), &patient(number)).unwrap());
        assert!(keeper.store().link(handle, &patient(number)).unwrap());
        assert!(!keeper.store().link(handle, &patient(5)).unwrap());
        keeper.turn().unwrap();
        assert_eq!(keeper.unrecovered(), Unrecovered::default());
        assert_eq!(absent(&world, request, 1), [number]);
        assert_eq!(audited(&world, request, 200).verdict, Verdict::Passed);
    }
}

#[test]
fn a_release_of_a_lost_source_is_reported_until_the_source_is_back() {
    let world = World::new(20);
    let request = opt_out(&world);
    world.keeper().turn().unwrap();
    std::fs::write(world.home.path().join("data/visits.csv"), table(1..=22)).unwrap();
    world.keeper().turn().unwrap();
    lose_folder(&world);
    let id = challenge(&world, request, 20);
    let mut keeper = world.keeper();
    keeper.turn().unwrap();
    assert_eq!(keeper.unrecovered().releases, [world.release_id(request)]);

    let copy = world.settings().folder.join("sources/tumours/1");
    std::fs::create_dir(&copy).unwrap();
    std::fs::write(copy.join("visits.csv"), table(1..=20)).unwrap();
    world.keeper().turn().unwrap();
    assert_eq!(verdict(&world, id).verdict, Verdict::Passed);
}

#[test]
fn a_release_is_restored_without_its_plan() {
    let (world, request) = released(20);
    let id = challenge(&world, request, 20);
    lose_folder(&world);
    let plan = world.home.path().join("plans/tumours.toml");
    std::fs::remove_file(&plan).unwrap();
    let mut keeper = world.keeper();
    keeper.turn().unwrap();
    assert_eq!(keeper.unrecovered(), Unrecovered::default());
    std::fs::write(plan, PLAN).unwrap();
    assert_eq!(verdict(&world, id).verdict, Verdict::Passed);
}
