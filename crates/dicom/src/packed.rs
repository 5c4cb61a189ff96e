//! Pixels that a codec has packed: writes the file anew with plain pixels.
//!
//! Colours of JPEG Baseline and JPEG 2000 become RGB, the only plain ones that every class of
//! images has.
//!
//! INVARIANT: a frame is decoded right or not at all. A frame that is decoded wrong looks like
//! noise, and would be released with its text. So each codec reads the headers before its library
//! does, and refuses what that library gets wrong or needs too much memory for.

use std::borrow::Cow;
use std::panic::{AssertUnwindSafe, catch_unwind};

use dicom_core::{Tag, VR};

use crate::element::{ITEM, SEQUENCE_END};
use crate::facts::DataSet;
use crate::picture::{PHOTOMETRIC, PLANAR, Picture, Shape};
use crate::pixels::PIXELS;
use crate::{jpeg, jpeg2000, rle};

/// The reasons why pixels are not unpacked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Failure {
    /// The codec, its samples or the order of its fragments are not read, or the pixels need more
    /// memory than allowed.
    Unread,
    /// The pixels are not those that the image describes.
    Damaged,
}

/// The codecs that are read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Codec {
    RunLength,
    Baseline,
    Lossless,
    JpegLs,
    Jpeg2000,
}

impl Codec {
    /// The codec of a transfer syntax (PS3.6, Table A-1).
    fn of(syntax: &str) -> Option<Codec> {
        Some(match syntax.strip_prefix("1.2.840.10008.1.2.")? {
            "5" => Codec::RunLength,
            // JPEG Extended may be the same as Baseline if it has 8 bits.
            "4.50" | "4.51" => Codec::Baseline,
            "4.57" | "4.70" => Codec::Lossless,
            "4.80" | "4.81" => Codec::JpegLs,
            "4.90" | "4.91" => Codec::Jpeg2000,
            _ => return None,
        })
    }
}

/// A small copy of the image, in which the same text can be read.
const ICON: Tag = Tag(0x0088, 0x0200);

/// Unpacks the pixels of an image. Returns the data set with plain pixels, in explicit little
/// endian without a header, and its picture. The pixels may take `limit` bytes, and so may the work
/// on one frame.
pub(crate) fn unpack(
    set: &DataSet<'_>,
    syntax: &str,
    limit: usize,
) -> Result<(Vec<u8>, Picture), Failure> {
    let (codec, shape) = Codec::of(syntax).zip(Shape::of(set)).ok_or(Failure::Unread)?;
    if shape.size() > limit || codec == Codec::Baseline && shape.width > 1 {
        return Err(Failure::Unread);
    }
    let frames = frames(set, shape.frames).ok_or(Failure::Unread)?;
    let mut pixels = vec![0; shape.size()];
    for (packed, out) in frames.iter().zip(pixels.chunks_exact_mut(shape.frame_size())) {
        guard(|| match codec {
            Codec::RunLength => rle::unpack(packed, &shape, out).ok_or(Failure::Damaged),
            Codec::Baseline => jpeg::baseline(packed, &shape, out).ok_or(Failure::Damaged),
            Codec::Lossless => jpeg::lossless(packed, &shape, limit, out),
            Codec::JpegLs => jpeg::ls(packed, &shape, limit, out),
            Codec::Jpeg2000 => jpeg2000::unpack(packed, &shape, limit, out),
        })?;
    }
    let said = set.text(PHOTOMETRIC);
    let photometric = match said.as_str() {
        _ if codec == Codec::Baseline && shape.samples == 3 => "RGB",
        "YBR_RCT" | "YBR_ICT" if codec == Codec::Jpeg2000 => "RGB",
        // Unpacked frames have all colours of each pixel.
        "YBR_FULL_422" => "YBR_FULL",
        other => other,
    };
    let shape = Shape { planar: false, is_ybr: photometric.starts_with("YBR"), ..shape };
    let (file, start) = plain(set, &shape, photometric, &pixels).ok_or(Failure::Unread)?;
    let picture = Picture::new(shape, start..file.len(), false).ok_or(Failure::Unread)?;
    Ok((file, picture))
}

