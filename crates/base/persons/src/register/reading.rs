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
    /// Whether a part may be a patient's number, or something else.
    pub(super) is_doubtful: bool,
}

/// `heading` names the column of the whole list. `is_column` recognises another before a colon.
pub(super) fn read(
    (text, heading): (&str, &str),
    is_column: &dyn Fn(&str) -> bool,
    find: &mut Find<'_>,
) -> Reading {
    let mut reading = Reading { is_doubtful: text.len() >= MAX_LINE - 4, ..Reading::default() };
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
        let (length, mut found) = longest_number(rest, column, find);
        rest = &rest[length..];
        if found.is_empty() && (!has_digit(word) || is_date(word)) {
            continue;
        }
        // In a sentence, a short number is as likely a bed, a count or a year.
        let is_short = length == 1 && word.len() < SHORTEST_IN_PROSE && is_digits(word);
        if has_prose && is_short {
            reading.is_doubtful = true;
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

fn is_date(word: &str) -> bool {
    let parts: Vec<&str> = word.split(['-', '/', '.']).collect();
    let is_year = |part: &str| part.len() == 4 && ["19", "20"].contains(&&part[..2]);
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

const JOINERS: [char; 5] = ['-', '_', '.', '/', '@'];
const MAX_GROUPS: usize = 5;
const SHORTEST_IN_GROUPS: usize = 8;
const SHORTEST_IN_PROSE: usize = 5;
