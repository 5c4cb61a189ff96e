//! A node that is upgraded: its registrations, projects and audits go on.
//!
//! These tests imitate what other engines have left. The program's tests `stored` use real folders.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::rc::Rc;

use medveil_custodian::Point;
use medveil_custodian::audit::{AuditError, Fault, Judgement, judge};
use medveil_deid_core::plan::builtin;
use medveil_deid_core::receipt::ENGINE;
use medveil_ledger::state::challenge::Verdict;
use medveil_ledger::state::dataset::Dataset;
use medveil_ledger::{Action, RequestId, Slug};
use medveil_scratch::Seal;
use serde_json::{Value, json};

use crate::audits::without_consents;
use crate::challenge::{audited, caught, challenge, sealed, secret};
use crate::cheat::{Output, cheated_as};
use crate::holders::{backup, list, pseudonyms, turns};
use crate::models::{WITHOUT_MODELS, register, register_and_store, release, secret_shifts, study};
use crate::projects::{order, write_source};
use crate::restores::{lose_folder, lose_private_parts, lose_shards};
use crate::world::*;

const OLD: &str = "medveil-0-4-0";

/// Makes the delivery that is due, and names Medveil 0.4 on the ledger and in its receipt.
fn deliver_as_0_4(world: &World, request: RequestId) {
    let forge = |action| match action {
        Action::ReleasePost(mut post) => {
            post.figures.engine = Slug::new(OLD).unwrap();
            post.into()
        }
        other => other,
    };
    let book = Book { forge: Some(Rc::new(forge)), ..world.book.clone() };
    let turn = world.keeper_with(Hook::default(), book).turn().unwrap();
    let version = world.posted(request).unwrap_or_else(|| panic!("{turn:?}")).version;
    let path = world.owners_folder(request, version).join("receipt.json");
    let receipt = fs::read_to_string(&path).unwrap();
    fs::write(path, receipt.replace(ENGINE, "medveil 0.4.0")).unwrap();
}

fn judged(world: &World, request: RequestId) -> Result<Judgement, AuditError> {
    let id = challenge(world, request, 40);
    world.keeper().turn().unwrap();
    judge(&world.book, id, &sealed(world, id), &secret(), world.home.path())
}

fn registered_version(world: &World) -> u64 {
    world.chain().latest::<Dataset>(&world.dataset).unwrap().version
}

fn execute(world: &World, sql: &str) {
    let file = world.settings().folder.join("custodian.sqlite");
    rusqlite::Connection::open(file).unwrap().execute_batch(sql).unwrap();
}

/// The first three cells of each released visit: two pseudonyms and a shifted date.
fn visits(world: &World, request: RequestId, version: u64) -> BTreeSet<Vec<String>> {
    world.released(request, version).into_iter().map(|row| row[..3].to_vec()).collect()
}

/// Adds a visit of a patient who has consented, and orders a delivery.
fn add_visit(world: &World, request: RequestId, visit: &str) {
    let source = fs::read_to_string(world.home.path().join("data/visits.csv")).unwrap();
    write_source(world, &format!("{source}P0001,{visit},2023-12-01,2024-01-05,70.5,X1\n"));
    world.keeper().turn().unwrap();
    order(world, request);
}

#[test]
fn a_stored_registration_goes_on_and_its_next_version_keeps_all_pseudonyms_and_shifts() {
    let with_two_models: crate::models::Edit = |files| {
        for file in files {
            file["model-4"] = file["model"].clone();
            file["model"]["columns"][1]["space"] = json!("first-guess");
        }
    };
    // The steward's dictionary gives a registration without models a new version.
    for (edit, version) in [(WITHOUT_MODELS, 2), (with_two_models, 1)] {
        let world = study(&secret_shifts("hipaa-limited-data-set"));
        world.chain().adopt_newest_rules();
        register_and_store(&world, edit);
        let request = release(&world);
        assert_eq!(registered_version(&world), version);
        let first = visits(&world, request, 1);

        add_visit(&world, request, "V000900");
        world.keeper().turn().unwrap();
        let second = visits(&world, request, 2);
        assert_eq!((registered_version(&world), first.len(), second.len()), (version + 1, 60, 61));
        assert!(first.is_subset(&second), "{first:?} {second:?}");
        assert_eq!(audited(&world, request, 60).findings, []);
    }
}

