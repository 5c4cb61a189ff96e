//! A restore that loses a hold, or a steward's decision, releases nothing until that is settled.

use std::path::{Path, PathBuf};
use std::rc::Rc;

use medveil_custodian::register::HoldCause;
use medveil_custodian::*;
use medveil_ledger::action::AuditNotarise;
use medveil_ledger::state::destruction::Destruction;
use medveil_ledger::terms::{ConsentMode, OnWithdrawal};
use medveil_ledger::{Digest, ObjectRef};

use crate::common::key;
use crate::latest_refusal::{
    HEADER, access_after_turns, causes, hospital, import, record, release, row,
};
use crate::restores::{absent, deny, lose_folder};
use crate::world::*;

pub fn back_up(world: &World) -> PathBuf {
    let backup = world.home.path().join(format!("backup-{}.tar", world.chain().height));
    bundle::pack(&world.settings().folder, &backup).unwrap();
    backup
}

pub fn restore(world: &World, backup: &Path) {
    lose_folder(world);
    bundle::unpack(backup, &world.settings().folder).unwrap();
}

/// Imports a withdrawal whose date cannot be read.
pub fn import_faulty(world: &World, number: u8) {
    let text = format!("{HEADER}{},withdrawal,soon,\n", patient(number));
    import(world, &format!("faulty-{number}.csv"), &text).unwrap_err();
}

/// Confirms that all lost changes have been repeated.
pub fn settle(world: &World) {
    let keeper = world.keeper();
    let holds = keeper.store().holds().unwrap();
    let lost = Vec::from_iter(holds.iter().filter(|hold| hold.cause == HoldCause::LostChanges));
    keeper.store().dismiss_holds(&lost).unwrap();
}

fn lost_changes(world: &World) -> usize {
    let mut keeper = world.keeper();
    keeper.turn().unwrap();
    keeper.unrecovered().lost_changes.len()
}

#[test]
fn a_lost_hold_stops_releases_until_the_steward_has_repeated_it_and_confirms() {
    for has_backup in [true, false] {
        let world = hospital();
        let backup = back_up(&world);
        import_faulty(&world, 2);
        let imported_ms = world.book.tip().unwrap().time_ms;
        match has_backup {
            true => restore(&world, &backup),
            false => lose_folder(&world),
        }
        let request = release(&world, ConsentMode::OptOut);
        assert_eq!(causes(&world, request), [HoldCause::LostChanges]);
        let holds = world.keeper().store().holds().unwrap();
        assert_eq!(holds[0].lost_changes[0].time_ms, Some(imported_ms));

        import_faulty(&world, 2);
        settle(&world);
        assert_eq!(causes(&world, request), [HoldCause::UnreadableRow]);
        record(&world, &row("P0002", "withdrawal", 0));
        assert_eq!(absent(&world, request, 1), [2]);
        assert_eq!(lost_changes(&world), 0);
    }
}

#[test]
fn a_backup_that_has_every_change_needs_no_confirmation() {
    let world = hospital();
    import_faulty(&world, 2);
    let backup = back_up(&world);
    world.keeper().turn().unwrap();
    restore(&world, &backup);
    assert_eq!(lost_changes(&world), 0);
    assert_eq!(world.applied("audit.notarise"), 1);
}

#[test]
fn neither_new_holds_nor_another_restore_hide_a_loss() {
    let world = hospital();
    let first = back_up(&world);
    import_faulty(&world, 2);
    restore(&world, &first);
    import_faulty(&world, 3);
    import_faulty(&world, 4);
    assert_eq!(lost_changes(&world), 1);

    let second = back_up(&world);
    settle(&world);
    assert_eq!(lost_changes(&world), 0);
    restore(&world, &second);
    assert_eq!(lost_changes(&world), 2, "the confirmation is lost too");
    restore(&world, &first);
    assert_eq!(lost_changes(&world), 4);
}

