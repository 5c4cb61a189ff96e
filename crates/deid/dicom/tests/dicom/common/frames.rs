//! Frames of JPEG 2000, JPEG-LS and lossless JPEG.
//!
//! Other encoders made those in `frames`: OpenJPEG, OpenJPH, CharLS and libjpeg-turbo, in this way.
//!
//! ```python
//! import numpy, imagecodecs as codecs
//! y, x = numpy.mgrid[:64, :128]
//! letters = (y // 8 > 0) & (y // 8 < 3) & (x // 8 < 10) & (x // 8 % 2 == 1)
//! grey = numpy.where(y >= 60, x // 2 + y, letters * 255)
//! u8, i16 = grey.astype("u1"), (grey * 8 - 1000).astype("i2")
//! u12, rgb = i16.view("u2") & 0xfff, numpy.dstack([u8 // 64, u8, u8 // 2])
//! for name, frame in {
//!     "grey.j2k": codecs.jpeg2k_encode(u8, codecformat="j2k"),
//!     "signed.j2k": codecs.jpeg2k_encode(i16, codecformat="j2k", bitspersample=12),
//!     "colour.jp2": codecs.jpeg2k_encode(rgb, codecformat="jp2", mct=True),
//!     "lossy.j2k": codecs.jpeg2k_encode(rgb, 45, codecformat="j2k", reversible=False),
//!     "signed.jhc": codecs.htj2k_encode(i16, reversible=True),
//!     "colour.jhc": codecs.htj2k_encode(rgb, reversible=True),
//!     "grey.jls": codecs.jpegls_encode(u8),
//!     "signed.jls": codecs.jpegls_encode(i16.view("u2")),
//!     "colour.jls": codecs.jpegls_encode(rgb),
//!     "signed.jpg": codecs.jpeg8_encode(u12, lossless=True, bitspersample=12, predictor=6),
//!     "colour.jpg": codecs.jpeg8_encode(rgb, lossless=True, predictor=1),
//! }.items():
//!     open(name, "wb").write(frame)
//! ```

use super::pictures::{COLUMNS, ROWS, block, fragments};
use super::{element, file, patient};

/// The brightness of a pixel: letters, and below them a slope.
pub fn grey(column: usize, row: usize) -> u8 {
    if row >= 60 { (column / 2 + row) as u8 } else { block(true, column / 8, row / 8) }
}

/// A frame. Its name says its samples and its codec.
#[derive(Clone)]
pub struct Frame {
    pub name: &'static str,
    pub bytes: Vec<u8>,
}

impl Frame {
    /// The frames that are read.
    pub fn all() -> [Frame; 10] {
        [
            "grey.j2k",
            "signed.j2k",
            "colour.jp2",
            "lossy.j2k",
            "signed.jhc",
            "colour.jhc",
            "grey.jls",
            "signed.jls",
            "signed.jpg",
            "colour.jpg",
        ]
        .map(Frame::named)
    }

    pub fn named(name: &'static str) -> Frame {
        let path = format!("{}/tests/frames/{name}", env!("CARGO_MANIFEST_DIR"));
        Frame { name, bytes: std::fs::read(path).unwrap() }
    }

    /// The bytes of a plain pixel with this brightness.
    pub fn pixel(&self, grey: u8) -> Vec<u8> {
        match &self.name[..4] {
            "grey" => vec![grey],
            "sign" => (i16::from(grey) * 8 - 1000).to_le_bytes().to_vec(),
            _ => vec![grey / 64, grey, grey / 2],
        }
    }

    /// Overwrites bytes at this distance from the first marker of a kind.
    pub fn with(mut self, marker: u8, distance: usize, bytes: &[u8]) -> Frame {
        let at = self.find(marker) + distance;
        self.bytes[at..at + bytes.len()].copy_from_slice(bytes);
        self
    }

    /// Inserts bytes before the first marker of a kind.
    pub fn before(mut self, marker: u8, bytes: &[u8]) -> Frame {
        let at = self.find(marker);
        self.bytes.splice(at..at, bytes.iter().copied());
        self
    }

    pub fn find(&self, marker: u8) -> usize {
        self.bytes.windows(2).position(|bytes| bytes == [0xff, marker]).unwrap()
    }

    /// An ultrasound image with this frame.
    pub fn image(&self) -> Vec<u8> {
        self.image_of(1, std::slice::from_ref(&self.bytes))
    }

    /// An ultrasound image with several such frames, in these fragments.
    pub fn image_of(&self, frames: u8, parts: &[Vec<u8>]) -> Vec<u8> {
        let (syntax, colours) = match &self.name[self.name.len() - 3..] {
            "jls" => ("1.2.840.10008.1.2.4.80", "RGB"),
            "jhc" => ("1.2.840.10008.1.2.4.201", "YBR_RCT"),
            "jpg" => ("1.2.840.10008.1.2.4.57", "RGB"),
            _ => ("1.2.840.10008.1.2.4.91", "YBR_RCT"),
        };
        let (samples, photometric, bits, stored) = match self.pixel(0).len() {
            1 => (1, "MONOCHROME2", 8, 8),
            2 => (1, "MONOCHROME2", 16, 12),
            _ => (3, colours, 8, 8),
        };
        let number = |tag, number: u16| element(tag, "US", &number.to_le_bytes());
        let mut elements = patient();
        elements[4] = element(0x0008_0060, "CS", b"US");
        elements.extend([
            number(0x0028_0002, samples),
            element(0x0028_0004, "CS", photometric.as_bytes()),
            element(0x0028_0008, "IS", frames.to_string().as_bytes()),
            number(0x0028_0010, ROWS as u16),
            number(0x0028_0011, COLUMNS as u16),
            number(0x0028_0100, bits),
            number(0x0028_0101, stored),
            number(0x0028_0103, u16::from(bits == 16)),
            fragments(parts),
        ]);
        file(syntax, &elements.concat())
    }
}
