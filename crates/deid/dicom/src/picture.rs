//! The layout of an uncompressed frame, and areas within it.

use std::ops::Range;

use dicom_core::Tag;
use medveil_textspot::Area;

use crate::facts::DataSet;

/// The description of an image's pixels (PS3.3, C.7.6.3).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Shape {
    pub rows: usize,
    pub columns: usize,
    pub frames: usize,
    pub samples: usize,
    /// The bytes of a sample: 1, 2 or 4.
    pub width: usize,
    /// The bits of a sample that are used.
    pub stored: usize,
    /// Whether samples may be negative.
    pub is_signed: bool,
    /// Whether each colour has a plane of its own.
    pub planar: bool,
    /// Whether the samples are a brightness and two differences of colour.
    pub is_ybr: bool,
    /// Whether the high byte of a sample comes first.
    pub big: bool,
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
            big: set.encoding.big,
        };
        let sizes = [shape.rows, shape.columns, shape.frames, shape.samples, shape.width];
        let size = sizes.into_iter().try_fold(1usize, usize::checked_mul)?;
        (matches!(bits, 8 | 16 | 32) && shape.samples <= MOST_PLANES && size > 0).then_some(shape)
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

    /// The value of a sample.
    pub fn value(&self, sample: &[u8]) -> i64 {
        let push = |value: i64, byte: &u8| value << 8 | i64::from(*byte);
        let bits =
            if self.big { sample.iter().fold(0, push) } else { sample.iter().rfold(0, push) };
        let unused = if self.is_signed { 64 - self.stored.clamp(1, 8 * self.width) } else { 0 };
        bits << unused >> unused
    }

    /// The areas outside of `regions`, which contain the actual image; empty if `regions` is empty.
    pub fn outside(&self, regions: &[Area]) -> Vec<Area> {
        if regions.is_empty() {
            return Vec::new();
        }
        let (mut outside, width) = (Vec::new(), self.columns);
        let edges = regions.iter().flat_map(|(_, rows)| [rows.start, rows.end]);
        let mut edges: Vec<_> =
            edges.filter(|row| *row < self.rows).chain([0, self.rows]).collect();
        edges.sort_unstable();
        edges.dedup();
        for band in edges.windows(2) {
            let (row, end) = (band[0], band[1]);
            let mut inside: Vec<&Range<usize>> = regions
                .iter()
                .filter(|(_, rows)| rows.contains(&row))
                .map(|(columns, _)| columns)
                .collect();
            inside.sort_by_key(|columns| columns.start);
            let mut at = 0;
            for columns in inside {
                if at < columns.start {
                    outside.push((at..columns.start.min(width), row..end));
                }
                at = at.max(columns.end);
            }
            if at < width {
                outside.push((at..width, row..end));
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

    /// Fills areas of a frame with zero, or with its lowest value if that is negative: in signed
    /// CT, zero would look like soft tissue.
    pub fn cover(&self, frame: &mut [u8], areas: &[Area]) {
        let zero = &[0; 4][..self.width];
        let signed = frame.chunks_exact(self.width).take_while(|_| self.is_signed);
        let lowest = signed.chain([zero]).min_by_key(|sample| self.value(sample));
        let mut fill = lowest.unwrap_or(zero).repeat(self.samples);
        if self.is_ybr && self.width == 1 {
            fill[1..].fill(128);
        }
        let rows: Vec<_> =
            fill.chunks(self.pixel()).map(|fill| fill.repeat(self.columns)).collect();
        for (plane, line) in areas.iter().flat_map(|area| self.lines(area)) {
            frame[line.clone()].copy_from_slice(&rows[plane][..line.len()]);
        }
    }

    /// The part of an area that lies within the frame.
    pub fn clip(&self, (columns, rows): &Area) -> Area {
        (columns.start..columns.end.min(self.columns), rows.start..rows.end.min(self.rows))
    }

    /// The bytes of a pixel that lie side by side.
    fn pixel(&self) -> usize {
        self.width * if self.planar { 1 } else { self.samples }
    }

    /// The lines of an area in all planes: the number of the plane, and the bytes.
    fn lines(&self, area: &Area) -> impl Iterator<Item = (usize, Range<usize>)> {
        let (columns, rows) = self.clip(area);
        let (left, size) = (columns.start, columns.len() * self.pixel());
        let planes = if self.planar { self.samples } else { 1 };
        rows.filter(move |_| size > 0).flat_map(move |row| {
            (0..planes).map(move |plane| {
                let start = ((plane * self.rows + row) * self.columns + left) * self.pixel();
                (plane, start..start + size)
            })
        })
    }
}

/// Pixels have one sample, three, or four in files of old systems.
const MOST_PLANES: usize = 4;
