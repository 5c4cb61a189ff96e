//! Finds Chinese that an earlier program decoded in the wrong character set.
//!
//! No other rule can read such text, but a recipient can restore it with all its names.
//!
//! | written in | decoded as | 张伟 becomes |
//! |---|---|---|
//! | UTF-8 | Latin-1 or Windows-1252 | `å¼ ä¼Ÿ` |
//! | GBK | the same | `ÕÅÎ°` |
//! | UTF-8 | GBK | `寮犱紵` |

use std::collections::BTreeSet;
use std::sync::LazyLock;

use encoding_rs::{GBK, WINDOWS_1252};
use medveil_identifiers::char_set::{CharSet, bytes_until, bytes_while};
use medveil_identifiers::name::is_han;

use crate::{Finding, Kind, Reason};

/// The lines with garbled Chinese. Their numbers go too, because the labels are unreadable.
pub(crate) fn find(text: &str) -> Vec<Finding> {
    let (mut found, bytes, mut end) = (Vec::new(), text.as_bytes(), 0);
    while end < text.len() {
        let run = end + bytes_until(&bytes[end..], [0x80..=0xff]);
        end = run + bytes_while(&bytes[run..], [0x80..=0xff]);
        if is_garbled(&text[run..end]) {
            let start = text[..run].rfind('\n').map_or(0, |at| at + 1);
            let line = text[start..].split('\n').next().unwrap_or_default();
            end = start + line.trim_end_matches('\r').len();
            found.push(Finding { kind: Kind::FreeText, start, end, reason: Reason::Form });
        }
    }
    found
}

/// Whether a run of characters beyond ASCII was at least two Chinese characters. One alone may be
/// French, such as `é` before a no-break space and `»`.
fn is_garbled(run: &str) -> bool {
    let Some(first) = run.chars().next() else { return false };
    if u8::try_from(first).is_ok() {
        let bytes = Vec::from_iter(run.chars().map(western_byte));
        return has_chinese_in_utf8(&bytes) || bytes.windows(4).any(is_chinese_in_gbk);
    }
    if !UTF8_STARTS_AS_GBK.contains(first) {
        return false;
    }
    let (bytes, ..) = GBK.encode(&run[..run.floor_char_boundary(24)]);
    // GBK damages the last of an odd number of characters, so a mark may count as one of the two.
    let start = bytes.utf8_chunks().next().map_or("", |start| start.valid());
    start.chars().filter(|letter| letter.len_utf8() == 3).count() >= 2 && start.contains(is_han)
}

/// The byte that Latin-1 or Windows-1252 decodes as `letter`, or `?`.
fn western_byte(letter: char) -> u8 {
    u8::try_from(letter).unwrap_or_else(|_| {
        match *WINDOWS_1252.encode(letter.encode_utf8(&mut [0; 4])).0 {
            [byte] => byte,
            _ => b'?',
        }
    })
}

fn has_chinese_in_utf8(bytes: &[u8]) -> bool {
    let letters = bytes.utf8_chunks().flat_map(|chunk| chunk.valid().chars());
    letters.filter(|letter| is_han(*letter)).nth(1).is_some()
}

/// Whether four bytes are two characters of GB 2312. Repeated signs, such as `××××`, are not.
fn is_chinese_in_gbk(bytes: &[u8]) -> bool {
    matches!(bytes, [0xb0..=0xf7, 0xa1..=0xfe, 0xb0..=0xf7, 0xa1..=0xfe])
        && BTreeSet::from_iter(bytes).len() > 2
}

/// How GBK decodes the first two bytes that Chinese characters and marks have in UTF-8.
/// These characters are rare, so real text is seldom examined further.
static UTF8_STARTS_AS_GBK: LazyLock<CharSet> = LazyLock::new(|| {
    let leads = (0xe2..=0xe9).chain([0xef]);
    let pairs = leads.flat_map(|lead| (0x80..=0xbf).flat_map(move |next| [lead, next]));
    let bytes = Vec::from_iter(pairs);
    CharSet::of(&GBK.decode_without_bom_handling(&bytes).0)
});

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Cleaner, Tags};

    /// A text after each wrong decoding.
    fn garbled(text: &str) -> [String; 4] {
        [
            text.bytes().map(char::from).collect(),
            WINDOWS_1252.decode(text.as_bytes()).0.into(),
            WINDOWS_1252.decode(&GBK.encode(text).0).0.into(),
            GBK.decode(text.as_bytes()).0.into(),
        ]
    }

    #[test]
    fn a_garbled_line_is_removed_whole_and_other_lines_stay() {
        let cleaner = Cleaner::default();
        for line in ["张伟", "①张伟", "男，李秀英陪同，住院号 4711", "BP 120/80 （王芳查房）"]
        {
            for line in garbled(line) {
                let mut out = String::new();
                cleaner.clean(&format!("no pain\r\n{line}\r\nno rash"), &[], &Tags, &mut out);
                let tags = ["[free-text]", "[自由文本]"];
                assert!(
                    tags.iter().any(|tag| out == format!("no pain\r\n{tag}\r\nno rash")),
                    "{out}"
                );
            }
        }
    }

    #[test]
    fn accents_signs_and_rare_characters_are_not_garbled() {
        for text in [
            "Größe 180 cm, Ødegård, AVALIAÇÃO, jäääär, þýðing",
            "«\u{a0}café\u{a0}» et «\u{a0}thé\u{a0}»",
            "37.5°±0.2, 5×10²/µL, ××××, ±±±±",
            "溲黄，涔涔汗出，桡骨骨折，枸橼酸，铋剂，锂盐。",
        ] {
            assert_eq!(find(text), [], "{text}");
        }
    }
}
