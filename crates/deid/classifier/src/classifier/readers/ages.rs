//! Reads ages in any unit, and the time since birth.

use medveil_identifiers::kind::Kind;
use medveil_schema::evidence::Clue;
use medveil_schema::header::Header;
use medveil_schema::{ValueType, text};

use super::{Candidate, NAMED, Reading};
use crate::classifier::words::{lists, words};

pub(super) fn read(column: &Candidate<'_>) -> Option<Reading> {
    let (Candidate { profile, header, .. }, words) = (*column, words());
    if profile.percent(|value| text::count_digits(value) > 0) < 50 {
        return None;
    }
    let age = |unit: Option<&str>, clues: &[Clue]| {
        let mut reading = column.reading(ValueType::Number, Kind::Age, clues);
        reading.verdict.column.unit = unit.map(str::to_owned);
        Some(reading)
    };
    let is_counted = header.has(&words.duration) && column.within(-5e4, 5e4) >= 90;
    let names_lifetime = header.ends(&words.lifetime);
    if is_counted && names_lifetime && !header.has(&words.not_a_lifetime) {
        return age(named_unit(header), NAMED);
    }
    if header.is_birth() && is_counted && !header.has(&words.gestation) {
        let is_long = column.within(-1500.0, 1500.0) < 70;
        let is_since = header.has("to from since 至 后") || is_long;
        if is_since && !header.has("last previous first between") {
            return age(named_unit(header).or(is_long.then_some("days")), NAMED);
        }
    }
    // Some registries count the days back to the birth.
    if column.distinct() >= 10 && column.within(-42_000.0, -3650.0) >= 90 && !column.has_fractions()
    {
        return age(Some("days"), &[Clue::LikelyForm]);
    }
    let is_named = header.has(&words.age) || column.proposed == Some(Kind::Age);
    let is_years = column.within(0.0, 130.0) >= 80;
    if !is_named {
        let is_spread = column.distinct() >= 5 && column.reaches(18.0, 130.0);
        let is_hinted = is_years && is_spread && has_glued_age(header);
        return is_hinted.then(|| age(None, &[Clue::HeaderHint, Clue::Fit, Clue::Possible]))?;
    }
    if is_something_else(column) {
        return None;
    }
    if column.within(1500.0, 5e4) >= 30 {
        return age(Some("days"), NAMED);
    }
    // `age_on_day_of_surgery` mentions a unit and is in years. Only the values can tell.
    let is_beyond_years = column.within(131.0, 5e4) >= 10;
    let unit = named_unit(header).filter(|_| is_beyond_years || is_unit_of_age(header));
    let would_be_oldest = !is_beyond_years && column.reaches(90.0, 130.0);
    let is_adult = column.within(15.0, 130.0) == 100;
    match unit {
        Some(_) if would_be_oldest && is_adult && !follows_age(header) => {
            age(None, &[Clue::Header, Clue::Possible])
        }
        Some(_) if would_be_oldest => age(unit, &[Clue::Header]),
        Some(_) => age(unit, NAMED),
        None if is_years || column.numbers() < 80 => age(None, NAMED),
        None => age(None, &[Clue::Header]),
    }
}

/// Whether the header mentions an age, but holds its unit, a pregnancy's length or a measurement.
fn is_something_else(column: &Candidate<'_>) -> bool {
    let (header, words) = (column.header, words());
    let follows =
        |list| header.words.windows(2).any(|pair| lists(list, &pair[0]) && pair[1] == "age");
    // `weight_at_age_25` is a weight, and `died_at_age` an age.
    let is_measured = header
        .words
        .iter()
        .take_while(|word| *word != "age")
        .any(|word| medveil_detect::header_kind(word) == Some(Kind::LaboratoryValue));
    let could_be_oldest = column.reaches(90.0, 130.0) && column.within(0.0, 130.0) >= 95;
    header.ends(&words.unit) && column.distinct() <= 8 && !could_be_oldest
        || header.has(&words.gestation) && (!could_be_oldest || header.has(&words.days))
        || follows("at for by") && is_measured
}

fn named_unit(header: &Header) -> Option<&'static str> {
    let words = words();
    let units = [(&words.days, "days"), (&words.weeks, "weeks"), (&words.months, "months")];
    units.into_iter().find(|(list, _)| header.has(list)).map(|(_, unit)| unit)
}

/// Whether a unit in the header belongs to the age, as in `age_at_onset_days`, and not to the
/// occasion, as in `age_at_week_12` and `age_at_6_months`.
fn is_unit_of_age(header: &Header) -> bool {
    let ends_in_unit = match &header.words[..] {
        [.., before, last] => {
            (lists(&words().duration, last) || !last.is_ascii()) && !lists("at after", before)
        }
        _ => false,
    };
    ends_in_unit || follows_age(header)
}

/// Whether the unit stands directly beside the word for age: `age_days`, `age in months`, `日龄`.
fn follows_age(header: &Header) -> bool {
    let words = words();
    let units = [&words.days, &words.weeks, &words.months];
    let joined = header.joined.replace("agein", "age");
    units.iter().flat_map(|list| list.split_whitespace()).any(|unit| {
        let is_plural = lists(&words.duration, unit);
        let beside = [format!("age{unit}"), format!("年龄{unit}"), format!("{unit}ofage")];
        (unit.ends_with('龄') || unit.starts_with("age")) && joined.contains(unit)
            || beside
                .iter()
                .any(|text| joined.ends_with(text) || is_plural && joined.contains(text))
    })
}

/// Whether a word is an abbreviation with `age` in it: `ARRIVALAGE`, `RIDAGEYR`, or `fbnl` for
/// 发病年龄.
fn has_glued_age(header: &Header) -> bool {
    let words = words();
    header.words.iter().any(|word| {
        let ends_by_chance = words.age_lookalikes.split_whitespace().any(|end| word.ends_with(end));
        let is_initials = word.len() <= 8 && !word.contains(['a', 'e', 'i', 'o', 'u']);
        let is_glued = word.ends_with("age") && !ends_by_chance
            || word.starts_with("age") && !word.starts_with("agen")
            || words.age_compounds.split_whitespace().any(|part| word.contains(part))
            || is_initials && word.ends_with("nl");
        is_glued && !text::is_common(word)
    })
}
