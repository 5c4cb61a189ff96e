//! Names the word that was probably meant.

use medveil_errors::{Message, phrase};

/// The candidate closest to `word`, if it is close enough.
pub fn did_you_mean<'a>(word: &str, candidates: impl Iterator<Item = &'a str>) -> Option<Message> {
    candidates
        .map(|candidate| (strsim::damerau_levenshtein(word, candidate), candidate))
        .filter(|(distance, candidate)| *distance <= 1 + candidate.chars().count() / 4)
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, candidate)| phrase!("did you mean `{candidate}`?", "是否想用 `{candidate}`？"))
}
