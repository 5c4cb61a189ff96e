//! The hospital's images as DICOM: computed tomography of each first visit, and ultrasound. The
//! ultrasound images have the patient's number and birth date burnt into them, as many devices do.
//!
//! Files are named after patients, as in many exports of hospital systems. The images are drawn
//! with integers only: ellipses with noise, without real anatomy.

mod burnt_in;

use std::fs::File;
use std::io::{self, Write};
use std::path::Path;

use medveil_identifiers::code::resident_id::Sex;

pub use self::burnt_in::phantom;
use crate::date::Date;
use crate::dice::Dice;
use crate::hospital::Hospital;
use crate::patient::{Patient, Visit};
use crate::put::Put;
use crate::{Error, parallel};

/// The kind of images to make for each patient.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Modality {
    /// Two slices of computed tomography, without text in them.
    Tomography,
    /// One image of ultrasound, with text burnt in.
    Ultrasound,
}

/// The number of patients whose images a thread makes before it hands them over.
const RUN: u64 = 8;
const SLICES: u32 = 2;

/// Writes the images of the first `patients` patients into `dicom` or `ultrasound` in `dir`, with a
/// folder for each patient. `progress` gets the number of patients written so far.
pub fn write_all(
    dir: &Path,
    patients: u64,
    seed: u64,
    modality: Modality,
    progress: &mut dyn FnMut(u64),
) -> Result<(), Error> {
    let dir = dir.join(match modality {
        Modality::Tomography => "dicom",
        Modality::Ultrasound => "ultrasound",
    });
    let hospital = Hospital::new(seed);
    parallel::in_order(
        patients.div_ceil(RUN),
        |job| {
            let last = patients.min((job + 1) * RUN);
            let images = (job * RUN..last).flat_map(|index| {
                let patient = hospital.patient(index);
                of_patient(&hospital, seed, &patient, modality)
            });
            (last, images.collect::<Vec<_>>())
        },
        |(done, images)| {
            for (name, image) in images {
                let path = dir.join(name);
                save(&path, &image).map_err(|source| Error::new(&path, source))?;
            }
            progress(done);
            Ok(true)
        },
    )
}

fn save(path: &Path, image: &[u8]) -> io::Result<()> {
    if let Some(folder) = path.parent() {
        std::fs::create_dir_all(folder)?;
    }
    File::create(path)?.write_all(image)
}

/// The images of a patient's first visit, with their names.
fn of_patient(
    hospital: &Hospital,
    seed: u64,
    patient: &Patient,
    modality: Modality,
) -> Vec<(String, Vec<u8>)> {
    let Some(visit) = patient.visits.first() else { return Vec::new() };
    let count = if modality == Modality::Tomography { SLICES } else { 1 };
    let image = |number: u32| {
        let mut dice = Dice::new(seed ^ 0xd1c0, patient.number * 64 + u64::from(number));
        let set = DataSet::of(hospital, patient, visit, modality, number, &mut dice);
        let file = set.file(class(modality), &uid(patient.number, 100 + number));
        (format!("{}/{number:04}.dcm", patient.id()), file)
    };
    (1..=count).map(image).collect()
}

/// The elements of a data set in the order of their tags, in explicit little endian.
struct DataSet(Vec<u8>);

