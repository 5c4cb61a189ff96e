//! A PACS as a source, against a server of the test's own.

use std::num::NonZeroU32;

use medveil_custodian::*;
use medveil_ledger::Slug;
use medveil_ledger::state::dataset::Dataset;

use crate::challenge::{challenge, verdict};
use crate::images::{plan, slice};
use crate::mock_pacs::{MockPacs, Stored, answer};
use crate::world::*;

fn study(number: u8) -> Stored {
    let images = vec![slice(number, 1, "NO", 64), slice(number, 2, "NO", 64)];
    Stored { uid: format!("1.2.{number}"), patient: patient(number), images }
}

/// Takes a turn, and returns why the dataset is not up to date. Another `day` makes another search,
/// as another period would.
fn turn(world: &World, pacs: &MockPacs, day: u8) -> Option<String> {
    let mut settings = world.settings();
    let address = format!("{};StudyDate=200001{day:02}-", pacs.address()).parse().unwrap();
    // No period ends during a test.
    settings.datasets[0].path = Place::Pacs(PacsSource { address, hours: NonZeroU32::MAX });
    let (book, safe) = (world.book.clone(), world.safe.clone());
    let turn = Custodian::open_with(settings, book, safe, Hook::default()).unwrap().turn().unwrap();
    turn.faulty.first().map(|(_, name)| name.clone())
}

fn registered(world: &World) -> Option<(u64, u64)> {
    let found = world.chain().latest::<Dataset>(&world.dataset)?;
    Some((found.version, found.value.fingerprint.count))
}

#[test]
fn pacs_is_registered_released_from_audited_and_followed() {
    let world = World::new(1).holding([], &plan()).consenting(1..=20);
    let pacs = MockPacs::start((1..=22).map(study).collect());
    pacs.archive().max_results = Some(5);
    assert_eq!((turn(&world, &pacs, 1), registered(&world)), (None, Some((1, 44))));
    let request = world.request("research", |_| {});
    assert_eq!(turn(&world, &pacs, 1), None);
    assert_eq!(world.posted(request).unwrap().value.figures.records, 40);

    // It is searched once in a period, and only studies that are new or have grown are retrieved.
    pacs.archive().studies.push(study(23));
    pacs.archive().studies[0].images.push(slice(1, 3, "NO", 64));
    assert_eq!((turn(&world, &pacs, 1), registered(&world)), (None, Some((1, 44))));
    assert_eq!((turn(&world, &pacs, 2), registered(&world)), (None, Some((2, 47))));
    assert_eq!(pacs.retrievals(), 22 + 2);
    let id = challenge(&world, request, 100);
    turn(&world, &pacs, 2);
    assert_eq!(verdict(&world, id).findings, []);

    // A study was moved to another patient.
    pacs.archive().studies[3].patient = patient(9);
    assert_eq!((turn(&world, &pacs, 3), registered(&world)), (None, Some((3, 47))));
}

#[test]
fn pacs_with_an_image_without_a_header_is_registered_once_that_loss_is_accepted() {
    let world = World::new(1).holding([], &plan());
    let pacs = MockPacs::start((1..=3).map(study).collect());
    pacs.archive().studies[1].images[0].drain(..132);
    assert_eq!(turn(&world, &pacs, 1).as_deref(), Some("custodian.source_incomplete"));
    assert_eq!(registered(&world), None);
    crate::exports::accept(&world);
    assert_eq!((turn(&world, &pacs, 1), registered(&world)), (None, Some((1, 5))));
    // Only that study is retrieved again, in case the image was mended.
    assert_eq!((turn(&world, &pacs, 2), registered(&world)), (None, Some((1, 5))));
    assert_eq!(pacs.retrievals(), 3 + 3 + 1);
}

#[test]
fn pacs_that_fails_is_named_and_read_again_when_it_answers() {
    let world = World::new(1).holding([], &plan());
    let pacs = MockPacs::start((1..=3).map(study).collect());
    for (status, name) in [
        (401, "custodian.store_denied"),
        (503, "custodian.store_unreachable"),
        (404, "custodian.source_unsteady"),
        (206, "custodian.source"),
    ] {
        pacs.archive().fault = Some(Box::new(move |target, right| {
            if target.ends_with("/1.2.2") {
                answer(status, "Retry-After: 0\r\n", b"P0002")
            } else {
                right
            }
        }));
        assert_eq!((turn(&world, &pacs, 1).as_deref(), registered(&world)), (Some(name), None));
        let fault = world.keeper().store().source(Slug::new(LABEL).unwrap()).unwrap();
        assert!(!fault.unwrap().1.unwrap().contains("P0002"));
        let sources = world.home.path().join("custodian/sources").join(LABEL);
        assert_eq!(std::fs::read_dir(sources).unwrap().count(), 0, "no image is left");
    }
    pacs.archive().fault = None;
    assert_eq!((turn(&world, &pacs, 1), registered(&world)), (None, Some((1, 6))));
}
