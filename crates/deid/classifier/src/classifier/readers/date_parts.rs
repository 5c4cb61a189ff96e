//! Reads the elements of a date that are finer than its year: quarter, month, week and day.
//! 45 CFR 164.514(b)(2)(i)(C) removes them all.

use medveil_schema::evidence::Clue;
use medveil_schema::{ValueType, dates, text};

use super::{Candidate, NAMED, Reading};
use crate::classifier::words::words;

pub(super) fn read(column: &Candidate<'_>) -> Option<Reading> {
    let (Candidate { profile, header, .. }, words) = (*column, words());
    let kind = super::dates::kind(column);
    if profile.percent(|value| dates::year_after_day(value).is_some()) >= 90
        && (column.distinct() >= 3 || header.is_date())
        && !header.is_key()
    {
        return Some(column.reading(ValueType::Period, kind, &[Clue::LikelyForm, Clue::Fit]));
    }
    if profile.rough_percent(|value| dates::year_of_period(value).is_some()) >= 90 {
        let is_named = header.is_date()
            || header.ends(&words.month)
            || kind == medveil_identifiers::kind::Kind::BirthDate;
        // Six digits are mostly something else, and `202304` is a date to the reader of dates.
        if column.numbers() < 50 {
            return Some(column.reading(ValueType::Period, kind, &[Clue::Form]));
        } else if is_named && !header.is_key() {
            return Some(column.reading(ValueType::Period, kind, NAMED));
        }
    }
    if header.has(&words.week) && profile.rough_percent(is_week_of_year) >= 90 {
        return Some(column.reading(ValueType::Period, kind, &[Clue::Header, Clue::Form]));
    }
    if column.distinct() >= 3 && profile.rough_percent(dates::is_month_name) >= 90 {
        return Some(column.reading(ValueType::DatePart, kind, &[Clue::Form]));
    }
    let is_up_to = |last: u16| {
        let number = |value: &str| {
            text::integer(value.trim_start_matches(['Q', 'q', 'W', 'w']))?.parse::<u16>().ok()
        };
        profile.percent(|value| number(value).is_some_and(|n| (1..=last).contains(&n))) >= 80
    };
    if header.has(&words.day_of_year) {
        return is_up_to(366).then(|| column.reading(ValueType::DatePart, kind, NAMED));
    }
    let parts = [(&words.quarter, 4), (&words.month, 12), (&words.week, 53), (&words.day, 31)];
    let names = |list: &str| {
        header.ends(list)
            || header.words.first().is_some_and(|first| {
                header.has("of") && crate::classifier::words::lists(list, first)
            })
    };
    let (_, last) = parts.into_iter().find(|(list, _)| names(list))?;
    if header.ends("mm") && header.words.len() > 2 {
        return None;
    }
    // Durations, such as the weeks of a trial, begin at 0 or leave the calendar's range.
    if header.has(&words.not_a_part) || column.reaches(0.0, 0.0) || !is_up_to(last) {
        return None;
    }
    let fills_range = column.reaches(f64::from(last) * 0.85, f64::from(last));
    let clues = if header.has(&words.calendar) || header.is_birth() {
        NAMED
    } else if header.has(&words.dated_event) && (fills_range || last <= 12) {
        // `discharge_day` may be the length of the stay.
        if fills_range && last != 31 { NAMED } else { &[Clue::HeaderHint, Clue::Fit] }
    } else if fills_range && column.distinct() * 4 >= u64::from(last) * 3 {
        &[Clue::HeaderHint]
    } else {
        return None;
    };
    Some(column.reading(ValueType::DatePart, kind, clues))
}

/// Whether a value is a year and a week, without the `W` that would say so: `2015_24`, `24/2015`.
fn is_week_of_year(value: &str) -> bool {
    let is_pair = |year: &str, week: &str| {
        year.parse().is_ok_and(|year: u16| (1900..2100).contains(&year))
            && week.parse().is_ok_and(|week: u8| week <= 53)
    };
    let parts = value.split_once(['_', '-', '/', '.', ' ']).or_else(|| value.split_at_checked(4));
    parts.is_some_and(|(first, second)| is_pair(first, second) || is_pair(second, first))
}
