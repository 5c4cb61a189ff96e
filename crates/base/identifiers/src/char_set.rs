//! Tests that run on every character of a text.

use std::ops::RangeInclusive;

/// A set of characters below U+10000. It is a bitmap of 8 KiB, which belongs in a `static`.
pub struct CharSet([u64; 1 << 10]);

impl CharSet {
    /// The characters of a text.
    ///
    /// # Panics
    /// If one is beyond U+FFFF.
    pub const fn of(text: &str) -> CharSet {
        let (mut bits, mut rest) = ([0; 1 << 10], text.as_bytes());
        loop {
            let (code, length) = match *rest {
                [] => return CharSet(bits),
                [a @ ..0x80, ..] => (a as usize, 1),
                [a @ ..0xe0, b, ..] => (continued(a as usize & 0x1f, b), 2),
                [a @ ..0xf0, b, c, ..] => (continued(continued(a as usize & 0xf, b), c), 3),
                _ => panic!("a character is beyond U+FFFF"),
            };
            bits[code / 64] |= 1 << (code % 64);
            rest = rest.split_at(length).1;
        }
    }

    /// The characters of a list with several lines.
    pub const fn of_lines(text: &str) -> CharSet {
        let mut set = CharSet::of(text);
        set.0[0] &= !(1 << b'\n' | 1 << b'\r' | 1 << b' ');
        set
    }

    #[inline]
    pub fn contains(&self, c: char) -> bool {
        self.0.get(c as usize / 64).is_some_and(|word| word >> (c as usize % 64) & 1 == 1)
    }
}

/// Whether the code of any character from U+4000 to U+9FFF in a text passes a test.
#[inline]
pub fn any_ideograph(text: &str, mut test: impl FnMut(u16) -> bool) -> bool {
    let mut rest = text.as_bytes();
    loop {
        while let [a @ 0xe4..=0xe9, b, c, after @ ..] = rest {
            if test(u16::from(*a) << 12 | u16::from(b & 0x3f) << 6 | u16::from(c & 0x3f)) {
                return true;
            }
            rest = after;
        }
        if rest.is_empty() {
            return false;
        }
        rest = &rest[bytes_until(rest, [0xe4..=0xe9])..];
    }
}

/// The offset of the first byte in one of the ranges, or else the length. No range may reach from
/// ASCII beyond it.
#[inline(always)]
pub fn bytes_until<const N: usize>(text: &[u8], ranges: [RangeInclusive<u8>; N]) -> usize {
    first_byte(text, &ranges, true)
}

/// The number of leading bytes that are in one of the ranges. See [`bytes_until`].
#[inline(always)]
pub fn bytes_while<const N: usize>(text: &[u8], ranges: [RangeInclusive<u8>; N]) -> usize {
    first_byte(text, &ranges, false)
}

/// The characters of a text with their offsets, except those from U+4000 to U+9FFF. These include
/// the common ideographs, and are skipped without being decoded.
#[inline]
pub fn between_ideographs(text: &str) -> impl Iterator<Item = (usize, char)> + '_ {
    let mut at = 0;
    std::iter::from_fn(move || {
        while matches!(text.as_bytes().get(at)?, 0xe4..=0xe9) {
            at += 3;
        }
        let (start, c) = (at, text.get(at..)?.chars().next()?);
        at += c.len_utf8();
        Some((start, c))
    })
}

/// Whether a text has only printable ASCII, line breaks, common ideographs and Chinese punctuation.
/// Such a text has nothing invisible, and no digit or letter in another form.
pub fn is_ordinary(text: &str) -> bool {
    static OTHERS: CharSet = CharSet::of("\t\n\r，。、：；（）“”？！【】《》℃×•’");
    // Ideographs begin with 0xE4 to 0xE9, and no character begins with 0x80 to 0xBF.
    const PLAIN: [RangeInclusive<u8>; 3] = [b' '..=b'~', 0x80..=0xbf, 0xe4..=0xe9];
    let mut rest = text;
    loop {
        let mut chars = rest[bytes_while(rest.as_bytes(), PLAIN)..].chars();
        match chars.next() {
            Some(c) if OTHERS.contains(c) => rest = chars.as_str(),
            other => return other.is_none(),
        }
    }
}

/// Tests eight bytes at once, so that the end of a word seldom costs a mispredicted branch.
#[inline(always)]
fn first_byte(text: &[u8], ranges: &[RangeInclusive<u8>], is_inside: bool) -> usize {
    let each = |byte: u8| u64::from_le_bytes([byte; 8]);
    let mut rest = text;
    while let Some((chunk, after)) = rest.split_first_chunk() {
        let (bytes, mut inside) = (u64::from_le_bytes(*chunk), 0);
        for range in ranges {
            // Each sum carries into the high bit of the bytes that reach its limit.
            let reaches = |limit: u8| (bytes & each(0x7f)).wrapping_add(each(0x80 - limit));
            let half = if range.start().is_ascii() { !bytes } else { bytes };
            inside |= half & reaches(range.start() & 0x7f) & !reaches((range.end() & 0x7f) + 1);
        }
        let hits = if is_inside { inside } else { !inside } & each(0x80);
        if hits != 0 {
            return text.len() - rest.len() + hits.trailing_zeros() as usize / 8;
        }
        rest = after;
    }
    while let [byte, after @ ..] = rest
        && ranges.iter().any(|range| range.contains(byte)) != is_inside
    {
        rest = after;
    }
    text.len() - rest.len()
}

/// Appends the bits of a continuation byte of UTF-8.
const fn continued(code: usize, byte: u8) -> usize {
    code << 6 | (byte & 0x3f) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_set_has_exactly_its_characters() {
        let set = CharSet::of_lines("aé\n张，");
        let members = String::from_iter(('\0'..='\u{20000}').filter(|c| set.contains(*c)));
        assert_eq!(members, "aé张，");
    }

    #[test]
    fn a_byte_is_found_at_any_offset() {
        for (at, byte) in (0..19).flat_map(|at| (0..=255).map(move |byte| (at, byte))) {
            let mut text = [b'a'; 19];
            text[at] = byte;
            let expected = |is_found| if is_found { at } else { text.len() };
            assert_eq!(
                bytes_until(&text, [b'0'..=b'9', 0xef..=0xff]),
                expected(byte.is_ascii_digit() || byte >= 0xef)
            );
            assert_eq!(bytes_while(&text, [0..=0x7f]), expected(!byte.is_ascii()));
        }
    }

    #[test]
    fn ordinary_characters_are_legible_as_they_are() {
        let all = ('\0'..='\u{10000}').map(String::from);
        let ordinary = String::from_iter(all.filter(|text| is_ordinary(text)));
        assert!(ordinary.contains('张') && crate::cell::legible(&ordinary).is_none());
    }
}
