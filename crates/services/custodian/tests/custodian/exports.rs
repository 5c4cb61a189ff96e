//! Every export is a version, and a bad one leaves the last good version in use.

use std::collections::BTreeSet;
use std::time::Duration;

use medveil_custodian::source_check;
use medveil_ledger::action::DatasetRegister;
use medveil_ledger::state::challenge::Verdict;
use medveil_ledger::state::dataset::Dataset;
use medveil_ledger::*;
use medveil_scratch::stored_path;

use crate::challenge::audited;
use crate::common::{key, organisation};
use crate::world::*;

/// A hospital whose dataset is registered, under the newest rules.
fn hospital(patients: u8) -> World {
    let world = World::new(patients);
    world.chain().adopt_newest_rules();
    world.keeper().turn().unwrap();
    world
}

/// Writes an export, and returns why the next turn does not take it.
fn export(world: &World, text: &str) -> Option<String> {
    std::fs::write(world.home.path().join("data/visits.csv"), text).unwrap();
    fault(world)
}

fn fault(world: &World) -> Option<String> {
    world.keeper().turn().unwrap().faulty.pop().map(|(_, name)| name)
}

fn version(world: &World) -> u64 {
    world.chain().latest::<Dataset>(&world.dataset).unwrap().version
}

/// The counts of the latest update that are not zero.
pub fn changes(world: &World) -> String {
    let chain = world.chain();
    let event = chain.events.iter().rfind(|event| event.kind == "dataset.updated").unwrap();
    let facts = event.facts.iter().skip(1).map(|fact| format!("{} {}", fact.name, fact.value));
    let facts = facts.filter(|fact| !fact.ends_with(" 0") && !fact.ends_with(" false"));
    facts.collect::<Vec<_>>().join(", ")
}

fn reversed(table: &str) -> String {
    let (header, rows) = table.split_once('\n').unwrap();
    format!("{header}\n{}", rows.split_inclusive('\n').rev().collect::<String>())
}

fn with_column(table: &str, name: &str) -> String {
    let values = std::iter::once(name).chain(["24.5", "22.0", "31.5"].into_iter().cycle());
    table.lines().zip(values).map(|(line, value)| format!("{line},{value}\n")).collect()
}

/// The steward accepts the export that waits.
pub fn accept(world: &World) {
    let (settings, label) = (world.settings(), Slug::new(LABEL).unwrap());
    let chain = world.chain().id;
    let state = source_check::registration(&settings, chain, organisation("hospital-1"), label);
    source_check::accept(&settings, label, &state.unwrap().unwrap().unwrap_err()).unwrap();
}

#[test]
fn corrections_deletions_orders_and_columns_become_versions_with_their_counts() {
    let world = hospital(20);
    let corrected = table(1..=20).replacen(",IV,", ",I,", 1);
    let moved_on = table(2..=23);
    for (number, (text, counts)) in (2..).zip([
        (corrected, "changed 1"),
        (table(1..=20), "changed 1"),
        (moved_on.clone(), "added 6, removed 2"),
        (reversed(&moved_on), "reordered true"),
        (with_column(&reversed(&moved_on), "bmi"), "columns_added 1"),
        (reversed(&moved_on), "columns_removed 1"),
        (reversed(&table(3..=24)), "added 2, removed 2"),
    ]) {
        assert_eq!((export(&world, &text), version(&world)), (None, number), "{counts}");
        assert_eq!(changes(&world), counts);
    }
    let data = world.home.path().join("data");
    std::fs::remove_file(data.join("visits.csv")).unwrap();
    std::fs::write(data.join("visits-june.csv"), reversed(&table(3..=25))).unwrap();
    assert_eq!((fault(&world), changes(&world)), (None, "added 2".to_owned()));
}

#[test]
fn an_unchanged_export_adds_no_copy_and_unchanged_files_are_shared() {
    let world = hospital(20);
    for same in [table(1..=20), table(1..=20).replace('\n', "\r\n")] {
        assert_eq!((export(&world, &same), version(&world)), (None, 1));
    }
    let copies = world.settings().folder.join("sources").join(LABEL);
    assert_eq!(std::fs::read_dir(&copies).unwrap().count(), 1);
    #[cfg(unix)]
    {
        use std::os::unix::fs::MetadataExt as _;
        let inode = |version: &str| {
            stored_path(&copies.join(version).join("visits.csv")).metadata().unwrap().ino()
        };
        let first = inode("1");
        std::fs::write(world.home.path().join("data/more.csv"), table(30..=31)).unwrap();
        assert_eq!((export(&world, &table(1..=20)), inode("2")), (None, first));
    }
}

