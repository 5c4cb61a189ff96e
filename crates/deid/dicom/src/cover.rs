//! Covers areas in all frames of an image. Compressed pixels are written uncompressed.

use std::io;
use std::ops::Range;

use dicom_core::{Tag, VR};
use dicom_dictionary_std::tags;
use medveil_decisions::Rectangle;
use medveil_textspot::Area;

use crate::element::{Element, Encoding};
use crate::fault::Fault;
use crate::packed::Frames;
use crate::part10::Frame;
use crate::picture::{PHOTOMETRIC, PLANAR};
use crate::pixels::PIXELS;
use crate::store::{Sink, Store};

/// Whether a covered image loses an element: a small copy of it, in which the same text can be
/// read, or the offsets of its compressed frames (PS3.3, C.7.6.3).
pub(crate) fn goes_with_cover(tag: Tag) -> bool {
    matches!(tag, tags::ICON_IMAGE_SEQUENCE | Tag(0x7fe0, 1..=3))
}

/// The areas of an image that must be covered.
#[derive(Debug)]
pub(crate) struct Cover {
    pub frames: Frames,
    pub areas: Vec<Area>,
    pub encoding: Encoding,
}

impl Cover {
    /// The areas, as a decision states them.
    pub fn rectangles(&self) -> Vec<Rectangle> {
        let rectangles = self.areas.iter().map(|(columns, rows)| Rectangle {
            left: columns.start as u32,
            top: rows.start as u32,
            width: columns.len() as u32,
            height: rows.len() as u32,
        });
        rectangles.collect()
    }

    /// Returns the data set of the covered image, and updates `frame` to describe it. If the pixels
    /// are detached, their placeholder stays.
    pub fn rewrite(
        &self,
        source: &[u8],
        elements: &[(Element, usize)],
        frame: &mut Frame,
        is_detached: bool,
    ) -> Result<Vec<u8>, Fault> {
        let is_decoded = !self.frames.is_native();
        let mut out = Vec::with_capacity(source.len());
        for (element, end) in elements {
            let mut replace = |vr, value: &[u8]| {
                let length = value.len().next_multiple_of(2);
                self.encoding.header(element.tag, vr, Some(length), &mut out)?;
                out.extend(value.iter().chain(b" ").take(length));
                Ok::<_, Fault>(())
            };
            match element.tag {
                PHOTOMETRIC if is_decoded => replace(VR::CS, self.frames.photometric.as_bytes())?,
                PLANAR if is_decoded => replace(VR::US, &[0, 0])?,
                tag if goes_with_cover(tag) => {}
                PIXELS if !is_detached => {
                    let mut sink = |bytes: &[u8]| io::Write::write_all(&mut out, bytes);
                    let written = self.write(Store::Memory(source), element.start..*end, &mut sink);
                    written.map_err(|_| Fault::Length)?;
                }
                _ => out.extend_from_slice(&source[element.start..*end]),
            }
        }
        *frame = frame.covered();
        Ok(out)
    }

    /// Writes the covered form of the Pixel Data element at `element`.
    pub fn write(
        &self,
        store: Store<'_>,
        element: Range<usize>,
        sink: &mut Sink<'_>,
    ) -> io::Result<()> {
        let shape = &self.frames.shape;
        let had_words = store.read(element.start..element.start + 6)?.ends_with(b"OW");
        let vr =
            if shape.width > 1 || had_words && self.frames.is_native() { VR::OW } else { VR::OB };
        let (mut header, length) = (Vec::new(), shape.size().next_multiple_of(2));
        self.encoding.header(PIXELS, vr, Some(length), &mut header).map_err(io::Error::other)?;
        sink(&header)?;
        for number in 0..shape.frames {
            let frame = self.frames.read(store, number).map_err(|_| io::ErrorKind::InvalidData)?;
            let mut frame = frame.into_owned();
            shape.cover(&mut frame, &self.areas);
            self.frames.swap_words(&mut frame);
            sink(&frame)?;
        }
        sink(&[0][..length - shape.size()])
    }
}
