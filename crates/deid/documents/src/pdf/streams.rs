//! Bounded decompression. The library's own has no limit, and accepts truncated data.

use flate2::read::ZlibDecoder;
use hayro_syntax::Filter;
use hayro_syntax::object::{Array, Dict, Name, Stream};
use hayro_syntax::reader::{Reader, ReaderExt};
use memchr::memmem;

use super::DAMAGED;
use crate::error::{Budget, DocumentError};

/// Refuses truncated and encrypted files, and measures the object and cross-reference streams,
/// which the library unpacks by itself.
pub(super) fn check(bytes: &[u8], budget: &mut Budget) -> Result<(), DocumentError> {
    let end = memmem::rfind(bytes, b"%%EOF").ok_or(DAMAGED)?;
    if memmem::find(&bytes[end..], b"endobj").is_some() {
        return Err(DAMAGED);
    }
    let after = |word: &'static str| memmem::find_iter(bytes, word).map(move |at| at + word.len());
    let (mut packed, mut scanned) = (Vec::new(), Budget::new("PDF"));
    for at in after("trailer").chain(after("obj")) {
        let mut reader = Reader::new(&bytes[at..]);
        reader.skip_white_spaces_and_comments();
        if !bytes[at + reader.offset()..].starts_with(b"<<") {
            scanned.spend(reader.offset())?;
            continue;
        }
        let dict = reader.read_without_context::<Dict<'_>>().ok_or(DAMAGED)?;
        if dict.contains_key("Encrypt") {
            return Err(DocumentError::Encrypted);
        }
        reader.skip_white_spaces_and_comments();
        scanned.spend(reader.offset())?;
        let has = |keys: [&str; 2]| keys.iter().any(|key| dict.contains_key(key));
        if let Some(data) = bytes[at + reader.offset()..].strip_prefix(b"stream")
            && has(["First", "W"])
            && has(["Filter", "F"])
        {
            packed.push(is_deflated(&dict).then(|| data.trim_ascii_start()));
        }
    }
    for data in packed {
        budget.read(ZlibDecoder::new(data.ok_or(UNSUPPORTED)?))?;
    }
    Ok(())
}

fn is_deflated(dict: &Dict<'_>) -> bool {
    let filter: Option<Name<'_>> = match dict.get::<Array<'_>>("Filter") {
        Some(filters) if filters.raw_iter().count() == 1 => filters.iter().next(),
        _ => dict.get("Filter"),
    };
    filter.is_some_and(|name| name.as_str() == "FlateDecode") && !dict.contains_key("F")
}

pub(super) fn decode(stream: &Stream<'_>, budget: &mut Budget) -> Result<Vec<u8>, DocumentError> {
    let mut data = stream.raw_data().into_owned();
    // The surcharge bounds the number of calls as well.
    budget.spend(data.len() + 256)?;
    for filter in stream.filters() {
        data = match filter {
            _ if data.is_empty() => break,
            Filter::FlateDecode => budget.read(ZlibDecoder::new(&data[..]))?,
            Filter::Ascii85Decode => ascii85(&data, budget)?,
            _ => return Err(UNSUPPORTED),
        };
    }
    Ok(data)
}

fn ascii85(data: &[u8], budget: &mut Budget) -> Result<Vec<u8>, DocumentError> {
    let mut digits = Vec::new();
    budget.spend(data.len() + 4 * memchr::memchr_iter(b'z', data).count())?;
    for byte in data.iter().take_while(|byte| **byte != b'~') {
        match byte {
            b'z' => digits.extend([0; 5]),
            b'!'..=b'u' => digits.push(byte - b'!'),
            ..=b' ' => {}
            _ => return Err(DAMAGED),
        }
    }
    let group = |digits: &[u8]| {
        let padded = digits.iter().chain(&[84; 4]).take(5);
        let number = padded.fold(0, |number, digit| number * 85 + u64::from(*digit));
        number.to_be_bytes().into_iter().skip(4).take(digits.len() - 1)
    };
    Ok(digits.chunks(5).flat_map(group).collect())
}

const UNSUPPORTED: DocumentError =
    DocumentError::Unsupported("PDF compression other than Flate and ASCII85");
