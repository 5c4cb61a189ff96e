//! Compares the start or the end of a text with the words of a list.
//!
//! Most words do not match. One byte shows that without a call of `memcmp`, which would take most
//! of the time. It is the last byte, because many ideographs share their first.

/// Words of at least three bytes. Most texts are rejected by one character, without a look at them.
pub struct Affixes {
    words: &'static [&'static str],
    /// Bloom filters of the first three bytes of each word, and of the last three.
    filters: [[u64; 16]; 2],
}

impl Affixes {
    /// # Panics
    /// If a word is shorter.
    pub const fn of(words: &'static [&'static str]) -> Affixes {
        let (mut filters, mut at) = ([[0; 16]; 2], 0);
        while at < words.len() {
            let word = words[at].as_bytes();
            let first = slot(*word.first_chunk().expect("a word has three bytes"));
            let last = slot(*word.last_chunk().expect("a word has three bytes"));
            filters[0][first / 64] |= 1 << (first % 64);
            filters[1][last / 64] |= 1 << (last % 64);
            at += 1;
        }
        Affixes { words, filters }
    }

    /// Whether a text begins with one of the words.
    #[inline]
    pub fn begins(&self, text: &str) -> bool {
        may_have(&self.filters[0], text.as_bytes().first_chunk())
            && self.words.iter().any(|word| starts_with(text, word))
    }

    /// Whether a text ends with one of the words.
    #[inline]
    pub fn ends(&self, text: &str) -> bool {
        may_have(&self.filters[1], text.as_bytes().last_chunk())
            && self.words.iter().any(|word| ends_with(text, word))
    }
}

/// Like [`str::trim_end_matches`], which prepares a search. The word must not be empty.
#[inline]
pub fn trim_end<'a>(mut text: &'a str, word: &str) -> &'a str {
    while let Some(rest) = strip_suffix(text, word) {
        text = rest;
    }
    text
}

/// Like [`str::strip_prefix`].
#[inline]
pub fn strip_prefix<'a>(text: &'a str, word: &str) -> Option<&'a str> {
    let may_match = text.as_bytes().get(..word.len())?.last() == word.as_bytes().last();
    if may_match { text.strip_prefix(word) } else { None }
}

/// Like [`str::strip_suffix`].
#[inline]
pub fn strip_suffix<'a>(text: &'a str, word: &str) -> Option<&'a str> {
    let may_match = word.is_empty() || text.as_bytes().last() == word.as_bytes().last();
    if may_match { text.strip_suffix(word) } else { None }
}

/// Like [`str::starts_with`].
#[inline]
pub fn starts_with(text: &str, word: &str) -> bool {
    strip_prefix(text, word).is_some()
}

/// Like [`str::ends_with`].
#[inline]
pub fn ends_with(text: &str, word: &str) -> bool {
    strip_suffix(text, word).is_some()
}

#[inline]
fn may_have(filter: &[u64; 16], bytes: Option<&[u8; 3]>) -> bool {
    bytes.copied().map(slot).is_some_and(|slot| filter[slot / 64] >> (slot % 64) & 1 == 1)
}

/// Of an ideograph, the low ten bits.
#[inline]
const fn slot([_, second, third]: [u8; 3]) -> usize {
    ((second as usize) << 6 ^ third as usize) % 1024
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_matches_whole_words_at_either_end() {
        let titles = Affixes::of(&["医生", "某"]);
        assert!(titles.begins("医生说") && titles.begins("某") && titles.ends("王医生"));
        assert!(["", "a", "医院", "先生"].iter().all(|it| !titles.begins(it) && !titles.ends(it)));
    }

    #[test]
    fn results_equal_those_of_the_standard_library() {
        let texts = ["", "a", "ab", "ba", "aba", "医", "医生", "生", "先生", "医生a"];
        for (text, word) in texts.iter().flat_map(|text| texts.map(|word| (text, word))) {
            assert_eq!(strip_prefix(text, word), text.strip_prefix(word));
            assert_eq!(strip_suffix(text, word), text.strip_suffix(word));
        }
    }
}
