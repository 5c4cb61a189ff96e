//! The meaning of cells and headers, however they were typed or saved.
//!
//! A computer sees differences that people don't see: full-width digits, an accent as a separate
//! character, or a blank at the end. Spreadsheets add an apostrophe to keep a number as text. This
//! module normalises every text that is recognised, compared or replaced by a pseudonym. Kept
//! values still leave byte for byte.
//!
//! | to | use |
//! |---|---|
//! | recognise a value, or look it up in a list | [`text`] |
//! | find a column by its name | [`same_header`], [`header`] |
//! | identify the patient of a record | [`identity`] |
//! | compare the meaning of two values | [`meaning`] |
//!
//! ```
//! use medveil_identifiers::cell;
//!
//! assert_eq!(cell::text("＝\"４.８９\""), "4.89");
//! assert!(cell::same_header("Te\u{301}le\u{301}phone", "Téléphone"));
//! assert_eq!(cell::identity("1001.0"), cell::identity("'1001 "));
//! assert_eq!(cell::meaning("HIV"), cell::meaning("ｈｉｖ。"));
//! ```
//!
//! Text that is already normal is borrowed. That only costs one pass over its bytes.

use std::borrow::Cow;

use unicode_normalization::{IsNormalized, UnicodeNormalization, is_nfkc_quick};

use crate::code::resident_id::ResidentId;

/// The text of a cell as a person reads it. Compatibility forms are replaced (NFKC), and there is
/// only one kind of spaces, dashes and quotation marks. Surrounding spaces and invisible characters
/// are removed, and also the characters by which spreadsheets keep a number as text (`'123`,
/// `="123"`).
#[inline]
pub fn text(cell: &str) -> Cow<'_, str> {
    if is_plain(cell.as_bytes()) { Cow::Borrowed(cell) } else { read(cell) }
}

/// Normalises a text that may need changes.
#[inline(never)]
fn read(cell: &str) -> Cow<'_, str> {
    let outer = cell.trim_matches(|c: char| c.is_whitespace() || is_invisible(c));
    if is_normal(outer) {
        return Cow::Borrowed(undressed(outer));
    }
    let mut out = String::with_capacity(outer.len());
    for part in outer.split_inclusive(is_small) {
        let small = part.chars().next_back().filter(|c| is_small(*c));
        let body = &part[..part.len() - small.map_or(0, char::len_utf8)];
        let read = body.chars().filter(|c| !is_invisible(*c)).map(alike).nfkc().map(alike);
        for c in read.chain(small) {
            if !c.is_whitespace() {
                out.push(c);
            } else if !out.ends_with(' ') {
                out.push(' ');
            }
        }
    }
    match undressed(&out) {
        whole if whole.len() == out.len() => Cow::Owned(out),
        part => Cow::Owned(part.to_owned()),
    }
}

/// The name of a column as a person reads it: its [`text`] without a colon at the end. A Chinese
/// word with spaces or a line break in it is joined.
pub fn header(name: &str) -> Cow<'_, str> {
    joined(match text(name) {
        Cow::Borrowed(text) => Cow::Borrowed(text.trim_end_matches([':', ' '])),
        Cow::Owned(mut text) => {
            text.truncate(text.trim_end_matches([':', ' ']).len());
            Cow::Owned(text)
        }
    })
}

/// Whether two column names read the same.
pub fn same_header(a: &str, b: &str) -> bool {
    a == b || header(a) == header(b)
}

/// The text that identifies a person or a record. It is the [`text`] with these changes:
///
/// - Numbers are restored if a program read them as amounts (`1001.0`, `1,001`).
/// - Resident identity numbers have no gaps.
/// - UUIDs are in lower case.
/// - Chinese names are joined.
#[inline]
pub fn identity(cell: &str) -> Cow<'_, str> {
    // Most keys have only digits and letters. This range has none of the signs that matter below.
    let is_code = is_between::<b'0', b'w'>(cell.as_bytes()) && !cell.starts_with(['=', '`']);
    if is_code { Cow::Borrowed(cell) } else { read_identity(cell) }
}

