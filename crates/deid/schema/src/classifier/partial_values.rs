//! Finds days without a year, and coordinates among words. Both look like terms or text.

use medveil_identifiers::kind::Kind;

use crate::draft::Verdict;
use crate::evidence::Clue;
use crate::model::ValueType;
use crate::profile::ColumnProfile;
use crate::{dates, text};

pub(super) fn revise(profiles: &[ColumnProfile], verdicts: &mut [Verdict]) {
    for (profile, verdict) in profiles.iter().zip(verdicts) {
        if !verdict.column.may_hold_results() {
            continue;
        }
        if profile.rough_percent(is_day_without_year) >= 50 {
            verdict.revise(ValueType::DatePart, Some(Kind::EventDate), &[Clue::Form]);
        } else if profile.rough_percent(has_coordinates) >= 30 {
            verdict.revise(ValueType::Text, Some(Kind::Address), &[Clue::Form]);
        }
    }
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

/// Two degrees with at least four decimals, and a comma between them.
fn has_coordinates(value: &str) -> bool {
    let is_other = |c: char| !c.is_ascii_digit() && c != '.' && c != '-';
    let is_degree = |part: &str| {
        part.split_once('.').is_some_and(|(_, decimals)| decimals.len() >= 4)
            && text::number(part).is_some_and(|degrees| degrees.abs() <= 180.0)
    };
    value.match_indices(',').any(|(at, _)| {
        value[..at].rsplit(is_other).next().is_some_and(is_degree)
            && value[at + 1..].trim_start().split(is_other).next().is_some_and(is_degree)
    })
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

    #[test]
    fn coordinates_are_told_from_other_pairs_of_numbers() {
        assert!(has_coordinates("market (51.50722, -0.12750)"));
        assert!(!has_coordinates("5.4, 6.1") && !has_coordinates("200.1234,7.1234"));
    }
}
