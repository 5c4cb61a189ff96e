//! Dates that would reveal a patient's date shift.

use dicom_core::Tag;
use dicom_dictionary_std::tags;
use medveil_deid_core::code::calendar::Date;

const MONTHS: &str =
    "january february march april may june july august september october november december";

/// Whether an attribute dates a part of the standard. Anybody can look up its true value.
pub(crate) fn is_public(tag: Tag) -> bool {
    const TEMPLATE_VERSION: Tag = Tag(0x0040, 0xdb06);
    matches!(tag, tags::CONTEXT_GROUP_VERSION | TEMPLATE_VERSION)
}

/// Whether an attribute would narrow the shift. A zone's offset tells the true season. Many
/// patients share the date of a device's calibration, manufacture or installation, so shifted
/// copies would give the differences between their shifts.
pub(crate) fn tells_shift(tag: Tag) -> bool {
    tag == tags::TIMEZONE_OFFSET_FROM_UTC
        || matches!(tag, Tag(0x0018, 0x1200..=0x1202 | 0x1204 | 0x1205 | 0x700c | 0x700e))
}

/// Whether a value is what systems write for an unknown date.
pub(crate) fn is_placeholder(value: &str) -> bool {
    ["00010101", "18000101", "18581117", "18991230", "19000101", "19700101000000", "99991231"]
        .iter()
        .any(|placeholder| value.starts_with(placeholder))
}

/// Whether lower-case letters and digits contain a date `YYYYMMDD` in any usual order, written
/// with at least `shortest` characters.
pub(crate) fn spells(text: &str, date: &str, shortest: usize) -> bool {
    if date.len() != 8 || !date.is_ascii() || !text.contains(&date[2..4]) {
        return false;
    }
    let (years, month, day) = ([&date[..4], &date[2..4]], &date[4..6], &date[6..]);
    let index = month.parse::<usize>().ok().and_then(|month| month.checked_sub(1));
    let Some(name) = index.and_then(|index| MONTHS.split(' ').nth(index)) else { return false };
    let bare_day = day.trim_start_matches('0');
    let forms = [
        (month, day),
        (month.trim_start_matches('0'), bare_day),
        (name, day),
        (name, bare_day),
        (&name[..3], day),
        (&name[..3], bare_day),
    ];
    (forms.iter().filter(|(month, day)| text.contains(month) && text.contains(day)))
        .flat_map(|&(m, d)| years.map(|y| [[y, m, d], [d, m, y], [m, d, y]]))
        .flatten()
        .map(|parts| parts.concat())
        .any(|form| form.len() >= shortest && text.contains(&form))
}

/// Whether words contain any day of recent decades: `20230314`, `14 Mar 2023`, `2023 03 14`.
pub(crate) fn has_day(text: &str) -> bool {
    // The digits of `0.20230314` are no date.
    let words = text.split(|c: char| !c.is_alphanumeric() && c != '.');
    let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
    let is_within = |word: &str, low: u16, high: u16| {
        word.parse::<u16>().is_ok_and(|number| (low..=high).contains(&number))
    };
    let is_year = |word: &str| is_within(word, 1980, 2047);
    let is_month = |word: &str| {
        word.len() == 2 && is_within(word, 1, 12)
            || word.len() >= 3 && MONTHS.split(' ').any(|m| m.starts_with(&word.to_lowercase()))
    };
    let is_day = |year, month, day| is_year(year) && is_month(month) && is_within(day, 1, 31);
    let is_compact = |word: &&str| {
        word.len() >= 8 && word.get(..4).is_some_and(is_year) && Date::parse(word).is_some()
    };
    words.iter().any(is_compact)
        || words.windows(3).any(|w| {
            is_day(w[0], w[1], w[2]) || is_day(w[2], w[1], w[0]) || is_day(w[2], w[0], w[1])
        })
}