#[test]
fn a_bad_export_leaves_the_last_good_version_in_use() {
    let world = hospital(20).consenting(1..=20);
    let whole = table(1..=21);
    for (text, name) in [
        (String::new(), "custodian.source"),
        (table([]), "custodian.source"),
        (table(1..=12), "custodian.source_incomplete"),
        (whole[..whole.len() - 2].to_owned(), "custodian.source_incomplete"),
        (with_column(&table(1..=20), "q7"), "custodian.source_unclassified"),
    ] {
        assert_eq!((export(&world, &text).as_deref(), version(&world)), (Some(name), 1));
    }
    let without_ids =
        whole.lines().map(|line| format!("{}\n", line.splitn(3, ',').last().unwrap()));
    assert_eq!(
        export(&world, &String::from_iter(without_ids)).as_deref(),
        Some("custodian.source")
    );
    std::fs::remove_dir_all(world.home.path().join("data")).unwrap();
    let request = world.request("research", |_| {});
    assert_eq!(fault(&world).as_deref(), Some("custodian.source"));
    assert_eq!(world.posted(request).unwrap().value.figures.records, 40);
}

#[test]
fn the_steward_accepts_exactly_the_export_that_waits() {
    let world = hospital(20);
    export(&world, &table(1..=12));
    accept(&world);
    assert_eq!(export(&world, &table(1..=3)).as_deref(), Some("custodian.source_incomplete"));
    accept(&world);
    assert_eq!((fault(&world), changes(&world)), (None, "removed 34".to_owned()));
}

#[test]
fn a_new_column_is_taken_once_it_has_a_class() {
    let world = hospital(20);
    assert!(export(&world, &with_column(&table(1..=20), "q7")).is_some());
    world.classify("['visits.csv']\nq7 = ['observations']");
    assert_eq!((fault(&world), changes(&world)), (None, "columns_added 1".to_owned()));
}

#[test]
fn a_folder_that_is_being_written_is_not_taken() {
    let world = hospital(20);
    std::fs::write(world.home.path().join("data/visits.csv"), table(2..=20)).unwrap();
    let turn = world.keeper().with_quiet_time(Duration::from_secs(3600)).turn().unwrap();
    assert_eq!((turn.faulty[0].1.as_str(), version(&world)), ("custodian.source_unsteady", 1));
    assert_eq!((fault(&world), version(&world)), (None, 2));
}

#[test]
fn a_sorted_export_keeps_the_noise_of_a_release_and_its_audit() {
    let world = hospital(20).consenting(1..=20);
    let request = world.request("research", |_| {});
    world.keeper().turn().unwrap();
    let glucose = |version| -> BTreeSet<(String, String)> {
        let rows = world.released(request, version).into_iter();
        rows.map(|row| (row[0].clone(), row[row.len() - 1].clone())).collect()
    };
    let before = glucose(1);
    assert_eq!((export(&world, &reversed(&table(1..=20))), version(&world)), (None, 1));
    assert_eq!((export(&world, &reversed(&table(2..=21))), version(&world)), (None, 2));
    assert_eq!(audited(&world, request, 40).verdict, Verdict::Passed);
    world.withdraw(5);
    crate::projects::order(&world, request);
    world.keeper().turn().unwrap();
    assert_eq!(world.posted(request).unwrap().value.figures.dataset_version, 2);
    assert_eq!(world.released(request, 2).len(), 36);
    assert_eq!(glucose(2).difference(&before).count(), 0);
    let wider = with_column(&table(2..=21), "bmi");
    assert_eq!(export(&world, &wider).as_deref(), Some("custodian.source_noise"));
    accept(&world);
    assert_eq!((fault(&world), version(&world)), (None, 3));
}

