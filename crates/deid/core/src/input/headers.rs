//! Finds columns by their headers, whatever their case, width, spacing and punctuation.

use medveil_detect::ColumnFinding;

use crate::cell;

/// The column that a user names: the exact header, or else the only one that reads the same.
pub fn find<'a>(columns: &'a [ColumnFinding], name: &str) -> Option<&'a ColumnFinding> {
    let exact = columns.iter().find(|column| column.name == name);
    let same = || columns.iter().find(|column| cell::same_header(&column.name, name));
    // Some databases write all names in capitals.
    let lower = |name: &str| cell::header(name).to_lowercase();
    let mut alike = columns.iter().filter(|column| lower(&column.name) == lower(name));
    exact.or_else(same).or_else(|| alike.next().filter(|_| alike.next().is_none()))
}

/// Whether a header is one of the usual `names`: `PatientId` is the same as `patient_id`.
pub fn is_one_of(header: &str, names: &[&str]) -> bool {
    let header = words(header).concat();
    names.iter().any(|name| words(name).concat() == header)
}

/// Whether a header has a lower-case word: `count` in `CaseCount`, `例数` in `病例数（例）`.
/// A Chinese word must end a phrase, where its head noun stands.
pub fn has_word(header: &str, word: &str) -> bool {
    words(header).iter().any(|own| own == word || !word.is_ascii() && own.ends_with(word))
}

/// The column with the earliest of `words`. A header that is just this word comes first.
pub fn recognise<'a>(columns: &[&'a ColumnFinding], words: &[&str]) -> Option<&'a ColumnFinding> {
    words.iter().find_map(|word| {
        let whole = columns.iter().find(|column| is_one_of(&column.name, &[*word]));
        whole.or_else(|| columns.iter().find(|column| has_word(&column.name, word))).copied()
    })
}

/// The words of a header, in lower case.
pub(crate) fn words(header: &str) -> Vec<String> {
    let (mut spaced, mut previous) = (String::new(), ' ');
    for c in cell::header(header).chars() {
        if previous.is_lowercase() && c.is_uppercase() {
            spaced.push(' ');
        }
        spaced.push(if c.is_alphanumeric() { c } else { ' ' });
        previous = c;
    }
    spaced.split_whitespace().map(str::to_lowercase).collect()
}
