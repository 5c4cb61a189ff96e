//! Finds days without a year, coordinates and the names of buildings. All look like terms or text.

use std::num::NonZeroUsize;

use medveil_identifiers::kind::Kind;
use medveil_notes::has_coordinates;
use medveil_schema::evidence::Clue;
use medveil_schema::{ValueType, dates, text};

use super::words::{lists, words};
use crate::draft::Verdict;
use crate::profile::ColumnProfile;

pub(super) fn revise(profiles: &[ColumnProfile], verdicts: &mut [Verdict], threads: NonZeroUsize) {
    medveil_parallel::map_small(threads, profiles.iter().zip(verdicts), |(profile, verdict)| {
        if !verdict.column.may_hold_results() {
            return;
        }
        if profile.rough_percent(is_day_without_year) >= 50 {
            verdict.revise(ValueType::DatePart, Some(Kind::EventDate), &[Clue::Form]);
        } else if profile.rough_percent(has_coordinates) >= 30 {
            verdict.revise(ValueType::Text, Some(Kind::Address), &[Clue::Form]);
        } else if profile.values.distinct() >= 20 && profile.rough_percent(is_building) >= 50 {
            // A hospital's own buildings are fewer.
            verdict.revise(ValueType::Text, Some(Kind::Address), &[Clue::Form]);
        }
    });
}

/// `2月15日`, `15-Feb` or `Feb 15`. Two numbers alone may be a ratio or a range.
fn is_day_without_year(value: &str) -> bool {
    let is_up_to = |part: &str, last| part.parse::<u8>().is_ok_and(|it| (1..=last).contains(&it));
    if let Some((month, rest)) = value.split_once('月') {
        return is_up_to(month, 12)
            && rest
                .split_once(['日', '号'])
                .is_some_and(|(day, rest)| is_up_to(day, 31) && rest.chars().count() <= 6);
    }
    value.split_once([' ', '-']).is_some_and(|(first, second)| {
        [(first, second), (second, first)]
            .iter()
            .any(|(day, month)| is_up_to(day, 31) && dates::is_month_name(month))
    })
}

/// `Maple Court`, or 翠竹花园3栋. The text cleaner misses many such names outside a sentence.
fn is_building(value: &str) -> bool {
    let name = value.split(['(', '（']).next().unwrap_or(value).trim();
    let listed = &words().building;
    if !name.contains(char::is_alphabetic) || text::is_prose(name) {
        return false;
    }
    text::words(name).any(|word| lists(listed, &word.to_lowercase()))
        || (listed.split_whitespace().filter(|word| !word.is_ascii()))
            .any(|word| name.ends_with(word) || word.chars().count() > 1 && name.contains(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_without_a_year_are_told_from_ratios_and_ages() {
        assert!(
            ["3月9日", "12月1号 08:30", "9-Mar", "March 9"].into_iter().all(is_day_without_year)
        );
        assert!(!["3/9", "3月", "3月9天", "9 mg"].into_iter().any(is_day_without_year));
    }
}
