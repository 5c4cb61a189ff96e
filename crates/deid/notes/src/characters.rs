//! The simplified forms and the pinyin of Chinese characters. `characters.py` builds the tables.

use std::borrow::Cow;
use std::sync::LazyLock;

use medveil_identifiers::char_set::any_ideograph;

static SIMPLIFIED: LazyLock<CharacterMap<char>> = LazyLock::new(|| {
    let mut pairs = include_str!("words/simplified.txt").lines().flat_map(str::chars);
    CharacterMap::new(std::iter::from_fn(|| pairs.next().zip(pairs.next())).collect())
});

/// Whether [`simplify`] changes a text.
pub(crate) fn has_traditional(text: &str) -> bool {
    has_traditional_or(text, |_| false)
}

/// The same, or whether the code of one of its common ideographs passes a test.
#[inline]
pub(crate) fn has_traditional_or(text: &str, test: impl Fn(usize) -> bool) -> bool {
    let forms = &*SIMPLIFIED;
    any_ideograph(text, |code| forms.has(code.into()) || test(code.into()))
}

/// A text in simplified characters. It has the offsets of the original.
#[inline]
pub(crate) fn simplify(text: &str) -> Cow<'_, str> {
    if !has_traditional(text) {
        return text.into();
    }
    // Both forms have the same length in UTF-8.
    text.chars().map(|c| SIMPLIFIED.get(c).last().unwrap_or(c)).collect()
}

/// The readings of a simplified character, without tones. `ü` is written in all its usual ways.
pub(crate) fn pinyin(c: char) -> impl Iterator<Item = &'static str> {
    static READINGS: LazyLock<CharacterMap<&str>> = LazyLock::new(|| {
        let mut readings = Vec::new();
        let lines = include_str!("words/pinyin.txt").lines();
        for (syllable, characters) in lines.filter_map(|line| line.split_once(' ')) {
            let spellings: &[&str] = match syllable {
                "lv" => &["lv", "lu", "lyu"],
                "nv" => &["nv", "nu", "nyu"],
                "lve" => &["lve", "lue"],
                _ => &[syllable],
            };
            for spelling in spellings {
                readings.extend(characters.chars().map(|c| (c, *spelling)));
            }
        }
        CharacterMap::new(readings)
    });
    READINGS.get(c)
}

/// The values of some characters. A bitmap that fits the fastest cache rejects all others.
struct CharacterMap<T> {
    present: Vec<u64>,
    /// In ascending order.
    entries: Vec<(char, T)>,
}

impl<T: Copy + Ord> CharacterMap<T> {
    fn new(mut entries: Vec<(char, T)>) -> Self {
        entries.sort_unstable();
        let mut present = vec![0; entries.last().map_or(0, |(c, _)| *c as usize / 64 + 1)];
        entries.iter().for_each(|(c, _)| present[*c as usize / 64] |= 1 << (*c as usize % 64));
        Self { present, entries }
    }

    #[inline]
    fn has(&self, code: usize) -> bool {
        self.present.get(code / 64).is_some_and(|word| word >> (code % 64) & 1 == 1)
    }

    /// In ascending order.
    fn get(&self, c: char) -> impl Iterator<Item = T> {
        let entries = if self.has(c as usize) { &self.entries[..] } else { &[] };
        let rest = &entries[entries.partition_point(|(own, _)| *own < c)..];
        rest.iter().take_while(move |(own, _)| *own == c).map(|(_, value)| *value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_traditional_character_is_simplified_in_place() {
        for (traditional, _) in &SIMPLIFIED.entries {
            let text = format!("CT，𠀀见{traditional}");
            assert!(has_traditional(&text) && simplify(&text).len() == text.len());
        }
        assert_eq!(simplify("張醫生 ok"), "张医生 ok");
    }
}