#[test]
fn a_key_keeps_its_pseudonyms_when_a_new_table_makes_inference_see_it_otherwise() {
    let rows = (1..=60_u8).map(|row| {
        format!(
            "{},{},2023-{:02}-{:02}\n",
            patient(row / 2 + 1),
            7000 + u32::from(row),
            row % 11 + 1,
            row % 27 + 1
        )
    });
    let visits_file = format!("patient_id,visit_id,visit_date\n{}", rows.collect::<String>());
    let plan = &secret_shifts("hipaa-limited-data-set");
    let world = World::new(1).holding([("visits.csv".to_owned(), visits_file)], plan);
    let world = world.consenting(1..=31);
    world.chain().adopt_newest_rules();
    let request = release(&world);
    let first = visits(&world, request, 1);

    let rows = (1..=60_u8)
        .map(|row| format!("{},{},{}\n", patient(row / 2 + 1), 7000 + u32::from(row), row % 10));
    let scores = format!("patient_id,visit_id,kps\n{}", rows.collect::<String>());
    fs::write(world.home.path().join("data/scores.csv"), scores).unwrap();
    world.keeper().turn().unwrap();
    order(&world, request);
    world.keeper().turn().unwrap();
    assert_eq!(visits(&world, request, 2), first);

    // The new table joins the old one.
    let scores = fs::read_to_string(world.release_folder(request, 2).join("scores.csv")).unwrap();
    let keys = scores.lines().skip(1).map(|line| line.split(',').nth(1).unwrap());
    assert_eq!(BTreeSet::from_iter(keys), first.iter().map(|row| row[1].as_str()).collect());
    assert_eq!(audited(&world, request, 60).findings, []);
}

#[test]
fn a_crash_in_the_first_delivery_after_an_upgrade_changes_no_pseudonym() {
    for stop in [Point::Picked, Point::Made, Point::Measured, Point::Kept] {
        let world = study(&secret_shifts("hipaa-limited-data-set@2"));
        world.chain().adopt_newest_rules();
        register_and_store(&world, WITHOUT_MODELS);
        let request = world.granted();
        deliver_as_0_4(&world, request);
        let first = visits(&world, request, 1);

        add_visit(&world, request, "V000900");
        let hook = Hook(Some(Rc::new(move |point| point == stop)));
        world.keeper_with(hook, world.book.clone()).turn().unwrap_err();
        turns(&world);
        assert!(first.is_subset(&visits(&world, request, 2)), "{stop:?}");

        // The first delivery is gone, and what it has settled is not.
        assert!(!world.owners_folder(request, 1).exists());
        add_visit(&world, request, "V000901");
        turns(&world);
        assert!(first.is_subset(&visits(&world, request, 3)), "{stop:?}");
        assert_eq!(audited(&world, request, 60).findings, [], "{stop:?}");
    }
}

#[test]
fn a_project_that_has_relied_on_secret_shifts_keeps_removing_the_days_that_reveal_them() {
    let world = study("hipaa-limited-data-set@4");
    let request = world.granted();
    deliver_as_0_4(&world, request);
    world.withdraw(1);
    turns(&world);
    let rows = world.released(request, 2);
    assert_eq!((rows.len(), rows.iter().filter(|row| row[3].is_empty()).count()), (58, 50));
    assert_eq!(audited(&world, request, 60).findings, []);
}

