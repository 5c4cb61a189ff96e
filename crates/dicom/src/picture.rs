//! Uncompressed pixels: finds what looks like text in them, and covers areas.

use std::ops::Range;

use dicom_core::Tag;

use crate::facts::DataSet;

/// An area of a picture: columns and rows.
pub(crate) type Area = (Range<usize>, Range<usize>);

/// The description of an image's pixels (PS3.3, C.7.6.3).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Shape {
    pub rows: usize,
    pub columns: usize,
    pub frames: usize,
    pub samples: usize,
    /// The bytes of a sample: 1 or 2.
    pub width: usize,
    /// The bits of a sample that are used.
    pub stored: usize,
    /// Whether samples may be negative.
    pub is_signed: bool,
    /// Whether each colour has a plane of its own.
    pub planar: bool,
    /// Whether the samples are a brightness and two differences of colour.
    pub is_ybr: bool,
}

pub(crate) const PHOTOMETRIC: Tag = Tag(0x0028, 0x0004);
pub(crate) const PLANAR: Tag = Tag(0x0028, 0x0006);

impl Shape {
    /// Reads the description; `None` if it is incomplete, or has samples that are not supported.
    pub fn of(set: &DataSet<'_>) -> Option<Shape> {
        let number = |element| set.number(Tag(0x0028, element));
        let bits = number(0x0100)?;
        let frames = set.text(Tag(0x0028, 0x0008));
        let shape = Shape {
            rows: number(0x0010)?,
            columns: number(0x0011)?,
            frames: if frames.is_empty() { 1 } else { frames.parse().ok()? },
            samples: number(0x0002).unwrap_or(1),
            width: bits / 8,
            stored: number(0x0101).unwrap_or(bits),
            is_signed: number(0x0103) == Some(1),
            planar: set.number(PLANAR) == Some(1),
            is_ybr: set.text(PHOTOMETRIC).starts_with("YBR"),
        };
        let sizes = [shape.rows, shape.columns, shape.frames, shape.samples, shape.width];
        let size = sizes.into_iter().try_fold(1usize, usize::checked_mul)?;
        (matches!(bits, 8 | 16) && size > 0).then_some(shape)
    }

    /// The bytes of a frame.
    pub fn frame_size(&self) -> usize {
        self.rows * self.columns * self.samples * self.width
    }

    /// The bytes of all frames.
    pub fn size(&self) -> usize {
        self.frames * self.frame_size()
    }

    /// Writes a sample that was coded with `precision` bits, in little endian. Its sign fills the
    /// bits that are not used, because many readers do not mask them.
    pub fn put(&self, sample: u16, precision: usize, place: &mut [u8]) {
        let unused = if self.is_signed { 16 - precision.max(self.stored).clamp(1, 16) } else { 0 };
        let sample = (sample << unused).cast_signed() >> unused;
        place.copy_from_slice(&sample.to_le_bytes()[..self.width]);
    }
}

/// Uncompressed pixels in a file.
pub(crate) struct Picture {
    shape: Shape,
    start: usize,
    big: bool,
}

/// The size of the tiles in which text is searched: a few letters wide and a line high.
const TILE: (usize, usize) = (48, 16);

impl Picture {
    /// The picture that begins at `at.start`; `None` if it is larger than this range.
    pub fn new(shape: Shape, at: Range<usize>, big: bool) -> Option<Picture> {
        (shape.size() <= at.len()).then_some(Picture { shape, start: at.start, big })
    }

    /// The offset of the first sample of a pixel.
    fn place(&self, frame: usize, column: usize, row: usize) -> usize {
        let pixel = row * self.shape.columns + column;
        self.start + frame * self.shape.frame_size() + pixel * self.pixel()
    }

    /// The areas that look like text in some frame.
    pub fn text(&self, bytes: &[u8]) -> Vec<Area> {
        let Shape { rows, columns, width, .. } = self.shape;
        let mut found = Vec::new();
        let (wide, high) = TILE;
        // Tiles overlap, so that a line between two of them is found.
        let lefts = columns.div_ceil(wide / 2);
        let mut is_found = vec![false; lefts * rows.div_ceil(high / 2)];
        let mut grey = vec![0u16; rows * columns];
        // Green or blue letters have no red. The brightness of YBR shows them all.
        let colours = if self.shape.samples == 3 && !self.shape.is_ybr { 3 } else { 1 };
        // Signed samples are read both ways. Without their sign, any negative sample hides the
        // contrast between positive ones. With it, padding far below the picture does.
        let signs: &[u16] =
            if self.shape.is_signed { &[0, 0x80 << (8 * (width - 1))] } else { &[0] };
        let views = (0..self.shape.frames).flat_map(|frame| {
            (0..colours)
                .flat_map(move |colour| signs.iter().map(move |sign| (frame, colour, *sign)))
        });
        for (frame, colour, sign) in views {
            self.read(bytes, frame, colour, sign, &mut grey);
            let (darkest, brightest) = grey
                .iter()
                .fold((u16::MAX, 0), |(low, high), value| (low.min(*value), high.max(*value)));
            let range = brightest.saturating_sub(darkest);
            for (tile, is_found) in is_found.iter_mut().enumerate().filter(|(_, found)| !**found) {
                let (left, top) = (tile % lefts * (wide / 2), tile / lefts * (high / 2));
                let (right, bottom) = ((left + wide).min(columns), (top + high).min(rows));
                if is_text(&grey, columns, &(left..right, top..bottom), range) {
                    *is_found = true;
                    // The area includes the surroundings, which may belong to the same text.
                    found.push((
                        left.saturating_sub(wide / 2)..(right + wide / 2).min(columns),
                        top.saturating_sub(high / 2)..(bottom + high / 2).min(rows),
                    ));
                }
            }
        }
        found
    }

