//! Finds the patients' numbers in a line that a person has typed or pasted.
//!
//! Bullets, names and dates may stand around a number. Every other word with a digit must name a
//! patient too, since it may be a second patient's number with a slip in it.

use std::collections::BTreeSet;

use medveil_identifiers::cell;

use super::PatientKey;
use super::line::MAX_LINE;

/// The patients who have a number, each with its source. `column` is the one that the line names.
pub(super) type Find<'a> = dyn FnMut(&str, &str) -> BTreeSet<(PatientKey, String)> + 'a;

#[derive(Default)]
pub(super) struct Reading {
    pub(super) found: BTreeSet<(PatientKey, String)>,
    /// The numbers that name nobody.
    pub(super) unknown: Vec<String>,
    /// The words that name no patient.
    pub(super) prose: String,
    /// Whether a sentence has a short number, which is as likely a bed, a count or a year.
    pub(super) has_short_number: bool,
    /// Whether the line was too long to be read whole.
    pub(super) is_cut: bool,
}

/// `heading` names the column of the whole list. `is_column` recognises another before a colon.
pub(super) fn read(
    (text, heading): (&str, &str),
    is_column: &dyn Fn(&str) -> bool,
    find: &mut Find<'_>,
) -> Reading {
    let mut reading = Reading { is_cut: text.len() >= MAX_LINE - 4, ..Reading::default() };
    let text = without_list_mark(text);
    let labelled = text.split_once(':').filter(|(label, _)| is_column(label));
    let (column, text) = labelled.map_or((heading, text), |(label, rest)| (label, rest.trim()));

    // The whole line comes first, because a number may have any form.
    let words = words(text);
    if words.len() < 2 || may_join(&words) {
        reading.found = find(text, column);
        if !reading.found.is_empty() {
            return reading;
        }
    }

    let has_prose = words.iter().any(|word| !has_digit(word));
    let mut rest = &words[..];
    while let Some(word) = rest.first() {
        if let Some(length) = date_in_words(rest) {
            rest = &rest[length..];
            continue;
        }
        let (length, mut found) = longest_number(rest, column, find);
        rest = &rest[length..];
        if found.is_empty() && (!has_digit(word) || is_date(word)) {
            reading.prose.extend([word, " "]);
            continue;
        }
        let is_short = length == 1 && word.len() < SHORTEST_IN_PROSE && is_digits(word);
        if has_prose && is_short {
            reading.has_short_number = true;
        } else if found.is_empty() {
            reading.unknown.push((*word).to_owned());
        }
        reading.found.append(&mut found);
    }
    reading
}

/// The patients of the number with which these words begin, and how many words it has.
fn longest_number(
    words: &[&str],
    column: &str,
    find: &mut Find<'_>,
) -> (usize, BTreeSet<(PatientKey, String)>) {
    for length in (2..=words.len().min(MAX_GROUPS)).rev() {
        let groups = &words[..length];
        if groups.iter().all(|group| has_digit(group)) && may_join(groups) {
            let found = find(&groups.concat(), column);
            if !found.is_empty() {
                return (length, found);
            }
        }
    }
    (1, find(words[0], column))
}

/// Whether words may be the groups of one number, as in `943 476 5919`. `12 34` is two numbers.
fn may_join(words: &[&str]) -> bool {
    let length: usize = words.iter().map(|word| word.len()).sum();
    length >= SHORTEST_IN_GROUPS || !words.iter().all(|word| is_digits(word))
}

/// The runs of ASCII letters and digits, and of other letters. Chinese has no spaces between them.
fn words(text: &str) -> Vec<&str> {
    let is_inside = |c: char| c.is_alphanumeric() || JOINERS.contains(&c);
    let mut words = Vec::new();
    for mut run in text.split(|c: char| !is_inside(c)) {
        while let Some(first) = run.chars().next() {
            let end = run.find(|c: char| c.is_ascii() != first.is_ascii()).unwrap_or(run.len());
            words.push(run[..end].trim_matches(JOINERS));
            run = &run[end..];
        }
    }
    words.retain(|word| !word.is_empty());
    words
}

/// Removes a bullet, the quotation marks of a reply, and a count such as `2.` or `(2)`.
fn without_list_mark(text: &str) -> &str {
    // A minus directly before a digit belongs to a negative key.
    let is_negative = text.strip_prefix('-').is_some_and(|rest| is_digits(&cell::identity(rest)));
    if is_negative {
        return text;
    }
    let text = text.trim_start_matches(|c: char| !c.is_alphanumeric());
    let after_count = text.trim_start_matches(|c: char| c.is_ascii_digit());
    let is_count = (1..=3).contains(&(text.len() - after_count.len()));
    let rest = after_count.strip_prefix([')', '、']).or_else(|| {
        after_count.strip_prefix('.').filter(|rest| !rest.starts_with(|c: char| c.is_ascii_digit()))
    });
    rest.filter(|rest| is_count && has_digit(rest)).map_or(text, str::trim_start)
}

/// The number of words of the date with which these begin, as in `3 Jan 2027` or `2027年1月3日`.
fn date_in_words(words: &[&str]) -> Option<usize> {
    let is_day = |word: &str| {
        let digits = word.trim_end_matches(|c: char| c.is_ascii_lowercase());
        is_digits(digits) && digits.len() <= 2
    };
    let is_month = |word: &str| {
        let word = word.to_lowercase();
        word.len() >= 3 && MONTHS.split(' ').any(|month| month.starts_with(&word))
    };
    match words {
        [year, "年", month, "月", day, ..] if is_year(year) && is_day(month) && is_day(day) => {
            Some(5)
        }
        [one, other, year, ..] if is_year(year) => {
            (is_day(one) && is_month(other) || is_month(one) && is_day(other)).then_some(3)
        }
        _ => None,
    }
}

fn is_year(word: &str) -> bool {
    word.len() == 4 && is_digits(word) && (word.starts_with("19") || word.starts_with("20"))
}

fn is_date(word: &str) -> bool {
    let parts: Vec<&str> = word.split(['-', '/', '.']).collect();
    let is_day = |part: &str| (1..=2).contains(&part.len());
    parts.iter().all(|part| is_digits(part))
        && matches!(parts[..], [first, middle, last]
            if is_day(middle) && (is_year(first) && is_day(last) || is_day(first) && is_year(last)))
}

fn has_digit(word: &str) -> bool {
    word.bytes().any(|byte| byte.is_ascii_digit())
}

fn is_digits(word: &str) -> bool {
    !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_digit())
}

/// With `+`, a number that a spreadsheet has rounded to `9.9E+17` stays one word, and names nobody.
const JOINERS: [char; 6] = ['-', '_', '.', '/', '@', '+'];
const MONTHS: &str =
    "january february march april may june july august september october november december";
const MAX_GROUPS: usize = 5;
const SHORTEST_IN_GROUPS: usize = 8;
const SHORTEST_IN_PROSE: usize = 5;
