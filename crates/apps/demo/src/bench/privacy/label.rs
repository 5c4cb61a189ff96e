//! Reads generalised values as a recipient would, without the product's hierarchies.

use medveil_deid_core::code::calendar::{Date, Precision, days_in_month};

/// A closed range of days or years. It is empty if its first value is greater than its second.
pub(super) type Span = (i32, i32);

/// Whether a cell is missing or suppressed.
pub(super) fn is_blank(label: &str) -> bool {
    label.bytes().all(|byte| byte == b'*')
}

/// The first and the last day of a date or of the label of a period.
pub(super) fn period(text: &str) -> Option<Span> {
    let day = |year, month, day| Date::new(year, month, day).map(Date::day_number);
    let years = |from: i32, to: i32| Some((day(from, 1, 1)?, day(to, 12, 31)?));
    if let Some(parsed) = Date::parse(text.trim()) {
        let (date, month) = (parsed.date, parsed.date.month());
        return match parsed.precision {
            Precision::Day => Some((date.day_number(), date.day_number())),
            Precision::Month => Some((
                day(date.year(), month, 1)?,
                day(date.year(), month, days_in_month(date.year(), month))?,
            )),
            Precision::Year => years(date.year(), date.year()),
        };
    }
    let first: i32 = text.get(..4)?.parse().ok()?;
    match text.get(4..)? {
        "s" => years(first, first + 9),
        rest if rest.starts_with("-Q") => {
            let last = rest[2..].parse::<u8>().ok()?.checked_mul(3)?;
            Some((
                day(first, last.checked_sub(2)?, 1)?,
                day(first, last, days_in_month(first, last))?,
            ))
        }
        rest => years(first, rest.strip_prefix('-')?.parse().ok()?),
    }
}

/// The lowest and the highest age of `63`, `60-69`, `[60, 70)` or `90+`.
pub(super) fn ages(label: &str) -> Option<Span> {
    const OLDEST: i32 = 120;
    let mut numbers = label.split(|c: char| !c.is_ascii_digit()).flat_map(str::parse::<i32>);
    let first = numbers.next()?;
    Some(match numbers.next() {
        _ if label.contains('.') => (first, first),
        Some(last) => (first, last - i32::from(label.ends_with([')', '[']))),
        None if label.contains(['+', '>', '≥']) => (first, OLDEST),
        None if label.contains(['<', '≤']) => (0, first),
        None => (first, first),
    })
}

/// Whether `label` is the value, a prefix of it, or its ICD-10 block or chapter.
pub(super) fn covers(label: &str, value: &str) -> bool {
    let chapter = CHAPTERS.iter().find(|(numeral, _)| *numeral == label);
    let label = chapter.map_or(label, |(_, block)| block);
    if let Some((first, last)) = label.split_once('-') {
        return value.get(..first.len()).is_some_and(|code| (first..=last).contains(&code));
    }
    let is_division = label.len() == 6 && label.bytes().all(|byte| byte.is_ascii_digit());
    value.starts_with(label.trim_end_matches(if is_division { "00" } else { "*" }))
}

/// The chapters of ICD-10.
const CHAPTERS: [(&str, &str); 22] = [
    ("I", "A00-B99"),
    ("II", "C00-D48"),
    ("III", "D50-D89"),
    ("IV", "E00-E90"),
    ("V", "F00-F99"),
    ("VI", "G00-G99"),
    ("VII", "H00-H59"),
    ("VIII", "H60-H95"),
    ("IX", "I00-I99"),
    ("X", "J00-J99"),
    ("XI", "K00-K93"),
    ("XII", "L00-L99"),
    ("XIII", "M00-M99"),
    ("XIV", "N00-N99"),
    ("XV", "O00-O99"),
    ("XVI", "P00-P96"),
    ("XVII", "Q00-Q99"),
    ("XVIII", "R00-R99"),
    ("XIX", "S00-T98"),
    ("XX", "V01-Y98"),
    ("XXI", "Z00-Z99"),
    ("XXII", "U00-U99"),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_code_is_covered_by_its_ancestors_only() {
        for label in ["E11.900", "E11", "E10-E14", "IV", "*"] {
            assert!(covers(label, "E11.900"), "{label}");
        }
        assert!(!covers("I", "I10.x00") && !covers("E10-E14", "E78.500"));
        assert!(covers("330100", "330127") && !covers("331000", "331127"));
    }

    #[test]
    fn labels_of_periods_are_read() {
        let days = |text| period(text).map(|(from, to)| to - from + 1);
        let found =
            ["2024-02-03", "2024-02", "2024-Q1", "2024", "2020-2024", "2020s", "*", ""].map(days);
        assert_eq!(
            found,
            [Some(1), Some(29), Some(91), Some(366), Some(1827), Some(3653), None, None]
        );
    }
}
