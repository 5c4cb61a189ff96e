//! Names in zip archives from Western European Windows, which writes them in code page 850.
//!
//! An archive does not state its code page, and most such names are valid GBK, too. They are listed
//! as GBK, and a run corrects them once it knows its sources.

use std::collections::BTreeMap;

/// Corrections of names: the beginning of each as it was listed, and as it is meant.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MisreadNames(BTreeMap<String, String>);

impl MisreadNames {
    /// Adds a name. Its end is left out, since a source may have another extension than its file.
    pub(super) fn add(&mut self, listed: &str, meant: &str) {
        let end = |name: &str| name.len() - name.trim_end_matches(|c: char| c.is_ascii()).len();
        let shared = end(listed).min(end(meant));
        let start = |name: &str| name[..name.len() - shared].to_owned();
        self.0.insert(start(listed), start(meant));
    }

    /// Corrects the name of a source, which may be a part of a listed file.
    pub(super) fn correct(&self, name: &mut String) {
        let ends = name.char_indices().rev().map(|(at, letter)| at + letter.len_utf8());
        let found = ends.filter_map(|end| Some((end, self.0.get(&name[..end])?))).next();
        if let Some((end, meant)) = found {
            name.replace_range(..end, meant);
        }
    }
}

/// Whether a name is in code page 850: it has only single or paired accented letters, beside ASCII
/// letters. Chinese names have longer runs, or a character of GB 2312.
pub(super) fn is_western(name: &[u8]) -> bool {
    let mut words = name.split(|byte| byte.is_ascii() && !byte.is_ascii_alphabetic());
    words.all(|word| {
        word.split(u8::is_ascii).all(|run| match run {
            [] => true,
            [0xb0..=0xf7, 0xa1..=0xfe] | [_, _, _, ..] => false,
            _ => run.len() < word.len() && decode(run).chars().all(char::is_alphabetic),
        })
    })
}

pub(super) fn decode(name: &[u8]) -> String {
    let letter = |byte: &u8| match byte.checked_sub(0x80) {
        Some(at) => UPPER_HALF.chars().nth(at.into()).unwrap_or(char::REPLACEMENT_CHARACTER),
        None => char::from(*byte),
    };
    name.iter().map(letter).collect()
}

/// The characters of the bytes 0x80 to 0xFF.
const UPPER_HALF: &str = "ÇüéâäàåçêëèïîìÄÅÉæÆôöòûùÿÖÜø£Ø×ƒ\
    áíóúñÑªº¿®¬½¼¡«»░▒▓│┤ÁÂÀ©╣║╗╝¢¥┐\
    └┴┬├─┼ãÃ╚╔╩╦╠═╬¤ðÐÊËÈıÍÎÏ┘┌█▄¦Ì▀\
    ÓßÔÒõÕµþÞÚÛÙýÝ¯´\u{ad}±‗¾¶§÷¸°¨·¹³²■\u{a0}";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn western_names_are_told_from_chinese_ones() {
        assert_eq!(UPPER_HALF.chars().count(), 128);
        for (name, meant) in
            [(&b"Gr\x94\xe1e.csv"[..], "Größe.csv"), (b"Interna\x87\xc6o", "Internação")]
        {
            assert!(is_western(name) && decode(name) == meant, "{meant}");
        }
        for name in ["检验.csv", "CT表.csv", "檢驗結果.csv", "2024年.csv"] {
            assert!(!is_western(&encoding_rs::GBK.encode(name).0), "{name}");
        }
    }
}
