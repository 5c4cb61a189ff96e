//! Drugs, eponyms and other terms that were taken for names.

use medveil_identifiers::name::is_han;

use super::quantities::last_word;
use crate::chinese::begins_with_title;
use crate::cues::{Phrase, cues, leading, trailing};
use crate::terms::{self, ANY_NAME, DRUG, FUNCTION, HEAD, PLACE, RELATIVE, ROLE, SERVICE, TITLE};
use crate::token::is_letter;

cues!(CLINICAL_TERM, EPONYM, EPONYM_TAIL, SPECIALTY);

/// Whether a supposed name is medicine, and no title or label says otherwise.
pub(super) fn is_medicine(name: Phrase<'_>) -> bool {
    if name.as_str().contains(is_han) {
        return is_in_term(name) && !begins_with_title(name.after());
    }
    let lead = terms::english(last_word(name.label().trim_end_matches('.')));
    if lead & (TITLE | ROLE | RELATIVE) != 0 {
        return false;
    }
    let is_term = |word: &str| {
        CLINICAL_TERM.contains(word) || terms::english(word) & (DRUG | ANY_NAME | PLACE) == DRUG
    };
    let words = || name.as_str().split(|c: char| !c.is_alphabetic()).filter(|word| word.len() > 1);
    let has_only_terms = words().any(is_term)
        && words()
            .all(|word| is_term(word) || terms::english(word) & (FUNCTION | ANY_NAME) == FUNCTION)
        && name.as_str().matches(char::is_numeric).count() <= 3;
    has_only_terms || is_in_term(name) || is_eponym(name) || is_department(name)
}

/// `Respiratory Medicine`, which every hospital has, but not `Northwestern Medicine`.
fn is_department(name: Phrase<'_>) -> bool {
    let rest = SPECIALTY.strip_prefix(name.as_str());
    rest.is_some_and(|rest| rest.split_whitespace().all(|word| terms::english(word) & SERVICE != 0))
}

/// Whether a listed term covers the phrase: 莫西林 in 阿莫西林, or 男性 in 男性化.
pub(super) fn is_in_term(phrase: Phrase<'_>) -> bool {
    let before = trailing(phrase.before(), 8, |c| is_letter(c) || c == '-');
    let starts = before.char_indices().map(|(at, _)| phrase.start - before.len() + at);
    starts.chain([phrase.start]).any(|start| {
        let rest = CLINICAL_TERM.strip_prefix(&phrase.text[start..]);
        rest.is_some_and(|rest| rest.len() <= phrase.after().len())
    })
}

/// A listed eponym with the thing that it names: `Homan's sign`, `Tanner IV`, `Stanford A型`.
fn is_eponym(name: Phrase<'_>) -> bool {
    let Some(rest) = EPONYM.strip_prefix(&name.text[name.start..]) else { return false };
    let rest = ["'s", "’s", "'"].iter().find_map(|it| rest.strip_prefix(it)).unwrap_or(rest);
    let rest = rest.trim_start_matches([' ', '-']);
    let word = leading(rest, 24, |c| c.is_ascii_alphabetic());
    let after_head = (terms::english(word) & HEAD != 0).then(|| &rest[word.len()..]);
    let after = EPONYM_TAIL.strip_prefix(rest).or(after_head);
    after.is_some_and(|after| after.len() <= name.after().len())
}
