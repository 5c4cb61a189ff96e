//! Which images are searched for text, in which pixel formats, and the masks of stations.

use medveil_dicom::{Executor, Outcome, Withheld};

use crate::common::pictures::{COLUMNS, RLE, ROWS, fragments, image, number, pixels, run_length};
use crate::common::{EXPLICIT, element, holds, plan, released, rule, run, study};

const CLEAN: &str = "[dicom]\nclean = [\"pixel-data\"]\n";
const JPEG_XL: &str = "1.2.840.10008.1.2.4.110";

fn native(pixels: &[u8]) -> Vec<u8> {
    element(0x7fe0_0010, "OB", pixels)
}

fn withheld(image: &[u8]) -> Option<Withheld> {
    match run(&plan(""), image).unwrap() {
        Outcome::Withheld(reason) => Some(reason),
        _ => None,
    }
}

#[test]
fn every_modality_is_searched() {
    for modality in ["CR", "DX", "MG", "XA", "RF", "NM", "RTIMAGE", "CT", "MR", "PT", ""] {
        let found = [true, false]
            .map(|letters| withheld(&image(EXPLICIT, modality, &[native(&pixels(letters))])));
        assert_eq!(found, [Some(Withheld::Text), None], "{modality}");
    }
}

#[test]
fn clean_pixel_data_is_claimed_only_after_a_search() {
    let frame = [fragments(&[run_length(&pixels(false))])];
    let is_stamped = |image: Vec<u8>| holds(&released(&plan(CLEAN), &image).1, "113101");
    assert!(is_stamped(image(RLE, "CT", &frame)));
    assert!(!is_stamped(image(JPEG_XL, "CT", &frame)));
    assert!(!is_stamped(image(EXPLICIT, "MR", &[element(0x7fe0_0008, "OB", &[1; 64])])));
    assert_eq!(withheld(&image(JPEG_XL, "DX", &frame)), Some(Withheld::Compressed));
}

#[test]
fn signed_noise_around_zero_is_no_text_with_or_without_sign_extension() {
    for mask in [0xffff, 0x0fff] {
        let sample = |at: usize| if at < 8 * COLUMNS { -1024 } else { (at * at % 61) as i16 - 30 };
        let bytes = |at| (sample(at).cast_unsigned() & mask).to_le_bytes();
        let pixels: Vec<u8> = (0..ROWS * COLUMNS).flat_map(bytes).collect();
        let depth = [number(0x0028_0100, 16), number(0x0028_0101, 12), number(0x0028_0103, 1)];
        let more = [element(0x0008_0064, "CS", b"WSD"), native(&pixels)];
        let slice = image(EXPLICIT, "CT", &[&depth[..], &more].concat());
        assert!(released(&plan(CLEAN), &slice).1.ends_with(&pixels));
    }
}

#[test]
fn colour_flow_stays_while_the_text_above_it_is_covered() {
    let letters = pixels(true).into_iter().flat_map(|grey| [grey; 3]);
    let flow = |at: usize| {
        let (x, y) = ((at % COLUMNS) as f32, (at / COLUMNS) as f32);
        let speed = (x / 3.0 + (y / 5.0).sin() * 2.0).sin() + (y / 4.0 + x / 11.0).sin();
        match speed {
            0.9.. => [255, (speed * 90.0) as u8, 0],
            ..-1.2 => [0, (speed * -90.0) as u8, 255],
            _ => [(at * at % 53) as u8; 3],
        }
    };
    let flow: Vec<u8> = (0..ROWS * COLUMNS).flat_map(flow).collect();
    let all = native(&letters.chain(flow.clone()).collect::<Vec<_>>());
    let scan = image(EXPLICIT, "US", &[number(0x0028_0002, 3), number(0x0028_0010, 128), all]);
    assert!(released(&plan(CLEAN), &scan).1.ends_with(&[vec![0; flow.len()], flow].concat()));
}

#[test]
fn text_is_found_in_palettes_wide_samples_and_subsampled_colour() {
    let photometric = |name: &str| element(0x0028_0004, "CS", name.as_bytes());
    // Text and background have adjacent indices.
    let mut indices: Vec<u8> = pixels(true).iter().map(|grey| grey & 1).collect();
    indices[ROWS * COLUMNS - 1] = 255;
    let descriptor = element(0x0028_1101, "US", &[2, 0, 0, 0, 16, 0]);
    let mut palette = vec![photometric("PALETTE COLOR"), descriptor, native(&indices)];
    palette.extend((1..=3).map(|colour| element(0x0028_1200 + colour, "OW", &[0, 0, 255, 255])));
    let wide: Vec<u8> = pixels(true).into_iter().flat_map(|grey| [0, 0, grey, 0]).collect();
    let shared: Vec<u8> = pixels(true).chunks(2).flat_map(|y| [y[0], y[1], 128, 128]).collect();
    for elements in [
        palette,
        vec![number(0x0028_0100, 32), native(&wide)],
        vec![number(0x0028_0002, 3), photometric("YBR_FULL_422"), native(&shared)],
    ] {
        let image = image(EXPLICIT, "OT", &elements);
        assert_eq!(withheld(&image), Some(Withheld::Text));
        assert_eq!(withheld(&released(&plan(CLEAN), &image).1), None);
    }
}

#[test]
fn text_in_a_late_frame_is_withheld_whether_the_frame_is_declared_or_not() {
    let frames = native(&[false, false, true].map(pixels).concat());
    let cine = |count| image(EXPLICIT, "XA", &[element(0x0028_0008, "IS", count), frames.clone()]);
    assert_eq!(withheld(&cine(b"3")), Some(Withheld::Text));
    assert_eq!(withheld(&cine(b"2")), Some(Withheld::Unreadable));
}

#[test]
fn a_mask_applies_only_to_its_station() {
    let masked = |when: &str| {
        let mask = format!("{{ when = {{ {when} }}, areas = [[0, 63, 128, 1]] }}");
        plan(&rule("dicom = \"PixelData\"", &format!("{{ clean-pixels.masks = [{mask}] }}")))
    };
    let ramp: Vec<u8> = (0..ROWS * COLUMNS).map(|at| (at % COLUMNS) as u8).collect();
    let station = element(0x0008_1010, "SH", "导管室A".as_bytes());
    let image = image(EXPLICIT, "XA", &[station, native(&ramp)]);
    let output = |when| released(&masked(when), &image).1;
    assert!(output(r#"StationName = "导管室a", Rows = "64""#).ends_with(&[0; COLUMNS]));
    assert!(output(r#"StationName = "导管室A", Rows = "65""#).ends_with(&ramp));
    assert!(output(r#"StationName = "导管室B""#).ends_with(&ramp));
    let error = Executor::new(&masked(r#"Station = "A""#), &study(), 1).err().unwrap();
    assert!(error.to_string().contains("`Station`"), "{error}");
}
