//! Text without the spaces, hyphens, accents and capitals in which two spellings of a name differ.

use std::borrow::Cow;
use std::ops::Range;

use medveil_identifiers::char_set::{between_ideographs, bytes_until};
use medveil_identifiers::name::{self, is_han};

/// A squeezed text, whose places can be traced back.
pub(crate) struct Squeezed<'a> {
    original: &'a str,
    pub(crate) text: String,
    /// In order, and without gaps.
    parts: Vec<Part>,
}

/// A part of the original, no longer than a [`CHUNK`].
struct Part {
    /// Its offset in the squeezed text.
    squeezed: usize,
    original: usize,
    /// How many of its first bytes were copied unchanged.
    copied: usize,
}

impl<'a> Squeezed<'a> {
    pub(crate) fn of(original: &'a str) -> Self {
        let (text, parts) =
            (String::with_capacity(original.len()), Vec::with_capacity(original.len() / CHUNK + 8));
        let (mut squeezed, mut start) = (Squeezed { original, text, parts }, 0);
        while start < original.len() {
            let chunk = &original[start..original.floor_char_boundary(start + CHUNK)];
            let mut part = Part { squeezed: squeezed.text.len(), original: start, copied: 0 };
            if chunk.as_bytes()[0].is_ascii()
                && let ascii @ 8.. = bytes_until(chunk.as_bytes(), [0x80..=0xff])
            {
                push_ascii(&chunk[..ascii], &mut squeezed.text);
                start += ascii;
            } else {
                let changed = between_ideographs(chunk).find(|(_, c)| !stays(*c));
                part.copied = changed.map_or(chunk.len(), |(at, _)| at);
                squeezed.text.push_str(&chunk[..part.copied]);
                start += part.copied;
                if let Some((_, c)) = changed {
                    fold(c, |folded| squeezed.text.push(folded));
                    start += c.len_utf8();
                }
            }
            squeezed.parts.push(part);
        }
        squeezed
    }

    /// The bytes of the original behind a non-empty range of the squeezed text.
    pub(crate) fn original(&self, bytes: Range<usize>) -> Range<usize> {
        // An accent goes with its letter.
        let after = &self.original[self.character(bytes.end - 1).end..];
        let after = after.trim_start_matches(|c| name::unaccented(c).is_none());
        self.character(bytes.start).start..self.original.len() - after.len()
    }

    /// The character of the original behind a byte of the squeezed text.
    fn character(&self, byte: usize) -> Range<usize> {
        let part = &self.parts[self.parts.partition_point(|part| part.squeezed <= byte) - 1];
        let (mut length, start) = (part.squeezed + part.copied, part.original + part.copied);
        if byte < length {
            let inside = start - (length - byte);
            return self.original.floor_char_boundary(inside)
                ..self.original.ceil_char_boundary(inside + 1);
        }
        let found = self.original[start..].char_indices().find(|(_, c)| {
            fold(*c, |folded| length += folded.len_utf8());
            length > byte
        });
        let (at, c) = found.expect("the byte is within the squeezed text");
        start + at..start + at + c.len_utf8()
    }
}

pub(crate) fn squeeze(original: &str) -> Cow<'_, str> {
    if between_ideographs(original).all(|(_, c)| stays(c)) {
        return original.into();
    }
    let mut text = String::with_capacity(original.len());
    original.chars().for_each(|c| fold(c, |folded| text.push(folded)));
    text.into()
}

/// Whether a character is among the frequent ones that stand for themselves, as ideographs do.
#[inline]
fn stays(c: char) -> bool {
    matches!(c, '0'..='9' | 'a'..='z' | '。' | '、' | '“' | '”')
}

/// No branch here depends on the text: the ends of words cannot be predicted.
fn push_ascii(chunk: &str, out: &mut String) {
    let (mut kept, mut length) = ([0; CHUNK], 0_usize);
    for byte in chunk.as_bytes() {
        let byte = ASCII[usize::from(byte & 0x7f)];
        kept[length % CHUNK] = byte;
        length = length.wrapping_add(usize::from(byte != DROPPED));
    }
    out.push_str(std::str::from_utf8(&kept[..length]).unwrap_or_default());
}

/// Shows what stands for a character, if anything does.
#[inline]
fn fold(c: char, mut each: impl FnMut(char)) {
    let ascii = |code: usize| Some(ASCII[code]).filter(|byte| *byte != DROPPED).map(char::from);
    match c {
        '\0'..='\x7f' => ascii(c as usize).into_iter().for_each(each),
        '一'..='\u{9fa5}' | '。' | '、' | '“' | '”' => each(c),
        '！'..='～' => ascii(c as usize - 0xfee0).into_iter().for_each(each),
        _ if is_han(c) => each(c),
        '·' | '•' | '’' | '\u{200b}' => {}
        _ if c.is_whitespace() => {}
        _ => name::unaccented(c).into_iter().flat_map(char::to_lowercase).for_each(each),
    }
}

/// What stands for each character of ASCII.
static ASCII: [u8; 128] = {
    let (mut table, mut byte) = ([DROPPED; 128], 0_u8);
    while byte < 128 {
        if !matches!(byte, b'\t'..=b'\r' | b' ' | b'-' | b'.' | b'/' | b'\'' | b'_' | b'(' | b')') {
            table[byte as usize] = byte.to_ascii_lowercase();
        }
        byte += 1;
    }
    table
};

const DROPPED: u8 = u8::MAX;

/// In bytes of the original.
const CHUNK: usize = 64;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_match_leads_back_to_its_letters_and_accents_at_any_offset() {
        for before in (0..70).flat_map(|count| ["A-", "张，", " "].map(|it| it.repeat(count))) {
            let text = format!("{before}Ｒe-ne\u{301} left");
            let squeezed = Squeezed::of(&text);
            let start = squeezed.text.find("rene").unwrap();
            assert_eq!(&text[squeezed.original(start..start + 4)], "Ｒe-ne\u{301}");
        }
    }
}
