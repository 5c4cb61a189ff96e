//! Images as a source. Only those of consenting patients are released, they are opened for an
//! auditor, and false releases are detected.

use std::collections::BTreeSet;
use std::path::PathBuf;

use medveil_custodian::audit::Fault;
use medveil_custodian::openings::IMAGE_BYTES;
use medveil_custodian::project::LOSSES;
use medveil_ledger::state::challenge::Verdict;
use medveil_ledger::state::dataset::Dataset;
use medveil_ledger::*;

use crate::challenge::*;
use crate::cheat::{edited, image_files, records_of, replace};
use crate::dicom::{EXPLICIT, element, file, holds, value};
use crate::world::*;

pub const RULES: &str = r#"
[[rule]]
match = { dicom = "PatientID" }
action = "pseudonymize"

[[rule]]
match = { dicom = "PatientWeight" }
action = { laplace = { epsilon = 1.0, lower = 0.0, upper = 200.0, decimals = 1 } }
"#;

pub fn plan() -> String {
    format!("[plan]\nname = \"scans\"\nversion = 1\nrelease-model = \"controlled\"\n{RULES}")
}

/// A slice of a patient. `said` tells whether text is burnt into its `size` bytes of pixels.
pub fn slice(number: u8, slice: u8, said: &str, size: usize) -> Vec<u8> {
    let uid = |tag, last: String| element(tag, "UI", format!("1.2.{number}{last}").as_bytes());
    let elements = [
        element(0x0008_0016, "UI", b"1.2.840.10008.5.1.4.1.1.2"),
        uid(0x0008_0018, format!(".1.{slice}")),
        element(0x0008_0020, "DA", b"20240105"),
        element(0x0008_0060, "CS", b"CT"),
        element(0x0010_0010, "PN", b"Brook^Ada"),
        element(0x0010_0020, "LO", patient(number).as_bytes()),
        element(0x0010_1030, "DS", b"70.0"),
        uid(0x0020_000d, String::new()),
        uid(0x0020_000e, ".1".to_owned()),
        element(0x0028_0301, "CS", said.as_bytes()),
        element(0x7fe0_0010, "OW", &vec![slice; size]),
    ];
    file(EXPLICIT, &elements.concat())
}

/// The file of a slice, in a folder that names its patient.
fn place(world: &World, number: u8, slice: u8) -> PathBuf {
    let folder = world.home.path().join("data").join(format!("Brook {}", patient(number)));
    std::fs::create_dir_all(&folder).unwrap();
    folder.join(format!("IM{slice}"))
}

/// Two slices of each patient. The second of every fifth has text in its pixels.
fn add(world: &World, patients: impl IntoIterator<Item = u8>, size: usize) {
    for (number, at) in patients.into_iter().flat_map(|number| [(number, 1), (number, 2)]) {
        let said = if at == 2 && number.is_multiple_of(5) { "YES" } else { "NO" };
        std::fs::write(place(world, number, at), slice(number, at, said, size)).unwrap();
    }
}

pub fn scans(patients: u8) -> World {
    let world = World::new(1).holding([], &plan());
    add(&world, 1..=patients, 64);
    world
}

fn images(world: &World, request: RequestId, version: u64) -> BTreeSet<Vec<u8>> {
    records_of(&world.release_folder(request, version), "images").into_iter().collect()
}

pub fn passes(world: &World, request: RequestId, rows: u32) -> medveil_custodian::audit::Judgement {
    let found = audited(world, request, rows);
    assert_eq!((found.verdict, found.findings.as_slice()), (Verdict::Passed, &[][..]));
    found
}

#[test]
fn images_of_those_who_consent_are_released_kept_and_audited() {
    let world = scans(30).consenting(6..=30);
    std::fs::write(place(&world, 7, 9).with_extension("dcm"), &slice(7, 9, "NO", 64)[..300])
        .unwrap();
    let waits = world.keeper().turn().unwrap().faulty.pop().map(|(_, name)| name);
    assert_eq!(waits.as_deref(), Some("custodian.source_incomplete"));
    crate::exports::accept(&world);
    let request = world.granted();
    assert_eq!(world.keeper().turn().unwrap().ended.last().unwrap().3, "done");
    let losses = std::fs::read_to_string(world.release_folder(request, 1).join(LOSSES)).unwrap();
    assert!(losses.contains("unreadable images: 1"), "{losses}");
    let figures = world.posted(request).unwrap().value.figures;
    assert_eq!((figures.patients, figures.records, figures.epsilon), (25, 45, 1_000_000));
    let before = images(&world, request, 1);
    assert!(before.iter().all(|image| !holds(image, "Brook") && !holds(image, "P00")));
    let pseudonyms: BTreeSet<_> = before.iter().map(|image| value(image, 0x0010_0020)).collect();
    let weights: BTreeSet<_> = before.iter().map(|image| value(image, 0x0010_1030)).collect();
    assert!(pseudonyms.len() == 25 && weights.len() > 10);
    let kept = world.safe.kept.borrow().values().next().unwrap().clone();
    assert_eq!(kept.len(), 45 + 5, "with receipt, two reports, data dictionary and losses");
    let names_nobody = |bytes: &[u8]| !holds(bytes, "Brook");
    assert!(kept.iter().all(|(name, bytes)| names_nobody(name.as_bytes()) && names_nobody(bytes)));
    let private = world.release_folder(request, 1).with_file_name("1.private.json");
    assert!(names_nobody(&medveil_scratch::read(private).unwrap()));
    let checked = passes(&world, request, 300).checked;
    assert!(checked.outside > 5 && checked.dropped > 2 && checked.run_again > 40, "{checked:?}");

    // A new image comes before the others. Patients who stay keep their noise all the same.
    std::fs::write(place(&world, 1, 0), slice(1, 0, "NO", 64)).unwrap();
    world.withdraw(7);
    world.keeper().turn().unwrap();
    assert_eq!(world.posted(request).unwrap().value.figures.dataset_version, 2);
    let after = images(&world, request, 2);
    assert!(after.len() == 43 && after.is_subset(&before));
    passes(&world, request, 100);
}

