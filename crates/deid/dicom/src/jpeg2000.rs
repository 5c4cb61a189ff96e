//! Unpacks frames of JPEG 2000 (ITU-T T.800) and of its high-throughput form, HTJ2K (T.814).
//!
//! The library takes as much memory as the headers ask for. So they are read here first. It skips
//! some lengths, so these must be exact: otherwise it could see other headers than we do.

use dicom_toolkit_jpeg2000 as htj2k;
use hayro_jpeg2000::{DecodeSettings, DecoderContext, Image};

use crate::jpeg::segment;
use crate::packed::Failure::{self, Damaged, Unread};
use crate::picture::Shape;

/// Unpacks a frame, with at most `limit` bytes for the work. Colours that the codec has transformed
/// become RGB.
pub(crate) fn unpack(
    packed: &[u8],
    shape: &Shape,
    limit: usize,
    out: &mut [u8],
) -> Result<(), Failure> {
    let stream = codestream(packed).ok_or(Damaged)?;
    let header = Header::parse(stream, shape)?;
    if header.memory(shape) > limit as u64 {
        return Err(Unread);
    }
    if header.is_high_throughput {
        return unpack_high_throughput(stream, &header, shape, out).ok_or(Damaged);
    }
    // The strict mode refuses a last tile without a length, which the standard allows.
    let settings = DecodeSettings { strict: !header.is_open, ..DecodeSettings::default() };
    let image = Image::new(stream, &settings).map_err(|_| Damaged)?;
    let mut context = DecoderContext::default();
    let decoded = image.decode(&mut context).map_err(|_| Damaged)?;
    for (colour, plane) in decoded.components().iter().enumerate() {
        let places = out.chunks_exact_mut(shape.width).skip(colour).step_by(shape.samples);
        if plane.samples().len() != places.len() {
            return Err(Damaged);
        }
        for (sample, place) in plane.samples().iter().zip(places) {
            header.put(sample.round_ties_even() as i32, shape, place);
        }
    }
    Ok(())
}

fn unpack_high_throughput(
    stream: &[u8],
    header: &Header<'_>,
    shape: &Shape,
    out: &mut [u8],
) -> Option<()> {
    let settings = htj2k::DecodeSettings { strict: !header.is_open, ..Default::default() };
    let decoded = htj2k::Image::new(stream, &settings).ok()?.decode_native().ok()?;
    let samples = decoded.data.chunks_exact(decoded.bytes_per_sample.into());
    let is_complete = samples.len() * shape.width == out.len();
    for (sample, place) in samples.zip(out.chunks_exact_mut(shape.width)) {
        header.put(sample.iter().rfold(0, |high, low| high << 8 | i32::from(*low)), shape, place);
    }
    is_complete.then_some(())
}

/// The codestream of a frame. Some devices wrap it in the boxes of a JP2 file (Annex I), although
/// DICOM forbids it.
fn codestream(packed: &[u8]) -> Option<&[u8]> {
    if !packed.starts_with(&BOXES) {
        return Some(packed);
    }
    let mut rest = packed;
    loop {
        let (length, inner) = rest.split_first_chunk()?;
        if let Some(stream) = inner.strip_prefix(b"jp2c") {
            // The length 1 says that a longer one follows.
            return stream.get(if *length == [0, 0, 0, 1] { 8 } else { 0 }..);
        }
        let length = u32::from_be_bytes(*length) as usize;
        rest = rest.get(length..).filter(|_| length >= 8)?;
    }
}

/// What the headers of a codestream say.
#[derive(Default)]
struct Header<'a> {
    /// The bits of a sample.
    precision: usize,
    is_signed: bool,
    /// The columns and rows of a tile.
    tile: [usize; 2],
    /// The coding style of all colours (A.6.1).
    coding: &'a [u8],
    /// The most code-blocks that one colour of a tile can have.
    blocks: u64,
    /// Whether the last tile has no length.
    is_open: bool,
    /// Whether the main header declares the coder of HTJ2K.
    is_high_throughput: bool,
}