#[test]
fn earlier_rules_get_a_note_about_an_unusual_version() {
    let world = World::new(20);
    world.keeper().turn().unwrap();
    assert_eq!(export(&world, &table(1..=20).replacen(",IV,", ",I,", 1)), None);
    assert_eq!((version(&world), world.applied("audit.notarise")), (2, 0));
    assert_eq!(export(&world, &table(4..=20)), None);
    assert_eq!((version(&world), world.applied("audit.notarise")), (3, 1));
}

#[test]
fn after_a_restore_the_next_export_follows_the_lost_version() {
    let world = hospital(20);
    let (folder, backup) = (world.settings().folder, world.home.path().join("backup.tar"));
    medveil_custodian::bundle::pack(&folder, &backup).unwrap();
    export(&world, &table(2..=21));
    std::fs::remove_dir_all(&folder).unwrap();
    medveil_custodian::bundle::unpack(&backup, &folder).unwrap();
    assert_eq!((export(&world, &table(3..=22)), version(&world)), (None, 3));
    assert_eq!(world.applied("audit.notarise"), 1, "its changes are unknown");

    // Without any copy, a wrong key would look the same.
    std::fs::remove_dir_all(&folder).unwrap();
    assert_eq!(export(&world, &table(4..=23)).as_deref(), Some("custodian.source_changed"));
    accept(&world);
    assert_eq!((fault(&world), version(&world)), (None, 4));
}

#[test]
fn an_interrupted_export_is_registered_once_and_as_it_is_at_the_end() {
    use medveil_custodian::Point;
    for (stop, last) in [(Point::Copied, 2), (Point::BeforeAct, 3), (Point::AfterAct, 3)] {
        let world = hospital(20);
        std::fs::write(world.home.path().join("data/visits.csv"), table(2..=20)).unwrap();
        let hook = Hook(Some(std::rc::Rc::new(move |point| point == stop)));
        world.keeper_with(hook, world.book.clone()).turn().unwrap_err();
        assert_eq!((export(&world, &table(3..=20)), version(&world)), (None, last), "{stop:?}");
        let count =
            world.chain().latest::<Dataset>(&world.dataset).unwrap().value.fingerprint.count;
        assert_eq!((count, world.applied("dataset.update") as u64), (36, last - 1));
    }
}

#[test]
fn a_person_who_registers_first_takes_the_number_of_a_copy() {
    let world = hospital(20);
    std::fs::write(world.home.path().join("data/visits.csv"), table(2..=20)).unwrap();
    let hook = Hook(Some(std::rc::Rc::new(|point| point == medveil_custodian::Point::BeforeAct)));
    world.keeper_with(hook, world.book.clone()).turn().unwrap_err();
    let other = hospital(21);
    let fingerprint = other.chain().latest::<Dataset>(&other.dataset).unwrap().value.fingerprint;
    let action = DatasetRegister { label: Slug::new(LABEL).unwrap(), version: 2, fingerprint };
    world.chain().apply_action(&key(HOSPITAL), action);
    assert_eq!((export(&world, &table(1..=21)), version(&world)), (None, 2));
}

#[test]
fn an_export_whose_ids_stop_matching_is_not_registered() {
    let world = hospital(20);
    let export_labs = |prefix: &str| {
        let rows: Vec<_> = (1..=20).map(|n| format!("{prefix}{},female\n", patient(n))).collect();
        let text = format!("subject_id,sex\n{}", rows.concat());
        std::fs::write(world.home.path().join("data/labs.csv"), text).unwrap();
        (fault(&world).is_some(), version(&world))
    };
    assert_eq!(export_labs(""), (false, 2));
    assert_eq!(export_labs("X9"), (true, 2));
}

/// A second table, with one value for each of twenty patients.
fn second_table(header: &str, value: &str) -> String {
    let rows = (1..=20).map(|number| format!("{},{value}\n", patient(number)));
    format!("patient_id,{header}\n{}", String::from_iter(rows))
}