#[inline(never)]
fn read_identity(cell: &str) -> Cow<'_, str> {
    let text = text(cell);
    let bytes = text.as_bytes();
    let signs =
        |word| bytes_in(word, b',', b'.') | bytes_in(word, b' ', b' ') | bytes_in(word, b'x', b'x');
    if merge_words(bytes, signs) == 0 {
        return text;
    }
    if let Some(number) = whole_number(&text) {
        return Cow::Owned(number);
    }
    // Some databases write UUIDs in braces.
    let inner = text.strip_prefix('{').and_then(|inner| inner.strip_suffix('}')).unwrap_or(&text);
    if is_uuid(inner.as_bytes()) {
        return match inner.len() < text.len() || inner.bytes().any(|b| b.is_ascii_uppercase()) {
            true => Cow::Owned(inner.to_ascii_lowercase()),
            false => text,
        };
    }
    if (18..=24).contains(&bytes.len()) {
        let kept = text.chars().filter(|c| !matches!(c, ' ' | '-'));
        let compact: String = kept.map(|c| c.to_ascii_uppercase()).collect();
        if compact.len() == 18 && ResidentId::parse(compact.as_bytes()).is_ok() {
            return Cow::Owned(compact);
        }
    }
    joined(text)
}

/// The meaning of a value, for comparison with others. It is the [`text`] without letter case and
/// closing punctuation. It is empty if the value says that nothing is known.
pub fn meaning(cell: &str) -> Cow<'_, str> {
    let text = text(cell);
    let end = text.trim_end_matches(['.', '。', ';', ',', '、', ' ']).len();
    if is_missing(&text) || end == 0 {
        return Cow::Borrowed("");
    }
    match text {
        text if text.chars().any(char::is_uppercase) => Cow::Owned(text[..end].to_lowercase()),
        Cow::Borrowed(text) => Cow::Borrowed(&text[..end]),
        Cow::Owned(mut text) => {
            text.truncate(end);
            Cow::Owned(text)
        }
    }
}

/// Whether a value says that nothing was recorded, or is the error of a spreadsheet formula.
#[inline]
pub fn is_missing(value: &str) -> bool {
    const MISSING: &[&str] = &[
        "",
        "-",
        "--",
        "---",
        "/",
        "//",
        "\\",
        "\\n",
        ".",
        "*",
        "?",
        "na",
        "n/a",
        "n.a.",
        "#n/a",
        "#nv",
        "#n/d",
        "-nan",
        "nan",
        "nil",
        "none",
        "null",
        "(null)",
        "<na>",
        "unknown",
        "unk",
        "missing",
        "not known",
        "not recorded",
        "(blank)",
        "(empty)",
        "k.a.",
        "keine angabe",
        "unbekannt",
        "inconnu",
        "н/д",
        "无",
        "不详",
        "未知",
        "未填",
        "空",
        "未说明",
        "不明",
        "未提供",
        "未记录",
        "暂无",
        "缺失",
        "未测",
        "不适用",
        "同上",
        "同前",
        "〃",
        "ditto",
        "無",
    ];
    /// For each first byte and for each last byte, a bit for each length that a word with it has.
    /// Many ideographs share their first byte.
    static LENGTHS: [[u16; 2]; 256] = {
        let (mut lengths, mut at) = ([[0; 2]; 256], 0);
        while at < MISSING.len() {
            let word = MISSING[at].as_bytes();
            if let (Some(first), Some(last)) = (word.first(), word.last()) {
                lengths[*first as usize][0] |= 1 << word.len();
                lengths[first.to_ascii_uppercase() as usize][0] |= 1 << word.len();
                lengths[*last as usize][1] |= 1 << word.len();
                lengths[last.to_ascii_uppercase() as usize][1] |= 1 << word.len();
            }
            at += 1;
        }
        lengths
    };
    #[inline(never)]
    fn is_listed(value: &str) -> bool {
        MISSING.iter().any(|word| word.eq_ignore_ascii_case(value))
    }
    match value.as_bytes() {
        [] => true,
        // Examples are `#REF!`, `#NAME?` and `####`.
        [b'#', rest @ .., b'!' | b'?' | b'#'] if !rest.contains(&b' ') => true,
        bytes @ [first, ..] => {
            let last = bytes[bytes.len() - 1];
            let lengths = LENGTHS[usize::from(*first)][0] & LENGTHS[usize::from(last)][1];
            lengths >> bytes.len().min(15) & 1 == 1 && is_listed(value)
        }
    }
}

