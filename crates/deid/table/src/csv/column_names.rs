//! Distinguishes column names from values when the following rows do not decide.

use std::collections::HashSet;
use std::sync::LazyLock;

use medveil_deid_core::detect;
use medveil_identifiers::name::is_western_name;
use medveil_notes::COMMON_WORDS;

use super::heading::is_value;

/// Whether the only row of a file is a header. It may as well be a record or a sentence, and a
/// header is released as it is. So half of its cells must be typical column names, and none may
/// resemble a value or prose.
pub fn are_column_names(cells: &[&str]) -> bool {
    let doubtful: Vec<&str> = cells.iter().copied().filter(|cell| !is_typical(cell)).collect();
    is_code_header(cells)
        || doubtful.len() * 2 <= cells.len() && doubtful.into_iter().all(is_possible)
}

/// Whether a cell is the code of a field, such as `A48`, `C03C` or `C14x01C` of HQMS.
pub(super) fn is_field_code(cell: &str) -> bool {
    let digits = || cell.split(|c: char| !c.is_ascii_digit());
    cell.len() <= 12
        && cell.starts_with(|c: char| c.is_ascii_alphabetic())
        && cell.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
        && digits().any(|run| !run.is_empty())
        && digits().all(|run| run.len() <= 3)
}

/// Whether a row consists of so many field codes that it is no record with a few diagnoses.
pub(super) fn is_code_header(cells: &[&str]) -> bool {
    cells.len() >= 12 && cells.iter().all(|cell| is_field_code(cell))
}

fn is_typical(cell: &str) -> bool {
    let is_snake_case = cell.contains('_') && !cell.contains(' ');
    detect::is_header_word(cell)
        || is_possible(cell)
            && (is_snake_case || detect::header_kind(cell).is_some() || words(cell).all(is_common))
}

fn is_possible(cell: &str) -> bool {
    let is_capitalised = |word: &str| {
        word.starts_with(char::is_uppercase) && word.chars().skip(1).all(char::is_lowercase)
    };
    let may_be_name = |word: &str| {
        !is_common(word) && (is_capitalised(word) || !cell.contains('_') && is_western_name(word))
    };
    !is_value(cell)
        && cell.split(' ').count() <= 4
        && cell.chars().filter(|c| !c.is_ascii()).count() <= 8
        && cell.split(|c: char| !c.is_ascii_digit()).all(|run| run.len() <= 4)
        && !cell.contains([':', '：', '。', '，'])
        && !words(cell).any(may_be_name)
}

fn words(cell: &str) -> impl Iterator<Item = &str> {
    cell.split(|c: char| !c.is_alphabetic())
}

fn is_common(word: &str) -> bool {
    static WORDS: LazyLock<HashSet<&str>> =
        LazyLock::new(|| COMMON_WORDS.iter().flat_map(|list| list.split_whitespace()).collect());
    word.len() <= 2 || WORDS.contains(word.to_lowercase().as_str()) || detect::is_header_word(word)
}
