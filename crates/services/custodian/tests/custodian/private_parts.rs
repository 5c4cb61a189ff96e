//! What goes into custody with a version, and what a restore gets back from there.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::rc::Rc;

use medveil_custodian::{Point, Unrecovered};
use medveil_deid_core::plan::builtin;
use medveil_ledger::state::challenge::Verdict;
use medveil_ledger::state::contract::Standing;
use medveil_ledger::{Action, RequestId, Slug};

use crate::challenge::{audited, challenge, verdict};
use crate::crashes::walk;
use crate::formats::{FHIR, bundles, ndjson};
use crate::holders::{backup, cause, list, pseudonyms, stand, turns};
use crate::images::scans;
use crate::messages::{batch, feed};
use crate::projects::{order, project, write_source};
use crate::restores::{absent, lose_folder, lose_private_parts, lose_shards};
use crate::upgrades::{labels, people, recoded_project};
use crate::world::*;

/// The owner's files of a version, by name.
fn files(world: &World, request: RequestId, version: u64) -> BTreeMap<String, Vec<u8>> {
    let folder = world.owners_folder(request, version);
    let names = walk(&folder).into_iter();
    names.map(|name| (name.clone(), fs::read(folder.join(name)).unwrap())).collect()
}

fn decisions(world: &World, request: RequestId, version: u64) -> Vec<u8> {
    fs::read(world.owners_folder(request, version).with_extension("decisions")).unwrap()
}

fn latest(world: &World, request: RequestId) -> u64 {
    world.posted(request).unwrap().version
}

/// Starts the custodian for one turn, which must restore everything and run no plan.
fn restore_whole(world: &World) {
    let mut keeper = world.keeper();
    let steps = keeper.turn().unwrap().steps;
    assert!(steps.iter().all(|(step, _)| *step != "run the plan"), "{steps:?}");
    assert_eq!(keeper.unrecovered(), Unrecovered::default());
}

fn withdraw(world: &World, patients: impl IntoIterator<Item = u8>) {
    for patient in patients {
        world.withdraw(patient);
        turns(world);
    }
}

fn name_another_engine(mut action: Action) -> Action {
    if let Action::ReleasePost(post) = &mut action {
        post.figures.engine = Slug::new("medveil-9-9-9").unwrap();
    }
    action
}

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window == part)
}

#[test]
fn a_restore_under_another_engine_name_loses_nothing() {
    let plan = builtin::text("research-cohort").unwrap();
    let source = [("visits.csv".to_owned(), people(44))];
    let mut world = World::new(1).holding(source, plan).consenting(1..=66);
    world.book.forge = Some(Rc::new(name_another_engine));
    world.chain().adopt_newest_rules();
    let request = world.granted();
    turns(&world);
    write_source(&world, &people(66));
    turns(&world);
    order(&world, request);
    turns(&world);
    let ever = labels(&world, request, 2);
    withdraw(&world, [1, 50]);
    let state =
        || (files(&world, request, 4), decisions(&world, request, 4), list(&world, request));
    let before = state();

    lose_folder(&world);
    restore_whole(&world);
    assert!(state() == before);
    assert_eq!(audited(&world, request, 30).verdict, Verdict::Passed);

    withdraw(&world, [2]);
    let after = labels(&world, request, 5);
    assert!(after.len() == 63 && after.iter().all(|(who, own)| ever[who] == *own));
    let left = ever.into_keys().filter(|who| !after.contains_key(who));
    assert_eq!(list(&world, request), Some(left.collect()));
}

#[test]
fn a_release_of_any_format_comes_back_from_custody() {
    let parquet = World::new(12);
    parquet.in_parquet();
    for (format, world) in [
        ("parquet", parquet),
        ("ndjson", ndjson(FHIR)),
        ("bundles", bundles()),
        ("hl7", feed(batch(12), "")),
        ("dicom", scans(12)),
    ] {
        let world = world.consenting(1..=12);
        let request = world.granted();
        turns(&world);
        let before = files(&world, request, 1);
        lose_folder(&world);
        restore_whole(&world);
        assert!(files(&world, request, 1) == before, "{format}");
    }
}