impl<'a> Header<'a> {
    /// Reads the main header and those of the tiles.
    fn parse(stream: &'a [u8], shape: &Shape) -> Result<Header<'a>, Failure> {
        let mut rest = stream.strip_prefix(&START).ok_or(Damaged)?;
        let Some((SIZE, size)) = segment(&mut rest) else { return Err(Damaged) };
        let mut header = Header::of_size(size, shape)?;
        while !rest.starts_with(&[0xff, TILE]) {
            header.read(segment(&mut rest).ok_or(Damaged)?, true)?;
        }
        while rest.starts_with(&[0xff, TILE]) {
            let mut part = rest;
            let Some((_, &[_, _, a, b, c, d, _, _])) = segment(&mut part) else {
                return Err(Damaged);
            };
            let length = match u32::from_be_bytes([a, b, c, d]) {
                0 => {
                    header.is_open = true;
                    memchr::memmem::rfind(rest, &END).ok_or(Damaged)?
                }
                length => length as usize,
            };
            part = rest.get(rest.len() - part.len()..length).ok_or(Damaged)?;
            while !part.starts_with(&[0xff, DATA]) {
                header.read(segment(&mut part).ok_or(Damaged)?, false)?;
            }
            rest = &rest[length..];
        }
        if rest.starts_with(&END) { Ok(header) } else { Err(Damaged) }
    }

    /// Writes a decoded sample. The libraries shift signed samples into the unsigned range.
    fn put(&self, sample: i32, shape: &Shape, place: &mut [u8]) {
        let highest = (1 << self.precision) - 1;
        let zero = if self.is_signed { 1 << (self.precision - 1) } else { 0 };
        let value = sample.clamp(0, highest) - zero;
        let bits = if shape.is_signed { value } else { value & highest };
        shape.put(bits as u16, self.precision, place);
    }

    /// Reads the size of the picture and its tiles (A.5.1).
    fn of_size(size: &[u8], shape: &Shape) -> Result<Header<'a>, Failure> {
        let (grid, colours) = size.split_at_checked(36).ok_or(Damaged)?;
        let (numbers, count) = grid[2..].as_chunks();
        let [right, bottom, left, top, wide, high, x, y] =
            std::array::from_fn(|at| u32::from_be_bytes(numbers[at]) as usize);
        if [left, top, x, y] != [0; 4] {
            return Err(Unread);
        }
        let is_same = [right, bottom] == [shape.columns, shape.rows]
            && count == (shape.samples as u16).to_be_bytes()
            && colours.len() == 3 * shape.samples;
        if !is_same || wide == 0 || high == 0 {
            return Err(Damaged);
        }
        let (depth, precision) = (colours[0], usize::from(colours[0] & 0x7f) + 1);
        let is_plain = colours.as_chunks().0.iter().all(|colour| *colour == [depth, 1, 1]);
        if !is_plain || !matches!(shape.samples, 1 | 3) || precision > shape.width * 8 {
            return Err(Unread);
        }
        let tile = [wide.min(right), high.min(bottom)];
        Ok(Header { precision, is_signed: depth > 0x7f, tile, ..Header::default() })
    }

