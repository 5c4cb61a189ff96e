//! Dates whose parts stand in several columns, and years that count from an offset.

use std::borrow::Cow;

use medveil_identifiers::cell;
use medveil_identifiers::code::calendar::{Date, Precision};

use crate::{dates, text};

/// The date in ISO 8601, as far as its parts are known. Parts that make no date, such as
/// 31 February, give a text that every action on dates refuses and counts.
pub(super) fn join(cells: &[Cow<'_, str>], parts: &[usize]) -> String {
    let texts: Vec<_> = parts.iter().map(|at| cell::text(&cells[*at])).collect();
    let mut known = texts.iter().take_while(|part| !is_unknown(part));
    let Some(year) = known.next() else {
        let is_empty = texts.iter().all(|part| is_unknown(part));
        return if is_empty { "" } else { INVALID }.to_owned();
    };
    let Some(year) = number(year).filter(|year| *year >= 1000) else { return INVALID.to_owned() };
    let month = known.next().map(|month| month_number(month));
    let date = match (month, known.next()) {
        (None, _) => Some(year.to_string()),
        (Some(month), None) => month.map(|month| format!("{year}-{month:02}")),
        (Some(month), Some(day)) => {
            let day = number(day).and_then(|day| u8::try_from(day).ok());
            month.zip(day).and_then(|(month, day)| Date::new(year, month, day)).map(Date::to_iso)
        }
    };
    date.unwrap_or_else(|| INVALID.to_owned())
}

/// Writes the released date of entry `at` into its parts. A label that is no date, such as
/// `<=1936`, stands in the year's column.
///
/// Changed numbers get no leading zeros: following each cell's spelling would tell its true month.
pub(super) fn split<'a>(
    at: usize,
    parts: &[usize],
    source: &[Cow<'a, str>],
    out: &mut [Cow<'a, str>],
) {
    let released = out[at].to_string();
    let mut texts = vec![released.clone()];
    if let Some(parsed) = Date::parse(&released) {
        texts = vec![parsed.date.year().to_string()];
        texts.extend(
            (parsed.precision >= Precision::Month).then(|| parsed.date.month().to_string()),
        );
        texts.extend((parsed.precision == Precision::Day).then(|| parsed.date.day().to_string()));
    }
    for (index, part) in parts.iter().enumerate() {
        out[*part] = match texts.get(index) {
            // Only a plan that keeps dates lets this text through.
            _ if released == INVALID => source[*part].clone(),
            text => text.cloned().unwrap_or_default().into(),
        };
    }
}

pub(super) fn add_offset(year: &str, base: u16) -> String {
    match number(&cell::text(year)).filter(|year| *year < 1000) {
        Some(year) => (year + i32::from(base)).to_string(),
        None => year.to_owned(),
    }
}

/// Counts every year in a value or a label from the offset again.
pub(super) fn remove_offset(label: &str, base: u16) -> String {
    let mut out = String::new();
    for piece in label.split_inclusive(|c: char| !c.is_ascii_digit()) {
        let (digits, rest) = piece.split_at(text::count_digits(piece));
        match digits.parse::<i32>() {
            Ok(year) if digits.len() == 4 => {
                out.extend([&(year - i32::from(base)).to_string(), rest])
            }
            _ => out.push_str(piece),
        }
    }
    out
}

/// The month in a cell: `7`, `07`, `7月` or `JUL`.
pub fn month_number(month: &str) -> Option<u8> {
    match number(month) {
        Some(month) => u8::try_from(month).ok().filter(|month| (1..=12).contains(month)),
        None => dates::day(&format!("15 {month} 2020")).map(Date::month),
    }
}

fn number(part: &str) -> Option<i32> {
    text::integer(part.trim_end_matches(['年', '月', '日', '号']))?.parse().ok()
}

/// Registries write 0 or nines for an unknown part, and case report forms `UN` or `UK`.
fn is_unknown(part: &str) -> bool {
    cell::is_missing(part)
        || matches!(number(part), Some(0 | 99 | 9999))
        || ["un", "uk", "nk"].iter().any(|mark| mark.eq_ignore_ascii_case(part))
}

const INVALID: &str = "invalid date";
