//! Text in pixels.

use medveil_dicom::{Outcome, Withheld};

use crate::common;
use crate::common::pictures::{self, COLUMNS, JPEG, RLE, ROWS, block, fragments};
use crate::common::{EXPLICIT, element, file, holds, patient, plan, released, rule, run, with};

/// MPEG-4 AVC.
const VIDEO: &str = "1.2.840.10008.1.2.4.102";

/// An ultrasound image of 128 by 64 pixels, with letters in it if `letters` is set.
fn ultrasound(letters: bool, said: &str) -> Vec<u8> {
    let mut pixels = vec![0u8; 128 * 64];
    if letters {
        for row in 10..24 {
            for letter in 0..8 {
                pixels[row * 128 + 8 + letter * 9] = 255;
                pixels[row * 128 + 9 + letter * 9] = 255;
                if row % 5 == 0 {
                    pixels[row * 128 + 10 + letter * 9..][..4].fill(255);
                }
            }
        }
    }
    let number = |tag, number: u16| element(tag, "US", &number.to_le_bytes());
    let mut elements = patient();
    elements[1] = element(0x0008_0016, "UI", b"1.2.840.10008.5.1.4.1.1.6.1");
    elements[4] = element(0x0008_0060, "CS", b"US");
    elements.extend([
        number(0x0028_0002, 1),
        number(0x0028_0010, 64),
        number(0x0028_0011, 128),
        number(0x0028_0100, 8),
        element(0x0028_0301, "CS", said.as_bytes()),
        element(0x7fe0_0010, "OB", &pixels),
    ]);
    file(EXPLICIT, &elements.concat())
}

#[test]
fn an_image_with_text_in_it_is_withheld_and_one_without_is_released() {
    let withheld = |image: &[u8]| match run(&plan(""), image).unwrap() {
        Outcome::Withheld(reason) => Some(reason),
        _ => None,
    };
    assert_eq!(withheld(&ultrasound(true, "")), Some(Withheld::Text));
    assert_eq!(
        withheld(&ultrasound(true, "NO")),
        Some(Withheld::Text),
        "what it says is not believed"
    );
    assert_eq!(withheld(&ultrasound(false, "YES")), Some(Withheld::Annotated));
    assert_eq!(withheld(&ultrasound(false, "")), None);
}

#[test]
fn text_is_covered_where_the_plan_cleans_pixels() {
    let (_, out) = released(&plan("[dicom]\nclean = [\"pixel-data\"]\n"), &ultrasound(true, "YES"));
    assert!(out[out.len() - 128 * 64..].iter().all(|pixel| *pixel == 0));
    assert_eq!(common::value(&out, 0x0028_0301).as_deref(), Some("NO"));
}

#[test]
fn letters_of_any_colour_are_found() {
    for colour in 0..3 {
        let pixel = |grey: u8| [0, 1, 2].map(|it| if it == colour { grey } else { 0 });
        let pixels: Vec<u8> = pictures::pixels(true).into_iter().flat_map(pixel).collect();
        let image = pictures::ultrasound(EXPLICIT, 3, "RGB", &element(0x7fe0_0010, "OB", &pixels));
        assert!(
            matches!(run(&plan(""), &image), Ok(Outcome::Withheld(Withheld::Text))),
            "{colour}"
        );
    }
}

#[test]
fn a_negative_sample_does_not_hide_letters() {
    let mut samples: Vec<i16> = pictures::pixels(true).into_iter().map(i16::from).collect();
    samples[ROWS * COLUMNS - 1] = -1;
    let pixels: Vec<u8> = samples.into_iter().flat_map(i16::to_le_bytes).collect();
    let number = |tag, number: u16| element(tag, "US", &number.to_le_bytes());
    let image = with(&[
        element(0x0008_0060, "CS", b"OT"),
        number(0x0028_0010, ROWS as u16),
        number(0x0028_0011, COLUMNS as u16),
        number(0x0028_0100, 16),
        number(0x0028_0103, 1),
        element(0x7fe0_0010, "OW", &pixels),
    ]);
    assert!(matches!(run(&plan(""), &image), Ok(Outcome::Withheld(Withheld::Text))));
}