#[test]
fn a_public_plan_of_a_running_project_is_limited_by_the_knowledge_that_it_states() {
    // Only whoever knows the results finds the patients.
    let results = |count: u8| {
        let rows = (1..=count)
            .map(|number| format!("{},{}.5\n", patient(number), u32::from(number) * 7 % 41));
        format!("patient_id,glucose\n{}", rows.collect::<String>())
    };
    let same = (1..=20).map(|number| format!("{},5.5\n", patient(number))).collect::<String>();
    let files = [("visits.csv".to_owned(), format!("patient_id,glucose\n{same}"))];
    let plan = builtin::text("hipaa-safe-harbor@3").unwrap();
    let world = World::new(1).holding(files, plan).consenting(1..=40);
    world.chain().adopt_newest_rules();
    let request = world.granted();
    deliver_as_0_4(&world, request);

    write_source(&world, &results(40));
    if !world.keeper().turn().unwrap().faulty.is_empty() {
        crate::exports::accept(&world);
        world.keeper().turn().unwrap();
    }
    order(&world, request);
    turns(&world);
    assert_eq!(world.released(request, 2).len(), 40);
}

#[test]
fn a_registration_by_the_command_is_adopted() {
    let world = study(&secret_shifts("hipaa-limited-data-set"));
    register(&world, None);
    assert_eq!(world.keeper().turn().unwrap().faulty, []);
    assert_eq!(registered_version(&world), 1);
}

#[test]
fn records_that_another_version_has_registered_are_registered_again_at_their_level() {
    let world = study(&secret_shifts("hipaa-limited-data-set"));
    let (theirs, _) = register(&world, Some(WITHOUT_MODELS));
    let request = release(&world);
    let own = world.chain().latest::<Dataset>(&world.dataset).unwrap();
    let print = own.value.fingerprint;
    assert_eq!((own.version, print.root, print.level), (2, theirs.root, theirs.level));
    assert_eq!(audited(&world, request, 20).findings, []);
    assert_eq!(registered_version(&world), 2);
}

pub fn people(count: u8) -> String {
    let rows = (1..=count).map(|number| {
        let (sex, year) =
            (["F", "M"][usize::from(number) % 2], 1950 + u32::from(number).pow(2) % 47);
        format!("{},{sex},{year}-03-{:02}\n", patient(number), 1 + number % 28)
    });
    format!("patient_id,sex,birth_date\n{}", rows.collect::<String>())
}

/// A project whose plan recodes the demographics, after its first delivery by Medveil 0.4.
pub fn recoded_project(plan: &str) -> (World, RequestId) {
    let files = [("visits.csv".to_owned(), people(44))];
    let world = World::new(1).holding(files, builtin::text(plan).unwrap()).consenting(1..=66);
    world.chain().adopt_newest_rules();
    let request = world.granted();
    deliver_as_0_4(&world, request);
    (world, request)
}

pub fn labels(world: &World, request: RequestId, version: u64) -> BTreeMap<String, Vec<String>> {
    world.released(request, version).into_iter().map(|mut row| (row.remove(0), row)).collect()
}

#[test]
fn labels_that_were_never_frozen_are_taken_from_the_last_delivery() {
    let (world, request) = recoded_project("research-cohort@4");
    execute(&world, "DELETE FROM frozen_labels");
    let first = labels(&world, request, 1);
    write_source(&world, &people(66));
    world.keeper().turn().unwrap();
    order(&world, request);
    turns(&world);
    world.withdraw(1);
    turns(&world);

    for (version, patients) in [(2, 66), (3, 65)] {
        let later = labels(&world, request, version);
        assert_eq!(later.len(), patients);
        assert!(later.iter().all(|(who, own)| first.get(who).is_none_or(|old| old == own)));
    }
    assert_eq!(audited(&world, request, 66).findings, []);
}

#[test]
fn an_honest_release_passes_under_another_engine_s_name() {
    let (world, request) = recoded_project("research-cohort");
    assert_eq!(judged(&world, request).unwrap().verdict, Verdict::Passed);
}

