//! Longest-prefix matching of listed words, ignoring ASCII case.
//!
//! It steps by characters. Aho-Corasick steps by bytes, and for Chinese words it is slower both to
//! build and to search.

use std::ops::Range;

/// Words, each with a value.
pub(crate) struct Trie<T> {
    /// An open table, by parent and character. The index of a node is its number.
    nodes: Vec<Node<T>>,
    /// A Bloom filter of the first characters, in both letter cases.
    firsts: [u32; 32],
    /// One of the first two characters, or of a word's only one and `\0`. It is far smaller than
    /// the nodes, and stays in the cache.
    pairs: Vec<u32>,
}

#[derive(Clone, Copy)]
struct Node<T> {
    parent: u32,
    character: char,
    /// A [`bit`] for each character that can follow. It saves most look-ups that would fail.
    next: u32,
    /// That of the word which ends here.
    value: Option<T>,
}

/// The parent of first characters, and that of unused places.
const ROOT: u32 = u32::MAX;
const UNUSED: u32 = u32::MAX - 1;

impl<T: Copy> Trie<T> {
    /// Of equal words, the first counts.
    pub(crate) fn new(words: &[(impl AsRef<str>, T)]) -> Self {
        let characters: usize = words.iter().map(|(word, _)| word.as_ref().chars().count()).sum();
        let unused = Node { parent: UNUSED, character: '\0', next: 0, value: None };
        let mut trie = Trie {
            nodes: vec![unused; characters + characters.min(4096) + 1],
            firsts: [0; 32],
            pairs: vec![0; (words.len() / 2).next_power_of_two()],
        };
        words.iter().for_each(|(word, value)| trie.insert(word.as_ref(), *value));
        trie
    }

    fn insert(&mut self, word: &str, value: T) {
        let (mut parent, mut chars) =
            (ROOT, word.chars().map(|c| c.to_ascii_lowercase()).peekable());
        for first in chars.peek().into_iter().flat_map(|c| [*c, c.to_ascii_uppercase()]) {
            self.firsts[first as usize / 32 % 32] |= bit(first);
        }
        let mut start = word.chars();
        let (at, mask) = self.pair(start.next().unwrap_or('\0'), start.next().unwrap_or('\0'));
        self.pairs[at] |= mask;
        while let Some(c) = chars.next() {
            let at = self.place(parent, c);
            let node = &mut self.nodes[at];
            (node.parent, node.character) = (parent, c);
            match chars.peek() {
                Some(next) => node.next |= bit(*next),
                None => node.value = node.value.or(Some(value)),
            }
            parent = at as u32;
        }
    }

    /// The place of a node, or the unused one where it belongs.
    #[inline]
    fn place(&self, parent: u32, c: char) -> usize {
        let hash = (parent.rotate_left(16) ^ u32::from(c)).wrapping_mul(0x9e37_79b1);
        let mut at = ((u64::from(hash) * u64::from(self.nodes.len() as u32)) >> 32) as usize;
        loop {
            let node = &self.nodes[at];
            if node.parent == parent && node.character == c || node.parent == UNUSED {
                return at;
            }
            at = at.checked_sub(1).unwrap_or(self.nodes.len() - 1);
        }
    }

    /// The place and the bits of two characters in [`Trie::pairs`].
    #[inline]
    fn pair(&self, first: char, second: char) -> (usize, u32) {
        // This bit is the case of a letter.
        let hash = (u64::from(first) << 21 | u64::from(second) | 0x20 << 21 | 0x20)
            .wrapping_mul(0x9e37_79b9_7f4a_7c15);
        (
            (hash >> 38) as usize & self.pairs.len().wrapping_sub(1),
            1 << (hash >> 59) | 1 << (hash >> 54 & 31),
        )
    }

    #[inline]
    fn has_pair(&self, first: char, second: char) -> bool {
        let (at, mask) = self.pair(first, second);
        self.pairs[at] & mask == mask
    }

    /// `false` if no word begins with a character.
    #[inline]
    pub(crate) fn may_begin(&self, c: char) -> bool {
        self.firsts[c as usize / 32 % 32] & bit(c) != 0
    }

    /// The length and value of the longest word with which a text begins.
    pub(crate) fn prefix(&self, text: &str) -> Option<(usize, T)> {
        self.longest(text.chars(), |_| true)
    }

    /// The same among the words whose length passes a test.
    #[inline]
    pub(crate) fn longest(
        &self,
        mut text: impl Iterator<Item = char>,
        is_whole: impl Fn(usize) -> bool,
    ) -> Option<(usize, T)> {
        let mut c = text.next().filter(|c| self.may_begin(*c))?;
        let mut following = text.next();
        if !(self.has_pair(c, following.unwrap_or('\0')) | self.has_pair(c, '\0')) {
            return None;
        }
        let (mut parent, mut length, mut longest) = (ROOT, 0, None);
        loop {
            let at = self.place(parent, c.to_ascii_lowercase());
            let node = &self.nodes[at];
            length += c.len_utf8();
            if let Some(value) = node.value.filter(|_| is_whole(length)) {
                longest = Some((length, value));
            }
            match following {
                Some(next) if node.next & bit(next) != 0 => (parent, c) = (at as u32, next),
                _ => return longest,
            }
            following = text.next();
        }
    }

    /// The leftmost longest words of a text, without overlap.
    pub(crate) fn find_iter(&self, text: &str) -> impl Iterator<Item = (Range<usize>, T)> {
        let mut rest = text.chars();
        std::iter::from_fn(move || {
            loop {
                if let Some((length, value)) = self.longest(rest.clone(), |_| true) {
                    let start = text.len() - rest.as_str().len();
                    rest = text[start + length..].chars();
                    return Some((start..start + length, value));
                }
                rest.next()?;
            }
        })
    }
}

#[inline]
fn bit(c: char) -> u32 {
    1 << (c as u32 % 32)
}

#[cfg(test)]
mod tests {
    use aho_corasick::{AhoCorasick, MatchKind};
    use proptest::prelude::*;

    use super::Trie;

    proptest! {
        #[test]
        fn matches_are_those_of_aho_corasick(
            words in prop::collection::vec("[aAb杭州]{1,4}", 1..12),
            text in "[aAbB杭州 ]{0,30}",
        ) {
            let automaton = AhoCorasick::builder()
                .ascii_case_insensitive(true)
                .match_kind(MatchKind::LeftmostLongest)
                .build(&words)
                .unwrap();
            let all = automaton.find_iter(&text).map(|hit| (hit.range(), hit.pattern().as_usize()));
            let trie = Trie::new(&words.into_iter().zip(0_usize..).collect::<Vec<_>>());
            prop_assert_eq!(trie.find_iter(&text).collect::<Vec<_>>(), all.collect::<Vec<_>>());
        }
    }
}
