//! Leaked rows lead to their release, also after its destruction.

use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;

use medveil_custodian::trace::{Confidence, Finding, Leak, trace};
use medveil_ledger::action::DestructionOrder;
use medveil_ledger::state::destruction::DestructionCause;
use medveil_ledger::state::trail::TrailEntry;
use medveil_ledger::*;

use crate::challenge::released;
use crate::common::key;
use crate::world::*;

pub fn findings(world: &World, name: &str, content: &[u8]) -> Vec<Finding> {
    let path = world.home.path().join(name);
    std::fs::write(&path, content).unwrap();
    trace(&world.settings().folder, &read_leak(&path)).unwrap().findings
}

pub fn read_leak(path: &std::path::Path) -> Leak {
    Leak::read(path, &job()).unwrap()
}

pub fn job() -> medveil_table::Job<'static> {
    static NEVER: AtomicBool = AtomicBool::new(false);
    medveil_table::Job {
        threads: NonZeroUsize::MIN,
        memory: 1 << 24,
        max_record: 1 << 20,
        hints: Default::default(),
        cancelled: &NEVER,
        progress: &|_| (),
    }
}

fn text(rows: &[Vec<String>], delimiter: &str) -> String {
    rows.iter().map(|row| row.join(delimiter) + "\n").collect()
}

#[test]
fn leaked_rows_name_their_release_and_delivery_after_its_destruction() {
    let (world, request) = released(20);
    let other = world.request("other", |_| {});
    world.keeper().turn().unwrap();
    let others_rows = world.released(other, 1);
    world.withdraw(2);
    world.keeper().turn().unwrap();
    let (first, second) = (world.released(request, 1), world.released(request, 2));
    let (release, cause) = (world.release_id(request), DestructionCause::Authority);
    let order = DestructionOrder { object: ObjectRef::release(release), cause };
    world.chain().apply_action(&key(REGULATOR), order);
    world.keeper().turn().unwrap();
    assert!(!world.release_folder(request, 1).exists());

    let [found] = &findings(&world, "a.txt", text(&second[..3], " | ").as_bytes())[..] else {
        panic!("one release has these pseudonyms")
    };
    assert_eq!((found.release, found.request), (release, request));
    assert_eq!((found.confidence, &found.deliveries[..]), (Confidence::Certain, &[1, 2][..]));
    assert_eq!(
        found.recipient,
        world.chain().latest::<state::request::Request>(&request).unwrap().value.organisation
    );
    let lower_case = text(&first, ";").to_lowercase();
    assert_eq!(findings(&world, "b.csv", lower_case.as_bytes())[0].deliveries, [1]);
    let merged = text(&first[..6], ",") + &text(&others_rows[..1], ",");
    let both = findings(&world, "c.csv", merged.as_bytes());
    assert_eq!(Vec::from_iter(both.iter().map(|found| found.request)), [request, other]);

    let (commitment, mut proofs) = found.prove().unwrap();
    assert!(
        proofs.len() == found.pseudonyms && proofs.iter().all(|proof| commitment.includes(proof))
    );
    assert!(world.chain().latest::<TrailEntry>(&commitment.note().object).is_some());
    proofs[0].pseudonym.clone_from(&others_rows[0][0]);
    assert!(!commitment.includes(&proofs[0]));
}

#[test]
fn a_repeated_request_leaves_no_doubt_about_the_recipient() {
    let (world, first) = released(20);
    let ask = world.chain().decided(first).ask;
    let second = world.chain().request(RESEARCHER, ask);
    world.keeper().turn().unwrap();
    let found = findings(&world, "a.csv", text(&world.released(second, 1), ",").as_bytes());
    let confidence = Vec::from_iter(found.iter().map(|finding| finding.confidence));
    assert_eq!(confidence, [Confidence::Certain; 2]);
}

#[test]
fn rows_without_pseudonyms_lead_nowhere_and_the_index_has_no_value() {
    let (world, request) = released(20);
    let rows = world.released(request, 1);
    let stripped: Vec<_> = rows.iter().map(|row| row[1..].to_vec()).collect();
    for content in [text(&stripped, ","), table(1..=20), String::new()] {
        assert!(findings(&world, "a.csv", content.as_bytes()).is_empty());
    }
    let indexes = std::fs::read_dir(world.settings().folder.join("traces")).unwrap();
    let bytes: Vec<u8> =
        indexes.flat_map(|file| std::fs::read(file.unwrap().path()).unwrap()).collect();
    let kept = String::from_utf8_lossy(&bytes);
    assert!(!kept.is_empty() && !kept.contains(&patient(1)) && !kept.contains(&rows[0][0]));
}

#[test]
fn a_release_in_parquet_is_traced_from_parquet() {
    let world = World::new(20);
    world.in_parquet();
    let world = world.consenting(1..=20);
    let request = world.granted();
    world.keeper().turn().unwrap();
    let file = std::fs::read(world.release_folder(request, 1).join("visits.parquet")).unwrap();
    assert_eq!(findings(&world, "found.parquet", &file)[0].pseudonyms, 20);
}

#[test]
fn a_restored_custodian_makes_the_index_that_is_on_the_ledger() {
    let (world, request) = released(20);
    let leak = text(&world.released(request, 1), ",");
    crate::restores::lose_folder(&world);
    world.keeper().turn().unwrap();
    assert_eq!(findings(&world, "a.csv", leak.as_bytes())[0].request, request);
    assert_eq!(world.applied("audit.notarise"), 1);
}