#[test]
fn whoever_has_looked_at_the_images_can_release_them() {
    let (_, out) = released(&plan("[dicom]\nburned-in = \"release\"\n"), &ultrasound(true, "YES"));
    assert!(out.contains(&255));
}

/// An ultrasound image of a known device, with one grey line where it writes the name.
fn of_a_known_device(model: &str, brightness: u8) -> Vec<u8> {
    let mut pixels = vec![9u8; 640 * 480];
    pixels[640 * 20..][..640].fill(brightness);
    let number = |tag, number: u16| element(tag, "US", &number.to_le_bytes());
    let mut elements = patient();
    elements.insert(5, element(0x0008_1090, "LO", model.as_bytes()));
    elements.extend([
        number(0x0028_0002, 1),
        number(0x0028_0010, 480),
        number(0x0028_0011, 640),
        number(0x0028_0100, 8),
        element(0x7fe0_0010, "OB", &pixels),
    ]);
    file(EXPLICIT, &elements.concat())
}

#[test]
fn where_a_known_device_writes_the_name_is_covered_though_nothing_looks_like_text() {
    let clean = plan("[dicom]\nclean = [\"pixel-data\"]\n");
    let (_, out) = released(&clean, &of_a_known_device("Philips IU22", 12));
    let pixels = &out[out.len() - 640 * 480..];
    assert!(pixels[..640 * 47].iter().all(|pixel| *pixel == 0));
    assert!(pixels[640 * 47..].iter().all(|pixel| *pixel == 9));

    let outcome = run(&plan(""), &of_a_known_device("Philips IU22", 12)).unwrap();
    assert!(matches!(outcome, Outcome::Withheld(Withheld::Device)));
    released(&plan(""), &of_a_known_device("Philips IU22", 9));
    released(&plan(""), &of_a_known_device("another", 12));
}

/// The same picture, packed by run length and by JPEG.
fn packed(letters: bool) -> [Vec<u8>; 2] {
    let run_length = pictures::run_length(&pictures::pixels(letters));
    let jpeg = pictures::jpeg(1, |x, y, _| block(letters, x, y));
    [(RLE, run_length), (JPEG, jpeg)]
        .map(|(syntax, frame)| pictures::ultrasound(syntax, 1, "MONOCHROME2", &fragments(&[frame])))
}

#[test]
fn packed_pixels_are_searched_and_stay_packed_if_nothing_looks_like_text() {
    for (with, without) in packed(true).iter().zip(packed(false)) {
        let outcome = run(&plan(""), with).unwrap();
        assert!(matches!(outcome, Outcome::Withheld(Withheld::Text)), "{outcome:?}");
        let (_, out) = released(&plan(""), &without);
        let frame = &without[without.len() - 100..];
        assert!(out.ends_with(frame));
    }
}

#[test]
fn text_in_packed_pixels_is_covered_and_the_image_leaves_unpacked() {
    for image in packed(true) {
        let (_, out) = released(&plan("[dicom]\nclean = [\"pixel-data\"]\n"), &image);
        assert_eq!(common::value(&out, 0x0002_0010).as_deref(), Some(EXPLICIT));
        let size = ((ROWS * COLUMNS) as u32).to_le_bytes();
        let start = out.len() - ROWS * COLUMNS;
        assert_eq!(out[start - 4..start], size);
        assert!(out[start..].iter().all(|pixel| *pixel < 8));
    }
}

#[test]
fn colours_of_jpeg_leave_as_rgb_whatever_they_were() {
    let clean = plan("[dicom]\nclean = [\"pixel-data\"]\n");
    // A line without any text stays below.
    let colour = |x, y, sample| match (sample, y) {
        (0, 7) => 90,
        (0, _) => block(true, x, y),
        _ => 128,
    };
    let frame = fragments(&[pictures::jpeg(3, colour)]);
    for (said, line) in [("YBR_FULL_422", [90, 90, 90]), ("RGB", [90, 128, 128])] {
        let (_, out) = released(&clean, &pictures::ultrasound(JPEG, 3, said, &frame));
        assert_eq!(common::value(&out, 0x0028_0004).as_deref(), Some("RGB"));
        let pixels = &out[out.len() - ROWS * COLUMNS * 3..];
        assert_eq!(pixels[pixels.len() - 3..], line);
        assert_eq!(pixels[(COLUMNS * 12 + 12) * 3..][..3], [0, 0, 0]);
    }
}

