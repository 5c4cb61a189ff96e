//! Compares the names of recipients. A second spelling must not open a second account.

use medveil_deid_core::cell;
use sha2::{Digest, Sha256};

use crate::study_record::folder::hex;

/// Words that names have or lack at will.
const FILLERS: [&str; 5] = ["the", "of", "and", "for", "at"];

/// Whether two names differ only in case, spaces and punctuation.
pub fn is_same(one: &str, other: &str) -> bool {
    one == other || key(one) == key(other)
}

/// A name without case, spaces and punctuation.
pub(super) fn key(name: &str) -> String {
    cell::text(name).to_lowercase().replace(|letter: char| !letter.is_alphanumeric(), "")
}

/// The name of the folder with a recipient's answers.
pub(super) fn folder(name: &str) -> String {
    let key = key(name);
    format!("{}_{}", String::from_iter(key.chars().take(40)), hex(&Sha256::digest(&key)[..8]))
}

/// Whether one name could be a short form, a part or a misspelling of the other.
pub(super) fn is_similar(one: &str, other: &str) -> bool {
    let [one, other] = [one, other].map(words);
    is_within(&one, &other) || is_within(&other, &one)
}

fn words(name: &str) -> Vec<String> {
    let name = cell::text(name).to_lowercase();
    let all = name.split(|letter: char| !letter.is_alphanumeric());
    all.filter(|word| !word.is_empty() && !FILLERS.contains(word)).map(str::to_owned).collect()
}

fn is_within(short: &[String], long: &[String]) -> bool {
    let initials = String::from_iter(long.iter().filter_map(|word| word.chars().next()));
    let is_acronym = long.len() > 1 && short.concat() == initials;
    let has_match = |word: &String| long.iter().any(|other| stands_for(word, other));
    is_acronym || !short.is_empty() && short.iter().all(has_match)
}

fn stands_for(word: &str, other: &str) -> bool {
    let length = word.chars().count();
    if word == other {
        return true;
    }
    // Numbers tell teams and sites apart.
    if [word, other].iter().any(|own| own.contains(char::is_numeric)) {
        return false;
    }
    // Chinese has no spaces, and shortens a name by leaving out characters: 北大 for 北京大学.
    if word.chars().any(|letter| letter >= '\u{2e80}') {
        let mut rest = other.chars();
        return length >= 2 && word.chars().all(|letter| rest.any(|own| own == letter));
    }
    let slips = if length >= 9 { 2 } else { usize::from(length >= 5) };
    length >= 3 && other.starts_with(word) || strsim::damerau_levenshtein(word, other) <= slips
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn case_spaces_and_punctuation_make_no_other_recipient() {
        assert!(is_same("St. Mary's  Trust", "st marys trust"));
        assert!(is_same("ＡＢＣ 大学", "abc大学"));
        assert_eq!(folder("River University"), folder("river-university"));
    }

    #[test]
    fn short_forms_parts_and_slips_are_similar() {
        for other in ["River Univ.", "University of River", "Rivre Univresity", "RU", "River"] {
            assert!(is_similar("River University", other), "{other}");
        }
        assert!(is_similar("River University, oncology", "River University"));
        assert!(is_similar("北京大学", "北大") && is_similar("协和医院", "北京协和医院"));
    }

    #[test]
    fn names_with_a_word_of_their_own_are_not() {
        for [one, other] in [
            ["River University", "Lake University"],
            ["Hospital A", "Hospital B"],
            ["team 1", "team 12"],
            ["北京大学", "南京大学"],
        ] {
            assert!(!is_similar(one, other), "{one}");
        }
    }
}
