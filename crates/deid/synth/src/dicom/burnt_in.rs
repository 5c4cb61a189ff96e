//! Phantom images of each modality, with or without a name, for measuring text detection.
//!
//! `names.py` rendered the names in Open Sans, Carlito Bold, DejaVu Sans Mono, Liberation Serif,
//! and two weights each of Noto Sans CJK and Noto Serif CJK.

use super::{DataSet, uid};
use crate::dice::Dice;

/// A DICOM file of 256 by 256 pixels. Its number determines the modality and the anatomy, and the
/// font, size and position of the name.
pub fn phantom(number: u32, has_name: bool) -> Vec<u8> {
    let mut dice = Dice::new(0x7e87, number.into());
    let (modality, class, bits, noise) = MODALITIES[number as usize % MODALITIES.len()];
    let mut grey = anatomy(&mut dice, noise);
    if has_name {
        draw_name(&mut dice, &mut grey);
    }
    let (class, instance) = (format!("1.2.840.10008.5.1.4.1.1.{class}"), uid(0, number));
    let (is_signed, is_inverted) = (modality == "CT", modality == "CR");
    let mut set = DataSet(Vec::new());
    set.text(0x0008_0008, b"CS", "ORIGINAL\\PRIMARY");
    set.text(0x0008_0016, b"UI", &class);
    set.text(0x0008_0018, b"UI", &instance);
    set.text(0x0008_0060, b"CS", modality);
    set.text(0x0010_0020, b"LO", "PHANTOM");
    set.number(0x0028_0002, 1);
    set.text(0x0028_0004, b"CS", if is_inverted { "MONOCHROME1" } else { "MONOCHROME2" });
    set.number(0x0028_0010, SIDE as u16);
    set.number(0x0028_0011, SIDE as u16);
    set.number(0x0028_0100, bits);
    set.number(0x0028_0101, bits);
    set.number(0x0028_0102, bits - 1);
    set.number(0x0028_0103, is_signed.into());
    let mut pixels = Vec::new();
    for value in grey {
        let value = if is_inverted { WHITE - value } else { value - 1024 * i32::from(is_signed) };
        match bits {
            8 => pixels.push((value >> 4) as u8),
            _ => pixels.extend((value as i16).to_le_bytes()),
        }
    }
    set.value(0x7fe0_0010, b"OW", &pixels);
    set.file(&class, &instance)
}

/// A body with organs, ribs and nodules as ellipses. `noise` is in percent of the signal.
fn anatomy(dice: &mut Dice, noise: i32) -> Vec<i32> {
    let mut grey = vec![60; (SIDE * SIDE) as usize];
    let mut ellipse = |[x, y]: [i32; 2], [a, b]: [i32; 2], level: i32| {
        for row in (y - b).max(0)..(y + b).min(SIDE) {
            for column in (x - a).max(0)..(x + a).min(SIDE) {
                let depth =
                    256 - (column - x).pow(2) * 256 / (a * a) - (row - y).pow(2) * 256 / (b * b);
                let pixel = &mut grey[(row * SIDE + column) as usize];
                *pixel += (level - *pixel) * (depth * a.min(b) / 4).clamp(0, 256) / 256;
            }
        }
    };
    ellipse([SIDE / 2; 2], [120, 100], 1100);
    for longest in [[50, 50], [40, 5], [5, 30], [6, 6]].repeat(6) {
        let centre = [(); 2].map(|()| dice.between(50, SIDE - 50));
        ellipse(centre, longest.map(|most| dice.between(2, most)), dice.between(150, 2400));
    }
    let grain: Vec<i32> = (0..4093).map(|_| dice.bell(1000, 10 * noise)).collect();
    let noisy = grey.iter().zip(grain.iter().cycle());
    noisy.map(|(value, gain)| (value * gain / 1000).clamp(0, WHITE)).collect()
}

/// Draws a name of 12 to 40 pixels anywhere, with anti-aliasing.
fn draw_name(dice: &mut Dice, grey: &mut [i32]) {
    let strip = (SIDE * STRIP / 8) as usize;
    let name = dice.pick(&NAMES.rchunks_exact(strip).collect::<Vec<_>>());
    let size = dice.pick(&[12, 14, 16, 20, 28, FONT_SIZE]);
    let [width, height] = [SIDE, STRIP].map(|length| length * size / FONT_SIZE);
    let [left, top] = [width, height].map(|length| dice.between(0, SIDE - length));
    let ink = dice.between(3200, WHITE);
    for (x, y) in (0..height).flat_map(|y| (0..width).map(move |x| (x, y))) {
        let sample = |at: i32| {
            let [x, y] = [4 * x + at % 4, 4 * y + at / 4].map(|at| at * FONT_SIZE / size / 4);
            i32::from(name[(y * SIDE + x) as usize / 8] >> (7 - x % 8) & 1)
        };
        let pixel = &mut grey[((top + y) * SIDE + left + x) as usize];
        *pixel += (ink - *pixel) * (0..16).map(sample).sum::<i32>() / 16;
    }
}

/// Modality, the end of its SOP class, bits per pixel, and noise.
const MODALITIES: [(&str, &str, u16, i32); 12] = [
    ("CR", "1", 16, 2),
    ("DX", "1.1", 16, 1),
    ("MG", "1.2", 16, 3),
    ("CT", "2", 16, 2),
    ("MR", "4", 16, 6),
    ("US", "6.1", 8, 22),
    ("OT", "7", 8, 0),
    ("XA", "12.1", 8, 5),
    ("RF", "12.2", 8, 8),
    ("NM", "20", 16, 18),
    ("PT", "128", 16, 10),
    ("RTIMAGE", "481.1", 16, 4),
];
const SIDE: i32 = 256;
const WHITE: i32 = 4095;
/// A bitmap of [`SIDE`] columns, with a name of [`FONT_SIZE`] pixels in every [`STRIP`] rows.
const NAMES: &[u8] = include_bytes!("names.pbm");
const FONT_SIZE: i32 = 40;
const STRIP: i32 = 48;
