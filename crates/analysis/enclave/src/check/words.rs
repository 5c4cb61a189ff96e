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
pub(super) fn fingerprint(word: &str) -> u64 {
    word.parse::<f64>().map_or_else(|_| hash(word), |number| hash(number.to_bits()))
}

/// The fingerprint of several cells.
pub(super) fn of_cells<'a>(cells: impl Iterator<Item = &'a str>) -> u64 {
    cells.fold(0, |sum, cell| split(cell).fold(hash(sum), |sum, it| hash((sum, fingerprint(it)))))
}
