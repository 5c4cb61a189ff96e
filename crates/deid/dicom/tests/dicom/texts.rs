//! Tests that no text leaves an image unchecked: in overlays, descriptions and compressed frames.

use medveil_dicom::{Outcome, Withheld};

use crate::common::pictures::{self, COLUMNS, JPEG, ROWS, fragments};
use crate::common::{element, holds, item, plan, released, rule, run, value, with};

const GRAPHICS: &str = "[dicom]\nclean = [\"graphics\"]\n";

/// An overlay with this description, label and comment, and with letters in its picture if
/// `letters` is set.
fn overlay(group: u32, text: &str, letters: bool) -> Vec<Vec<u8>> {
    let byte =
        |pixels: &[u8]| pixels.iter().rev().fold(0u8, |byte, pixel| (byte << 1) | (pixel & 1));
    let bits: Vec<u8> = pictures::pixels(letters).chunks(8).map(byte).collect();
    let number =
        |at: u32, number: usize| element(group << 16 | at, "US", &(number as u16).to_le_bytes());
    vec![
        number(0x0010, ROWS),
        number(0x0011, COLUMNS),
        element(group << 16 | 0x0022, "LO", text.as_bytes()),
        element(group << 16 | 0x0040, "CS", b"G"),
        number(0x0100, 1),
        element(group << 16 | 0x1500, "LO", text.as_bytes()),
        element(group << 16 | 0x3000, "OW", &bits),
        element(group << 16 | 0x4000, "LT", text.as_bytes()),
    ]
}

#[test]
fn an_overlay_goes_with_its_whole_group() {
    let bare = released(&plan(""), &with(&[])).1;
    for rules in [String::new(), rule("kind = \"free-text\"", "\"clean-text\"")] {
        let (_, out) = released(&plan(&rules), &with(&overlay(0x6002, "outline", false)));
        assert_eq!(out, bare);
    }
}

#[test]
fn texts_of_an_overlay_that_stays_are_checked() {
    let kept = rule("dicom = \"(6000,3000)\"", "\"keep\"");
    for (rules, text, stays) in [
        (GRAPHICS, "Tumor outline", true),
        (GRAPHICS, "Seen by Dr. Hall", false),
        (GRAPHICS, "drawn by John Miller", false),
        (GRAPHICS, "李明医生标注", false),
        (kept.as_str(), "Tumor outline", false),
    ] {
        let (_, out) = released(&plan(rules), &with(&overlay(0x6002, text, false)));
        assert_eq!(value(&out, 0x6002_0040).as_deref(), Some("G"));
        assert_eq!(holds(&out, text), stays, "{text}");
    }
}

#[test]
fn an_overlay_with_letters_or_a_wrong_size_goes_and_the_others_stay() {
    let mut too_long = overlay(0x6004, "third", false);
    too_long[0] = element(0x6004_0010, "US", &[8, 0]);
    let all = [overlay(0x6000, "first", true), overlay(0x6002, "second", false), too_long];
    let (_, out) = released(&plan(GRAPHICS), &with(&all.concat()));
    assert_eq!(["first", "second", "third"].map(|text| holds(&out, text)), [false, true, false]);
}

#[test]
fn an_image_with_an_overlay_within_its_pixels_is_withheld() {
    let image = with(&[element(0x6000_0100, "US", &[16, 0]), element(0x7fe0_0010, "OW", &[0; 8])]);
    assert!(matches!(run(&plan(""), &image), Ok(Outcome::Withheld(Withheld::Overlay))));
}

#[test]
fn descriptions_lose_people_and_days_and_keep_the_terms_of_devices() {
    let plan = plan("[dicom]\nclean = [\"descriptors\"]\n");
    // The profile lists the description of a series, but not that of a segment.
    for (tag, vr) in [(0x0008_103e, "LO"), (0x0062_0006, "ST"), (0x0062_0005, "LO")] {
        let stays = |text: &str| {
            holds(&released(&plan, &with(&[element(tag, vr, text.as_bytes())])).1, text)
        };
        for text in [
            "Ax T2 FLAIR",
            "t1_mprage_sag_p2_iso",
            "CT CHEST W/O CONTRAST",
            "Thorax^Thorax_Routine (Adult)",
            "Topogram 0.6 T20s",
            "3 Plane Localizer",
            "Lung 1.25mm",
            "Cor STIR",
            "Omnipaque 350",
            "Left Parotid",
            "头颅MRI平扫+增强",
            "纵隔窗",
        ] {
            assert!(stays(text), "{text}");
        }
        for text in ["Seen by Dr. Hall", "ROI for Ann Miller", "follow-up 2024-03-05", "王先生复查"]
        {
            assert!(!stays(text), "{text}");
        }
    }
}

#[test]
fn short_names_birth_dates_and_people_within_sequences_are_found() {
    let other = item(&[element(0x0010_0020, "LO", b"QX-ALPHA")], true);
    let people = [
        element(0x0010_0010, "PN", "Li^Na=黎^娜".as_bytes()),
        element(0x0010_0030, "DA", b"19800304"),
        element(0x0010_1002, "SQ", &other),
    ];
    for (tag, vr, text) in [
        (0x0008_1090, "LO", "黎娜"),
        (0x0008_1090, "LO", "model 19800304"),
        (0x0008_1090, "LO", "model QX-ALPHA"),
        (0x0008_1090, "OB", "model QX-ALPHA"),
        (0x0070_0080, "CS", "LI_NA"),
        (0x0070_0081, "LO", "of LI^NA"),
    ] {
        let image = with(&[&people[..], &[element(tag, vr, text.as_bytes())]].concat());
        assert!(!holds(&released(&plan(""), &image).1, text), "{text}");
    }
}

#[test]
fn identifiers_that_the_profile_does_not_list_do_not_leave() {
    let image = with(&[
        element(0x0008_1167, "UI", b"1.2.3.4"),
        element(0x0010_0033, "LO", b"S55/3/4"),
        element(0x0018_1010, "LO", b"ROOMSEVEN"),
    ]);
    let (_, out) = released(&plan(""), &image);
    assert!(!holds(&out, "S55") && !holds(&out, "ROOMSEVEN"));
    assert_eq!(value(&out, 0x0008_1167), value(&out, 0x0008_0018), "references still resolve");
}

#[test]
fn remarks_in_compressed_frames_are_blanked_even_across_fragments() {
    let segment = |marker: u8, text: &str| {
        [&[0xff, marker, 0, text.len() as u8 + 2][..], text.as_bytes()].concat()
    };
    let plain = pictures::jpeg(1, |_, _, _| 0);
    let frame = |remarks: &[Vec<u8>]| [&plain[..2], &remarks.concat(), &plain[2..]].concat();
    let pixels = |frame: Vec<u8>| fragments(&[frame[..12].to_vec(), frame[12..].to_vec()]);
    let before = pixels(frame(&[segment(0xe1, "Exif\0\0MILLER"), segment(0xfe, "MILLER")]));
    let after = pixels(frame(&[segment(0xfe, "            "), segment(0xfe, "      ")]));
    let image = pictures::ultrasound(JPEG, 1, "MONOCHROME2", &before);
    assert!(released(&plan(""), &image).1.ends_with(&after));
    assert!(released(&plan(&rule("dicom = \"*\"", "\"keep\"")), &image).1.ends_with(&before));

    let stream =
        |text| fragments(&[[&[0xff, 0x4f][..], &segment(0x64, text), &[0xff, 0x90]].concat()]);
    let (_, out) = released(&plan(""), &with(&[stream("\0\x01MILLER")]));
    assert!(out.ends_with(&stream("\0\x01      ")));
}