/// The text with ordinary letters and digits, and the place of each of its bytes in the original.
/// Punctuation stays. `None` if nothing changes.
pub fn legible(text: &str) -> Option<(String, Vec<usize>)> {
    let common = |c: char| match c {
        '！'..='～' => char::from_u32(u32::from(c) - 0xfee0)
            .filter(|c| c.is_ascii_alphanumeric() || "@.-+/_".contains(*c)),
        _ => {
            Some(alike(c)).filter(|other| *other != c && (other.is_ascii_digit() || *other == '-'))
        }
    };
    if text.is_ascii() || !text.chars().any(|c| is_invisible(c) || common(c).is_some()) {
        return None;
    }
    let (mut out, mut places) =
        (String::with_capacity(text.len()), Vec::with_capacity(text.len() + 1));
    for (at, c) in text.char_indices().filter(|(_, c)| !is_invisible(*c)) {
        out.push(common(c).unwrap_or(c));
        places.resize(out.len(), at);
    }
    places.push(text.len());
    Some((out, places))
}

/// Appends a few ASCII characters, faster than a check for UTF-8 would. High bits are cleared.
#[inline(always)]
pub fn push_ascii<const N: usize>(ascii: &[u8; N], out: &mut String) {
    out.reserve(N);
    // The mask shows the compiler that each character is one byte.
    ascii.iter().for_each(|byte| out.push(char::from(byte & 0x7f)));
}

/// Whether two texts are equal, byte for byte. Cells are short, so they are compared in overlapping
/// words, without a function call.
#[inline]
pub fn is_same(a: &[u8], b: &[u8]) -> bool {
    fn ends<const N: usize>(text: &[u8]) -> Option<(&[u8; N], &[u8; N])> {
        text.first_chunk().zip(text.last_chunk())
    }
    a.len() == b.len()
        && match a.len() {
            0..=3 => a.iter().zip(b).all(|(x, y)| x == y),
            4..=8 => ends::<4>(a) == ends::<4>(b),
            9..=16 => ends::<8>(a) == ends::<8>(b),
            17..=32 => ends::<16>(a) == ends::<16>(b),
            _ => a == b,
        }
}

/// Whether a text needs no change, judged by its bytes alone. It may have printable ASCII and
/// common ideographs, which begin with `0xE4` to `0xE9`. In valid UTF-8, any other character has
/// another first byte. There must be no surrounding spaces or spreadsheet marks, and no two spaces
/// together.
#[inline]
fn is_plain(bytes: &[u8]) -> bool {
    let (Some(first), Some(last)) = (bytes.first(), bytes.last()) else { return true };
    if matches!(first, b' ' | b'\'' | b'"' | b'=' | b'`') || *last == b' ' {
        return false;
    }
    is_between::<b'!', b'~'>(bytes) || is_common(bytes)
}

/// Whether all bytes belong to printable ASCII or common ideographs, without two spaces together.
#[inline(never)]
fn is_common(bytes: &[u8]) -> bool {
    // Spaces are marked in the lowest bit of their byte, and other characters in the highest.
    let marks = merge_words(bytes, |word| {
        let high = word ^ HIGH_BITS;
        let ideographs = bytes_in(high, 0, 0x3f) | bytes_in(high, 0x64, 0x69);
        let common = bytes_in(word, b' ', b'~') | ideographs;
        (common ^ HIGH_BITS) | bytes_in(word, b' ', b' ') >> 7
    });
    let has_gap = || {
        let pairs = bytes.iter().zip(&bytes[1..]);
        pairs.fold(false, |gap, (a, b)| gap | ((*a == b' ') & (*b == b' ')))
    };
    marks == 0 || marks & HIGH_BITS == 0 && !has_gap()
}

/// Whether all bytes are in a range of ASCII that has `0`.
#[inline]
fn is_between<const LOW: u8, const HIGH: u8>(bytes: &[u8]) -> bool {
    // Sets the highest bit of each byte that is below or above the range, or not ASCII. Borrows
    // and carries only come from such bytes.
    let odd = |word: u64| {
        word | word.wrapping_sub(repeated(LOW)) | word.wrapping_add(repeated(0x7f - HIGH))
    };
    merge_words(bytes, odd) & HIGH_BITS == 0
}

