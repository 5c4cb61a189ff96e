//! Reads the frames of an image one at a time, and decodes them if they are compressed.
//!
//! Colours of JPEG Baseline and JPEG 2000 become RGB, the only plain ones that every class of
//! images has.
//!
//! INVARIANT: a frame is decoded right or not at all. A frame that is decoded wrong looks like
//! noise, and would be released with its text. So each codec reads the headers before its library
//! does, and refuses what that library gets wrong or needs too much memory for.

use std::borrow::Cow;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

use medveil_textspot::Plane;

use crate::facts::DataSet;
use crate::grey::{self, Palette};
use crate::part10::Frame;
use crate::picture::{PHOTOMETRIC, Shape};
use crate::store::{PixelData, Store};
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
    fn for_syntax(syntax: &str) -> Option<Codec> {
        Some(match syntax.strip_prefix("1.2.840.10008.1.2.")? {
            "5" => Codec::RunLength,
            // JPEG Extended may be the same as Baseline if it has 8 bits.
            "4.50" | "4.51" => Codec::Baseline,
            "4.57" | "4.70" => Codec::Lossless,
            "4.80" | "4.81" => Codec::JpegLs,
            "4.90" | "4.91" | "4.201" | "4.202" | "4.203" => Codec::Jpeg2000,
            _ => return None,
        })
    }

    /// The maximum number of bytes of a sample that are decoded.
    fn widest_sample(self) -> usize {
        match self {
            Codec::Baseline => 1,
            Codec::RunLength => 4,
            _ => 2,
        }
    }

    fn decode(
        self,
        packed: &[u8],
        shape: &Shape,
        limit: usize,
        out: &mut [u8],
    ) -> Result<(), Failure> {
        match self {
            Codec::RunLength => rle::unpack(packed, shape, out).ok_or(Failure::Damaged),
            Codec::Baseline => jpeg::baseline(packed, shape, out).ok_or(Failure::Damaged),
            Codec::Lossless => jpeg::lossless(packed, shape, limit, out),
            Codec::JpegLs => jpeg::ls(packed, shape, limit, out),
            Codec::Jpeg2000 => jpeg2000::unpack(packed, shape, limit, out),
        }
    }
}

/// The frames of an image.
#[derive(Debug)]
pub(crate) struct Frames {
    /// The layout of the frames that [`Frames::read`] returns.
    pub shape: Shape,
    /// Their Photometric Interpretation.
    pub photometric: String,
    palette: Option<Palette>,
    layout: Layout,
    limit: usize,
}

#[derive(Debug)]
enum Layout {
    /// Bytes that are stored as big-endian words have changed places in pairs.
    Native { start: usize, is_swapped: bool },
    /// Uncompressed `YBR_FULL_422`, in which two pixels share their colour.
    Subsampled { start: usize },
    /// The fragments of each frame, and the shape that the image declares.
    Encapsulated { codec: Codec, declared: Shape, frames: Vec<Vec<Range<usize>>> },
}

impl Frames {
    /// Locates the frames. A frame may take `limit` bytes, and so may the work on it.
    pub fn new(
        set: &DataSet<'_>,
        frame: &Frame,
        pixels: &PixelData<'_>,
        limit: usize,
    ) -> Result<Frames, Failure> {
        let is_native = frame.is_native() && pixels.items.is_none();
        let failure = if is_native { Failure::Damaged } else { Failure::Unread };
        let (mut shape, said) = (Shape::of(set).ok_or(failure)?, set.text(PHOTOMETRIC));
        let layout = if is_native {
            Layout::native(&shape, &said, pixels)
        } else {
            Layout::encapsulated(shape, &frame.syntax, pixels)
        };
        let layout = layout.ok_or(failure)?;
        if shape.frame_size() > limit {
            return Err(Failure::Unread);
        }
        let photometric = decoded_photometric(&frame.syntax, &said, shape.samples);
        shape.planar &= matches!(layout, Layout::Native { .. });
        shape.is_ybr = photometric.starts_with("YBR");
        let palette = Palette::read(set).filter(|_| shape.samples == 1 && !shape.is_signed);
        Ok(Frames { shape, photometric: photometric.to_owned(), palette, layout, limit })
    }

    /// Whether the frames are stored in the form in which they are read.
    pub fn is_native(&self) -> bool {
        matches!(self.layout, Layout::Native { .. })
    }

