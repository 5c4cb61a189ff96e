//! The header of a DICOM file (PS3.10, clause 7), and the encoding of its data set.

use std::io::{Read, Write};

use dicom_core::{Tag, VR};
use flate2::Compression;
use flate2::read::DeflateDecoder;
use flate2::write::DeflateEncoder;

use crate::element::{Encoding, IMPLICIT};
use crate::facts::{INSTANCE, SERIES, STUDY};
use crate::fault::{Fault, ImageError};

const EXPLICIT: Encoding = Encoding { explicit: true, big: false };

/// The position of a file's data set, and its encoding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Frame {
    /// The offset of its first byte.
    pub start: usize,
    pub encoding: Encoding,
    /// Its transfer syntax.
    pub syntax: String,
}

const IMPLICIT_LITTLE: &str = "1.2.840.10008.1.2";
const EXPLICIT_LITTLE: &str = "1.2.840.10008.1.2.1";
const EXPLICIT_BIG: &str = "1.2.840.10008.1.2.2";
/// Transfer syntaxes that compress the whole data set: with native pixels, and for JPIP.
const DEFLATED: [&str; 3] =
    ["1.2.840.10008.1.2.1.99", "1.2.840.10008.1.2.4.95", "1.2.840.10008.1.2.4.205"];

/// Whether a file is a DICOM file, by its first bytes: by its mark, or by elements of the groups
/// that a data set begins with.
pub fn is_image(head: &[u8]) -> bool {
    head.get(128..132) == Some(b"DICM") || bare(head).is_some()
}

impl Frame {
    pub fn of(file: &[u8]) -> Result<Frame, ImageError> {
        if file.get(128..132) != Some(b"DICM") {
            return bare(file).ok_or(Fault::NotDicom.into());
        }
        let (mut at, mut syntax) = (132, None);
        // The group 0002 always states its value representations, whatever the transfer syntax.
        while file.get(at..at + 2) == Some(&[2, 0]) {
            let element = EXPLICIT.element(file, at, file.len())?;
            at = EXPLICIT.end_of(file, &element, file.len())?;
            if element.tag == Tag(2, 0x10) {
                syntax = Some(text_of(&file[element.value..at]));
            }
        }
        match syntax {
            Some(syntax) if !syntax.is_empty() => {
                Ok(Frame { start: at, encoding: encoding_of(&syntax), syntax })
            }
            // Some systems leave out the transfer syntax.
            _ => bare(&file[at..])
                .map(|frame| Frame { start: at, ..frame })
                .ok_or(Fault::Syntax.into()),
        }
    }

    /// The frame of a data set in explicit little endian that stands alone.
    pub fn plain() -> Frame {
        Frame { start: 0, encoding: EXPLICIT, syntax: EXPLICIT_LITTLE.to_owned() }
    }

    /// The frame of an image whose pixels were covered. They are written uncompressed.
    pub fn covered(&self) -> Frame {
        if self.is_native() { Frame { start: 0, ..self.clone() } } else { Frame::plain() }
    }

    /// Whether the data set is compressed as a whole.
    pub fn is_deflated(&self) -> bool {
        DEFLATED.contains(&self.syntax.as_str())
    }

    /// Whether the pixels are stored plainly and not compressed by a codec.
    pub fn is_native(&self) -> bool {
        [IMPLICIT_LITTLE, EXPLICIT_LITTLE, EXPLICIT_BIG, DEFLATED[0]]
            .contains(&self.syntax.as_str())
    }

    /// Writes a new header. It takes over nothing from the old one, which may name the sender.
    pub fn write(&self, class: &str, instance: &str) -> Result<Vec<u8>, Fault> {
        let mut group = Vec::with_capacity(256);
        put(&mut group, Tag(2, 1), VR::OB, &[0, 1])?;
        for (tag, uid) in [(Tag(2, 2), class), (Tag(2, 3), instance)] {
            if !uid.is_empty() {
                put(&mut group, tag, VR::UI, uid.as_bytes())?;
            }
        }
        put(&mut group, Tag(2, 0x10), VR::UI, self.syntax.as_bytes())?;
        put(&mut group, Tag(2, 0x12), VR::UI, IMPLEMENTATION.as_bytes())?;
        put(&mut group, Tag(2, 0x13), VR::SH, b"MEDVEIL")?;
        let mut out = vec![0; 128];
        out.extend_from_slice(b"DICM");
        let length = u32::try_from(group.len()).map_err(|_| Fault::TooLong)?;
        put(&mut out, Tag(2, 0), VR::UL, &length.to_le_bytes())?;
        out.append(&mut group);
        Ok(out)
    }
}