/// The union of the marks of some words that together have all bytes, and perhaps the digit `0`.
/// Cells are short, so the end of a loop over their bytes could not be predicted.
#[inline(always)]
fn merge_words(bytes: &[u8], marks: impl Fn(u64) -> u64) -> u64 {
    if let Some((first, last)) = bytes.first_chunk::<8>().zip(bytes.last_chunk::<8>()) {
        let marks = |word: &[u8; 8]| marks(u64::from_le_bytes(*word));
        let middle = bytes[8..].split_last().map_or(&[][..], |(_, rest)| rest.as_chunks().0);
        return middle.iter().fold(marks(first) | marks(last), |all, word| all | marks(word));
    }
    if let Some((first, last)) = bytes.first_chunk::<4>().zip(bytes.last_chunk::<4>()) {
        let half = |part: &[u8; 4]| u64::from(u32::from_le_bytes(*part));
        return marks(half(first) << 32 | half(last));
    }
    let Some(last) = bytes.last() else { return 0 };
    let three = [bytes[0], bytes[bytes.len() / 2], *last];
    marks(three.into_iter().fold(repeated(b'0'), |word, byte| word << 8 | u64::from(byte)))
}

/// The highest bit of each byte of a word that is in a range of ASCII.
#[inline(always)]
fn bytes_in(word: u64, low: u8, high: u8) -> u64 {
    // Seven bits and what is added to them never carry into the next byte.
    let at_least = |least: u8| (word & !HIGH_BITS).wrapping_add(repeated(0x80 - least));
    at_least(low) & !at_least(high + 1) & !word & HIGH_BITS
}

const fn repeated(byte: u8) -> u64 {
    u64::from_le_bytes([byte; 8])
}

const HIGH_BITS: u64 = repeated(0x80);

/// Whether normalising would change nothing.
fn is_normal(text: &str) -> bool {
    let settled = |c: char| {
        matches!(
            c,
            '!'..='~' | '\u{4e00}'..='\u{9fff}' | '\u{ac00}'..='\u{d7a3}' | '\u{3001}' | '\u{3002}'
        )
    };
    if text.chars().all(|c| settled(c) || c == ' ') {
        return !text.contains("  ");
    }
    let same = |c: char| c == ' ' || !c.is_whitespace() && !is_invisible(c) && alike(c) == c;
    !text.contains("  ")
        && text.chars().all(same)
        && is_nfkc_quick(text.chars()) == IsNormalized::Yes
}

/// A single character for all that look the same: dashes, quotation marks, digits of other scripts,
/// and their separators.
fn alike(c: char) -> char {
    /// The zeros of other scripts: Arabic, Persian, the scripts of India from Devanagari to
    /// Malayalam, Thai, Lao, Tibetan, Burmese, Khmer, Mongolian.
    const ZEROS: [u32; 16] = [
        0x0660, 0x06f0, 0x0966, 0x09e6, 0x0a66, 0x0ae6, 0x0be6, 0x0c66, 0x0ce6, 0x0d66, 0x0e50,
        0x0ed0, 0x0f20, 0x1040, 0x17e0, 0x1810,
    ];
    match c {
        '\u{0}'..='\u{7e}' | '\u{4e00}'..='\u{9fff}' => c,
        '\u{2010}'..='\u{2015}' | '\u{2212}' | '\u{fe58}' | '\u{fe63}' | '\u{ff0d}' => '-',
        '\u{2018}' | '\u{2019}' | '\u{201b}' | '\u{2032}' | '\u{b4}' | '\u{2bc}' | '\u{ff07}' => {
            '\''
        }
        '\u{201c}' | '\u{201d}' | '\u{201f}' | '\u{ff02}' => '"',
        // Arabic signs: percent, decimal mark, thousands separator, comma.
        '\u{66a}' => '%',
        '\u{66b}' => '.',
        '\u{66c}' | '\u{60c}' => ',',
        '\u{7f}'..='\u{65f}' => c,
        _ => ZEROS
            .iter()
            .find_map(|zero| u32::from(c).checked_sub(*zero).filter(|digit| *digit < 10))
            .and_then(|digit| char::from_digit(digit, 10))
            .unwrap_or(c),
    }
}

