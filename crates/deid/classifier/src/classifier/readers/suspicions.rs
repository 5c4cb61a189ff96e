//! What a column that is kept might be after all. Without a telling header, 94 may be an age or a
//! pulse, and nothing in the data decides. Such a reading loses, but makes the column doubtful.

use medveil_detect::{header_kind, hidden_identifier};
use medveil_identifiers::kind::{Class, Kind};
use medveil_schema::evidence::Clue;
use medveil_schema::model::Column;
use medveil_schema::{ValueType, text};

use super::{Candidate, Reading};
use crate::classifier::words::{lists, words};
use crate::draft::is_record_number;

/// `content` is the column as study content.
pub(super) fn read(column: &Candidate<'_>, content: &Column) -> Option<Reading> {
    let Candidate { profile, header, .. } = *column;
    if let Some(reading) = mentioned(column) {
        return Some(reading);
    }
    if content
        .kind
        .is_some_and(|kind| column.is_named || !matches!(kind, Kind::UniqueId | Kind::FreeText))
    {
        return None;
    }
    let suspect =
        |value_type, kind| Some(column.reading(value_type, kind, &[Clue::Possible, Clue::Opaque]));
    let distinct = column.distinct();
    let is_age = distinct >= 10 && column.within(0.0, 110.0) >= 95 && column.reaches(60.0, 110.0);
    if is_age && header.has(&words().years) {
        return Some(column.reading(ValueType::Number, Kind::Age, &[Clue::HeaderHint]));
    }
    if !column.is_opaque() {
        return None;
    }
    let are_integers = profile.percent(|value| text::integer(value).is_some()) >= 95;
    let is_name = |value: &str| {
        let is_proper =
            !value.is_ascii() || value.starts_with(char::is_uppercase) && value.len() > 3;
        is_proper && text::count_digits(value) == 0 && !text::is_plain(value)
    };
    let has_width = |width| profile.percent(|value| value.len() == width) >= 80;
    if are_integers && distinct >= 5 && column.within(1900.0, 2040.0) == 100 {
        // Nothing else is confined to these numbers, and a year loses little by its treatment.
        let kind = if column.reaches(1900.0, 1960.0) { Kind::BirthDate } else { Kind::EventDate };
        Some(column.reading(ValueType::Year, kind, &[Clue::LikelyForm]))
    } else if [12, 31, 53, 366].into_iter().any(|last| fills(column, last)) {
        suspect(ValueType::DatePart, Kind::EventDate)
    } else if is_age && column.within(18.0, 110.0) >= 60
        || distinct >= 10 && column.within(6500.0, 40_000.0) >= 90 && !has_width(5)
    {
        suspect(ValueType::Number, Kind::Age)
    } else if are_integers && distinct >= 2 && (has_width(5) || has_width(6)) {
        suspect(ValueType::Code, Kind::Postcode)
    } else if distinct >= 2 && has_width(11) && are_integers
        || distinct >= 20
            && content.value_type == ValueType::Code
            && !super::content::are_clinical_codes(column)
    {
        suspect(ValueType::Area, Kind::Geography)
    } else if distinct >= 2 && profile.rough_percent(is_name) >= 60 {
        suspect(ValueType::Category, Kind::Geography)
    } else if distinct == 2 && column.within(1.0, 2.0) == 100 {
        suspect(ValueType::Code, Kind::Sex)
    } else {
        None
    }
}

/// The kind that some word of the header names, although another word has the last say:
/// `zip_score`, `admit_month_raw`. That other word must not lower protection unseen.
fn mentioned(column: &Candidate<'_>) -> Option<Reading> {
    let (Candidate { profile, header, .. }, words) = (*column, words());
    let kinds: Vec<Kind> = header.words.iter().filter_map(|word| header_kind(word)).collect();
    let hinted = |value_type, kind| Some(column.reading(value_type, kind, &[Clue::HeaderHint]));
    let fitting =
        |value_type, kind| Some(column.reading(value_type, kind, &[Clue::HeaderHint, Clue::Fit]));
    let is_postcode = |value: &str| text::is_digits(value) && matches!(value.len(), 5 | 6);
    let names_area = kinds.iter().any(|kind| matches!(kind, Kind::Geography | Kind::DivisionCode))
        && !header.has(&words.vague_place)
        || header.has(&words.area)
        || header.has(&words.area_code);
    let is_everyday = |value: &str| text::is_plain(value) && text::count_digits(value) < 3;
    let parts = [(&words.month, 12), (&words.week, 53), (&words.day, 31)];
    let numbers_records =
        |kind: &Kind| is_record_number(Some(*kind)) && profile.percent(text::is_token) >= 80;
    let is_held = |kind: &&Kind| {
        kind.class() == Class::DirectIdentifier
            && profile.rough_percent(|value| hidden_identifier(value) == Some(**kind)) >= 50
    };
    if kinds.contains(&Kind::Postcode) && profile.percent(is_postcode) >= 80 {
        fitting(ValueType::Code, Kind::Postcode)
    } else if let Some(kind) = kinds.iter().find(is_held) {
        fitting(ValueType::Text, *kind)
    } else if kinds.iter().any(numbers_records) && profile.is_unique() && column.distinct() >= 10 {
        hinted(ValueType::Code, Kind::UniqueId)
    } else if kinds.contains(&Kind::PersonName) && profile.rough_percent(text::is_name) >= 30 {
        fitting(ValueType::Text, Kind::PersonName)
    } else if names_area && !column.has_fractions() && profile.rough_percent(is_everyday) < 50 {
        hinted(ValueType::Category, Kind::Geography)
    } else if parts.into_iter().any(|(list, last)| header.has(list) && fills(column, last))
        && !header.words.iter().any(|word| lists(&words.duration, word))
    {
        hinted(ValueType::DatePart, Kind::EventDate)
    } else {
        None
    }
}

/// Whether the values are whole numbers from 1 to about `last`, like a part of a date.
fn fills(column: &Candidate<'_>, last: u16) -> bool {
    let least = u64::from(last * 3 / 4).min(25);
    let last = f64::from(last);
    !column.has_fractions()
        && column.within(1.0, last) == 100
        && column.reaches(last * 0.85, last)
        && column.reaches(1.0, last * 0.2)
        && column.distinct() >= least
}