impl DataSet {
    fn of(
        hospital: &Hospital,
        patient: &Patient,
        visit: &Visit,
        modality: Modality,
        number: u32,
        dice: &mut Dice,
    ) -> DataSet {
        let is_ct = modality == Modality::Tomography;
        let (admit, birth) = (compact(visit.admit), compact(patient.birth));
        let name = format!("{}^{}", patient.name.family, patient.name.given);
        let uid = |part: u32| uid(patient.number, part);
        let age = patient.birth.age_on(visit.admit);
        let mut set = DataSet(Vec::new());
        set.text(0x0008_0005, b"CS", "ISO_IR 192");
        set.text(
            0x0008_0008,
            b"CS",
            if is_ct { "ORIGINAL\\PRIMARY\\AXIAL" } else { "ORIGINAL\\PRIMARY" },
        );
        set.text(0x0008_0016, b"UI", class(modality));
        set.text(0x0008_0018, b"UI", &uid(100 + number));
        for tag in [0x0008_0020, 0x0008_0021, 0x0008_0022, 0x0008_0023] {
            set.text(tag, b"DA", &admit);
        }
        for tag in [0x0008_0030, 0x0008_0031, 0x0008_0032, 0x0008_0033] {
            set.text(tag, b"TM", "093000");
        }
        set.text(0x0008_0050, b"SH", &format!("A{:08}{:02}", patient.number, 1));
        set.text(0x0008_0060, b"CS", if is_ct { "CT" } else { "US" });
        set.text(0x0008_0070, b"LO", "Medveil");
        set.text(0x0008_0080, b"LO", hospital.name());
        set.text(0x0008_0090, b"PN", "");
        set.text(0x0008_1030, b"LO", if is_ct { "胸部CT平扫" } else { "腹部超声" });
        set.text(0x0010_0010, b"PN", &name);
        set.text(0x0010_0020, b"LO", &patient.id());
        set.text(0x0010_0030, b"DA", &birth);
        set.text(0x0010_0040, b"CS", if patient.sex == Sex::Male { "M" } else { "F" });
        set.text(0x0010_1010, b"AS", &format!("{age:03}Y"));
        if is_ct {
            set.text(0x0018_0050, b"DS", "5");
            set.text(0x0018_0060, b"DS", "120");
            set.text(0x0018_5100, b"CS", "HFS");
        }
        set.text(0x0020_000d, b"UI", &uid(1));
        set.text(0x0020_000e, b"UI", &uid(2));
        set.text(0x0020_0010, b"SH", &format!("{}", patient.number));
        set.text(0x0020_0011, b"IS", "1");
        if is_ct {
            set.text(0x0020_0012, b"IS", "1");
        }
        set.text(0x0020_0013, b"IS", &number.to_string());
        if is_ct {
            set.text(0x0020_0032, b"DS", &format!("-150\\-150\\{}", number * 5));
            set.text(0x0020_0037, b"DS", "1\\0\\0\\0\\1\\0");
            set.text(0x0020_0052, b"UI", &uid(3));
            set.text(0x0020_1040, b"LO", "");
        } else {
            set.text(0x0020_0020, b"CS", "");
        }
        let (columns, rows, bits) = size(modality);
        set.number(0x0028_0002, 1);
        set.text(0x0028_0004, b"CS", "MONOCHROME2");
        set.number(0x0028_0010, rows);
        set.number(0x0028_0011, columns);
        if is_ct {
            set.text(0x0028_0030, b"DS", "0.6\\0.6");
        }
        set.number(0x0028_0100, bits);
        set.number(0x0028_0101, if is_ct { 12 } else { 8 });
        set.number(0x0028_0102, if is_ct { 11 } else { 7 });
        set.number(0x0028_0103, 0);
        if is_ct {
            set.text(0x0028_1052, b"DS", "-1024");
            set.text(0x0028_1053, b"DS", "1");
        }
        match modality {
            Modality::Tomography => {
                let pixels = body(dice).into_iter().flat_map(u16::to_le_bytes).collect::<Vec<u8>>();
                set.value(0x7fe0_0010, b"OW", &pixels);
            }
            Modality::Ultrasound => {
                let mut pixels = fan(dice);
                write_text(&mut pixels, &format!("{} {}", patient.id(), birth));
                set.value(0x7fe0_0010, b"OB", &pixels);
            }
        }
        set
    }

    /// The complete file, with the header before the data set.
    fn file(self, class: &str, instance: &str) -> Vec<u8> {
        let mut meta = DataSet(Vec::new());
        meta.value(0x0002_0001, b"OB", &[0, 1]);
        meta.text(0x0002_0002, b"UI", class);
        meta.text(0x0002_0003, b"UI", instance);
        meta.text(0x0002_0010, b"UI", "1.2.840.10008.1.2.1");
        meta.text(0x0002_0012, b"UI", "2.25.1");
        let mut file = vec![0; 128];
        file.extend_from_slice(b"DICM");
        let mut length = DataSet(Vec::new());
        length.value(0x0002_0000, b"UL", &(meta.0.len() as u32).to_le_bytes());
        file.extend([length.0, meta.0, self.0].concat());
        file
    }

    fn number(&mut self, tag: u32, number: u16) {
        self.value(tag, b"US", &number.to_le_bytes());
    }

    fn text(&mut self, tag: u32, vr: &[u8; 2], text: &str) {
        self.value(tag, vr, text.as_bytes());
    }

    /// Writes an element. Every value has an even length. Values of bytes may be longer than 64
    /// KiB.
    fn value(&mut self, tag: u32, vr: &[u8; 2], value: &[u8]) {
        let length = value.len().next_multiple_of(2);
        self.0.extend(((tag >> 16) as u16).to_le_bytes());
        self.0.extend((tag as u16).to_le_bytes());
        self.0.extend(vr);
        if matches!(vr, b"OB" | b"OW") {
            self.0.extend([0, 0]);
            self.0.extend((length as u32).to_le_bytes());
        } else {
            self.0.extend((length as u16).to_le_bytes());
        }
        self.0.extend_from_slice(value);
        if value.len() % 2 == 1 {
            self.0.push(if vr == b"UI" { 0 } else { b' ' });
        }
    }
}

