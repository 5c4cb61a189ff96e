//! Pictures for the contact sheet, as greyscale PNG (RFC 2083).

use std::io::Write;

use flate2::write::ZlibEncoder;
use flate2::{Compression, Crc};
use medveil_deid_core::image_review::Preview;
use medveil_textspot::{Area, Plane};

use crate::packed::Frames;
use crate::store::Store;

/// The longest side of a picture, in pixels.
const LONGEST: usize = 1024;

/// The frame with this number, and the areas to cover.
pub(crate) fn render(
    frames: &Frames,
    store: Store<'_>,
    number: usize,
    areas: &[Area],
) -> Option<Preview> {
    let shape = &frames.shape;
    let mut plane = frames.planes(&frames.read(store, number).ok()?, 1).swap_remove(0);
    while plane.width().max(plane.height()) > LONGEST {
        plane = plane.halved()?;
    }
    let rectangle = |area| {
        let (columns, rows) = shape.clip(area);
        [columns.start, rows.start, columns.len(), rows.len()]
    };
    Some(Preview {
        png: png(&plane, frames.photometric == "MONOCHROME1").ok()?,
        size: [shape.columns, shape.rows],
        frame: [number + 1, shape.frames],
        areas: areas.iter().map(rectangle).collect(),
    })
}

fn png(plane: &Plane, is_inverted: bool) -> std::io::Result<Vec<u8>> {
    let (low, high) = plane.bounds();
    let (black, range) = (if is_inverted { high } else { low }, u32::from(high - low).max(1));
    // With 64 levels, noise takes less room.
    let grey = |sample: &u16| (u32::from(sample.abs_diff(black)) * 63 / range * 4) as u8;
    let mut data = ZlibEncoder::new(Vec::new(), Compression::new(3));
    for row in plane.samples().chunks(plane.width()) {
        let unfiltered = std::iter::once(0).chain(row.iter().map(grey));
        data.write_all(&unfiltered.collect::<Vec<_>>())?;
    }
    let size = [plane.width(), plane.height()].map(|side| (side as u32).to_be_bytes());
    let header = [size.as_flattened(), &[8, 0, 0, 0, 0]].concat();
    let mut file = b"\x89PNG\r\n\x1a\n".to_vec();
    for (kind, content) in [(b"IHDR", header), (b"IDAT", data.finish()?), (b"IEND", Vec::new())] {
        let (chunk, mut checksum) = ([&kind[..], &content].concat(), Crc::new());
        checksum.update(&chunk);
        file.extend((content.len() as u32).to_be_bytes());
        file.extend(chunk);
        file.extend(checksum.sum().to_be_bytes());
    }
    Ok(file)
}
