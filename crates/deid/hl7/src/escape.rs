//! Escapes, which let a value contain separators.
//!
//! A value is decoded before an action sees it, and encoded again afterwards. A value that no
//! action changes keeps its escapes.

use std::borrow::Cow;

use crate::letters::Letters;
use crate::separators::Separators;

/// The text of a value; `None` if its bytes are not valid in the encoding.
///
/// Formatting (`\H\`, `\.br\` and the like) is removed or becomes a blank. Unknown escapes are
/// removed.
pub(crate) fn read<'a>(
    raw: &'a [u8],
    separators: &Separators,
    letters: Letters,
) -> Option<Cow<'a, str>> {
    decode(raw, separators, letters, b' ')
}

/// As [`read`], for a text whose lines matter: `\.br\` and `\.sp\` become line feeds.
pub(crate) fn read_lines<'a>(
    raw: &'a [u8],
    separators: &Separators,
    letters: Letters,
) -> Option<Cow<'a, str>> {
    decode(raw, separators, letters, b'\n')
}

fn decode<'a>(
    raw: &'a [u8],
    separators: &Separators,
    letters: Letters,
    line_end: u8,
) -> Option<Cow<'a, str>> {
    let escape = separators.escape;
    if escape == 0 || !raw.contains(&escape) {
        return letters.decode(raw);
    }
    let mut bytes = Vec::with_capacity(raw.len());
    let mut rest = raw;
    while let Some(start) = letters.find(escape, rest) {
        bytes.extend_from_slice(&rest[..start]);
        let inner = &rest[start + 1..];
        let Some(end) = letters.find(escape, inner).filter(|end| is_escape(&inner[..*end])) else {
            // A single escape character is text.
            bytes.push(escape);
            rest = inner;
            continue;
        };
        match &inner[..end] {
            [letter] => {
                let separator = separators.escapes().into_iter().find(|(_, name)| name == letter);
                bytes.extend(separator.map(|(byte, _)| byte).filter(|byte| *byte != 0));
            }
            [b'X', digits @ ..] => bytes.extend(digits.chunks(2).filter_map(hexadecimal)),
            [b'.', b'b', b'r'] | [b'.', b's', b'p', ..] => bytes.push(line_end),
            [b'.', ..] => bytes.push(b' '),
            _ => {}
        }
        rest = &inner[end + 1..];
    }
    bytes.extend_from_slice(rest);
    Some(Cow::Owned(letters.decode(&bytes)?.into_owned()))
}

/// Appends a text as a value of a message. Returns `false` and appends nothing if the message
/// cannot represent it.
pub(crate) fn write(
    text: &str,
    separators: &Separators,
    letters: Letters,
    out: &mut Vec<u8>,
) -> bool {
    // Pseudonyms and dates need no escapes.
    if text.bytes().filter(u8::is_ascii_alphanumeric).count() == text.len() {
        out.extend_from_slice(text.as_bytes());
        return true;
    }
    let escapes = separators.escapes();
    let special = |byte: &u8| {
        escapes.iter().fold(*byte < b' ', |is, (separator, _)| is | (separator == byte))
    };

    let Some(bytes) = letters.encode(text) else { return false };
    let start = out.len();
    let mut at = 0;
    while at < bytes.len() {
        let byte = bytes[at];
        if letters.is_wide() && byte >= 0x81 {
            // The second byte of a character may look like a separator.
            out.extend_from_slice(&bytes[at..(at + 2).min(bytes.len())]);
            at += 2;
            continue;
        }
        at += 1;
        if !special(&byte) {
            out.push(byte);
            continue;
        }
        if separators.escape == 0 {
            out.truncate(start);
            return false;
        }
        out.push(separators.escape);
        match escapes.iter().find(|(separator, _)| *separator == byte) {
            Some((_, name)) => out.push(*name),
            None => out.extend_from_slice(format!("X{byte:02X}").as_bytes()),
        }
        out.push(separators.escape);
    }
    true
}

/// As [`write`], with `\.br\` for each line feed.
pub(crate) fn write_lines(
    text: &str,
    separators: &Separators,
    letters: Letters,
    out: &mut Vec<u8>,
) -> bool {
    let (start, escape) = (out.len(), separators.escape);
    for (number, line) in text.split('\n').enumerate() {
        if number > 0 {
            out.extend([escape, b'.', b'b', b'r', escape]);
        }
        if number > 0 && escape == 0 || !write(line, separators, letters, out) {
            out.truncate(start);
            return false;
        }
    }
    true
}

/// Whether the text between two escape characters can be an escape. It may also be plain text
/// between two backslashes of paths.
fn is_escape(inner: &[u8]) -> bool {
    match inner {
        [letter] => b"FSTREPHN".contains(letter),
        [b'X', digits @ ..] => {
            digits.len().is_multiple_of(2) && digits.iter().all(u8::is_ascii_hexdigit)
        }
        [b'C' | b'M' | b'Z', rest @ ..] => {
            !rest.is_empty() && rest.iter().all(u8::is_ascii_alphanumeric)
        }
        [b'.', rest @ ..] => {
            (2..=8).contains(&rest.len()) && rest[..2].iter().all(u8::is_ascii_lowercase)
        }
        _ => false,
    }
}

fn hexadecimal(pair: &[u8]) -> Option<u8> {
    u8::from_str_radix(std::str::from_utf8(pair).ok()?, 16).ok()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn usual() -> Separators {
        Separators::of(br"MSH|^~\&#|").unwrap()
    }

    #[test]
    fn escapes_are_read_as_what_they_stand_for() {
        for (raw, expected) in [
            (r"A\T\B", "A&B"),
            (r"\F\\S\\R\\E\\P\", r"|^~\#"),
            (r"\X41\\X0D\", "A\r"),
            (r"first\.br\second", "first second"),
            (r"\H\bold\N\", "bold"),
            (r"C:\data\x", r"C:\data\x"),
            (r"open\", r"open\"),
            (r"\Zlocal\x", "x"),
        ] {
            assert_eq!(read(raw.as_bytes(), &usual(), Letters::UTF8).unwrap(), expected, "{raw}");
        }
    }

    #[test]
    fn a_message_without_escapes_takes_no_separators() {
        let bare = Separators::of(b"MSH|^~|").unwrap();
        let mut out = b"x".to_vec();
        assert!(!write("[40,50)^", &bare, Letters::UTF8, &mut out));
        assert_eq!(out, b"x");
        assert!(write("[40,50)", &bare, Letters::UTF8, &mut out));
    }

    proptest! {
        #[test]
        fn what_is_written_is_read_again(text in "\\PC{0,20}|[|^~&#\\\\\r\n A-Z]{0,20}") {
            for letters in [Letters::UTF8, Letters::GB18030] {
                let mut out = Vec::new();
                prop_assert!(write(&text, &usual(), letters, &mut out));
                prop_assert_eq!(read(&out, &usual(), letters).unwrap(), text.as_str());
            }
        }
    }
}
