//! A recipient is told whom to delete, or to destroy, however its grant or its deliveries end.

use std::collections::BTreeSet;
use std::fs;

use medveil_custodian::project::{WITHDRAWN, deletion_list};
use medveil_custodian::{Ledger as _, bundle};
use medveil_ledger::action::*;
use medveil_ledger::measure::{ChangeParameters, Freeze, RemoveOrganisation};
use medveil_ledger::state::contract::Standing;
use medveil_ledger::state::destruction::{Destruction, DestructionCause};
use medveil_ledger::state::export::{Outflow, Regime, Route, Thresholds};
use medveil_ledger::state::parameters::Parameter;
use medveil_ledger::state::project::Deliveries;
use medveil_ledger::state::request::Ask;
use medveil_ledger::terms::ExportRule;
use medveil_ledger::vocabulary::Condition;
use medveil_ledger::*;

use crate::common::{grounds, key, organisation};
use crate::formats::{FHIR, bundles, ndjson};
use crate::images::scans;
use crate::projects::{order, project, write_source};
use crate::restores::{lose_folder, lose_private_parts};
use crate::scene::{DAY_MS, set};
use crate::world::*;

pub fn turns(world: &World) {
    let mut keeper = world.keeper();
    for _ in 0..2 {
        keeper.turn().unwrap();
    }
}

fn wait_days(world: &World, days: u64) {
    world.chain().wait_ms(days * DAY_MS);
    world.chain().block(&[]);
    turns(world);
}

pub fn cause(world: &World, request: RequestId) -> Option<DestructionCause> {
    let object = ObjectRef::release(world.release_id(request));
    world.chain().latest::<Destruction>(&object).map(|order| order.value.cause)
}

pub fn list(world: &World, request: RequestId) -> Option<BTreeSet<String>> {
    let version = world.posted(request).unwrap().version;
    deletion_list(&world.settings().folder, world.release_id(request), version).unwrap()
}

pub fn pseudonyms(world: &World, request: RequestId, version: u64) -> BTreeSet<String> {
    world.released(request, version).into_iter().map(|mut row| row.remove(0)).collect()
}

pub fn open_deletions(world: &World, request: RequestId) -> Vec<u64> {
    let found = world.chain().latest::<Deliveries>(&world.release_id(request));
    found.into_iter().flat_map(|found| found.value.deletions.into_keys()).collect()
}

pub fn stand(world: &World, request: RequestId, standing: Standing) {
    let contract = world.chain().decided(request).ask.contract;
    world.chain().apply_action(&key(HOSPITAL), ContractSetStanding { contract, standing });
}

fn access(world: &World, request: RequestId) {
    let version = world.posted(request).unwrap().version;
    world.chain().access(RESEARCHER, world.release_id(request), version);
}

/// Packs the custodian's folder, and returns what puts it back.
pub fn backup(world: &World) -> impl FnOnce(&World) + use<> {
    let file = world.home.path().join("backup.tar");
    bundle::pack(&world.settings().folder, &file).unwrap();
    move |world| {
        lose_folder(world);
        bundle::unpack(&file, &world.settings().folder).unwrap();
    }
}

fn review(world: &World, version: u64, confirm: bool) {
    let (exporter, recipient) = (world.book.organisation(), organisation("hospital-3"));
    let review = ExportReview { exporter, recipient, version, confirm };
    world.chain().apply_action(&key(REGULATOR), review);
}

/// A project abroad with its first delivery, of 20 of 40 patients.
fn project_abroad() -> (World, RequestId) {
    let world = World::new(40).consenting(1..=20);
    world.chain().adopt_newest_rules();
    turns(&world);
    let (recipient, paper) = (organisation("hospital-3"), Digest([4; 32]));
    let (abroad, critical, important) = (set([recipient]), set([]), set([]));
    let regime = Regime { thresholds: Thresholds::LAW, abroad, critical, important };
    world.chain().apply_action(&key(REGULATOR), ExportSetRule { version: 1, regime });
    let (route, until_ms) = (Route::StandardContract, world.chain().now_ms() + 300 * DAY_MS);
    let file = ExportFile { recipient, route, impact: paper, paper, until_ms };
    world.chain().apply_action(&key(HOSPITAL), file);
    review(&world, 1, true);

    let mut terms = research(&world.chain(), [world.dataset]);
    (terms.plan, terms.max_risk_ppm) = (Digest(world.plan.digest()), 200_000);
    (terms.export, terms.conditions) = (ExportRule::Assessed, set([Condition::EthicsApproval]));
    let contract = world.chain().publish(HOSPITAL, "research", terms);
    let ask = Ask { abroad: Some(paper), ..ask(contract, [world.dataset]) };
    let request = world.chain().request(RESEARCHER, ask);
    turns(&world);
    (world, request)
}

