//! Remarks in the headers of compressed frames: comments, and the data that cameras add (Exif,
//! XMP). They may hold names, days and places.
//!
//! They are overwritten with blanks. So all lengths and offsets stay right, and no pixel changes.

use std::ops::Range;

use crate::element::ITEM;
use crate::facts::DataSet;
use crate::pixels::PIXELS;

/// Markers of JPEG and JPEG-LS (ITU-T T.81, Table B.1).
const START: [u8; 2] = [0xff, 0xd8];
const SCAN: u8 = 0xda;
const COMMENT: u8 = 0xfe;
/// Markers of JPEG 2000 (ITU-T T.800, Table A.2).
const START_2000: [u8; 2] = [0xff, 0x4f];
const TILE_2000: u8 = 0x90;
const COMMENT_2000: u8 = 0x64;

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
        if fragment.start < reached || !bytes.starts_with(&START) && !bytes.starts_with(&START_2000)
        {
            continue;
        }
        // A header may go on in the next fragments.
        let places = fragments[at..].iter().cloned().flatten();
        header(file, &mut places.inspect(|place| reached = *place).skip(START.len()));
    }
}

/// Walks through the segments of a header, whose bytes are at `places`, up to the first pixels.
fn header(file: &mut [u8], places: &mut impl Iterator<Item = usize>) -> Option<()> {
    while file[places.next()?] == 0xff {
        let place = places.find(|place| file[*place] != 0xff)?;
        // The number of bytes that stay at the beginning of a remark.
        let kept = match file[place] {
            SCAN | TILE_2000 => break,
            COMMENT_2000 => 2,
            // The applications 0, 2, 7, 8 and 14 say how to read the colours.
            COMMENT | 0xe1 | 0xe3..=0xe6 | 0xe9..=0xed | 0xef => {
                file[place] = COMMENT;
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
