//! Tests with arbitrary bytes: no panic, only named refusals, and no image that is only partly
//! cleaned.

use std::io::Write;

use medveil_dicom::{Fault, Outcome};
use proptest::prelude::*;

use crate::common;
use crate::common::{EXPLICIT, element, file, item, patient, plan, run};

#[test]
fn a_file_that_was_cut_short_is_refused_by_its_element() {
    let mut elements = patient();
    elements.push(element(0x0040_a730, "SQ", &item(&[element(0x0040_a160, "UT", b"text")], true)));
    let image = file(EXPLICIT, &elements.concat());
    let whole: Vec<usize> =
        (0..image.len()).filter(|end| run(&plan(""), &image[..*end]).is_ok()).collect();
    let starts: usize = elements.len();
    assert!(whole.len() <= starts, "only between two elements can nobody tell: {whole:?}");
    let error = run(&plan(""), &image[..image.len() - 3]).unwrap_err();
    assert!(error.to_string().starts_with('('), "{error}");
}

#[test]
fn unknown_letters_before_an_impossible_length_are_refused_as_a_representation() {
    let image = common::with(&[element(0x0010_0010, "ZZ", b"DOE^JANE")]);
    assert_eq!(run(&plan(""), &image).unwrap_err().fault, Fault::Representation);
}

#[test]
fn deep_sequences_and_deflate_bombs_are_refused() {
    let mut inner = element(0x0008_1155, "UI", b"1.2");
    for _ in 0..200 {
        inner = element(0x0040_a730, "SQ", &item(&[inner], false));
    }
    let deep = file(EXPLICIT, &[patient().concat(), inner].concat());
    assert_eq!(run(&plan(""), &deep).unwrap_err().fault, Fault::TooDeep);

    let mut packed = flate2::write::DeflateEncoder::new(Vec::new(), flate2::Compression::best());
    packed.write_all(&element(0x0008_0005, "UT", &vec![b' '; 8 << 20])).unwrap();
    let bomb = file("1.2.840.10008.1.2.1.99", &packed.finish().unwrap());
    assert!(bomb.len() < 20_000);
    assert_eq!(run(&plan(""), &bomb).unwrap_err().fault, Fault::Deflated);
}

#[test]
fn a_data_set_that_is_packed_as_a_whole_leaves_packed() {
    let mut packed = flate2::write::DeflateEncoder::new(Vec::new(), flate2::Compression::fast());
    packed.write_all(&patient().concat()).unwrap();
    let image = file("1.2.840.10008.1.2.1.99", &packed.finish().unwrap());
    let (_, out) = common::released(&plan(""), &image);
    let Outcome::Released(_) = run(&plan(""), &out).unwrap() else { panic!("it is read again") };
}

proptest! {
    #[test]
    fn changed_bytes_never_panic(
        changes in prop::collection::vec((0usize..600, any::<u8>()), 1..6)
    ) {
        let sequence =
            element(0x0040_a730, "SQ", &item(&[element(0x0040_a160, "UT", b"text")], true));
        let mut image = file(EXPLICIT, &[patient().concat(), sequence].concat());
        for (at, byte) in changes {
            let at = 132 + at % (image.len() - 132);
            image[at] = byte;
        }
        let _ = run(&plan(""), &image);
    }

    #[test]
    fn any_bytes_behind_the_mark_never_panic(bytes in prop::collection::vec(any::<u8>(), 0..400)) {
        let _ = run(&plan(""), &[&[0; 128][..], b"DICM", &bytes].concat());
        let _ = run(&plan(""), &file("1.2.840.10008.1.2", &bytes));
    }
}