    /// Reads one colour of a frame, with the bit `sign` turned over.
    fn read(&self, bytes: &[u8], frame: usize, colour: usize, sign: u16, grey: &mut [u16]) {
        let width = self.shape.width;
        let step = if self.shape.planar { grey.len() * width } else { width };
        let samples = bytes[self.place(frame, 0, 0) + colour * step..].chunks(self.pixel());
        for (value, sample) in grey.iter_mut().zip(samples) {
            let sample = match (width, self.big) {
                (1, _) => u16::from(sample[0]),
                (_, false) => u16::from_le_bytes([sample[0], sample[1]]),
                (_, true) => u16::from_be_bytes([sample[0], sample[1]]),
            };
            *value = sample ^ sign;
        }
    }

    /// The areas outside of `regions`, which contain the actual image; empty if `regions` is empty.
    pub fn outside(&self, regions: &[Area]) -> Vec<Area> {
        if regions.is_empty() {
            return Vec::new();
        }
        let (mut outside, width) = (Vec::new(), self.shape.columns);
        for row in 0..self.shape.rows {
            let mut inside: Vec<&Range<usize>> = regions
                .iter()
                .filter(|(_, rows)| rows.contains(&row))
                .map(|(columns, _)| columns)
                .collect();
            inside.sort_by_key(|columns| columns.start);
            let mut at = 0;
            for columns in inside {
                if at < columns.start {
                    outside.push((at..columns.start.min(width), row..row + 1));
                }
                at = at.max(columns.end);
            }
            if at < width {
                outside.push((at..width, row..row + 1));
            }
        }
        outside
    }

    /// Whether nothing can be read in an area, since all its pixels are alike.
    pub fn is_blank(&self, bytes: &[u8], area: &Area) -> bool {
        let mut first = [None; MOST_PLANES];
        self.lines(area).all(|(plane, line)| {
            let line = &bytes[line];
            let pixel = &line[..self.pixel()];
            let is_same =
                first.get_mut(plane).is_some_and(|first| *first.get_or_insert(pixel) == pixel);
            is_same && line.chunks_exact(pixel.len()).all(|other| other == pixel)
        })
    }

    /// Covers an area in all frames with black; with white if 0 means white.
    pub fn cover(&self, bytes: &mut [u8], area: &Area) {
        // Without a difference of colour, YBR is grey.
        let is_ybr = self.shape.is_ybr && self.shape.samples == 3 && self.shape.width == 1;
        for (plane, line) in self.lines(area) {
            match (is_ybr, self.shape.planar) {
                (false, _) => bytes[line].fill(0),
                (true, true) => bytes[line].fill(if plane == 0 { 0 } else { 128 }),
                (true, false) => bytes[line]
                    .chunks_exact_mut(3)
                    .for_each(|pixel| pixel.copy_from_slice(&[0, 128, 128])),
            }
        }
    }

    /// The bytes of a pixel that lie side by side.
    fn pixel(&self) -> usize {
        self.shape.width * if self.shape.planar { 1 } else { self.shape.samples }
    }

    /// The lines of an area in all frames and planes: the number of the plane, and the bytes.
    fn lines(&self, (columns, rows): &Area) -> impl Iterator<Item = (usize, Range<usize>)> {
        let Shape { planar, samples, .. } = self.shape;
        let (left, right) = (columns.start, columns.end.min(self.shape.columns));
        let rows = rows.start..rows.end.min(self.shape.rows);
        let planes = if planar { samples } else { 1 };
        let plane_size = self.shape.frame_size() / planes;
        let size = right.saturating_sub(left) * self.pixel();
        (0..if size > 0 { self.shape.frames } else { 0 }).flat_map(move |frame| {
            rows.clone().flat_map(move |row| {
                let start = self.place(frame, left, row);
                (0..planes).map(move |plane| {
                    let start = start + plane * plane_size;
                    (plane, start..start + size)
                })
            })
        })
    }
}

/// Pixels have one sample, three, or four in files of old systems.
const MOST_PLANES: usize = 4;

/// Whether a tile looks like letters: two levels of grey far apart, few levels between them, and
/// thin strokes in most of its rows.
fn is_text(grey: &[u16], width: usize, (columns, rows): &Area, range: u16) -> bool {
    let lines =
        || rows.clone().map(|row| &grey[row * width + columns.start..row * width + columns.end]);
    let (low, high) = lines()
        .flatten()
        .fold((u16::MAX, 0), |(low, high), value| (low.min(*value), high.max(*value)));
    let contrast = u32::from(high.saturating_sub(low));
    if columns.len() < 16 || contrast * 3 < u32::from(range) || contrast == 0 {
        return false;
    }
    let level = |value: u16| u32::from(value - low) * 8 / contrast;
    let (mut dark, mut bright, mut all, mut written) = (0u32, 0u32, 0u32, 0u32);
    for line in lines() {
        let (mut strokes, mut length, mut before) = (0, 0, false);
        for value in line {
            let level = level(*value);
            dark += u32::from(level < 2);
            bright += u32::from(level > 4);
            all += 1;
            let is_bright = level > 3;
            if is_bright != before {
                strokes += u32::from(length <= 10);
                length = 0;
            }
            (length, before) = (length + 1, is_bright);
        }
        written += u32::from(strokes >= 4);
    }
    // Letters cover less than half of their line.
    let least = dark.min(bright);
    (dark + bright) * 5 >= all * 4 && least * 20 >= all && least * 2 <= all && written >= 5
}
