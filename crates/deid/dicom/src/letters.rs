//! The character sets of a data set, from its Specific Character Set (DICOM PS3.3, C.12.1.1.2;
//! PS3.5, 6.1).
//!
//! Values that a plan keeps are never decoded. Values that it reads are decoded, with the escape
//! sequences of ISO 2022 if the file names several sets. New values are written in one of the sets
//! that the file names.

use std::borrow::Cow;

use encoding_rs::{
    EUC_JP, EUC_KR, Encoding, GB18030, GBK, ISO_8859_2, ISO_8859_3, ISO_8859_4, ISO_8859_5,
    ISO_8859_6, ISO_8859_7, ISO_8859_8, ISO_8859_15, SHIFT_JIS, UTF_8, WINDOWS_874, WINDOWS_1252,
    WINDOWS_1254,
};

const ESCAPE: u8 = 0x1b;

/// A character set beyond ASCII.
#[derive(Debug, PartialEq, Eq)]
struct Set {
    /// The number of its ISO registration, or its name.
    name: &'static str,
    letters: &'static Encoding,
    /// The sequence that switches to this set, without the escape byte; empty if there is none.
    escape: &'static [u8],
    /// Whether its characters are written as pairs of ASCII bytes.
    ascii_pairs: bool,
}

const fn set(name: &'static str, letters: &'static Encoding, escape: &'static [u8]) -> Set {
    Set { name, letters, escape, ascii_pairs: false }
}

/// Every set of the standard.
static SETS: [Set; 20] = [
    set("100", WINDOWS_1252, b"-A"),
    set("101", ISO_8859_2, b"-B"),
    set("109", ISO_8859_3, b"-C"),
    set("110", ISO_8859_4, b"-D"),
    set("144", ISO_8859_5, b"-L"),
    set("127", ISO_8859_6, b"-G"),
    set("126", ISO_8859_7, b"-F"),
    set("138", ISO_8859_8, b"-H"),
    set("148", WINDOWS_1254, b"-M"),
    set("203", ISO_8859_15, b"-b"),
    set("166", WINDOWS_874, b"-T"),
    set("13", SHIFT_JIS, b")I"),
    set("149", EUC_KR, b"$)C"),
    set("58", GBK, b"$)A"),
    Set { name: "87", letters: EUC_JP, escape: b"$B", ascii_pairs: true },
    Set { name: "159", letters: EUC_JP, escape: b"$(D", ascii_pairs: true },
    set("192", UTF_8, b""),
    set("GB18030", GB18030, b""),
    set("GBK", GBK, b""),
    set("6", UTF_8, b""),
];

/// The sets that a data set names.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Letters {
    /// The first set applies at the beginning of a value. An empty list means ASCII.
    sets: Vec<&'static Set>,
}

impl Letters {
    /// The sets that a value of Specific Character Set names; `None` if one of them is unknown.
    pub fn of(named: &[u8]) -> Option<Letters> {
        let named = std::str::from_utf8(named).ok()?;
        let names: Vec<&str> =
            named.split('\\').map(|name| name.trim_matches([' ', '\0'])).collect();
        let mut sets = Vec::new();
        for name in names.iter().copied() {
            // Many systems write other characters between the parts of the name.
            let number = name.rsplit([' ', '_', '-']).next().unwrap_or_default();
            let wanted = if name.starts_with("GB") { name } else { number };
            match SETS.iter().find(|set| set.name == wanted) {
                Some(set) => sets.push(set),
                None if name.is_empty() => sets.push(&SETS[SETS.len() - 1]),
                None => return None,
            }
        }
        Some(Letters { sets })
    }

