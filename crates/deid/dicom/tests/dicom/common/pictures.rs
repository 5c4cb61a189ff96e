//! Pictures that tests write, with and without something that looks like text.

use super::{EXPLICIT, element, file, item, patient, with};

pub const ROWS: usize = 64;
pub const COLUMNS: usize = 128;
pub const RLE: &str = "1.2.840.10008.1.2.5";
pub const JPEG: &str = "1.2.840.10008.1.2.4.50";

/// The brightness of blocks of 8 by 8 pixels: narrow strokes in two lines, if `letters` is set.
pub fn block(letters: bool, x: usize, y: usize) -> u8 {
    if letters && (1..3).contains(&y) && (1..10).contains(&x) && x % 2 == 1 { 255 } else { 0 }
}

/// Its pixels, one byte each.
pub fn pixels(letters: bool) -> Vec<u8> {
    let places = (0..ROWS).flat_map(|row| (0..COLUMNS).map(move |column| (column, row)));
    places.map(|(column, row)| block(letters, column / 8, row / 8)).collect()
}

/// An ultrasound image with such a picture. `samples` is the number of colours.
pub fn ultrasound(syntax: &str, samples: u16, photometric: &str, pixels: &[u8]) -> Vec<u8> {
    let mut elements = patient();
    elements[4] = element(0x0008_0060, "CS", b"US");
    elements.extend([
        number(0x0028_0002, samples),
        element(0x0028_0004, "CS", photometric.as_bytes()),
        number(0x0028_0010, ROWS as u16),
        number(0x0028_0011, COLUMNS as u16),
        number(0x0028_0100, 8),
        pixels.to_vec(),
    ]);
    file(syntax, &elements.concat())
}

/// Packed pixels: an empty table of offsets, and a fragment for each frame.
pub fn fragments(frames: &[Vec<u8>]) -> Vec<u8> {
    let mut out = vec![0xe0, 0x7f, 0x10, 0, b'O', b'B', 0, 0, 0xff, 0xff, 0xff, 0xff];
    out.extend(item(&[], false));
    for frame in frames {
        let end = vec![0; frame.len() % 2];
        out.extend(item(&[frame.clone(), end], false));
    }
    out.extend([0xfe, 0xff, 0xdd, 0xe0, 0, 0, 0, 0]);
    out
}

/// A frame that is packed by run length.
pub fn run_length(pixels: &[u8]) -> Vec<u8> {
    let mut out = vec![0; 64];
    (out[0], out[4]) = (1, 64);
    for run in pixels.chunk_by(|a, b| a == b).flat_map(|run| run.chunks(128)) {
        let control = if run.len() == 1 { 0 } else { 257 - run.len() };
        out.extend([control as u8, run[0]]);
    }
    out
}

/// A frame of JPEG Baseline whose blocks have one colour each (ITU-T T.81).
pub fn jpeg(samples: u8, colour: impl Fn(usize, usize, u8) -> u8) -> Vec<u8> {
    let mut out = vec![0xff, 0xd8, 0xff, 0xdb, 0, 67, 0];
    // With this divisor the first coefficient of a block is its brightness.
    out.extend([8; 64]);
    out.extend([0xff, 0xc0, 0, 8 + 3 * samples, 8, 0, ROWS as u8, 0, COLUMNS as u8, samples]);
    (1..=samples).for_each(|id| out.extend([id, 0x11, 0]));
    // Nine lengths of differences, each with a code of four bits; one code that ends a block.
    out.extend([0xff, 0xc4, 0, 28, 0, 0, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0]);
    out.extend(0..9);
    out.extend([0xff, 0xc4, 0, 20, 0x10, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0]);
    out.extend([0xff, 0xda, 0, 6 + 2 * samples, samples]);
    (1..=samples).for_each(|id| out.extend([id, 0]));
    out.extend([0, 63, 0]);
    let (mut bits, mut before) = (Vec::new(), [0; 3]);
    for y in 0..ROWS / 8 {
        for x in 0..COLUMNS / 8 {
            for sample in 0..samples {
                let level = i32::from(colour(x, y, sample)) - 128;
                let difference = level - std::mem::replace(&mut before[usize::from(sample)], level);
                let length = 32 - difference.unsigned_abs().leading_zeros();
                let value = if difference < 0 { difference - 1 } else { difference };
                bits.extend((0..4).rev().map(|bit| length >> bit & 1 == 1));
                bits.extend((0..length).rev().map(|bit| value >> bit & 1 == 1));
                bits.push(false);
            }
        }
    }
    bits.resize(bits.len().next_multiple_of(8), true);
    for byte in bits.chunks(8) {
        let byte = byte.iter().fold(0, |byte, bit| byte << 1 | u8::from(*bit));
        out.push(byte);
        if byte == 0xff {
            out.push(0);
        }
    }
    out.extend([0xff, 0xd9]);
    out
}

pub fn number(tag: u32, number: u16) -> Vec<u8> {
    element(tag, "US", &number.to_le_bytes())
}

/// A grey image of 8 bits, unless the elements in `more` say otherwise.
pub fn image(syntax: &str, modality: &str, more: &[Vec<u8>]) -> Vec<u8> {
    let usual = [
        element(0x0008_0060, "CS", modality.as_bytes()),
        number(0x0028_0010, ROWS as u16),
        number(0x0028_0011, COLUMNS as u16),
        number(0x0028_0100, 8),
    ];
    file(syntax, &with(&[more, &usual].concat())[file(EXPLICIT, &[]).len()..])
}
