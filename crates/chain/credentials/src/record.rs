//! Diagnoses and results as the numbers that are signed.

use std::fmt;
use std::ops::RangeInclusive;

use crate::curve::{SCALAR_BYTES, hash, scalar_bytes};

/// The largest number that a record can hold.
pub(crate) const MAX_NUMBER: u64 = (1 << 40) - 1;

/// The characters of a code that count, without its point.
const CODE_LENGTH: usize = 6;

/// A diagnosis, or the result of a test, on a day. `Debug` shows nothing of it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Record {
    /// The digest of what `number` means: a diagnosis, or one test in one unit.
    pub(crate) topic: [u8; SCALAR_BYTES],
    pub(crate) number: u64,
    pub(crate) day: Day,
}

impl Record {
    /// A diagnosis by its code of ICD-10, with or without the point. Three characters after the
    /// point count: `E11.900x001` is `E11.900`. `None` if it does not begin like a code.
    pub fn diagnosis(code: &str, day: Day) -> Option<Self> {
        let code = code.trim_ascii().as_bytes();
        let (category, rest) = code.split_at_checked(3)?;
        let rest = rest.strip_prefix(b".").unwrap_or(rest);
        let rest = rest.iter().take_while(|byte| byte.is_ascii_alphanumeric()).take(3);
        let code: Vec<u8> = category.iter().chain(rest).copied().collect();
        Some(Record { topic: diagnosis_topic(), number: *codes(&code)?.start(), day })
    }

    /// The result of a test. `None` if the value is not a decimal number below 100 million.
    pub fn result(test: &str, unit: &str, value: &str, day: Day) -> Option<Self> {
        Some(Record { topic: result_topic(test, unit), number: amount(value.trim_ascii())?, day })
    }
}

impl fmt::Debug for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Record(..)")
    }
}

/// A day of the years 1900 to 2249. Later days have greater numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Day(pub(crate) u64);

impl Day {
    /// The day of a record without a date. It is before all others.
    pub const UNKNOWN: Day = Day(0);

    pub(crate) const MAX: u64 = (1 << 17) - 1;

    /// The day of a date; `None` if there is no such day.
    pub fn new(year: u64, month: u64, day: u64) -> Option<Self> {
        let is_leap = year.is_multiple_of(4) && (!year.is_multiple_of(100) || year == 2000);
        let days = match month {
            2 => 28 + u64::from(is_leap),
            4 | 6 | 9 | 11 => 30,
            1..=12 => 31,
            _ => return None,
        };
        let exists = (1900..2250).contains(&year) && (1..=days).contains(&day);
        exists.then(|| Day(((year - 1900) * 12 + month - 1) * 31 + day))
    }

    /// Reads `2026-06-30`.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let parts: Vec<&str> = text.split('-').collect();
        let [year, month, day] = parts[..] else { return None };
        Day::new(digits(year, 4)?, digits(month, 2)?, digits(day, 2)?)
    }
}

impl fmt::Display for Day {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(days) = self.0.checked_sub(1) else { return f.write_str("?") };
        write!(f, "{}-{:02}-{:02}", 1900 + days / 372, days / 31 % 12 + 1, days % 31 + 1)
    }
}

pub(crate) fn diagnosis_topic() -> [u8; SCALAR_BYTES] {
    scalar_bytes(&hash("diagnosis", &[]))
}

/// Spaces and the case of Latin letters do not count in the names of tests and units.
pub(crate) fn result_topic(test: &str, unit: &str) -> [u8; SCALAR_BYTES] {
    let plain = |text: &str| text.to_ascii_lowercase().replace(' ', "");
    scalar_bytes(&hash("result", &[plain(test).as_bytes(), plain(unit).as_bytes()]))
}

/// The numbers of all codes that begin with `start`, which has no point.
///
/// A code is a number of six digits to the base 37, with 0 for a character that it lacks. So the
/// codes under a category, and those of neighbouring categories, are an interval.
pub(crate) fn codes(start: &[u8]) -> Option<RangeInclusive<u64>> {
    let [letter, digit, _, ..] = start else { return None };
    let free = CODE_LENGTH.checked_sub(start.len())?;
    (letter.is_ascii_alphabetic() && digit.is_ascii_digit()).then_some(())?;
    let number = start.iter().try_fold(0, |number, byte| {
        Some(number * 37 + 1 + u64::from(char::from(*byte).to_digit(36)?))
    })?;
    let width = 37u64.pow(free as u32);
    Some(number * width..=(number + 1) * width - 1)
}

/// The number of a decimal value.
///
/// Whole thousandths get the even numbers, and all values between two of them get the odd one. So
/// a comparison with a threshold of three decimals is exact, however many decimals the value has.
pub(crate) fn amount(text: &str) -> Option<u64> {
    let (is_negative, text) = text.strip_prefix('-').map_or((false, text), |rest| (true, rest));
    let (whole, part) = text.split_once('.').unwrap_or((text, "0"));
    (!part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit())).then_some(())?;
    let (part, beyond) = part.split_at(part.len().min(3));
    let thousandths = digits(whole, 8)? * 1000 + digits(&format!("{part:0<3}"), 3)?;
    let size = 2 * thousandths + u64::from(beyond.bytes().any(|digit| digit != b'0'));
    let zero = MAX_NUMBER.div_ceil(2);
    Some(if is_negative { zero - size } else { zero + size })
}

fn digits(text: &str, most: usize) -> Option<u64> {
    (text.len() <= most && text.bytes().all(|byte| byte.is_ascii_digit())).then_some(())?;
    text.parse().ok()
}