fn class(modality: Modality) -> &'static str {
    match modality {
        Modality::Tomography => "1.2.840.10008.5.1.4.1.1.2",
        Modality::Ultrasound => "1.2.840.10008.5.1.4.1.1.6.1",
    }
}

fn uid(patient: u64, part: u32) -> String {
    format!("2.25.2026.{patient}.{part}")
}

/// The date as `20260630`.
fn compact(date: Date) -> String {
    let mut text = Vec::new();
    text.put_date(date);
    text.into_iter().filter(u8::is_ascii_digit).map(char::from).collect()
}

/// The columns, the rows and the bits per pixel.
fn size(modality: Modality) -> (u16, u16, u16) {
    match modality {
        Modality::Tomography => (512, 512, 16),
        Modality::Ultrasound => (640, 480, 8),
    }
}

/// Draws an ellipse of soft tissue with two ellipses of air in it.
fn body(dice: &mut Dice) -> Vec<u16> {
    let inside = |x: i32, y: i32, (cx, cy, a, b): (i32, i32, i64, i64)| {
        let (dx, dy) = (i64::from(x - cx), i64::from(y - cy));
        (dx * b).pow(2) + (dy * a).pow(2) < (a * b).pow(2)
    };
    let noise: Vec<i32> = (0..4096).map(|_| dice.bell(0, 12)).collect();
    let pixel = |at: i32| {
        let (x, y) = (at % 512, at / 512);
        let lung = inside(x, y, (170, 250, 70, 110)) || inside(x, y, (342, 250, 70, 110));
        let tissue = match (inside(x, y, (256, 256, 220, 160)), lung) {
            (false, _) => 24,
            (true, true) => 200,
            (true, false) => 1064,
        };
        (tissue + noise[(at % 4093) as usize]).max(0) as u16
    };
    (0..512 * 512).map(pixel).collect()
}

/// Draws a fan of speckle on black.
fn fan(dice: &mut Dice) -> Vec<u8> {
    let noise: Vec<i32> = (0..4096).map(|_| dice.bell(60, 20)).collect();
    let pixel = |at: i32| {
        let (x, y) = (at % 640 - 320, at / 640 - 40);
        let inside = y > 30 && x.abs() < y && x * x + y * y < 400 * 400;
        if inside { noise[(at % 4093) as usize].clamp(0, 120) as u8 } else { 0 }
    };
    (0..640 * 480).map(pixel).collect()
}

/// Writes a text into the upper left corner. Each letter is 9 pixels wide and 15 high.
fn write_text(pixels: &mut [u8], text: &str) {
    const SCALE: usize = 3;
    for (at, letter) in text.bytes().enumerate() {
        for (row, bits) in glyph(letter).into_iter().enumerate() {
            for column in (0..3).filter(|column| bits >> (2 - column) & 1 == 1) {
                for (dx, dy) in (0..SCALE).flat_map(|dx| (0..SCALE).map(move |dy| (dx, dy))) {
                    let x = 12 + at * 4 * SCALE + column * SCALE + dx;
                    let y = 10 + row * SCALE + dy;
                    pixels[y * 640 + x] = 255;
                }
            }
        }
    }
}

/// The shape of a letter: five rows of three pixels.
fn glyph(letter: u8) -> [u8; 5] {
    match letter {
        b'0' => [7, 5, 5, 5, 7],
        b'1' => [2, 6, 2, 2, 7],
        b'2' => [7, 1, 7, 4, 7],
        b'3' => [7, 1, 7, 1, 7],
        b'4' => [5, 5, 7, 1, 1],
        b'5' => [7, 4, 7, 1, 7],
        b'6' => [7, 4, 7, 5, 7],
        b'7' => [7, 1, 2, 2, 2],
        b'8' => [7, 5, 7, 5, 7],
        b'9' => [7, 5, 7, 1, 7],
        b'P' => [7, 5, 7, 4, 4],
        _ => [0; 5],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_patient_has_images_that_are_the_same_each_time() {
        let hospital = Hospital::new(1);
        let patient = hospital.patient(0);
        for (modality, count) in [(Modality::Tomography, 2), (Modality::Ultrasound, 1)] {
            let images = of_patient(&hospital, 1, &patient, modality);
            assert_eq!(images.len(), count);
            assert!(
                images == of_patient(&hospital, 1, &patient, modality),
                "other bytes the second time"
            );
            assert_eq!(images[0].1.get(128..132), Some(&b"DICM"[..]));
        }
    }
}
