//! Unpacks pixels that are packed by run length (DICOM PS3.5, Annex G).

use crate::picture::Shape;

/// Unpacks a frame into samples in little endian, the colours of a pixel side by side. Returns
/// `None` if the frame is damaged.
pub(crate) fn unpack(packed: &[u8], shape: &Shape, out: &mut [u8]) -> Option<()> {
    let number = |at: usize| {
        let bytes = packed.get(at * 4..)?.first_chunk()?;
        usize::try_from(u32::from_le_bytes(*bytes)).ok()
    };
    // Each byte of a sample has a segment of its own, and the highest byte comes first.
    let segments = shape.samples * shape.width;
    if segments > MOST_SEGMENTS || number(0)? != segments {
        return None;
    }
    for segment in 0..segments {
        let start = number(segment + 1)?;
        let end = if segment + 1 < segments { number(segment + 2)? } else { packed.len() };
        let (sample, byte) = (segment / shape.width, segment % shape.width);
        let first = sample * shape.width + shape.width - 1 - byte;
        runs(packed.get(start..end)?, out.get_mut(first..)?.iter_mut().step_by(segments))?;
    }
    Some(())
}

/// The header has room for the places of so many segments.
const MOST_SEGMENTS: usize = 15;

/// Unpacks a segment, which must fill all places.
fn runs<'a>(packed: &[u8], places: impl ExactSizeIterator<Item = &'a mut u8>) -> Option<()> {
    let (mut packed, mut places) = (packed, places);
    while places.len() > 0 {
        let (control, rest) = packed.split_first()?;
        packed = rest;
        match usize::from(*control) {
            literal @ 0..=127 => {
                let (bytes, rest) = packed.split_at_checked(literal + 1)?;
                bytes.iter().zip(places.by_ref()).for_each(|(byte, place)| *place = *byte);
                packed = rest;
            }
            128 => {}
            repeated => {
                let (byte, rest) = packed.split_first()?;
                places.by_ref().take(257 - repeated).for_each(|place| *place = *byte);
                packed = rest;
            }
        }
    }
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHAPE: Shape = Shape {
        big: false,
        rows: 1,
        columns: 4,
        frames: 1,
        samples: 1,
        width: 2,
        stored: 16,
        is_signed: false,
        planar: false,
        is_ybr: false,
    };

    fn frame(segments: &[&[u8]]) -> Vec<u8> {
        let mut frame = vec![segments.len() as u8, 0, 0, 0];
        let mut start = 64u32;
        for segment in segments {
            frame.extend(start.to_le_bytes());
            start += segment.len() as u32;
        }
        frame.resize(64, 0);
        [frame, segments.concat()].concat()
    }

    #[test]
    fn runs_and_literals_are_unpacked_and_the_high_byte_comes_first() {
        let (high, low) = ([253, 1], [0, 7, 128, 2, 8, 9, 10, 0]);
        let mut out = [0; 8];
        assert_eq!(unpack(&frame(&[&high, &low]), &SHAPE, &mut out), Some(()));
        assert_eq!(out, [7, 1, 8, 1, 9, 1, 10, 1]);
    }

    #[test]
    fn a_frame_that_is_too_short_or_has_other_segments_is_damaged() {
        let mut out = [0; 8];
        for bad in [
            frame(&[&[253, 1]]),
            frame(&[&[253, 1], &[254, 1]]),
            frame(&[&[253, 1], &[3, 1, 2, 3]]),
            frame(&[&[253, 1], &[253]]),
            vec![2, 0, 0, 0, 64, 0],
            Vec::new(),
        ] {
            assert_eq!(unpack(&bad, &SHAPE, &mut out), None, "{bad:?}");
        }
    }
}
