//! A partitioned folder is registered, released and audited as one table.

use std::fs;
use std::path::PathBuf;

use medveil_ledger::RequestId;
use medveil_ledger::state::dataset::Dataset;

use crate::images::passes;
use crate::world::*;

/// Writes a patient's partition. In CSV, only the folder's name has the id.
fn write(world: &World, number: u8, extension: &str) -> PathBuf {
    let folder = world.home.path().join(format!("data/visits/patient_id={}", patient(number)));
    let rows = table([number]);
    let rest: String = rows.split_inclusive('\n').map(|it| it.split_once(',').unwrap().1).collect();
    let bytes = if extension == "csv" { rest.into_bytes() } else { parquet(&rows) };
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join(format!("part-0.{extension}")), bytes).unwrap();
    folder
}

fn partitioned(extension: &str) -> World {
    let world = World::new(1);
    fs::remove_file(world.home.path().join("data/visits.csv")).unwrap();
    for number in 2..=40 {
        write(&world, number, extension);
    }
    world.consenting(2..=31)
}

fn registered(world: &World) -> (u64, u64) {
    let dataset = world.chain().latest::<Dataset>(&world.dataset).unwrap();
    (dataset.version, dataset.value.fingerprint.count)
}

fn release(world: &World, file: &str) -> RequestId {
    let request = world.granted();
    assert_eq!(world.keeper().turn().unwrap().ended.last().unwrap().3, "done");
    let folder = world.release_folder(request, 1);
    assert!(folder.join(file).is_file() && !folder.join("visits").exists());
    assert!(!fs::read_to_string(folder.join("receipt.json")).unwrap().contains("patient_id="));
    assert_eq!(world.posted(request).unwrap().value.figures.records, 60);
    passes(world, request, 20);
    request
}

#[test]
fn an_added_partition_keeps_the_noise_of_the_others_and_a_removed_one_makes_a_version() {
    let world = partitioned("csv");
    let request = release(&world, "visits.csv");
    let before = world.released(request, 1);
    let first = write(&world, 1, "csv");
    world.withdraw(2);
    world.keeper().turn().unwrap();
    assert_eq!(registered(&world), (2, 80));
    assert_eq!(world.released(request, 2), before[2..]);
    fs::remove_dir_all(first).unwrap();
    world.keeper().turn().unwrap();
    assert_eq!(registered(&world), (3, 78));
}

#[test]
fn partitions_that_were_registered_as_files_are_joined_in_a_new_version() {
    let world = partitioned("parquet");
    crate::models::register_and_store(&world, crate::models::WITHOUT_MODELS);
    release(&world, "visits.parquet");
    assert_eq!(registered(&world), (2, 78));
    write(&world, 1, "parquet");
    world.keeper().turn().unwrap();
    assert_eq!(registered(&world), (3, 80));
}