/// Gives every row another last cell, as a correction of the engine might.
fn correct(output: &mut Output, _: &mut Value) {
    output.lines[1..].iter_mut().for_each(|line| line.push('7'));
}

fn project_of_other_values(engine: &'static str) -> (World, RequestId) {
    let world = World::new(20).consenting(1..=20);
    world.chain().adopt_newest_rules();
    cheated_as(Some(engine), world, "visits.csv", correct)
}

#[test]
fn a_missing_consent_convicts_under_any_engine_name() {
    for engine in [OLD, "medveil-9-9-9", "unheard-of"] {
        let (world, request) = without_consents(Some(engine));
        caught(&world, request, 60, Verdict::NoConsent, Fault::Consent);
    }
}

#[test]
fn a_difference_does_not_hide_a_missing_consent() {
    let (world, request) = without_consents(Some(OLD));
    let path = world.owners_folder(request, 1).with_file_name("1.private.json");
    let mut private: Value =
        serde_json::from_slice(&medveil_scratch::read(&path).unwrap()).unwrap();
    let unknown = json!([[{ "name": "unknown", "remove": true }, []]]);
    private["amendments"] = json!({ "visits.csv": { "columns": unknown, "outliving": [] } });
    fs::write(path, private.to_string()).unwrap();
    let found = caught(&world, request, 60, Verdict::NoConsent, Fault::Consent);
    assert_eq!(found.findings.last().unwrap().fault, Fault::Plan);
}

#[test]
fn invented_rows_convict_under_any_engine_name() {
    let world = World::new(40).consenting(1..=20);
    let (world, request) = cheated_as(Some("unheard-of"), world, "visits.csv", |output, _| {
        output.lines.extend_from_within(1..);
    });
    caught(&world, request, 40, Verdict::InventedRows, Fault::NoSource);
}

#[test]
fn a_first_delivery_has_no_precedent_to_follow() {
    let world = World::new(20).consenting(1..=20);
    let (world, request) = cheated_as(None, world, "visits.csv", |_, private| {
        let precedent = json!({ "plain_uids": true });
        let table = json!({ "columns": [], "outliving": [], "precedent": precedent });
        private["amendments"] = json!({ "visits.csv": table });
    });
    caught(&world, request, 20, Verdict::OtherPlan, Fault::Plan);
}

#[test]
fn a_restore_fetches_a_release_of_another_engine() {
    let (world, request) = recoded_project("research-cohort");
    let before = labels(&world, request, 1);
    lose_folder(&world);
    turns(&world);
    assert_eq!(world.posted(request).unwrap().version, 1);
    assert_eq!(labels(&world, request, 1), before);
    assert_eq!(judged(&world, request).unwrap().verdict, Verdict::Passed);
}

#[test]
fn labels_outlast_the_loss_of_a_schema_that_is_no_longer_inferred() {
    let files = [("visits.csv".to_owned(), people(44))];
    let plan = builtin::text("research-cohort").unwrap();
    let world = World::new(1).holding(files, plan).consenting(1..=44);
    world.chain().adopt_newest_rules();
    register_and_store(&world, |files| files[0]["model-4"] = files[0]["model"].clone());
    let request = world.granted();
    deliver_as_0_4(&world, request);
    let before = labels(&world, request, 1);

    lose_folder(&world);
    turns(&world);
    assert_eq!((registered_version(&world), world.posted(request).unwrap().version), (2, 1));
    assert_eq!(audited(&world, request, 20).findings, []);

    // An earlier program has put no schema into custody.
    lose_folder(&world);
    lose_private_parts(&world);
    turns(&world);
    assert_eq!(labels(&world, request, 2), before);
    assert_eq!(audited(&world, request, 20).findings, []);
}