#[test]
fn every_end_of_a_grant_orders_the_destruction_and_the_list_outlasts_it() {
    type End = fn(&World, RequestId);
    let ends: [(End, DestructionCause); 4] = [
        (
            |world, request| {
                world.chain().apply_action(&key(RESEARCHER), RequestCancel { request })
            },
            DestructionCause::TermEnded,
        ),
        (|world, request| stand(world, request, Standing::Closed), DestructionCause::TermEnded),
        (|world, _| review(world, 2, false), DestructionCause::Owner),
        (
            |world, _| {
                let organisation = organisation("hospital-3");
                world.chain().enact(RemoveOrganisation { organisation, grounds: grounds() });
            },
            DestructionCause::Owner,
        ),
    ];
    for (end, expected) in ends {
        let (world, request) = project_abroad();
        world.withdraw(1);
        turns(&world);
        let left = &pseudonyms(&world, request, 1) - &pseudonyms(&world, request, 2);
        assert_eq!((cause(&world, request), left.len()), (None, 1));

        end(&world, request);
        turns(&world);
        assert_eq!(cause(&world, request), Some(expected));
        assert!(!world.release_folder(request, 2).exists());
        assert_eq!(list(&world, request), Some(left));
    }
}

#[test]
fn a_release_that_a_restore_has_lost_is_destroyed_when_its_grant_ends() {
    let (world, request) = project(20, 20);
    write_source(&world, &table(5..=20));
    lose_folder(&world);
    lose_private_parts(&world);
    turns(&world);
    assert_eq!((list(&world, request), cause(&world, request)), (None, None));
    world.chain().apply_action(&key(RESEARCHER), RequestCancel { request });
    turns(&world);
    assert_eq!(cause(&world, request), Some(DestructionCause::TermEnded));
}

#[test]
fn after_a_withdrawal_from_a_lost_release_the_steward_has_a_week() {
    let (world, request) = project(20, 20);
    write_source(&world, &table(5..=20));
    lose_folder(&world);
    lose_private_parts(&world);
    turns(&world);
    wait_days(&world, 8);
    world.withdraw(7);
    turns(&world);
    wait_days(&world, 6);
    assert_eq!(cause(&world, request), None);
    wait_days(&world, 2);
    assert_eq!(cause(&world, request), Some(DestructionCause::Owner));
}

#[test]
fn after_a_restore_the_list_names_patients_who_came_and_left_since_the_backup() {
    let (world, request) = project(40, 20);
    let restore = backup(&world);
    let world = world.consenting(21..=40);
    order(&world, request);
    turns(&world);
    let ever = pseudonyms(&world, request, 2);
    for patient in [1, 30] {
        world.withdraw(patient);
        turns(&world);
    }

    restore(&world);
    turns(&world);
    assert_eq!(list(&world, request).unwrap().len(), 2);
    world.withdraw(2);
    turns(&world);
    let left = &ever - &pseudonyms(&world, request, 5);
    let file = fs::read_to_string(world.release_folder(request, 5).join(WITHDRAWN)).unwrap();
    assert_eq!(BTreeSet::from_iter(file.lines().map(str::to_owned)), left);
    assert_eq!((left.len(), list(&world, request)), (3, Some(left)));
}

#[test]
fn a_list_that_would_be_short_becomes_an_order_to_destroy() {
    let (world, request) = project(20, 20);
    world.withdraw(1);
    turns(&world);
    // An earlier version of Medveil kept no pseudonyms, and its restore no replaced delivery.
    let db = rusqlite::Connection::open(world.settings().folder.join("custodian.sqlite")).unwrap();
    db.execute_batch("DELETE FROM alias; DELETE FROM aliased").unwrap();
    assert!(!world.owners_folder(request, 1).exists());
    world.withdraw(2);
    turns(&world);
    assert_eq!(world.posted(request).unwrap().version, 2);
    assert_eq!(
        (cause(&world, request), list(&world, request)),
        (Some(DestructionCause::Owner), None)
    );
}

