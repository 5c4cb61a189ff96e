//! Nothing waits for decisions whose loss the steward has accepted.

use medveil_custodian::delivery::Obstacle;
use medveil_custodian::store::JobKind;
use medveil_custodian::*;
use medveil_ledger::state::contract::Standing;
use medveil_ledger::state::destruction::DestructionCause;
use medveil_ledger::state::trail::TrailEntry;
use medveil_ledger::terms::ConsentMode;
use medveil_ledger::{ObjectRef, RequestId};

use crate::challenge::challenge;
use crate::holders::{backup, cause, list, open_deletions, pseudonyms, stand, turns};
use crate::register::{hospital, record, release, rows, store};
use crate::restores::{absent, lose_private_parts};
use crate::world::*;

/// A project with its first delivery, of twenty patients.
fn project() -> (World, RequestId) {
    let world = hospital(&rows("consent", 1..=20));
    let request = release(&world, ConsentMode::Required);
    (world, request)
}

/// A running custodian, whose backup lacks patient 3's withdrawal and the delivery without her.
fn restored(damage_custody: fn(&World)) -> (World, RequestId, Keeper) {
    let (world, request) = project();
    let restore = backup(&world);
    record(&world, &rows("withdrawal", [3]));
    damage_custody(&world);
    restore(&world);
    let mut keeper = world.keeper();
    keeper.turn().unwrap();
    (world, request, keeper)
}

fn accept_loss(world: &World, keeper: &mut Keeper, rows: &str) {
    store(world, rows, true).unwrap();
    for _ in 0..2 {
        keeper.turn().unwrap();
    }
}

fn obstacle(world: &World, request: RequestId) -> &'static str {
    let entry = world.chain().latest::<TrailEntry>(&ObjectRef::request(request)).unwrap().value;
    Obstacle::decode(entry.details, world.release_id(request), 1).unwrap().name
}

#[test]
fn a_project_whose_leavers_are_lost_is_destroyed_at_once() {
    // With one other withdrawal, the lost delivery seems to have the right number of patients.
    for others in [&[4][..], &[4, 5]] {
        let (world, request, mut keeper) = restored(lose_private_parts);
        assert_eq!(keeper.unrecovered().releases, [world.release_id(request)]);
        accept_loss(&world, &mut keeper, &rows("withdrawal", others.iter().copied()));
        assert_eq!(cause(&world, request), Some(DestructionCause::Owner));
        assert_eq!(list(&world, request), None);
        assert_eq!(keeper.unrecovered(), Unrecovered::default());
    }
}

#[test]
fn a_patient_whose_withdrawal_is_lost_stays_on_the_list_of_deletions() {
    let (world, request, mut keeper) = restored(|_| {});
    accept_loss(&world, &mut keeper, &rows("withdrawal", [4]));
    assert_eq!((cause(&world, request), absent(&world, request, 3)), (None, vec![3, 4]));
    assert_eq!(list(&world, request).unwrap().len(), 2);
}

#[test]
fn a_project_goes_on_if_the_forms_entered_again_give_the_same_patients() {
    let (world, request, mut keeper) = restored(|_| {});
    let retyped = rows("withdrawal", [3]).replace("03-01", "03-02");
    accept_loss(&world, &mut keeper, &retyped);
    assert_eq!((cause(&world, request), keeper.unrecovered()), (None, Unrecovered::default()));

    record(&world, &rows("withdrawal", [4]));
    let version = world.posted(request).unwrap().version;
    assert_eq!(absent(&world, request, version), [3, 4]);
    assert!(open_deletions(&world, request).contains(&version));
    let left = &pseudonyms(&world, request, 1) - &pseudonyms(&world, request, version);
    assert_eq!((left.len(), list(&world, request)), (2, Some(left)));
}

#[test]
fn a_project_goes_on_after_one_import_has_repeated_several_lost_ones() {
    let world = hospital(&rows("consent", 1..=18));
    let request = release(&world, ConsentMode::Required);
    let restore = backup(&world);
    let forms = [rows("withdrawal", [3]), rows("consent", [19])];
    record(&world, &forms[0]);
    record(&world, &forms[1]);
    restore(&world);
    record(&world, &forms.concat());
    assert_eq!(list(&world, request).map(|list| list.len()), Some(1));
}

#[test]
fn an_order_to_delete_whose_patients_are_lost_becomes_one_to_destroy() {
    for (entered, expected) in [("consent", Some(DestructionCause::Owner)), ("objection", None)] {
        let (world, request) = project();
        let restore = backup(&world);
        stand(&world, request, Standing::Frozen);
        record(&world, &rows("withdrawal", [3]));
        assert_eq!(open_deletions(&world, request), [2]);
        restore(&world);
        stand(&world, request, Standing::Open);
        turns(&world);

        accept_loss(&world, &mut world.keeper(), &rows(entered, [3]));
        assert_eq!(cause(&world, request), expected, "{entered}");
    }
}

#[test]
fn a_challenge_that_needs_a_lost_batch_ends_with_that_reason() {
    let (world, request) = project();
    let restore = backup(&world);
    record(&world, &rows("consent", [3]).replace("03-01", "03-02"));
    restore(&world);
    challenge(&world, request, 20);
    let mut keeper = world.keeper();
    assert_eq!(keeper.turn().unwrap().waiting.len(), 1);

    accept_loss(&world, &mut keeper, &rows("consent", [4]));
    let jobs = keeper.store().all_jobs().unwrap();
    let answer = jobs.into_iter().find(|job| job.kind == JobKind::Answer).unwrap();
    assert_eq!(answer.ended.as_deref(), Some("custodian.decisions_lost"));
}

#[test]
fn a_waiting_release_names_the_cause_that_remains() {
    let world = hospital(&rows("consent", 1..=20));
    let restore = backup(&world);
    record(&world, &rows("withdrawal", [3]));
    restore(&world);
    let request = release(&world, ConsentMode::Required);
    assert_eq!(obstacle(&world, request), "custodian.register_incomplete");

    accept_loss(&world, &mut world.keeper(), &rows("withdrawal", [99]));
    assert_eq!(obstacle(&world, request), "custodian.unresolved_refusals");
}