#[test]
fn a_release_without_a_private_part_is_reported_and_keeps_its_list_of_deletions() {
    let (world, request) = recoded_project("research-cohort");
    let delivered = pseudonyms(&world, request, 1);
    lose_folder(&world);
    lose_private_parts(&world);
    world.withdraw(3);
    world.safe.down.set(true);
    let mut keeper = world.keeper();
    _ = keeper.turn();
    assert_eq!(keeper.unrecovered().releases, [world.release_id(request)]);
    drop(keeper);

    world.safe.down.set(false);
    turns(&world);
    let left = &delivered - &pseudonyms(&world, request, 2);
    assert_eq!(left.len(), 1);
    assert_eq!(list(&world, request), Some(left));
}

#[test]
fn a_failed_restore_leaves_the_stored_labels_alone() {
    let (world, request) = recoded_project("research-cohort@5");
    let before = labels(&world, request, 1);
    lose_shards(&world);

    // The register is marked, so that one of another run would show.
    execute(&world, "UPDATE frozen_labels SET k = 50; UPDATE scanned SET cursor = 0");
    fs::remove_dir_all(world.owners_folder(request, 1).parent().unwrap()).unwrap();
    turns(&world);
    let file = world.settings().folder.join("custodian.sqlite");
    let sql = "SELECT k FROM frozen_labels WHERE version = 1";
    let k = rusqlite::Connection::open(file).unwrap().query_row(sql, [], |row| row.get(0));
    assert_eq!(k, Ok(50));
    assert!(labels(&world, request, 2).keys().eq(before.keys()));
}

#[test]
fn the_files_of_a_delivery_bring_back_the_labels_that_a_backup_lacks() {
    let (world, request) = recoded_project("research-cohort@5");
    let restore = backup(&world);
    write_source(&world, &people(66));
    world.keeper().turn().unwrap();
    order(&world, request);
    deliver_as_0_4(&world, request);
    let (before, folder) = (labels(&world, request, 2), world.owners_folder(request, 2));
    let copy = world.home.path().join("second");
    fs::rename(&folder, &copy).unwrap();

    restore(&world);
    lose_shards(&world);

    fs::rename(&copy, &folder).unwrap();
    world.withdraw(1);
    turns(&world);
    let after = labels(&world, request, 3);
    assert_eq!(after.len(), 65);
    assert!(after.iter().all(|(who, own)| before[who] == *own));
    assert_eq!(list(&world, request).unwrap().len(), 1);
}

#[test]
fn a_project_whose_labels_are_lost_waits_for_a_copy_of_its_delivery() {
    let (world, request) = recoded_project("research-cohort@5");
    let (before, folder) = (labels(&world, request, 1), world.owners_folder(request, 1));
    let copy = world.home.path().join("first");
    fs::rename(&folder, &copy).unwrap();

    lose_folder(&world);
    lose_shards(&world);
    let waiting = world.keeper().turn().unwrap().waiting;
    assert_eq!((waiting.len(), world.posted(request).unwrap().version), (1, 1));

    fs::create_dir_all(folder.parent().unwrap()).unwrap();
    fs::rename(&copy, &folder).unwrap();
    turns(&world);
    assert_eq!(labels(&world, request, 2), before);
}

#[test]
fn private_notes_are_sealed_and_readable_ones_are_sealed_at_the_next_start() {
    let world = World::new(40).consenting(1..=20);
    let request = world.granted();
    world.keeper().turn().unwrap();
    let path = world.owners_folder(request, 1).with_file_name("1.private.json");
    let is_sealed = || Seal::of(&path).unwrap() == Seal::Readable;
    assert!(is_sealed());

    let notes = medveil_scratch::read(&path).unwrap();
    fs::write(&path, &notes).unwrap();
    world.keeper().turn().unwrap();
    assert!(is_sealed());
    assert_eq!(medveil_scratch::read(&path).unwrap(), notes);
    assert_eq!(audited(&world, request, 40).verdict, Verdict::Passed);
}
