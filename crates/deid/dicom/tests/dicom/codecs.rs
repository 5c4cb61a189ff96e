//! Text in frames of JPEG 2000, JPEG-LS and lossless JPEG.

use medveil_dicom::{Outcome, Withheld};

use crate::common::frames::{Frame, grey};
use crate::common::pictures::{COLUMNS, ROWS};
use crate::common::{EXPLICIT, holds, plan, released, run, value};

const CLEAN: &str = "[dicom]\nclean = [\"pixel-data\"]\n";

fn withheld(frame: &Frame) -> Option<Withheld> {
    match run(&plan(""), &frame.image()).unwrap() {
        Outcome::Withheld(reason) => Some(reason),
        _ => None,
    }
}

#[test]
fn text_is_found_in_frames_of_every_codec() {
    for frame in Frame::all() {
        assert_eq!(withheld(&frame), Some(Withheld::Text), "{}", frame.name);
    }
}

#[test]
fn text_is_covered_and_the_other_pixels_are_those_that_were_encoded() {
    for frame in Frame::all() {
        let (name, size) = (frame.name, frame.pixel(0).len());
        let (_, out) = released(&plan(CLEAN), &frame.image());
        assert_eq!(value(&out, 0x0002_0010).as_deref(), Some(EXPLICIT), "{name}");
        let photometric = if size == 3 { "RGB" } else { "MONOCHROME2" };
        assert_eq!(value(&out, 0x0028_0004).as_deref(), Some(photometric), "{name}");
        let error = if name.starts_with("lossy") { 12 } else { 0 };
        for (at, pixel) in out[out.len() - ROWS * COLUMNS * size..].chunks(size).enumerate() {
            let (column, row) = (at % COLUMNS, at / COLUMNS);
            if grey(column, row) == 255 {
                assert_eq!(pixel, frame.pixel(0), "{name}: {column}, {row}");
            } else if row >= 56 {
                let wanted = frame.pixel(grey(column, row));
                let is_near = pixel.iter().zip(&wanted).all(|(a, b)| a.abs_diff(*b) <= error);
                assert!(is_near, "{name}: {column}, {row}: {pixel:?} for {wanted:?}");
            }
        }
    }
}

#[test]
fn frames_in_several_fragments_are_told_apart_by_their_markers() {
    for frame in ["grey.j2k", "grey.jls"].map(Frame::named) {
        let (front, back) = frame.bytes.split_at(100);
        let parts = [front, back, front, back].map(<[u8]>::to_vec);
        let (_, two) = released(&plan(CLEAN), &frame.image_of(2, &parts));
        let (_, one) = released(&plan(CLEAN), &frame.image());
        assert!(two.ends_with(&one[one.len() - ROWS * COLUMNS..].repeat(2)), "{}", frame.name);
    }
}

#[test]
fn a_last_tile_without_a_length_is_read() {
    assert_eq!(withheld(&Frame::named("grey.j2k").with(0x90, 6, &[0; 4])), Some(Withheld::Text));
}

#[test]
fn what_a_decoder_would_get_wrong_is_withheld() {
    let lossless = || Frame::named("signed.jpg");
    let scan = lossless().bytes[lossless().find(0xda)..][..12].to_vec();
    for (what, frame) in [
        ("colours of JPEG-LS", Frame::named("colour.jls")),
        ("restarts", lossless().before(0xda, &[0xff, 0xdd, 0, 4, 0, 128])),
        ("a point transform", lossless().with(0xda, 9, &[2])),
        ("a second scan", lossless().before(0xd9, &scan)),
        ("subsampling", Frame::named("colour.jpg").with(0xc3, 11, &[0x21])),
        ("subsampling of JPEG 2000", Frame::named("lossy.j2k").with(0x51, 44, &[2])),
        ("an undeclared HTJ2K coder", Frame::named("grey.j2k").with(0x52, 12, &[0x40])),
    ] {
        assert_eq!(withheld(&frame), Some(Withheld::Compressed), "{what}");
    }
}

#[test]
fn a_frame_that_is_cut_short_or_lies_about_its_size_is_withheld() {
    for mut frame in Frame::all() {
        let lie = match &frame.name[frame.name.len() - 3..] {
            "jls" => frame.clone().with(0xf7, 5, &[0x3f; 4]),
            "jpg" => frame.clone().with(0xc3, 5, &[0xff; 4]),
            _ => frame.clone().with(0x51, 6, &[0x7f; 8]),
        };
        frame.bytes.truncate(frame.bytes.len() - 40);
        assert_eq!([&lie, &frame].map(withheld), [Some(Withheld::Unreadable); 2], "{}", lie.name);
    }
}

#[test]
fn headers_that_ask_for_more_memory_than_allowed_are_not_decoded() {
    let frame = || Frame::named("lossy.j2k");
    let tiles_of_one_pixel = frame().with(0x51, 22, &[0, 0, 0, 1, 0, 0, 0, 1]);
    let many_layers_of_small_blocks = frame().with(0x52, 6, &[0, 32]).with(0x52, 10, &[0, 0]);
    for frame in [tiles_of_one_pixel, many_layers_of_small_blocks] {
        assert_eq!(withheld(&frame), Some(Withheld::Compressed));
    }
}

#[test]
fn remarks_in_the_boxes_of_jp2_and_in_the_header_of_its_tile_are_blanked() {
    let comment = b"\xff\x64\0\x0a\0\x01MILLER";
    let mut frame = Frame::named("colour.jp2").before(0x90, comment).before(0x93, comment);
    let at = frame.find(0x4f) - 8;
    frame.bytes.splice(at..at, *b"\0\0\0\x0exml MILLER");
    let (_, out) = released(&plan("[dicom]\nburned-in = \"release\"\n"), &frame.image());
    assert!(!holds(&out, "MILLER") && holds(&out, "free      ") && holds(&out, "ihdr"));
    let pixels = &frame.bytes[frame.find(0x93)..];
    assert!(out.windows(pixels.len()).any(|bytes| bytes == pixels));
}