/// Calls a decoder. Its panic is damage of this image, and ends nothing else.
fn guard(decode: impl FnOnce() -> Result<(), Failure>) -> Result<(), Failure> {
    // The pixels are thrown away after a failure, so no broken state is used.
    catch_unwind(AssertUnwindSafe(decode)).unwrap_or(Err(Failure::Damaged))
}

/// Writes the data set with plain pixels, and changes the attributes that depend on them. Returns
/// it with the offset of its pixels; `None` if they are too long for an element.
fn plain(
    set: &DataSet<'_>,
    shape: &Shape,
    photometric: &str,
    pixels: &[u8],
) -> Option<(Vec<u8>, usize)> {
    let others: usize = set
        .elements
        .iter()
        .filter(|(element, _)| element.tag != PIXELS)
        .map(|(element, end)| end - element.start)
        .sum();
    let mut out = Vec::with_capacity(others + pixels.len() + 64);
    let mut start = 0;
    for (element, end) in set.elements {
        let (vr, value) = match element.tag {
            PHOTOMETRIC => (VR::CS, photometric.as_bytes()),
            PLANAR => (VR::US, &[0, 0][..]),
            PIXELS => (if shape.width > 1 { VR::OW } else { VR::OB }, pixels),
            // The places of the packed frames (PS3.3, C.7.6.3).
            ICON | Tag(0x7fe0, 1..=3) => continue,
            _ => {
                out.extend_from_slice(&set.bytes[element.start..*end]);
                continue;
            }
        };
        let length = value.len().next_multiple_of(2);
        set.encoding.header(element.tag, vr, Some(length), &mut out).ok()?;
        if element.tag == PIXELS {
            start = out.len();
        }
        out.extend_from_slice(value);
        if value.len() < length {
            out.push(if vr == VR::CS { b' ' } else { 0 });
        }
    }
    Some((out, start))
}

/// The packed frames (PS3.5, A.4). Without a table of offsets, each has one fragment, or the only
/// frame has them all, or each begins with the marker of its codec.
fn frames<'a>(set: &DataSet<'a>, count: usize) -> Option<Vec<Cow<'a, [u8]>>> {
    let (pixels, end) = set.element(PIXELS)?;
    let (inner, mut at) = (pixels.inner, pixels.value);
    let mut items = Vec::new();
    while at < *end {
        let item = inner.element(set.bytes, at, *end).ok()?;
        match (item.tag, item.end) {
            (SEQUENCE_END, _) => break,
            (ITEM, Some(after)) => {
                items.push((item.start, &set.bytes[item.value..after]));
                at = after;
            }
            _ => return None,
        }
    }
    let (&(_, offsets), fragments) = items.split_first()?;
    if count == 1 {
        let parts: Vec<&[u8]> = fragments.iter().map(|(_, bytes)| *bytes).collect();
        return Some(vec![match parts[..] {
            [only] => Cow::Borrowed(only),
            _ => Cow::Owned(parts.concat()),
        }]);
    }
    if fragments.len() == count {
        return Some(fragments.iter().map(|(_, bytes)| Cow::Borrowed(*bytes)).collect());
    }
    let first = fragments.first()?.0;
    let mut frames: Vec<Cow<'_, [u8]>> = Vec::new();
    let mut starts = offsets.chunks_exact(4).peekable();
    for (start, bytes) in fragments {
        let offset = u32::try_from(start - first).ok()?.to_le_bytes();
        let is_marked = bytes.starts_with(&jpeg::START) || bytes.starts_with(&jpeg2000::START);
        match starts.next_if(|start| **start == offset).is_some() || offsets.is_empty() && is_marked
        {
            true => frames.push(Cow::Borrowed(*bytes)),
            false => frames.last_mut()?.to_mut().extend_from_slice(bytes),
        }
    }
    (frames.len() == count).then_some(frames)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_of_a_decoder_is_damage_of_the_image() {
        assert_eq!(guard(|| panic!("out of bounds")), Err(Failure::Damaged));
    }
}
