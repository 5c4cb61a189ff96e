//! Known names with one typing error.

use std::collections::HashSet;
use std::sync::OnceLock;

use medveil_identifiers::kind::Kind;
use medveil_identifiers::name::{self, is_han};

use crate::{Finding, Reason, lexicon};

/// The names of a record or a list. They are indexed when they are first searched.
#[derive(Default)]
pub(crate) struct Names {
    text: String,
    /// Each word, and each word with one letter replaced by [`ANY`].
    index: OnceLock<HashSet<String>>,
}

impl Names {
    pub(crate) fn push(&mut self, name: &str) {
        self.text.extend([name, " "]);
    }

    /// Words with one letter added, dropped, changed or swapped, and Chinese names of three
    /// characters with one other character in the given name. Ordinary words do not count.
    pub(crate) fn find(&self, text: &str) -> Vec<Finding> {
        let index = self.index.get_or_init(|| self.build_index());
        if index.is_empty() {
            return Vec::new();
        }
        let chars: Vec<(usize, char)> = text.char_indices().collect();
        let range = |run: &[(usize, char)]| {
            let (last, c) = run[run.len() - 1];
            run[0].0..last + c.len_utf8()
        };
        let is_letter = |c: char| c.is_alphabetic() && !is_han(c);
        let words = chars.split(|(_, c)| !is_letter(*c)).filter(|run| LENGTHS.contains(&run.len()));
        let western = words.map(range).filter(|range| is_western(&text[range.clone()], index));
        let triples = chars.windows(3).filter(|run| run.iter().all(|(_, c)| is_han(*c)));
        let chinese = triples.map(range).filter(|range| is_chinese(&text[range.clone()], index));
        let (kind, reason) = (Kind::PersonName, Reason::Variant);
        western
            .chain(chinese)
            .map(|at| Finding { kind, start: at.start, end: at.end, reason })
            .collect()
    }

    fn build_index(&self) -> HashSet<String> {
        let mut index = HashSet::new();
        for word in self.text.split(|c: char| !c.is_alphabetic()).map(folded) {
            let is_long = LENGTHS.contains(&word.len()) || word.len() == 3 && is_han(word[0]);
            if is_long && index.insert(String::from_iter(&word)) {
                index.extend((0..word.len()).map(|at| spliced(&word, at, 1, &[ANY])));
            }
        }
        index
    }
}

fn is_western(text: &str, index: &HashSet<String>) -> bool {
    let word = folded(text);
    let has = |at, removed, new: &[char]| index.contains(&spliced(&word, at, removed, new));
    // Short words in lower case are too often one letter away from somebody.
    (word.len() >= 8 || text.starts_with(char::is_uppercase))
        && !lexicon::is_common(&text.to_lowercase())
        && !lexicon::is_medicine(text)
        && ((0..=word.len()).any(|at| has(at, 0, &[ANY]))
            || (0..word.len()).any(|at| has(at, 1, &[ANY]) || has(at, 1, &[]))
            || (1..word.len()).any(|at| has(at - 1, 2, &[word[at], word[at - 1]])))
}

fn is_chinese(text: &str, index: &HashSet<String>) -> bool {
    let word: Vec<char> = text.chars().collect();
    let differs_at = |at: usize| {
        name::is_given_character(word[at]) && index.contains(&spliced(&word, at, 1, &[ANY]))
    };
    (1..3).any(differs_at) && !lexicon::is_medicine(text) && !lexicon::is_word(text)
}

fn folded(word: &str) -> Vec<char> {
    word.chars().filter_map(name::unaccented).flat_map(char::to_lowercase).collect()
}

fn spliced(word: &[char], at: usize, removed: usize, new: &[char]) -> String {
    word[..at].iter().chain(new).chain(&word[at + removed..]).collect()
}

const ANY: char = '?';
const LENGTHS: std::ops::RangeInclusive<usize> = 5..=24;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_error_is_tolerated_and_ordinary_words_stay() {
        let mut names = Names::default();
        ["Ilse Brandvold", "Walter", "张建国"].into_iter().for_each(|name| names.push(name));
        for text in ["Brandvolt", "Branvold", "Brandvoldt", "BRANDVLOD", "张健国"] {
            assert_eq!(names.find(text).len(), 1, "{text}");
        }
        assert!(names.find("Brantvolt Else Water 王建国 扩张建议").is_empty());
    }
}
