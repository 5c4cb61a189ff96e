//! Converts a data set with uncompressed pixels to Implicit VR Little Endian, the transfer syntax
//! that every receiver must accept (PS3.5, 10.1). No value changes.

use std::io::{self, Read as _};

use dicom_core::VR;
use flate2::read::DeflateDecoder;

use crate::element::{Element, Encoding, IMPLICIT, ITEM, ITEM_END, SEQUENCE_END};
use crate::fault::{Fault, ImageError, MAX_DEPTH};
use crate::part10::Frame;

/// The data set of a file in Implicit VR Little Endian.
///
/// # Errors
/// A damaged file, or one with compressed pixels.
pub fn to_implicit(file: &[u8]) -> io::Result<Vec<u8>> {
    let invalid = |error: ImageError| medveil_errors::io_error(error);
    let frame = Frame::of(file).map_err(invalid)?;
    let (mut data, mut inflated) = (&file[frame.start..], Vec::new());
    if frame.is_deflated() {
        DeflateDecoder::new(data).read_to_end(&mut inflated)?;
        data = &inflated;
    }
    let mut out = Vec::with_capacity(data.len());
    convert(frame.encoding, data, 0, &mut out).map_err(invalid)?;
    Ok(out)
}

/// Converts the elements of a data set or an item.
fn convert(
    encoding: Encoding,
    bytes: &[u8],
    depth: usize,
    out: &mut Vec<u8>,
) -> Result<(), ImageError> {
    let mut at = 0;
    while at < bytes.len() {
        let element = encoding.element(bytes, at, bytes.len())?;
        at = encoding.end_of(bytes, &element, bytes.len())?;
        let value = &bytes[element.value..at];
        match element {
            // The lengths of groups are optional, and would be wrong now.
            Element { tag, .. } if tag == ITEM_END || tag.1 == 0 => {}
            Element { vr: VR::SQ, .. } if depth < MAX_DEPTH => {
                convert_sequence(&element, value, depth + 1, out)?;
            }
            Element { vr: VR::SQ, tag, .. } => return Err(ImageError::at(tag, Fault::TooDeep)),
            Element { end: None, tag, .. } => return Err(ImageError::at(tag, Fault::Structure)),
            Element { tag, vr, inner, .. } => {
                IMPLICIT.header(tag, vr, Some(value.len()), out)?;
                let start = out.len();
                out.extend_from_slice(value);
                if inner.big {
                    out[start..].chunks_exact_mut(number_size(vr)).for_each(<[u8]>::reverse);
                }
            }
        }
    }
    Ok(())
}

/// Writes a sequence with delimiters, by which a receiver also recognises a private one.
fn convert_sequence(
    sequence: &Element,
    items: &[u8],
    depth: usize,
    out: &mut Vec<u8>,
) -> Result<(), ImageError> {
    IMPLICIT.header(sequence.tag, VR::SQ, None, out)?;
    let (encoding, mut at) = (sequence.inner, 0);
    while at < items.len() {
        let item = encoding.element(items, at, items.len())?;
        if item.tag == SEQUENCE_END {
            break;
        }
        at = encoding.end_of_item_of(items, &item, items.len())?;
        IMPLICIT.header(ITEM, VR::UN, None, out)?;
        convert(encoding, &items[item.value..at], depth, out)?;
        IMPLICIT.header(ITEM_END, VR::UN, Some(0), out)?;
    }
    Ok(IMPLICIT.header(SEQUENCE_END, VR::UN, Some(0), out)?)
}

/// The number of bytes whose order depends on the transfer syntax (PS3.5, 7.3).
fn number_size(vr: VR) -> usize {
    match vr {
        VR::AT | VR::OW | VR::SS | VR::US => 2,
        VR::FL | VR::OF | VR::OL | VR::SL | VR::UL => 4,
        VR::FD | VR::OD | VR::OV | VR::SV | VR::UV => 8,
        _ => 1,
    }
}

#[cfg(test)]
mod tests {
    use dicom_dictionary_std::tags;

    use super::*;

    /// A data set with a text, a number in a sequence, and pixels.
    fn data_set(encoding: Encoding, has_delimiters: bool) -> Vec<u8> {
        let put = |tag, vr, value: &[u8], is_delimited: bool| {
            let mut out = Vec::new();
            encoding.header(tag, vr, (!is_delimited).then_some(value.len()), &mut out).unwrap();
            out.extend(value);
            if is_delimited {
                let end = if tag == ITEM { ITEM_END } else { SEQUENCE_END };
                encoding.header(end, VR::UN, Some(0), &mut out).unwrap();
            }
            out
        };
        let rows = put(tags::ROWS, VR::US, &encoding.short(512), false);
        let item = put(ITEM, VR::UN, &rows, has_delimiters);
        [
            put(tags::MODALITY, VR::CS, b"CT", false),
            put(tags::ICON_IMAGE_SEQUENCE, VR::SQ, &item.repeat(2), has_delimiters),
            put(tags::PIXEL_DATA, VR::OW, &[1, 300].map(|n| encoding.short(n)).concat(), false),
        ]
        .concat()
    }

    #[test]
    fn every_explicit_encoding_gives_the_same_values() {
        for (big, has_delimiters) in [(false, false), (false, true), (true, false), (true, true)] {
            let file = data_set(Encoding { explicit: true, big }, has_delimiters);
            assert_eq!(to_implicit(&file).unwrap(), data_set(IMPLICIT, true));
            assert!(to_implicit(&file[..file.len() - 1]).is_err());
        }
    }
}