#[test]
fn a_damaged_table_waits_until_the_steward_accepts_its_loss() {
    let world = World::new(20);
    world.chain().adopt_newest_rules();
    let (path, labs) = (world.home.path().join("data/labs.csv"), second_table("glucose", "5.5"));
    std::fs::write(&path, &labs).unwrap();
    assert_eq!((fault(&world), version(&world)), (None, 1));

    std::fs::write(&path, labs.replacen("P0009,5.5", "P0009,5.5,a,b", 1)).unwrap();
    assert_eq!(fault(&world).as_deref(), Some("custodian.source_incomplete"));
    accept(&world);
    assert_eq!((fault(&world), version(&world)), (None, 2));
    let copy = world.settings().folder.join("sources").join(LABEL).join("2");
    let has = |name: &str| stored_path(&copy.join(name)).exists();
    assert!(has("visits.csv") && !has("labs.csv"));

    // The answer lasts while the file stays as it is.
    assert_eq!((export(&world, &table(1..=21)), version(&world)), (None, 3));
}

#[test]
fn the_loss_of_a_table_with_names_that_text_may_need_cannot_be_accepted() {
    let world = World::new(20);
    let notes = second_table("note", "Ada was seen today and her cough is much better now.");
    std::fs::write(world.home.path().join("data/notes.csv"), notes).unwrap();
    assert_eq!(fault(&world), None);

    let names = second_table("patient_name", "Ada Brook").replacen("P0009,", "P0009,a,b,", 1);
    std::fs::write(world.home.path().join("data/people.csv"), names).unwrap();
    assert_eq!(fault(&world).as_deref(), Some("custodian.source"));
    accept(&world);
    assert_eq!((fault(&world).as_deref(), version(&world)), (Some("custodian.source"), 1));
}

#[test]
fn the_loss_of_a_part_with_names_that_text_may_need_cannot_be_accepted() {
    let world = World::new(20);
    let notes = second_table("note", "Ada was seen today and her cough is much better now.");
    std::fs::write(world.home.path().join("data/notes.csv"), notes).unwrap();
    assert_eq!(fault(&world), None);

    let people = world.home.path().join("data/people");
    std::fs::create_dir(&people).unwrap();
    for name in ["part-1.csv", "part-2.csv"] {
        std::fs::write(people.join(name), second_table("patient_name", "Ada Brook")).unwrap();
    }
    let waits = Some("custodian.source_incomplete");
    assert_eq!(fault(&world).as_deref(), waits);
    accept(&world);
    assert_eq!((fault(&world).as_deref(), version(&world)), (waits, 1));
}

#[test]
fn a_source_is_refused_while_a_container_would_be_left_out_of_it() {
    let world = World::new(20);
    let check = || source_check::check(&world.settings(), &world.settings().datasets[0]);
    let path = |name: &str| world.home.path().join("data").join(name);
    for name in ["labs.xlsx", "labs.csv.gz", "labs.zip", "labs.sas7bdat"] {
        std::fs::write(path(name), "the name decides").unwrap();
        let refusal = format!("{:?}", check().unwrap_err());
        assert!(refusal.contains("would be left out"), "{name}: {refusal}");
        std::fs::remove_file(path(name)).unwrap();
    }

    // An original beside its table, and the lock of an open workbook, lose nothing.
    for name in ["visits.xlsx", "visits.csv.gz", "~$labs.xlsx"] {
        std::fs::write(path(name), "the name decides").unwrap();
    }
    assert_eq!(check().unwrap().files.len(), 1);
}

#[test]
fn a_new_source_is_checked_without_a_damaged_table_whose_loss_is_accepted() {
    let world = World::new(20);
    let labs = second_table("glucose", "5.5").replacen("P0009,5.5", "P0009,5.5,a,b", 1);
    std::fs::write(world.home.path().join("data/labs.csv"), &labs).unwrap();
    let check = || source_check::check(&world.settings(), &world.settings().datasets[0]);
    assert!(format!("{:?}", check().unwrap_err()).contains("--accept-loss"));

    let loss = medveil_schema::AcceptedLoss {
        file: "labs.csv".into(),
        bytes: labs.len() as u64,
        accepted_by: "Lin".into(),
    };
    let dictionary = medveil_schema::Schema::default().accepting([loss]).to_toml();
    let folder = world.home.path().join("plans/schemas");
    std::fs::create_dir_all(&folder).unwrap();
    std::fs::write(folder.join(format!("{LABEL}.toml")), dictionary).unwrap();

    let files = check().unwrap().files;
    assert_eq!(Vec::from_iter(files.iter().map(|file| file.path.as_str())), ["visits.csv"]);
}