#[test]
fn images_and_a_table_of_one_patient_have_one_pseudonym() {
    let world = World::new(20);
    let world = world.holding([("visits.csv".into(), table(1..=20))], &format!("{PLAN}{RULES}"));
    add(&world, 1..=20, 64);
    let world = world.consenting(1..=20);
    let request = world.granted();
    assert_eq!(world.keeper().turn().unwrap().ended.last().unwrap().3, "done");
    let of_images = images(&world, request, 1).into_iter();
    let of_images: BTreeSet<_> = of_images.filter_map(|image| value(&image, 0x0010_0020)).collect();
    let of_rows = world.released(request, 1).into_iter().map(|mut row| row.remove(0));
    assert_eq!((of_images.len(), &of_images), (20, &of_rows.collect()));
    passes(&world, request, 200);
}

#[test]
fn added_changed_and_removed_images_make_versions() {
    let world = scans(3);
    world.chain().adopt_newest_rules();
    let count = || world.chain().latest::<Dataset>(&world.dataset).unwrap().value.fingerprint.count;
    world.keeper().turn().unwrap();
    add(&world, [4], 64);
    world.keeper().turn().unwrap();
    assert_eq!(count(), 8);
    for (change, counts) in [(Some(slice(2, 1, "NO", 66)), "changed 1"), (None, "removed 1")] {
        match change {
            Some(bytes) => std::fs::write(place(&world, 2, 1), bytes).unwrap(),
            None => std::fs::remove_file(place(&world, 2, 1)).unwrap(),
        }
        assert_eq!(world.keeper().turn().unwrap().faulty, []);
        assert_eq!(crate::exports::changes(&world), counts);
    }
}

#[test]
fn images_with_a_raw_value_or_other_pixels_are_caught() {
    let cheats: [(&[u8], &[u8], _, _); 2] = [
        (
            b"\x10\0\x10\0PN\0\0",
            b"\x10\0\x10\0PN\x0a\0Brook^Ada ",
            Verdict::UnmaskedField,
            "PatientName",
        ),
        (&[1; 64], &[9; 64], Verdict::AlteredValue, "PixelData"),
    ];
    for (from, to, verdict, attribute) in cheats {
        let (world, request) = edited(scans(20).consenting(1..=20), move |release, _| {
            let is_first = |path: &PathBuf| std::fs::read(path).unwrap().ends_with(&[1]);
            image_files(release).into_iter().filter(is_first).for_each(|at| replace(&at, from, to));
        });
        let found = caught(&world, request, 30, verdict, Fault::Value);
        assert_eq!(found.findings[0].column.as_deref(), Some(attribute));
    }
}

#[test]
fn images_that_are_left_out_or_of_a_patient_who_does_not_consent_are_caught() {
    let (world, request) = edited(scans(20).consenting(1..=20), |release, private| {
        image_files(release).iter().take(10).for_each(|path| std::fs::remove_file(path).unwrap());
        private["images"].as_array_mut().unwrap().drain(..10);
    });
    caught(&world, request, 60, Verdict::DroppedRows, Fault::LeftOut);
    let (world, request) = edited(scans(21).consenting(1..=20), |release, private| {
        std::fs::write(release.join("images/9.dcm"), slice(21, 1, "NO", 64)).unwrap();
        private["images"].as_array_mut().unwrap().push(40.into());
        private["given"]["images"].as_array_mut().unwrap().push(40.into());
    });
    caught(&world, request, 300, Verdict::NoConsent, Fault::Consent);
}

#[test]
fn images_too_large_for_all_draws_end_the_answer_and_the_auditor_counts_those_opened() {
    const SIZE: usize = 1 << 20;
    let world = World::new(1).holding([], &plan());
    for number in 1..=20 {
        std::fs::write(place(&world, number, 1), slice(number, 1, "NO", SIZE)).unwrap();
    }
    let world = world.consenting(1..=20);
    let request = world.granted();
    world.keeper().turn().unwrap();
    // A draw has a raw and a released image on each side.
    let draws = IMAGE_BYTES / (4 * SIZE as u64);
    assert_eq!(u64::from(passes(&world, request, 10_000).soundness.rows), draws);
}