#[test]
fn neither_the_recipient_nor_a_holder_of_the_data_key_reads_the_private_part() {
    let (world, request) = project(20, 20);
    withdraw(&world, [3]);
    let sealed = decisions(&world, request, 2);
    let mut secrets = Vec::from_iter((1..=20).map(|number| patient(number).into_bytes()));
    secrets.push(sealed[sealed.len() - 32..].to_vec());

    let (kept, parts) = (world.safe.kept.borrow(), world.safe.private.borrow());
    for bytes in kept.values().flat_map(BTreeMap::values).chain(parts.values()) {
        assert!(secrets.iter().all(|secret| !contains(bytes, secret)));
    }
    // Its length does not show who has left.
    assert_eq!(BTreeSet::from_iter(parts.values().map(Vec::len)).len(), 1);
    assert_eq!(parts.len(), 2);
}

#[test]
fn a_version_with_a_missing_or_altered_private_part_is_reported_and_replaced() {
    type Damage = fn(&mut Vec<u8>, &[u8]);
    let damages: [(&str, Damage); 5] = [
        ("empty", |part, _| part.clear()),
        ("changed", |part, _| part[200] ^= 1),
        ("changed at its end", |part, _| *part.last_mut().unwrap() ^= 1),
        ("not sealed", |part, _| *part = medveil_scratch::unseal(part.clone()).unwrap()),
        ("of the version before", |part, earlier| *part = earlier.to_vec()),
    ];
    for (name, damage) in damages {
        let (world, request) = project(12, 12);
        withdraw(&world, [3]);
        let listed = list(&world, request);
        if let [earlier, part] =
            &mut Vec::from_iter(world.safe.private.borrow_mut().values_mut())[..]
        {
            damage(part, earlier);
        }

        lose_folder(&world);
        let mut keeper = world.keeper();
        keeper.turn().unwrap();
        assert_eq!(keeper.unrecovered().releases, [world.release_id(request)], "{name}");
        assert_eq!((latest(&world, request), list(&world, request)), (3, listed), "{name}");
        restore_whole(&world);
    }
}

#[test]
fn files_that_do_not_give_the_posted_root_are_not_restored_and_the_list_is() {
    let (world, request) = project(12, 12);
    withdraw(&world, [3]);
    let listed = list(&world, request);
    for files in world.safe.kept.borrow_mut().values_mut() {
        let table = files.get_mut("visits.csv").unwrap();
        table.insert(table.len() - 1, b'7');
    }
    stand(&world, request, Standing::Frozen);

    lose_folder(&world);
    let mut keeper = world.keeper();
    keeper.turn().unwrap();
    assert_eq!(keeper.unrecovered().releases, [world.release_id(request)]);
    assert!(!world.owners_folder(request, 2).exists());
    assert_eq!(list(&world, request), listed);
}

#[test]
fn decisions_that_the_ledger_does_not_bind_are_not_restored() {
    let world = World::new(12).consenting(1..=12);
    let request = world.granted();
    let path = world.owners_folder(request, 1).with_extension("decisions");
    let damaged = path.clone();
    let hook = Hook(Some(Rc::new(move |point| {
        if point == Point::Measured {
            let mut bytes = fs::read(&damaged).unwrap();
            *bytes.last_mut().unwrap() ^= 1;
            fs::write(&damaged, bytes).unwrap();
        }
        false
    })));
    world.keeper_with(hook, world.book.clone()).turn().unwrap();

    lose_folder(&world);
    let mut keeper = world.keeper();
    keeper.turn().unwrap();
    assert_eq!(keeper.unrecovered().releases, [world.release_id(request)]);
    assert_eq!((path.exists(), latest(&world, request)), (false, 2));
}

#[test]
fn while_custody_does_not_answer_the_next_delivery_waits() {
    let (world, request) = project(12, 12);
    lose_folder(&world);
    world.withdraw(3);
    world.safe.down.set(true);
    let mut keeper = world.keeper();
    keeper.turn().unwrap();
    assert_eq!(keeper.unrecovered().releases, [world.release_id(request)]);
    assert_eq!((latest(&world, request), cause(&world, request)), (1, None));

    world.safe.down.set(false);
    for _ in 0..100 {
        world.chain().block(&[]);
    }
    keeper.turn().unwrap();
    assert_eq!(keeper.unrecovered(), Unrecovered::default());
    assert_eq!((latest(&world, request), list(&world, request).unwrap().len()), (2, 1));
}

