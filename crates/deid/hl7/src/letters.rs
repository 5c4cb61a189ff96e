//! The encoding of a message: the one that MSH-18 names (HL7 table 0211), or one that fits its
//! bytes.
//!
//! In GB 18030 and Big5 the second byte of a character may look like a separator. So separators are
//! searched in the [shape](Letters::shape) of the message, which hides such bytes.

use std::borrow::Cow;

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{
    BIG5, EUC_KR, Encoding, GB18030, GBK, ISO_8859_2, SHIFT_JIS, UTF_8, WINDOWS_1250, WINDOWS_1252,
    WINDOWS_1254,
};

use crate::fault::Fault;

/// An encoding that represents ASCII characters by the same bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Letters(&'static Encoding);

impl Letters {
    /// UTF-8.
    pub const UTF8: Letters = Letters(UTF_8);
    /// GB 18030, which includes GBK and GB 2312.
    pub const GB18030: Letters = Letters(GB18030);

    /// The encoding with this label of the Encoding Standard; `None` if it does not represent ASCII
    /// by the same bytes.
    pub fn from_label(label: &str) -> Option<Letters> {
        let found = Encoding::for_label(label.trim().as_bytes())?;
        let found = if found == GBK { GB18030 } else { found };
        found.is_ascii_compatible().then_some(Letters(found))
    }

    /// The encoding of a message. `named` is the content of MSH-18, and `said` is the encoding that
    /// the user names.
    pub(crate) fn of(
        message: &[u8],
        named: &[u8],
        said: Option<Letters>,
    ) -> Result<Letters, Fault> {
        if message.is_ascii() {
            // The output may contain other characters, in the encoding that the message names.
            return Ok(from_table(named).unwrap_or(None).or(said).unwrap_or(Letters::UTF8));
        }
        let is_utf8 = simdutf8::basic::from_utf8(message).is_ok();
        let found = match from_table(named)?.or(said) {
            // Some systems still name the encoding that they used before. UTF-8 text is almost
            // never valid Latin-1 text, so UTF-8 wins.
            Some(Letters(found)) if is_utf8 && found.is_single_byte() => Letters::UTF8,
            Some(found) => found,
            None if is_utf8 => Letters::UTF8,
            None => guess(message).ok_or(Fault::Untold)?,
        };
        let fits = is_utf8 && found == Letters::UTF8
            || found.0.decode_without_bom_handling_and_without_replacement(message).is_some();
        if fits { Ok(found) } else { Err(Fault::Encoding(found.0.name())) }
    }

    /// Whether the second byte of a character may be an ASCII byte.
    pub(crate) fn is_wide(self) -> bool {
        [GB18030, BIG5, SHIFT_JIS, EUC_KR].contains(&self.0)
    }

    /// The bytes in which separators are searched. They are as long as the message, and second
    /// bytes that look like separators are replaced.
    pub(crate) fn shape(self, message: &[u8]) -> Cow<'_, [u8]> {
        if !self.is_wide() || message.is_ascii() {
            return Cow::Borrowed(message);
        }
        let mut shape = message.to_vec();
        let mut at = 0;
        while at < shape.len() {
            if shape[at] >= 0x81 && !self.is_alone(shape[at]) {
                if let Some(second) = shape.get_mut(at + 1) {
                    *second |= 0x80;
                }
                at += 1;
            }
            at += 1;
        }
        Cow::Owned(shape)
    }

    /// The first place of an ASCII byte that is not part of another character.
    pub(crate) fn find(self, wanted: u8, text: &[u8]) -> Option<usize> {
        match self.is_wide() {
            true => memchr::memchr(wanted, &self.shape(text)),
            false => memchr::memchr(wanted, text),
        }
    }

    /// Whether the byte is a character of its own: the half-width katakana of Shift JIS have one
    /// byte.
    fn is_alone(self, byte: u8) -> bool {
        self.0 == SHIFT_JIS && (0xa1..=0xdf).contains(&byte)
    }

    /// The text of some bytes; `None` if they are not valid in the encoding.
    pub(crate) fn decode(self, bytes: &[u8]) -> Option<Cow<'_, str>> {
        if self == Letters::UTF8 || bytes.is_ascii() {
            return std::str::from_utf8(bytes).ok().map(Cow::Borrowed);
        }
        self.0.decode_without_bom_handling_and_without_replacement(bytes)
    }

    /// The bytes of a text; `None` if the encoding lacks a character.
    pub(crate) fn encode(self, text: &str) -> Option<Cow<'_, [u8]>> {
        let (bytes, _, faulty) = self.0.encode(text);
        (!faulty).then_some(bytes)
    }
}