    /// Reads a segment of the main header, or of that of a tile (Table A.2).
    fn read(&mut self, (marker, content): (u8, &'a [u8]), is_main: bool) -> Result<(), Failure> {
        match (marker, content) {
            // The library would use the wavelet of the main header for a tile with another one.
            (CODING, _) if content == self.coding => Ok(()),
            (CODING, [flags, _, _, _, _, style @ ..]) if is_main => {
                self.coding = content;
                self.style(*flags, style)
            }
            (CODING_OF_COLOUR, [_, flags, style @ ..]) if is_main => self.style(*flags, style),
            (STEPS, [kind, steps @ ..]) | (STEPS_OF_COLOUR, [_, kind, steps @ ..]) => {
                match (kind & 0x1f, steps.len()) {
                    (0, 1..=MOST_BANDS) | (1, 2) => Ok(()),
                    (2, length) if length.is_multiple_of(2) && length <= 2 * MOST_BANDS => Ok(()),
                    _ => Err(Damaged),
                }
            }
            (CAPABILITIES, [0, 2, 0, 0, _, _]) if is_main => {
                self.is_high_throughput = true;
                Ok(())
            }
            (REGION, [_, _, _]) | (COMMENT, _) => Ok(()),
            // Lengths of tiles and of packets; headers of packets; the registration of colours.
            (0x55 | 0x58 | 0x60 | 0x61 | 0x63, _) => Ok(()),
            _ => Err(Unread),
        }
    }

    /// Counts the code-blocks of a coding style (Table A.15; B.7).
    fn style(&mut self, flags: u8, style: &[u8]) -> Result<(), Failure> {
        let [levels @ 0..=32, wide @ 0..=8, high @ 0..=8, options, _, precincts @ ..] = style
        else {
            return Err(Damaged);
        };
        if precincts.len() != usize::from((flags & 1) * (levels + 1)) {
            return Err(Damaged);
        }
        // The coder must be the declared one, for all code-blocks (T.814, A.4).
        if options >> 6 != u8::from(self.is_high_throughput) {
            return Err(Unread);
        }
        let blocks = (0..=*levels).map(|resolution| {
            let precinct = precincts.get(usize::from(resolution)).unwrap_or(&0xff);
            // All resolutions but the lowest have three bands of half their size.
            let (bands, half) = if resolution == 0 { (1, 0) } else { (3, 1) };
            let along = |size: usize, block: u8, precinct: u8| {
                let block = (block + 2).min(precinct.saturating_sub(half));
                (size as u64 >> (levels - resolution + half + block)) + 2
            };
            bands
                * along(self.tile[0], *wide, precinct & 15)
                * along(self.tile[1], *high, precinct >> 4)
        });
        self.blocks = self.blocks.max(blocks.sum());
        Ok(())
    }

    /// An upper bound of the bytes that the library takes. It works on one tile at a time, but all
    /// are counted: that bounds its time too.
    fn memory(&self, shape: &Shape) -> u64 {
        let [columns, rows, samples] =
            [shape.columns, shape.rows, shape.samples].map(|it| it as u64);
        let tiles = columns.div_ceil(self.tile[0] as u64) * rows.div_ceil(self.tile[1] as u64);
        let layers = match self.coding {
            [_, _, high, low, ..] => u64::from(u16::from_be_bytes([*high, *low])),
            _ => 0,
        };
        // A plane of floating-point numbers for each colour, and three for the wavelets.
        let planes = columns * rows * 4 * (samples + 3);
        let tile = samples * (1024 + self.blocks * (512 + 64 * layers));
        tiles.saturating_mul(tile).saturating_add(planes)
    }
}

/// The beginning of a JP2 file (I.5.1).
pub(crate) const BOXES: [u8; 8] = *b"\0\0\0\x0cjP  ";

// Markers (Table A.2).
pub(crate) const START: [u8; 2] = [0xff, 0x4f];
const TILE: u8 = 0x90;
pub(crate) const DATA: u8 = 0x93;
pub(crate) const COMMENT: u8 = 0x64;
const END: [u8; 2] = [0xff, 0xd9];
const CAPABILITIES: u8 = 0x50;
const SIZE: u8 = 0x51;
const CODING: u8 = 0x52;
const CODING_OF_COLOUR: u8 = 0x53;
const STEPS: u8 = 0x5c;
const STEPS_OF_COLOUR: u8 = 0x5d;
const REGION: u8 = 0x5e;

/// The bands of 32 levels of wavelets.
const MOST_BANDS: usize = 97;