#[test]
fn a_restore_that_is_stopped_at_any_step_loses_nothing() {
    let (world, request) = project(12, 12);
    withdraw(&world, [3]);
    let before = (files(&world, request, 2), list(&world, request));
    for stop in 1..=3 {
        lose_folder(&world);
        let passed = Cell::new(0);
        let hook = Hook(Some(Rc::new(move |point| {
            point == Point::Restored && passed.replace(passed.get() + 1) + 1 == stop
        })));
        world.keeper_with(hook, world.book.clone()).turn().unwrap_err();
        restore_whole(&world);
        assert!((files(&world, request, 2), list(&world, request)) == before, "{stop}");
    }
    assert_eq!(audited(&world, request, 12).verdict, Verdict::Passed);
}

#[test]
fn a_challenged_version_comes_back_although_a_later_attempt_is_in_custody() {
    let (world, request) = project(12, 12);
    world.withdraw(3);
    let hook = Hook(Some(Rc::new(|point| point == Point::Kept)));
    world.keeper_with(hook, world.book.clone()).turn().unwrap_err();
    let id = challenge(&world, request, 12);

    lose_folder(&world);
    turns(&world);
    assert_eq!(verdict(&world, id).verdict, Verdict::Passed);
    assert_eq!((latest(&world, request), list(&world, request).unwrap().len()), (2, 1));
}

#[test]
fn a_version_that_an_earlier_program_has_begun_is_made_again_with_decisions() {
    let world = World::new(12).consenting(1..=12);
    let request = world.granted();
    let hook = Hook(Some(Rc::new(|point| point == Point::Measured)));
    world.keeper_with(hook, world.book.clone()).turn().unwrap_err();
    fs::remove_file(world.owners_folder(request, 1).with_extension("decisions")).unwrap();
    turns(&world);
    assert!(!decisions(&world, request, 1).is_empty());
    assert_eq!(audited(&world, request, 12).verdict, Verdict::Passed);
}

#[test]
fn without_private_parts_the_last_delivery_gives_the_labels_and_the_list() {
    let (world, request) = recoded_project("research-cohort");
    let restore = backup(&world);
    write_source(&world, &people(66));
    turns(&world);
    order(&world, request);
    turns(&world);
    let ever = labels(&world, request, 2);
    withdraw(&world, [1, 50]);

    lose_private_parts(&world);
    restore(&world);
    turns(&world);
    withdraw(&world, [60]);
    let after = labels(&world, request, latest(&world, request));
    assert!(after.len() == 63 && after.iter().all(|(who, own)| ever[who] == *own));
    let left = ever.into_keys().filter(|who| !after.contains_key(who));
    assert_eq!((cause(&world, request), list(&world, request)), (None, Some(left.collect())));
}

#[test]
fn without_private_parts_a_short_list_is_not_taken_for_the_whole() {
    let (world, request) = project(12, 12);
    withdraw(&world, [3, 4]);
    lose_private_parts(&world);
    if let Some(files) = world.safe.kept.borrow_mut().values_mut().next_back() {
        let listed = files.get_mut(medveil_custodian::project::WITHDRAWN).unwrap();
        listed.truncate(listed.len() / 2);
    }
    lose_folder(&world);
    turns(&world);
    assert!(cause(&world, request).is_some() && list(&world, request).is_none());
}

#[test]
fn without_a_private_part_a_patient_who_leaves_under_a_freeze_is_named() {
    let shuffled = PLAN.replace("[plan]", "[plan]\norder = \"random\"");
    let source = [("visits.csv".to_owned(), table(1..=20))];
    let world = World::new(1).holding(source, &shuffled).consenting(6..=20);
    world.chain().adopt_newest_rules();
    let request = world.granted();
    turns(&world);
    stand(&world, request, Standing::Frozen);
    lose_private_parts(&world);
    lose_folder(&world);
    withdraw(&world, [12]);
    let listed = list(&world, request);

    stand(&world, request, Standing::Open);
    turns(&world);
    assert_eq!(listed, Some(&pseudonyms(&world, request, 1) - &pseudonyms(&world, request, 2)));
}

#[test]
fn without_shards_a_project_goes_on_from_the_delivery_in_its_backup() {
    let (world, request) = project(20, 20);
    let (restore, ever) = (backup(&world), pseudonyms(&world, request, 1));
    withdraw(&world, [3, 4]);
    lose_shards(&world);
    restore(&world);
    withdraw(&world, [5]);
    assert_eq!(absent(&world, request, 4), [3, 4, 5]);
    assert_eq!(list(&world, request), Some(&ever - &pseudonyms(&world, request, 4)));
}
