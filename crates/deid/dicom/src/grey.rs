//! Converts a frame to the grey planes in which text is searched.

use dicom_core::Tag;
use medveil_textspot::Plane;

use crate::facts::DataSet;
use crate::picture::{PHOTOMETRIC, Shape};

/// The colour of each stored value (PS3.3, C.7.6.3.1.5).
#[derive(Debug)]
pub(crate) struct Palette {
    first: u16,
    colours: Vec<[u16; 3]>,
}

impl Palette {
    /// `None` if the image has no palette, or a segmented one. Stored values are then searched.
    pub fn read(set: &DataSet<'_>) -> Option<Palette> {
        let descriptor = set.value(Tag(0x0028, 0x1101))?;
        let count = usize::from(set.encoding.number(descriptor)?.wrapping_sub(1)) + 1;
        let table = |element| -> Option<Vec<u16>> {
            let bytes = set.value(Tag(0x0028, element))?;
            if bytes.len() >= 2 * count {
                bytes.as_chunks::<2>().0.iter().map(|entry| set.encoding.number(entry)).collect()
            } else {
                Some(bytes.get(..count)?.iter().copied().map(u16::from).collect())
            }
        };
        let (red, green, blue) = (table(0x1201)?, table(0x1202)?, table(0x1203)?);
        let colours = (0..count).map(|at| [red[at], green[at], blue[at]]).collect();
        let first = set.encoding.number(descriptor.get(2..)?)?;
        (set.text(PHOTOMETRIC) == "PALETTE COLOR").then_some(Palette { first, colours })
    }

    fn colour(&self, value: u16) -> [u16; 3] {
        self.colours[usize::from(value.saturating_sub(self.first)).min(self.colours.len() - 1)]
    }
}

/// The brightness of every `step`-th row of a frame. A colourful frame also yields its saturation,
/// because coloured text can be as bright as its background.
pub(crate) fn planes(
    shape: &Shape,
    palette: Option<&Palette>,
    frame: &[u8],
    step: usize,
) -> Vec<Plane> {
    let step = if shape.samples == 1 { step } else { 1 };
    let samples = samples(shape, frame, step);
    if shape.samples == 1 && palette.is_none() {
        return vec![Plane::new(shape.columns, samples)];
    }
    let count = samples.len() / shape.samples;
    let (pixel, plane) = if shape.planar { (1, count) } else { (shape.samples, 1) };
    let offsets = [0, 1, 2].map(|colour: usize| colour.min(shape.samples - 1) * plane);
    let neutral = if shape.width == 1 { 0x80 } else { 0x8000 };
    let (brightness, saturation) = (0..count)
        .map(|at| {
            let stored = || offsets.map(|offset| samples[at * pixel + offset]);
            let [a, b, c] = palette.map_or_else(stored, |palette| palette.colour(samples[at]));
            if shape.is_ybr {
                (a, b.abs_diff(neutral).saturating_add(c.abs_diff(neutral)))
            } else {
                (a.midpoint(c).midpoint(b), a.max(b).max(c) - a.min(b).min(c))
            }
        })
        .unzip();
    let mut planes =
        Vec::from([brightness, saturation].map(|grey| Plane::new(shape.columns, grey)));
    // Lossy compression leaves faint colour in grey pictures.
    if planes[1].bounds().1 <= planes[0].bounds().1 / 4 {
        planes.pop();
    }
    planes
}

/// The samples of every `step`-th row as unsigned 16-bit numbers, in the order of their values.
fn samples(shape: &Shape, frame: &[u8], step: usize) -> Vec<u16> {
    let rows = frame.chunks_exact(shape.frame_size() / shape.rows).step_by(step);
    if shape.width > 2 {
        let values = rows.flat_map(|row| row.chunks_exact(shape.width)).map(|at| shape.value(at));
        let low = values.clone().min().unwrap_or_default();
        let divisor = ((values.clone().max().unwrap_or_default() - low) >> 16) + 1;
        return values.map(|value| ((value - low) / divisor) as u16).collect();
    }
    let mut samples = Vec::with_capacity(rows.len() * shape.columns * shape.samples);
    for row in rows {
        let words = row.as_chunks().0.iter().copied();
        match (shape.width, shape.big) {
            (1, _) => samples.extend(row.iter().copied().map(u16::from)),
            (_, false) => samples.extend(words.map(u16::from_le_bytes)),
            (_, true) => samples.extend(words.map(u16::from_be_bytes)),
        }
    }
    if shape.is_signed {
        // Not every writer extends the sign into the unused bits.
        let used = samples.iter().fold(0, |bits, sample| bits | sample).max(1).ilog2() as usize + 1;
        let bits = if used <= shape.stored { shape.stored } else { usize::MAX };
        let sign = 1u16 << (bits.min(8 * shape.width) - 1);
        samples.iter_mut().for_each(|sample| *sample ^= sign);
    }
    samples
}
