//! The word lists: everyday English, names, places, and medicine in both languages.
//!
//! In each file, a heading such as `#drug` gives the class of the words below it. `vocabularies.py`
//! builds `general_en`, `proper_en` and `medical_*` from the vocabularies that NOTICE credits. A
//! language model wrote `context_*` and `stock_zh` from general knowledge.

use std::cell::Cell;
use std::sync::LazyLock;

use medveil_identifiers::name::is_han;

use crate::token::{Sort, Token};
use crate::word_table::WordTable;

/// The classes of a word, as bits.
pub(crate) type Classes = u32;

macro_rules! classes {
    ($($(#[$doc:meta])* $name:ident = $bit:literal,)*) => {
        $($(#[$doc])* pub(crate) const $name: Classes = 1 << $bit;)*
        const HEADINGS: &[(&str, Classes)] = &[$((stringify!($name), $name)),*];
    };
}

classes! {
    /// Among the 12,000 most frequent English words.
    FREQUENT = 0,
    /// Any other word of a general dictionary.
    WORD = 1,
    /// A word of a medical vocabulary, which may be an eponym.
    TERM = 2,
    DRUG = 3,
    /// A frequent given name.
    GIVEN = 4,
    /// A frequent surname.
    SURNAME = 5,
    /// A less frequent name.
    NAME = 6,
    /// A city, state or country. `_` joins its words.
    PLACE = 7,
    /// An article, pronoun, preposition or the like.
    FUNCTION = 8,
    /// Precedes a name: `Dr`.
    TITLE = 9,
    /// Follows a name: `RN`.
    DEGREE = 10,
    /// The label of a field that holds a name: `Surgeon`.
    ROLE = 11,
    RELATIVE = 12,
    /// Precedes `by` and a name: `dictated`.
    SIGNING = 13,
    /// Follows an eponym or a brand: `sign`, `forceps`.
    HEAD = 14,
    /// Ends the name of an organisation: `Hospital`.
    FACILITY = 15,
    /// A word of headings and departments, which every hospital has.
    SERVICE = 16,
    STREET = 17,
    UNIT = 18,
    /// Makes `4/5` a score.
    SCORE = 19,
    /// Makes `4/5` a date.
    DATED = 20,
    /// The label of an identifying number.
    NUMBER = 21,
    /// The label of a long number that identifies nobody: `SNOMED`.
    CODE = 22,
}

pub(crate) const EVERYDAY: Classes = FREQUENT | WORD | FUNCTION;
pub(crate) const MEDICAL: Classes = TERM | DRUG;
pub(crate) const ANY_NAME: Classes = GIVEN | SURNAME | NAME;

static ENGLISH: &str = concat!(
    include_str!("words/general_en.txt"),
    include_str!("words/proper_en.txt"),
    include_str!("words/medical_en.txt"),
    include_str!("words/context_en.txt"),
);
static CHINESE: &str =
    concat!(include_str!("words/medical_zh.txt"), include_str!("words/context_zh.txt"));
static STOCK_PHRASES: &str = include_str!("words/stock_zh.txt");

static ENGLISH_TABLE: LazyLock<WordTable> = LazyLock::new(|| table(ENGLISH));

/// The words of both languages under a heading, such as `drug` or `surname`, for training text.
pub fn words_under(heading: &str) -> Vec<&'static str> {
    let all = sections(ENGLISH).chain(sections(CHINESE));
    let chosen = all.filter(|(name, _)| *name == heading);
    chosen.flat_map(|(_, words)| words.split_ascii_whitespace()).collect()
}

/// The classes of each token. All words of `Salt Lake City` are places.
pub(crate) fn classify(text: &str, tokens: &[Token]) -> Vec<Classes> {
    let (mut classes, mut capitals) = (vec![0; tokens.len()], 0);
    for (at, token) in tokens.iter().enumerate() {
        if token.sort != Sort::Word {
            capitals = 0;
            continue;
        }
        let word = &text[token.start..token.end];
        classes[at] = match english(word) {
            0 if has_medical_ending(word) => TERM,
            listed
                if listed & ANY_NAME != 0 && ends_compound(&text[..token.start], word, listed) =>
            {
                listed & !ANY_NAME | FREQUENT
            }
            listed => listed,
        };
        capitals = if token.first.is_ascii_uppercase() { capitals + 1 } else { 0 };
        for first in at + 1 - capitals.min(3)..at {
            let place = english(&text[tokens[first].start..token.end]);
            classes[first..=at].iter_mut().for_each(|class| *class |= place);
        }
    }
    classes
}

/// Whether a word that is also a name ends `16/min`, `X-Ray` or `anti-Jo`.
fn ends_compound(before: &str, word: &str, classes: Classes) -> bool {
    if classes & UNIT != 0 {
        let before = before.trim_end_matches(' ');
        return before.ends_with('/')
            || word.starts_with(char::is_lowercase) && before.ends_with(char::is_numeric);
    }
    let prefix =
        before.strip_suffix('-').and_then(|rest| rest.rsplit(|c: char| !c.is_alphabetic()).next());
    prefix.is_some_and(|prefix| ["x", "anti"].iter().any(|own| own.eq_ignore_ascii_case(prefix)))
}

/// Medicine coins more words than any list has.
fn has_medical_ending(word: &str) -> bool {
    const ENDINGS: [&str; 36] = [
        "tomy", "plasty", "pexy", "rrhaphy", "scopy", "scope", "scopic", "graphy", "graphic",
        "ogram", "ograms", "itis", "pathy", "emia", "algia", "plasia", "megaly", "lysis", "genic",
        "cyte", "meter", "ation", "ically", "ially", "ively", "ative", "icular", "ized", "umab",
        "imab", "tinib", "mycin", "cillin", "azole", "statin", "ology",
    ];
    word.len() > 7
        && ENDINGS.iter().any(|ending| {
            word.as_bytes()[word.len() - ending.len()..].eq_ignore_ascii_case(ending.as_bytes())
        })
}

/// The classes of an English word in any letter case, or of a place with spaces in its name.
pub(crate) fn english(word: &str) -> Classes {
    thread_local! {
    /// Recent short words. The whole table is far too large for the processor's cache.
    static RECENT: Vec<Cell<(u64, Classes)>> = vec![Cell::default(); 1 << 12];
    }
    let (letters, are_letters) =
        word.bytes().fold((0_u64, true), |(letters, are_letters), byte| {
            (letters << 5 | u64::from(byte & 31), are_letters & byte.is_ascii_alphabetic())
        });
    if word.len() > 12 || !are_letters {
        return look_up(word);
    }
    RECENT.with(|recent| {
        let slot = &recent[(letters.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 52) as usize];
        if slot.get().0 != letters {
            slot.set((letters, look_up(word)));
        }
        slot.get().1
    })
}

fn look_up(word: &str) -> Classes {
    // Chinese text never needs the table.
    if word.starts_with(is_han) {
        return 0;
    }
    let mut key = [0; 32];
    let Some(key) = key.get_mut(..word.len()) else { return 0 };
    for (to, byte) in key.iter_mut().zip(word.bytes()) {
        *to = if byte == b' ' { b'_' } else { byte.to_ascii_lowercase() };
    }
    ENGLISH_TABLE.classes(key)
}

/// All English words with their classes, in no particular order.
pub(crate) fn english_words() -> impl Iterator<Item = (&'static [u8], Classes)> {
    ENGLISH_TABLE.words()
}

/// Whether a whole text is a Chinese medical term.
pub(crate) fn is_chinese(term: &str) -> bool {
    static TABLE: LazyLock<WordTable> = LazyLock::new(|| table(CHINESE));
    TABLE.classes(term.as_bytes()) != 0
}

/// Whether a whole text is a phrase of Chinese admission records, or of traditional medicine.
pub(crate) fn is_stock_phrase(phrase: &str) -> bool {
    static TABLE: LazyLock<WordTable> = LazyLock::new(|| table(STOCK_PHRASES));
    TABLE.classes(phrase.as_bytes()) != 0
}

/// `false` if a text begins with no Chinese term and no stock phrase.
#[inline]
pub(crate) fn may_begin_chinese(text: &str) -> bool {
    /// A Bloom filter of the first two characters of each, or its only one.
    static STARTS: LazyLock<Vec<u64>> = LazyLock::new(|| {
        let mut starts = vec![0; 1 << 11];
        for (word, _) in words(CHINESE).chain(words(STOCK_PHRASES)) {
            let [_, at] = start_hashes(word);
            starts[at / 64] |= 1 << (at % 64);
        }
        starts
    });
    let starts = &*STARTS;
    start_hashes(text).into_iter().any(|at| starts[at / 64] >> (at % 64) & 1 == 1)
}

/// Hashes of 17 bits: of the first character of a text, and of the first two.
#[inline]
fn start_hashes(text: &str) -> [usize; 2] {
    let mut codes = text.chars().map(u32::from);
    let (first, second) = (codes.next().unwrap_or(0), codes.next().unwrap_or(0));
    [first, first ^ second << 16].map(|key| (key.wrapping_mul(0x9e37_79b1) >> 15) as usize)
}

fn sections(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.split('#').filter_map(|section| section.split_once(char::is_whitespace))
}

fn words(text: &str) -> impl Iterator<Item = (&str, Classes)> {
    sections(text).flat_map(|(heading, words)| {
        words.split_ascii_whitespace().zip(std::iter::repeat(class(heading)))
    })
}

fn class(heading: &str) -> Classes {
    let listed = HEADINGS.iter().find(|(name, _)| name.eq_ignore_ascii_case(heading));
    listed.map_or(0, |(_, class)| *class)
}

fn table(text: &'static str) -> WordTable {
    WordTable::new(text, words(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_listed_word_is_found_and_passes_the_filter() {
        assert!(
            words(ENGLISH).all(|(word, class)| ENGLISH_TABLE.classes(word.as_bytes()) & class != 0)
        );
        assert!(words(CHINESE).all(|(word, _)| is_chinese(word) && may_begin_chinese(word)));
        for (word, _) in words(STOCK_PHRASES) {
            assert!(is_stock_phrase(word) && may_begin_chinese(&format!("{word}。")));
        }
    }

    #[test]
    fn every_heading_is_a_class_and_a_word_may_have_several() {
        assert!(sections(ENGLISH).chain(sections(CHINESE)).all(|(name, _)| class(name) != 0));
        assert_eq!(english("WHITE"), FREQUENT | SURNAME);
        assert_eq!(english("San Diego"), PLACE);
        assert!(is_chinese("奥沙利铂") && !is_chinese("张建国"));
    }
}
