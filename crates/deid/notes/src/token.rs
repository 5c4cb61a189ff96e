//! The tokens that the model reads: ideographs, words, runs of digits and marks.

use std::ops::Range;

use medveil_identifiers::char_set::bytes_while;
use medveil_identifiers::name::is_han;

use crate::cues::is_digit;

/// The sort of characters in a token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sort {
    /// One ideograph.
    Han,
    /// Letters of a script that sets words apart, with apostrophes between them.
    Word,
    Digits,
    /// Any other character that can be seen.
    Mark,
    /// One or several line breaks.
    Line,
}

/// A piece of a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Token {
    /// Its first byte.
    pub(crate) start: usize,
    /// The byte behind its last one.
    pub(crate) end: usize,
    /// The sort of its characters.
    pub(crate) sort: Sort,
    /// Its first character.
    pub(crate) first: char,
    /// A hash that ignores letter case, or [`Token::MIXED`].
    pub(crate) hash: u16,
}

impl Token {
    /// Marks a run of characters that has more than the letters and digits of ASCII.
    pub(crate) const MIXED: u16 = u16::MAX;

    /// The bytes at which a word in ASCII or a single character may begin.
    #[inline]
    pub(crate) fn starts(&self) -> Range<usize> {
        self.start..if self.hash == Token::MIXED { self.end } else { self.start + 1 }
    }
}

/// The tokens of a text, in order. Blanks are none.
pub(crate) fn tokens(text: &str) -> Vec<Token> {
    let mut found = Vec::with_capacity(text.len() / 2 + 4);
    let (mut chars, mut end) = (text.chars(), 0);
    while let Some(first) = chars.next() {
        let start = std::mem::replace(&mut end, text.len() - chars.as_str().len());
        let sort = match first {
            _ if is_han(first) => Sort::Han,
            _ if first.is_ascii_alphabetic() => Sort::Word,
            _ if is_digit(first) => Sort::Digits,
            '\n' | '\r' => Sort::Line,
            _ if first.is_whitespace() => continue,
            _ if is_letter(first) => Sort::Word,
            _ => Sort::Mark,
        };
        let mut token = Token { start, end, sort, first, hash: first as u16 };
        if !matches!(sort, Sort::Han | Sort::Mark) {
            extend(&mut token, text);
            end = token.end + usize::from(text.as_bytes().get(token.end) == Some(&b' '));
            chars = text[end..].chars();
        }
        found.push(token);
    }
    found
}

/// Like [`char::is_alphabetic`], which is slow in Chinese text.
#[inline]
pub(crate) fn is_letter(c: char) -> bool {
    match c {
        '\0'..='\x7f' => c.is_ascii_alphabetic(),
        '一'..='\u{9fff}' => true,
        '！'..='＠' | '、' | '。' | '“' | '”' => false,
        _ => c.is_alphabetic(),
    }
}

/// Extends a word, a number or a line break from its first character to its last.
#[inline]
fn extend(token: &mut Token, text: &str) {
    let bytes = &text.as_bytes()[token.start..];
    let length = match token.sort {
        Sort::Word => bytes_while(bytes, [b'A'..=b'Z', b'a'..=b'z']),
        _ => bytes_while(bytes, [b'0'..=b'9']),
    };
    let ascii = &bytes[..length];
    token.end = token.start + ascii.len();
    if let Some((first, last)) = ascii.first().zip(ascii.last()) {
        let sample = u32::from_le_bytes([*first, ascii[ascii.len() / 2], *last, ascii.len() as u8]);
        token.hash = ((sample | 0x0020_2020).wrapping_mul(0x9e37_79b1) >> 17) as u16;
    }

    let mut chars = text[token.end..].chars();
    while let Some(next) = chars.next() {
        let goes_on = match token.sort {
            Sort::Line => next.is_whitespace(),
            Sort::Digits => is_digit(next),
            // Names such as O'Brien are one word, and Mary's is two.
            _ if matches!(next, '\'' | '’') => continues(chars.as_str()),
            _ => is_letter(next) && !is_han(next),
        };
        if !goes_on {
            break;
        }
        token.end += next.len_utf8();
        token.hash = Token::MIXED;
    }
}

/// Whether two letters or more follow an apostrophe.
fn continues(after: &str) -> bool {
    after.chars().take_while(|c| c.is_alphabetic() && !is_han(*c)).nth(1).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn letters_are_those_of_the_standard_library() {
        assert!(('\0'..='\u{ffff}').all(|c| is_letter(c) == c.is_alphabetic()));
    }

    #[test]
    fn words_ideographs_digits_and_marks_are_tokens() {
        let text = "张伟, O'Brien's MRN12 \n\n ok";
        let pieces: Vec<&str> =
            tokens(text).iter().map(|token| &text[token.start..token.end]).collect();
        assert_eq!(pieces, ["张", "伟", ",", "O'Brien", "'", "s", "MRN", "12", "\n\n ", "ok"]);
    }
}
