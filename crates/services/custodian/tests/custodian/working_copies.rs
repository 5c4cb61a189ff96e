//! No patient's record is ever readable in a custodian's folder, wherever the custodian is stopped.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use medveil_deid_core::study::{MasterKey, Study, Suite};
use medveil_ledger::state::challenge::Verdict;
use medveil_ledger::state::dataset::Dataset;
use medveil_run::Converted;
use medveil_schema::Schema;
use medveil_scratch::{NameList, stored_path, unseal};

use crate::challenge::audited;
use crate::exports::accept;
use crate::world::*;

/// A patient's whole row, which no release or index repeats.
fn planted() -> String {
    table([7]).lines().nth(1).unwrap().to_owned()
}

/// It passes over files that disappear meanwhile.
fn readable(folder: &Path, text: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for path in fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()) {
        match fs::read(&path) {
            Ok(bytes) if String::from_utf8_lossy(&bytes).contains(text) => found.push(path),
            Ok(_) => {}
            Err(_) => found.extend(readable(&path, text)),
        }
    }
    found
}

/// Where a file of the first version is stored.
fn copy(world: &World, name: &str) -> PathBuf {
    stored_path(&world.settings().folder.join(format!("sources/{LABEL}/1/{name}"))).into_owned()
}

/// Ends the search, even if the test fails.
struct SetOnDrop<'a>(&'a AtomicBool);

impl Drop for SetOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

#[test]
fn a_search_finds_no_row_while_a_source_is_copied_released_and_audited() {
    let (world, row, is_done) = (World::new(20), planted(), AtomicBool::new(false));
    let folder = world.settings().folder;
    assert_eq!(readable(&world.home.path().join("data"), &row).len(), 1);
    std::thread::scope(|scope| {
        // What it sees at any moment is what a kill would leave.
        scope.spawn(|| {
            while !is_done.load(Ordering::Relaxed) {
                assert_eq!(readable(&folder, &row), [] as [PathBuf; 0]);
            }
        });
        let done = SetOnDrop(&is_done);
        world.keeper().turn().unwrap();
        let world = world.consenting(1..=20);
        let request = world.granted();
        world.keeper().turn().unwrap();
        assert_eq!(audited(&world, request, 20).verdict, Verdict::Passed);
        drop(done);
    });
}

/// The paths of all that lies below a folder.
fn paths_below(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries.flat_map(|entry| [vec![entry.path()], paths_below(&entry.path())].concat()).collect()
}

#[test]
fn a_copy_of_images_does_not_show_their_names() {
    let world = crate::images::scans(3);
    world.keeper().turn().unwrap();

    let folder = world.settings().folder;
    assert!(!format!("{:?}", paths_below(&folder)).contains("Brook"));
    assert_eq!(readable(&folder, "Brook P0"), [] as [PathBuf; 0]);
    let image = folder.join(format!("sources/{LABEL}/1/Brook {}/IM2", patient(3)));
    assert_eq!(medveil_scratch::read(image).unwrap(), crate::images::slice(3, 2, "NO", 64));
}

/// A file whose name, and whose folder's, are somebody's.
const NAMED: &str = "Zhang Wei/13800138000 Zhang Wei.csv";

/// Twenty patients who consent, and two in that file who do not.
fn named_world() -> World {
    let files = [("visits.csv", table(1..=20)), (NAMED, table([21, 22]))];
    let world = World::new(1).holding(files.map(|(name, text)| (name.to_owned(), text)), PLAN);
    world.consenting(1..=20)
}

fn shows_the_name(folder: &Path) -> bool {
    format!("{:?}", paths_below(folder)).contains("Zhang Wei")
        || !readable(folder, "Zhang Wei").is_empty()
}

/// Stores the fields that name files as Medveil 0.4 did.
fn unseal_fields(folder: &Path) {
    let db = rusqlite::Connection::open(folder.join("custodian.sqlite")).unwrap();
    for (table, column) in [("version", "schema"), ("source", "seen"), ("removal", "removed")] {
        let sql = format!("SELECT {column} FROM {table}");
        let sealed: Vec<u8> = db.query_row(&sql, [], |row| row.get(0)).unwrap();
        let text = String::from_utf8(unseal(sealed).unwrap()).unwrap();
        db.execute(&format!("UPDATE {table} SET {column} = ?1"), [text]).unwrap();
    }
}

#[test]
fn a_custodians_folder_does_not_show_the_names_of_a_sources_files() {
    let world = named_world();
    let request = world.granted();
    world.keeper().turn().unwrap();

    assert!(shows_the_name(&world.home.path().join("data")));
    assert!(!shows_the_name(&world.settings().folder));
    assert_eq!(medveil_scratch::read(copy(&world, NAMED)).unwrap(), table([21, 22]).as_bytes());
    assert_eq!(audited(&world, request, 20).verdict, Verdict::Passed);
}