/// The UIDs that name a released file.
pub(crate) const NAMING_UIDS: [Tag; 3] = [STUDY, SERIES, INSTANCE];

/// The path of an image in a release, from the new values of [`NAMING_UIDS`]. The old file name is
/// not used, since file names often contain patients' names.
pub(crate) fn released_name(uids: &[String; 3]) -> String {
    format!("{}.dcm", uids.each_ref().map(|uid| name_part(uid)).join("/"))
}

fn name_part(uid: &str) -> &str {
    let is_uid = (1..=64).contains(&uid.len())
        && uid.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    if is_uid && !uid.starts_with('.') { uid } else { "0" }
}

/// The identifier of this implementation: a UUID of its own.
const IMPLEMENTATION: &str = "2.25.209141734861347305841290836617402850193";

fn put(out: &mut Vec<u8>, tag: Tag, vr: VR, value: &[u8]) -> Result<(), Fault> {
    EXPLICIT.header(tag, vr, Some(value.len().next_multiple_of(2)), out)?;
    out.extend_from_slice(value);
    if value.len() % 2 == 1 {
        out.push(if vr == VR::SH { b' ' } else { 0 });
    }
    Ok(())
}

fn encoding_of(syntax: &str) -> Encoding {
    match syntax {
        IMPLICIT_LITTLE => IMPLICIT,
        EXPLICIT_BIG => Encoding { explicit: true, big: true },
        _ => EXPLICIT,
    }
}

/// The frame of a data set without a header, as old systems store it.
fn bare(bytes: &[u8]) -> Option<Frame> {
    let frame = |syntax: &str| {
        Some(Frame { start: 0, encoding: encoding_of(syntax), syntax: syntax.to_owned() })
    };
    match *bytes.first_chunk::<8>()? {
        [8, 0, _, 0, b'A'..=b'Z', b'A'..=b'Z', ..] => frame(EXPLICIT_LITTLE),
        [0, 8, 0, _, b'A'..=b'Z', b'A'..=b'Z', ..] => frame(EXPLICIT_BIG),
        // An element shorter than 256 bytes.
        [8, 0, _, 0, _, 0, 0, 0] => frame(IMPLICIT_LITTLE),
        _ => None,
    }
}

/// The text of a value without its padding.
pub(crate) fn text_of(value: &[u8]) -> String {
    String::from_utf8_lossy(value).trim_matches([' ', '\0']).to_owned()
}

/// Unpacks a data set, up to `most` bytes.
pub(crate) fn inflate(packed: &[u8], most: usize) -> Result<Vec<u8>, Fault> {
    inflate_with_rest(packed, most).map(|(bytes, _)| bytes)
}

/// Likewise, and returns the bytes after the compressed stream too.
pub(crate) fn inflate_with_rest(packed: &[u8], most: usize) -> Result<(Vec<u8>, &[u8]), Fault> {
    let (mut bytes, mut decoder) = (Vec::new(), DeflateDecoder::new(packed));
    let limit = (most as u64).saturating_add(1);
    decoder.by_ref().take(limit).read_to_end(&mut bytes).map_err(|_| Fault::Deflated)?;
    let rest = packed.get(decoder.total_in() as usize..).unwrap_or_default();
    if bytes.len() > most { Err(Fault::Deflated) } else { Ok((bytes, rest)) }
}

/// Packs a data set. The same bytes always give the same result.
pub(crate) fn deflate<'a>(parts: impl Iterator<Item = &'a [u8]>) -> Result<Vec<u8>, Fault> {
    let mut packed = DeflateEncoder::new(Vec::new(), Compression::default());
    for part in parts {
        packed.write_all(part).map_err(|_| Fault::Deflated)?;
    }
    let mut packed = packed.finish().map_err(|_| Fault::Deflated)?;
    if packed.len() % 2 == 1 {
        packed.push(0);
    }
    Ok(packed)
}
