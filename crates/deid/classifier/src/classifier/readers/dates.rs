//! Reads dates, years and times, in words or as plain numbers.

use std::collections::BTreeSet;

use medveil_identifiers::kind::{Class, Kind};
use medveil_schema::evidence::Clue;
use medveil_schema::{ValueType, dates, text};

use super::{Candidate, NAMED, Reading};
use crate::classifier::words::words;

pub(super) fn read(column: &Candidate<'_>) -> Option<Reading> {
    let Candidate { profile, header, .. } = *column;
    let is_numeric = column.numbers() >= 80;
    let is_proposed = is_proposed(column);
    if is_numeric && is_other_number(column) {
        return None;
    }
    let reading =
        |value_type, clues: &[Clue]| Some(column.reading(value_type, kind(column), clues));
    // A few dates among results are screened cell by cell.
    let enough = if header.is_date() { 30 } else { 80 };
    let is_date = |value: &str| dates::is_day(value) || dates::is_month(value);
    let cells = || profile.cells.iter().filter(|cell| !cell.is_empty());
    let is_rare = || cells().filter(|cell| is_date(cell)).count() * 2 < cells().count();
    if profile.rough_percent(is_date) >= enough && (is_proposed || !is_rare()) {
        let is_edge = |value: &str| dates::day(value).is_some_and(dates::is_month_edge);
        let is_monthly = column.distinct() >= 3 && profile.rough_percent(is_edge) >= 80;
        reading(if is_monthly { ValueType::Month } else { ValueType::Date }, &[Clue::Form])
    } else if is_numeric {
        let value_type = as_numbers(column)?;
        let is_named = is_proposed || header.is_date() || value_type == ValueType::Year;
        reading(value_type, if is_named { NAMED } else { &[Clue::LikelyForm] })
    } else if profile.percent(dates::is_time) >= 90 && (is_proposed || column.distinct() >= 12) {
        reading(ValueType::Time, &[Clue::Form])
    } else if (is_proposed || header.is_date())
        && profile.percent(|value| text::count_digits(value) >= 4) >= 50
        && profile.percent(|value| dates::year_of_period(value).is_some()) < 80
    {
        reading(ValueType::Date, NAMED)
    } else {
        None
    }
}

/// Whether a date in this column is that of a birth or of another event.
pub(super) fn kind(column: &Candidate<'_>) -> Kind {
    let is_birth = column.proposed == Some(Kind::BirthDate)
        || column.header.is_birth()
        || column.header.joined.ends_with("dob");
    if is_birth { Kind::BirthDate } else { Kind::EventDate }
}

fn is_proposed(column: &Candidate<'_>) -> bool {
    matches!(column.proposed, Some(Kind::BirthDate | Kind::EventDate))
}

/// Whether numbers that resemble dates are keys, codes or identifiers. Keys and identifiers are
/// protected too. Codes are not, so a header that names a code needs the support of the values.
fn is_other_number(column: &Candidate<'_>) -> bool {
    let Candidate { profile, header, proposed, .. } = *column;
    if header.is_key() {
        return true;
    }
    let are_days = || profile.rough_percent(dates::is_day) >= 95;
    let names_time = header.is_date() || header.has(&words().year);
    match proposed.filter(|kind| kind.class() == Class::DirectIdentifier && column.is_named) {
        Some(Kind::PersonName) => !names_time && !are_days(),
        Some(_) => !(header.is_date() && are_days()),
        None => header.is_code() && !names_time && !(column.distinct() >= 5 && are_days()),
    }
}

/// Whether the fractions of years stand for days. A shift would show in those of months or tenths.
fn has_many_fractions(column: &Candidate<'_>) -> bool {
    let fractions = column.profile.texts().filter_map(|value| Some(value.split_once('.')?.1));
    fractions.collect::<BTreeSet<&str>>().len() > 24
}

/// How plain numbers are dates, unless they are durations or something else.
fn as_numbers(column: &Candidate<'_>) -> Option<ValueType> {
    let (Candidate { profile, header, .. }, words) = (*column, words());
    let is_clear = header.is_date() && !header.has(&words.not_a_date);
    let is_timed = is_proposed(column) || is_clear || header.has(&words.moment);
    let is_unknown = !column.is_named && column.distinct() >= 5;
    let is_yearly = header.has(&words.year) || header.stem().ends_with("yr") || header.ends("year");
    let unix = column.within(6e8, 2.2e9).max(column.within(6e11, 2.2e12));
    let recent = column.within(1.2e9, 2e9).max(column.within(1.2e12, 2e12));
    let is_month = |value: &str| value.len() == 6 && dates::is_day(&format!("{value}01"));
    // A spreadsheet's days from 2000 to 2035.
    let is_recent_serial = column.within(36_526.0, 49_675.0) == 100 && !header.is_number();
    let is_named_year = is_timed || is_yearly || header.is_birth();
    let years = column.within(1880.0, 2100.0);
    let are_years = years >= 90 && is_named_year;
    // Hardly any measurement stays within so narrow a range.
    if column.has_fractions() && (are_years || years >= 98 && column.distinct() >= 5) {
        Some(if has_many_fractions(column) { ValueType::DecimalYear } else { ValueType::DatePart })
    } else if are_years {
        Some(ValueType::Year)
    } else if is_timed && unix >= 90 || is_unknown && recent == 100 && !header.is_number() {
        Some(ValueType::UnixTime)
    } else if (is_timed || is_unknown) && profile.all(is_month)
        || header.is_birth() && header.has("month day 月份") && column.within(1.0, 31.0) == 100
    {
        Some(ValueType::DatePart)
    } else if profile.all(|value| dates::day_of(ValueType::ShortDate, value).is_some())
        && (is_clear
            || column.named == Some(Kind::EventDate)
            || is_unknown && column.distinct() >= 32)
    {
        Some(ValueType::ShortDate)
    } else if header.is_birth() && header.has(&words.duration) {
        // Days since birth are an age.
        None
    } else if (is_clear || column.proposed == Some(Kind::BirthDate))
        && column.within(367.0, 55_000.0) >= 90
        && column.within(25_569.0, 55_000.0) > 0
        || (is_unknown || is_timed) && is_recent_serial
        || is_clear && column.within(-1e6, 1e6) < 50
    {
        Some(ValueType::Date)
    } else {
        (is_clear && column.within(-366.0, 366.0) < 100).then_some(ValueType::DayNumber)
    }
}