/// Whether a character is invisible: control characters, marks of direction and joining, variation
/// selectors.
fn is_invisible(c: char) -> bool {
    match c {
        '\t'..='\r' | '\u{85}' => false,
        ' '..='~' | '\u{4e00}'..='\u{9fff}' => false,
        _ => {
            c.is_control()
                || matches!(
                    c,
                    '\u{ad}' | '\u{34f}' | '\u{61c}' | '\u{115f}' | '\u{1160}' | '\u{17b4}'
                        | '\u{17b5}'
                        | '\u{180b}'..='\u{180f}' | '\u{200b}'..='\u{200f}'
                        | '\u{202a}'..='\u{202e}'
                        | '\u{2060}'..='\u{206f}' | '\u{3164}' | '\u{fe00}'..='\u{fe0f}'
                        | '\u{feff}' | '\u{ffa0}'
                        | '\u{fff9}'..='\u{fffb}' | '\u{e0000}'..='\u{e0fff}'
                )
        }
    }
}

/// Whether a character is a raised, lowered or fraction digit. NFKC would turn it into a normal
/// one, but `10²` is not 102.
fn is_small(c: char) -> bool {
    matches!(
        c,
        '\u{b2}' | '\u{b3}' | '\u{b9}' | '\u{bc}'..='\u{be}' | '\u{2070}'..='\u{208e}'
            | '\u{2150}'..='\u{215f}' | '\u{2189}'
    )
}

/// The text without the characters by which spreadsheets keep a number as text.
fn undressed(text: &str) -> &str {
    let mut text = text.trim_matches(' ');
    loop {
        let inner = text
            .strip_prefix("=\"")
            .and_then(|rest| rest.strip_suffix('"'))
            .or_else(|| {
                text.strip_prefix('"')?.strip_suffix('"').filter(|inner| !inner.contains('"'))
            })
            .or_else(|| {
                text.strip_prefix(['\'', '`']).map(|rest| rest.strip_suffix('\'').unwrap_or(rest))
            });
        match inner {
            Some(inner) => text = inner.trim_matches(' '),
            None => return text,
        }
    }
}

/// The text without spaces between two ideographs.
fn joined(text: Cow<'_, str>) -> Cow<'_, str> {
    let han = |c: Option<char>| {
        c.is_some_and(|c| matches!(c, '\u{3400}'..='\u{4dbf}' | '\u{4e00}'..='\u{9fff}'))
    };
    let loose =
        |at: usize| han(text[..at].chars().next_back()) && han(text[at + 1..].chars().next());
    if !text.match_indices(' ').any(|(at, _)| loose(at)) {
        return text;
    }
    let joined =
        text.char_indices().filter(|(at, c)| *c != ' ' || !loose(*at)).map(|(_, c)| c).collect();
    Cow::Owned(joined)
}

/// Converts `1001.0`, `1,001` and `1001.` to `1001`.
fn whole_number(text: &str) -> Option<String> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    if !fraction.bytes().all(|b| b == b'0') {
        return None;
    }
    let mut groups = whole.split(',');
    let first = groups
        .next()
        .filter(|group| !group.is_empty() && group.bytes().all(|b| b.is_ascii_digit()))?;
    let mut digits = first.to_owned();
    for group in groups {
        if first.len() > 3 || group.len() != 3 || !group.bytes().all(|b| b.is_ascii_digit()) {
            return None;
        }
        digits.push_str(group);
    }
    (digits.len() < text.len()).then_some(digits)
}

