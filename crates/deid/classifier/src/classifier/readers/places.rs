//! Reads towns, counties and the codes of small areas. 45 CFR 164.514(b)(2)(i)(B) names every
//! subdivision below a state, "and their equivalent geocodes".

use std::collections::HashSet;
use std::sync::LazyLock;

use foldhash::fast::FixedState;
use medveil_identifiers::code::division;
use medveil_identifiers::kind::{Class, Kind};
use medveil_notes::vocabulary::words_under;
use medveil_schema::evidence::Clue;
use medveil_schema::{ValueType, text};

use super::{Candidate, NAMED, Reading};
use crate::classifier::words::{lists, words};

pub(super) fn read(column: &Candidate<'_>) -> Option<Reading> {
    let Candidate { profile, proposed, .. } = *column;
    let is_taken = |kind: Kind| match kind.class() {
        Class::DirectIdentifier => column.is_named && kind != Kind::UniqueId,
        Class::QuasiIdentifier => column.is_named || kind == Kind::Nationality,
        _ => kind == Kind::Institution,
    };
    let area = |clues| Some(column.reading(ValueType::Area, Kind::Geography, clues));
    let is_coded = profile.percent(|value| text::count_digits(value) > 0 && value.is_ascii()) >= 80;
    // The code of a county in another country must not be read as that of a Chinese province.
    if proposed == Some(Kind::Geography) && column.is_named && is_coded {
        let is_small = column.header.has(&words().area) || column.header.has(&words().area_code);
        return (is_small && !profile.all(is_division) && is_named(column)).then(|| area(NAMED))?;
    }
    if proposed.is_some_and(is_taken) || profile.all(text::is_flag) && column.distinct() <= 2 {
        return None;
    }
    if profile.percent(is_statistical_area) >= 90 && !column.header.names_code_system() {
        return area(&[Clue::Form]);
    }
    let place = |clues| Some(column.reading(ValueType::Category, Kind::Geography, clues));
    if is_named(column) {
        return if is_coded && !profile.all(is_division) { area(NAMED) } else { place(NAMED) };
    }
    let is_typed = || profile.percent(text::is_prose) >= 30;
    if is_coded || is_typed() {
        None
    } else if profile.rough_percent(has_place_ending) >= 60 || are_listed_towns(column) {
        place(&[Clue::Form])
    } else {
        None
    }
}

/// Whether the header names a small area, and the values can be such areas.
fn is_named(column: &Candidate<'_>) -> bool {
    let (Candidate { profile, header, .. }, words) = (*column, words());
    let last = header.words.last().map_or("", String::as_str);
    let code_words = "code cd name nm no num number fips ons in at 代码 编码 名称";
    let mut main = header.words.iter().rev().skip_while(|word| lists(code_words, word));
    let main = main.next().map_or(last, |word| word.trim_end_matches("名称"));
    let is_main = |list: &str| {
        let is_glued = |word: &str| (word.len() >= 6 || !word.is_ascii()) && main.ends_with(word);
        lists(list, main) || list.split_whitespace().any(is_glued)
    };
    // The key of a table of areas joins, and gets a pseudonym.
    let is_named = is_main(&words.area_code)
        || is_main(&words.area)
        || header.joined == "geoid"
        || header.ends("censustract blockgroup censusblock");
    let is_word =
        |value: &str| text::count_digits(value) == 0 && value.is_ascii() && text::is_plain(value);
    let is_measured = column.has_fractions() && !header.has("tract censustract");
    is_named
        && !header.ends("城乡 农村 城镇")
        && !column.names_quantity()
        && !is_measured
        && profile.rough_percent(|value| value.len() > 2 && is_word(value)) < 70
}

/// Whether a value is a code of the UK's Office for National Statistics, or one of China's
/// township and village codes.
fn is_statistical_area(value: &str) -> bool {
    match value.as_bytes() {
        [b'E' | b'W' | b'S' | b'N', b'0', b'0'..=b'9', ..] => {
            value.len() == 9 && text::is_digits(&value[1..])
        }
        _ => {
            value.len() == 12
                && text::is_digits(value)
                && is_division(&value[..6])
                && matches!(value.as_bytes()[6..], [b'0'..=b'2', _, _, b'0' | b'2', _, _])
        }
    }
}

fn is_division(value: &str) -> bool {
    let code = text::integer(value).filter(|digits| digits.len() == 6);
    code.and_then(|code| code.parse().ok()).and_then(division::known).is_some()
}

/// Whether a value is a name with a word such as `County` or `镇` at its end.
fn has_place_ending(value: &str) -> bool {
    let words = words();
    if value.is_ascii() {
        let last = value.rsplit_once(' ').map(|(_, last)| last.to_lowercase());
        return last.is_some_and(|last| lists(&words.place_endings, &last));
    }
    let ends = |list: &str| list.split_whitespace().any(|end| value.ends_with(end));
    let is_zone = value.ends_with('区') && text::suspected(value) != Some(Kind::Geography);
    (3..=16).contains(&value.chars().count())
        && text::count_digits(value) == 0
        && ends(&words.place_endings)
        && !ends(&words.ward_endings)
        && (!is_zone || value.ends_with("社区"))
        && !text::is_common(value)
}

/// Whether most values are in the gazetteer. Many towns are also names of people, which must not
/// pass for places, so some values must be nothing else.
fn are_listed_towns(column: &Candidate<'_>) -> bool {
    type List = LazyLock<HashSet<&'static str, FixedState>>;
    static TOWNS: List = LazyLock::new(|| words_under("place").into_iter().collect());
    static NAMES: List =
        LazyLock::new(|| ["given", "surname", "name"].into_iter().flat_map(words_under).collect());
    let spelling = |value: &str| value.to_lowercase().replace([' ', '-'], "_");
    let is_town = |value: &str| {
        value.len() > 3
            && value.is_ascii()
            && !text::is_common(value)
            && TOWNS.contains(&*spelling(value))
    };
    let is_only_town = |value: &str| is_town(value) && !NAMES.contains(&*spelling(value));
    column.distinct() >= 2
        && column.profile.rough_percent(is_town) >= 60
        && column.profile.rough_percent(is_only_town) >= 25
}