#[test]
fn the_custodian_anchors_a_stewards_decisions_and_no_hold_of_its_own() {
    let world = hospital();
    record(&world, &row("P3", "withdrawal", 0));
    assert_eq!(world.applied("audit.notarise"), 0);
    let backup = back_up(&world);
    world.keeper().store().assign_refusals("P3", "P0003").unwrap();
    world.keeper().turn().unwrap();
    let handle = world.chain().patient(HOSPITAL, 9);
    deny(&world, handle, 9);
    world.keeper().turn().unwrap();
    assert!(world.keeper().store().link(handle, &patient(9)).unwrap());
    world.keeper().turn().unwrap();
    restore(&world, &backup);
    assert_eq!(lost_changes(&world), 2);
}

#[test]
fn holds_of_an_earlier_version_are_anchored_in_the_first_turn() {
    let world = hospital();
    let backup = back_up(&world);
    record(&world, &row("P3", "withdrawal", 0));
    let file = rusqlite::Connection::open(world.settings().folder.join("custodian.sqlite"));
    file.unwrap().execute_batch("DROP TABLE anchor; DROP TABLE anchor_cursor").unwrap();
    assert_eq!(lost_changes(&world), 0);
    restore(&world, &backup);
    assert_eq!(lost_changes(&world), 1);
}

#[test]
fn another_members_entry_holds_nothing() {
    let world = hospital();
    import_faulty(&world, 2);
    let keeper = world.keeper();
    keeper.store().dismiss_holds(&[&keeper.store().holds().unwrap()[0]]).unwrap();
    let own = keeper.store().due_anchor(&world.book, world.book.organisation()).unwrap().unwrap();
    let foreign = AuditNotarise { details: Digest([7; 32]), ..own };
    world.chain().apply_action(&key(RESEARCHER), foreign);
    assert!(world.posted(release(&world, ConsentMode::OptOut)).is_some());
}

#[test]
fn a_release_that_a_backup_has_half_made_is_not_posted() {
    let world = hospital();
    let request = world.request("research", |terms| terms.consent = ConsentMode::OptOut);
    let hook = Hook(Some(Rc::new(|point| point == Point::Kept)));
    world.keeper_with(hook, world.book.clone()).turn().unwrap_err();
    let backup = back_up(&world);
    import_faulty(&world, 2);
    restore(&world, &backup);
    assert_eq!(causes(&world, request), [HoldCause::LostChanges]);
}

#[test]
fn a_posted_release_is_suspended_and_not_destroyed_until_the_loss_is_settled() {
    for was_suspended in [false, true] {
        let world = hospital();
        let request = world.request("research", |terms| {
            (terms.consent, terms.on_withdrawal) = (ConsentMode::OptOut, OnWithdrawal::Destroy);
        });
        world.keeper().turn().unwrap();
        let backup = back_up(&world);
        import_faulty(&world, 2);
        if was_suspended {
            world.keeper().turn().unwrap();
        }
        restore(&world, &backup);
        assert_eq!(access_after_turns(&world, request, 1), Err("release.stale".into()));
        let object = ObjectRef::release(world.release_id(request));
        assert!(world.chain().latest::<Destruction>(&object).is_none());
        settle(&world);
        assert_eq!(access_after_turns(&world, request, 2), Ok(()));
    }
}

#[test]
fn an_old_backup_suspends_releases_that_it_does_not_know_and_loses_no_refusal() {
    let world = hospital();
    record(&world, &row("P0001", "withdrawal", 0));
    let backup = back_up(&world);
    record(&world, &row("P0003", "withdrawal", 0));
    let request = release(&world, ConsentMode::OptOut);
    import_faulty(&world, 2);
    restore(&world, &backup);
    assert_eq!(access_after_turns(&world, request, 1), Err("release.stale".into()));
    assert_eq!(world.applied("consent.record"), 3, "one batch suspends all");

    record(&world, &row("P0003", "withdrawal", 0));
    record(&world, &row("P0002", "withdrawal", 0));
    assert_eq!(access_after_turns(&world, request, 1), Err("release.stale".into()));
    settle(&world);
    assert_eq!(access_after_turns(&world, request, 2), Ok(()));
    assert_eq!(absent(&world, request, 2), [1, 2, 3]);
}
