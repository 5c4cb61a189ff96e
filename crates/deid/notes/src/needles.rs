//! Searches a text for a set of strings that may be used only once.
//!
//! Each record has its own names and numbers. Building an automaton for them costs far more than
//! searching a note, so small sets are searched one string at a time.

use std::ops::Range;

use aho_corasick::AhoCorasick;
use medveil_identifiers::cell::is_same;
use memchr::memmem;

/// Non-empty strings to search for.
pub(crate) enum Needles<S> {
    Few(Vec<S>),
    Many(AhoCorasick),
}

impl<S: AsRef<[u8]>> Needles<S> {
    pub(crate) fn new(needles: Vec<S>) -> Self {
        if needles.len() > MAX_FEW
            && let Ok(automaton) = AhoCorasick::new(&needles)
        {
            return Needles::Many(automaton);
        }
        Needles::Few(needles)
    }

    /// Every match, including overlapping ones, with the index of its needle. The order is
    /// unspecified.
    pub(crate) fn matches(&self, text: &str) -> Vec<(usize, Range<usize>)> {
        let needles = match self {
            Needles::Few(needles) => needles,
            Needles::Many(automaton) => {
                let hits = automaton.find_overlapping_iter(text);
                return hits.map(|hit| (hit.pattern().as_usize(), hit.range())).collect();
            }
        };
        let mut hits = Vec::new();
        for (index, needle) in needles.iter().map(S::as_ref).enumerate() {
            let mut from = 0;
            while from + needle.len() <= text.len()
                && let Some(offset) = find(&text.as_bytes()[from..], needle)
            {
                hits.push((index, from + offset..from + offset + needle.len()));
                from += offset + 1;
            }
        }
        hits
    }
}

/// The offsets of a non-empty string in a text, without overlap.
pub(crate) fn occurrences(text: &str, needle: &str) -> impl Iterator<Item = usize> {
    let mut end = 0;
    std::iter::from_fn(move || {
        let start = end + find(&text.as_bytes()[end..], needle.as_bytes())?;
        end = start + needle.len();
        Some(start)
    })
}

/// The first offset of a non-empty string in a text.
fn find(text: &[u8], needle: &[u8]) -> Option<usize> {
    // Only a long text repays the preparation of a search for two bytes at once.
    if text.len() > SHORT_TEXT {
        return memmem::find(text, needle);
    }
    // In UTF-8, last bytes vary most.
    let rare = needle.iter().rposition(|byte| !b"aeinorst".contains(byte)).unwrap_or(0);
    memchr::memchr_iter(*needle.get(rare)?, text.get(rare..)?).find(|&start| {
        text[start] == needle[0]
            && text.get(start..start + needle.len()).is_some_and(|found| is_same(found, needle))
    })
}

/// The largest set that is searched without an automaton.
const MAX_FEW: usize = 100;
const SHORT_TEXT: usize = 512;

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn occurrences_are_those_of_the_standard_library(
            needle in "[ab张]{1,4}",
            text in "[ab张伟]{0,500}",
        ) {
            let expected = Vec::from_iter(text.match_indices(needle.as_str()).map(|(at, _)| at));
            prop_assert_eq!(Vec::from_iter(occurrences(&text, &needle)), expected);
        }

        #[test]
        fn direct_search_and_automaton_find_the_same_matches(
            needles in prop::collection::vec("[ab张]{1,4}", 0..8),
            text in "[ab张伟]{0,80}",
        ) {
            let automaton = Needles::Many(AhoCorasick::new(&needles).unwrap());
            let [expected, found] = [automaton, Needles::Few(needles)].map(|needles| {
                let mut hits = needles.matches(&text);
                hits.sort_by_key(|(index, range)| (*index, range.start));
                hits
            });
            prop_assert_eq!(found, expected);
        }
    }
}
