//! Compares values however R or Python has printed them.

use medveil_dummy::is_missing;

use super::hash;

/// The words and numbers of a text, without missing values. A date is one word.
pub(super) fn split(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric() && !"._-".contains(letter))
        .map(|word| word.trim_end_matches(['.', '-']))
        .filter(|word| !is_missing(word))
}

/// A hash that is the same for `5.10` and `5.1`.
pub(crate) fn fingerprint(word: &str) -> u64 {
    word.parse::<f64>().map_or_else(|_| hash(word), |number| hash(number.to_bits()))
}

/// The fingerprint of a cell, unless it is missing. That of a time is its day's.
pub(super) fn of_cell(cell: &str) -> Option<u64> {
    let text = cell.trim_start_matches(['"', '\'', ' ']);
    let is_time = matches!(text.as_bytes(), [_, _, _, _, b'-', _, _, b'-', _, _, b'T' | b' ', ..]);
    let words = split(if is_time { &text[..10] } else { text });
    words.map(fingerprint).reduce(|sum, word| hash((sum, word)))
}