#[test]
fn packed_pixels_that_cannot_be_read_are_withheld() {
    let withheld = |image: &[u8]| match run(&plan(""), image).unwrap() {
        Outcome::Withheld(reason) => Some(reason),
        _ => None,
    };
    let frame = pictures::run_length(&pictures::pixels(false));
    let image = |syntax, frame: &[u8]| {
        pictures::ultrasound(syntax, 1, "MONOCHROME2", &fragments(&[frame.to_vec()]))
    };
    assert_eq!(withheld(&image(RLE, &frame)), None);
    assert_eq!(withheld(&image(RLE, &frame[..frame.len() - 8])), Some(Withheld::Unreadable));
    assert_eq!(withheld(&image(JPEG, &frame)), Some(Withheld::Unreadable));
    assert_eq!(withheld(&image(VIDEO, &frame)), Some(Withheld::Compressed));

    // A device that is known to write names there is not believed that it did not.
    let said = |model: &str| {
        let mut elements = patient();
        elements[4] = element(0x0008_0060, "CS", b"US");
        elements.extend([
            element(0x0008_1090, "LO", model.as_bytes()),
            element(0x0028_0301, "CS", b"NO"),
            fragments(std::slice::from_ref(&frame)),
        ]);
        elements.sort_by_key(|it| [it[1], it[0], it[3], it[2]]);
        withheld(&file(VIDEO, &elements.concat()))
    };
    assert_eq!((said("another"), said("LOGIQ9")), (None, Some(Withheld::Compressed)));
}

fn clean_pixels(action: &str) -> medveil_deid_core::plan::Plan {
    plan(&rule("dicom = \"PixelData\"", action))
}

#[test]
fn the_action_clean_pixels_does_what_the_option_does() {
    let option = "[dicom]\nclean = [\"pixel-data\"]\n";
    let image = ultrasound(true, "YES");
    let by_action = released(&clean_pixels("\"clean-pixels\""), &image);
    assert!(by_action == released(&plan(option), &image) && holds(&by_action.1, "113101"));
    let (_, unseen) = released(&plan(&format!("{option}burned-in = \"release\"\n")), &image);
    assert!(!holds(&unseen, "113101"), "nothing was cleaned");
}

#[test]
fn the_areas_of_a_plan_are_covered_in_every_image_or_it_is_withheld() {
    let plan = clean_pixels("{ clean-pixels = { areas = [[2, 1, 999, 2]] } }");
    let number = |tag, number: u16| element(tag, "US", &number.to_le_bytes());
    let shape = [number(0x0028_0010, 4), number(0x0028_0011, 4), number(0x0028_0100, 8)];
    let slice = |pixels| with(&[&shape[..], &[pixels]].concat());
    let (_, out) = released(&plan, &slice(element(0x7fe0_0010, "OB", b"abcdefghijklmnop")));
    assert!(out.ends_with(b"abcdef\0\0ij\0\0mnop"));
    for unread in [fragments(&[vec![1; 8]]), element(0x7fe0_0008, "OB", &[1; 64])] {
        assert!(matches!(run(&plan, &slice(unread)), Ok(Outcome::Withheld(_))));
    }
}

#[test]
fn an_image_that_a_mask_misses_is_withheld() {
    let plan = clean_pixels("{ clean-pixels = { areas = [[0, 0, 99, 30], [0, 64, 99, 9]] } }");
    for letters in [false, true] {
        let outcome = run(&plan, &ultrasound(letters, "NO"));
        assert!(matches!(outcome, Ok(Outcome::Withheld(Withheld::StrayMask))));
    }
}
