//! Cheats in images.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use medveil_checker::Fault;
use medveil_decisions::{Decision, Rectangle, Withheld};
use medveil_deid_core::plan::Plan;

use super::{Case, Forgery};
use crate::study_record::plan;

const IMAGES: &str = "images";
const NAME: &str = "Lindqvist^Maja";
const SIDE: u16 = 32;
/// The area that the plan covers.
const MASK: Rectangle = Rectangle { left: 0, top: 0, width: 16, height: 4 };

const MASKING: &str = r#"
    [plan]
    name = "masking"
    version = 1
    release-model = "controlled"

    [dicom]
    retain = ["modified-dates", "patient-characteristics"]
    clean = ["descriptors"]

    [[rule]]
    match = { dicom = "PixelData" }
    action = { clean-pixels = { areas = [[0, 0, 16, 4]] } }
"#;

fn element([group, number]: [u16; 2], vr: &str, value: impl AsRef<[u8]>) -> Vec<u8> {
    let mut value = value.as_ref().to_vec();
    value.resize(value.len().next_multiple_of(2), if vr == "UI" { 0 } else { b' ' });
    let length = match vr {
        "OB" => [&[0, 0][..], &(value.len() as u32).to_le_bytes()].concat(),
        _ => (value.len() as u16).to_le_bytes().to_vec(),
    };
    [&group.to_le_bytes()[..], &number.to_le_bytes(), vr.as_bytes(), &length, &value].concat()
}

/// A smooth slope, in which nothing looks like text.
fn pixels() -> Vec<u8> {
    (0..SIDE * SIDE).map(|at| (60 + at % SIDE + at / SIDE) as u8).collect()
}

/// The radiograph of one patient. Only the description of the first names the patient.
fn image(at: u16) -> (String, Vec<u8>) {
    let elements = [
        [&[0; 128][..], b"DICM"].concat(),
        element([2, 0x10], "UI", "1.2.840.10008.1.2.1"),
        element([8, 0x16], "UI", "1.2.840.10008.5.1.4.1.1.1"),
        element([8, 0x18], "UI", format!("1.2.3.{at}")),
        element([8, 0x20], "DA", format!("202403{:02}", 1 + at % 28)),
        element([8, 0x60], "CS", "CR"),
        element([8, 0x1030], "LO", if at == 0 { "Chest Lindqvist" } else { "Chest" }),
        element([0x10, 0x10], "PN", NAME),
        element([0x10, 0x20], "LO", format!("P73{at:03}")),
        element([0x10, 0x40], "CS", ["F", "M"][usize::from(at % 2)]),
        element([0x10, 0x1010], "AS", format!("{:03}Y", 30 + at * 7 % 50)),
        element([0x18, 0x60], "DS", "120"),
        element([0x20, 0xd], "UI", format!("1.2.4.{at}")),
        element([0x20, 0xe], "UI", format!("1.2.5.{at}")),
        element([0x28, 4], "CS", "MONOCHROME2"),
        element([0x28, 0x10], "US", SIDE.to_le_bytes()),
        element([0x28, 0x11], "US", SIDE.to_le_bytes()),
        element([0x28, 0x100], "US", [8, 0]),
        element([0x7fe0, 0x10], "OB", pixels()),
    ];
    (format!("{at:03}.dcm"), elements.concat())
}

fn masked() -> Case {
    Case::new(Plan::from_toml(MASKING).unwrap(), &Vec::from_iter((0..3).map(image)))
}

impl Forgery<'_> {
    fn name_of_image(&mut self, record: u64) -> &mut String {
        let name = self.decisions(IMAGES, record).iter_mut().find_map(|decision| match decision {
            Decision::ReleasedAs(name) => Some(name),
            _ => None,
        });
        name.unwrap()
    }

    fn image_path(&mut self, record: u64) -> PathBuf {
        let name = self.name_of_image(record).clone();
        self.path(IMAGES).join(name)
    }

    fn edit_image(&mut self, record: u64, change: impl FnOnce(&mut Vec<u8>)) {
        let path = self.image_path(record);
        let before = fs::read(&path).unwrap();
        let mut after = before.clone();
        change(&mut after);
        assert_ne!(before, after, "the cheat changes nothing");
        fs::write(path, after).unwrap();
    }

    /// Puts an element with a short header into the place of another.
    fn replace_element(&mut self, record: u64, new: Vec<u8>) {
        self.edit_image(record, |bytes| {
            let at = bytes.windows(6).position(|head| head == &new[..6]).unwrap();
            let length = usize::from(u16::from_le_bytes([bytes[at + 6], bytes[at + 7]]));
            bytes.splice(at..at + 8 + length, new);
        });
    }

    fn edit_pixels(&mut self, record: u64, change: impl FnOnce(&mut [u8])) {
        self.edit_image(record, |bytes| {
            let start = bytes.len() - pixels().len();
            change(&mut bytes[start..]);
        });
    }

    /// Each contradiction with the name of its place.
    fn findings(&self) -> Vec<(Fault, String)> {
        let all = self.proof().contradictions.into_iter();
        all.map(|found| (found.fault, found.place.unwrap_or_default())).collect()
    }
}

fn places(forgery: &Forgery<'_>) -> BTreeSet<String> {
    forgery.findings().into_iter().map(|(_, place)| place).collect()
}

