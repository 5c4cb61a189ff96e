//! Protects a column whose header only hints at a personal detail, if its values fit the hint.
//!
//! `mob` may be a month of birth or a mobility score. A hurried steward accepts what is proposed,
//! so the proposal is the safe reading, and the confirmation sheet asks about it.

use medveil_identifiers::kind::Kind;
use medveil_schema::evidence::Clue;
use medveil_schema::header::Header;
use medveil_schema::roles::KnownAs;
use medveil_schema::{ValueType, text};

use super::readers::Candidate;
use super::words::{lists, words};
use crate::draft::{Meaning, Verdict};
use crate::profile::ColumnProfile;

pub(super) fn revise(profiles: &[ColumnProfile], headers: &[Header], verdicts: &mut [Verdict]) {
    for ((profile, header), verdict) in profiles.iter().zip(headers).zip(&mut *verdicts) {
        let is_open = matches!(verdict.column.kind, None | Some(Kind::Measure))
            || verdict.grounds.clues == [Clue::Rare];
        if !is_open || profile.values.distinct() < 2 {
            continue;
        }
        let column = Candidate::bare(profile, header);
        if column.has_fractions() || column.names_quantity() {
            continue;
        }
        let meaning = date_part(&column, headers)
            .or_else(|| glued_date_part(&column, headers))
            .or_else(|| demographic(&column))
            .or_else(|| home(&column))
            .or_else(|| identifier(&column));
        if let Some((value_type, kind)) = meaning {
            verdict.revise(value_type, kind, &[Clue::Precaution]);
            verdict.column.known_as = kind.is_none().then_some(KnownAs::Demographic);
        }
    }
    complete_with_age(profiles, headers, verdicts);
}

/// Finds the age of a table that gives the sex. Without it, k would seem to be met.
fn complete_with_age(profiles: &[ColumnProfile], headers: &[Header], verdicts: &mut [Verdict]) {
    let has = |kind: Kind| verdicts.iter().any(|it| it.column.kind == Some(kind));
    if !has(Kind::Sex) || has(Kind::Age) || has(Kind::BirthDate) {
        return;
    }
    for ((profile, header), verdict) in profiles.iter().zip(headers).zip(verdicts) {
        let column = Candidate::bare(profile, header);
        // Years of smoking or of illness begin near zero.
        if verdict.column.kind.is_none()
            && words().years.split_whitespace().any(|end| header.joined.ends_with(end))
            && column.distinct() >= 10
            && column.within(15.0, 110.0) >= 95
            && column.reaches(60.0, 110.0)
        {
            verdict.revise(ValueType::Number, Some(Kind::Age), &[Clue::Precaution]);
        }
    }
}

/// Whether the header speaks of diseases, treatments or tests.
pub(super) fn is_clinical(header: &Header) -> bool {
    let mut stems = words().clinical_stem.split_whitespace();
    header.names_code_system() || stems.any(|stem| header.words.iter().any(|w| w.starts_with(stem)))
}

/// A part of the birth date, or of a date whose year has a column with the same name.
fn date_part(column: &Candidate<'_>, headers: &[Header]) -> Option<Meaning> {
    let (header, words) = (column.header, words());
    let is_birth = header.has(&words.birth_stem);
    if is_birth && header.has(&words.year_part) {
        // Some sources drop the century, or count from 1800.
        let are_years = column.within(0.0, 2100.0) >= 90 && column.reaches(32.0, 2100.0);
        return are_years.then_some((ValueType::Year, Some(Kind::BirthDate)));
    }

    let parts = [(&words.month_part, 12.0), (&words.day_part, 31.0)];
    let (part, last) = parts.into_iter().find(|(part, _)| header.has(part))?;
    if column.within(1.0, last) < 80 || header.has(&words.not_a_part) {
        return None;
    }
    if is_birth {
        let fills_range = column.reaches(last - 1.0, last) && !column.reaches(last + 1.0, 87.0);
        return fills_range.then_some((ValueType::DatePart, Some(Kind::BirthDate)));
    }
    let has_year = headers.iter().any(|other| is_year_of(other, header, part));
    (has_year && header.words.len() > 1 && !column.reaches(0.0, 0.0))
        .then_some((ValueType::DatePart, Some(Kind::EventDate)))
}

/// Whether two headers differ only in that the first says "year" where the second has a `part`.
fn is_year_of(year: &Header, header: &Header, part: &str) -> bool {
    let mut different = year.words.iter().zip(&header.words).filter(|(a, b)| a != b);
    year.words.len() == header.words.len()
        && different.next().is_some_and(|(a, b)| lists(&words().year_part, a) && lists(part, b))
        && different.next().is_none()
}