    /// The text of a value; `None` if it is not valid in the named sets.
    pub fn read<'a>(&self, value: &'a [u8]) -> Option<Cow<'a, str>> {
        if value.is_ascii() && !value.contains(&ESCAPE) {
            return std::str::from_utf8(value).ok().map(Cow::Borrowed);
        }
        let first = self.sets.first().copied();
        if !value.contains(&ESCAPE) {
            let found = match first {
                Some(set) if set.name != "6" => decode(set, value),
                _ => None,
            };
            // Some systems name no set, or the wrong one. So UTF-8 and GB 18030 are tried.
            return found
                .or_else(|| std::str::from_utf8(value).ok().map(Cow::Borrowed))
                .or_else(|| decode(&SETS[17], value));
        }
        let (mut text, mut high, mut low) = (String::new(), first, None);
        let mut rest = value;
        while !rest.is_empty() {
            if let Some(escape) = rest.strip_prefix(&[ESCAPE]) {
                let found = SETS
                    .iter()
                    .find(|set| !set.escape.is_empty() && escape.starts_with(set.escape));
                rest = match found {
                    Some(set) if set.ascii_pairs => {
                        low = Some(set);
                        &escape[set.escape.len()..]
                    }
                    Some(set) => {
                        high = Some(set);
                        &escape[set.escape.len()..]
                    }
                    // ASCII, and the Japanese set that hardly differs from it.
                    None if escape.starts_with(b"(") => {
                        low = None;
                        escape.get(2..)?
                    }
                    None => return None,
                };
                continue;
            }
            let end = memchr::memchr(ESCAPE, rest).unwrap_or(rest.len());
            let (run, after) = rest.split_at(end);
            match low {
                None => text.push_str(&decode(high.unwrap_or(&SETS[0]), run)?),
                Some(set) => text.push_str(&decode_ascii_pairs(set, run)?),
            }
            rest = after;
        }
        Some(text.into())
    }

    /// The bytes of a text; `None` if a character is in no set of the file.
    pub fn write<'a>(&self, text: &'a str) -> Option<Cow<'a, [u8]>> {
        if text.is_ascii() {
            return Some(Cow::Borrowed(text.as_bytes()));
        }
        let mut out = Vec::with_capacity(text.len());
        let mut rest = text;
        while let Some(next) = rest.chars().next() {
            let end = rest.find(|c: char| c.is_ascii() != next.is_ascii()).unwrap_or(rest.len());
            let (run, after) = rest.split_at(end);
            if next.is_ascii() {
                out.extend_from_slice(run.as_bytes());
            } else {
                let found = self.sets.iter().enumerate().find_map(|(at, set)| {
                    // The set `6` (ISO 646) has only ASCII.
                    let (bytes, _, faulty) = set.letters.encode(run);
                    (set.name != "6" && !faulty).then_some((at, set, bytes))
                });
                let (at, set, bytes) = found?;
                if at > 0 {
                    out.push(ESCAPE);
                    out.extend_from_slice(set.escape);
                }
                if set.ascii_pairs {
                    out.extend(bytes.iter().map(|byte| byte & 0x7f));
                    out.extend_from_slice(b"\x1b(B");
                } else {
                    out.extend_from_slice(&bytes);
                }
            }
            rest = after;
        }
        Some(out.into())
    }
}

fn decode<'a>(set: &Set, bytes: &'a [u8]) -> Option<Cow<'a, str>> {
    set.letters.decode_without_bom_handling_and_without_replacement(bytes)
}

/// Decodes pairs of ASCII bytes. With their high bits set, they are the pairs of EUC.
fn decode_ascii_pairs(set: &Set, run: &[u8]) -> Option<String> {
    let mut bytes = Vec::with_capacity(run.len() * 3 / 2);
    for pair in run.chunks(2) {
        if set.name == "159" {
            bytes.push(0x8f);
        }
        bytes.extend(pair.iter().map(|byte| byte | 0x80));
    }
    decode(set, &bytes).map(Cow::into_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_read_and_written_in_the_letters_that_are_named() {
        for (named, name, bytes) in [
            ("ISO_IR 192", "王^小东", "王^小东".as_bytes()),
            ("GB18030", "王^小东", b"\xcd\xf5^\xd0\xa1\xb6\xab"),
            ("GBK", "王^小东", b"\xcd\xf5^\xd0\xa1\xb6\xab"),
            ("ISO_IR 100", "Müller", b"M\xfcller"),
            ("\\ISO 2022 IR 58", "王^小东", b"\x1b$)A\xcd\xf5^\x1b$)A\xd0\xa1\xb6\xab"),
            ("\\ISO 2022 IR 149", "김^희중", b"\x1b$)C\xb1\xe8^\x1b$)C\xc8\xf1\xc1\xdf"),
            ("\\ISO 2022 IR 87", "山田^太郎", b"\x1b$B;3ED\x1b(B^\x1b$BB@O:\x1b(B"),
        ] {
            let letters = Letters::of(named.as_bytes()).unwrap();
            assert_eq!(letters.read(bytes).as_deref(), Some(name), "{named}");
            assert_eq!(letters.write(name).as_deref(), Some(bytes), "{named}");
        }
        assert_eq!(Letters::default().write("王"), None);
        assert_eq!(Letters::of(b"KLINGON"), None);
    }
}