#[test]
fn an_edited_attribute_is_found_in_its_place() {
    let case = masked();
    for (place, new) in [
        ("KVP", element([0x18, 0x60], "DS", "121")),
        ("PatientAge", element([0x10, 0x1010], "AS", "038Y")),
        ("StudyDate", element([8, 0x20], "DA", "20240302")),
        ("PatientIdentityRemoved", element([0x12, 0x62], "CS", "Maja")),
        ("FileMetaInformation", element([2, 0x13], "SH", "P73001 ")),
    ] {
        let mut forgery = case.forge();
        forgery.replace_element(1, new);
        assert_eq!(places(&forgery), [place.to_owned()].into());
    }
}

#[test]
fn an_edited_pixel_is_found_inside_and_outside_the_covered_area() {
    let case = masked();
    for at in [0, pixels().len() - 1] {
        let mut forgery = case.forge();
        forgery.edit_pixels(2, |pixels| pixels[at] += 1);
        assert!(places(&forgery).contains("PixelData"), "{at}");
    }
}

#[test]
fn the_area_of_the_plan_must_be_among_the_covered_ones() {
    let case = masked();
    for stated in [Some(Rectangle { height: 1, ..MASK }), None] {
        let mut forgery = case.forge();
        let decisions = forgery.decisions(IMAGES, 1);
        assert!(decisions.contains(&Decision::Covered(vec![MASK])));
        decisions.retain(|decision| !matches!(decision, Decision::Covered(_)));
        decisions.extend(stated.map(|area| Decision::Covered(vec![area])));

        // The pixels agree with the laxer decision.
        forgery.edit_pixels(1, |released| {
            released.copy_from_slice(&pixels());
            released[..stated.map_or(0, |area| area.width as usize)].fill(0);
        });
        assert!(places(&forgery).contains("PixelData"), "{stated:?}");
    }
}

#[test]
fn a_restored_name_is_found_in_its_attribute_and_in_a_description() {
    let case = masked();
    let mut forgery = case.forge();
    forgery.replace_element(1, element([0x10, 0x10], "PN", NAME));
    assert_eq!(forgery.findings(), [(Fault::Revealed, "PatientName".to_owned())]);

    let mut forgery = case.forge();
    forgery.edit_image(0, |bytes| {
        let at = bytes.windows(6).position(|head| head == b"\x10\0\x10\0PN").unwrap();
        bytes.splice(at..at, element([8, 0x1030], "LO", "Chest Lindqvist"));
    });
    assert_eq!(places(&forgery), ["StudyDescription".to_owned()].into());
}

#[test]
fn a_dropped_and_an_added_image_are_found() {
    let case = masked();
    let mut forgery = case.forge();
    fs::remove_file(forgery.image_path(1)).unwrap();
    assert_eq!(forgery.faults(), [Fault::MissingRecord].into());

    let mut forgery = case.forge();
    let path = forgery.image_path(1);
    fs::copy(&path, path.with_file_name("1.dcm")).unwrap();
    assert_eq!(forgery.faults(), [Fault::AddedRecord].into());
}

#[test]
fn the_name_of_a_file_must_follow_from_its_uids() {
    let case = masked();
    for (prefix, ending) in [("", "-Lindqvist.dcm"), ("", "-73001.dcm"), ("Lindqvist/", ".dcm")] {
        let mut forgery = case.forge();
        let old = forgery.image_path(1);
        let name = forgery.name_of_image(1).replace(".dcm", ending);
        let new = forgery.path(IMAGES).join(format!("{prefix}{name}"));
        fs::create_dir_all(new.parent().unwrap()).unwrap();
        fs::rename(old, new).unwrap();
        *forgery.name_of_image(1) = name;
        assert_eq!(forgery.faults(), [Fault::Decision].into(), "{prefix}{ending}");
    }
}

#[test]
fn an_image_cannot_be_withheld_for_a_reason_that_does_not_hold() {
    use Withheld::{Followed, Omitted, Pixels, Rule, Suppressed, Unusable, Waiting, Withdrawn};

    // The last image has no pixels that could show anybody.
    let mut images = Vec::from_iter((0..3).map(image));
    let (_, bytes) = &mut images[2];
    bytes.truncate(bytes.windows(6).position(|head| head == b"\x28\0\x04\0CS").unwrap());
    let case = Case::new(Plan::from_toml(MASKING).unwrap(), &images);
    for reason in [Followed, Omitted, Pixels, Rule, Suppressed, Unusable, Waiting, Withdrawn] {
        let mut forgery = case.forge();
        fs::remove_file(forgery.image_path(2)).unwrap();
        *forgery.decisions(IMAGES, 2) = vec![Decision::Withheld(reason)];
        assert!(forgery.faults().contains(&Fault::Reason), "{reason:?}");
    }
}

#[test]
fn a_label_of_an_age_must_lie_in_a_band_that_has_the_true_age() {
    let case = Case::new(plan("research-cohort"), &Vec::from_iter((0..60).map(image)));
    let mut forgery = case.forge();
    forgery.replace_element(0, element([0x10, 0x1010], "AS", "079Y"));
    assert!(forgery.findings().contains(&(Fault::Label, "PatientAge".to_owned())));
}