/// The same where names have no separators: `moadm` beside `yradm`, or `admmo` beside `admyr`.
fn glued_date_part(column: &Candidate<'_>, headers: &[Header]) -> Option<Meaning> {
    let (name, words) = (&column.header.joined, words());
    let parts = [(&words.month_part, 12.0), (&words.day_part, 31.0)].into_iter();
    let mut fitting = parts.filter(|(_, last)| {
        column.within(1.0, *last) >= 80
            && column.reaches(last * 0.8, *last)
            && !column.reaches(0.0, 0.0)
    });
    let stem = fitting.find_map(|(part, _)| {
        stems(name, part).find(|stem| {
            headers.iter().any(|other| stems(&other.joined, &words.year_part).any(|it| it == *stem))
        })
    })?;
    let kind = if lists(&words.birth_stem, stem) { Kind::BirthDate } else { Kind::EventDate };
    Some((ValueType::DatePart, Some(kind)))
}

/// What remains of a name without a listed word at either end.
fn stems<'a>(name: &'a str, list: &'a str) -> impl Iterator<Item = &'a str> {
    let ends = list.split_whitespace().filter(|end| end.len() > 1);
    let stems = ends.flat_map(|end| [name.strip_prefix(end), name.strip_suffix(end)]).flatten();
    stems.filter(|stem| stem.len() > 1)
}

fn demographic(column: &Candidate<'_>) -> Option<Meaning> {
    let (header, words, distinct) = (column.header, words(), column.distinct());
    // In a longer header, such a word qualifies something else: `male_factor_infertility`.
    if header.words.len() > 3 || column.profile.percent(text::is_prose) >= 30 {
        return None;
    }
    let bare = header.joined.strip_prefix("is").unwrap_or(&header.joined);
    let is_answer = column.profile.percent(text::is_flag) >= 60 && distinct <= 4;
    let is_group = is_answer && lists(&words.ethnic_group, bare);
    let tells_schooling = distinct <= 30
        && column.profile.percent(|value| super::header(value).has(&words.schooling)) >= 50;
    let kind = if header.words.len() <= 2 && header.ends(&words.sex_stem) && distinct <= 4 {
        Some(Kind::Sex)
    } else if is_group || mentions(header, &words.ethnic_stem) && distinct <= 100 {
        Some(Kind::Ethnicity)
    } else if mentions(header, &words.marital_stem) && distinct <= 10 {
        Some(Kind::MaritalStatus)
    } else if is_answer || is_clinical(header) {
        return None;
    } else if tells_schooling || mentions(header, &words.education_stem) && distinct <= 30 {
        Some(Kind::Education)
    } else if header.words.iter().any(|word| lists(&words.occupation_stem, word)) {
        Some(Kind::Occupation)
    } else if is_subject(header, &words.language) && column.numbers() == 0 {
        None
    } else {
        return None;
    };
    Some((if column.numbers() >= 90 { ValueType::Code } else { ValueType::Category }, kind))
}

/// Short names often glue the abbreviation to that of their form.
fn mentions(header: &Header, list: &str) -> bool {
    header.has(list) || header.ends(list)
}

/// Whether a listed word ends the header, apart from a word such as "code".
fn is_subject(header: &Header, list: &str) -> bool {
    let main = header.words.iter().rfind(|word| !lists("cd code name desc spoken", word));
    main.is_some_and(|word| lists(list, word))
}

fn home(column: &Candidate<'_>) -> Option<Meaning> {
    let Candidate { profile, header, .. } = *column;
    // A few short codes or everyday words tell the sort of home, such as urban or rural.
    let is_sort = column.distinct() < 4 || profile.all(text::is_flag) || header.names_category();
    if !header.has(&words().home_stem) || is_sort {
        None
    } else if profile.percent(|value| value.is_ascii() && text::count_digits(value) > 1) >= 60 {
        Some((ValueType::Area, Some(Kind::Geography)))
    } else {
        (profile.rough_percent(text::is_plain) < 50)
            .then_some((ValueType::Category, Some(Kind::Geography)))
    }
}

/// A code of the name, or a rare number whose header has "id" or "number" in an unusual place.
fn identifier(column: &Candidate<'_>) -> Option<Meaning> {
    let Candidate { profile, header, .. } = *column;
    if column.distinct() < 10 || is_clinical(header) {
        return None;
    }
    if header.has(&words().name_code) && column.numbers() == 0 {
        return Some((ValueType::Text, Some(Kind::PersonName)));
    }
    let rows: u64 = profile.values.entries.values().map(|(_, count)| count).sum();
    let is_rare = rows <= 6 * profile.values.entries.len() as u64;
    let is_long = profile.percent(|value| text::is_digits(value) && value.len() >= 4) >= 80;
    let names_key = header.words.iter().map(|word| super::header(word)).any(|word| {
        let is_numbered = word.stem().len() >= 3 && word.joined.ends_with("num");
        word.is_key() && !word.names_category() || is_numbered && profile.is_unique()
    });
    (is_rare && is_long && names_key && !header.is_code())
        .then_some((ValueType::Code, Some(Kind::UniqueId)))
}