fn is_uuid(bytes: &[u8]) -> bool {
    bytes.len() == 36
        && bytes.iter().enumerate().all(|(i, b)| match i {
            8 | 13 | 18 | 23 => *b == b'-',
            _ => b.is_ascii_hexdigit(),
        })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_cell_is_read_as_people_see_it() {
        for (cell, read) in [
            ("４．８９", "4.89"),
            ("\u{202a}13800138000\u{202c}", "13800138000"),
            ("'330106198410184225", "330106198410184225"),
            ("=\"330106198410184225\"", "330106198410184225"),
            ("\t00731\t", "00731"),
            ("`00731", "00731"),
            ("refuse\u{301}", "refusé"),
            ("ＮＯ", "NO"),
            ("John\u{a0}  Smith\r\n", "John Smith"),
            ("O\u{2019}Brien", "O'Brien"),
            ("\u{2212}5", "-5"),
            ("٠٧٣١", "0731"),
            ("٥٫٤", "5.4"),
            ("༢༠༢༤", "2024"),
            ("10² ", "10²"),
            ("ﾔﾏﾀﾞ", "ヤマダ"),
            ("艾滋病　", "艾滋病"),
            ("'", ""),
            ("\u{200b}", ""),
        ] {
            assert_eq!(text(cell), read, "{cell:?}");
        }
    }

    #[test]
    fn plain_text_is_not_copied() {
        for cell in ["", "a", "张伟", "C50.9", "2024-01-05", "12 Baker Street", " 男 ", "肺炎。"]
        {
            assert!(matches!(text(cell), Cow::Borrowed(_)), "{cell}");
        }
    }

    #[test]
    fn headers_that_read_the_same_are_the_same() {
        for (a, b) in [
            ("出生\n日期", "出生日期"),
            ("年 龄", "年龄"),
            ("住　院\r\n号", "住院号"),
            ("\u{feff}姓名", "姓名"),
            ("date of\nbirth", "date of birth"),
            ("体重（kg）", "体重(kg)"),
            ("Pre\u{301}nom", "Prénom"),
            ("姓名：", "姓名"),
        ] {
            assert!(same_header(a, b), "{a:?}");
        }
        assert!(!same_header("name", "Name"));
    }

    #[test]
    fn one_person_has_one_identity_however_a_program_saved_it() {
        for (a, b) in [
            ("1001", "1001.0"),
            ("1001", "1,001"),
            ("11010519491231002X", "110105 19491231 002x"),
            ("9F8B7A3C-0000-4000-8000-00000000000A", "9f8b7a3c-0000-4000-8000-00000000000a"),
            ("{9F8B7A3C-0000-4000-8000-00000000000A}", "9f8b7a3c-0000-4000-8000-00000000000a"),
            ("张伟", "张　伟"),
            ("P-17", "'P-17"),
        ] {
            assert_eq!(identity(a), identity(b), "{a}");
        }
        for (a, b) in
            [("1001", "01001"), ("10.01", "1001"), ("1,01", "101"), ("A-1", "A1"), ("p1", "P1")]
        {
            assert_ne!(identity(a), identity(b), "{a}");
        }
    }

    #[test]
    fn values_that_say_the_same_are_one_and_what_is_missing_is_none() {
        for (a, b) in [
            ("HIV", "hiv"),
            ("艾滋病", "艾滋病 "),
            ("艾滋病", "艾滋病。"),
            ("ÉPILEPSIE", "e\u{301}pilepsie"),
        ] {
            assert_eq!(meaning(a), meaning(b), "{a}");
        }
        for missing in
            ["", " ", "不详", "NA", "ｎ/ａ", ".", "#REF!", "#DIV/0!", "#NAME?", "#NV", "########"]
        {
            assert_eq!(meaning(missing), "", "{missing:?}");
        }
        for said in ["#3", "# 1 priority!", "refused", "0"] {
            assert_ne!(meaning(said), "", "{said}");
        }
        assert_ne!(meaning("C50"), meaning("C51"));
    }

    proptest! {
        #[test]
        fn reading_twice_is_reading_once(
            cell in "\\PC{0,12}|[ '\"=`\\t\u{a0}\u{200b}\u{301}a1，１]{0,12}"
        ) {
            let once = text(&cell).into_owned();
            prop_assert_eq!(&text(&once), &once);
        }

        #[test]
        fn words_of_bytes_tell_what_single_bytes_tell(
            cell in "[!-~]{0,20}[\\x00-\u{ff}]?[!-~]{0,20}"
        ) {
            prop_assert_eq!(
                is_between::<b'!', b'~'>(cell.as_bytes()),
                cell.bytes().all(|b| b.is_ascii_graphic())
            );
        }

        #[test]
        fn words_of_bytes_find_the_common_characters(cell in "[ a张]{0,12}\\PC[ a张]{0,12}") {
            let is_usual = |b| matches!(b, 0x20..=0x7e | 0x80..=0xbf | 0xe4..=0xe9);
            let expected = cell.bytes().all(is_usual) && !cell.contains("  ");
            prop_assert_eq!(is_common(cell.as_bytes()), expected);
        }

        #[test]
        fn a_code_is_its_own_identity(cell in "[0-w]{0,24}") {
            prop_assert_eq!(identity(&cell), read_identity(&cell));
        }

        #[test]
        fn what_is_plain_needs_no_change(cell in "[ -~\u{4e00}-\u{9fff}]{0,12}") {
            if is_plain(cell.as_bytes()) {
                prop_assert!(is_normal(&cell));
                prop_assert_eq!(undressed(&cell), &cell);
            }
        }
    }
}
