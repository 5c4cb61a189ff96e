//! Splits a cell into its number, and what stands beside that.

use medveil_identifiers::cell;
use medveil_identifiers::number::{Dressed, Mark};

/// Each comparator, with the spelling that scripts get. Longer ones come first.
const COMPARATORS: [(&str, &str); 10] = [
    ("<=", "<="),
    (">=", ">="),
    ("≤", "<="),
    ("≥", ">="),
    ("≦", "<="),
    ("≧", ">="),
    ("<", "<"),
    (">", ">"),
    ("小于", "<"),
    ("大于", ">"),
];

/// Appends the number with a decimal point, and its comparator and unit. A cell that is no number
/// is all `remark`.
pub(super) fn write(text: &str, mark: Mark, number: &mut String, remark: &mut String) {
    if is_plain(text) && (mark != Mark::Comma || !text.contains('.')) {
        return number.push_str(text);
    }
    let normal = cell::text(text);
    if is_blank(&normal) {
        return;
    }
    let (comparator, rest) = split_comparator(&normal);
    let (rest, word) = split_word(rest, mark);
    let Some(found) = Dressed::read(rest.trim_end_matches(['↑', '↓']), mark) else {
        return remark.push_str(text.trim());
    };
    number.push_str(found.plain());

    let mut unit = String::new();
    found.write("", &mut unit);
    unit.extend(rest.matches(['↑', '↓']).chain([word]));
    let parts = [comparator, unit.trim()].into_iter().filter(|part| !part.is_empty());
    remark.push_str(&Vec::from_iter(parts).join(" "));
}

/// The decimal mark that a cell shows, if any.
pub(super) fn mark(text: &str) -> Mark {
    if !text.contains(['.', ',']) {
        return Mark::Unknown;
    }
    Mark::of(split_comparator(&cell::text(text)).1)
}

/// Whether a number is written like the code `038.9`.
pub(super) fn has_leading_zero(text: &str) -> bool {
    matches!(text.trim().as_bytes(), [b'0', b'0'..=b'9', ..])
}

/// Whether a cell of numbers or dates says only that nothing was recorded.
pub(super) fn is_blank(text: &str) -> bool {
    matches!(text.trim(), "." | "N/A" | "n/a" | "#N/A" | "NaT")
        || medveil_dummy::is_missing(text.trim())
}

fn split_comparator(text: &str) -> (&str, &str) {
    let mut found =
        COMPARATORS.iter().filter_map(|(own, plain)| Some((*plain, text.strip_prefix(own)?)));
    found.next().unwrap_or(("", text))
}

/// Splits off a unit that is not a usual one: `52 y`, `57岁`. The letter of stage `3a` is none.
fn split_word(text: &str, mark: Mark) -> (&str, &str) {
    let (number, word) = text.split_at(text.trim_end_matches(char::is_alphabetic).len());
    let is_apart = number.ends_with(' ') || word.starts_with(|letter: char| !letter.is_ascii());
    if is_apart && Dressed::read(text, mark).is_none() {
        (number.trim_end(), word)
    } else {
        (text, "")
    }
}

/// Digits, with at most a sign before them and a point between them.
fn is_plain(text: &str) -> bool {
    let is_digits = |part: &str| !part.is_empty() && part.bytes().all(|it| it.is_ascii_digit());
    let size = text.strip_prefix('-').unwrap_or(text);
    size.split_once('.')
        .map_or(is_digits(size), |(whole, rest)| is_digits(whole) && is_digits(rest))
}
