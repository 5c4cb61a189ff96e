//! Writes a CSV field.

use std::borrow::Cow;

use encoding_rs::GB18030;

use super::blocks::QUOTE;
use super::dialect::Dialect;
use super::encoding::Encoding;

/// Appends `text` as a field, with quotes if it needs them.
#[inline]
pub fn write_field(text: &str, dialect: &Dialect, alone: bool, out: &mut Vec<u8>) {
    let quoted = has_marks(text.as_bytes(), dialect.delimiter) || (alone && text.is_empty());
    write_field_as(text, dialect, quoted, out);
}

/// Appends `text` as a field that is `quoted` or not, as it was read.
#[inline]
pub fn write_field_as(text: &str, dialect: &Dialect, quoted: bool, out: &mut Vec<u8>) {
    if quoted {
        out.push(QUOTE);
    }
    let text = match quoted && text.contains('"') {
        true => Cow::Owned(text.replace('"', "\"\"")),
        false => Cow::Borrowed(text),
    };
    match dialect.encoding {
        Encoding::Utf8 | Encoding::Other(_) => out.extend_from_slice(text.as_bytes()),
        // GB 18030 has every character of Unicode.
        Encoding::Gb18030 => out.extend_from_slice(&GB18030.encode(&text).0),
    }
    if quoted {
        out.push(QUOTE);
    }
}

/// The safe spelling of a cell that a spreadsheet would run as a formula.
///
/// Signed numbers and results such as `++`, `-ve` or `-2 mmol/L` call nothing, and stay. So does
/// `="007"`, by which exports keep their zeros.
pub fn neutralised(text: &str) -> Option<String> {
    let trimmed = text.trim_start();
    let rest = trimmed.strip_prefix(['=', '+', '-', '@'])?;
    let quoted = rest.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
    let is_constant = quoted.is_some_and(|inner| !inner.contains('"'))
        || rest.parse::<f64>().is_ok()
        || !rest.contains(char::is_alphanumeric);
    let computes = trimmed.starts_with(['=', '@']) || rest.contains(['(', '|', '!', '+', '*', '&']);
    (computes && !is_constant).then(|| format!("'{text}"))
}

/// Whether [`write_field`] would write each part of `text` byte for byte, among other fields.
#[inline]
pub fn is_verbatim(text: &str, dialect: &Dialect) -> bool {
    !has_marks(text.as_bytes(), dialect.delimiter)
        && (!matches!(dialect.encoding, Encoding::Gb18030) || text.is_ascii())
}

/// Whether a text has a byte that makes quotes necessary.
#[inline]
fn has_marks(text: &[u8], delimiter: u8) -> bool {
    let is_mark = |byte: u8| (byte == delimiter) | matches!(byte, QUOTE | b'\n' | b'\r');
    // The subtraction finds equal bytes in a whole word at once. An equal byte becomes zero, and
    // borrows from its highest bit. A false hit can only come from the borrow of a true one, so the
    // answer stays right.
    const ONES: u64 = u64::from_le_bytes([1; 8]);
    let marks = |word: u64| {
        [delimiter, QUOTE, b'\n', b'\r'].iter().fold(0, |found, mark| {
            let equal = word ^ (ONES * u64::from(*mark));
            found | equal.wrapping_sub(ONES) & !equal
        })
    };
    let found = match text.len() {
        // No early return, so that the compiler compares many bytes at once.
        0..=3 | 17.. => return text.iter().fold(false, |any, byte| any | is_mark(*byte)),
        4..=8 => {
            let half = |part: Option<&[u8; 4]>| {
                part.map_or(0, |part| u64::from(u32::from_le_bytes(*part)))
            };
            marks(half(text.first_chunk()) << 32 | half(text.last_chunk()))
        }
        _ => {
            let word = |part: Option<&[u8; 8]>| part.map_or(0, |part| u64::from_le_bytes(*part));
            marks(word(text.first_chunk())) | marks(word(text.last_chunk()))
        }
    };
    found & (ONES << 7) != 0
}
