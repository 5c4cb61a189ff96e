//! Metadata in compressed frames: comments, Exif and XMP. It may contain names, dates and
//! locations.
//!
//! They are overwritten with spaces. So all lengths and offsets stay right, and no pixel changes.

use std::io;
use std::ops::Range;

use crate::element::ITEM;
use crate::facts::DataSet;
use crate::pixels::PIXELS;
use crate::store::{Sink, Store};
use crate::{jpeg, jpeg2000};

/// The places of the fragments of compressed pixels; empty if the pixels are plain.
pub(crate) fn fragments(set: &DataSet<'_>) -> Vec<Range<usize>> {
    let packed = set.element(PIXELS).filter(|(pixels, _)| pixels.end.is_none());
    let Some((pixels, end)) = packed else { return Vec::new() };
    let item = |at: usize| {
        let item = pixels.inner.element(set.bytes, at, *end).ok()?;
        item.end.filter(|_| item.tag == ITEM).map(|end| item.value..end)
    };
    // The first item is the table of offsets.
    std::iter::successors(item(pixels.value), |last| item(last.end)).skip(1).collect()
}

/// Overwrites the remarks of every frame in these fragments of a file.
pub(crate) fn blank(file: &mut [u8], fragments: &[Range<usize>]) {
    let mut reached = 0;
    for (at, fragment) in fragments.iter().enumerate() {
        let bytes = &file[fragment.clone()];
        let is_boxed = bytes.starts_with(&jpeg2000::BOXES);
        let is_frame = bytes.starts_with(&jpeg::START) || bytes.starts_with(&jpeg2000::START);
        if fragment.start < reached || !is_boxed && !is_frame {
            continue;
        }
        // A header may go on in the next fragments.
        let places = fragments[at..].iter().cloned().flatten();
        let mut places = places.inspect(|place| reached = *place);
        match is_boxed {
            true => boxes(file, &mut places),
            false => header(file, &mut places),
        };
    }
}

/// Copies an element that consists of these fragments, with their remarks overwritten.
pub(crate) fn copy_blanked(
    store: Store<'_>,
    element: Range<usize>,
    mut fragments: &[Range<usize>],
    sink: &mut Sink<'_>,
) -> io::Result<()> {
    /// The bytes within which the header of a frame must end.
    const REACH: usize = 8 << 20;
    // The window holds the bytes from `start` on. Its first half is written after each round.
    let (mut window, mut start) = (Vec::new(), element.start);
    while start < element.end {
        let [middle, end] = [REACH, 2 * REACH].map(|length| element.end.min(start + length));
        window.extend_from_slice(&store.read(start + window.len()..end)?);
        fragments = &fragments[fragments.partition_point(|fragment| fragment.start < start)..];
        let inside = fragments.iter().take_while(|fragment| fragment.start < end);
        let inside: Vec<_> = inside.map(|at| at.start - start..at.end.min(end) - start).collect();
        blank(&mut window, &inside);
        sink(window.drain(..middle - start).as_slice())?;
        start = middle;
    }
    Ok(())
}

/// Walks through the boxes of a JP2 file, whose bytes are at `places` (ITU-T T.800, I.4), up to
/// the first pixels. Those that are not needed for the pixels become `free`.
fn boxes(file: &mut [u8], places: &mut impl Iterator<Item = usize>) -> Option<()> {
    loop {
        let (length, kind) = (next::<4>(places)?, next::<4>(places)?);
        let length = u32::from_be_bytes(length.map(|place| file[place])) as usize;
        match &kind.map(|place| file[place]) {
            b"jp2c" => return header(file, &mut places.skip(if length == 1 { 8 } else { 0 })),
            b"jP  " | b"ftyp" | b"jp2h" => {
                places.by_ref().take(length.checked_sub(8)?).for_each(drop)
            }
            _ => {
                kind.into_iter().zip(*b"free").for_each(|(place, byte)| file[place] = byte);
                places.by_ref().take(length.checked_sub(8)?).for_each(|place| file[place] = b' ');
            }
        }
    }
}

/// The next `N` places.
fn next<const N: usize>(places: &mut impl Iterator<Item = usize>) -> Option<[usize; N]> {
    let mut some = [0; N];
    for place in &mut some {
        *place = places.next()?;
    }
    Some(some)
}

/// Walks through the segments of a header, whose bytes are at `places`, up to the first pixels.
fn header(file: &mut [u8], places: &mut impl Iterator<Item = usize>) -> Option<()> {
    // The marker with which every frame begins.
    next::<2>(places)?;
    while file[places.next()?] == 0xff {
        let place = places.find(|place| file[*place] != 0xff)?;
        // The number of bytes that stay at the beginning of a remark.
        let kept = match file[place] {
            jpeg::SCAN | jpeg2000::DATA => break,
            jpeg2000::COMMENT => 2,
            // The applications 0, 2, 7, 8 and 14 say how to read the colours.
            jpeg::COMMENT | 0xe1 | 0xe3..=0xe6 | 0xe9..=0xed | 0xef => {
                file[place] = jpeg::COMMENT;
                0
            }
            _ => usize::MAX,
        };
        let length = u16::from_be_bytes([file[places.next()?], file[places.next()?]]);
        for (at, place) in places.by_ref().take(usize::from(length).checked_sub(2)?).enumerate() {
            if at >= kept {
                file[place] = b' ';
            }
        }
    }
    Some(())
}
