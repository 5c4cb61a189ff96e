//! Hospitals, employers and towns that English notes name without saying what they are.

use crate::cues::{Phrase, cues, leading, trailing};
use crate::terms::{
    self, ANY_NAME, DRUG, EVERYDAY, FUNCTION, HEAD, MEDICAL, PLACE, SERVICE, TITLE,
};

cues!(ENGLISH_GENERIC, ENGLISH_WORK);

/// The name after `works for`.
pub(super) fn employer(cue: Phrase<'_>) -> Option<Phrase<'_>> {
    name_after(cue).filter(|name| words(*name).any(|word| !is_generic(word)))
}

/// The name after `with` or `for`, in a sentence about work.
pub(super) fn tied_employer(cue: Phrase<'_>) -> Option<Phrase<'_>> {
    let name = town(cue)?;
    ENGLISH_WORK.find(trailing(name.before(), 40, |c| c != '.' && c != '\n')).map(|_| name)
}

/// The name after `in` or `from`, where diseases and drugs stand too.
pub(super) fn town(cue: Phrase<'_>) -> Option<Phrase<'_>> {
    let is_medical = |word: &str| {
        let classes = terms::english(word);
        classes & MEDICAL != 0 && classes & (PLACE | EVERYDAY) == 0
            || classes & (DRUG | HEAD) != 0
            || classes == 0 && crate::spelling::resembles_term(word)
            || !word.contains(char::is_lowercase)
    };
    place_of_care(cue).filter(|name| {
        !words(*name).any(|word| is_medical(word) || is_generic(word))
            && !name.as_str().ends_with("'s")
    })
}

/// A listed name with its capital, unless it names a thing: `Mayo`, but not `Mayo scissors`.
pub(super) fn well_known(name: Phrase<'_>) -> Option<Phrase<'_>> {
    let is_compound = name.before().ends_with('-');
    (name.as_str().starts_with(char::is_uppercase) && !is_compound && !names_thing(name))
        .then_some(name)
}

/// `Cedar Falls` or `Lincoln High`.
pub(super) fn by_ending(ending: Phrase<'_>) -> Option<Phrase<'_>> {
    let is_title_case =
        |word: &str| word.starts_with(char::is_uppercase) && word.ends_with(char::is_lowercase);
    let before = ending.before().strip_suffix(' ').filter(|_| is_title_case(ending.as_str()))?;
    let first = trailing(before, 20, char::is_alphabetic);
    let name = ending.preceded_by(&before[..before.len() - first.len()]);
    let is_in_sentence = name.before().strip_suffix(' ')?.ends_with(char::is_lowercase);
    let is_own = terms::english(first) & (FUNCTION | SERVICE | DRUG) == 0;
    (is_title_case(first) && is_in_sentence && is_own && !names_thing(name)).then_some(name)
}

pub(crate) fn names_thing(name: Phrase<'_>) -> bool {
    let next = leading(name.after().trim_start_matches(' '), 20, char::is_alphabetic);
    terms::english(next) & (HEAD | DRUG) != 0 || matches!(next, "point" | "stand" | "A" | "B")
}

/// The name after `at` or `transferred from`, where wards, times and anatomy stand too.
pub(super) fn place_of_care(cue: Phrase<'_>) -> Option<Phrase<'_>> {
    let name = name_after(cue)?;
    let is_distinctive = |word: &str| {
        let classes = terms::english(word);
        if word.contains(char::is_lowercase) {
            classes & MEDICAL == 0 || classes & (ANY_NAME | PLACE | EVERYDAY) != 0
        } else {
            classes & EVERYDAY == 0 && (classes & MEDICAL == 0 || word.ends_with(['H', 'U']))
        }
    };
    let is_term = names_thing(name)
        || words(name).any(|word| word.ends_with("day") || word.ends_with("ology"));
    (!is_term
        && words(name).any(|word| word.len() > 2 && !is_generic(word) && is_distinctive(word)))
    .then_some(name)
}

/// The capitalised words after a cue. After a cue in capitals, they tell nothing.
fn name_after(cue: Phrase<'_>) -> Option<Phrase<'_>> {
    if cue.as_str().ends_with(char::is_uppercase) {
        return None;
    }
    let value = cue.value().after();
    let mut rest = ["the ", "a "].iter().find_map(|it| value.strip_prefix(it)).unwrap_or(value);
    let mut name = cue.followed_by(rest).value();
    for _ in 0..MAX_WORDS {
        let word = leading(rest, 30, |c| c.is_ascii_alphanumeric() || "&'’-".contains(c));
        let after = &rest[word.len()..];
        if !word.starts_with(char::is_uppercase)
            || word.contains(char::is_numeric)
            || terms::english(word) & (FUNCTION | TITLE) != 0 && word != "US"
            || after.starts_with([':', '/'])
        {
            break;
        }
        name = name.followed_by(after);
        let links = [" & ", " of ", " "];
        let Some(next) = links.iter().find_map(|link| after.strip_prefix(link)) else { break };
        rest = next;
    }
    (name.start < name.end).then_some(name)
}

fn words(name: Phrase<'_>) -> impl Iterator<Item = &str> {
    name.as_str().split([' ', '-', '\'', '’']).filter(|word| word.starts_with(char::is_uppercase))
}

pub(crate) fn is_generic(word: &str) -> bool {
    ENGLISH_GENERIC.contains(word) || terms::english(word) & SERVICE != 0
}

const MAX_WORDS: usize = 5;
