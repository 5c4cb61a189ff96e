//! Objects that may show a face, by default and with Clean Recognizable Visual Features.

use medveil_dicom::{Outcome, Withheld};

use crate::common::{element, holds, plan, released, run, value, with};

const OPTION: &str = "[dicom]\nclean = [\"recognizable-visual-features\"]\n";
const RELEASE: &str = "[dicom]\nfaces = \"release\"\n";

const CLASS: u32 = 0x0008_0016;
const MODALITY: u32 = 0x0008_0060;
const DESCRIPTION: u32 = 0x0008_103e;
const PART: u32 = 0x0018_0015;
const POSITION: u32 = 0x0020_0032;
const FEATURES: u32 = 0x0028_0302;

/// A slice of tomography, unless these attributes say otherwise.
fn image(attributes: &[(u32, &str)]) -> Vec<u8> {
    let text = |(tag, text): &(u32, &str)| {
        let vr = match *tag {
            CLASS => "UI",
            DESCRIPTION => "LO",
            POSITION => "DS",
            _ => "CS",
        };
        element(*tag, vr, text.as_bytes())
    };
    let mut elements: Vec<_> = attributes.iter().map(text).collect();
    let shape = [(0x0028_0010, 2), (0x0028_0011, 2), (0x0028_0100, 8)];
    elements.extend(shape.map(|(tag, number)| element(tag, "US", &[number, 0])));
    elements.push(element(0x7fe0_0010, "OB", &[0; 4]));
    with(&elements)
}

fn withheld(file: &[u8]) -> Option<Withheld> {
    match run(&plan(OPTION), file).unwrap() {
        Outcome::Withheld(reason) => Some(reason),
        _ => None,
    }
}

#[test]
fn every_plan_withholds_the_head_and_volumes_of_an_unknown_part() {
    let position = (POSITION, "0\\0\\0");
    for (attributes, waits) in [
        (&[(PART, "HEAD")][..], true),
        (&[(PART, "TMJ")], true),
        (&[(DESCRIPTION, "头颅平扫")], true),
        (&[(PART, "CHEST"), (DESCRIPTION, "Brain 5 mm")], true),
        (&[(DESCRIPTION, "t1_mprage_sag"), position], true),
        (&[(MODALITY, "XC")], true),
        (&[(DESCRIPTION, "COR PD Rt Knee"), position], false),
        (&[(DESCRIPTION, "胸部平扫"), position], false),
        (&[(MODALITY, "DX"), (PART, "SKULL")], false),
        (&[(PART, "HEAD"), (FEATURES, "NO")], false),
    ] {
        let is_withheld = |options| {
            let outcome = run(&plan(options), &image(attributes));
            matches!(outcome, Ok(Outcome::Withheld(it)) if it.is_face())
        };
        assert_eq!((is_withheld(""), is_withheld(RELEASE)), (waits, false), "{attributes:?}");
    }
}

#[test]
fn a_volume_is_released_only_if_it_is_known_to_lie_below_the_neck() {
    let head = Some(Withheld::Head);
    for (part, description, expected) in [
        ("CHEST", "Lung 1 mm", None),
        ("L_SPINE", "", None),
        ("胸部", "胸部平扫", None),
        ("HEAD", "", head),
        ("NECK", "", head),
        ("", "Lung 1 mm", head),
        ("CHEST", "PET whole body", head),
        ("CHEST", "头颅平扫", head),
    ] {
        let slice = image(&[(PART, part), (DESCRIPTION, description)]);
        assert_eq!(withheld(&slice), expected, "{part}, {description}");
    }
}

#[test]
fn photographs_renderings_and_contours_are_withheld_and_radiographs_and_reports_are_not() {
    let photograph = (CLASS, "1.2.840.10008.5.1.4.1.1.77.1.4.1");
    assert_eq!(withheld(&image(&[photograph, (PART, "HAND")])), Some(Withheld::Photograph));
    assert_eq!(withheld(&image(&[(MODALITY, "XC")])), Some(Withheld::Photograph));
    for class in ["1.2.840.10008.5.1.4.1.1.7", "1.2.840.10008.5.1.4.1.1.13.1.2"] {
        assert_eq!(withheld(&image(&[(CLASS, class), (MODALITY, "DX")])), Some(Withheld::Head));
    }
    assert_eq!(withheld(&with(&[element(0x3006_0039, "SQ", b"")])), Some(Withheld::Head));
    assert_eq!(withheld(&image(&[(MODALITY, "DX"), (PART, "SKULL")])), None);
    assert_eq!(withheld(&with(&[])), None);
}

#[test]
fn the_statement_of_an_image_decides() {
    assert_eq!(withheld(&image(&[(PART, "HEAD"), (FEATURES, "NO")])), None);
    assert_eq!(
        withheld(&image(&[(PART, "KNEE"), (FEATURES, "YES")])),
        Some(Withheld::Recognizable)
    );
}

#[test]
fn only_an_image_that_was_judged_claims_the_option() {
    let (_, judged) = released(&plan(OPTION), &image(&[(PART, "CHEST")]));
    assert!(holds(&judged, "113102"));
    assert_eq!(value(&judged, FEATURES).as_deref(), Some("NO"));
    let (_, other) = released(&plan(RELEASE), &image(&[(PART, "HEAD"), (FEATURES, "YES")]));
    assert!(!holds(&other, "113102"));
    assert_eq!(value(&other, FEATURES).as_deref(), Some("YES"));
}