#[test]
fn the_names_in_the_copies_of_an_earlier_program_are_hidden_at_the_start() {
    let world = named_world();
    let request = world.granted();
    world.keeper().turn().unwrap();

    // That program copied the source as it was.
    let folder = world.settings().folder;
    let first = folder.join(format!("sources/{LABEL}/1"));
    fs::remove_dir_all(&first).unwrap();
    fs::create_dir_all(first.join("Zhang Wei")).unwrap();
    for name in ["visits.csv", NAMED] {
        fs::copy(world.home.path().join("data").join(name), first.join(name)).unwrap();
    }
    fs::remove_file(folder.join(format!("sources/{LABEL}.key-path"))).unwrap();
    let copied = || first.metadata().unwrap().modified().unwrap();
    let before = copied();
    unseal_fields(&folder);
    assert_eq!(readable(&folder, "Zhang Wei"), [folder.join("custodian.sqlite")]);

    drop(world.keeper());
    assert!(!shows_the_name(&folder));
    assert_eq!(copied(), before);
    assert_eq!(audited(&world, request, 20).verdict, Verdict::Passed);
    assert_eq!(world.chain().latest::<Dataset>(&world.dataset).unwrap().version, 1);
}

#[test]
fn the_readable_copies_of_an_earlier_program_are_encrypted_at_the_start() {
    let world = World::new(20);
    world.keeper().turn().unwrap();

    // Its release keeps the first version.
    let world = world.consenting(1..=20);
    let request = world.granted();
    world.keeper().turn().unwrap();
    fs::write(world.home.path().join("data/more.csv"), table(30..=31)).unwrap();
    world.keeper().turn().unwrap();

    // The two versions share this file.
    let (folder, first) = (world.settings().folder, copy(&world, "visits.csv"));
    fs::write(&first, table(1..=20)).unwrap();
    fs::remove_file(folder.join(format!("sources/{LABEL}.key-path"))).unwrap();
    let shared = readable(&folder, &planted());
    assert_eq!(shared.len(), 2);
    let copied = || first.parent().unwrap().metadata().unwrap().modified().unwrap();
    let before = copied();

    drop(world.keeper());
    assert_eq!(readable(&folder, &planted()), [] as [PathBuf; 0]);
    assert_eq!(audited(&world, request, 20).verdict, Verdict::Passed);
    #[cfg(unix)]
    {
        use std::os::unix::fs::MetadataExt as _;
        let [one, other] = [0, 1].map(|at| shared[at].metadata().unwrap().ino());
        assert_eq!((one, copied()), (other, before));
    }
}

#[test]
fn a_copy_under_a_lost_key_is_kept_and_the_steward_can_register_the_source_anew() {
    let world = World::new(20);
    world.keeper().turn().unwrap();

    // The id of the key follows the mark.
    let list = copy(&world, NameList::FILE);
    let mut locked = fs::read(&list).unwrap();
    locked[24] ^= 1;
    fs::write(&list, &locked).unwrap();
    fs::write(world.home.path().join("data/visits.csv"), table(1..=21)).unwrap();
    assert_eq!(world.keeper().turn().unwrap().faulty.len(), 1);
    assert_eq!(fs::read(&list).unwrap(), locked);

    accept(&world);
    assert_eq!(world.keeper().turn().unwrap().faulty, []);
    assert_eq!(world.chain().latest::<Dataset>(&world.dataset).unwrap().version, 2);
}

#[test]
fn a_file_that_is_being_renamed_leaves_no_link_to_its_name() {
    let home = tempfile::tempdir().unwrap();
    let data = home.path().join("data");
    fs::create_dir(&data).unwrap();
    let resource = r#"{"resourceType":"Patient","id":"P0001"}"#;
    fs::write(data.join("Zhang Wei 13800138000.json"), resource).unwrap();

    let study = Study::new(&MasterKey::from_bytes([5; 32]), LABEL, Suite::International, None);
    let dataset = (LABEL, &Schema::default());
    let converted = Converted::new(&[data], dataset, &BTreeSet::new(), Some(&study), home.path());
    let converted = converted.unwrap().unwrap();

    let files = paths_below(converted.path());
    assert!(files.len() == 1 && !files[0].is_symlink());
    assert_eq!(medveil_scratch::read(&files[0]).unwrap(), resource.as_bytes());
    assert_eq!(readable(converted.path(), "P0001"), [] as [PathBuf; 0]);
}