/// The encoding that a name of HL7 table 0211 stands for; `None` if the name leaves the encoding
/// open.
fn from_table(named: &[u8]) -> Result<Option<Letters>, Fault> {
    let label = match named {
        b"" | b"\"\"" | b"ASCII" | b"ISO IR6" | b"UNICODE" => return Ok(None),
        b"8859/1" => "iso-8859-1",
        b"8859/2" => "iso-8859-2",
        b"8859/3" => "iso-8859-3",
        b"8859/4" => "iso-8859-4",
        b"8859/5" => "iso-8859-5",
        b"8859/6" => "iso-8859-6",
        b"8859/7" => "iso-8859-7",
        b"8859/8" => "iso-8859-8",
        b"8859/9" => "iso-8859-9",
        b"8859/15" => "iso-8859-15",
        b"GB 18030-2000" => "gb18030",
        b"KS X 1001" => "euc-kr",
        b"BIG-5" => "big5",
        b"UNICODE UTF-8" => return Ok(Some(Letters::UTF8)),
        // Many systems write the common name instead.
        other => std::str::from_utf8(other).map_err(|_| Fault::UnknownEncoding)?,
    };
    Letters::from_label(label).map(Some).ok_or(Fault::UnknownEncoding)
}

/// The encoding of a message that names none and is not UTF-8.
fn guess(message: &[u8]) -> Option<Letters> {
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(message, true);
    let found = detector.guess(None, Utf8Detection::Deny);
    let foreign = || message.split(u8::is_ascii).filter(|run| !run.is_empty());
    // Accented Latin letters stand alone between ASCII letters. Chinese characters are pairs of
    // bytes, and a name has at least two of them.
    let is_latin = [WINDOWS_1252, WINDOWS_1250, WINDOWS_1254, ISO_8859_2].contains(&found);
    let in_pairs =
        foreign().all(|run| run.len().is_multiple_of(2)) && foreign().any(|run| run.len() >= 4);
    if found == GBK || is_latin && in_pairs && Letters::GB18030.decode(message).is_some() {
        return Some(Letters::GB18030);
    }
    // One or two characters are not enough to recognise an encoding with pairs of bytes.
    let enough = found.is_single_byte() || foreign().map(<[u8]>::len).sum::<usize>() >= 8;
    enough.then_some(Letters(found)).filter(|found| found.decode(message).is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_is_that_of_msh_18_or_of_the_bytes() {
        let text = "PID|||1||王小明^^患者~北京市朝阳区建国路";
        let gbk = GB18030.encode(text).0.into_owned();
        for (message, named, expected) in [
            (text.as_bytes(), &b""[..], Ok(Letters::UTF8)),
            (text.as_bytes(), b"8859/1", Ok(Letters::UTF8)),
            (text.as_bytes(), b"UNICODE UTF-8", Ok(Letters::UTF8)),
            (&gbk, b"GB 18030-2000", Ok(Letters::GB18030)),
            (&gbk, b"", Ok(Letters::GB18030)),
            (&gbk, b"UNICODE UTF-8", Err(Fault::Encoding("UTF-8"))),
            (&gbk, b"KLINGON", Err(Fault::UnknownEncoding)),
            (b"PID|||1", b"KLINGON", Ok(Letters::UTF8)),
            (b"PID|||1||M\xfcller", b"8859/1", Ok(Letters(WINDOWS_1252))),
            (b"PID|||1||M\xfcller^J\xf6rg", b"", Ok(Letters(WINDOWS_1252))),
            (b"PID|||1||\xcd\xf5\xc0\xbc", b"", Ok(Letters::GB18030)),
        ] {
            assert_eq!(Letters::of(message, named, None), expected);
        }
    }

    #[test]
    fn halves_of_letters_are_no_separators() {
        // The second byte of this character is `|`.
        let message = b"a|\x81\x7c|b";
        let shape = Letters::GB18030.shape(message);
        assert_eq!(shape.iter().filter(|byte| **byte == b'|').count(), 2);
        assert_eq!(shape.len(), message.len());
        assert_eq!(Letters::GB18030.find(b'|', b"\x81\x7c|"), Some(2));
    }
}