    /// The uncompressed frame with this number.
    pub fn read<'a>(&self, store: Store<'a>, number: usize) -> Result<Cow<'a, [u8]>, Failure> {
        let (size, limit) = (self.shape.frame_size(), self.limit);
        let read = |range| store.read(range).map_err(|_| Failure::Damaged);
        let nth = |start: usize, size| read(start + number * size..start + (number + 1) * size);
        match &self.layout {
            Layout::Native { start, is_swapped } => {
                let mut frame = nth(*start, size)?;
                if *is_swapped {
                    self.swap_words(frame.to_mut());
                }
                Ok(frame)
            }
            Layout::Subsampled { start } => {
                let pair = |&[left, right, b, r]: &[u8; 4]| [left, b, r, right, b, r];
                Ok(nth(*start, size / 3 * 2)?.as_chunks().0.iter().flat_map(pair).collect())
            }
            Layout::Encapsulated { codec, declared, frames } => {
                if frames[number].iter().map(Range::len).sum::<usize>() > limit {
                    return Err(Failure::Unread);
                }
                let (mut packed, mut frame) = (Vec::new(), vec![0; size]);
                for fragment in &frames[number] {
                    packed.extend_from_slice(&read(fragment.clone())?);
                }
                guard(|| codec.decode(&packed, declared, limit, &mut frame))?;
                Ok(frame.into())
            }
        }
    }

    /// Converts a frame between the order of its pixels and the order in which they are stored.
    pub fn swap_words(&self, frame: &mut [u8]) {
        if let Layout::Native { is_swapped: true, .. } = self.layout {
            frame.as_chunks_mut::<2>().0.iter_mut().for_each(|sample| sample.reverse());
        }
    }

    /// The [grey planes](grey::planes) of a frame.
    pub fn planes(&self, frame: &[u8], step: usize) -> Vec<Plane> {
        grey::planes(&self.shape, self.palette.as_ref(), frame, step)
    }
}

impl Layout {
    fn native(shape: &Shape, photometric: &str, pixels: &PixelData<'_>) -> Option<Layout> {
        let (start, length) = (pixels.value.start, pixels.value.len());
        if length >= shape.size() {
            let are_words =
                || pixels.store.read(start - 8..start - 6).is_ok_and(|vr| *vr == *b"OW");
            let is_swapped = shape.big && shape.width == 1 && are_words();
            // A frame beyond the declared ones would leave uninspected.
            let is_whole = length - shape.size() < shape.frame_size().max(2);
            return is_whole.then_some(Layout::Native { start, is_swapped });
        }
        let is_subsampled = photometric == "YBR_FULL_422"
            && (shape.samples, shape.width, shape.columns % 2) == (3, 1, 0)
            && length == shape.size() / 3 * 2;
        is_subsampled.then_some(Layout::Subsampled { start })
    }

    fn encapsulated(declared: Shape, syntax: &str, pixels: &PixelData<'_>) -> Option<Layout> {
        let codec =
            Codec::for_syntax(syntax).filter(|codec| declared.width <= codec.widest_sample())?;
        let frames = group_fragments(pixels, declared.frames)?;
        Some(Layout::Encapsulated { codec, declared, frames })
    }
}

/// The Photometric Interpretation of decoded frames, where the image has `said` this one.
pub(crate) fn decoded_photometric<'a>(syntax: &str, said: &'a str, samples: usize) -> &'a str {
    match (Codec::for_syntax(syntax), said) {
        (Some(Codec::Baseline), _) if samples == 3 => "RGB",
        (Some(Codec::Jpeg2000), "YBR_RCT" | "YBR_ICT") => "RGB",
        // Decoded frames have all colours of each pixel.
        (_, "YBR_FULL_422") => "YBR_FULL",
        (_, other) => other,
    }
}

/// Calls a decoder. Its panic is damage of this image, and ends nothing else.
fn guard(decode: impl FnOnce() -> Result<(), Failure>) -> Result<(), Failure> {
    // The pixels are thrown away after a failure, so no broken state is used.
    catch_unwind(AssertUnwindSafe(decode)).unwrap_or(Err(Failure::Damaged))
}

/// The fragments of each frame (PS3.5, A.4). Without a table of offsets, each has one fragment, or
/// the only frame has them all, or each begins with the marker of its codec.
fn group_fragments(pixels: &PixelData<'_>, count: usize) -> Option<Vec<Vec<Range<usize>>>> {
    let (table, fragments) = pixels.items.as_ref()?.split_first()?;
    if count == 1 {
        return Some(vec![fragments.to_vec()]);
    }
    if fragments.len() == count {
        return Some(fragments.chunks(1).map(<[_]>::to_vec).collect());
    }
    let read = |item: &Range<usize>, most: usize| {
        pixels.store.read(item.start..item.end.min(item.start + most)).ok()
    };
    let (first, offsets) = (fragments.first()?.start, read(table, 4 * fragments.len())?);
    let mut starts = offsets.as_chunks().0.iter().copied().map(u32::from_le_bytes).peekable();
    let mut frames: Vec<Vec<_>> = Vec::new();
    for fragment in fragments {
        let is_first = if offsets.is_empty() {
            matches!(read(fragment, 2)?.first_chunk(), Some(&(jpeg::START | jpeg2000::START)))
        } else {
            starts.next_if(|start| *start as usize == fragment.start - first).is_some()
        };
        if is_first {
            frames.push(Vec::new());
        }
        frames.last_mut()?.push(fragment.clone());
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
