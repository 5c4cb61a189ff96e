//! Overlay planes (PS3.3, C.9.2). Each has its own group, which is kept or removed as a whole.

use dicom_core::{Tag, VR};
use medveil_textspot::{Plane, find_text};

use crate::facts::DataSet;

/// The elements of an overlay's group.
const ROWS: u16 = 0x0010;
const COLUMNS: u16 = 0x0011;
const FRAMES: u16 = 0x0015;
const BITS: u16 = 0x0100;
pub(crate) const DATA: u16 = 0x3000;

/// Whether a group describes an overlay.
pub(crate) fn is_overlay(group: u16) -> bool {
    matches!(group, 0x6000..=0x60ff) && group.is_multiple_of(2)
}

/// Whether an overlay is in the unused bits of the pixels, as old devices store it.
pub(crate) fn is_in_pixels(set: &DataSet<'_>) -> bool {
    set.elements.iter().map(|(element, _)| element.tag).any(|tag| {
        is_overlay(tag.0)
            && tag.1 == BITS
            && set.number(tag).is_some_and(|bits| bits > 1)
            && set.value(Tag(tag.0, DATA)).is_none_or(<[u8]>::is_empty)
    })
}

/// Whether the overlay of this group could be searched within `limit` bytes, and has no text.
pub(crate) fn is_free_of_text(set: &DataSet<'_>, group: u16, limit: usize) -> bool {
    has_text(set, group, limit) == Some(false)
}

fn has_text(set: &DataSet<'_>, group: u16, limit: usize) -> Option<bool> {
    let (element, end) = set.element(Tag(group, DATA))?;
    let bits = &set.bytes[element.value..*end];
    let (rows, columns) = (set.number(Tag(group, ROWS))?, set.number(Tag(group, COLUMNS))?);
    let frames = set.text(Tag(group, FRAMES));
    let frames: usize = if frames.is_empty() { 1 } else { frames.parse().ok()? };
    let size = rows * columns;
    let used = size.checked_mul(frames)?.div_ceil(8);
    // Bytes behind the last frame would leave unread. The search takes three bytes a pixel.
    if size == 0 || bits.len() != used.next_multiple_of(2) || size > limit / 3 {
        return None;
    }
    let swap = usize::from(set.encoding.big && element.vr == VR::OW);
    Some((0..frames).any(|frame| {
        let pixel = |at: usize| (bits[(at / 8) ^ swap] >> (at % 8)) & 1;
        let pixels = (frame * size..(frame + 1) * size).map(|at| u16::from(pixel(at)) * 255);
        !find_text(&Plane::new(columns, pixels.collect())).is_empty()
    }))
}