#[test]
fn a_freeze_does_not_hide_a_withdrawal() {
    let (world, request) = project(20, 20);
    let release = world.release_id(request);
    stand(&world, request, Standing::Frozen);
    world.withdraw(3);
    turns(&world);
    assert_eq!((open_deletions(&world, request), world.applied("deletion.order")), (vec![2], 1));

    // A later leaver is listed at once, and gets an order of their own.
    world.withdraw(4);
    turns(&world);
    let listed = list(&world, request).unwrap();
    world.chain().apply_action(&key(RESEARCHER), DeliveryAttest { release, number: 2 });
    wait_days(&world, 30);
    assert_eq!((open_deletions(&world, request), world.applied("deletion.order")), (vec![2], 2));

    stand(&world, request, Standing::Open);
    turns(&world);
    let left = &pseudonyms(&world, request, 1) - &pseudonyms(&world, request, 2);
    assert_eq!((listed.len(), cause(&world, request)), (2, None));
    assert_eq!(listed, left);
}

#[test]
fn in_every_format_a_leaver_is_listed_as_the_next_delivery_lists_them() {
    let shuffled = PLAN.replace("[plan]", "[plan]\norder = \"random\"");
    let shuffled = World::new(1).holding([("visits.csv".to_owned(), table(1..=30))], &shuffled);
    for (format, world) in [
        ("table", shuffled),
        ("ndjson", ndjson(FHIR)),
        ("bundles", bundles()),
        ("dicom", scans(30)),
    ] {
        let world = world.consenting(6..=30);
        world.chain().adopt_newest_rules();
        let request = world.granted();
        turns(&world);
        stand(&world, request, Standing::Frozen);
        world.withdraw(12);
        turns(&world);
        let listed = list(&world, request).expect(format);

        stand(&world, request, Standing::Open);
        turns(&world);
        let file = fs::read_to_string(world.release_folder(request, 2).join(WITHDRAWN)).unwrap();
        assert_eq!(listed.len(), 1, "{format}");
        assert!(listed.iter().eq(file.lines()), "{format}");
    }
}

#[test]
fn a_frozen_hospital_still_orders_a_deletion() {
    let (world, request) = project(20, 20);
    let object = ObjectRef::organisation(world.book.organisation());
    world.chain().enact(Freeze { object, grounds: grounds() });
    world.withdraw(3);
    turns(&world);
    assert_eq!(open_deletions(&world, request), [2]);
}

#[test]
fn before_the_vote_a_withdrawal_under_a_long_freeze_destroys_the_release() {
    let world = World::new(20).consenting(1..=20);
    world.chain().enact(ChangeParameters { changes: [(Parameter::Rules, 4)].into() });
    let request = world.granted();
    turns(&world);
    stand(&world, request, Standing::Frozen);
    world.withdraw(3);
    turns(&world);
    assert_eq!((list(&world, request).unwrap().len(), cause(&world, request)), (1, None));
    wait_days(&world, 8);
    assert_eq!(cause(&world, request), Some(DestructionCause::Owner));
}

#[test]
fn before_the_vote_a_hospital_does_not_attest_for_its_own_researchers() {
    let world = World::new(20).consenting(1..=20);
    turns(&world);
    let mut terms = research(&world.chain(), [world.dataset]);
    (terms.plan, terms.max_risk_ppm) = (Digest(world.plan.digest()), 200_000);
    let contract = world.chain().publish(HOSPITAL, "research", terms);
    let request = world.chain().request(HOSPITAL, ask(contract, [world.dataset]));
    turns(&world);
    world.chain().apply_action(&key(HOSPITAL), RequestCancel { request });
    turns(&world);
    assert!(cause(&world, request).is_some() && !world.release_folder(request, 1).exists());
    assert_eq!(world.applied("destruction.attest"), 0);
}

#[test]
fn a_project_abroad_counts_each_person_once_a_year() {
    let (mut world, request) = project_abroad();
    let count = |world: &World| {
        access(world, request);
        world.chain().latest::<Outflow>(&world.book.organisation()).unwrap().value.sensitive
    };
    assert_eq!(count(&world), 20);
    for patient in [1, 2] {
        world.withdraw(patient);
        turns(&world);
    }
    assert_eq!(count(&world), 20, "a delivery was skipped");

    // One newcomer leaves before the recipient has fetched, and an earlier patient returns.
    world = world.consenting(21..=40);
    world.consent(1);
    order(&world, request);
    turns(&world);
    world.withdraw(40);
    turns(&world);
    assert_eq!(world.posted(request).unwrap().value.figures.patients, 38);
    assert_eq!(count(&world), 39);
}
