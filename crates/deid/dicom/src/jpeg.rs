//! Unpacks frames of JPEG Baseline, lossless JPEG (ITU-T T.81) and JPEG-LS (ITU-T T.87).

use zune_jpeg::JpegDecoder;
use zune_jpeg::zune_core::bytestream::ZCursor;
use zune_jpeg::zune_core::colorspace::ColorSpace;
use zune_jpeg::zune_core::options::DecoderOptions;

use crate::packed::Failure::{self, Damaged, Unread};
use crate::picture::Shape;

/// Unpacks a frame of JPEG Baseline into grey or RGB.
pub(crate) fn baseline(packed: &[u8], shape: &Shape, out: &mut [u8]) -> Option<()> {
    let options = DecoderOptions::default()
        .set_strict_mode(true)
        .set_max_width(shape.columns)
        .set_max_height(shape.rows);
    let mut decoder = JpegDecoder::new_with_options(ZCursor::new(packed), options);
    decoder.decode_headers().ok()?;
    let colours = decoder.input_colorspace()?;
    let is_same = decoder.dimensions()? == (shape.columns, shape.rows)
        && colours.num_components() == shape.samples;
    if !is_same || shape.samples != 1 && shape.samples != 3 {
        return None;
    }
    // The decoder takes colours for YBR that are not marked, and the image knows better. But some
    // devices say RGB of YBR that they have marked as Adobe does.
    let mark = || memchr::memmem::find(packed, b"Adobe").and_then(|at| packed.get(at + 11));
    let converts = colours == ColorSpace::YCbCr && (shape.is_ybr || mark() == Some(&1));
    let wanted = if converts { ColorSpace::RGB } else { colours };
    decoder.set_options(options.jpeg_set_out_colorspace(wanted));
    decoder.decode_into(out).ok()
}

/// Unpacks a frame of lossless JPEG, with at most `limit` bytes for the work.
pub(crate) fn lossless(
    packed: &[u8],
    shape: &Shape,
    limit: usize,
    out: &mut [u8],
) -> Result<(), Failure> {
    let header = Header::parse(packed, LOSSLESS, shape)?;
    let count = out.len() / shape.width;
    // The library holds the differences, and the samples in several copies. It would decode each
    // further scan at full size, however short it is.
    if count > limit / 16 || memchr::memmem::find(header.data, &[0xff, SCAN]).is_some() {
        return Err(Unread);
    }
    // A sample takes at least one bit. The library would invent the others.
    if count / 8 > header.data.len() {
        return Err(Damaged);
    }
    let bytes = jpeg_decoder::Decoder::new(packed).decode().map_err(|_| Damaged)?;
    match header.precision {
        8 => header.store(bytes.iter().map(|byte| u16::from(*byte)), shape, out),
        _ => header.store(bytes.as_chunks().0.iter().map(|it| u16::from_ne_bytes(*it)), shape, out),
    }
}

/// Unpacks a grey frame of JPEG-LS, with at most `limit` bytes for the work.
pub(crate) fn ls(
    packed: &[u8],
    shape: &Shape,
    limit: usize,
    out: &mut [u8],
) -> Result<(), Failure> {
    let header = Header::parse(packed, LS, shape)?;
    if shape.samples > 1 || shape.rows * shape.columns > limit / 2 {
        return Err(Unread);
    }
    match jpegls::decode(packed, shape.columns as u32, shape.rows as u32) {
        Ok((samples, ..)) => header.store(samples.into_iter(), shape, out),
        Err(jpegls::CodecError::Unsupported(_)) => Err(Unread),
        Err(_) => Err(Damaged),
    }
}

/// The header of a frame of lossless JPEG or JPEG-LS.
struct Header<'a> {
    /// The bits of a sample.
    precision: usize,
    /// All that follows the header.
    data: &'a [u8],
}

impl<'a> Header<'a> {
    /// Reads the header of a frame that must be coded by `process` and have this shape.
    ///
    /// The libraries get restarts, point transforms, subsampling and a scan for each colour wrong,
    /// mostly without an error. Such frames are not read.
    fn parse(packed: &'a [u8], process: u8, shape: &Shape) -> Result<Header<'a>, Failure> {
        let (mut data, mut frame) = (packed.strip_prefix(&START).ok_or(Damaged)?, None);
        let scan = loop {
            match segment(&mut data).ok_or(Damaged)? {
                (SCAN, scan) => break scan,
                (marker, content) if marker == process && frame.is_none() => frame = Some(content),
                (RESTART, [0, 0])
                | (HUFFMAN | QUANTISATION | PRESETS | 0xe0..=0xef | COMMENT, _) => {}
                (RESTART, _) => return Err(Unread),
                _ => return Err(Damaged),
            }
        };
        let (&[precision, y0, y1, x0, x1, samples], colours) =
            frame.and_then(<[u8]>::split_first_chunk).ok_or(Damaged)?;
        let size = [[y0, y1], [x0, x1], [0, samples]].map(|it| usize::from(u16::from_be_bytes(it)));
        let precision = usize::from(precision);
        if size != [shape.rows, shape.columns, shape.samples] || precision > shape.width * 8 {
            return Err(Damaged);
        }
        let [count, selected @ .., _, _, shift] = scan else { return Err(Damaged) };
        let is_plain = *count == samples
            && *shift == 0
            && colours.as_chunks().0.iter().all(|[_, sampling, _]| *sampling == 0x11)
            && selected.iter().step_by(2).eq(colours.iter().step_by(3));
        if is_plain { Ok(Header { precision, data }) } else { Err(Unread) }
    }

    /// Writes the samples of a frame. These codecs know no sign.
    fn store(
        &self,
        samples: impl ExactSizeIterator<Item = u16>,
        shape: &Shape,
        out: &mut [u8],
    ) -> Result<(), Failure> {
        if samples.len() * shape.width != out.len() {
            return Err(Damaged);
        }
        for (sample, place) in samples.zip(out.chunks_exact_mut(shape.width)) {
            shape.put(sample, self.precision, place);
        }
        Ok(())
    }
}

/// Takes the next segment of a header: its marker and its content. JPEG 2000 has the same form.
pub(crate) fn segment<'a>(bytes: &mut &'a [u8]) -> Option<(u8, &'a [u8])> {
    let marks = bytes.iter().position(|byte| *byte != 0xff).filter(|marks| *marks > 0)?;
    let (&[marker, high, low], rest) = bytes[marks..].split_first_chunk()?;
    let length = usize::from(u16::from_be_bytes([high, low])).checked_sub(2)?;
    let (content, rest) = rest.split_at_checked(length)?;
    *bytes = rest;
    Some((marker, content))
}

// Markers (T.81, Table B.1; T.87, Table C.1).
pub(crate) const START: [u8; 2] = [0xff, 0xd8];
pub(crate) const SCAN: u8 = 0xda;
pub(crate) const COMMENT: u8 = 0xfe;
const LOSSLESS: u8 = 0xc3;
const HUFFMAN: u8 = 0xc4;
const QUANTISATION: u8 = 0xdb;
const RESTART: u8 = 0xdd;
const LS: u8 = 0xf7;
const PRESETS: u8 = 0xf8;
